//! The whole configuration and its sections, as they stand in the file.

use crate::access::{HiddenFieldsConfig, LbacConfig, RoleBindingConfig};
use crate::alerting::{AlertingConfig, AlertmanagerConfig};
use crate::backup::BackupConfig;
use crate::cluster::{MemberlistConfig, RingConfig};
use crate::export::DailyExportConfig;
use crate::integrations::IntegrationsConfig;
use crate::kubernetes::KubernetesObjectsConfig;
use crate::receivers::ReceiversConfig;
use crate::reports::ReportsConfig;
use crate::retention::Retention;
use crate::ruler::{RulerConfig, RulerStorageConfig};
use crate::scrape::{GlobalConfig, RemoteWriteConfig, ScrapeConfig};
use crate::sign_in::SignInConfig;
use crate::storage::{
    FaultInjectionConfig, LegacyStorageConfig, PreviousStorageConfig, Secret, StorageConfig,
};
use crate::tls::TlsConfig;
use crate::tuning::Tuning;
use base::setting::settings;
use base::unit::{ByteSize, HOUR_NS, MINUTE_NS, Period};
use limits::Limits;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

settings! {
    /// The whole configuration.
    pub struct Config {
        /// Components that this process runs: `all`, `write`, `read`, `backend`, or names such as `distributor,ingester`. Requests for
        /// other components are forwarded to other nodes.
        target: String = "all".to_owned(),
        /// Require the header `X-Scope-OrgID`, which names the tenant, on every request. If `false`, everything
        /// belongs to the tenant `fake`, unless tokens or role bindings name others.
        auth_enabled: bool = false,
        /// After `SIGTERM` the server keeps serving for this long while `/ready` fails, so that load balancers can drain it.
        shutdown_delay: Period = Period(0),
        /// Limit beyond which the oldest data of each signal is deleted: an age (`30d`), a size (`200GB`), both (`30d or 200GB`), or
        /// `forever`. As a section, it has such a value for `logs`, `metrics`, `traces` or their `default`, and may have the `total` size of
        /// all three and the `free_space` of the disk. It sets `compactor.retention_enabled` and the periods and sizes that need it.
        /// Empty: those keys decide, and without them the retention that the installation has stored.
        retention: Retention = Retention::default(),
        /// Network addresses and limits of connections.
        server: ServerConfig,
        /// Label-based access control by a gateway.
        lbac: LbacConfig,
        /// Settings shared by several components.
        common: CommonConfig,
        /// Other nodes with which this one forms a cluster.
        memberlist: MemberlistConfig,
        /// Recent data in memory, and the write-ahead log (WAL).
        ingester: IngesterConfig,
        /// Limits on the size of pushes, and ports for them.
        distributor: DistributorConfig,
        /// Execution of queries.
        querier: QuerierConfig,
        /// Preparation of range queries.
        query_range: QueryRangeConfig,
        /// Compaction and retention.
        compactor: CompactorConfig,
        /// Detection of patterns in log lines.
        pattern_ingester: PatternIngesterConfig,
        /// Evaluation of recording and alerting rules.
        ruler: RulerConfig,
        /// Alertmanager of this server: it groups alerts and notifies receivers.
        alertmanager: AlertmanagerConfig,
        /// Other Alertmanagers that get the alerts of this server, as in Prometheus' configuration.
        alerting: AlertingConfig,
        /// Dashboard reports by email.
        reports: ReportsConfig,
        /// Dashboards and alerts that appear with the metrics of known programs.
        integrations: IntegrationsConfig,
        /// Defaults of `scrape_configs`, as in Prometheus' configuration.
        global: GlobalConfig,
        /// Targets that this server scrapes. Each entry has a `job_name`, service discovery such as `static_configs`, and any other key of
        /// Prometheus' `scrape_config`.
        scrape_configs: Vec<ScrapeConfig> = Vec::new(),
        /// Files with further `scrape_configs`. Names may contain `*`.
        scrape_config_files: Vec<String> = Vec::new(),
        /// Servers that get all samples which this one scrapes, receives or computes, with the keys of Prometheus' `remote_write`.
        remote_write: Vec<RemoteWriteConfig> = Vec::new(),
        /// Kafka topics from which logs, metrics and traces are ingested. Each entry has the keys of the agent's `kafka_consumer`.
        kafka_consumers: Vec<crate::kafka::KafkaConsumerConfig> = Vec::new(),
        /// Storage of rules.
        ruler_storage: RulerStorageConfig,
        /// Rule files, as in Prometheus' configuration. Names may contain `*`. Without tenants in the path, their groups belong
        /// to the tenant `fake`.
        rule_files: Vec<String> = Vec::new(),
        /// Limits for every tenant. The file in `runtime_config.file` can override them for single tenants.
        limits_config: Limits,
        /// Per-tenant overrides of limits, reloaded while the server runs.
        runtime_config: RuntimeConfig,
        /// Legacy location of the keys of `common.storage`. If both are set, `common.storage` wins.
        storage_config: LegacyStorageConfig,
        /// Settings that Loki does not have.
        trefoil: TrefoilConfig,
        /// The product whose file the server runs from, as `-config.from` names it. Its clients rely on some of its answers.
        #[serde(skip)]
        file_product: &'static str = "trefoil",
        /// Values without a key.
        #[serde(skip)]
        tuning: Tuning = Tuning::default(),
    }
}

