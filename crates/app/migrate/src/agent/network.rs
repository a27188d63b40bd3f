//! Models the components of another collector as a graph, and writes the equivalent agent settings.
//!
//! The translators add components and connect them. `Network::write` then reduces the graph to the routes
//! that lead to a server, and writes the clients, the sources and the processors, in this order.
//!
//! The default route, from all sources of a signal to all its servers, needs no explicit settings. Other
//! routes are written out with `processors` and `send_to`.

mod routes;

use super::translation::{Endpoint, NAMED_CLIENT, Translation, push};
use crate::effect::{KeyEffect, not_needed, used_as};
use indexmap::IndexMap;
use model::{PerSignal, Signal};
use routes::Routes;
use serde_json::{Map, Value, json};
use std::collections::{BTreeMap, BTreeSet};

/// Components by their names.
#[derive(Default)]
pub struct Network {
    parts: IndexMap<String, Part>,
    /// The `limits_config` settings that components translate to.
    pub limits: Map<String, Value>,
}

/// A component.
pub struct Part {
    kind: Kind,
    /// Names of the components that get its data.
    next: PerSignal<Vec<String>>,
}

/// Kind of a component.
#[derive(Clone, Debug)]
pub enum Kind {
    /// Collects logs with these `scrape_configs` entries.
    Lines(Vec<Value>),
    /// Collects samples with these `prometheus.scrape_configs` entries.
    Samples(Vec<Value>),
    /// Collects samples from the targets of one kind of Prometheus Operator resource.
    Monitors {
        /// Key of the kind in `prometheus_operator`.
        key: &'static str,
        /// The settings for this kind.
        section: Value,
        /// Further keys of `prometheus_operator`.
        common: Map<String, Value>,
    },
    /// Collects metrics with a section of the agent, such as `host_metrics`. The fields are the section's key and settings.
    Exporter(&'static str, Value),
    /// Receives data in OTLP, or spans of Jaeger and Zipkin.
    Receiver {
        /// `otlp`, `zipkin`, `jaeger` or `kafka`.
        protocol: &'static str,
        /// A list with the keys of each port, or the keys of `kafka_consumer`.
        settings: Value,
    },
    /// An entry of the agent's `sources`: its type and settings.
    Source(&'static str, Value),
    /// A processor of the agent: its type and settings.
    Step(&'static str, Value),
    /// Sends data to these servers.
    Server(Vec<Endpoint>),
    /// Passes everything on.
    Link,
    /// Accepts data, but needs no counterpart in the agent.
    End,
}

impl Kind {
    /// Whether the component is a data source.
    fn is_source(&self) -> bool {
        matches!(
            self,
            Self::Lines(_)
                | Self::Samples(_)
                | Self::Monitors { .. }
                | Self::Exporter(..)
                | Self::Receiver { .. }
                | Self::Source(..)
        )
    }

    /// Signals that a source has.
    fn signals(&self) -> &'static [Signal] {
        match self {
            Self::Lines(_) => &[Signal::Line],
            Self::Samples(_) | Self::Monitors { .. } | Self::Exporter(..) => &[Signal::Sample],
            _ => &Signal::ALL,
        }
    }
}

impl Network {
    /// Adds a component that sends its data to the components `next`.
    pub fn add(&mut self, name: impl Into<String>, kind: Kind, next: PerSignal<Vec<String>>) {
        self.parts.insert(name.into(), Part { kind, next });
    }

    /// Whether any component's kind satisfies `is_such`.
    pub fn has(&self, is_such: impl Fn(&Kind) -> bool) -> bool {
        self.parts.values().any(|part| is_such(&part.kind))
    }

    /// Routes `signal` from the component `from` to the component `to`.
    pub fn connect(&mut self, from: &str, signal: Signal, to: &str) {
        if let Some(part) = self.parts.get_mut(from)
            && !part.next[signal].iter().any(|name| name == to)
        {
            part.next[signal].push(to.to_owned());
        }
    }

    /// Writes the agent's settings into `translation`, and updates the effects of components whose effect depends on other components.
    pub fn write(mut self, translation: &mut Translation) {
        let routes = Routes::new(&mut self.parts);
        let mut writer = Writer { routes, parts: &self.parts, translation, clients: BTreeMap::new() };
        writer.write_clients();
        for (name, part) in &self.parts {
            writer.write_source(name, part);
        }
        writer.write_processors();
        for (name, part) in &self.parts {
            if let Kind::Step(kind, settings) = &part.kind {
                translation.steps.push(json!({"name": short(name), "type": kind, "settings": settings}));
            }
        }
        translation.add_group();
        if !self.limits.is_empty() {
            translation.settings.insert("limits_config".to_owned(), self.limits.into());
        }
    }
}

/// The key that marks a job whose targets are sharded among collectors. The agent has a list of such jobs instead.
pub const DIVIDED: &str = "is divided";

/// Writes the keys of the agent.
struct Writer<'n> {
    parts: &'n IndexMap<String, Part>,
    routes: Routes,
    translation: &'n mut Translation,
    /// The indexes of the clients that send to a server, keyed by server name and signal.
    clients: BTreeMap<(String, Signal), Vec<usize>>,
}

impl Writer<'_> {
    /// Adds the clients of all servers that receive data.
    fn write_clients(&mut self) {
        let has_sources = self.parts.values().any(|part| part.kind.is_source());
        let mut components = Vec::new();
        for (name, part) in self.parts {
            let Kind::Server(endpoints) = &part.kind else { continue };
            let is_sent = |signal: &Signal| !has_sources || self.routes.is_reached(name, *signal);
            let signals: Vec<Signal> = Signal::ALL.into_iter().filter(is_sent).collect();
            for (at, endpoint) in endpoints.iter().enumerate() {
                let component = if at == 0 { name.clone() } else { format!("{name} {}", at + 1) };
                for signal in signals.iter().filter(|signal| endpoint.signals.contains(signal)) {
                    let client = self.translation.send(*signal, endpoint);
                    self.clients.entry((name.clone(), *signal)).or_default().push(client);
                    if endpoint.key != NAMED_CLIENT {
                        components.push((client, signal.name(), format!("{component} {}", signal.name())));
                    }
                }
            }
        }
        self.translation.name_clients();
        // Record the component for each signal. A client's name depends on its URL and position, which an edit can change while data waits
        // in the disk buffer.
        for (client, signal, component) in components {
            self.translation.settings["clients"][client]["components"][signal] = component.into();
        }
    }

