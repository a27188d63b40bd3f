# Tests of the alerts on a cluster, for `trefoil rules test`. Each names all alerts that fire, so that a second one is noticed.
rule_files: [../../chart/monitoring/kubernetes-alerts.yaml]
evaluation_interval: 1m
tests:
  - name: two pods that crash give one alert
    interval: 1m
    input_series:
      - {series: 'kube_pod_owner{namespace="shop", pod="a", owner_kind="ReplicaSet", owner_name="cart-1"}', values: 1x40}
      - {series: 'kube_pod_owner{namespace="shop", pod="b", owner_kind="ReplicaSet", owner_name="cart-1"}', values: 1x40}
      - {series: 'kube_replicaset_owner{namespace="shop", replicaset="cart-1", owner_kind="Deployment", owner_name="cart"}', values: 1x40}
      - {series: 'kube_deployment_spec_replicas{namespace="shop", deployment="cart"}', values: 3x40}
      - {series: 'kube_deployment_status_replicas_available{namespace="shop", deployment="cart"}', values: 1x40}
      - {series: 'kube_pod_container_status_waiting_reason{namespace="shop", pod="a", container="app", reason="CrashLoopBackOff"}', values: '1x8 stale 1x8 stale 1x20'}
      - {series: 'kube_pod_container_status_waiting_reason{namespace="shop", pod="b", container="app", reason="CrashLoopBackOff"}', values: '1x8 stale 1x8 stale 1x20'}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 9m
        exp_samples: []
      - expr: ALERTS{alertstate="firing"}
        eval_time: 20m
        exp_samples:
          - {labels: 'ALERTS{alertname="ContainerCrashes", alertstate="firing", severity="warning", namespace="shop", workload="cart", container="app"}', value: 1}
    alert_rule_test:
      - eval_time: 20m
        alertname: ContainerCrashes
        exp_alerts:
          - exp_labels: {namespace: shop, workload: cart, container: app, severity: warning}
            exp_annotations:
              summary: The container app of shop/cart crashes again and again.
              impact: Its pods do no work.
              action: Read the last lines before a restart on the page Pods.
  - name: a lack of memory is named as that, and ends
    interval: 1m
    input_series:
      - {series: 'kube_pod_owner{namespace="shop", pod="a", owner_kind="ReplicaSet", owner_name="cart-1"}', values: 1x40}
      - {series: 'kube_pod_owner{namespace="shop", pod="b", owner_kind="ReplicaSet", owner_name="cart-1"}', values: 1x40}
      - {series: 'kube_replicaset_owner{namespace="shop", replicaset="cart-1", owner_kind="Deployment", owner_name="cart"}', values: 1x40}
      - {series: 'kube_deployment_spec_replicas{namespace="shop", deployment="cart"}', values: 3x40}
      - {series: 'kube_deployment_status_replicas_available{namespace="shop", deployment="cart"}', values: 3x40}
      - {series: 'kube_pod_container_status_waiting_reason{namespace="shop", pod="a", container="app", reason="CrashLoopBackOff"}', values: 1x40}
      - {series: 'kube_pod_container_status_last_terminated_reason{namespace="shop", pod="a", container="app", reason="OOMKilled"}', values: 1x40}
      - {series: 'kube_pod_container_status_last_terminated_timestamp{namespace="shop", pod="a", container="app"}', values: 0x40}
      - {series: 'kube_pod_container_status_last_terminated_reason{namespace="shop", pod="b", container="proxy", reason="Error"}', values: 1x40}
      - {series: 'kube_pod_container_status_last_terminated_timestamp{namespace="shop", pod="b", container="proxy"}', values: 0x40}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 12m
        exp_samples:
          - {labels: 'ALERTS{alertname="ContainerOutOfMemory", alertstate="firing", severity="warning", namespace="shop", workload="cart", container="app"}', value: 1}
      - expr: ALERTS{alertstate="firing"}
        eval_time: 16m
        exp_samples: []
  - name: an image is missing, whichever reason is given at the moment
    interval: 1m
    input_series:
      - {series: 'kube_pod_owner{namespace="shop", pod="a", owner_kind="ReplicaSet", owner_name="cart-1"}', values: 1x40}
      - {series: 'kube_pod_owner{namespace="shop", pod="b", owner_kind="ReplicaSet", owner_name="cart-1"}', values: 1x40}
      - {series: 'kube_replicaset_owner{namespace="shop", replicaset="cart-1", owner_kind="Deployment", owner_name="cart"}', values: 1x40}
      - {series: 'kube_deployment_spec_replicas{namespace="shop", deployment="cart"}', values: 3x40}
      - {series: 'kube_deployment_status_replicas_available{namespace="shop", deployment="cart"}', values: 2x40}
      - {series: 'kube_pod_init_container_status_waiting_reason{namespace="shop", pod="a", container="app", reason="ErrImagePull"}', values: '1x5 stale'}
      - {series: 'kube_pod_init_container_status_waiting_reason{namespace="shop", pod="a", container="app", reason="ImagePullBackOff"}', values: '_x6 1x30'}
      - {series: 'kube_pod_container_status_waiting_reason{namespace="shop", pod="a", container="main", reason="PodInitializing"}', values: 1x40}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 11m
        exp_samples:
          - {labels: 'ALERTS{alertname="ContainerCannotStart", alertstate="firing", severity="warning", namespace="shop", workload="cart", container="app"}', value: 1}
      - expr: ALERTS{alertstate="firing"}
        eval_time: 20m
        exp_samples:
          - {labels: 'ALERTS{alertname="ContainerCannotStart", alertstate="firing", severity="warning", namespace="shop", workload="cart", container="app"}', value: 1}
  - name: no machine takes a pod
    interval: 1m
    input_series:
      - {series: 'kube_pod_owner{namespace="shop", pod="a", owner_kind="ReplicaSet", owner_name="cart-1"}', values: 1x40}
      - {series: 'kube_pod_owner{namespace="shop", pod="b", owner_kind="ReplicaSet", owner_name="cart-1"}', values: 1x40}
      - {series: 'kube_replicaset_owner{namespace="shop", replicaset="cart-1", owner_kind="Deployment", owner_name="cart"}', values: 1x40}
      - {series: 'kube_deployment_spec_replicas{namespace="shop", deployment="cart"}', values: 3x40}
      - {series: 'kube_deployment_status_replicas_available{namespace="shop", deployment="cart"}', values: 2x40}
      - {series: 'kube_pod_status_unschedulable{namespace="shop", pod="a"}', values: 1x40}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 20m
        exp_samples:
          - {labels: 'ALERTS{alertname="PodsUnschedulable", alertstate="firing", severity="warning", namespace="shop", workload="cart"}', value: 1}
  - name: pods are missing for no known cause, and then all
    interval: 1m
    input_series:
      - {series: 'kube_pod_owner{namespace="shop", pod="a", owner_kind="ReplicaSet", owner_name="cart-1"}', values: 1x40}
      - {series: 'kube_pod_owner{namespace="shop", pod="b", owner_kind="ReplicaSet", owner_name="cart-1"}', values: 1x40}
      - {series: 'kube_replicaset_owner{namespace="shop", replicaset="cart-1", owner_kind="Deployment", owner_name="cart"}', values: 1x40}
      - {series: 'kube_deployment_spec_replicas{namespace="shop", deployment="cart"}', values: 3x40}
      - {series: 'kube_deployment_status_replicas_available{namespace="shop", deployment="cart"}', values: '2x20 0x20'}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 14m
        exp_samples: []
      - expr: ALERTS{alertstate="firing"}
        eval_time: 20m
        exp_samples:
          - {labels: 'ALERTS{alertname="WorkloadLacksPods", alertstate="firing", severity="warning", namespace="shop", workload="cart", kind="Deployment"}', value: 1}
      - expr: ALERTS{alertstate="firing"}
        eval_time: 30m
        exp_samples:
          - {labels: 'ALERTS{alertname="WorkloadDown", alertstate="firing", severity="critical", namespace="shop", workload="cart", kind="Deployment"}', value: 1}
  - name: a machine that is gone speaks for its pods, and a cordoned one is silent
    interval: 1m
    input_series:
      - {series: 'kube_pod_owner{namespace="shop", pod="a", owner_kind="ReplicaSet", owner_name="cart-1"}', values: 1x40}
      - {series: 'kube_pod_owner{namespace="shop", pod="b", owner_kind="ReplicaSet", owner_name="cart-1"}', values: 1x40}
      - {series: 'kube_replicaset_owner{namespace="shop", replicaset="cart-1", owner_kind="Deployment", owner_name="cart"}', values: 1x40}
      - {series: 'kube_deployment_spec_replicas{namespace="shop", deployment="cart"}', values: 3x40}
      - {series: 'kube_deployment_status_replicas_available{namespace="shop", deployment="cart"}', values: 2x40}
      - {series: 'kube_pod_info{namespace="shop", pod="a", node="n1"}', values: 1x40}
      - {series: 'kube_node_status_condition{node="n1", condition="Ready", status="true"}', values: 0x40}
      - {series: 'kube_node_status_condition{node="n2", condition="Ready", status="true"}', values: 0x40}
      - {series: 'kube_node_spec_unschedulable{node="n2"}', values: 1x40}
      - {series: 'kube_node_status_condition{node="n3", condition="DiskPressure", status="true"}', values: 1x40}
      - {series: 'kube_node_status_condition{node="n3", condition="PIDPressure", status="true"}', values: 0x40}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 20m
        exp_samples:
          - {labels: 'ALERTS{alertname="MachineNotReady", alertstate="firing", severity="critical", node="n1"}', value: 1}
          - {labels: 'ALERTS{alertname="MachineUnderPressure", alertstate="firing", severity="warning", node="n3", condition="DiskPressure"}', value: 1}
  - name: a failed job ends with the next success
    interval: 1m
    input_series:
      - {series: 'kube_job_failed{namespace="shop", job_name="mail-1", condition="true"}', values: 1x40}
      - {series: 'kube_job_created{namespace="shop", job_name="mail-1"}', values: 100x40}
      - {series: 'kube_job_owner{namespace="shop", job_name="mail-1", owner_kind="CronJob", owner_name="mail"}', values: 1x40}
      - {series: 'kube_cronjob_status_last_successful_time{namespace="shop", cronjob="mail"}', values: '50x10 660x20'}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 5m
        exp_samples:
          - {labels: 'ALERTS{alertname="JobFailed", alertstate="firing", severity="warning", namespace="shop", job_name="mail-1"}', value: 1}
      - expr: ALERTS{alertstate="firing"}
        eval_time: 15m
        exp_samples: []
  - name: limits are reached
    interval: 1m
    input_series:
      - {series: 'kube_horizontalpodautoscaler_status_current_replicas{namespace="shop", horizontalpodautoscaler="cart"}', values: 5x40}
      - {series: 'kube_horizontalpodautoscaler_spec_max_replicas{namespace="shop", horizontalpodautoscaler="cart"}', values: 5x40}
      - {series: 'kube_horizontalpodautoscaler_spec_min_replicas{namespace="shop", horizontalpodautoscaler="cart"}', values: 1x40}
      - {series: 'kube_horizontalpodautoscaler_status_current_replicas{namespace="shop", horizontalpodautoscaler="fixed"}', values: 5x40}
      - {series: 'kube_horizontalpodautoscaler_spec_max_replicas{namespace="shop", horizontalpodautoscaler="fixed"}', values: 5x40}
      - {series: 'kube_horizontalpodautoscaler_spec_min_replicas{namespace="shop", horizontalpodautoscaler="fixed"}', values: 5x40}
      - {series: 'kube_resourcequota{namespace="shop", resourcequota="all", resource="pods", type="used"}', values: 19x40}
      - {series: 'kube_resourcequota{namespace="shop", resourcequota="all", resource="pods", type="hard"}', values: 20x40}
      - {series: 'kube_resourcequota{namespace="shop", resourcequota="all", resource="secrets", type="used"}', values: 1x40}
      - {series: 'kube_resourcequota{namespace="shop", resourcequota="all", resource="secrets", type="hard"}', values: 0x40}
      - {series: 'kube_resourcequota{namespace="shop", resourcequota="all", resource="cpu", type="used"}', values: 1x40}
      - {series: 'kube_resourcequota{namespace="shop", resourcequota="all", resource="cpu", type="hard"}', values: 2x40}
      - {series: 'kube_deployment_status_condition{namespace="shop", deployment="cart", condition="Progressing", status="false"}', values: 1x40}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 35m
        exp_samples:
          - {labels: 'ALERTS{alertname="AutoscalerAtMaximum", alertstate="firing", severity="warning", namespace="shop", horizontalpodautoscaler="cart"}', value: 1}
          - {labels: 'ALERTS{alertname="QuotaAlmostUsed", alertstate="firing", severity="warning", namespace="shop", resourcequota="all", resource="pods"}', value: 1}
          - {labels: 'ALERTS{alertname="RolloutStuck", alertstate="firing", severity="warning", namespace="shop", deployment="cart"}', value: 1}
  - name: disks that fill up, and not those that rest
    interval: 1m
    input_series:
      - {series: 'node_filesystem_avail_bytes{job="node-exporter", instance="n1", device="sda"}', values: 200-1x40}
      - {series: 'node_filesystem_size_bytes{job="node-exporter", instance="n1", device="sda"}', values: 1000x40}
      - {series: 'node_filesystem_readonly{job="node-exporter", instance="n1", device="sda"}', values: 0x40}
      - {series: 'node_filesystem_avail_bytes{job="node-exporter", instance="n1", device="sdb"}', values: 200x40}
      - {series: 'node_filesystem_size_bytes{job="node-exporter", instance="n1", device="sdb"}', values: 1000x40}
      - {series: 'node_filesystem_readonly{job="node-exporter", instance="n1", device="sdb"}', values: 0x40}
      - {series: 'kubelet_volume_stats_available_bytes{namespace="shop", persistentvolumeclaim="full"}', values: 10x40}
      - {series: 'kubelet_volume_stats_capacity_bytes{namespace="shop", persistentvolumeclaim="full"}', values: 1000x40}
      - {series: 'kubelet_volume_stats_available_bytes{namespace="shop", persistentvolumeclaim="calm"}', values: 200x40}
      - {series: 'kubelet_volume_stats_capacity_bytes{namespace="shop", persistentvolumeclaim="calm"}', values: 1000x40}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 20m
        exp_samples:
          - {labels: 'ALERTS{alertname="MachineDiskFillsUp", alertstate="firing", severity="warning", instance="n1", device="sda"}', value: 1}
          - {labels: 'ALERTS{alertname="VolumeFillsUp", alertstate="firing", severity="warning", namespace="shop", persistentvolumeclaim="full"}', value: 1}
  - name: the state stops
    interval: 1m
    input_series:
      - {series: 'kube_namespace_created{namespace="shop"}', values: '1x5 stale'}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 10m
        exp_samples: []
      - expr: ALERTS{alertstate="firing"}
        eval_time: 20m
        exp_samples:
          - {labels: 'ALERTS{alertname="KubernetesStateMissing", alertstate="firing", severity="critical"}', value: 1}
  - name: a scheduling gate holds a pod on purpose
    interval: 1m
    input_series:
      - {series: 'kube_pod_owner{namespace="shop", pod="a"}', values: 1x40}
      - {series: 'kube_pod_status_unschedulable{namespace="shop", pod="a"}', values: 1x40}
      - {series: 'kube_pod_status_reason{namespace="shop", pod="a", reason="SchedulingGated"}', values: 1x20 0x20}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 20m, exp_samples: []}
      - expr: ALERTS
        eval_time: 35m
        exp_samples:
          - {labels: 'ALERTS{alertname="PodsUnschedulable", alertstate="firing", severity="warning", namespace="shop", workload="a"}', value: 1}
