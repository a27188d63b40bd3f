files: {/logs/a.log: '@app.log'}
send:
- {tcp: 1514, body: '<34>1 2024-11-03T10:00:00Z host app 7 id - text

    '}
