receivers:
  syslog/tcp: {protocol: rfc5424, tcp: {listen_address: "127.0.0.1:1514", add_attributes: true}, resource: {service.name: gate}, operators: [{type: remove, field: 'attributes["net.peer.port"]'}]}
  syslog/octets: {protocol: rfc5424, enable_octet_counting: true, tcp: {listen_address: "127.0.0.1:1515"}}
  syslog/udp: {protocol: rfc5424, udp: {listen_address: "127.0.0.1:1516"}, attributes: {site: a}}
exporters:
  otlphttp: {endpoint: "http://127.0.0.1:20001"}
service:
  pipelines:
    logs:
      receivers: [syslog/tcp, syslog/octets, syslog/udp]
      exporters: [otlphttp]
