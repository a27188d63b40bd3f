name: slos
interval: 15s
slos:
  - {service: frontend, target: 90}
  - {service: stock, target: 90, latency: 256ms}
  - {service: mailer, target: 99.9}
