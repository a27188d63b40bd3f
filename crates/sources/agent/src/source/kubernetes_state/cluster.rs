//! The metric tables for nodes, namespaces, storage, services, ingresses, and other objects that are not
//! workloads.

use super::metric::Measure::{
    Code, Condition, Count, EachText, Length, Number, One, Resources, States, Time,
};
use super::metric::{CREATED, DELETED, Kind, VERSION, each, metric};
use super::special;

pub const NODES: Kind = Kind {
    api_version: "v1",
    plural: "nodes",
    prefix: "kube_node",
    identity: &[("node", "metadata.name")],
    has_namespace: false,
    metrics: &[
        CREATED,
        DELETED,
        each(
            "_info",
            "",
            &[
                ("kernel_version", "status.nodeInfo.kernelVersion"),
                ("os_image", "status.nodeInfo.osImage"),
                ("container_runtime_version", "status.nodeInfo.containerRuntimeVersion"),
                ("kubelet_version", "status.nodeInfo.kubeletVersion"),
                ("kubeproxy_version", "|deprecated"),
                ("system_uuid", "status.nodeInfo.systemUUID"),
                ("provider_id", "spec.providerID"),
                ("pod_cidr", "spec.podCIDR"),
                ("internal_ip", "status.addresses[type=InternalIP].address"),
            ],
            One,
        ),
        metric("_role", Code(special::roles)),
        each("_spec_pod_cidrs", "spec.podCIDRs", &[("pod_cidr", "")], One),
        each("_spec_taint", "spec.taints", &[("key", "key"), ("value", "value"), ("effect", "effect")], One),
        metric("_spec_unschedulable", Count("spec.unschedulable")),
        each("_status_addresses", "status.addresses", &[("type", "type"), ("address", "address")], One),
        metric("_status_allocatable", Resources("status.allocatable")),
        metric("_status_capacity", Resources("status.capacity")),
        each("_status_condition", "status.conditions", &[("condition", "type")], Condition("status")),
    ],
};

pub const NAMESPACES: Kind = Kind {
    api_version: "v1",
    plural: "namespaces",
    prefix: "kube_namespace",
    identity: &[("namespace", "metadata.name")],
    has_namespace: false,
    metrics: &[
        CREATED,
        metric("_status_phase", States("phase", "status.phase", &["Active", "Terminating"])),
        each("_status_condition", "status.conditions", &[("condition", "type")], Condition("status")),
    ],
};

pub const QUOTAS: Kind = Kind {
    api_version: "v1",
    plural: "resourcequotas",
    prefix: "kube_resourcequota",
    identity: &[("namespace", "metadata.namespace"), ("resourcequota", "metadata.name")],
    has_namespace: true,
    metrics: &[CREATED, metric("", Code(special::quota))],
};

pub const VOLUMES: Kind = Kind {
    api_version: "v1",
    plural: "persistentvolumes",
    prefix: "kube_persistentvolume",
    identity: &[("persistentvolume", "metadata.name")],
    has_namespace: false,
    metrics: &[
        CREATED,
        DELETED,
        each(
            "_info",
            "spec",
            &[
                ("storageclass", "storageClassName"),
                ("reclaim_policy", "persistentVolumeReclaimPolicy"),
                ("csi_driver", "csi.driver"),
                ("csi_volume_handle", "csi.volumeHandle"),
                ("gce_persistent_disk_name", "gcePersistentDisk.pdName"),
                ("ebs_volume_id", "awsElasticBlockStore.volumeID"),
                ("azure_disk_name", "azureDisk.diskName"),
                ("nfs_server", "nfs.server"),
                ("nfs_path", "nfs.path"),
                ("iscsi_target_portal", "iscsi.targetPortal"),
                ("iscsi_iqn", "iscsi.iqn"),
                ("iscsi_lun", "iscsi.lun"),
                ("iscsi_initiator_name", "iscsi.initiatorName"),
                ("local_path", "local.path"),
                ("local_fs", "local.fsType"),
                ("host_path", "hostPath.path"),
                ("host_path_type", "hostPath.type"),
                ("fc_lun", "fc.lun"),
            ],
            Code(special::fibre_channel),
        ),
        each("_volume_mode", "spec", &[("volumemode", "volumeMode|Filesystem")], One),
        each("_access_mode", "spec.accessModes", &[("access_mode", "")], One),
        metric("_capacity_bytes", Count("spec.capacity.storage")),
        each("_claim_ref", "spec.claimRef", &[("name", "name"), ("claim_namespace", "namespace")], One),
        metric(
            "_status_phase",
            States("phase", "status.phase", &["Pending", "Available", "Bound", "Released", "Failed"]),
        ),
    ],
};

pub const CLAIMS: Kind = Kind {
    api_version: "v1",
    plural: "persistentvolumeclaims",
    prefix: "kube_persistentvolumeclaim",
    identity: &[("namespace", "metadata.namespace"), ("persistentvolumeclaim", "metadata.name")],
    has_namespace: true,
    metrics: &[
        CREATED,
        DELETED,
        each(
            "_info",
            "spec",
            &[("volumename", "volumeName"), ("volumemode", "volumeMode")],
            Code(special::claim_class),
        ),
        each("_access_mode", "spec.accessModes", &[("access_mode", "")], One),
        metric("_resource_requests_storage_bytes", Number("spec.resources.requests.storage")),
        metric("_status_phase", States("phase", "status.phase", &["Lost", "Bound", "Pending"])),
        each("_status_condition", "status.conditions", &[("condition", "type")], Condition("status")),
    ],
};

