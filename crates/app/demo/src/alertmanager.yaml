# The webhooks go to the demo itself.
route: {receiver: shop, group_by: [alertname], group_wait: 10s, group_interval: 1m}
receivers:
  - name: shop
    schedule: {people: [anna, ben], starts: 2026-01-05 09:00, shift: 1d, location: UTC}
    escalation: [{after: 5m, receiver: carla}]
  - {name: anna, webhook_configs: [{url: 'http://ADDRESS/anna'}]}
  - {name: ben, webhook_configs: [{url: 'http://ADDRESS/ben'}]}
  - {name: carla, webhook_configs: [{url: 'http://ADDRESS/carla'}]}
