//! Lists the instances of all services with their nodes and zones, and finds the service behind the name of an upstream.

use crate::context::Context;
use crate::instances::{NODE, POD, ZONE, node, process};
use crate::inventory::{Inventory, Scope};
use base::Result;
use diagnosis::observations::{Instance, Name, Observations};
use hashbrown::{HashMap, HashSet};
use model::service::first_value;
use model::{LabelsRef, MatchOp, Matcher, Signal, StreamStats};
use std::collections::BTreeMap;

const INSTANCES_MAX: usize = 10_000;
/// Bytes of an instance without series, in the directory and in the observations.
const INSTANCE_BYTES: usize = 600;
/// Metrics with one series for each process, pod or node.
const PROCESS_METRICS: &str = "up|target_info";
const POD_METRIC: &str = "kube_pod_info";
const NODE_METRIC: &str = "kube_node_labels";

#[derive(Default)]
pub struct Directory {
    /// By service and instance.
    instances: BTreeMap<(Name, Name), Instance>,
    is_truncated: bool,
    /// The services with lines, spans or requests.
    services: HashSet<Name>,
    /// The service at each pod IP address and each scrape address; `None` if several services share the
    /// address.
    addresses: HashMap<String, Option<Name>>,
}

/// Sets `name` unless it is known already.
fn fill(name: &mut Name, value: Option<&str>) {
    if let Some(value) = value.filter(|_| name.is_empty()) {
        *name = value.into();
    }
}

impl Directory {
    /// Builds the directory from stream labels. `observations` must already hold the logs, spans and
    /// requests.
    pub async fn read(
        context: &Context<'_>,
        inventory: &Inventory,
        observations: &Observations,
    ) -> Result<Self> {
        let names = Matcher::new(
            "__name__",
            MatchOp::Regex,
            &format!("{PROCESS_METRICS}|{POD_METRIC}|{NODE_METRIC}"),
        )?;
        let series = context.streams(Signal::Sample, vec![names]).await;
        let series = context.optional("The instances in metrics", series)?.unwrap_or_default();
        let logging = observations.logs.iter().map(|one| &one.service);
        let counted = observations.aggregates.iter().flat_map(|all| &all.requests).map(|one| &one.service);
        let mut directory = Self { services: logging.chain(counted).cloned().collect(), ..Self::default() };
        let scope = inventory.scope.clone();
        let lines = inventory.lines.clone();
        let spans = inventory.spans.clone();
        let job = move || {
            for stats in spans.iter().flat_map(|spans| spans.iter()) {
                directory.services.extend(scope.service_of(stats.stream.labels.as_ref()).map(Name::from));
            }
            for stats in spans.iter().flat_map(|spans| spans.iter()).chain(lines.iter()) {
                let labels = stats.stream.labels.as_ref();
                directory.add(scope.service_of(labels), labels);
            }
            directory.add_series(&scope, &series);
            directory
        };
        let directory = context.reader.pool.run(job).await?;
        if directory.is_truncated {
            context.note(format!("Only {INSTANCES_MAX} instances were compared by their node and zone."));
        }
        let held = context.hold(directory.instances.len() * INSTANCE_BYTES);
        Ok(context.optional("Instances", held.map(|()| directory))?.unwrap_or_default())
    }

    fn add(&mut self, service: Option<&str>, labels: LabelsRef<'_>) {
        let Some((service, name)) = service.zip(process(labels)) else { return };
        let key = (Name::from(service), Name::from(name));
        if self.instances.len() >= INSTANCES_MAX && !self.instances.contains_key(&key) {
            self.is_truncated = true;
            return;
        }
        if let Some(address) = first_value(labels, &["instance"]) {
            self.add_address(address, &key.0);
        }
        let new = Instance { service: key.0.clone(), name: key.1.clone(), ..Instance::default() };
        let location = self.instances.entry(key).or_insert(new);
        fill(&mut location.node, node(labels));
        fill(&mut location.zone, first_value(labels, &ZONE));
    }

