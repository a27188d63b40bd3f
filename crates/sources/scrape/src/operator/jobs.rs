//! Builds the scrape jobs for one Prometheus Operator object: a ServiceMonitor, PodMonitor, Probe or
//! ScrapeConfig.
//!
//! `Source::endpoint`, `Source::probe` and `Source::scrape_config` remove from the spec the fields that
//! translate to relabelling rules or service discovery. For example, `port: web` becomes a `keep` rule on the
//! port name. `Source::job` then parses the remaining fields as the keys of a scrape config, and rejects any
//! that it does not know.

use super::MonitorKind;
use base::{Error, Result};
use config::alerting::RelabelConfig;
use config::discovery::{KubernetesDiscoveryConfig, LabelRequirement};
use config::operator::PrometheusOperatorConfig;
use config::scrape::ScrapeConfig;
use kubernetes::is_object_name;
use serde_json::{Map, Value, json};

/// Maximum number of endpoints of a monitor. Each is a job with a client of its own.
const ENDPOINTS_MAX: usize = 100;

/// The fields of a spec, with the key names of a Prometheus configuration. `take`, `text` and `list` remove
/// the field that they read.
#[derive(Clone, Default)]
struct Fields(Map<String, Value>);

impl Fields {
    fn of(value: Value) -> Self {
        if let Value::Object(fields) = value { Self(fields) } else { Self::default() }
    }

    fn take(&mut self, key: &str) -> Value {
        self.0.remove(key).unwrap_or_default()
    }

    /// Removes a string, number or boolean and returns it as text. The text is empty for a missing field.
    fn text(&mut self, key: &str) -> String {
        text(&self.take(key))
    }

    fn list(&mut self, key: &str) -> Vec<Value> {
        if let Value::Array(items) = self.take(key) { items } else { Vec::new() }
    }
}

fn text(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        Value::Number(number) => number.to_string(),
        Value::Bool(flag) => flag.to_string(),
        _ => String::new(),
    }
}

/// Rules for the labels of targets.
struct Rules(Vec<RelabelConfig>);

impl Rules {
    fn new() -> Self {
        let mut rules = Self(Vec::new());
        rules.copy("job", "__tmp_prometheus_job_name");
        rules
    }

    fn add(&mut self, action: &str, sources: &[&str], regex: &str, target: &str, replacement: &str) {
        self.0.push(RelabelConfig {
            action: action.to_owned(),
            source_labels: sources.iter().map(|name| (*name).to_owned()).collect(),
            regex: regex.to_owned(),
            target_label: target.to_owned(),
            replacement: replacement.to_owned(),
            ..RelabelConfig::default()
        });
    }

    fn copy(&mut self, source: &str, target: &str) {
        self.add("replace", &[source], "(.*)", target, "$1");
    }

    /// Copies the label `name` of a pod or service, if that has it.
    fn copy_label(&mut self, role: &str, name: &str, target: &str) {
        if !name.is_empty() {
            let source = meta(&format!("{role}_label_{}", label_name(name)));
            self.add("replace", &[&source], "(.+)", &label_name(target), "$1");
        }
    }

    /// Sets the label `target` to a constant. Does nothing for an empty value.
    fn set(&mut self, target: &str, value: &str) {
        if !value.is_empty() {
            self.add("replace", &[], "(.*)", target, value);
        }
    }

    fn keep(&mut self, meta_label: &str, regex: &str) {
        self.add("keep", &[&meta(meta_label)], regex, "", "$1");
    }

    /// Keeps only the targets whose container port has this name or number.
    fn keep_container_port(&mut self, port: &Value) {
        match port {
            Value::String(name) => self.keep("pod_container_port_name", name),
            Value::Number(_) if *port != 0 => self.keep("pod_container_port_number", &text(port)),
            _ => {}
        }
    }
}

fn meta(name: &str) -> String {
    format!("__meta_kubernetes_{name}")
}

fn label_name(name: &str) -> String {
    name.replace(|letter: char| !letter.is_ascii_alphanumeric(), "_")
}

