//! Discovery of targets, with the keys of Prometheus.

use crate::client::client_settings;
use base::setting::settings;
use base::unit::{MINUTE_NS, Period};
use std::collections::BTreeMap;

settings! {
    /// Fixed addresses.
    pub struct StaticTargetsConfig {
        /// Addresses as `HOST:PORT`.
        targets: Vec<String> = Vec::new(),
        /// Labels of all these addresses.
        labels: BTreeMap<String, String> = BTreeMap::new(),
    }
}

settings! {
    /// Addresses in files, which are read again when they change.
    pub struct FileDiscoveryConfig {
        /// Paths of JSON or YAML files with target groups. The last part may contain `*`.
        files: Vec<String> = Vec::new(),
        /// Accepted for compatibility: files are looked at every few seconds.
        refresh_interval: Period = Period(5 * MINUTE_NS),
    }
}

settings! {
    /// Addresses from DNS.
    pub struct DnsDiscoveryConfig {
        /// Names to look up.
        names: Vec<String> = Vec::new(),
        /// Kind of records: `SRV`, `A`, `AAAA`, `MX` or `NS`.
        r#type: String = "SRV".to_owned(),
        /// Port of the addresses, except those in `SRV` records.
        port: u16 = 0,
        /// Interval between lookups.
        refresh_interval: Period = Period::seconds(30),
    }
}

client_settings! {
    /// Addresses from a URL that returns target groups as JSON.
    pub struct HttpDiscoveryConfig {
        /// URL.
        url: String = String::new(),
        /// Interval between requests.
        refresh_interval: Period = Period::seconds(60),
    }
}

client_settings! {
    /// Objects of a Kubernetes cluster.
    pub struct KubernetesDiscoveryConfig {
        /// URL of the API server. Empty: that of the cluster in which this process runs.
        api_server: String = String::new(),
        /// Kind of objects: `node`, `service`, `pod`, `endpoints`, `endpointslice` or `ingress`.
        role: String = String::new(),
        /// File with the address and credentials of the API server.
        kubeconfig_file: String = String::new(),
        /// Namespaces to look into.
        namespaces: KubernetesNamespacesConfig = KubernetesNamespacesConfig::default(),
        /// Restrictions on objects.
        selectors: Vec<KubernetesSelectorConfig> = Vec::new(),
        /// Conditions on the labels of objects, or of the services of endpoints. Unlike `selectors` they are tested in this process, so that
        /// jobs with different ones share a watch.
        match_expressions: Vec<LabelRequirement> = Vec::new(),
        /// Labels of related objects.
        attach_metadata: KubernetesMetadataConfig = KubernetesMetadataConfig::default(),
    }
}

settings! {
    /// Condition on a label of an object.
    pub struct LabelRequirement {
        /// Name of the label.
        key: String = String::new(),
        /// `In`, `NotIn`, `Exists` or `DoesNotExist`.
        operator: String = String::new(),
        /// Values for `In` and `NotIn`.
        values: Vec<String> = Vec::new(),
    }
}

settings! {
    /// Namespaces of a Kubernetes cluster.
    pub struct KubernetesNamespacesConfig {
        /// Include the namespace of this process.
        own_namespace: bool = false,
        /// Names. Empty: all namespaces.
        names: Vec<String> = Vec::new(),
    }
}

settings! {
    /// Restriction on Kubernetes objects.
    pub struct KubernetesSelectorConfig {
        /// Kind of objects that it applies to.
        role: String = String::new(),
        /// Selector for labels.
        label: String = String::new(),
        /// Selector for fields.
        field: String = String::new(),
    }
}

settings! {
    /// Labels of objects related to a target.
    pub struct KubernetesMetadataConfig {
        /// Add the labels of the node of a pod.
        node: bool = false,
        /// Add the labels of the namespace.
        namespace: bool = false,
        /// Add the name of the deployment that controls a pod.
        deployment: bool = false,
        /// Add the name of the job that controls a pod.
        job: bool = false,
        /// Add the name of the cron job that controls a pod.
        cronjob: bool = false,
    }
}

