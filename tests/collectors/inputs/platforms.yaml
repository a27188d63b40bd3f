docker:
  /_ping: OK
  # Kubernetes asks for the same path.
  /version: {ApiVersion: "1.47", Version: 27.5.0, major: "1", minor: "33", gitVersion: v1.33.0}
  /networks: [{Id: n1, Name: shop_default, Scope: local}]
  /containers/json:
    - Id: &id c0ffee0123456789c0ffee0123456789c0ffee0123456789c0ffee0123456789
      Names: [/shop-app-1]
      Image: shop:1.2
      State: running
      Labels: &labels {com.docker.compose.project: shop, com.docker.compose.service: app}
      Ports: [{PrivatePort: 20000, Type: tcp}]
      HostConfig: {NetworkMode: shop_default}
      NetworkSettings: {Networks: {shop_default: {NetworkID: n1, IPAddress: 127.0.0.1}}}
  /containers/ID/json:
    Id: *id
    Name: /shop-app-1
    State: {Status: running, Running: true, FinishedAt: "0001-01-01T00:00:00Z"}
    Config: {Tty: false, Labels: *labels}
kubernetes:
  namespaces:
    - metadata: {name: default, uid: namespace-1, resourceVersion: "1"}
  nodes:
    - metadata: {name: node-1, uid: node-1, resourceVersion: "1", labels: {kubernetes.io/hostname: node-1}}
      status:
        addresses: [{type: InternalIP, address: 127.0.0.1}]
        daemonEndpoints: {kubeletEndpoint: {Port: 22000}}
  pods:
    - metadata:
        name: shop-0
        namespace: default
        uid: 0a1b2c3d-0000-4000-8000-0123456789ab
        resourceVersion: "1"
        creationTimestamp: "2024-11-03T09:00:00Z"
        labels: {app: shop, app.kubernetes.io/name: shop}
        annotations: {prometheus.io/scrape: "true", prometheus.io/port: "20000"}
        ownerReferences: [{apiVersion: apps/v1, kind: StatefulSet, name: shop, uid: set-1, controller: true}]
      spec:
        nodeName: node-1
        containers: [{name: app, image: "shop:1.2", ports: [{name: metrics, containerPort: 20000, protocol: TCP}]}]
      status:
        phase: Running
        podIP: 127.0.0.1
        hostIP: 127.0.0.2
        startTime: "2024-11-03T09:00:00Z"
        conditions: [{type: Ready, status: "True"}]
        containerStatuses: [{name: app, containerID: "containerd://c0ffee", restartCount: 0, state: {running: {}}}]
