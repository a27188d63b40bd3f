# Recorded with release 0.146.0 of the Collector.
answers:
  /api/v1: {resources: [{kind: Pod}, {kind: Node}, {kind: Namespace}, {kind: ReplicationController}, {kind: ResourceQuota}]}
  /apis/apps/v1: {resources: [{kind: Deployment}, {kind: ReplicaSet}, {kind: DaemonSet}, {kind: StatefulSet}]}
  /apis/batch/v1: {resources: [{kind: Job}, {kind: CronJob}]}
  /apis/autoscaling/v2: {resources: [{kind: HorizontalPodAutoscaler}]}
  /api/v1/namespaces: {items: [{metadata: {name: default, uid: n}, status: {phase: Active}}]}
  /api/v1/nodes:
    items:
      - metadata: {name: node-1, uid: node-1}
        status:
          conditions: [{type: Ready, status: "True"}, {type: DiskPressure, status: "False"}]
          allocatable: {cpu: 3900m, memory: 1Gi, ephemeral-storage: 2G, pods: "110", hugepages-2Mi: "0"}
          nodeInfo: {kubeletVersion: v1.34.0, containerRuntimeVersion: "containerd://2.0", osImage: Debian, operatingSystem: linux}
  /api/v1/pods:
    items:
      - metadata: &shop {name: shop, namespace: default, uid: shop-1}
        spec:
          nodeName: node-1
          containers:
            - {name: app, image: shop, resources: {requests: {cpu: 700m, memory: 1Mi}, limits: {cpu: "1", ephemeral-storage: 1G}}}
        status:
          phase: Running
          qosClass: Burstable
          containerStatuses:
            - name: app
              image: registry.example:5000/shop:1.2
              containerID: containerd://c0ffee
              restartCount: 3
              state: {waiting: {reason: CrashLoopBackOff}}
              lastState: {terminated: {reason: OOMKilled}}
      - metadata: {name: pending, namespace: default, uid: shop-2}
        spec: {containers: [{name: app, image: shop, resources: {requests: {cpu: 1m}}}]}
        status: {phase: Pending}
  /api/v1/resourcequotas: {items: [{metadata: *shop, status: {hard: {requests.cpu: 1500m, cpu: 1500m}, used: {pods: "2"}}}]}
  /api/v1/replicationcontrollers: &replicas
    items:
      - {metadata: *shop, spec: {replicas: 5}, status: {replicas: 5, readyReplicas: 4, availableReplicas: 3, currentReplicas: 2}}
  /apis/apps/v1/deployments: *replicas
  /apis/apps/v1/replicasets: *replicas
  /apis/apps/v1/statefulsets: *replicas
  /apis/apps/v1/daemonsets: {items: [{metadata: *shop, status: {currentNumberScheduled: 2, desiredNumberScheduled: 3, numberReady: 1}}]}
  /apis/batch/v1/jobs: {items: [{metadata: *shop, spec: {parallelism: 4}, status: {active: 1, failed: 2}}]}
  /apis/batch/v1/cronjobs: {items: [{metadata: *shop, status: {active: [{name: shop}]}}]}
  /apis/autoscaling/v2/horizontalpodautoscalers:
    items:
      - metadata: *shop
        spec: {minReplicas: 1, maxReplicas: 9, scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: shop}}
        status: {currentReplicas: 2, desiredReplicas: 3}
