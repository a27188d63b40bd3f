//! Values of the charts of Loki, Mimir and Tempo, and their meaning in the chart of Trefoil.

use crate::effect::{KeyEffect, ignored, not_needed, refused, used_as};
use crate::walk::Table;

/// Places in the values of Loki's charts that are sections of its configuration. A later one wins.
pub const LOKI_SECTIONS: &[(&str, &str)] = &[
    ("loki.config", ""),
    ("loki.auth_enabled", "auth_enabled"),
    ("loki.server", "server"),
    ("loki.commonConfig", "common"),
    ("loki.memberlistConfig", "memberlist"),
    ("loki.limits_config", "limits_config"),
    ("loki.schemaConfig", "schema_config"),
    ("loki.storageConfig", "storage_config"),
    ("loki.storage_config", "storage_config"),
    ("loki.storage.s3.endpoint", "common.storage.s3.endpoint"),
    ("loki.storage.s3.region", "common.storage.s3.region"),
    ("loki.storage.s3.accessKeyId", "common.storage.s3.access_key_id"),
    ("loki.storage.s3.secretAccessKey", "common.storage.s3.secret_access_key"),
    ("loki.storage.s3.s3ForcePathStyle", "common.storage.s3.s3forcepathstyle"),
    ("loki.storage.s3.insecure", "common.storage.s3.insecure"),
    ("loki.storage.s3.http_config", "common.storage.s3.http_config"),
    ("loki.storage.s3.sse", "common.storage.s3.sse"),
    ("loki.storage.azure.accountName", "common.storage.azure.account_name"),
    ("loki.storage.azure.accountKey", "common.storage.azure.account_key"),
    ("loki.storage.azure.endpointSuffix", "common.storage.azure.endpoint_suffix"),
    ("loki.storage.azure.userAssignedId", "common.storage.azure.user_assigned_id"),
    ("loki.storage.object_store.s3.endpoint", "common.storage.s3.endpoint"),
    ("loki.storage.object_store.s3.region", "common.storage.s3.region"),
    ("loki.storage.object_store.s3.access_key_id", "common.storage.s3.access_key_id"),
    ("loki.storage.object_store.s3.secret_access_key", "common.storage.s3.secret_access_key"),
    ("loki.storage.object_store.azure.account_name", "common.storage.azure.account_name"),
    ("loki.storage.object_store.azure.account_key", "common.storage.azure.account_key"),
    ("loki.storage.object_store.prefix", "common.storage.object_store.storage_prefix"),
    ("loki.compactor", "compactor"),
    ("loki.querier", "querier"),
    ("loki.query_range", "query_range"),
    ("loki.query_scheduler", "query_scheduler"),
    ("loki.ingester", "ingester"),
    ("loki.ingester_client", "ingester_client"),
    ("loki.distributor", "distributor"),
    ("loki.frontend", "frontend"),
    ("loki.frontend_worker", "frontend_worker"),
    ("loki.index_gateway", "index_gateway"),
    ("loki.pattern_ingester", "pattern_ingester"),
    ("loki.rulerConfig", "ruler"),
    ("loki.analytics", "analytics"),
    ("loki.tracing", "tracing"),
    ("loki.bloom_build", "bloom_build"),
    ("loki.bloom_gateway", "bloom_gateway"),
    ("tableManager.retention_deletes_enabled", "table_manager.retention_deletes_enabled"),
    ("tableManager.retention_period", "table_manager.retention_period"),
    ("loki.structuredConfig", ""),
];

/// The same for the chart of Mimir.
pub const MIMIR_SECTIONS: &[(&str, &str)] = &[("mimir.config", ""), ("mimir.structuredConfig", "")];

/// The same for the chart of Tempo.
pub const TEMPO_SECTIONS: &[(&str, &str)] = &[
    ("config", ""),
    ("multitenancyEnabled", "multitenancy_enabled"),
    ("server.logLevel", "server.log_level"),
    ("server.httpListenPort", "server.http_listen_port"),
    ("storage", "storage"),
    ("global_overrides", "overrides"),
    ("overrides", "overrides"),
    ("compactor.config", "compactor"),
    ("querier.config", "querier"),
    ("queryFrontend.config", "query_frontend"),
    ("ingester.config", "ingester"),
    ("distributor.config", "distributor"),
    ("metricsGenerator.config", "metrics_generator"),
    ("tempo.structuredConfig", ""),
];

/// Older places of stores in Loki's configuration, and their present ones.
pub const OLD_STORES: &[(&str, &str)] = &[
    ("storage_config.aws", "common.storage.s3"),
    ("storage_config.azure", "common.storage.azure"),
    ("storage_config.gcs", "common.storage.gcs"),
];

/// Bucket names of the stores, and what the chart calls the store.
pub const STORES: &[(&str, &str)] = &[
    ("common.storage.s3.bucketnames", "s3"),
    ("common.storage.azure.container_name", "azure"),
    ("common.storage.gcs.bucket_name", "gcs"),
];

