//! Keys that the processors of the Collector or Alloy have, and that the agent does not always read.
//!
//! Generated configuration files also list the features that they do not use, so these keys are accepted if
//! their value is empty or `false`.

use super::settings::is_empty;
use config::keys::Keys;

const ACTION: &str = "value default_value from_attribute from_context converted_type";
const DETECTORS: &str = "akamai aks alibaba_ecs azure consul digitalocean docker dynatrace ec2 ecs eks elasticbeanstalk gcp \
    heroku hetzner ibmcloud_classic ibmcloud_vpc k8s_api k8snode kubeadm kubernetes_node lambda nova openshift oraclecloud \
    scaleway tencent_cvm upcloud vultr";
const HTTP_CLIENT: &str = "auth compression compression_params cookies disable_keep_alives endpoint force_attempt_http2 \
    headers http2_ping_timeout http2_read_idle_timeout idle_conn_timeout max_conns_per_host max_idle_conns \
    max_idle_conns_per_host middlewares proxy_url read_buffer_size tls write_buffer_size";
const HOST_FACTS: &str = "host.cpu.cache.l2.size host.cpu.family host.cpu.model.id host.cpu.model.name host.cpu.stepping \
    host.cpu.vendor.id host.interface host.ip host.mac os.build.id os.description os.name os.version";

/// The processor, the path of a section or list, and its keys with spaces between them.
const KEYS: &[(&str, &[&str], &str)] = &[
    ("attributes", &["actions"], ACTION),
    ("filter", &[], "profiles profile_conditions"),
    ("filter", &["metrics"], "regexp"),
    ("filter", &["metrics", "exclude"], "expressions"),
    ("filter", &["metrics", "include"], "expressions"),
    ("k8sattributes", &[], "context kube_api_burst kube_api_qps"),
    ("redaction", &[], "db_sanitizer hmac_key url_sanitizer"),
    ("resource", &["attributes"], ACTION),
    ("resourcedetection", &[], DETECTORS),
    ("resourcedetection", &[], HTTP_CLIENT),
    ("resourcedetection", &["system", "resource_attributes"], HOST_FACTS),
];

/// Takes the unused keys of `processor`. This opens sections, so the processor must have read its settings before.
pub fn take(processor: &str, root: &Keys) {
    for (_, path, names) in KEYS.iter().filter(|row| row.0 == processor) {
        take_below(root, path, names);
    }
}

fn take_below(keys: &Keys, path: &[&str], names: &str) {
    match path {
        [] => {
            for child in names.split(' ').filter(|name| keys.has(name)).map(|name| keys.child(name)) {
                if is_empty(child.peek()) || child.peek().as_bool() == Some(false) {
                    child.take_all();
                }
            }
        }
        [first, rest @ ..] if keys.has(first) => {
            keys.items(first).iter().for_each(|item| take_below(item, rest, names));
        }
        _ => {}
    }
}