pub const STORAGE_CLASSES: Kind = Kind {
    api_version: "storage.k8s.io/v1",
    plural: "storageclasses",
    prefix: "kube_storageclass",
    identity: &[("storageclass", "metadata.name")],
    has_namespace: false,
    metrics: &[
        CREATED,
        each(
            "_info",
            "",
            &[
                ("provisioner", "provisioner"),
                ("reclaim_policy", "reclaimPolicy|Delete"),
                ("volume_binding_mode", "volumeBindingMode|Immediate"),
            ],
            One,
        ),
    ],
};

pub const SERVICES: Kind = Kind {
    api_version: "v1",
    plural: "services",
    prefix: "kube_service",
    identity: &[("namespace", "metadata.namespace"), ("service", "metadata.name"), ("uid", "metadata.uid")],
    has_namespace: true,
    metrics: &[
        CREATED,
        DELETED,
        each(
            "_info",
            "spec",
            &[
                ("cluster_ip", "clusterIP"),
                ("external_name", "externalName"),
                ("load_balancer_ip", "loadBalancerIP"),
                ("external_traffic_policy", "externalTrafficPolicy"),
            ],
            One,
        ),
        each("_spec_type", "spec", &[("type", "type")], One),
        each("_spec_external_ip", "spec.externalIPs", &[("external_ip", "")], One),
        each(
            "_status_load_balancer_ingress",
            "status.loadBalancer.ingress",
            &[("ip", "ip"), ("hostname", "hostname")],
            One,
        ),
    ],
};

pub const INGRESSES: Kind = Kind {
    api_version: "networking.k8s.io/v1",
    plural: "ingresses",
    prefix: "kube_ingress",
    identity: &[("namespace", "metadata.namespace"), ("ingress", "metadata.name")],
    has_namespace: true,
    metrics: &[
        CREATED,
        metric("_info", Code(special::ingress_class)),
        VERSION,
        each("_path", "spec.rules", &[("host", "host")], Code(special::ingress_paths)),
        each("_tls", "spec.tls", &[("secret", "secretName")], EachText("tls_host", "hosts")),
    ],
};

pub const CONFIG_MAPS: Kind = Kind {
    api_version: "v1",
    plural: "configmaps",
    prefix: "kube_configmap",
    identity: &[("namespace", "metadata.namespace"), ("configmap", "metadata.name")],
    has_namespace: true,
    metrics: &[CREATED, VERSION, metric("_info", One)],
};

pub const SECRETS: Kind = Kind {
    api_version: "v1",
    plural: "secrets",
    prefix: "kube_secret",
    identity: &[("namespace", "metadata.namespace"), ("secret", "metadata.name")],
    has_namespace: true,
    metrics: &[
        CREATED,
        VERSION,
        metric("_info", One),
        metric("_owner", Code(special::owners)),
        each("_type", "", &[("type", "type")], One),
    ],
};

pub const LEASES: Kind = Kind {
    api_version: "coordination.k8s.io/v1",
    plural: "leases",
    prefix: "kube_lease",
    identity: &[("namespace", "metadata.namespace"), ("lease", "metadata.name")],
    has_namespace: true,
    metrics: &[
        each("_owner", "", &[("lease_holder", "spec.holderIdentity")], Code(special::owner_names)),
        metric("_renew_time", Time("spec.renewTime")),
    ],
};

pub const LIMIT_RANGES: Kind = Kind {
    api_version: "v1",
    plural: "limitranges",
    prefix: "kube_limitrange",
    identity: &[("namespace", "metadata.namespace"), ("limitrange", "metadata.name")],
    has_namespace: true,
    metrics: &[CREATED, each("", "spec.limits", &[("type", "type")], Code(special::limit_range))],
};

pub const SIGNING_REQUESTS: Kind = Kind {
    api_version: "certificates.k8s.io/v1",
    plural: "certificatesigningrequests",
    prefix: "kube_certificatesigningrequest",
    identity: &[("certificatesigningrequest", "metadata.name"), ("signer_name", "spec.signerName")],
    has_namespace: false,
    metrics: &[
        CREATED,
        metric("_cert_length", Code(special::certificate_length)),
        each("_condition", "", &[("condition", "|approved")], Length("status.conditions[type=Approved]")),
        each("_condition", "", &[("condition", "|denied")], Length("status.conditions[type=Denied]")),
        each("_condition", "", &[("condition", "|failed")], Length("status.conditions[type=Failed]")),
    ],
};

pub const ATTACHMENTS: Kind = Kind {
    api_version: "storage.k8s.io/v1",
    plural: "volumeattachments",
    prefix: "kube_volumeattachment",
    identity: &[("volumeattachment", "metadata.name")],
    has_namespace: false,
    metrics: &[
        CREATED,
        each("_info", "spec", &[("attacher", "attacher"), ("node", "nodeName")], One),
        each("_spec_source_persistentvolume", "spec.source.persistentVolumeName", &[("volumename", "")], One),
        metric("_status_attached", Count("status.attached")),
        metric("_status_attachment_metadata", Code(special::attachment_metadata)),
    ],
};
