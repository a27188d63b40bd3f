//! Converts stored spans into the compact spans that a diagnosis works on.
//!
//! During the scan, `add_span` decodes each kept span, `describe` derives its peer and attributes, and
//! `add_exception` counts its exception. `Collector::finish` then does the work that needs all spans: it
//! joins each consumer's trace to its producer's, removes duplicates, separates Zipkin's shared span ids and
//! names the databases.

use crate::context::{Context, Sink, too_many};
use crate::examples::Examples;
use crate::expression::Expression;
use crate::grid;
use crate::instances;
use crate::inventory::{Inventory, Scope};
use crate::logs::{message_of_exception, without_values};
use base::{Lease, Result};
use diagnosis::observations::{Grid, Level, Message, Name, PeerKind, Source, Span, SpanKind, Weight};
use diagnosis::report::{Language, Query};
use error_groups::Occurrences;
use exceptions::Exception;
use hashbrown::{HashMap, HashSet};
use model::attribute::{TextType, Value};
use model::labels::GoQuoted;
use model::semconv::{self, Names};
use model::service;
use model::span::{STATUS_ERROR, STATUS_UNSET, SpanHead};
use model::{Labels, LabelsRef, RowRef, Run, SpanWeights};
use peer::Database;
use peer::address::with_port;
use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::Arc;

/// Estimated bytes of a span with a few attributes, including the spare capacity of its list.
pub const SPAN_BYTES: u64 = 400;
/// Estimated memory overhead of a string, in bytes.
const TEXT_BYTES: usize = 48;
const ATTRIBUTES_MAX: usize = 12;
/// Maximum length of an attribute value that is kept. Longer values are statements, URLs and the like, which
/// are too specific to characterize a group of requests.
const VALUE_BYTES_MAX: usize = 64;
const NAME_BYTES_MAX: usize = 200;
/// Maximum number of exception groups. Further exceptions only set the error text of their spans.
const EXCEPTIONS_MAX: usize = 2_000;
/// Maximum number of links that are followed from a consumer to its producer, since links may form a cycle.
const LINKS_MAX: usize = 8;
/// Minimum duration of a database call whose statement is kept. No finding quotes the statement of a quicker
/// call.
const STATEMENT_NS_MIN: i64 = 10 * base::unit::MS_NS;

/// Attributes of resources that tell instances apart.
const SOURCE_ATTRIBUTES: [&str; 5] =
    ["cloud.availability_zone", "cloud.region", "k8s.node.name", "k8s.cluster.name", "host.name"];
/// Attributes that describe the connection or a single request, and so cannot explain a failure.
static IGNORED: Expression = Expression::new(
    r"^(?:thread|net|network|client|code|otel|zipkin|url)\.|^http\.(?:url|target|scheme)|^db\.(?:statement|query)|^messaging\.message|status|error|response",
);
/// Maximum number of attribute sets whose description is cached.
const DESCRIPTIONS_MAX: usize = 1_024;

/// The parts of a span that follow from its kind and its attributes, which many spans share.
#[derive(Clone)]
struct Description {
    http_status: Option<u16>,
    peer: Option<(PeerKind, Name)>,
    attributes: Arc<[(Name, Name)]>,
}

pub struct Collector {
    grid: Grid,
    scope: Arc<Scope>,
    spans: Vec<Span>,
    spans_max: usize,
    /// One in this many traces is kept.
    thinning: u64,
    weights: SpanWeights,
    /// The source of each stream; `None` for streams outside the scope.
    sources: HashMap<Labels, Option<Arc<Source>>>,
    /// Interned strings.
    names: HashSet<Name>,
    /// Cached by span kind and a hash of the attributes.
    descriptions: HashMap<(SpanKind, u64), Description>,
    /// The called databases, each with a temporary name that spans use until all databases are known.
    databases: BTreeMap<Database, Name>,
    /// See [`CollectedSpans::call_conditions`]. Database conditions are added at the end.
    host_conditions: BTreeMap<Name, String>,
    occurrences: Occurrences,
    /// By service and fingerprint.
    exceptions: BTreeMap<(Name, u64), (Message, Examples)>,
    /// Maps each trace that starts with a consumer span to the trace that sent the message.
    senders: HashMap<u128, u128>,
    /// Bytes that are not yet counted in `memory`.
    new_bytes: usize,
    memory: Lease,
}

