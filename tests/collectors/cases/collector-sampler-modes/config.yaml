receivers:
  otlp: {protocols: {http: {endpoint: "127.0.0.1:4318"}}}
processors:
  probabilistic_sampler: {sampling_percentage: 40}
  probabilistic_sampler/proportional: {sampling_percentage: 33.3, mode: proportional}
  probabilistic_sampler/equalizing: {sampling_percentage: 99, mode: equalizing, sampling_precision: 2}
  probabilistic_sampler/logs: {sampling_percentage: 50, hash_seed: 7}
exporters:
  otlphttp/1: {endpoint: "http://127.0.0.1:20001"}
  otlphttp/2: {endpoint: "http://127.0.0.1:20002"}
  otlphttp/3: {endpoint: "http://127.0.0.1:20003"}
  otlphttp/4: {endpoint: "http://127.0.0.1:20004"}
service:
  pipelines:
    traces/1: {receivers: [otlp], processors: [probabilistic_sampler], exporters: [otlphttp/1]}
    traces/2: {receivers: [otlp], processors: [probabilistic_sampler/proportional], exporters: [otlphttp/2]}
    traces/3: {receivers: [otlp], processors: [probabilistic_sampler/equalizing], exporters: [otlphttp/3]}
    logs/4: {receivers: [otlp], processors: [probabilistic_sampler/logs], exporters: [otlphttp/4]}