/// Points a Probe at the prober at `address`. That prober needs no credentials, and must not receive another prober's
/// credentials.
pub fn use_local_prober(spec: &mut Value, address: &str) {
    let Some(spec) = spec.as_object_mut() else { return };
    for key in ["authorization", "basic_auth", "bearer_token", "oauth2", "tls_config"] {
        spec.remove(key);
    }
    spec.insert("prober".to_owned(), json!({"url": address}));
}

/// Rejects a job that could redirect the requests which carry the Kubernetes or AWS credentials of this process.
fn check_identities(job: &ScrapeConfig) -> Result<()> {
    let mut namespaces = job.kubernetes_sd_configs.iter().flat_map(|own| &own.namespaces.names);
    if let Some(name) = namespaces.find(|name| !is_object_name(name)) {
        return Err(Error::invalid(format!("{name:?} is not the name of a namespace")));
    }
    match job.ec2_sd_configs.iter().find(|own| !own.endpoint.is_empty()) {
        Some(own) => {
            Err(Error::invalid(format!("ec2SDConfigs has the endpoint {:?}; remove it", own.endpoint)))
        }
        None => Ok(()),
    }
}

/// An object of the operator.
pub struct Source<'a> {
    pub kind: MonitorKind,
    pub config: &'a PrometheusOperatorConfig,
    pub namespace: &'a str,
    pub name: &'a str,
}