#[derive(Default)]
pub struct CollectedSpans {
    pub spans: Vec<Span>,
    pub exceptions: Vec<Message>,
    /// See [`diagnosis::Observations::call_conditions`].
    pub call_conditions: BTreeMap<Name, String>,
}

impl Sink for Collector {
    fn add(&mut self, _tenant: usize, run: &Run) -> Result<()> {
        let scope = &self.scope;
        let labels = &run.stream.labels;
        let source = self.sources.entry(labels.clone()).or_insert_with(|| source(scope, labels.as_ref()));
        let Some(source) = source.clone() else { return Ok(()) };
        for row in run.rows.rows() {
            let is_read =
                model::span::trace_id_of(row.body).is_some_and(|id| mixed(id).is_multiple_of(self.thinning));
            if is_read && let Some(head) = SpanHead::read(row.body) {
                let weight = self.weights.of_row(labels.as_ref(), &head, row.metadata);
                if weight > 0.0 {
                    self.add_span(&source, &row, Weight(weight));
                }
            }
            if self.spans.len() > self.spans_max {
                return Err(too_many(self.spans_max, "spans"));
            }
        }
        self.memory.grow(std::mem::take(&mut self.new_bytes) as u64)
    }
}

/// Hashes a trace id, so that sampling is uniform even if the ids are sequential.
pub fn mixed(id: model::span::TraceId) -> u64 {
    model::stream::fingerprint(&id)
}

/// Gives a new id to each server span that shares its id with a client span, as Zipkin tracers do. The server
/// span becomes the child of the client span. It also adopts the children of the shared id, except those of
/// the calling service.
fn separate_shared_ids(spans: &mut [Span]) {
    let clients = spans.iter().enumerate().filter(|(_, span)| span.kind == SpanKind::Client);
    let clients: HashMap<(u128, u64), usize> =
        clients.map(|(at, span)| ((span.trace_id, span.span_id), at)).collect();
    let servers = spans.iter().enumerate().filter(|(_, span)| span.kind == SpanKind::Server);
    let pairs: Vec<(usize, usize)> =
        servers.filter_map(|(at, span)| Some((*clients.get(&(span.trace_id, span.span_id))?, at))).collect();
    let mut by_shared_id = HashMap::new();
    for &(client, server) in &pairs {
        let span = &mut spans[server];
        by_shared_id.insert((span.trace_id, span.span_id), (client, server));
        // The start time is part of the new id, because a proxy's retries make several server spans share one
        // id.
        span.span_id =
            model::stream::fingerprint(&[span.span_id.to_be_bytes(), span.start_ns.to_be_bytes()].concat());
    }
    for at in 0..spans.len() {
        let Some(&(client, server)) = by_shared_id.get(&(spans[at].trace_id, spans[at].parent_id)) else {
            continue;
        };
        let is_in_service_of = |other: usize| spans[other].source.service == spans[at].source.service;
        if is_in_service_of(server) || !is_in_service_of(client) {
            spans[at].parent_id = spans[server].span_id;
        }
    }
    for (client, server) in pairs {
        spans[server].parent_id = spans[client].span_id;
    }
}

/// Gives the called databases their final names, and returns the conditions for the calls of each.
fn name_databases(
    scope: &Scope,
    databases: &BTreeMap<Database, Name>,
    spans: &mut [Span],
) -> BTreeMap<Name, String> {
    let calls = spans.iter().filter(|span| matches!(span.peer, Some((PeerKind::Database, _))));
    let callers = calls.map(|span| &*span.source.service).collect();
    let names = scope.name_databases(databases.keys().cloned().collect(), &callers);
    let plain_names =
        HashMap::<_, _>::from_iter(databases.iter().map(|(database, key)| (key, names.name(database))));
    let mut known = HashMap::new();
    let mut conditions = BTreeMap::new();
    for span in spans {
        let Some((PeerKind::Database, key)) = &mut span.peer else { continue };
        let Some(plain) = plain_names.get(&*key) else { continue };
        key.clone_from(known.entry((*plain, span.source.service.clone())).or_insert_with(|| {
            let name = Name::from(scope.display_name_near(plain, &span.source.service));
            conditions.entry(name.clone()).or_insert_with(|| names.calls_to(plain).unwrap_or_default());
            name
        }));
    }
    conditions
}