client_settings! {
    /// Containers of a Docker daemon.
    pub struct DockerDiscoveryConfig {
        /// Address of the daemon: `unix:///var/run/docker.sock`, `tcp://HOST:PORT` or an HTTP URL.
        host: String = String::new(),
        /// Port of containers that publish none.
        port: u16 = 80,
        /// Host of containers in the network of their host.
        host_networking_host: String = "localhost".to_owned(),
        /// Use only the first network of a container.
        match_first_network: bool = true,
        /// Filters of Docker's list of containers.
        filters: Vec<FilterConfig> = Vec::new(),
        /// Interval between requests.
        refresh_interval: Period = Period::seconds(60),
    }
}

settings! {
    /// Filter of a list.
    pub struct FilterConfig {
        /// Name of the filter.
        name: String = String::new(),
        /// Accepted values.
        values: Vec<String> = Vec::new(),
    }
}

client_settings! {
    /// Services in the catalogue of Consul.
    pub struct ConsulDiscoveryConfig {
        /// Address of Consul as `HOST:PORT`.
        server: String = "localhost:8500".to_owned(),
        /// Prefix of the paths of Consul's API.
        path_prefix: String = String::new(),
        /// Token of Consul.
        token: crate::storage::Secret = crate::storage::Secret::default(),
        /// Datacenter. Empty: that of the server.
        datacenter: String = String::new(),
        /// Namespace of Consul Enterprise.
        namespace: String = String::new(),
        /// Partition of Consul Enterprise.
        partition: String = String::new(),
        /// `http` or `https`.
        scheme: String = "http".to_owned(),
        /// User name, as in `basic_auth`.
        username: String = String::new(),
        /// Password, as in `basic_auth`.
        password: crate::storage::Secret = crate::storage::Secret::default(),
        /// Names of services. Empty: all services.
        services: Vec<String> = Vec::new(),
        /// Tags that a service must have.
        tags: Vec<String> = Vec::new(),
        /// Metadata that nodes must have.
        node_meta: BTreeMap<String, String> = BTreeMap::new(),
        /// Expression of Consul that filters the catalogue.
        filter: String = String::new(),
        /// Expression of Consul that filters the instances of services.
        health_filter: String = String::new(),
        /// Text between tags in the label `__meta_consul_tags`.
        tag_separator: String = ",".to_owned(),
        /// Accept answers of servers that are not the leader.
        allow_stale: bool = true,
        /// Interval between requests.
        refresh_interval: Period = Period::seconds(30),
    }
}

client_settings! {
    /// Nodes, services or tasks of a Docker swarm.
    pub struct DockerSwarmDiscoveryConfig {
        /// Address of a manager: `unix:///var/run/docker.sock`, `tcp://HOST:PORT` or an HTTP URL.
        host: String = String::new(),
        /// Kind of targets: `nodes`, `services` or `tasks`.
        role: String = String::new(),
        /// Port of nodes, and of services and tasks that publish none.
        port: u16 = 80,
        /// Filters of Docker's list.
        filters: Vec<FilterConfig> = Vec::new(),
        /// Interval between requests.
        refresh_interval: Period = Period::seconds(60),
    }
}

client_settings! {
    /// Services in the catalogue of Nomad.
    pub struct NomadDiscoveryConfig {
        /// URL of Nomad.
        server: String = "http://localhost:4646".to_owned(),
        /// Namespace.
        namespace: String = "default".to_owned(),
        /// Region.
        region: String = "global".to_owned(),
        /// Accept answers of servers that are not the leader.
        allow_stale: bool = true,
        /// Text between tags in the label `__meta_nomad_tags`.
        tag_separator: String = ",".to_owned(),
        /// Interval between requests.
        refresh_interval: Period = Period::seconds(60),
    }
}

