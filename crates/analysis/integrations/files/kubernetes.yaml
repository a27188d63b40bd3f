# Recorded from Trefoil's agent with a real API server, controllers and scheduler. A stand-in for the kubelet wrote the status of pods
# and nodes. No kube-state-metrics ran; its names are as documented.
#
# Panels of problems list only what is wrong. Their line "none" tells a healthy cluster from missing metrics. The inner max removes
# the duplicates of a second kube-state-metrics.
title: Kubernetes workloads
description: Workloads, pods and nodes, as Trefoil's agent or kube-state-metrics reports them.
recognised_by: ['kube_pod_status_phase{phase="Running"}']

dashboard:
  variables:
    - {label: cluster, title: Cluster}
    - {label: namespace, title: Namespace}
  panels:
    - title: Missing replicas
      description: Pods that a Deployment, StatefulSet or DaemonSet wants, but that are not ready. The next panels show why.
      stacked: true
      worst: max
      current: {title: Most replicas missing, of: max}
      queries:
        - expr: |
            topk(10, max by (cluster, namespace, workload) (label_join(
              kube_deployment_spec_replicas{cluster=~"$cluster", namespace=~"$namespace"} - kube_deployment_status_replicas_available
                or kube_statefulset_replicas{cluster=~"$cluster", namespace=~"$namespace"} - kube_statefulset_status_replicas_ready
                or kube_daemonset_status_desired_number_scheduled{cluster=~"$cluster", namespace=~"$namespace"} - kube_daemonset_status_number_ready,
            "workload", "", "deployment", "statefulset", "daemonset")) > 0)
              or on () label_replace(0 * count(kube_deployment_spec_replicas or kube_statefulset_replicas or kube_daemonset_status_number_ready), "workload", "none", "", "")
          legend: '{{cluster}} {{namespace}} {{workload}}'
      when_empty: This needs the resources deployments, statefulsets or daemonsets in the agent's kubernetes_state or in kube-state-metrics.
    - title: Restarts in 15 minutes
      description: The restarts of each container, added up over its pods. The page Pods has the last log lines before each.
      worst: max
      current: {title: Most restarts of a container, of: max}
      queries:
        - expr: |
            topk(10, sum by (cluster, namespace, container) (max by (cluster, namespace, pod, container) (
              round(increase(kube_pod_container_status_restarts_total{cluster=~"$cluster", namespace=~"$namespace"}[15m]))
            )) > 0)
              or on () label_replace(0 * count(kube_pod_container_status_restarts_total), "container", "none", "", "")
          legend: '{{cluster}} {{namespace}} {{container}}'
      when_empty: &pods This needs the resource pods in the agent's kubernetes_state or in kube-state-metrics.
    - title: Why pods do not run
      description: Pods that no node can take, and containers that wait to start. The events of a pod have the details.
      stacked: true
      worst: max
      queries:
        - expr: |
            topk(10, count by (cluster, namespace, reason) (max by (cluster, namespace, pod, reason) (
              kube_pod_container_status_waiting_reason{cluster=~"$cluster", namespace=~"$namespace"}
                or kube_pod_init_container_status_waiting_reason{cluster=~"$cluster", namespace=~"$namespace"}
                or label_replace(kube_pod_status_unschedulable{cluster=~"$cluster", namespace=~"$namespace"}, "reason", "Unschedulable", "", "")
            ) == 1))
              or on () label_replace(0 * count(kube_pod_status_phase{phase="Running"}), "reason", "none", "", "")
          legend: '{{cluster}} {{namespace}} {{reason}}'
      when_empty: *pods
    - title: Why containers restarted
      description: Containers that restarted in the last 15 minutes, by the reason of their last exit. OOMKilled means that they lacked memory.
      stacked: true
      worst: max
      queries:
        - expr: |
            topk(10, count by (cluster, namespace, container, reason) (max by (cluster, namespace, pod, container, reason) (
              kube_pod_container_status_last_terminated_reason{cluster=~"$cluster", namespace=~"$namespace"} == 1
                and ignoring (reason) increase(kube_pod_container_status_restarts_total[15m]) > 0
            )))
              or on () label_replace(0 * count(kube_pod_container_status_restarts_total), "reason", "none", "", "")
          legend: '{{cluster}} {{namespace}} {{container}} {{reason}}'
      when_empty: *pods
    - title: Unhealthy nodes
      description: Nodes that are not ready, or that evict pods because they lack memory, disk space or process ids.
      stacked: true
      worst: max
      queries:
        - expr: |
            topk(10, max by (cluster, node, condition) (
              kube_node_status_condition{condition=~".+Pressure|NetworkUnavailable", status="true", cluster=~"$cluster"} == 1
                or label_replace(1 - kube_node_status_condition{condition="Ready", status="true", cluster=~"$cluster"} == 1, "condition", "NotReady", "", "")
            ))
              or on () label_replace(0 * count(kube_node_status_condition{condition="Ready"}), "node", "none", "", "")
          legend: '{{cluster}} {{node}} {{condition}}'
      when_empty: This needs the resource nodes in the agent's kubernetes_state or in kube-state-metrics.
    - title: Rollouts
      description: Deployments whose specification changed in the five minutes before each point, by a rollout or by scaling. Compare with when the trouble began.
      stacked: true
      worst: max
      queries:
        - expr: |
            topk(10, group by (cluster, namespace, deployment) (
              changes(kube_deployment_metadata_generation{cluster=~"$cluster", namespace=~"$namespace"}[5m]) > 0
            ))
              or on () label_replace(0 * count(kube_deployment_metadata_generation), "deployment", "none", "", "")
          legend: '{{cluster}} {{namespace}} {{deployment}}'
      when_empty: This needs the resource deployments in the agent's kubernetes_state or in kube-state-metrics.
    - title: Requested share of the nodes
      description: What the running pods of the chosen namespaces request, of all that the nodes offer. Near 100%, new pods cannot be scheduled.
      unit: percentunit
      worst: max
      current: {title: Most requested resource, of: max}
      queries:
        - expr: |
            sum by (cluster, resource) (
              max by (cluster, namespace, pod, container, resource) (kube_pod_container_resource_requests{resource=~"cpu|memory", cluster=~"$cluster", namespace=~"$namespace"})
                and on (cluster, namespace, pod) kube_pod_status_phase{phase="Running"} == 1
            ) / sum by (cluster, resource) (max by (cluster, node, resource) (kube_node_status_allocatable))
          legend: '{{cluster}} {{resource}}'
      when_empty: This needs pods with requests, and the resources pods and nodes in the agent's kubernetes_state or in kube-state-metrics.
    - title: CPU in use, in cores
      description: The ten busiest containers, each added up over its pods. The dashboard Containers has single pods and their throttling.
      worst: max
      queries:
        - expr: |
            topk(10, sum by (cluster, namespace, container) (
              rate(container_cpu_usage_seconds_total{container!~"|POD", cluster=~"$cluster", namespace=~"$namespace"}[$__rate_interval])
            ))
          legend: '{{cluster}} {{namespace}} {{container}}'
      when_empty: &usage This needs the agent's container_metrics, or a job that scrapes /metrics/cadvisor of the kubelets.
    - title: Memory in use
      description: The ten largest working sets, each added up over its pods. The dashboard Containers compares single pods with their limits.
      unit: bytes
      worst: max
      queries:
        - expr: |
            topk(10, sum by (cluster, namespace, container) (max by (cluster, namespace, pod, container) (
              container_memory_working_set_bytes{container!~"|POD", cluster=~"$cluster", namespace=~"$namespace"}
            )))
          legend: '{{cluster}} {{namespace}} {{container}}'
      when_empty: *usage