fn source(scope: &Scope, labels: LabelsRef<'_>) -> Option<Arc<Source>> {
    let attribute = |name: &&str| Some((Name::from(*name), service::first_value(labels, &[name])?.into()));
    Some(Arc::new(Source {
        service: scope.service_of(labels)?.into(),
        instance: instances::instance(labels).unwrap_or_default().into(),
        version: service::first_value(labels, &["service_version"]).unwrap_or_default().into(),
        attributes: SOURCE_ATTRIBUTES.iter().filter_map(attribute).collect(),
    }))
}

impl Collector {
    pub fn new(
        context: &Context<'_>,
        inventory: &Inventory,
        spans_max: usize,
        thinning: u64,
    ) -> Result<Self> {
        Ok(Self {
            grid: context.grid,
            scope: inventory.scope.clone(),
            spans: Vec::new(),
            spans_max,
            thinning,
            weights: context.reader.limits.span_weights(),
            sources: HashMap::new(),
            names: HashSet::new(),
            descriptions: HashMap::new(),
            databases: BTreeMap::new(),
            host_conditions: BTreeMap::new(),
            occurrences: Occurrences::default(),
            exceptions: BTreeMap::new(),
            senders: HashMap::new(),
            new_bytes: 0,
            memory: context.lease()?,
        })
    }

    pub fn services(&self) -> impl Iterator<Item = Name> {
        self.sources.values().flatten().map(|source| source.service.clone())
    }

    pub fn span_count(&self) -> usize {
        self.spans.len()
    }

    /// Returns the spans without duplicates, in an order that does not depend on the store.
    pub async fn finish(self, context: &Context<'_>) -> Result<CollectedSpans> {
        let Self { mut spans, exceptions, senders, databases, mut host_conditions, scope, memory, .. } = self;
        context.keep(memory);
        if exceptions.len() >= EXCEPTIONS_MAX {
            context.note("Spans have so many different exceptions that some are missing.".to_owned());
        }
        let job = move || {
            // Moves each consumer's spans into the trace that began the chain of messages.
            for span in spans.iter_mut().filter(|_| !senders.is_empty()) {
                let chain = std::iter::successors(Some(span.trace_id), |id| senders.get(id).copied());
                span.trace_id = chain.take(LINKS_MAX + 1).last().unwrap_or(span.trace_id);
            }
            // The kind is part of the key, because Zipkin tracers give both sides of a call the same id.
            let key = |span: &Span| (span.start_ns, span.trace_id, span.span_id, span.kind as u8);
            spans.sort_unstable_by_key(|span| (key(span), std::cmp::Reverse(span.duration_ns)));
            spans.dedup_by_key(|span| key(span));
            separate_shared_ids(&mut spans);
            host_conditions.extend(name_databases(&scope, &databases, &mut spans));
            (spans, host_conditions)
        };
        let group = |(message, traces): (Message, Examples)| Message { trace_ids: traces.ids(), ..message };
        let (spans, call_conditions) = context.reader.pool.run(job).await?;
        Ok(CollectedSpans {
            spans,
            exceptions: exceptions.into_values().map(group).collect(),
            call_conditions,
        })
    }

    /// Cuts `text` to `NAME_BYTES_MAX` and interns it.
    fn name(&mut self, text: &str) -> Name {
        let text = &text[..text.floor_char_boundary(NAME_BYTES_MAX)];
        let new = |text: &str| {
            self.new_bytes += text.len() + TEXT_BYTES;
            Name::from(text)
        };
        self.names.get_or_insert_with(text, new).clone()
    }