    fn write_source(&mut self, name: &str, part: &Part) {
        match &part.kind {
            Kind::Lines(jobs) => {
                let (stages, next) = self.routes.fused(self.parts, name);
                let to = self.send_to(&PerSignal { logs: next, ..PerSignal::default() }, part.kind.signals());
                let has_several = jobs.len() > 1;
                for (at, job) in jobs.iter().enumerate() {
                    let mut job = job.clone();
                    let own =
                        job.get("pipeline_stages").and_then(Value::as_array).cloned().unwrap_or_default();
                    job["pipeline_stages"] = own.into_iter().chain(stages.iter().cloned()).collect();
                    if let Some(to) = &to {
                        job["send_to"] = to["logs"].clone();
                    }
                    let name = job.get("job_name").and_then(Value::as_str).unwrap_or(name);
                    let name = if has_several { format!("{name}.{}", at + 1) } else { name.to_owned() };
                    self.translation.add_job(&name, job);
                }
            }
            Kind::Samples(jobs) => {
                let to = self.send_to(&self.routes.next[name].clone(), part.kind.signals());
                for job in jobs {
                    let job = self.translation.add_metrics_job(job.clone());
                    if let Some(to) = &to {
                        self.translation.settings["prometheus"]["send_to"][job] = to["metrics"].clone();
                    }
                }
            }
            Kind::Monitors { key, section, common } => {
                let mut section = section.clone();
                if let Some(to) = self.send_to(&self.routes.next[name].clone(), part.kind.signals()) {
                    section["send_to"] = to["metrics"].clone();
                }
                self.translation.add_monitors(key, section, common);
            }
            Kind::Exporter(key, settings) => {
                let mut settings = settings.clone();
                if *key == "statsd" {
                    // The route has no clients for logs, because Alloy does not pass on the events of DogStatsD.
                    settings["send_to"] = self.named(&self.routes.next[name].clone());
                } else if let Some(to) = self.send_to(&self.routes.next[name].clone(), part.kind.signals()) {
                    settings["send_to"] = to["metrics"].clone();
                }
                self.translation.add_section(key, &format!("{key}_jobs"), settings);
            }
            Kind::Receiver { protocol: super::kafka::PROTOCOL, settings } => {
                self.write_consumer(name, settings);
            }
            Kind::Receiver { protocol, settings } => self.write_ports(name, protocol, settings),
            Kind::Source(kind, settings) => {
                let to = self.named(&self.routes.next[name].clone());
                let source = json!({"name": short(name), "type": kind, "settings": settings, "send_to": to});
                push(&mut self.translation.settings, "sources", source);
            }
            _ => {}
        }
    }

    fn write_ports(&mut self, name: &str, protocol: &str, settings: &Value) {
        let next = self.routes.next[name].clone();
        let signals: &[Signal] = if protocol == "otlp" { &Signal::ALL } else { &[Signal::Span] };
        // Without an explicit route, logs would be converted to Loki log lines and lose their resource, scope and value types.
        let to = if next.logs.is_empty() { self.send_to(&next, signals) } else { Some(self.named(&next)) };
        let to = to.map(|to| ("send_to".to_owned(), to));
        // A signal that is connected but reaches no server, as in a pipeline that ends in the exporter
        // `debug`, is accepted and discarded.
        let is_discarded =
            |signal: &&Signal| next[**signal].is_empty() && !self.parts[name].next[**signal].is_empty();
        let discarded: Vec<&str> = signals.iter().filter(is_discarded).map(|signal| signal.name()).collect();
        for mut port in settings.as_array().into_iter().flatten().filter_map(Value::as_object).cloned() {
            port.extend(to.clone());
            port.extend((!discarded.is_empty()).then(|| ("discarded_signals".to_owned(), json!(discarded))));
            super::ports::open(self.translation, short(name), port);
        }
    }

