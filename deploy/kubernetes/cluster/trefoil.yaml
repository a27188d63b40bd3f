# Rendered from deploy/chart by deploy/tests/manifests.py.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: trefoil
  labels:
    app.kubernetes.io/name: trefoil
    app.kubernetes.io/instance: trefoil
    app.kubernetes.io/version: 0.3.0
automountServiceAccountToken: false
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: trefoil
  labels:
    app.kubernetes.io/name: trefoil
    app.kubernetes.io/instance: trefoil
    app.kubernetes.io/version: 0.3.0
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: trefoil
      app.kubernetes.io/instance: trefoil
  policyTypes:
  - Ingress
  ingress:
  - from:
    - podSelector:
        matchLabels:
          app.kubernetes.io/name: trefoil
          app.kubernetes.io/instance: trefoil
  - ports:
    - port: http
    - port: otlp-http
    - port: otlp-grpc
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: trefoil
  labels:
    app.kubernetes.io/name: trefoil
    app.kubernetes.io/instance: trefoil
    app.kubernetes.io/version: 0.3.0
data:
  trefoil.yaml: |
    auth_enabled: false
    common:
      instance_addr: "${MEMBER_ADDRESS}"
      path_prefix: /data
      replication_factor: 3
      ring:
        instance_availability_zone: "${AVAILABILITY_ZONE}"
      storage:
        s3:
          bucketnames: BUCKET
          region: REGION
    ingester:
      wal:
        flush_on_shutdown: true
    limits_config:
      ingestion_burst_size_mb: 64
      ingestion_rate_mb: 32
      max_global_series_per_user: 500000
      max_global_streams_per_user: 100000
      max_query_series: 10000
    memberlist:
      join_members:
      - dns+trefoil-members.trefoil.svc:7946
    runtime_config:
      file: /etc/trefoil/runtime.yaml
    shutdown_delay: 5s
    trefoil:
      cluster_secret: ${CLUSTER_SECRET}
  runtime.yaml: |
    {}
---
apiVersion: v1
kind: Service
metadata:
  name: trefoil
  labels:
    app.kubernetes.io/name: trefoil
    app.kubernetes.io/instance: trefoil
    app.kubernetes.io/version: 0.3.0
    app.kubernetes.io/component: clients
spec:
  type: ClusterIP
  selector:
    app.kubernetes.io/name: trefoil
    app.kubernetes.io/instance: trefoil
    app.kubernetes.io/component: trefoil
  ports:
  - name: http
    port: 3100
    targetPort: http
  - name: otlp-http
    port: 4318
    targetPort: otlp-http
  - name: otlp-grpc
    port: 4317
    targetPort: otlp-grpc
---
apiVersion: v1
kind: Service
metadata:
  name: trefoil-members
  labels:
    app.kubernetes.io/name: trefoil
    app.kubernetes.io/instance: trefoil
    app.kubernetes.io/version: 0.3.0
    app.kubernetes.io/component: members
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: trefoil
    app.kubernetes.io/instance: trefoil
  ports:
  - name: http
    port: 3100
    targetPort: http
  - name: grpc
    port: 9095
    targetPort: grpc
    appProtocol: tcp
  - name: gossip
    port: 7946
    targetPort: gossip
    appProtocol: tcp
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: trefoil
  labels:
    app.kubernetes.io/name: trefoil
    app.kubernetes.io/instance: trefoil
    app.kubernetes.io/version: 0.3.0
    app.kubernetes.io/component: trefoil
spec:
  replicas: 3
  selector:
    matchLabels:
      app.kubernetes.io/name: trefoil
      app.kubernetes.io/instance: trefoil
      app.kubernetes.io/component: trefoil
  serviceName: trefoil-members
  podManagementPolicy: Parallel
  volumeClaimTemplates:
  - apiVersion: v1
    kind: PersistentVolumeClaim
    metadata:
      name: data
    spec:
      accessModes:
      - ReadWriteOnce
      resources:
        requests:
          storage: 20Gi
  template:
    metadata:
      labels:
        app.kubernetes.io/name: trefoil
        app.kubernetes.io/instance: trefoil
        app.kubernetes.io/version: 0.3.0
        app.kubernetes.io/component: trefoil
      annotations:
        checksum/config: 8ad657962e5f20073523bd69b268c5b148ee4b4c804a3eb8a01bec7e3ffbc2b5
    spec:
      serviceAccountName: trefoil
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 780
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      topologySpreadConstraints:
      - labelSelector:
          matchLabels:
            app.kubernetes.io/component: trefoil
            app.kubernetes.io/instance: trefoil
            app.kubernetes.io/name: trefoil
        maxSkew: 1
        topologyKey: topology.kubernetes.io/zone
        whenUnsatisfiable: ScheduleAnyway
      - labelSelector:
          matchLabels:
            app.kubernetes.io/component: trefoil
            app.kubernetes.io/instance: trefoil
            app.kubernetes.io/name: trefoil
        maxSkew: 1
        topologyKey: kubernetes.io/hostname
        whenUnsatisfiable: ScheduleAnyway
      containers:
      - name: trefoil
        image: localhost/trefoil:0.3.0
        imagePullPolicy: IfNotPresent
        args:
        - -config.file=/etc/trefoil/trefoil.yaml
        - -config.expand-env=true
        env:
        - name: CLUSTER_SECRET
          valueFrom:
            secretKeyRef:
              name: trefoil-cluster
              key: cluster-secret
        - name: AVAILABILITY_ZONE
          valueFrom:
            fieldRef:
              fieldPath: metadata.labels['topology.kubernetes.io/zone']
        - name: MEMBER_ADDRESS
          valueFrom:
            fieldRef:
              fieldPath: status.podIP
        ports:
        - name: http
          containerPort: 3100
        - name: otlp-http
          containerPort: 4318
        - name: otlp-grpc
          containerPort: 4317
        - name: grpc
          containerPort: 9095
        - name: gossip
          containerPort: 7946
        startupProbe:
          failureThreshold: 120
          httpGet:
            path: /-/healthy
            port: http
          periodSeconds: 5
        readinessProbe:
          failureThreshold: 3
          httpGet:
            path: /ready
            port: http
          periodSeconds: 5
          timeoutSeconds: 5
        livenessProbe:
          failureThreshold: 6
          httpGet:
            path: /-/healthy
            port: http
          periodSeconds: 10
          timeoutSeconds: 10
        lifecycle:
          preStop:
            exec:
              command:
              - /usr/bin/trefoil
              - cluster
              - status
              - --wait
              - --allow-warnings
              - --timeout=120s
              - --addr=http://127.0.0.1:3100
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities:
            drop:
            - ALL
        resources:
          limits:
            memory: 4Gi
          requests:
            cpu: 500m
            memory: 1Gi
        volumeMounts:
        - name: config
          mountPath: /etc/trefoil
          readOnly: true
        - name: data
          mountPath: /data
        - name: tmp
          mountPath: /tmp
      volumes:
      - name: config
        configMap:
          name: trefoil
      - name: tmp
        emptyDir: {}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: trefoil
  labels:
    app.kubernetes.io/name: trefoil
    app.kubernetes.io/instance: trefoil
    app.kubernetes.io/version: 0.3.0
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: trefoil
      app.kubernetes.io/instance: trefoil
      app.kubernetes.io/component: trefoil