    fn add_span(&mut self, source: &Arc<Source>, row: &RowRef<'_>, weight: Weight) {
        let Some(stored) = model::span::Span::decode_body(row.ts_ns, row.body) else { return };
        let kind = match stored.kind {
            2 => SpanKind::Server,
            3 => SpanKind::Client,
            4 => SpanKind::Producer,
            5 => SpanKind::Consumer,
            _ => SpanKind::Internal,
        };
        // A consumer span without a parent takes the span of its first link as its parent.
        let link =
            stored.details.links.first().filter(|_| kind == SpanKind::Consumer && stored.parent_id == [0; 8]);
        let trace_id = u128::from_be_bytes(stored.trace_id);
        if let Some(link) = link {
            self.senders.insert(trace_id, u128::from_be_bytes(link.trace_id));
            self.new_bytes += 4 * size_of::<u128>();
        }
        let Description { http_status, peer, attributes } = self.describe(kind, row.metadata);
        let is_server_error = matches!(http_status, Some(500..600));
        let is_failed = stored.status == STATUS_ERROR || (stored.status == STATUS_UNSET && is_server_error);
        let mut error = self.add_exception(source, &stored);
        // Without an exception, the error text is the status message, or else `error.type` unless that only
        // repeats the HTTP status, or else the HTTP status.
        if error.is_none() && is_failed {
            let message = Some(stored.status_message.as_str()).filter(|text| !text.is_empty());
            let kind = Attributes::new(row.metadata).first(&["error.type"]);
            let described =
                message.or(kind.filter(|text| http_status.is_none() || text.parse().ok() != http_status));
            error = described.map(str::to_owned).or_else(|| http_status.map(|code| format!("HTTP {code}")));
        }
        // A timeout (408) or a rate limit (429) is not the caller's mistake.
        let is_wrong_call = kind == SpanKind::Client && !matches!(http_status, Some(408 | 429));
        let is_statement =
            matches!(peer, Some((PeerKind::Database, _))) && stored.duration_ns >= STATEMENT_NS_MIN;
        let statement =
            is_statement.then(|| Attributes::new(row.metadata).first(semconv::DB_QUERY)).flatten();
        let span = Span {
            trace_id,
            span_id: u64::from_be_bytes(stored.span_id),
            parent_id: u64::from_be_bytes(link.map_or(stored.parent_id, |link| link.span_id)),
            source: source.clone(),
            name: self.name(&stored.name),
            kind,
            start_ns: stored.start_ns,
            duration_ns: stored.duration_ns.max(0),
            is_failed,
            lacks_error_status: is_failed && stored.status != STATUS_ERROR,
            is_rejected: matches!(http_status, Some(400..500)) && (!is_failed || is_wrong_call),
            weight,
            error: error.map(|text| self.name(&text)),
            statement: statement.map(|text| self.name(&without_values(text))),
            peer,
            attributes,
        };
        self.new_bytes += 2 * size_of::<Span>() + size_of_val(&*span.attributes);
        self.spans.push(span);
    }

    fn describe(&mut self, kind: SpanKind, metadata: LabelsRef<'_>) -> Description {
        let key = (kind, model::stream::fingerprint(metadata.bytes()));
        if let Some(known) = self.descriptions.get(&key) {
            return known.clone();
        }
        let all = Attributes::new(metadata);
        let kept =
            all.0.iter().filter(|(name, value)| value.len() <= VALUE_BYTES_MAX && !IGNORED.is_match(&**name));
        let status = all.first(semconv::HTTP_STATUS);
        let is_call = !matches!(kind, SpanKind::Server | SpanKind::Internal);
        let peer = match is_call.then(|| Database::of_span(|names| all.first(names))).flatten() {
            Some(database) => {
                // The temporary name is a serial number. `name_databases` replaces it.
                let key = self.name(&self.databases.len().to_string());
                self.new_bytes +=
                    usize::from(!self.databases.contains_key(&database)) * metadata.bytes().len();
                Some((PeerKind::Database, self.databases.entry(database).or_insert(key).clone()))
            }
            None => is_call.then(|| all.peer()).flatten().map(|(kind, name)| (kind, self.name(&name))),
        };
        if let Some((PeerKind::Service, name)) = &peer
            && !self.host_conditions.contains_key(name)
            && let Some(condition) = peer::calls_of_same_peer(|names| all.first(names))
        {
            self.new_bytes += condition.len() + TEXT_BYTES;
            self.host_conditions.insert(name.clone(), condition);
        }
        let description = Description {
            http_status: status.and_then(|code| code.parse().ok()),
            peer,
            attributes: kept.take(ATTRIBUTES_MAX).map(|one| (self.name(&one.0), self.name(one.1))).collect(),
        };
        if self.descriptions.len() >= DESCRIPTIONS_MAX {
            self.descriptions.clear();
        }
        self.descriptions.entry(key).or_insert(description).clone()
    }