# The Helm chart has rules of the same names. These need no recording rules.
alerts:
  - name: WorkloadDown
    title: A workload has no ready pod
    expr: |
      max by (cluster, namespace, workload) (label_join(
        (kube_deployment_spec_replicas > 0 and kube_deployment_status_replicas_available == 0)
          or (kube_statefulset_replicas > 0 and kube_statefulset_status_replicas_ready == 0)
          or (kube_daemonset_status_desired_number_scheduled > 0 and kube_daemonset_status_number_ready == 0),
      "workload", "", "deployment", "statefulset", "daemonset"))
    for: 5m
    severity: critical
    summary: 'No pod of {{ $labels.namespace }}/{{ $labels.workload }} is ready.'
    description: &down Its service answers no request. The page Pods says what is wrong with each pod, and since when.
  - name: ContainerCrashes
    title: A container crashes again and again
    # The kubelet waits up to five minutes between restarts, so a crash loop has at least five in this time.
    expr: |
      max by (cluster, namespace, container) (round(increase(kube_pod_container_status_restarts_total[30m]))) > $threshold
    threshold: {title: Restarts of one pod in 30 minutes above, default: 3}
    covered_by: ['kube_pod_container_status_waiting_reason{reason="CrashLoopBackOff"}']
    severity: warning
    summary: 'The container {{ $labels.container }} in {{ $labels.namespace }} has restarted {{ $value }} times in 30 minutes.'
    description: &crashes The page Pods shows whether it ran out of memory, its exit code, and its last log lines before each restart.
  - name: PodsUnschedulable
    title: No node can take a pod
    expr: |
      count by (cluster, namespace) (max by (cluster, namespace, pod) (
        kube_pod_status_unschedulable == 1 unless on (cluster, namespace, pod) kube_pod_status_reason{reason="SchedulingGated"} == 1
      ))
    for: 15m
    covered_by: ['kube_pod_status_phase{phase="Pending"}']
    severity: warning
    summary: 'No node can take {{ $value }} of the pods in {{ $labels.namespace }}.'
    description: &pending The events of the pod say what each node lacks. Lower its requests, or add nodes.
  - name: JobFailed
    title: A job has failed
    expr: |
      group by (cluster, namespace, job_name) (kube_job_failed{condition="true"} == 1)
        unless on (cluster, namespace, job_name) (
          label_join(kube_job_owner{owner_kind="CronJob"}, "cronjob", "", "owner_name")
            * on (cluster, namespace, job_name) group_left () max by (cluster, namespace, job_name) (kube_job_created)
            < on (cluster, namespace, cronjob) group_left () max by (cluster, namespace, cronjob) (kube_cronjob_status_last_successful_time)
        )
    for: 1m
    covered_by: ['kube_job_status_failed']
    severity: warning
    summary: 'The job {{ $labels.namespace }}/{{ $labels.job_name }} has failed.'
    description: &job Read the logs of its pods. This alert ends when the job is deleted, or when its CronJob succeeds.
  - name: MachineNotReady
    title: A node is not ready
    expr: |
      group by (cluster, node) (kube_node_status_condition{condition="Ready", status="true"} == 0)
        unless on (cluster, node) kube_node_spec_unschedulable == 1
    for: 5m
    severity: critical
    summary: 'The node {{ $labels.node }} is not ready.'
    description: &node Its pods get no requests. Look at the machine and its kubelet. A node that is cordoned raises no alert.