    /// Adds a Kafka receiver for the topics of the signals that reach a server.
    fn write_consumer(&mut self, name: &str, settings: &Value) {
        let next = self.routes.next[name].clone();
        let mut consumer = settings.clone();
        let (used, unused): (Vec<_>, Vec<_>) =
            Signal::ALL.into_iter().partition(|signal| !next[*signal].is_empty());
        if used.is_empty() {
            return self.translation.change(name, not_needed("its data reach no server"));
        }
        if let Some(consumer) = consumer.as_object_mut() {
            unused.iter().for_each(|signal| _ = consumer.remove(signal.name()));
        }
        // `send_to` is written even for the default route, so that logs stay in OTLP.
        let section = json!({"name": short(name), "kafka_consumer": consumer, "send_to": self.named(&next)});
        push(&mut self.translation.settings, "receivers", section);
    }

    /// Returns the `send_to` value for these routes, or `None` for the default route to all servers.
    fn send_to(&mut self, next: &PerSignal<Vec<String>>, signals: &[Signal]) -> Option<Value> {
        let is_usual = |signal: &Signal| {
            let clients: BTreeSet<usize> = next[*signal]
                .iter()
                .filter_map(|name| self.clients.get(&(name.clone(), *signal)))
                .flatten()
                .copied()
                .collect();
            let has_steps = next[*signal].iter().any(|name| matches!(self.parts[name].kind, Kind::Step(..)));
            !has_steps && clients == self.translation.clients_for(*signal)
        };
        if signals.iter().all(is_usual) {
            return None;
        }
        Some(self.named(next))
    }

    /// Names of clients and processors for `send_to`.
    fn named(&mut self, next: &PerSignal<Vec<String>>) -> Value {
        let mut named = Map::new();
        for signal in Signal::ALL {
            let mut names: Vec<Value> = Vec::new();
            for name in &next[signal] {
                match self.clients.get(&(name.clone(), signal)) {
                    Some(clients) => {
                        for client in clients.clone() {
                            names.push(self.translation.client_name(client, name).into());
                        }
                    }
                    None if matches!(self.parts[name].kind, Kind::Step(..)) => {
                        names.push(short(name).into());
                    }
                    // The component is a server that does not accept this signal.
                    None => {}
                }
            }
            names.dedup();
            named.insert(signal.name().to_owned(), names.into());
        }
        named.into()
    }

    /// Writes the steps that can be reached from a source as `processors`, in the order in which they were
    /// added to the network.
    fn write_processors(&mut self) {
        let mut wanted: Vec<String> = self.routes.entered.iter().cloned().collect();
        let mut written = BTreeSet::new();
        let mut processors: Vec<(usize, Value)> = Vec::new();
        while let Some(name) = wanted.pop() {
            let Some((at, _, part)) = self.parts.get_full(&name) else { continue };
            let Kind::Step(kind, settings) = &part.kind else { continue };
            if !written.insert(name.clone()) {
                continue;
            }
            let next = self.routes.next[&name].clone();
            wanted.extend(next.values().into_iter().flatten().cloned());
            let mut to = self.named(&next);
            if let Some(to) = to.as_object_mut() {
                to.retain(|_, names| names != &json!([]));
            }
            let mut processor = json!({"name": short(&name), "type": kind, "send_to": to});
            if !crate::tree::is_empty(settings) {
                processor["settings"] = settings.clone();
            }
            processors.push((at, processor));
        }
        processors.sort_by_key(|(at, _)| *at);
        if !processors.is_empty() {
            let processors: Vec<Value> = processors.into_iter().map(|(_, processor)| processor).collect();
            self.translation.settings.insert("processors".to_owned(), processors.into());
        }
    }
}

/// Strips the section prefix from a component name. The Collector needs that prefix to tell a receiver from an exporter.
fn short(name: &str) -> &str {
    name.strip_prefix("processors.").or(name.strip_prefix("receivers.")).unwrap_or(name)
}

/// The effect reported for a component that the agent does not have.
pub fn missing(what: &str) -> KeyEffect {
    KeyEffect::Refused(
        format!("the agent has no such {what}, and would not do what the file says; remove it").into(),
    )
}

/// The effect of components that only batch or queue data.
pub const BUFFER: KeyEffect = not_needed("the disk buffer queues the data");
/// The effect of components that write to the log of the collector.
pub const LOCAL: KeyEffect = not_needed("it sends nothing to a server");
/// The effect of a step.
pub const STEP: KeyEffect = used_as("processors");
/// The effect of a step that receives no data.
pub const UNUSED: KeyEffect = not_needed("no data get there");

#[cfg(test)]
mod tests;