impl CompactorConfig {
    /// Maximum sizes of logs, metrics and traces in long-term storage, in this order; 0 means no limit.
    pub fn retention_sizes(&self) -> [ByteSize; 3] {
        [self.logs_retention_size, self.blocks_retention_size, self.traces_retention_size]
    }
}

impl Config {
    /// Directory of the write-ahead logs; each signal has its own below it.
    pub fn wal_directory(&self) -> PathBuf {
        self.path(&self.ingester.wal.dir, "wal")
    }

    /// Directory of blocks when no object store is configured.
    pub fn block_directory(&self) -> PathBuf {
        self.path(&self.common.storage.filesystem.chunks_directory, "bucket")
    }

    /// Directory of the disk cache.
    pub fn cache_directory(&self) -> PathBuf {
        self.path(&self.trefoil.cache_dir, "cache")
    }

    /// File with the hashes of the tokens.
    pub fn token_file(&self) -> PathBuf {
        self.path(&self.trefoil.token_file, "tokens.json")
    }

    /// Private file with the secret of the host token, which the server writes at each start.
    pub fn host_token_path(&self) -> PathBuf {
        Path::new(&self.common.path_prefix).join("host.token")
    }

    /// Directory with a folder of rule files for each tenant; `None` without one.
    pub fn rule_directory(&self) -> Option<PathBuf> {
        let places = [
            &self.ruler_storage.local.directory,
            &self.ruler.storage.local.directory,
            &self.common.storage.filesystem.rules_directory,
        ];
        places.into_iter().find(|directory| !directory.is_empty()).map(PathBuf::from)
    }

    /// `configured`, or `default` below the data directory when it is empty.
    fn path(&self, configured: &str, default: &str) -> PathBuf {
        match configured {
            "" => Path::new(&self.common.path_prefix).join(default),
            configured => PathBuf::from(configured),
        }
    }
}

settings! {
    /// Network addresses and limits of connections.
    pub struct ServerConfig {
        /// IP address to listen on, for HTTP and both OTLP ports. Empty: all addresses of this host, IPv4 and IPv6. `0.0.0.0`: only IPv4.
        http_listen_address: String = String::new(),
        /// Port for HTTP: ingestion, queries, administration and the UI. 0 picks a free port.
        http_listen_port: u16 = 3100,
        /// Prefix of every HTTP path, such as `/logs`.
        http_path_prefix: String = String::new(),
        /// Maximum number of open connections. Further connections wait until one is closed.
        http_listen_conn_limit: usize = 16_384,
        /// Extra port for OTLP over HTTP; 0 disables it. `http_listen_port` accepts OTLP as well, below
        /// `/otlp`.
        otlp_http_port: u16 = 4318,
        /// Port for OTLP over gRPC; 0 disables it.
        otlp_grpc_port: u16 = 4317,
        /// Port for requests of other nodes; 0 picks a free port. Without `memberlist.join_members` it accepts Loki's gRPC pushes, as
        /// `otlp_grpc_port` does, and 0 disables it.
        grpc_listen_port: u16 = 9095,
        /// IP address for `grpc_listen_port`. Empty: `http_listen_address`.
        grpc_listen_address: String = String::new(),
        /// TLS of the ports for HTTP and OTLP over HTTP.
        http_tls_config: TlsConfig,
        /// TLS of the port for OTLP over gRPC. If it is not set, `http_tls_config` applies.
        grpc_tls_config: TlsConfig,
        /// Minimum TLS version: `VersionTLS12` or `VersionTLS13`. Older versions are never accepted.
        tls_min_version: String = String::new(),
        /// A request is aborted when its body makes no progress for this long.
        http_server_read_timeout: Period = Period::seconds(30),
        /// A connection is closed when the client accepts no data for this long.
        http_server_write_timeout: Period = Period::seconds(30),
        /// An idle connection is closed after this time. It must exceed the time for which a load balancer keeps idle connections, or
        /// some requests get status 502. Google Cloud's keeps them for 600 seconds.
        http_server_idle_timeout: Period = Period::seconds(620),
        /// At shutdown, running requests get this long to finish.
        graceful_shutdown_timeout: Period = Period::seconds(30),
        /// Lowest level of messages in the server's own log: `debug`, `info`, `warn` or `error`.
        log_level: String = "info".to_owned(),
    }
}

