nodeExporter: {enabled: false}
kubeEtcd: {enabled: false}
grafana: {adminPassword: secret}
kube-state-metrics: {metricLabelsAllowlist: ["pods=[app,team],nodes=[*]"]}
alertmanager:
  alertmanagerSpec:
    alertmanagerConfigSelector: {matchLabels: {routes: teams}}
    alertmanagerConfigMatcherStrategy: {type: None}
  config:
    route: {receiver: team}
    receivers: [{name: team, webhook_configs: [{url: "http://team"}]}]
additionalPrometheusRulesMap:
  shop:
    groups:
      - name: shop
        rules:
          - {alert: ShopDown, expr: 'up{job="shop"} == 0', annotations: {summary: "{{ $labels.instance }} does not answer"}}
prometheus:
  additionalServiceMonitors: [{name: shop, additionalLabels: {release: kps}, selector: {}, endpoints: [{port: http}]}]
  prometheusSpec:
    sampleLimit: false
    labelLimit: 60
    evaluationInterval: 45s
    enforcedNamespaceLabel: namespace
    additionalAlertManagerConfigs: [{static_configs: [{targets: ["127.0.0.1:9"]}]}]
    resources: {requests: {memory: 8Gi}}
    retention: 30d
    scrapeInterval: 20s
    externalLabels: {cluster: eu, env: prod}
    podMonitorSelectorNilUsesHelmValues: false
    serviceMonitorSelector:
      matchLabels: {release: kps}
      matchExpressions: [{key: tier, operator: NotIn, values: [a, b]}, {key: "off", operator: DoesNotExist}]
    ruleNamespaceSelector: {matchLabels: {rules: "true"}}
    additionalScrapeConfigs: |
      - job_name: routers
        static_configs: [{targets: ["router:9100"]}]
    storageSpec:
      volumeClaimTemplate:
        spec: {storageClassName: fast, resources: {requests: {storage: 100Gi}}}
