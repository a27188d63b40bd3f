//! Loads rules, routes and dashboards from Kubernetes objects: PrometheusRule, AlertmanagerConfig, and
//! ConfigMaps with dashboards. Each node watches the objects independently, as it does with files.
//!
//! Each kind has a loop (`follow_rules`, `follow_routes`, `follow_dashboards`) that applies all current
//! objects, reports the rejected ones and waits for the next change. The last valid version of each rule and
//! route object is also saved in the data directory. It stays in effect if the object becomes invalid or
//! cannot be listed, even after a restart.

mod saved;

use alertmanager::AlertmanagerService;
use alertmanager::tenant::Alertmanager;
use anyhow::{Context as _, Result};
use base::metrics::{Metric, Registry};
use bytes::Bytes;
use config::Config;
use config::kubernetes::KubernetesObjectsConfig;
use dashboards::{ProvisionedDashboards, in_folder};
use fleet::targets::RejectedObjects;
use kubernetes::operator::{MatcherStrategy, References, alertmanager_config, check_fields};
use kubernetes::{KubernetesApi, SelectedObjects};
use model::Tenant;
use rules::Ruler;
use rules::group::GroupSource;
use rules::operator::ObjectRules;
use saved::SavedObjects;
use serde_json::Value;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

/// Pause after a change, so that a burst of changes is handled together.
const CHANGE_PAUSE: Duration = Duration::from_millis(500);
/// Time after which a rejected AlertmanagerConfig is tried again: its Secret may come a moment after it.
const RETRY_PAUSE: Duration = Duration::from_secs(10);
/// Maximum number of bytes of all dashboards together.
const DASHBOARD_BYTES_MAX: usize = 128 << 20;

/// Files in the data directory with the last valid objects.
const RULES_FILE: &str = "kubernetes-rules";
const ROUTES_FILE: &str = "kubernetes-routes";

static REJECTED: Metric = Metric::gauge(
    "trefoil_kubernetes_rejected_objects",
    "Objects of Kubernetes that cannot be used. A list that fails counts as one.",
    &["kind"],
);

/// Why an object cannot be used. Unlike an error it can be compared, to find out whether an object has changed.
#[derive(Debug, PartialEq)]
struct InvalidContent(String);

/// The Kubernetes cluster whose objects are watched.
#[derive(Clone)]
pub struct ClusterObjects {
    config: KubernetesObjectsConfig,
    api: KubernetesApi,
    tenant: Tenant,
    registry: Registry,
    data_directory: PathBuf,
    /// The objects that cannot be used, for the API.
    pub rejected: RejectedObjects,
}

impl ClusterObjects {
    /// Prepares the Kubernetes client without sending a request. Returns `None` if no kind of object is
    /// enabled.
    ///
    /// # Errors
    /// The tenant is invalid, or no Kubernetes cluster is available.
    pub fn new(config: &Config, registry: &Registry) -> Result<Option<Self>> {
        let data_directory = PathBuf::from(&config.common.path_prefix);
        let config = &config.trefoil.kubernetes;
        if !config.rules.enabled && !config.dashboards.enabled && !config.alertmanager_configs.enabled {
            return Ok(None);
        }
        let api = KubernetesApi::new(&config.cluster()).context("trefoil.kubernetes")?;
        let tenant = match config.tenant.as_str() {
            "" => Tenant::single(),
            name => Tenant::new(name).context("trefoil.kubernetes.tenant")?,
        };
        Ok(Some(Self {
            config: config.clone(),
            api,
            tenant,
            registry: registry.clone(),
            data_directory,
            rejected: RejectedObjects::default(),
        }))
    }

    /// Gives the groups of PrometheusRule objects to `ruler` whenever they change, if the configuration enables that.
    pub async fn follow_rules(self, ruler: Arc<Ruler>) {
        if !self.config.rules.enabled {
            return;
        }
        ruler.set_loaded(GroupSource::Objects, false);
        let kind = ("monitoring.coreos.com/v1", "prometheusrules");
        let selection = self.config.rules.selection();
        let mut objects = SelectedObjects::start(&self.api, kind, selection, |object| {
            check_fields("PrometheusRule", &object["spec"])
                .and_then(|()| rules::operator::parse(&object["spec"]))
                .map(|_| object["spec"].to_string())
                .map_err(|error| InvalidContent(error.to_string()))
        });
        let mut saved = SavedObjects::open(self.data_directory.join(RULES_FILE)).await;
        let mut running = ObjectRules::default();
        let mut known = BTreeMap::new();
        saved.wait_for_lists(&mut objects).await;
        loop {
            // The keys are `namespace/name`. `None` keeps the saved version of an object that is invalid or
            // cannot be listed.
            let mut specs: BTreeMap<String, Option<String>> =
                saved.unlisted(&objects).into_keys().map(|name| (name, None)).collect();
            let mut errors = BTreeMap::new();
            for object in objects.all() {
                let name = format!("{}/{}", object.namespace, object.name);
                errors.extend(object.content.as_ref().err().map(|error| (name.clone(), error.0.clone())));
                specs.insert(name, object.content.as_ref().ok().cloned());
            }
            saved.update(specs).await;
            run_rules(&mut running, &ruler, &self.tenant, saved.texts());
            ruler.set_loaded(GroupSource::Objects, objects.error().is_none());
            self.report("PrometheusRule", objects.error(), errors, &mut known);
            objects.changed().await;
            tokio::time::sleep(CHANGE_PAUSE).await;
        }
    }

