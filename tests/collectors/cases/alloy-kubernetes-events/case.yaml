answers:
  /api: {kind: APIVersions, versions: [v1]}
  /apis: {kind: APIGroupList, groups: []}
  /api/v1: {kind: APIResourceList, groupVersion: v1, resources: [{name: events, kind: Event, namespaced: true, verbs: [list, watch]}]}
  /api/v1/events:
    apiVersion: v1
    kind: EventList
    metadata: {resourceVersion: "7"}
    items:
      - metadata: {name: shop-0.1, namespace: default, uid: event-1, resourceVersion: "7"}
        involvedObject: {apiVersion: v1, kind: Pod, name: shop-0, namespace: default, resourceVersion: "1"}
        source: {component: kubelet, host: node-1}
        reason: BackOff
        type: Warning
        message: Restarting the container
        count: 2
        lastTimestamp: "2099-11-03T10:00:00Z"
wait: 8
