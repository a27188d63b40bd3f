# Further kinds, and fields that few objects have. compare_state.py adds them to objects.yaml.
apiVersion: v1
kind: List
items:
  - {apiVersion: v1, kind: Namespace, metadata: {name: rare}}
  - apiVersion: v1
    kind: Node
    metadata: {name: rare-1}
    spec: {unschedulable: true, providerID: 'aws:///a/i-1'}
    status:
      capacity: {cpu: 1500m, memory: '1e9', attachable-volumes-aws-ebs: '25', hugepages-1Gi: 2Gi, kubernetes.io/odd: '1', storage: 1Ti}
  - apiVersion: v1
    kind: Pod
    metadata:
      name: full
      namespace: rare
      annotations: {example.org/ownerName: a, empty: ''}
      ownerReferences: &owners [{apiVersion: v1, kind: A, name: a, uid: a}, {apiVersion: v1, kind: B, name: b, uid: b, controller: true}]
    spec:
      nodeName: rare-1
      priorityClassName: system-node-critical
      resources: {limits: {cpu: '4'}}
      resourceClaims: [{name: a, resourceClaimName: gpu}, {name: b, resourceClaimTemplateName: gpus}]
      tolerations: [{operator: Exists}, {key: a, value: b, effect: NoExecute, tolerationSeconds: 0}]
      volumes:
        - {name: a, persistentVolumeClaim: {claimName: old, readOnly: true}}
        - {name: b, ephemeral: {volumeClaimTemplate: {spec: &claim {accessModes: [ReadWriteOnce], volumeMode: Block, resources: {requests: {storage: 1500M}}}}}}
      initContainers:
        - {name: side, image: a, restartPolicy: Always, resources: &resources {limits: {cpu: 1m, memory: 1.5Gi, ephemeral-storage: 1G, example.org/gpu: '1', hugepages-2Mi: 4Mi}}}
        - {name: wait, image: a}
      containers: [{name: a, image: a, resources: *resources}, {name: b, image: b}, {name: c, image: c}, {name: d, image: d}]
    status:
      phase: Unknown
      reason: Odd
      podIP: 10.9.0.6
      podIPs: [{ip: 10.9.0.6}, {ip: '2001:db8::6'}]
      resourceClaimStatuses: [{name: b, resourceClaimName: full-b}]
      conditions:
        - {type: DisruptionTarget, status: 'True', reason: EvictionByEvictionAPI}
        - {type: Initialized, status: 'True', lastTransitionTime: &early '2026-01-01T00:00:00Z'}
        - {type: ContainersReady, status: 'True', lastTransitionTime: &late '2026-01-02T00:00:00Z'}
        - {type: Ready, status: Unknown}
      initContainerStatuses:
        - {name: side, restartCount: 2, state: {running: {startedAt: *late}}, lastState: &ended {terminated: {exitCode: 0, reason: Completed, startedAt: *early, finishedAt: *late}}}
        - {name: wait, state: {waiting: {reason: PodInitializing}}}
      containerStatuses:
        - {name: a, state: *ended}
        - {name: b, state: {terminated: {exitCode: 137, reason: ContainerStatusUnknown}}, lastState: {terminated: {exitCode: 137}}}
        - {name: c, state: {waiting: {}}, lastState: *ended}
  - {apiVersion: v1, kind: Pod, metadata: {name: gated, namespace: rare}, spec: {schedulingGates: [{name: a}], containers: &containers [{name: a, image: a}]}}
  - apiVersion: apps/v1
    kind: Deployment
    metadata: {name: paused, namespace: rare, ownerReferences: *owners}
    spec:
      paused: true
      replicas: 0
      strategy: {type: Recreate}
      selector: &selector {matchLabels: {app: a}}
      template: &template {metadata: {labels: {app: a}}, spec: {containers: *containers}}
    status: {terminatingReplicas: 1, conditions: [{type: ReplicaFailure, status: 'True', reason: FailedCreate}]}
  - {apiVersion: apps/v1, kind: StatefulSet, metadata: {name: late, namespace: rare}, spec: {ordinals: {start: 3}, selector: *selector, template: *template}}
  - {apiVersion: v1, kind: ReplicationController, metadata: {name: old, namespace: rare}, spec: {template: *template}, status: {replicas: 3, readyReplicas: 2, availableReplicas: 1}}
  - apiVersion: batch/v1
    kind: Job
    metadata: {name: suspended, namespace: rare}
    spec: {suspend: true, activeDeadlineSeconds: 5, template: &once {spec: {restartPolicy: Never, containers: *containers}}}
    status: {failed: 1, conditions: [{type: Suspended, status: 'True'}]}
  - apiVersion: batch/v1
    kind: Job
    metadata: {name: done, namespace: rare}
    spec: {template: *once}
    status: {succeeded: 1, startTime: *early, completionTime: *late, conditions: [{type: SuccessCriteriaMet, status: 'True'}, {type: Complete, status: 'True'}]}
  - apiVersion: batch/v1
    kind: Job
    metadata: {name: late, namespace: rare}
    spec: {template: *once}
    status: {startTime: *early, conditions: [{type: FailureTarget, status: 'True'}, {type: Failed, status: 'True', reason: DeadlineExceeded}]}
  - apiVersion: batch/v1
    kind: CronJob
    metadata: {name: zoned, namespace: rare}
    spec: {schedule: '5/20 9-17 13 * fri', timeZone: Asia/Kathmandu, startingDeadlineSeconds: 9, jobTemplate: {spec: {template: *once}}}
    status: {lastScheduleTime: *early, active: [{name: a}]}
  - {apiVersion: batch/v1, kind: CronJob, metadata: {name: suspended, namespace: rare}, spec: {schedule: '@daily', suspend: true, jobTemplate: {spec: {template: *once}}}}
  - apiVersion: autoscaling/v2
    kind: HorizontalPodAutoscaler
    metadata: {name: all, namespace: rare}
    spec:
      maxReplicas: 9
      scaleTargetRef: &target {apiVersion: apps/v1, kind: Deployment, name: paused}
      behavior: {scaleUp: {tolerance: 50m}, scaleDown: {tolerance: 200m}}
      metrics:
        - {type: ContainerResource, containerResource: {name: memory, container: a, target: {type: AverageValue, averageValue: 1Gi}}}
        - {type: External, external: {metric: {name: queue}, target: {type: Value, value: '30'}}}
        - {type: Object, object: {describedObject: *target, metric: {name: hits}, target: {type: Value, value: 2k}}}
    status:
      desiredReplicas: 2
      conditions: [{type: AbleToScale, status: 'True'}]
      currentMetrics:
        - {type: Resource, resource: {name: cpu, current: {averageUtilization: 7, averageValue: 1234567n}}}
        - {type: ContainerResource, containerResource: {name: memory, container: a, current: {averageValue: 1Mi}}}
  - {apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: old, namespace: rare, annotations: {volume.beta.kubernetes.io/storage-class: slow}}, spec: *claim, status: {conditions: [{type: Resizing, status: 'True'}]}}
  - {apiVersion: v1, kind: PersistentVolume, metadata: {name: fibre}, spec: {capacity: {storage: 1G}, accessModes: [ReadWriteOnce, ReadOnlyMany], fc: {lun: 0, targetWWNs: [a, b]}}}
  - {apiVersion: v1, kind: PersistentVolume, metadata: {name: iscsi}, spec: {capacity: {storage: 1G}, accessModes: [ReadWriteOnce], iscsi: {lun: 0, targetPortal: a, iqn: 'iqn.2001-04.org.example:a'}}}
  - {apiVersion: storage.k8s.io/v1, kind: VolumeAttachment, metadata: {name: a}, spec: {attacher: example.org, nodeName: rare-1, source: {persistentVolumeName: fibre}}, status: {attached: true, attachmentMetadata: {devicePath: /dev/sdb}}}
  - {apiVersion: v1, kind: Service, metadata: {name: outer, namespace: rare}, spec: {type: LoadBalancer, externalIPs: [192.0.2.9], ports: [{port: 80}]}, status: {loadBalancer: {ingress: [{ip: 192.0.2.8}, {hostname: a.example}]}}}
  - apiVersion: networking.k8s.io/v1
    kind: Ingress
    metadata: {name: odd, namespace: rare}
    spec:
      ingressClassName: nginx
      rules:
        - {host: a.example}
        - http:
            paths:
              - {path: /a, pathType: Exact, backend: {service: {name: outer, port: {name: web}}}}
              - {path: /b, pathType: Prefix, backend: {resource: {apiGroup: example.org, kind: Bucket, name: b}}}
  - {apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: a, namespace: rare}, spec: {podSelector: {}, ingress: [{}, {}]}}
  - apiVersion: discovery.k8s.io/v1
    kind: EndpointSlice
    metadata: {name: a, namespace: rare}
    addressType: IPv4
    ports: &ports [{name: web, port: 80, protocol: TCP}]
    endpoints:
      - {addresses: [10.9.0.6, 10.9.0.7], conditions: {ready: false, serving: true}, hostname: a, nodeName: rare-1, zone: a, targetRef: {kind: Pod, name: full, namespace: rare}, hints: {forZones: [{name: a}, {name: b}]}}
  - {apiVersion: v1, kind: Endpoints, metadata: {name: a, namespace: rare}, subsets: [{ports: *ports, addresses: [{ip: 10.9.0.6}], notReadyAddresses: [{ip: 10.9.0.7}]}]}
  - {apiVersion: v1, kind: ConfigMap, metadata: {name: a, namespace: rare}}
  - {apiVersion: v1, kind: Secret, metadata: {name: a, namespace: rare, ownerReferences: *owners}, type: Opaque}
  - {apiVersion: coordination.k8s.io/v1, kind: Lease, metadata: {name: a, namespace: rare}, spec: {holderIdentity: a, renewTime: '2026-01-01T00:00:00.900000Z'}}
  - {apiVersion: v1, kind: LimitRange, metadata: {name: a, namespace: default}, spec: {limits: [{type: Container, min: {cpu: 10m}, max: {memory: 1Gi}, maxLimitRequestRatio: {cpu: '4'}}]}}
  - apiVersion: admissionregistration.k8s.io/v1
    kind: ValidatingWebhookConfiguration
    metadata: {name: a}
    # Without rules, a webhook is never called.
    webhooks: &webhooks [{name: a.example.org, sideEffects: None, admissionReviewVersions: [v1], clientConfig: {service: {name: none, namespace: rare}}}]
  - {apiVersion: admissionregistration.k8s.io/v1, kind: MutatingWebhookConfiguration, metadata: {name: a}, webhooks: *webhooks}
  - apiVersion: admissionregistration.k8s.io/v1
    kind: ValidatingAdmissionPolicy
    metadata: {name: a}
    spec:
      failurePolicy: Ignore
      paramKind: {apiVersion: v1, kind: ConfigMap}
      validations: [{expression: 'true'}]
      matchConstraints: {resourceRules: [{apiGroups: [example.org], apiVersions: [v1], operations: [CREATE], resources: [none]}]}
  - {apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingAdmissionPolicyBinding, metadata: {name: a}, spec: {policyName: a, validationActions: [Warn, Audit], paramRef: {name: a, namespace: rare, parameterNotFoundAction: Allow}}}