    /// Gives the dashboards in ConfigMaps to `boards` whenever they change, if the configuration enables that.
    async fn follow_dashboards(self, boards: ProvisionedDashboards) {
        if !self.config.dashboards.enabled {
            return;
        }
        let selection = self.config.dashboards.selection();
        let objects =
            SelectedObjects::start(&self.api, ("v1", "configmaps"), selection, |object| dashboards(&object));
        self.follow("ConfigMap", objects, |objects, errors| {
            let mut found = BTreeMap::new();
            let mut bytes = 0;
            for object in objects.all() {
                for (stem, content) in &object.content {
                    let name = format!("k8s_{}_{}_{stem}", object.namespace, object.name);
                    bytes += content.as_ref().map_or(0, Bytes::len);
                    let error = match content {
                        Ok(content) if bytes <= DASHBOARD_BYTES_MAX => {
                            found.insert(name, content.clone());
                            continue;
                        }
                        Ok(_) => {
                            format!("all dashboards have more than {DASHBOARD_BYTES_MAX} bytes; choose fewer")
                        }
                        Err(InvalidContent(error)) => format!("{stem}.json is no dashboard: {error}"),
                    };
                    errors.insert(format!("{}/{}", object.namespace, object.name), error);
                }
            }
            boards.set(self.tenant.as_str(), found);
        })
        .await;
    }

    /// Calls `apply` after each change, and reports the errors that `apply` records under the objects' names.
    /// Never returns.
    async fn follow<T: PartialEq + Send + Sync + 'static>(
        &self,
        kind: &str,
        mut objects: SelectedObjects<T>,
        mut apply: impl FnMut(&SelectedObjects<T>, &mut BTreeMap<String, String>),
    ) {
        let mut known = BTreeMap::new();
        objects.ready().await;
        loop {
            let mut errors = BTreeMap::new();
            apply(&objects, &mut errors);
            self.report(kind, objects.error(), errors, &mut known);
            objects.changed().await;
            tokio::time::sleep(CHANGE_PAUSE).await;
        }
    }

    /// Shows the errors of `kind` in the metric and the API, and logs the errors that are not `known` yet.
    fn report(
        &self,
        kind: &str,
        list_error: Option<String>,
        mut errors: BTreeMap<String, String>,
        known: &mut BTreeMap<String, String>,
    ) {
        errors.extend(list_error.map(|error| ("all".to_owned(), error)));
        for (object, error) in errors.iter().filter(|(name, error)| known.get(*name) != Some(*error)) {
            tracing::warn!(kind, object, error, "an object of Kubernetes cannot be used");
        }
        self.registry.gauge(&REJECTED, &[kind]).set(errors.len() as f64);
        self.rejected.set(
            &self.tenant,
            kind,
            errors.iter().map(|(name, error)| (name.clone(), scrape::list::shown(error))),
        );
        *known = errors;
    }

    /// Gives `provisioned` the dashboards in ConfigMaps from now on, if the configuration enables that.
    pub fn provision_dashboards(&self, provisioned: ProvisionedDashboards) {
        let objects = self.clone();
        base::task::spawn_restarting("kubernetes_dashboards", move || {
            objects.clone().follow_dashboards(provisioned.clone())
        });
    }

    /// Gives the tenant's Alertmanager the AlertmanagerConfig objects from now on, if the configuration enables that.
    ///
    /// # Errors
    /// An invalid `matcher_strategy`.
    pub fn provision_routes(&self, service: &AlertmanagerService) -> Result<()> {
        let settings = &self.config.alertmanager_configs;
        if settings.enabled {
            let strategy = MatcherStrategy::parse(&settings.matcher_strategy)
                .context("trefoil.kubernetes.alertmanager_configs.matcher_strategy")?;
            let objects = self.clone();
            let alertmanager = service.start_with_fragments(&self.tenant);
            base::task::spawn_restarting("kubernetes_routes", move || {
                objects.clone().follow_routes(alertmanager.clone(), strategy.clone())
            });
        }
        Ok(())
    }

    /// Applies the AlertmanagerConfig objects after each change, and also periodically, to pick up changes to
    /// the Secrets that they refer to. Never returns.
    async fn follow_routes(self, alertmanager: Arc<Alertmanager>, strategy: MatcherStrategy) {
        let settings = &self.config.alertmanager_configs;
        let kind = ("monitoring.coreos.com/v1alpha1", "alertmanagerconfigs");
        let mut objects =
            SelectedObjects::start(&self.api, kind, settings.selection(), |object| object["spec"].clone());
        let refresh = settings.secret_refresh_interval.duration().max(CHANGE_PAUSE);
        let mut references = References::new(refresh);
        let mut known = BTreeMap::new();
        let mut saved = SavedObjects::open(self.data_directory.join(ROUTES_FILE)).await;
        saved.wait_for_lists(&mut objects).await;
        // A failed listing does not mean that there are no objects, so notifications keep waiting for them.
        while saved.texts().is_empty() && objects.error().is_some() && objects.all().is_empty() {
            self.report("AlertmanagerConfig", objects.error(), BTreeMap::new(), &mut known);
            objects.changed().await;
        }
        // Only the first iteration passes the texts saved by the previous run to `set_routes`.
        let mut earlier = saved.texts().clone();
        loop {
            let mut texts: BTreeMap<String, base::Result<String>> =
                saved.unlisted(&objects).into_iter().map(|(name, text)| (name, Ok(text))).collect();
            let all = objects.all();
            references.refresh(&self.api, &all).await;
            for object in &all {
                let text =
                    alertmanager_config(object, &references, &strategy).map(|config| config.to_string());
                texts.insert(format!("{}/{}", object.namespace, object.name), text);
            }
            let mut valid: BTreeMap<String, Option<String>> =
                texts.iter().map(|(name, text)| (name.clone(), text.as_ref().ok().cloned())).collect();
            let alertmanager = alertmanager.clone();
            let restored = std::mem::take(&mut earlier);
            let errors = base::task::run_blocking(move || set_routes(&alertmanager, texts, restored)).await;
            // An object that the Alertmanager rejected must not replace its saved version.
            valid.extend(errors.keys().map(|name| (name.clone(), None)));
            saved.update(valid).await;
            self.report("AlertmanagerConfig", objects.error(), errors, &mut known);
            let pause = if known.is_empty() { refresh } else { refresh.min(RETRY_PAUSE) };
            if tokio::time::timeout(pause, objects.changed()).await.is_ok() {
                tokio::time::sleep(CHANGE_PAUSE).await;
            }
        }
    }
}

