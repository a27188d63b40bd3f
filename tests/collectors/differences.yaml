# Known differences from the real programs. Each name is a heading of docs/reference/collectors/differences.md.
# In files that match `config`, a rule leaves out the `fields` of the matching `records`, or these records if it has no `fields`.
# With `text`, it leaves out only the matching part of the fields.
- name: The agent's own metrics
  config: 'prometheus\.exporter\.self'
  records: '"label.job": "integrations/(self|alloy)".*"name": "(?!up")'
- name: Descriptions and versions of receivers
  config: 'host_?metrics|kubelet_?stats|k8s_cluster|k8s_?objects'
  records: 'receiver/(hostmetrics|kubeletstats|k8scluster|k8sobjects)receiver'
  fields: description|scope.version