meanings:
  measures:
    - {kind: cpu_cores, title: CPU usage, subject: pod, priority: 1, metric: k8s_pod_cpu_usage}
    - {kind: cpu_cores, title: CPU usage, subject: pod, metric: k8s_pod_cpu_time_seconds_total, reading: rate}
    - {kind: memory_bytes, title: memory usage, subject: pod, metric: k8s_pod_memory_working_set_bytes}
    - {kind: saturation, title: usage of the CPU limit, subject: pod, metric: k8s_pod_cpu_limit_utilization_ratio}
    - kind: saturation
      title: usage of the memory limit
      subject: container
      priority: 2
      metric: container_memory_working_set_bytes
      share_of: kube_pod_container_resource_limits{resource="memory"}
    - {kind: saturation, title: usage of the memory limit, subject: container, metric: k8s_container_memory_limit_utilization_ratio}
    - {kind: saturation, title: usage of the memory limit, subject: pod, metric: k8s_pod_memory_limit_utilization_ratio}
    - kind: saturation
      title: volume
      subject: host
      metric: kubelet_volume_stats_used_bytes
      share_of: kubelet_volume_stats_capacity_bytes
      details: [persistentvolumeclaim]
    - {kind: restarts, title: restarts, subject: pod, priority: 1, metric: kube_pod_container_status_restarts_total}
    - {kind: restarts, title: restarts, subject: pod, metric: k8s_container_restarts}
    - kind: oom_kills
      title: OOM kills
      subject: container
      priority: 1
      metric: kube_pod_container_status_restarts_total
      only_while: kube_pod_container_status_last_terminated_reason{reason="OOMKilled"}
    - kind: faults
      title: containers that cannot pull their image
      subject: pod
      metric: kube_pod_container_status_waiting_reason{reason=~"ImagePullBackOff|ErrImagePull|InvalidImageName"}
    - kind: faults
      title: containers that cannot be created
      subject: pod
      metric: kube_pod_container_status_waiting_reason{reason=~"CreateContainerConfigError|CreateContainerError"}
    - {kind: faults, title: pods that cannot be scheduled, subject: pod, metric: kube_pod_status_unschedulable}
    # The jobs of a CronJob end with their scheduled time.
    - kind: faults
      title: failed jobs
      subject: object
      metric: kube_job_failed{condition="true"}
      service: [job_name]
      service_pattern: (.+)-[0-9]{8,}
    - kind: faults
      title: failed pods of jobs
      subject: object
      metric: kube_job_status_failed
      service: [job_name]
      service_pattern: (.+)-[0-9]{8,}
    - {kind: faults, title: unavailable replicas, subject: object, priority: 1, service: [deployment], metric: kube_deployment_status_replicas_unavailable}
    - {kind: faults, title: unavailable replicas, subject: object, service: [deployment], metric: kube_deployment_status_replicas_available, short_of: kube_deployment_spec_replicas}
    - {kind: faults, title: unavailable replicas, subject: object, service: [statefulset], metric: kube_statefulset_status_replicas_ready, short_of: kube_statefulset_replicas}
    - {kind: faults, title: unavailable replicas, subject: object, service: [daemonset], metric: kube_daemonset_status_number_unavailable}
    - {kind: faults, title: unavailable replicas, subject: object, priority: -1, service: [k8s_deployment_name], metric: k8s_deployment_available, short_of: k8s_deployment_desired}
    - {kind: availability, title: node, subject: host, metric: 'kube_node_status_condition{condition="Ready", status="true"}'}
    - kind: faults
      title: node conditions of the type
      subject: host
      metric: kube_node_status_condition{condition=~"MemoryPressure|DiskPressure|PIDPressure|NetworkUnavailable", status="true"}
      details: [condition]

