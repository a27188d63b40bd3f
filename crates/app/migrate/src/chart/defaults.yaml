# What each chart does unless its values say otherwise.
#
#   values         its default values, over which the user's file is merged
#   configuration  what its template writes into the product's configuration, unless the values replace that template
#   result         defaults of the translation, for what the original has no value for
#   alertmanager   defaults of routes and receivers, if the user has any
#   volume         its volume for data
#   unread         values that are translated, although its latest version ignores them
#   harmless_if_empty  values that mean the same when they are empty as the default of their target
loki:
  values: {compactor: {replicas: 0}, tableManager: {enabled: false}}
  configuration:
    auth_enabled: true
    common: {storage: {filesystem: {rules_directory: /var/loki/rules}}}
    limits_config: {query_timeout: 300s}
  volume: {size: 10Gi}
  unread: [loki.storageConfig, singleBinary.persistence.storageClassName, write.persistence.storageClassName]
loki-stack:
  volume: {enabled: false, size: 10Gi}
  unread: [loki.persistence.storageClass]
  harmless_if_empty: [promtail.config.snippets.extraRelabelConfigs]
loki-distributed:
  values: {compactor: {enabled: false}, ruler: {enabled: false}, tableManager: {enabled: false}}
  configuration: {ruler: {storage: {local: {directory: /etc/loki/rules}}}}
  volume: {enabled: false, size: 10Gi}
  unread: [loki.auth_enabled, loki.compactor, loki.limits_config, loki.rulerConfig, loki.storage, loki.storage_config]
mimir-distributed:
  configuration:
    blocks_storage: {backend: s3}
    ruler_storage: {backend: s3}
    alertmanager_storage: {backend: s3}
    alertmanager: {enable_api: true}
    limits: {max_total_query_length: 12000h}
  volume: {size: 2Gi}
tempo:
  values:
    tempo: {receivers: {jaeger: {protocols: {grpc: {}, thrift_http: {}, thrift_compact: {}, thrift_binary: {}}}}}
  configuration: {compactor: {compaction: {block_retention: 24h}}}
  volume: {enabled: false, size: 10Gi}
  unread: [tempo.global_overrides, persistence.storageClass]
tempo-distributed:
  values: {gateway: {enabled: false}, metricsGenerator: {enabled: false}}
  configuration: {compactor: {compaction: {block_retention: 48h}}}
  volume: {enabled: false, size: 10Gi}
  unread: [global_overrides]
kube-prometheus-stack:
  values:
    alertmanager: &on {enabled: true}
    coreDns: *on
    kubeApiServer: *on
    kubeControllerManager: *on
    kubeEtcd: *on
    kubeProxy: *on
    kubeScheduler: *on
    kubeStateMetrics: *on
    nodeExporter: *on
    kubelet: {enabled: true, serviceMonitor: {cAdvisor: true}}
    defaultRules: {create: true}
    grafana: {sidecar: {dashboards: *on}}
    prometheus:
      prometheusSpec:
        enableAdminAPI: false
        podMonitorSelectorNilUsesHelmValues: true
        probeSelectorNilUsesHelmValues: true
        ruleSelectorNilUsesHelmValues: true
        scrapeConfigSelectorNilUsesHelmValues: true
        serviceMonitorSelectorNilUsesHelmValues: true
  result:
    agent:
      enabled: true
      operator: {enabled: true, secretNamespaces: [ALL]}
      rules: {trefoil: true}
      config: {prometheus: {global: {body_size_limit: 0B}}}
      resources: &unlimited {limits: {memory: null}}
    resources: *unlimited
    config:
      compactor: {retention_enabled: true}
      limits_config: {compactor_blocks_retention_period: 10d}
      ruler: {evaluation_interval: 30s}
  alertmanager:
    route: {receiver: "null", group_by: [namespace], repeat_interval: 12h}
    inhibit_rules:
      - {source_matchers: [severity=critical], target_matchers: ["severity=~warning|info"], equal: [alertname, namespace]}
      - {source_matchers: [severity=warning], target_matchers: [severity=info], equal: [alertname, namespace]}
  harmless_if_empty: [prometheus.prometheusSpec.scrapeInterval, prometheus.prometheusSpec.evaluationInterval]
k8s-monitoring:
  values:
    global: {scrapeInterval: 60s}
    prometheusOperatorObjects: {scrapeConfigs: &off {enabled: false}}
  result:
    agent: {enabled: true, rules: {trefoil: true}}
    config: {trefoil: {kubernetes: {rules: *off}}}