client_settings! {
    /// Applications in the registry of Eureka.
    pub struct EurekaDiscoveryConfig {
        /// URL of Eureka, such as `http://HOST:8761/eureka`.
        server: String = String::new(),
        /// Interval between requests.
        refresh_interval: Period = Period::seconds(30),
    }
}

client_settings! {
    /// Hosts of Amazon EC2.
    pub struct Ec2DiscoveryConfig {
        /// URL of the service. Empty: that of the region.
        endpoint: String = String::new(),
        /// Region. Empty: that of the environment, the profile or this host.
        region: String = String::new(),
        /// Access key. Empty: credentials of the profile, the environment or this host.
        access_key: String = String::new(),
        /// Secret key.
        secret_key: crate::storage::Secret = crate::storage::Secret::default(),
        /// Profile in the configuration files of the AWS CLI.
        profile: String = String::new(),
        /// Role to assume.
        role_arn: String = String::new(),
        /// External ID that the role requires.
        external_id: String = String::new(),
        /// Port of the targets.
        port: u16 = 80,
        /// Filters of EC2's list.
        filters: Vec<FilterConfig> = Vec::new(),
        /// Interval between requests.
        refresh_interval: Period = Period::seconds(60),
    }
}

client_settings! {
    /// Hosts of Azure.
    pub struct AzureDiscoveryConfig {
        /// Cloud: `AzurePublicCloud`, `AzureUSGovernmentCloud` or `AzureChinaCloud`.
        environment: String = "AzurePublicCloud".to_owned(),
        /// Id of the subscription.
        subscription_id: String = String::new(),
        /// Id of the tenant of the application.
        tenant_id: String = String::new(),
        /// Id of the application, or of one of several identities of this host.
        client_id: String = String::new(),
        /// Secret of the application.
        client_secret: crate::storage::Secret = crate::storage::Secret::default(),
        /// Kind of credentials: `OAuth`, `ManagedIdentity`, `WorkloadIdentity` or `SDK`.
        authentication_method: String = "OAuth".to_owned(),
        /// Resource group. Empty: all.
        resource_group: String = String::new(),
        /// Port of the targets.
        port: u16 = 80,
        /// Interval between requests.
        refresh_interval: Period = Period(5 * MINUTE_NS),
    }
}

settings! {
    /// Hosts of Google Compute Engine. Credentials are those of the environment or this host.
    pub struct GceDiscoveryConfig {
        /// Project.
        project: String = String::new(),
        /// Zone.
        zone: String = String::new(),
        /// Expression of Google that filters the hosts.
        filter: String = String::new(),
        /// Port of the targets.
        port: u16 = 80,
        /// Text between tags in the label `__meta_gce_tags`.
        tag_separator: String = ",".to_owned(),
        /// Interval between requests.
        refresh_interval: Period = Period::seconds(60),
    }
}

client_settings! {
    /// Servers of Hetzner.
    pub struct HetznerDiscoveryConfig {
        /// `hcloud` for cloud servers, `robot` for dedicated ones.
        role: String = String::new(),
        /// Selector for the labels of cloud servers.
        label_selector: String = String::new(),
        /// Port of the targets.
        port: u16 = 80,
        /// Interval between requests.
        refresh_interval: Period = Period::seconds(60),
    }
}

client_settings! {
    /// Hosts and databases of DigitalOcean.
    pub struct DigitalOceanDiscoveryConfig {
        /// `droplets` or `databases`.
        role: String = "droplets".to_owned(),
        /// Port of the targets.
        port: u16 = 80,
        /// Interval between requests.
        refresh_interval: Period = Period::seconds(60),
    }
}

client_settings! {
    /// Hosts of Linode.
    pub struct LinodeDiscoveryConfig {
        /// Region. Empty: all.
        region: String = String::new(),
        /// Port of the targets.
        port: u16 = 80,
        /// Text between tags and addresses in labels.
        tag_separator: String = ",".to_owned(),
        /// Interval between requests.
        refresh_interval: Period = Period::seconds(60),
    }
}