settings! {
    /// Settings shared by several components.
    pub struct CommonConfig {
        /// Data directory. All other directories are below it unless they are set.
        path_prefix: String = "./data".to_owned(),
        /// Number of ingesters that keep each push in their write-ahead log until it is flushed. A push is acknowledged when a majority of
        /// them have it. A cluster with fewer ingesters uses all of them.
        replication_factor: usize = 3,
        /// Storage of blocks. The first of `s3`, `azure` and `gcs` that names a bucket is used, otherwise a
        /// local directory.
        storage: StorageConfig,
        /// Host name or IP address at which other nodes reach this one. Empty: the source address of this host's connections to other
        /// nodes.
        instance_addr: String = String::new(),
        /// Identity of this node in the ring.
        ring: RingConfig,
    }
}

settings! {
    /// Recent data in memory, and the write-ahead log (WAL).
    pub struct IngesterConfig {
        /// A tenant's data in memory is flushed to a block when none has arrived for this long. A stream that is idle for this long stops
        /// counting as active.
        chunk_idle_period: Period = Period(30 * MINUTE_NS),
        /// A tenant's data in memory is flushed to a block at most this long after it arrived.
        max_chunk_age: Period = Period(120 * MINUTE_NS),
        /// The write-ahead log (WAL), from which unflushed data is restored after a crash.
        wal: WalConfig,
    }
}

settings! {
    /// The write-ahead log.
    pub struct WalConfig {
        /// Directory of the WAL. Empty: `wal` below `common.path_prefix`.
        dir: String = String::new(),
        /// Flush all data in memory at shutdown, so that the next start has no WAL to replay.
        flush_on_shutdown: bool = false,
    }
}

settings! {
    /// Limits on the size of pushes, and ports for them.
    pub struct DistributorConfig {
        /// Maximum size of a push as sent. Larger ones are rejected with status 413.
        max_recv_msg_size: ByteSize = ByteSize(100 << 20),
        /// Maximum size of a push after decompression.
        max_decompressed_size: ByteSize = ByteSize(5000 << 20),
        /// Maximum size of all pushes in progress, after decompression. Further pushes are rejected with status 503, and clients retry. One
        /// push may use half of this limit as sent, and a quarter after decompression. 0 means a quarter of the memory of the container or
        /// host, but at most 2 GB.
        max_inflight_bytes: ByteSize = ByteSize(0),
        /// Secret key of ingest rules with the action `hash`: at least 16 bytes, and the same on all nodes. Changing it changes all hashes.
        ingest_rules_hash_key: Secret = Secret::default(),
        /// Version of Elasticsearch that `/elasticsearch` reports. Some senders reject a server that is older than they are.
        elasticsearch_version: String = "8.19.0".to_owned(),
        /// Addresses of the ports for OTLP, and additional ports for spans of Jaeger and Zipkin.
        receivers: ReceiversConfig,
        /// Deduplication of high-availability (HA) Prometheus replicas, for tenants with `limits_config.accept_ha_samples`.
        ha_tracker: HaTrackerConfig,
    }
}

