# Known differences from the real programs. Each name is a title in docs/reference/collectors/differences.md.
# In files that match `config`, a rule leaves out the `fields` of the matching `records`, or these records if it has no `fields`.
# With `text`, it leaves out only the matching part of the fields.
- name: The agent's own metrics
  config: 'prometheus\.exporter\.self'
  records: '"label.job": "integrations/(self|alloy)".*"name": "(?!up")'
- name: Descriptions and versions of receivers
  config: 'host_?metrics|kubelet_?stats|k8s_cluster|k8s_?objects'
  records: 'receiver/(hostmetrics|kubeletstats|k8scluster|k8sobjects)receiver'
  fields: description|scope.version
- name: Descriptions and versions of receivers
  records: '/prometheusreceiver"'
  fields: scope.version|label.otel_scope_version
- name: Ends of lines
  config: 'stage\.docker|loki\.source\.kubernetes\b'
  fields: line
  text: '\n\Z'
- name: Ends of lines
  config: 'loki\.source\.kubernetes_events'
  fields: line
  text: ' \Z'
- name: Nanoseconds of syslog messages
  config: '(?s)loki\.source\.syslog.*use_incoming_timestamp'
  records: '"time": \d{19}'
  fields: time
  text: '\d{6}\Z'
- name: Metrics of stages
  config: 'stage\.metrics'
  records: _custom_
  fields: label.component_(id|path)
- name: Built-in exporters
  config: 'prometheus\.exporter\.(unix|blackbox)'
  records: '"label.job": "integrations/.*"name": "(scrape_|promhttp_|process_)'
- name: Series of hosts
  config: 'prometheus\.exporter\.unix'
  records: '"name": "node_(scrape_collector|exporter_build_info|processes_|cpu_guest|kernel_hung|network_receive_nohandler|netstat_(TcpExt_TCPOFOQueue|TcpExt_TCPRcvQDrop|Tcp_MaxConn))'
- name: Instance of probes
  records: '"integrations/blackbox/'
  fields: label.instance
- name: Host information
  records: '"traces_host_info"'
  fields: scope.name|startTimeUnixNano
- name: Addresses in Zipkin spans
  config: zipkin
  fields: attributes.(net.host.ip|network.local.address)
- name: Unencrypted gRPC
  config: 'http://127\.0\.0\.1:230'
  records: '"to": "230'
- name: Instance of span metrics
  config: span_?metrics
  fields: (attributes|label).collector.instance.id
- name: The agent's own log
  config: write_to
  records: '"label.component": "alloy"'
- name: Images of Docker containers
  config: __meta_docker_container_image
  fields: label.image
- name: White space at the end of log records
  config: 'encoding: utf-16'
  records: '"body": '
  fields: body
  text: '\n\Z'
- name: White space at the end of log records
  config: enable_octet_counting
  records: '"body": "39 <11>1 2025-10-11T22:14:16Z h a - - - z'
- name: Labels of log receivers
  config: '(?s)^(?=.*(file_?log|syslog|journald))(?=.*/otlp\b)'
  records: '/otlp/v1/logs'
  fields: resource\.(job|filename|host|unit)|.*[sS]chemaUrl
- name: Lines that the container runtime has split
  config: 'stage\.cri'
  records: '"line": "first-second"'
  fields: time
- name: Order of packed fields
  config: 'stage\.pack'
  fields: line
  text: '"team":"a",|,"team":"a"'
