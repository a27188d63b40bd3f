//! A pin as it is stored (`docs/internals/format/document.md`).

use base::unit::MS_NS;
use base::{Error, Result};
use label_access::Policy;
use limits::Limits;
use model::Signal;
use model::service::ServiceId;
use model::time::rfc3339;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// Maximum number of services, queries and trace ids of a pin together.
pub(crate) const SUBJECTS_MAX: usize = 100;

const NOTE_BYTES_MAX: usize = 1024;

/// The data that a pin keeps within its time range.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase", deny_unknown_fields)]
pub struct Subjects {
    /// Names of services whose data of all signals is kept, wherever they run.
    pub services: BTreeSet<String>,
    /// LogQL queries whose streams are kept.
    pub logs: BTreeSet<String>,
    /// PromQL queries whose series are kept.
    pub metrics: BTreeSet<String>,
    /// TraceQL queries whose resources are kept with all spans.
    pub traces: BTreeSet<String>,
    /// Traces whose spans and log lines are kept.
    pub trace_ids: BTreeSet<String>,
    /// The specific instances of `services` that a new pin's alerts refer to. They are converted to queries before the pin is stored.
    #[serde(skip)]
    pub(crate) places: BTreeSet<ServiceId>,
}

impl Subjects {
    pub(crate) fn count(&self) -> usize {
        self.services.len() + self.logs.len() + self.metrics.len() + self.traces.len() + self.trace_ids.len()
    }

    pub(crate) fn queries(&self) -> impl Iterator<Item = (Signal, &String)> {
        let lists = Signal::ALL.into_iter().zip([&self.logs, &self.metrics, &self.traces]);
        lists.flat_map(|(signal, queries)| queries.iter().map(move |query| (signal, query)))
    }

    /// Adds the subjects of `other` up to the limit. Returns whether all fit.
    pub(crate) fn merge(&mut self, other: Self) -> bool {
        self.places.extend(other.places);
        let mut room = SUBJECTS_MAX.saturating_sub(self.count());
        let own =
            [&mut self.logs, &mut self.metrics, &mut self.traces, &mut self.trace_ids, &mut self.services];
        let added = [other.logs, other.metrics, other.traces, other.trace_ids, other.services];
        for (own, added) in own.into_iter().zip(added) {
            for text in added {
                if room == 0 && !own.contains(&text) {
                    return false;
                }
                room -= usize::from(own.insert(text));
            }
        }
        true
    }
}

/// Data that is kept until the pin expires. Times are Unix milliseconds. An unknown field is an error, because it may name more data.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Pin {
    pub id: String,
    pub start_ms: i64,
    /// Last millisecond of the range.
    pub end_ms: i64,
    pub subjects: Subjects,
    /// The access policy of the author or rule. Only streams that it permits are pinned.
    #[serde(deserialize_with = "label_access::stored::deserialize")]
    pub policy: Policy,
    pub note: String,
    pub author: String,
    /// Name of the alert that created the pin; empty if a user created it.
    pub alert: String,
    /// When the pin was requested, or when its alert started firing.
    pub created_ms: i64,
    /// When the pin expires. For a new pin, 0 means the latest time that the limits allow.
    pub expires_ms: i64,
    /// Estimated uncompressed size of the data at `measured_ms`.
    pub bytes: u64,
    pub measured_ms: i64,
    /// Estimated memory of the compiled selectors.
    pub memory_bytes: u64,
    /// Whether a limit or a delete request has excluded some of the data of an alert.
    pub truncated: bool,
}

impl Pin {
    /// A pin that is neither measured nor stored yet.
    pub fn new(start_ms: i64, end_ms: i64, subjects: Subjects, policy: Policy) -> Self {
        Self {
            id: String::new(),
            start_ms,
            end_ms,
            subjects,
            policy,
            note: String::new(),
            author: String::new(),
            alert: String::new(),
            created_ms: 0,
            expires_ms: 0,
            bytes: 0,
            measured_ms: 0,
            memory_bytes: 0,
            truncated: false,
        }
    }

    /// Approximate memory of the pin before it is compiled.
    pub fn held_bytes(&self) -> u64 {
        let Subjects { services, trace_ids, .. } = &self.subjects;
        let queries = self.subjects.queries().map(|(_, query)| query);
        let texts = queries.chain(services).chain(trace_ids).chain([&self.note, &self.author, &self.alert]);
        (size_of::<Self>() + texts.map(|text| size_of::<String>() + text.len()).sum::<usize>()) as u64
    }

    /// Whether an alert created this pin.
    pub fn is_of_alert(&self) -> bool {
        !self.alert.is_empty()
    }

    /// Whether this new pin, which a person has requested, is a retry of the request that created `earlier`.
    pub(crate) fn retries(&self, earlier: &Self) -> bool {
        // The server moves an end time in the future to the time of the request, so a retry can have a later end.
        let end_now = self.end_ms == self.created_ms && earlier.end_ms == earlier.created_ms;
        (self.end_ms == earlier.end_ms || (end_now && self.end_ms > earlier.end_ms))
            && (self.start_ms, self.expires_ms) == (earlier.start_ms, earlier.expires_ms)
            && self.created_ms.saturating_sub(earlier.created_ms) <= tenant_state::RETRY_WINDOW_NS / MS_NS
            && (&self.subjects, &self.policy) == (&earlier.subjects, &earlier.policy)
            && (&self.note, &self.author, &self.alert) == (&earlier.note, &earlier.author, &earlier.alert)
    }

    /// Hashes all fields, including `places`, which is not serialised.
    pub(crate) fn fingerprint(&self) -> u64 {
        model::stream::fingerprint(
            format!("{}{:?}", serde_json::json!(self), self.subjects.places).as_bytes(),
        )
    }

    /// Checks a new pin, and gives it an id and an expiry.
    pub(crate) fn complete(&mut self, limits: &Limits, now_ms: i64) -> Result<()> {
        let latest_ms = self.start_ms.saturating_add(limits.max_pin_age.ns() / MS_NS);
        if self.expires_ms == 0 {
            self.expires_ms = latest_ms;
        }
        let time = |ms: i64| rfc3339(ms.saturating_mul(MS_NS));
        let start = time(self.start_ms);
        let age = limits.max_pin_age;
        let count = self.subjects.count();
        let problem = if limits.max_pinned_size_bytes.0 == 0 {
            "pins are disabled; set max_pinned_size_bytes for this tenant".to_owned()
        } else if self.start_ms > self.end_ms {
            format!("the range starts at {start}; it must start in the past and before its end")
        } else if latest_ms <= now_ms {
            format!(
                "the range starts at {start}, but max_pin_age is {age}; pin newer data, or raise the limit"
            )
        } else if self.expires_ms <= now_ms || self.expires_ms > latest_ms {
            let expiry = time(self.expires_ms);
            let latest = time(latest_ms);
            format!(
                "the expiry is {expiry}; it must be between now and {latest}, because max_pin_age is {age}"
            )
        } else if !(1..=SUBJECTS_MAX).contains(&count) {
            format!("the pin has {count} services, queries and trace ids; it must have 1 to {SUBJECTS_MAX}")
        } else if self.note.len() > NOTE_BYTES_MAX {
            format!("the note has {} bytes, but the limit is {NOTE_BYTES_MAX}; shorten it", self.note.len())
        } else if self.subjects.services.contains("") {
            "the name of a service is empty; remove it".to_owned()
        } else {
            self.id = format!("{:016x}", rand::random::<u64>());
            return Ok(());
        };
        Err(Error::invalid(problem))
    }
}
