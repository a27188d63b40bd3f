# The agent of the shop, for live runs and for the replay. Only the places differ from the defaults: `files` and `docker` are the jobs
# of an agent without configuration, and `pods` is the job of the Helm chart.
server: {disable: true}
clients:
  - url: ${SERVER}
scrape_configs:
  - job_name: files
    find_times: true
    static_configs:
      - labels: {job: varlogs, __path__: "${LOGS}/files"}
    pipeline_stages:
      - regex: {source: filename, expression: "/files/(?P<service_name>[^/]+)/[^/]+$"}
      - labels: {service_name: ""}
  - job_name: docker
    find_times: true
    docker_sd_configs: [{directory: "${LOGS}/containers"}]
    pipeline_stages:
      - static_labels: {job: docker}
  - job_name: pods
    find_times: true
    kubernetes_sd_configs: [{role: pod, directory: "${LOGS}/pods"}]
    relabel_configs:
      - {source_labels: [__meta_kubernetes_namespace], target_label: namespace}
      - {source_labels: [__meta_kubernetes_pod_name], target_label: pod}
      - {source_labels: [__meta_kubernetes_pod_container_name], target_label: container}
      - {source_labels: [__meta_kubernetes_pod_container_name], target_label: service_name}
      - {source_labels: [namespace, service_name], separator: /, target_label: job}
    pipeline_stages:
      - cri: {docker_fallback: true}
      - labeldrop: [filename]
otlp:
  listen_address: 127.0.0.1
  http_port: ${OTLP_PORT}
