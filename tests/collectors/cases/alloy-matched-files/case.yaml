files: {/logs/shop/a.log: 'order

    ', /logs/mail/a.log: 'sent

    ', /logs/payroll/a.log: 'salary

    '}
