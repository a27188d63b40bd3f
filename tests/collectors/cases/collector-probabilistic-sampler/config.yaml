receivers:
  otlp: {protocols: {http: {}}}
processors:
  probabilistic_sampler: {sampling_percentage: 60, hash_seed: 22}
exporters:
  otlphttp: {endpoint: "http://127.0.0.1:20001"}
service:
  pipelines:
    traces: {receivers: [otlp], processors: [probabilistic_sampler], exporters: [otlphttp]}
