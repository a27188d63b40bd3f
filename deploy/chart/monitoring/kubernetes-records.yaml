# The recorded series that the dashboards of kubernetes-mixin and node_exporter read, under their names. Leave this file out where the
# rules of kube-prometheus are installed, which record the same series.
groups:
  - name: kubernetes-containers
    rules:
      - record: 'node_namespace_pod:kube_pod_info:'
        # One node for each pod, also in the moment in which a pod of a StatefulSet moves.
        expr: topk by (cluster, namespace, pod) (1, group by (cluster, namespace, pod, node) (kube_pod_info{node!=""}))
      - record: node_namespace_pod_container:container_cpu_usage_seconds_total:sum_rate5m
        expr: |
          sum by (cluster, namespace, pod, container) (rate(container_cpu_usage_seconds_total{job="kubelet", image!=""}[5m]))
            * on (cluster, namespace, pod) group_left (node) node_namespace_pod:kube_pod_info:
      - record: node_namespace_pod_container:container_memory_working_set_bytes
        expr: |
          container_memory_working_set_bytes{job="kubelet", image!=""}
            * on (cluster, namespace, pod) group_left (node) node_namespace_pod:kube_pod_info:
      - record: node_namespace_pod_container:container_memory_rss
        expr: |
          container_memory_rss{job="kubelet", image!=""}
            * on (cluster, namespace, pod) group_left (node) node_namespace_pod:kube_pod_info:
      - record: node_namespace_pod_container:container_memory_cache
        expr: |
          container_memory_cache{job="kubelet", image!=""}
            * on (cluster, namespace, pod) group_left (node) node_namespace_pod:kube_pod_info:
      - record: node_namespace_pod_container:container_memory_swap
        expr: |
          container_memory_swap{job="kubelet", image!=""}
            * on (cluster, namespace, pod) group_left (node) node_namespace_pod:kube_pod_info:
  - name: kubernetes-resources
    rules:
      - record: cluster:namespace:pod_cpu:active:kube_pod_container_resource_requests
        expr: |
          kube_pod_container_resource_requests{resource="cpu"}
            and on (cluster, namespace, pod) kube_pod_status_phase{phase=~"Pending|Running"} == 1
      - record: namespace_cpu:kube_pod_container_resource_requests:sum
        expr: |
          sum by (cluster, namespace) (max by (cluster, namespace, pod, container) (
            cluster:namespace:pod_cpu:active:kube_pod_container_resource_requests
          ))
      - record: cluster:namespace:pod_cpu:active:kube_pod_container_resource_limits
        expr: |
          kube_pod_container_resource_limits{resource="cpu"}
            and on (cluster, namespace, pod) kube_pod_status_phase{phase=~"Pending|Running"} == 1
      - record: namespace_cpu:kube_pod_container_resource_limits:sum
        expr: |
          sum by (cluster, namespace) (max by (cluster, namespace, pod, container) (
            cluster:namespace:pod_cpu:active:kube_pod_container_resource_limits
          ))
      - record: cluster:namespace:pod_memory:active:kube_pod_container_resource_requests
        expr: |
          kube_pod_container_resource_requests{resource="memory"}
            and on (cluster, namespace, pod) kube_pod_status_phase{phase=~"Pending|Running"} == 1
      - record: namespace_memory:kube_pod_container_resource_requests:sum
        expr: |
          sum by (cluster, namespace) (max by (cluster, namespace, pod, container) (
            cluster:namespace:pod_memory:active:kube_pod_container_resource_requests
          ))
      - record: cluster:namespace:pod_memory:active:kube_pod_container_resource_limits
        expr: |
          kube_pod_container_resource_limits{resource="memory"}
            and on (cluster, namespace, pod) kube_pod_status_phase{phase=~"Pending|Running"} == 1
      - record: namespace_memory:kube_pod_container_resource_limits:sum
        expr: |
          sum by (cluster, namespace) (max by (cluster, namespace, pod, container) (
            cluster:namespace:pod_memory:active:kube_pod_container_resource_limits
          ))
  - name: kubernetes-workloads
    rules:
      - record: namespace_pod:kube_pod_owner:top
        # The owner of the ReplicaSet or Job of a pod, else its own owner, else the pod itself.
        expr: |
          topk by (cluster, namespace, pod) (1, group by (cluster, namespace, pod, owner_kind, owner_name) (
            label_replace(kube_pod_owner{owner_kind="ReplicaSet"}, "replicaset", "$1", "owner_name", "(.+)")
              * on (cluster, namespace, replicaset) group_left (owner_kind, owner_name)
                topk by (cluster, namespace, replicaset) (1, kube_replicaset_owner{owner_kind!=""})
            or on (cluster, namespace, pod)
              label_replace(kube_pod_owner{owner_kind="Job"}, "job_name", "$1", "owner_name", "(.+)")
              * on (cluster, namespace, job_name) group_left (owner_kind, owner_name)
                topk by (cluster, namespace, job_name) (1, kube_job_owner{owner_kind!~"Pod|"})
            or on (cluster, namespace, pod) kube_pod_owner{owner_kind!~"Node|"}
            or on (cluster, namespace, pod) label_replace(kube_pod_owner, "owner_name", "$1", "pod", "(.+)")
          ))
      - record: namespace_workload_pod:kube_pod_owner:relabel
        expr: |
          group by (cluster, namespace, pod, workload) (
            label_join(namespace_pod:kube_pod_owner:top{owner_kind="Deployment"}, "workload", "", "owner_name")
          )
        labels: {workload_type: deployment}
      - record: namespace_workload_pod:kube_pod_owner:relabel
        expr: |
          group by (cluster, namespace, pod, workload) (
            label_join(namespace_pod:kube_pod_owner:top{owner_kind="ReplicaSet"}, "workload", "", "owner_name")
          )
        labels: {workload_type: replicaset}
      - record: namespace_workload_pod:kube_pod_owner:relabel
        expr: |
          group by (cluster, namespace, pod, workload) (
            label_join(namespace_pod:kube_pod_owner:top{owner_kind="StatefulSet"}, "workload", "", "owner_name")
          )
        labels: {workload_type: statefulset}
      - record: namespace_workload_pod:kube_pod_owner:relabel
        expr: |
          group by (cluster, namespace, pod, workload) (
            label_join(namespace_pod:kube_pod_owner:top{owner_kind="DaemonSet"}, "workload", "", "owner_name")
          )
        labels: {workload_type: daemonset}
      - record: namespace_workload_pod:kube_pod_owner:relabel
        expr: |
          group by (cluster, namespace, pod, workload) (
            label_join(namespace_pod:kube_pod_owner:top{owner_kind="Job"}, "workload", "", "owner_name")
          )
        labels: {workload_type: job}
      - record: namespace_workload_pod:kube_pod_owner:relabel
        expr: |
          group by (cluster, namespace, pod, workload) (
            label_join(namespace_pod:kube_pod_owner:top{owner_kind="Node"}, "workload", "", "owner_name")
          )
        labels: {workload_type: staticpod}
      - record: namespace_workload_pod:kube_pod_owner:relabel
        expr: |
          group by (cluster, namespace, pod, workload) (
            label_join(namespace_pod:kube_pod_owner:top{owner_kind=""}, "workload", "", "owner_name")
          )
        labels: {workload_type: barepod}
      - record: namespace_workload_pod:kube_pod_owner:relabel
        expr: |
          group by (cluster, namespace, pod, workload, workload_type) (label_join(label_join(
            namespace_pod:kube_pod_owner:top{owner_kind!~"Deployment|ReplicaSet|StatefulSet|DaemonSet|Job|Node|"},
          "workload", "", "owner_name"), "workload_type", "", "owner_kind"))
  - name: kubernetes-machines
    rules:
      - record: ':node_memory_MemAvailable_bytes:sum'
        expr: sum by (cluster) (node_memory_MemAvailable_bytes{job="node-exporter"})
      - record: instance:node_num_cpu:sum
        expr: count without (cpu, mode) (node_cpu_seconds_total{job="node-exporter", mode="idle"})
      - record: instance:node_cpu_utilisation:rate5m
        expr: |
          1 - sum without (cpu, mode) (rate(node_cpu_seconds_total{job="node-exporter", mode=~"idle|iowait|steal"}[5m]))
            / instance:node_num_cpu:sum
      - record: cluster:node_cpu:ratio_rate5m
        expr: avg by (cluster) (instance:node_cpu_utilisation:rate5m)
      - record: instance:node_load1_per_cpu:ratio
        expr: node_load1{job="node-exporter"} / instance:node_num_cpu:sum
      - record: instance:node_memory_utilisation:ratio
        expr: 1 - node_memory_MemAvailable_bytes{job="node-exporter"} / node_memory_MemTotal_bytes
      - record: instance:node_vmstat_pgmajfault:rate5m
        expr: rate(node_vmstat_pgmajfault{job="node-exporter"}[5m])
      - record: instance_device:node_disk_io_time_seconds:rate5m
        expr: rate(node_disk_io_time_seconds_total{job="node-exporter", device!~"(loop|ram|zram|sr|fd)[0-9]+"}[5m])
      - record: instance_device:node_disk_io_time_weighted_seconds:rate5m
        expr: rate(node_disk_io_time_weighted_seconds_total{job="node-exporter", device!~"(loop|ram|zram|sr|fd)[0-9]+"}[5m])
      - record: instance:node_network_receive_bytes_excluding_lo:rate5m
        expr: sum without (device) (rate(node_network_receive_bytes_total{job="node-exporter", device!="lo"}[5m]))
      - record: instance:node_network_transmit_bytes_excluding_lo:rate5m
        expr: sum without (device) (rate(node_network_transmit_bytes_total{job="node-exporter", device!="lo"}[5m]))
      - record: instance:node_network_receive_drop_excluding_lo:rate5m
        expr: sum without (device) (rate(node_network_receive_drop_total{job="node-exporter", device!="lo"}[5m]))
      - record: instance:node_network_transmit_drop_excluding_lo:rate5m
        expr: sum without (device) (rate(node_network_transmit_drop_total{job="node-exporter", device!="lo"}[5m]))
      - record: instance:node_network_receive_bytes_physical:rate5m
        expr: sum without (device) (rate(node_network_receive_bytes_total{job="node-exporter", device!~"lo|veth.+"}[5m]))
      - record: instance:node_network_transmit_bytes_physical:rate5m
        expr: sum without (device) (rate(node_network_transmit_bytes_total{job="node-exporter", device!~"lo|veth.+"}[5m]))
      - record: instance:node_network_receive_drop_physical:rate5m
        expr: sum without (device) (rate(node_network_receive_drop_total{job="node-exporter", device!~"lo|veth.+"}[5m]))
      - record: instance:node_network_transmit_drop_physical:rate5m
        expr: sum without (device) (rate(node_network_transmit_drop_total{job="node-exporter", device!~"lo|veth.+"}[5m]))
  - name: kubernetes-api-server
    interval: 3m
    rules:
      - record: code_resource:apiserver_request_total:rate5m
        expr: sum by (cluster, code, resource) (rate(apiserver_request_total{job="apiserver", verb=~"LIST|GET"}[5m]))
        labels: {verb: read}
      - record: cluster_quantile:apiserver_request_sli_duration_seconds:histogram_quantile
        expr: |
          histogram_quantile(0.99, sum by (cluster, le, resource) (rate(
            apiserver_request_sli_duration_seconds_bucket{job="apiserver", verb=~"LIST|GET", subresource!~"proxy|attach|log|exec|portforward"}[5m]
          ))) > 0
        labels: {verb: read, quantile: '0.99'}
      - record: cluster_verb:apiserver_request_slow:rate5m
        # Slower than the objectives of Kubernetes allow.
        expr: |
          sum by (cluster) (rate(apiserver_request_sli_duration_seconds_count{job="apiserver", verb=~"LIST|GET"}[5m])) - sum by (cluster) (
            rate(apiserver_request_sli_duration_seconds_bucket{job="apiserver", verb=~"LIST|GET", scope=~"resource|", le=~"1(.0)?"}[5m])
            or rate(apiserver_request_sli_duration_seconds_bucket{job="apiserver", verb=~"LIST|GET", scope="namespace", le=~"5(.0)?"}[5m])
            or rate(apiserver_request_sli_duration_seconds_bucket{job="apiserver", verb=~"LIST|GET", scope="cluster", le=~"30(.0)?"}[5m])
          )
        labels: {verb: read}
      - record: code_resource:apiserver_request_total:rate5m
        expr: sum by (cluster, code, resource) (rate(apiserver_request_total{job="apiserver", verb=~"POST|PUT|PATCH|DELETE"}[5m]))
        labels: {verb: write}
      - record: cluster_quantile:apiserver_request_sli_duration_seconds:histogram_quantile
        expr: |
          histogram_quantile(0.99, sum by (cluster, le, resource) (rate(
            apiserver_request_sli_duration_seconds_bucket{job="apiserver", verb=~"POST|PUT|PATCH|DELETE", subresource!~"proxy|attach|log|exec|portforward"}[5m]
          ))) > 0
        labels: {verb: write, quantile: '0.99'}
      - record: cluster_verb:apiserver_request_slow:rate5m
        # Slower than the objectives of Kubernetes allow.
        expr: |
          sum by (cluster) (rate(apiserver_request_sli_duration_seconds_count{job="apiserver", verb=~"POST|PUT|PATCH|DELETE"}[5m])) - sum by (cluster) (
            rate(apiserver_request_sli_duration_seconds_bucket{job="apiserver", verb=~"POST|PUT|PATCH|DELETE", le=~"1(.0)?"}[5m])
          )
        labels: {verb: write}
      - record: cluster_verb:apiserver_request_total:rate5m
        expr: sum by (cluster, verb) (code_resource:apiserver_request_total:rate5m)
      - record: cluster_verb:apiserver_request_bad:rate5m
        expr: |
          sum by (cluster, verb) (code_resource:apiserver_request_total:rate5m{code=~"5.."} or cluster_verb:apiserver_request_slow:rate5m)
      - record: apiserver_request:availability30d
        expr: |
          1 - sum by (cluster, verb) (sum_over_time(cluster_verb:apiserver_request_bad:rate5m[30d]))
            / sum by (cluster, verb) (sum_over_time(cluster_verb:apiserver_request_total:rate5m[30d]))
      - record: apiserver_request:availability30d
        expr: |
          1 - sum by (cluster) (sum_over_time(cluster_verb:apiserver_request_bad:rate5m[30d]))
            / sum by (cluster) (sum_over_time(cluster_verb:apiserver_request_total:rate5m[30d]))
        labels: {verb: all}