    /// Counts the last exception among the events of a span as the Errors page does, and returns the title of its innermost cause.
    fn add_exception(&mut self, source: &Source, span: &model::span::Span) -> Option<String> {
        let event = span.details.events.iter().rfind(|event| event.name == "exception")?;
        let exception =
            Exception::from_attributes(event.attributes.iter().filter_map(|(name, value)| match value {
                Value::String(text) => Some((name.as_str(), text.as_str())),
                _ => None,
            }))?;
        let level = if span.status == STATUS_ERROR { Level::Error } else { Level::Warning };
        let title = exception.innermost_title();
        let described = message_of_exception(&exception, level);
        let key = (source.service.clone(), described.fingerprint);
        let held_bytes = self.occurrences.held_bytes();
        let is_new = self.occurrences.add(&source.service, span, event.ts_ns, &exception);
        self.new_bytes += self.occurrences.held_bytes().saturating_sub(held_bytes);
        if is_new && (self.exceptions.len() < EXCEPTIONS_MAX || self.exceptions.contains_key(&key)) {
            let (message, traces) = self.exceptions.entry(key).or_insert_with(|| {
                self.new_bytes += self.grid.steps * size_of::<f64>() + title.len();
                let service = self.scope.services.selectors(&source.service).spans;
                let text = format!("{{ {service} && event.exception.type = {} }}", GoQuoted(&exception.kind));
                let message = Message {
                    service: source.service.clone(),
                    count: grid::zeros(self.grid),
                    query: (!exception.kind.is_empty())
                        .then_some(Query { language: Language::Traceql, text }),
                    ..described
                };
                (message, Examples::default())
            });
            self.grid.step_of(span.start_ns).into_iter().for_each(|step| message.count[step] += 1.0);
            self.new_bytes += traces.add(span.start_ns, || Some(u128::from_be_bytes(span.trace_id)));
        }
        Some(title)
    }
}

/// The attributes of a span whose values are stored as plain text.
struct Attributes<'a>(Vec<(Cow<'a, str>, &'a str)>);

impl<'a> Attributes<'a> {
    fn new(metadata: LabelsRef<'a>) -> Self {
        let text = |(label, value)| {
            let (name, text_type) = TextType::of_label(label);
            (text_type != TextType::Encoded).then_some((name, value))
        };
        Self(metadata.iter().filter_map(text).collect())
    }

    fn first(&self, names: &[&str]) -> Option<&'a str> {
        let value = |name: &&str| self.0.iter().find(|(own, value)| own == name && !value.is_empty());
        names.iter().find_map(value).map(|(_, value)| *value)
    }

    /// Returns the queue or host that a call targets, under both the current and the older semantic
    /// conventions.
    fn peer(&self) -> Option<(PeerKind, Cow<'a, str>)> {
        if let Some(queue) = self.first_of(&[semconv::MESSAGING_DESTINATION, &["messaging.system"]]) {
            return Some((PeerKind::Queue, queue.into()));
        }
        let port = self.first_of(&[semconv::CALLED_PORT, semconv::PEER_PORT]).unwrap_or_default();
        let address =
            || Some(with_port(self.first_of(&[semconv::CALLED_HOST, semconv::PEER_ADDRESS])?, port).into());
        let name = self.first(semconv::PEER_SERVICE).map(Cow::from).or_else(address);
        let of_url = || {
            let (_, rest) = self.first(semconv::URL)?.split_once("://")?;
            // The part before `@` may be a password.
            rest.split(['/', '?', '#']).next()?.rsplit('@').next().map(Cow::from)
        };
        let name = name.or_else(of_url).or_else(|| self.first(&["rpc.service"]).map(Cow::from))?;
        Some((PeerKind::Service, name))
    }

    fn first_of(&self, rows: &[Names]) -> Option<&'a str> {
        rows.iter().find_map(|names| self.first(names))
    }
}
