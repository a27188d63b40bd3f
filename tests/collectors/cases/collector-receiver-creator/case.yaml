# Recorded with release 0.146.0 of the Collector.
files:
  /var/log/pods/default_shop-0_0a1b2c3d-0000-4000-8000-0123456789ab/app/0.log: |
    2024-11-03T10:00:00.5Z stdout F an order was placed
answers:
  /stats/summary: {node: {nodeName: reported-name, startTime: "2024-11-03T09:00:00Z", memory: {usageBytes: 5}}}
wait: 8