settings! {
    /// Choice of one of several Prometheus servers with the same targets.
    pub struct HaTrackerConfig {
        /// Elect one replica of each HA cluster. If `false`, the samples of all replicas are stored.
        enable_ha_tracker: bool = true,
        /// Interval at which elections are shared with other nodes and saved for a restart.
        ha_tracker_update_timeout: Period = Period::seconds(15),
        /// Another replica is elected when the elected replica has sent nothing for this long.
        ha_tracker_failover_timeout: Period = Period::seconds(30),
    }
}

settings! {
    /// Execution of queries.
    pub struct QuerierConfig {
        /// Allow queries over several tenants at once, with `X-Scope-OrgID: a|b`.
        multi_tenant_queries_enabled: bool = false,
        /// Maximum number of concurrent queries. Further queries wait in a queue in which tenants take turns. A tenant without a running
        /// query skips the queue until twice this number of queries run.
        max_concurrent: usize = 16,
        /// Maximum time that PromQL looks back for the latest sample of a series, unless the request overrides it.
        lookback_delta: Period = Period(5 * MINUTE_NS),
        /// A live tail is closed after this time.
        tail_max_duration: Period = Period::seconds(3600),
    }
}

settings! {
    /// Preparation of range queries.
    pub struct QueryRangeConfig {
        /// Round start and end of metric range queries to multiples of the step.
        align_queries_with_step: bool = true,
        /// Cache the outcomes of LogQL field filters, and in a cluster with several queriers the line counts of large blocks.
        /// Whole results are not cached.
        cache_results: bool = true,
        /// Accepted for compatibility and without effect, as `limits_config.shard_aggregations`.
        shard_aggregations: String = String::new(),
    }
}

settings! {
    /// Compaction and retention.
    pub struct CompactorConfig {
        /// Interval between compactions of small blocks; 0 disables compaction.
        compaction_interval: Period = Period(10 * MINUTE_NS),
        /// Age of their newest data, counted from its ingestion, at which log blocks are rewritten once in a denser encoding; 0 disables
        /// the rewrite. Costs CPU time, and requires compaction.
        dense_encoding_after: Period = Period(24 * HOUR_NS),
        /// A removed block is deleted from storage after this delay, so that running queries can finish.
        retention_delete_delay: Period = Period(15 * MINUTE_NS),
        /// Time during which a delete request can be cancelled. The data is hidden at once, and removed from storage after this time.
        delete_request_cancel_period: Period = Period(24 * HOUR_NS),
        /// Delete blocks when all their data is older than the tenant's retention period in `limits_config`: `retention_period` for logs,
        /// `compactor_blocks_retention_period` for metrics, `block_retention` for traces. A stated `false` keeps data forever. The key
        /// `retention` turns it on, and so does a stored retention.
        retention_enabled: bool = false,
        /// Maximum size of the metrics of all tenants in long-term storage; 0 means no limit. Beyond it the blocks with the oldest
        /// samples are deleted. Requires `retention_enabled`.
        blocks_retention_size: ByteSize = ByteSize(0),
        /// Maximum size of stored logs; works like `blocks_retention_size`.
        logs_retention_size: ByteSize = ByteSize(0),
        /// Maximum size of stored traces; works like `blocks_retention_size`.
        traces_retention_size: ByteSize = ByteSize(0),
        /// Minimum free disk space when blocks are stored in a directory; 0 means no limit. Below this minimum the oldest blocks of all
        /// signals are deleted, except for blocks of the last day. Requires `retention_enabled`.
        retention_free_space: ByteSize = ByteSize(0),
    }
}

settings! {
    /// Detection of patterns in log lines.
    pub struct PatternIngesterConfig {
        /// Let `/loki/api/v1/patterns` find patterns in the stored log lines. If false, it returns none, and Logs Drilldown hides its tab.
        enabled: bool = true,
    }
}

settings! {
    /// Limits for single tenants.
    pub struct RuntimeConfig {
        /// YAML file with `overrides: {TENANT: {LIMIT: VALUE}}`. Empty: no overrides.
        file: String = String::new(),
        /// Interval between checks whether the file has changed.
        period: Period = Period::seconds(10),
    }
}