/// Lets `ruler` evaluate exactly the PrometheusRules with these `specs`.
fn run_rules(running: &mut ObjectRules, ruler: &Ruler, tenant: &Tenant, specs: &BTreeMap<String, String>) {
    let mut parsed = Vec::new();
    for (name, spec) in specs {
        let spec = serde_json::from_str::<Value>(spec).ok();
        parsed.push((name.clone(), spec.and_then(|spec| rules::operator::parse(&spec).ok())));
    }
    running.apply(
        ruler,
        tenant,
        parsed.iter().map(|(name, groups)| (name.clone(), groups.as_deref())).collect(),
    );
}

/// Applies `texts` to the Alertmanager, and returns the errors by object name. The texts `restored` from the
/// previous run are applied first, so that they remain as the last valid versions of objects that are now
/// invalid.
fn set_routes(
    alertmanager: &Alertmanager,
    texts: BTreeMap<String, base::Result<String>>,
    mut restored: BTreeMap<String, String>,
) -> BTreeMap<String, String> {
    if !restored.is_empty() {
        let mut first = Vec::new();
        for (name, text) in &texts {
            if let Some(text) = restored.remove(name).or_else(|| text.as_ref().ok().cloned()) {
                first.push((name.clone(), Ok(text)));
            }
        }
        alertmanager.set_fragments(first);
    }
    alertmanager.set_fragments(texts.into_iter().collect())
}

/// Returns the dashboards in a ConfigMap's `STEM.json` entries, as pairs of stem and compact JSON.
fn dashboards(object: &Value) -> Vec<(String, Result<Bytes, InvalidContent>)> {
    let folder = dashboard_folder(&object["metadata"]["annotations"]);
    let dashboard = |(key, text): (&String, &Value)| {
        let stem = key.strip_suffix(".json")?;
        let text = text.as_str()?;
        let content = serde_json::from_str::<serde_json::Map<String, Value>>(text)
            .map_err(|error| InvalidContent(error.to_string()));
        let content = content.map(|content| Value::Object(content).to_string().into_bytes());
        Some((stem.to_owned(), content.map(|content| in_folder(content, folder).into())))
    };
    object["data"].as_object().into_iter().flatten().filter_map(dashboard).collect()
}

/// Returns the dashboard folder from a ConfigMap's annotations for Grafana's sidecar, or an empty string if
/// there is none.
///
/// The annotation holds the directory that the sidecar would write to. For example, `/tmp/dashboards/a/b` and
/// `a/b` both give `a/b`, and `/var/dashboards/a/b` gives `b`.
fn dashboard_folder(annotations: &Value) -> &str {
    let named = ["grafana_folder", "k8s-sidecar-target-directory"].map(|name| annotations[name].as_str());
    let directory = Path::new(named.into_iter().flatten().next().unwrap_or_default().trim_end_matches('/'));
    let folder = match directory.strip_prefix("/tmp/dashboards") {
        Ok(below_default) => below_default.as_os_str(),
        // The base directory is a setting of the sidecar, which is not known here.
        Err(_) if directory.is_absolute() => directory.file_name().unwrap_or_default(),
        Err(_) => directory.as_os_str(),
    };
    folder.to_str().unwrap_or_default()
}