/// Keys of Trefoil's configuration for which its chart has values.
pub const LIFTED: &[(&str, &str)] = &[
    ("auth_enabled", "multiTenant"),
    ("common.replication_factor", "replicationFactor"),
    ("common.storage.s3.bucketnames", "bucket.name"),
    ("common.storage.s3.region", "bucket.region"),
    ("common.storage.s3.endpoint", "bucket.endpoint"),
    ("common.storage.azure.container_name", "bucket.name"),
    ("common.storage.azure.account_name", "bucket.region"),
    ("common.storage.gcs.bucket_name", "bucket.name"),
    ("common.storage.object_store.storage_prefix", "bucket.prefix"),
];

/// Keys of Trefoil's configuration that its chart sets.
pub const CHART_SETS: &[&str] = &[
    "target",
    "schema_config",
    "storage_config",
    "memberlist",
    "runtime_config",
    "common.path_prefix",
    "common.ring",
    "common.storage.filesystem",
    "server.http_listen_address",
    "server.http_listen_port",
    "server.grpc_listen_address",
    "server.grpc_listen_port",
    "server.otlp_http_port",
    "server.otlp_grpc_port",
    "distributor.receivers.otlp",
    "ingester.wal.dir",
];

/// Stands for the role of pods whose work others do.
pub const NO_PODS: &str = "-";

/// Values of pods, and the role that has their work. Without a role they have all.
pub const PODS: &[(&str, &str)] = &[
    ("singleBinary", ""),
    ("write", ""),
    ("read", NO_PODS),
    ("backend", NO_PODS),
    ("gateway", "gateway"),
    ("nginx", "gateway"),
    ("distributor", "distributor"),
    ("ingester", "ingester"),
    ("querier", "querier"),
    ("queryFrontend", "query-frontend"),
    ("query_frontend", "query-frontend"),
    ("indexGateway", "index-gateway"),
    ("store_gateway", "index-gateway"),
    ("compactor", "compactor"),
    ("ruler", "ruler"),
    ("queryScheduler", NO_PODS),
    ("query_scheduler", NO_PODS),
    ("patternIngester", NO_PODS),
    ("overridesExporter", NO_PODS),
    ("overrides_exporter", NO_PODS),
];

/// Values that each kind of pods has.
pub const POD: &Table<'_> = &[
    ("replicas", used_as("replicas")),
    ("resources", used_as("resources")),
    ("autoscaling.enabled", used_as("autoscaling.enabled")),
    ("autoscaling.maxReplicas", used_as("autoscaling.maxReplicas")),
    ("autoscaling.targetCPUUtilizationPercentage", used_as("autoscaling.cpuPercent")),
    ("persistence.size", used_as("persistence.size")),
    ("persistence.storageClass", used_as("persistence.storageClass")),
    ("persistentVolume.size", used_as("persistence.size")),
    ("persistentVolume.storageClass", used_as("persistence.storageClass")),
    ("nodeSelector", used_as("nodeSelector")),
    ("tolerations", used_as("tolerations")),
    ("podLabels", used_as("podLabels")),
    ("podAnnotations", used_as("podAnnotations")),
    ("priorityClassName", used_as("priorityClassName")),
    ("env", ignored("add it to extraEnv")),
    ("extraEnv", used_as("extraEnv")),
    ("extraEnvFrom", used_as("extraEnvFrom")),
    ("extraVolumes", used_as("extraVolumes")),
    ("extraVolumeMounts", used_as("extraVolumeMounts")),
    ("initContainers", used_as("initContainers")),
    ("extraContainers", used_as("extraContainers")),
    (
        "zoneAwareReplication",
        not_needed("from Kubernetes 1.35 on, the replicas of data are in different zones"),
    ),
    ("extraArgs", ignored("set the keys in config")),
    ("basicAuth", not_needed("tokens take the place of passwords")),
];

const NO_PASSWORDS: KeyEffect = refused(
    "the service would be open to everybody; set config.trefoil.require_token, create tokens with `trefoil token create`, and remove \
     the key",
);
const CACHE: KeyEffect = not_needed("pods cache what they read by themselves");
const OWN_IMAGE: KeyEffect = not_needed("Trefoil has an image of its own");
const OWN_NAMES: KeyEffect = not_needed("the release gives the names");
const MINIO: KeyEffect = ignored("there is no object store in Trefoil's chart; name one in bucket");