    /// Records that `service` is at `address`. An address that another service also uses becomes `None`, and
    /// stays so.
    fn add_address(&mut self, address: &str, service: &Name) {
        let known = self.addresses.entry_ref(address).or_insert_with(|| Some(service.clone()));
        known.take_if(|known| known != service);
    }

    /// Adds the processes that appear only in metrics, and the nodes, zones and pod addresses from the
    /// Kubernetes metrics.
    fn add_series(&mut self, scope: &Scope, series: &[StreamStats]) {
        let mut pods = HashMap::new();
        let mut zones = HashMap::new();
        for labels in series.iter().map(|stats| stats.stream.labels.as_ref()) {
            match labels.get("__name__") {
                Some(POD_METRIC) => pods.extend(first_value(labels, &POD).map(|pod| (pod, labels))),
                Some(NODE_METRIC) => zones.extend(first_value(labels, &NODE).zip(first_value(labels, &ZONE))),
                _ => {
                    // The job of a pod's metrics is often not the name that its lines and spans have.
                    let known = first_value(labels, &POD).and_then(|pod| scope.known_service_of_pod(pod));
                    let service = scope.service_of_series(labels);
                    let known = known.filter(|_| service.is_some());
                    self.add(
                        known.map(|name| scope.display_name_of_series(labels, name)).or(service),
                        labels,
                    );
                }
            }
        }
        let mut addresses = Vec::new();
        for ((service, name), location) in &mut self.instances {
            if let Some(pod) = pods.get(&**name) {
                fill(&mut location.node, first_value(*pod, &NODE));
                addresses.extend(pod.get("pod_ip").map(|address| (address, service.clone())));
            }
            fill(&mut location.zone, zones.get(&*location.node).copied());
        }
        addresses.iter().for_each(|(address, service)| self.add_address(address, service));
    }

    /// The instances with their node and zone, and without data.
    pub fn instances(&self) -> Vec<Instance> {
        self.instances.values().cloned().collect()
    }

    /// Resolves a proxy's `upstream` to a known service. It may be an address, Istio's
    /// `outbound|80||cart.shop.svc.cluster.local`, Traefik's `cart@docker`, or ingress-nginx's
    /// `shop-cart-80`. If several services share the name, the one in the same location as `client` is
    /// chosen.
    pub fn service_behind(&self, upstream: &str, client: &str) -> Option<Name> {
        let address = upstream.rsplit('|').next()?.rsplit("://").next()?.split(['/', '@']).next()?;
        let host = address.split(':').next()?;
        if let Some(service) = self.addresses.get(address).or_else(|| self.addresses.get(host)) {
            return service.clone().filter(|service| self.services.contains(service));
        }
        // The location suffix of the client's display name, from " (" onwards. It is empty for a plain name.
        let place = client.find(" (").map_or("", |start| &client[start..]);
        let find = |name: &str| {
            self.services.get(name).or_else(|| self.services.get(&*format!("{name}{place}"))).cloned()
        };
        if let Some((first, rest)) = host.split_once('.') {
            // `api.example.com` is not the service `api`.
            return find(host)
                .or_else(|| find(first).filter(|_| !rest.contains('.') || rest.contains(".svc")));
        }
        // ingress-nginx writes `NAMESPACE-SERVICE-PORT`, and all three parts may contain dashes. Every run of
        // consecutive words is therefore tried, longest first. Within each length, the run that begins with
        // the first word is tried last. For `shop-cart-80`, the order is `cart-80`, `shop-cart`, `cart`,
        // `80`, `shop`.
        let words: Vec<&str> = host.split(['-', '_']).take(8).collect();
        let lengths = (1..words.len()).rev();
        let mut parts =
            lengths.flat_map(|length| words.windows(length).skip(1).chain(words.windows(length).take(1)));
        find(host).or_else(|| parts.find_map(|part| find(&part.join("-"))))
    }
}
