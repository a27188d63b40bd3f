receivers:
  otlp:
    protocols:
      http:
        endpoint: ${env:OWN_HOST}:${env:OWN_PORT}
processors:
  attributes:
    actions:
      - {key: escaped, action: insert, value: "pa$$word${env:NUMBER} $NUMBER $${NUMBER}"}
      - {key: number, action: insert, value: "${NUMBER}"}
      - {key: default, action: insert, value: "${env:UNSET:-a}-${env:EMPTY:-b}-${env:UNSET}"}
      - {key: file, action: insert, value: "${file:/etc/team}"}
exporters:
  otlphttp:
    endpoint: ${env:SERVER}
    headers: ${env:HEADERS}
service:
  pipelines:
    logs: {receivers: [otlp], processors: "${env:PROCESSORS}", exporters: [otlphttp]}
