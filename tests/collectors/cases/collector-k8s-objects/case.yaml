# Recorded with release 0.146.0 of the Collector.
answers:
  /api: {versions: [v1]}
  /apis: {groups: []}
  /api/v1: {groupVersion: v1, resources: [{name: pods, kind: Pod, namespaced: true}, {name: nodes, kind: Node}]}