impl Source<'_> {
    /// The jobs for a `spec` that [`super::fields::convert`] has made.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] for fields that no job has.
    pub fn jobs(&self, spec: Value) -> Result<Vec<ScrapeConfig>> {
        let jobs = self.unchecked_jobs(Fields::of(spec))?;
        jobs.iter().try_for_each(check_identities)?;
        Ok(jobs)
    }

    fn unchecked_jobs(&self, mut spec: Fields) -> Result<Vec<ScrapeConfig>> {
        if let Value::String(class) = spec.take("scrape_class") {
            return Err(Error::invalid(format!("there is no scrapeClass {class:?}; remove the field")));
        }
        let name = format!("{}/{}/{}", self.kind.name(), self.namespace, self.name);
        let endpoints = match self.kind {
            MonitorKind::Service => spec.list("endpoints"),
            MonitorKind::Pod => spec.list("pod_metrics_endpoints"),
            MonitorKind::Probe => return Ok(vec![self.probe(name, spec)?]),
            MonitorKind::ScrapeConfig => return Ok(vec![self.scrape_config(name, spec)?]),
        };
        if endpoints.is_empty() {
            return Err(Error::invalid(
                "it has no endpoints, so it scrapes nothing; add one with the name of a port",
            ));
        }
        if endpoints.len() > ENDPOINTS_MAX {
            let count = endpoints.len();
            return Err(Error::limit(format!(
                "it has {count} endpoints; use at most {ENDPOINTS_MAX} in one monitor"
            )));
        }
        let job = |(at, endpoint): (usize, Value)| {
            let mut fields = spec.clone();
            fields.0.extend(Fields::of(endpoint).0);
            self.endpoint(format!("{name}/{at}"), fields)
        };
        endpoints.into_iter().enumerate().map(job).collect()
    }

    /// The job for an endpoint of a ServiceMonitor or PodMonitor.
    fn endpoint(&self, name: String, mut fields: Fields) -> Result<ScrapeConfig> {
        let mut rules = Rules::new();
        if fields.take("filter_running") != false {
            rules.add("drop", &[&meta("pod_phase")], "(Failed|Succeeded)", "", "$1");
        }
        let port = fields.text("port");
        let target_port = fields.take("target_port");
        // `role` is the discovery role, and `owner` the kind of object whose label `job_label` names.
        let (role, owner) = match (self.kind, fields.text("service_discovery_role")) {
            (MonitorKind::Pod, _) => ("pod".to_owned(), "pod"),
            (_, role) if role.is_empty() => (self.config.service_discovery_role.clone(), "service"),
            (_, role) => (role, "service"),
        };
        let prefix = match role.as_str() {
            "pod" => "pod_container",
            "endpoints" => "endpoint",
            _ => "endpointslice",
        };
        match fields.take("port_number") {
            _ if !port.is_empty() => rules.keep(&format!("{prefix}_port_name"), &port),
            Value::Null => rules.keep_container_port(&target_port),
            number => rules.keep_container_port(&number),
        }
        if self.kind == MonitorKind::Service {
            let target = ["kind", "name"].map(|part| meta(&format!("{prefix}_address_target_{part}")));
            rules.add("replace", &[&target[0], &target[1]], "Node;(.*)", "node", "$1");
            rules.copy(&meta("service_name"), "service");
        }
        for (source, target) in
            [("namespace", "namespace"), ("pod_name", "pod"), ("pod_container_name", "container")]
        {
            rules.copy(&meta(source), target);
        }
        for (role, key) in [("service", "target_labels"), ("pod", "pod_target_labels")] {
            fields.list(key).iter().map(text).for_each(|label| rules.copy_label(role, &label, &label));
        }
        match self.kind {
            MonitorKind::Service => rules.copy(&meta("service_name"), "job"),
            _ => rules.set("job", &format!("{}/{}", self.namespace, self.name)),
        }
        rules.copy_label(owner, &fields.text("job_label"), "job");
        rules.set("endpoint", &if port.is_empty() { text(&target_port) } else { port });
        // The field is ignored, because both of its values select the same targets.
        fields.take("selector_mechanism");
        let discovery = self.discovery(&role, &mut fields);
        Ok(ScrapeConfig { kubernetes_sd_configs: vec![discovery], ..self.job(name, fields, rules)? })
    }

    /// The job for a Probe. It scrapes the prober, and passes each static address or ingress URL as the
    /// `target` parameter.
    fn probe(&self, name: String, mut fields: Fields) -> Result<ScrapeConfig> {
        let mut prober = Fields::of(fields.take("prober"));
        let mut targets = Fields::of(fields.take("targets"));
        let address = prober.text("url");
        if address.is_empty() {
            return Err(Error::invalid(
                "prober.url is empty; name a prober, or set prometheus_operator.local_prober",
            ));
        }
        fields.0.insert("metrics_path".to_owned(), "/probe".into());
        fields.0.extend(prober.0);
        let params =
            fields.list("params").into_iter().map(|param| (text(&param["name"]), param["values"].clone()));
        let mut params: Map<String, Value> = params.collect();
        params.extend(fields.0.remove("module").map(|module| ("module".to_owned(), json!([module]))));
        fields.0.insert("params".to_owned(), params.into());
        let mut rules = Rules::new();
        let mut discovery = Vec::new();
        rules.set("job", &fields.text("job_name"));
        let mut own = match (targets.take("static_config"), targets.take("ingress")) {
            (Value::Null, Value::Null) => {
                return Err(Error::invalid("targets has neither staticConfig nor ingress"));
            }
            (Value::Null, ingress) => {
                let mut ingress = Fields::of(ingress);
                discovery.push(self.discovery("ingress", &mut ingress));
                let parts = [&meta("ingress_scheme"), "__address__", &meta("ingress_path")];
                rules.add("replace", &parts, "(.+);(.+);(.+)", "__param_target", "${1}://${2}${3}");
                rules.copy(&meta("namespace"), "namespace");
                rules.copy(&meta("ingress_name"), "ingress");
                rules.copy("__address__", "__tmp_ingress_address");
                ingress
            }
            (fixed, _) => {
                let mut fixed = Fields::of(fixed);
                let mut labels = Fields::of(fixed.take("labels")).0;
                labels.entry("namespace").or_insert_with(|| self.namespace.into());
                let group = json!([{"targets": fixed.list("static"), "labels": labels}]);
                fields.0.insert("static_configs".to_owned(), group);
                rules.copy("__address__", "__param_target");
                fixed
            }
        };
        rules.copy("__param_target", "instance");
        rules.set("__address__", &address);
        fields.0.insert("relabel_configs".to_owned(), own.list("relabel_configs").into());
        Ok(ScrapeConfig { kubernetes_sd_configs: discovery, ..self.job(name, fields, rules)? })
    }

    /// The job for a ScrapeConfig. Kubernetes discovery without an `api_server` gets the connection settings
    /// of the operator configuration.
    fn scrape_config(&self, name: String, mut fields: Fields) -> Result<ScrapeConfig> {
        let mut rules = Rules::new();
        rules.set("job", &fields.text("job_name"));
        let mut job = self.job(name, fields, rules)?;
        for own in job.kubernetes_sd_configs.iter_mut().filter(|own| own.api_server.is_empty()) {
            let KubernetesDiscoveryConfig { role, mut namespaces, selectors, attach_metadata, .. } =
                std::mem::take(own);
            if self.config.ignore_namespace_selectors {
                (namespaces.names, namespaces.own_namespace) = (vec![self.namespace.to_owned()], false);
            }
            *own = KubernetesDiscoveryConfig {
                role,
                namespaces,
                selectors,
                attach_metadata,
                ..self.config.cluster()
            };
        }
        Ok(job)
    }

    /// Builds the service discovery config for the objects that the selectors in `fields` match.
    fn discovery(&self, role: &str, fields: &mut Fields) -> KubernetesDiscoveryConfig {
        let mut discovery = KubernetesDiscoveryConfig { role: role.to_owned(), ..self.config.cluster() };
        let mut namespaces = Fields::of(fields.take("namespace_selector"));
        let names: Vec<String> = namespaces.list("match_names").iter().map(text).collect();
        discovery.namespaces.names =
            match (namespaces.take("any") == true, self.config.ignore_namespace_selectors) {
                (true, false) => Vec::new(),
                (false, false) if !names.is_empty() => names,
                _ => vec![self.namespace.to_owned()],
            };
        discovery.attach_metadata.node = fields.take("attach_metadata")["node"] == true;
        let mut selector = Fields::of(fields.take("selector"));
        let labels = Fields::of(selector.take("match_labels")).0.into_iter();
        let equal =
            |(key, value)| LabelRequirement { key, operator: "In".to_owned(), values: vec![text(&value)] };
        discovery.match_expressions = labels.map(equal).collect();
        for mut requirement in selector.list("match_expressions").into_iter().map(Fields::of) {
            let key = requirement.text("key");
            let operator = requirement.text("operator");
            let values = requirement.list("values").iter().map(text).collect();
            discovery.match_expressions.push(LabelRequirement { key, operator, values });
        }
        discovery
    }

    /// Parses the remaining `fields` as a job. Its relabelling rules run in this order: `rules`, those
    /// configured for this kind of object, the object's own, and last the rule for
    /// `enforced_namespace_label`.
    fn job(&self, job_name: String, fields: Fields, mut rules: Rules) -> Result<ScrapeConfig> {
        let job = ScrapeConfig::from_value(fields.0.into()).map_err(|error| match error.mismatch() {
            // The list of all known keys would bury the reason.
            Some(config::yaml::Mismatch::UnknownKey { key, .. }) => {
                Error::invalid(format!("unknown field `{key}`"))
            }
            _ => Error::invalid(error.to_string()),
        });
        let mut job = ScrapeConfig { job_name, ..job? };
        let mut enforced = Rules(Vec::new());
        if !self.config.enforced_namespace_label.is_empty() {
            enforced.set(&self.config.enforced_namespace_label, self.namespace);
        }
        rules.0.extend(self.kind.settings(self.config).relabel_configs.iter().cloned());
        rules.0.append(&mut job.relabel_configs);
        rules.0.extend(enforced.0.iter().cloned());
        job.relabel_configs = rules.0;
        job.metric_relabel_configs.extend(enforced.0);
        Ok(job)
    }
}
