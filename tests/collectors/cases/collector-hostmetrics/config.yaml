receivers:
  hostmetrics:
    root_path: /host
    collection_interval: 1s
    scrapers:
      cpu:
        metrics:
          system.cpu.utilization: {enabled: true}
          system.cpu.time: {attributes: [cpu, state]}
      disk:
        exclude: {match_type: regexp, devices: [^loop]}
      filesystem:
        metrics:
          system.filesystem.utilization: {enabled: true}
        exclude_mount_points: {match_type: strict, mount_points: [/boot]}
      load:
      memory:
        metrics:
          system.linux.memory.available: {enabled: true}
          system.linux.memory.dirty: {enabled: true}
          system.memory.limit: {enabled: true}
          system.memory.linux.hugepages.limit: {enabled: true}
          system.memory.linux.hugepages.page_size: {enabled: true}
          system.memory.linux.hugepages.reserved: {enabled: true}
          system.memory.linux.hugepages.surplus: {enabled: true}
          system.memory.linux.hugepages.usage: {enabled: true}
          system.memory.linux.hugepages.utilization: {enabled: true}
          system.memory.linux.shared: {enabled: true}
          system.memory.utilization: {enabled: true}
      network:
        metrics:
          system.network.conntrack.count: {enabled: true}
          system.network.conntrack.max: {enabled: true}
        include: {match_type: strict, interfaces: [eth0]}
      paging:
        metrics:
          system.paging.usage: {enabled: false}
      process:
        metrics:
          process.context_switches: {enabled: true}
          process.cpu.utilization: {enabled: true}
          process.disk.operations: {enabled: true}
          process.memory.utilization: {enabled: true}
          process.open_file_descriptors: {enabled: true}
          process.paging.faults: {enabled: true}
          process.signals_pending: {enabled: true}
          process.threads: {enabled: true}
          process.uptime: {enabled: true}
      processes:
      system:
exporters:
  otlphttp: {endpoint: "http://127.0.0.1:20001"}
service:
  pipelines:
    metrics: {receivers: [hostmetrics], exporters: [otlphttp]}