/// Values for all pods, and for what is beside them.
pub const COMMON: &Table<'_> = &[
    ("deploymentMode", KeyEffect::Used),
    ("gateway.basicAuth.enabled", NO_PASSWORDS),
    ("gateway.nginx.basicAuth.enabled", NO_PASSWORDS),
    ("nginx.basicAuth.enabled", NO_PASSWORDS),
    ("runtimeConfig", used_as("runtimeConfig")),
    ("per_tenant_overrides", used_as("runtimeConfig.overrides")),
    ("loki.runtimeConfig", used_as("runtimeConfig")),
    ("loki.podLabels", used_as("podLabels")),
    ("loki.podAnnotations", used_as("podAnnotations")),
    ("loki.image", OWN_IMAGE),
    ("loki.storage.type", used_as("bucket.type")),
    ("loki.storage.object_store.type", used_as("bucket.type")),
    ("loki.storage.use_thanos_objstore", not_needed("there is one client for object stores")),
    ("loki.storage.bucketNames.chunks", used_as("bucket.name")),
    ("loki.storage.bucketNames.ruler", not_needed("rules are in the same bucket")),
    ("loki.storage.bucketNames.admin", not_needed("there is one bucket")),
    ("loki.tenants", ignored("create tokens with `trefoil token create`")),
    ("loki.useTestSchema", not_needed("blocks have one format")),
    ("tempo.podLabels", used_as("podLabels")),
    ("tempo.podAnnotations", used_as("podAnnotations")),
    ("tempo.image", OWN_IMAGE),
    ("traces.otlp", not_needed("ports 4317 and 4318 are always open")),
    ("traces", ignored("set config.distributor.receivers, and make a service for its port")),
    ("image", OWN_IMAGE),
    ("global.priorityClassName", used_as("priorityClassName")),
    ("global.podLabels", used_as("podLabels")),
    ("global.podAnnotations", used_as("podAnnotations")),
    ("global.extraEnv", used_as("extraEnv")),
    ("global.storageClass", used_as("persistence.storageClass")),
    ("global.extraEnvFrom", used_as("extraEnvFrom")),
    ("global.extraVolumes", used_as("extraVolumes")),
    ("global.extraVolumeMounts", used_as("extraVolumeMounts")),
    ("global.image", OWN_IMAGE),
    ("global.clusterDomain", OWN_NAMES),
    ("global.dnsService", OWN_NAMES),
    ("global.dnsNamespace", OWN_NAMES),
    ("imagePullSecrets", used_as("image.pullSecrets")),
    ("nameOverride", OWN_NAMES),
    ("fullnameOverride", OWN_NAMES),
    ("kubeVersionOverride", OWN_NAMES),
    ("serviceAccount.create", used_as("serviceAccount.create")),
    ("serviceAccount.name", used_as("serviceAccount.name")),
    ("serviceAccount.annotations", used_as("serviceAccount.annotations")),
    ("serviceAccount.automountServiceAccountToken", used_as("serviceAccount.automountToken")),
    ("networkPolicy.enabled", used_as("networkPolicy.enabled")),
    ("networkPolicy", ignored("name the clients in networkPolicy.clients")),
    ("monitoring.serviceMonitor.enabled", used_as("monitoring.serviceMonitor")),
    ("monitoring.serviceMonitor.interval", used_as("monitoring.interval")),
    ("monitoring.serviceMonitor.relabelings", used_as("monitoring.relabelings")),
    ("monitoring.serviceMonitor.metricRelabelings", used_as("monitoring.metricRelabelings")),
    ("monitoring.rules.enabled", used_as("monitoring.rules")),
    ("monitoring.dashboards.enabled", used_as("monitoring.dashboards")),
    ("metaMonitoring.serviceMonitor.enabled", used_as("monitoring.serviceMonitor")),
    ("serviceMonitor.enabled", used_as("monitoring.serviceMonitor")),
    ("prometheusRule.enabled", used_as("monitoring.rules")),
    ("rbac", not_needed("the pods need no permissions in the cluster")),
    ("minio", MINIO),
    ("alertmanager", not_needed("rulers have it")),
    ("metricsGenerator", not_needed("the pods that receive spans make metrics of them")),
    ("chunksCache", CACHE),
    ("resultsCache", CACHE),
    ("memcached", CACHE),
    ("memcachedExporter", CACHE),
    ("memcachedChunks", CACHE),
    ("memcachedFrontend", CACHE),
    ("memcachedIndexQueries", CACHE),
    ("memcachedIndexWrites", CACHE),
    ("chunks-cache", CACHE),
    ("index-cache", CACHE),
    ("metadata-cache", CACHE),
    ("results-cache", CACHE),
    ("cache", CACHE),
    ("rollout_operator", not_needed("Kubernetes replaces the pods by itself")),
    ("lokiCanary", ignored("run `trefoil canary` beside it")),
    ("test", not_needed("`helm test` writes lines and reads them back")),
    ("sidecar.rules.enabled", used_as("sidecar.rules.enabled")),
    ("sidecar.rules.label", used_as("sidecar.rules.label")),
    ("sidecar.rules.labelValue", used_as("sidecar.rules.labelValue")),
    ("sidecar.rules.searchNamespace", used_as("sidecar.rules.searchNamespace")),
    ("sidecar", not_needed("Trefoil's chart decides it")),
    ("kafka", not_needed("the write-ahead logs of the ingesters keep recent data")),
    (
        "enterprise.enabled",
        refused(
            "the tokens and access policies of Grafana Enterprise are not supported; use Trefoil's tokens, and remove the key",
        ),
    ),
    ("enterprise", ignored("it belongs to Grafana Enterprise")),
    ("extraObjects", ignored("add the objects to a chart or manifest of your own")),
];
