# Recorded with release 0.146.0 of the Collector.
answers:
  /stats/summary:
    node:
      <<: &usage
        startTime: "2024-11-03T09:00:00Z"
        cpu: {usageNanoCores: 250000000, usageCoreNanoSeconds: 7500000000}
        memory: {availableBytes: 1, usageBytes: 2048, workingSetBytes: 3, rssBytes: 4, pageFaults: 5, majorPageFaults: 6}
        network: {name: eth0, rxBytes: 7, txBytes: 8, rxErrors: 0, interfaces: [{name: eth1, rxBytes: 9, txErrors: 10}]}
      nodeName: node-1
      fs: &fs {availableBytes: 11, capacityBytes: 12, usedBytes: 13, inodes: 14, inodesFree: 15, inodesUsed: 16}
    pods:
      - <<: *usage
        podRef: &pod {name: shop-0, namespace: default, uid: pod-1}
        ephemeral-storage: *fs
        containers: [{<<: *usage, name: app, rootfs: *fs}, {<<: *usage, name: without-id}]
        volume: [{<<: *fs, name: data}, {name: cache, inodes: 1}, {name: token, inodes: 2}]
  /pods:
    items:
      - metadata: *pod
        spec:
          containers:
            - {name: app, resources: {limits: {cpu: "2", memory: 8Ki}, requests: {cpu: 500m, memory: 4Ki}}}
            - {name: without-id, resources: {requests: {cpu: 500m}}}
          volumes: [{name: data, persistentVolumeClaim: {claimName: data}}, {name: cache, emptyDir: {}}, {name: token, projected: {}}]
        status: {containerStatuses: [{name: app, containerID: "containerd://c0ffee"}]}
  /api/v1/nodes/node-1: &node {metadata: {name: node-1}, status: {capacity: {cpu: "4", memory: 16Ki}}}
  /api/v1/nodes: {items: [*node]}
  /api/v1/namespaces/default/persistentvolumeclaims/data: {spec: {volumeName: disk}}
  /api/v1/persistentvolumes/disk: {spec: {local: {path: /disk}}}
varies:
  - {records: uptime, fields: asInt}