/// Passes all kinds of discovery to the macro `then`, behind its other `input`: the key of each in a job, with the type of its settings.
#[macro_export]
macro_rules! discoveries {
    ([$($then:tt)+] { $($input:tt)* }) => {
        $($then)+! {
            { $($input)* }
            /// Addresses in files.
            file_sd_configs: $crate::discovery::FileDiscoveryConfig,
            /// Addresses from DNS.
            dns_sd_configs: $crate::discovery::DnsDiscoveryConfig,
            /// Addresses from URLs.
            http_sd_configs: $crate::discovery::HttpDiscoveryConfig,
            /// Objects of Kubernetes clusters.
            kubernetes_sd_configs: $crate::discovery::KubernetesDiscoveryConfig,
            /// Containers of Docker.
            docker_sd_configs: $crate::discovery::DockerDiscoveryConfig,
            /// Services in the catalogue of Consul.
            consul_sd_configs: $crate::discovery::ConsulDiscoveryConfig,
            /// Nodes, services or tasks of Docker swarms.
            dockerswarm_sd_configs: $crate::discovery::DockerSwarmDiscoveryConfig,
            /// Services in the catalogue of Nomad.
            nomad_sd_configs: $crate::discovery::NomadDiscoveryConfig,
            /// Applications in the registry of Eureka.
            eureka_sd_configs: $crate::discovery::EurekaDiscoveryConfig,
            /// Hosts of Amazon EC2.
            ec2_sd_configs: $crate::discovery::Ec2DiscoveryConfig,
            /// Hosts of Azure.
            azure_sd_configs: $crate::discovery::AzureDiscoveryConfig,
            /// Hosts of Google Compute Engine.
            gce_sd_configs: $crate::discovery::GceDiscoveryConfig,
            /// Servers of Hetzner.
            hetzner_sd_configs: $crate::discovery::HetznerDiscoveryConfig,
            /// Hosts and databases of DigitalOcean.
            digitalocean_sd_configs: $crate::discovery::DigitalOceanDiscoveryConfig,
            /// Hosts of Linode.
            linode_sd_configs: $crate::discovery::LinodeDiscoveryConfig,
        }
    };
}

macro_rules! declare_options {
    ({} $($(#[doc = $doc:literal])+ $key:ident: $type:ty,)*) => {
        /// Places where targets are found.
        #[derive(Clone, Debug, Default, PartialEq)]
        pub struct DiscoveryOptions {
            /// Fixed addresses.
            pub static_configs: Vec<StaticTargetsConfig>,
            $($(#[doc = $doc])+ pub $key: Vec<$type>,)*
        }
    };
}

discoveries! { [declare_options] {} }

/// Declares a section that has discovery and the options of requests beside its own keys.
macro_rules! target_settings {
    ($($section:tt)*) => {
        $crate::discoveries! { [$crate::discovery::with_discovery] { $($section)* } }
    };
}

macro_rules! with_discovery {
    (
        { $(#[$meta:meta])* pub struct $name:ident { $($fields:tt)* } }
        $($(#[doc = $doc:literal])+ $key:ident: $type:ty,)*
    ) => {
        $crate::client::client_settings! {
            $(#[$meta])*
            pub struct $name {
                $($fields)*
                /// Fixed addresses.
                static_configs: Vec<$crate::discovery::StaticTargetsConfig> = Vec::new(),
                $($(#[doc = $doc])+ $key: Vec<$type> = Vec::new(),)*
            }
        }

        impl $name {
            /// Places where targets are found.
            pub fn discovery_options(&self) -> $crate::discovery::DiscoveryOptions {
                $crate::discovery::DiscoveryOptions {
                    static_configs: self.static_configs.clone(),
                    $($key: self.$key.clone(),)*
                }
            }
        }
    };
}

pub(crate) use {target_settings, with_discovery};