settings! {
    /// Settings that Loki does not have.
    pub struct TrefoilConfig {
        /// Names under which browsers on this host may open the server, besides `localhost` and IP addresses. Other names are rejected over
        /// the loopback interface, because a malicious web page could use them to read data (DNS rebinding).
        allowed_hosts: Vec<String> = Vec::new(),
        /// Sites whose pages may send traces, metrics and logs from browsers (CORS), such as `https://shop.example`; `*` stands for any
        /// text. These pages can only send data, in OTLP and in the formats of Zipkin and Jaeger. `cors_origin` allows queries.
        allowed_origins: Vec<String> = Vec::new(),
        /// Regular expression for the whole origins of sites whose pages may run queries from browsers (CORS), such as
        /// `https://perses[.]example`. These pages cannot change data or use the session of their visitor. Prometheus' flag
        /// `--web.cors.origin` sets it. Empty: no other site may query.
        cors_origin: String = String::new(),
        /// Reject all callers without a token or sign-in, also pushes and those on the server's host. Tokens are accepted in any case, and
        /// a token names the tenant, whatever `auth_enabled` says.
        require_token: bool = false,
        /// [Calls that need no token or sign-in](http.md#callers-without-identity). `all` opens the server to everybody. The list may
        /// have the names of products (`trefoil`, `loki`, `mimir`, `tempo`, `prometheus`, `alertmanager`), permissions of tokens such as
        /// `read` and `push`, and Prometheus' flags such as `admin-api`. The default is the product of the configuration file.
        anonymous_permissions: Vec<String> = vec!["trefoil".to_owned()],
        /// File with token hashes, in addition to the tokens that all nodes share in the bucket. A change takes effect within a second.
        /// Empty: `tokens.json` below `common.path_prefix`, whose tokens the other nodes of a cluster also accept.
        token_file: String = String::new(),
        /// Tenant that receives the audit log, the stream `{job="trefoil/audit"}` with changes, deletions and failed authentication. Empty:
        /// no audit log.
        audit_tenant: String = "fake".to_owned(),
        /// Also write every query to the audit log, with the name of the person or token.
        audit_queries: bool = false,
        /// Record which selectors queries, dashboards and rules use, so that usage reports can show what nobody reads.
        usage_record_reads: bool = true,
        /// Interval at which recorded reads and monthly usage are saved to the bucket, at least `1s`. Other nodes see a read after the next
        /// save, and a crash loses the reads since the last save.
        usage_save_interval: Period = Period(10 * MINUTE_NS),
        /// Scheduled backups.
        backup: BackupConfig,
        /// Daily export of all data as Parquet files.
        daily_export: DailyExportConfig,
        /// Sign-in of people.
        sign_in: SignInConfig,
        /// Roles of the people who sign in. Each entry has a `role` and `groups` or `users`, and may have `tenants`, `folders`,
        /// `selectors` and `hide`.
        role_bindings: Vec<RoleBindingConfig> = Vec::new(),
        /// Named rules that hide values. Role bindings and tokens refer to them in `hide`. Each rule may have `fields`, `values` and
        /// `patterns`.
        hidden_fields: BTreeMap<String, HiddenFieldsConfig> = BTreeMap::new(),
        /// Passwords by user, as bcrypt hashes (`htpasswd -nB`). Each user can do everything in a server without tenants, but with the file
        /// of another product only what `anonymous_permissions` lists. All other clients need a token, as with `require_token`.
        basic_auth_users: BTreeMap<String, Secret> = BTreeMap::new(),
        /// Allow `POST /-/reload` and `POST /-/quit`, as Prometheus does with `--web.enable-lifecycle`. The server follows changes of
        /// its file in any case, and the signal `SIGHUP` reloads it at once.
        enable_lifecycle: bool = false,
        /// Let clients delete data over the API if they have the permission. A Prometheus configuration also needs
        /// `--web.enable-admin-api`.
        enable_admin_api: bool = true,
        /// Additional headers of each response, such as `X-Frame-Options`.
        response_headers: BTreeMap<String, String> = BTreeMap::new(),
        /// Secret that all nodes of a cluster share: it encrypts and authenticates their requests. At least 16 characters. Empty:
        /// the environment variable `TREFOIL_CLUSTER_SECRET`, or else a secret that the nodes create in the bucket.
        cluster_secret: Secret = Secret::default(),
        /// Former `cluster_secret`, which stays valid during a rolling rotation. `none` admits nodes that state no secret yet. Empty: the
        /// environment variable `TREFOIL_PREVIOUS_CLUSTER_SECRET`.
        previous_cluster_secret: Secret = Secret::default(),
        /// Policy for syncing the write-ahead log to disk (fsync). `always`: before a push is acknowledged. `interval`: at most
        /// `wal_sync_interval` later, so a power failure can lose the data of this interval. `off`: the operating system decides.
        wal_sync: String = "always".to_owned(),
        /// Maximum time between acknowledgement and sync with `wal_sync: interval`.
        wal_sync_interval: Period = Period(200_000_000),
        /// Total memory of the process. All defaults that follow the memory of the container or host follow this instead. 0 means the
        /// limit of the control group, or else the memory of the host. Set it where a container cannot see its limit, as in Amazon ECS.
        memory_limit: ByteSize = ByteSize(0),
        /// Maximum memory for unflushed data of all tenants and signals. At the limit pushes wait, and after a few seconds are rejected
        /// with status 503. 0 means a quarter of the memory of the container or host, but at most 3 GB. The default limits on series,
        /// streams and ingestion rates grow with it. Samples may exceed it by an eighth, so that other data cannot keep them out.
        head_memory: ByteSize = ByteSize(0),
        /// Size at which a tenant's data in memory is flushed to a block, for each signal separately. 0 means a quarter of `head_memory`
        /// for logs and traces, but at most 128 MB, and a third of `head_memory` for metrics, because active series take memory again after
        /// each flush.
        flush_bytes: ByteSize = ByteSize(0),
        /// Memory for parts of blocks that queries have read. Empty: a sixteenth of the memory of the container or host, but at most 256
        /// MB.
        page_cache: Option<ByteSize> = None,
        /// Maximum memory for the queries of all tenants, including responses that clients have not read yet. One tenant can use three
        /// quarters. At the limit queries are rejected with status 503. 0 means a quarter of the memory of the container or host; on a
        /// querier or ruler without an ingester it means five eighths, or half if the process is also a distributor.
        query_memory: ByteSize = ByteSize(0),
        /// Maximum memory for the rules, alerts, silences and other objects of all tenants. One tenant can use three quarters of the limit,
        /// and half for one kind of object. 0 means a fifth of the memory of the container or host.
        object_memory: ByteSize = ByteSize(0),
        /// Directory of the disk cache for object stores. Empty: `cache` below `common.path_prefix`.
        cache_dir: String = String::new(),
        /// Maximum size of the disk cache for object stores; 0 disables it.
        cache_size: ByteSize = ByteSize(10 << 30),
        /// Run a single server on a store without conditional puts, such as Garage or Backblaze B2, or in a directory without hard
        /// links. No other process may then write to that storage, so a cluster is refused.
        single_writer: bool = false,
        /// The bucket that `common.storage` named before. The servers copy its objects while they run, and then switch together.
        /// Remove it when the status says that the move has ended.
        previous_storage: PreviousStorageConfig,
        /// Evaluate rules and notify receivers. Set it to `false` on all nodes of a second installation with the data of a running one.
        /// Empty: `true`, unless the storage is a backup or a restored copy.
        alerting_enabled: Option<bool> = None,
        /// Raise a built-in alert for each problem that `trefoil cluster status` reports. Full disks always raise alerts.
        health_alerts: bool = true,
        /// Directory with Grafana dashboards as `.json` files, which the UI shows to every tenant.
        dashboards_directory: String = String::new(),
        /// Rules and dashboards from Kubernetes objects.
        kubernetes: KubernetesObjectsConfig,
        /// Directory with configurations for agents as `.yaml` files, which `trefoil agent -config.file=URL` loads from this server. A
        /// tenant gets the files in the folder with its name and in `@all`. Files at the top level belong to the tenant `fake`.
        agents_directory: String = String::new(),
        /// Number of compute threads for storage, and for the queries of each tenant; 0 means one for each core.
        threads: usize = 0,
        /// For tests only: let requests to the storage of blocks fail and hang at random.
        bucket_faults: FaultInjectionConfig,
    }
}

#[cfg(test)]
mod tests {
    use crate::{Config, Secret};

    #[test]
    fn another_secret_is_a_change() {
        let mut old = Config::default();
        old.trefoil.cluster_secret = Secret::new("one");
        let mut new = old.clone();
        assert_eq!(new.changed_keys(&old), [""; 0]);
        new.trefoil.cluster_secret = Secret::new("two");
        new.server.http_listen_port += 1;
        assert_eq!(new.changed_keys(&old), ["server", "trefoil"]);
    }
}