tests:
  - name: a workload without a ready pod, but not one that is scaled to zero or lacks only some
    interval: 1m
    input_series:
      - {series: 'kube_statefulset_replicas{namespace="shop", statefulset="db"}', values: 1x6}
      - {series: 'kube_statefulset_status_replicas_ready{namespace="shop", statefulset="db"}', values: '0x6'}
      - {series: 'kube_deployment_spec_replicas{namespace="shop", deployment="old"}', values: '0x6'}
      - {series: 'kube_deployment_status_replicas_available{namespace="shop", deployment="old"}', values: '0x6'}
      - {series: 'kube_daemonset_status_desired_number_scheduled{namespace="shop", daemonset="logs"}', values: 3x6}
      - {series: 'kube_daemonset_status_number_ready{namespace="shop", daemonset="logs"}', values: 2x6}
    alert_rule_test:
      - eval_time: 6m
        alertname: WorkloadDown
        exp_alerts:
          - exp_labels: {severity: critical, namespace: shop, workload: db}
            exp_annotations: {summary: No pod of shop/db is ready., description: *down}
  - name: two crashing pods raise one alert, and old restarts none
    interval: 1m
    input_series:
      - {series: 'kube_pod_container_status_restarts_total{namespace="shop", pod="cart-1", container="cart"}', values: 0+1x5}
      - {series: 'kube_pod_container_status_restarts_total{namespace="shop", pod="cart-2", container="cart"}', values: 0+1x5}
      - {series: 'kube_pod_container_status_restarts_total{namespace="shop", pod="db-0", container="db"}', values: 40x5}
    alert_rule_test:
      - eval_time: 5m
        alertname: ContainerCrashes
        exp_alerts:
          - exp_labels: {severity: warning, namespace: shop, container: cart}
            exp_annotations: {summary: The container cart in shop has restarted 5 times in 30 minutes., description: *crashes}
  - name: a pod that no node takes, but not one that is held back on purpose
    interval: 1m
    input_series:
      - {series: 'kube_pod_status_unschedulable{namespace="shop", pod="cart-1"}', values: 1x16}
      - {series: 'kube_pod_status_unschedulable{namespace="shop", pod="batch-1"}', values: 1x16}
      - {series: 'kube_pod_status_reason{namespace="shop", pod="batch-1", reason="SchedulingGated"}', values: 1x16}
    alert_rule_test:
      - eval_time: 16m
        alertname: PodsUnschedulable
        exp_alerts:
          - exp_labels: {severity: warning, namespace: shop}
            exp_annotations: {summary: No node can take 1 of the pods in shop., description: *pending}
  - name: a failed job, until its CronJob succeeds
    interval: 1m
    input_series:
      - {series: 'kube_job_failed{namespace="shop", job_name="report-1", condition="true"}', values: 1x6}
      - {series: 'kube_job_owner{namespace="shop", job_name="report-1", owner_kind="CronJob", owner_name="report"}', values: 1x6}
      - {series: 'kube_job_created{namespace="shop", job_name="report-1"}', values: 100x6}
      - {series: 'kube_cronjob_status_last_successful_time{namespace="shop", cronjob="report"}', values: 50x3 200x2}
    alert_rule_test:
      - eval_time: 2m
        alertname: JobFailed
        exp_alerts:
          - exp_labels: {severity: warning, namespace: shop, job_name: report-1}
            exp_annotations: {summary: The job shop/report-1 has failed., description: *job}
      - {eval_time: 6m, alertname: JobFailed}
  - name: a node that is not ready, but not one that is cordoned
    interval: 1m
    input_series:
      - {series: 'kube_node_status_condition{node="a", condition="Ready", status="true"}', values: '0x6'}
      - {series: 'kube_node_status_condition{node="b", condition="Ready", status="true"}', values: '0x6'}
      - {series: 'kube_node_spec_unschedulable{node="b"}', values: 1x6}
    alert_rule_test:
      - eval_time: 6m
        alertname: MachineNotReady
        exp_alerts:
          - exp_labels: {severity: critical, node: a}
            exp_annotations: {summary: The node a is not ready., description: *node}
