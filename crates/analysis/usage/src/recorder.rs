//! Records the selectors of queries in memory, until they are saved.

use crate::attribution::{Condition, METRIC_LABEL, SPAN_SERVICE_LABEL, names_owner};
use crate::reads::{ReadLog, Reader, Reads, Selector, is_specific};
use base::unit::MS_NS;
use base::{Clock, Result};
use futures_util::TryStreamExt as _;
use label_access::Policy;
use model::span::is_span_metric;
use model::{
    BoxFuture, Estimate, Matcher, Predicate, RunStream, Select, Selection, Signal, StreamQuery, StreamStats,
    Tenant,
};
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::Arc;

/// Maximum memory for the unsaved reads of all tenants. A save begins at half of it.
const UNSAVED_BYTES_MAX: usize = 32 << 20;

/// Approximate memory of a tenant's log without its selectors.
const TENANT_BYTES: usize = 1500;

/// Limits on the size and number of a selector's matchers. Matchers beyond these limits are left out of the recorded read.
const MATCHER_BYTES_MAX: usize = 16 << 10;
const MATCHERS_MAX: usize = 32;

/// Labels of span metrics that name the service of their spans.
const SPAN_METRIC_SERVICES: [&str; 3] = ["service", "client", "server"];

/// The reads of this process that are not in the bucket yet.
pub struct Recorder {
    clock: Clock,
    pub(crate) unsaved: Mutex<UnsavedReads>,
    pub(crate) half_full: tokio::sync::Notify,
}

#[derive(Default)]
pub struct UnsavedReads {
    /// The unsaved reads of each tenant. They are tenant state of the kind [`tenant_state::StateKind::UsageRecords`].
    pub logs: BTreeMap<Tenant, ReadLog>,
    /// Time just after the last read that was not recorded for lack of memory.
    pub lost_until_ms: i64,
    held_bytes: usize,
}

impl UnsavedReads {
    pub fn change(&mut self, tenant: &Tenant, change: impl FnOnce(&mut ReadLog)) {
        let log = self.logs.entry(tenant.clone()).or_default();
        self.held_bytes -= log.held_bytes;
        change(log);
        self.held_bytes += log.held_bytes;
        if log.selectors.is_empty() && log.since_ms == 0 {
            self.logs.remove(tenant);
        }
    }

    /// Whether all reads should be saved, to make room.
    pub fn is_half_full(&self) -> bool {
        self.bytes() > UNSAVED_BYTES_MAX / 2
    }

    fn bytes(&self) -> usize {
        self.held_bytes + self.logs.len() * TENANT_BYTES
    }
}

impl Recorder {
    pub(crate) fn new(clock: Clock) -> Self {
        Self { clock, unsaved: Mutex::default(), half_full: tokio::sync::Notify::new() }
    }

    /// Returns a view of `store` that records its selections as reads of `reader`. `store` must already apply `policy`.
    pub fn wrap(
        self: &Arc<Self>,
        store: Arc<dyn Select>,
        reader: Reader,
        policy: &Policy,
    ) -> Arc<dyn Select> {
        Arc::new(RecordingSelect { store, recorder: self.clone(), reader, policy: policy.clone() })
    }

    pub(crate) fn record(&self, tenant: &Tenant, selector: Selector, reader: Reader) {
        let now_ms = self.clock.now_ns() / MS_NS;
        let mut unsaved = self.unsaved.lock();
        if unsaved.is_half_full() {
            self.half_full.notify_waiters();
        }
        if unsaved.bytes() > UNSAVED_BYTES_MAX {
            unsaved.lost_until_ms = now_ms + 1;
            return;
        }
        unsaved.change(tenant, |log| {
            log.add(selector, Reads::one(reader, now_ms));
            log.trim(ReadLog::BYTES_MAX);
        });
    }
}

/// See [`Recorder::wrap`]. Listing streams or labels does not count as a read.
#[derive(Clone)]
struct RecordingSelect {
    store: Arc<dyn Select>,
    recorder: Arc<Recorder>,
    reader: Reader,
    policy: Policy,
}

impl RecordingSelect {
    fn record<'a>(&self, tenant: &Tenant, signal: Signal, conditions: impl Iterator<Item = Condition<'a>>) {
        let short = conditions.filter(|[name, _, value]| name.len() + value.len() <= MATCHER_BYTES_MAX);
        let matchers = short.take(MATCHERS_MAX).map(|condition| condition.map(str::to_owned)).collect();
        let selector = Selector { signal, matchers, policy: self.policy.selectors().to_vec() };
        self.recorder.record(tenant, selector, self.reader);
    }

    /// Records a read of span metrics as a read of their spans, because dropping the spans would end the metrics.
    fn record_counted_spans(&self, Selection { tenant, matchers, .. }: &Selection) {
        let specific = || matchers.iter().filter(|one| is_specific(one));
        if !specific().any(|one| one.name == METRIC_LABEL && is_span_metric(&one.value)) {
            return;
        }
        let services: Vec<&Matcher> =
            specific().filter(|one| SPAN_METRIC_SERVICES.contains(&one.name.as_str())).collect();
        if services.is_empty() && self.reader == Reader::Rule {
            self.record(tenant, Signal::Span, std::iter::empty());
        }
        for service in services {
            let condition = [SPAN_SERVICE_LABEL, service.op.text(), &service.value];
            self.record(tenant, Signal::Span, std::iter::once(condition));
        }
    }
}

impl Select for RecordingSelect {
    fn select(&self, selection: Selection) -> RunStream {
        let signal = selection.signal;
        if signal.has_series() {
            self.record_counted_spans(&selection);
        }
        // A selection without a specific matcher counts only for a rule on all logs or spans, because that
        // rule depends on every service. A rule on all metrics only counts series, and the search for long
        // spans (`running_at_ns`) only prepares a join.
        let is_needed =
            self.reader == Reader::Rule && signal.has_events() && selection.running_at_ns.is_none();
        if is_needed || selection.matchers.iter().any(is_specific) {
            let conditions =
                selection.matchers.iter().map(|one| [one.name.as_str(), one.op.text(), &one.value]);
            self.record(&selection.tenant, signal, conditions);
        } else if let [Predicate::Key(_)] = selection.predicates[..] {
            // A trace is opened without a selector, so its spans tell which services were read.
            let view = self.clone();
            let tenant = selection.tenant.clone();
            return Box::pin(self.store.select(selection).inspect_ok(move |run| {
                let mut owners = run.stream.labels.iter().filter(|(name, _)| names_owner(name)).peekable();
                if owners.peek().is_some() {
                    view.record(&tenant, signal, owners.map(|(name, value)| [name, "=", value]));
                }
            }));
        }
        self.store.select(selection)
    }

    fn streams(&self, query: StreamQuery) -> BoxFuture<'_, Result<Vec<StreamStats>>> {
        self.store.streams(query)
    }

    fn label_names(&self, query: StreamQuery) -> BoxFuture<'_, Result<Vec<String>>> {
        self.store.label_names(query)
    }

    fn label_values(&self, query: StreamQuery, name: &str) -> BoxFuture<'_, Result<Vec<String>>> {
        self.store.label_values(query, name)
    }

    fn estimate(&self, selection: Selection) -> BoxFuture<'_, Result<Estimate>> {
        self.store.estimate(selection)
    }
}
