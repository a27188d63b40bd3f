//! Silences: alerts that match one are not notified while it is active.

mod conditions;
mod index;
pub mod record;
pub mod repetition;

pub(crate) use index::{CompiledSilence, Silences};

use base::unit::SECOND_NS;
use base::{Error, Result};
use label_access::Policy;
use repetition::Repetition;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Silence as in Alertmanager's API and in storage. Times are Unix nanoseconds, and RFC 3339 in JSON.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Silence {
    /// Identity; empty for a new one.
    #[serde(default)]
    pub id: String,
    /// Conditions on labels; all must match.
    pub matchers: Vec<SilenceMatcher>,
    #[serde(rename = "startsAt", with = "rfc3339")]
    pub starts_ns: i64,
    #[serde(rename = "endsAt", with = "rfc3339")]
    pub ends_ns: i64,
    #[serde(default, rename = "updatedAt", with = "rfc3339")]
    pub updated_ns: i64,
    /// Person or program that made it.
    #[serde(default)]
    pub created_by: String,
    #[serde(default)]
    pub comment: String,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub annotations: BTreeMap<String, String>,
    /// Times between beginning and end at which it is in force; `None` for all the time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub repeats: Option<Repetition>,
    /// Policy of its creator. The silence mutes only alerts that it permits. Clients cannot set it.
    #[serde(skip, default = "Policy::unrestricted")]
    pub policy: Policy,
}

/// Condition on a label.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct SilenceMatcher {
    pub name: String,
    pub value: String,
    #[serde(default)]
    pub is_regex: bool,
    #[serde(default = "yes")]
    pub is_equal: bool,
}

fn yes() -> bool {
    true
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum SilenceState {
    Active,
    /// The silence has not started yet.
    Pending,
    Expired,
}

impl SilenceState {
    /// Name in the API.
    pub fn name(self) -> &'static str {
        match self {
            Self::Active => "active",
            Self::Pending => "pending",
            Self::Expired => "expired",
        }
    }
}

/// Times as text, with nanoseconds in memory.
mod rfc3339 {
    use serde::{Deserialize as _, Deserializer, Serializer, de::Error as _};

    pub fn serialize<S: Serializer>(ts_ns: &i64, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&model::time::rfc3339(*ts_ns))
    }

    pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<i64, D::Error> {
        let text = String::deserialize(deserializer)?;
        model::time::parse_rfc3339(&text).map_err(D::Error::custom)
    }
}

impl Silence {
    pub fn state(&self, now_ns: i64) -> SilenceState {
        let (starts_ns, ends_ns) = self.times(now_ns);
        match now_ns {
            now_ns if now_ns < starts_ns => SilenceState::Pending,
            now_ns if now_ns < ends_ns => SilenceState::Active,
            _ => SilenceState::Expired,
        }
    }

    /// Returns the start and the end. For a repeating silence, these belong to the occurrence that contains `now_ns`, or else to
    /// the next one.
    pub fn times(&self, now_ns: i64) -> (i64, i64) {
        let Some(repeats) = &self.repeats else { return (self.starts_ns, self.ends_ns) };
        match repeats.next(now_ns.max(self.starts_ns)) {
            Some((starts_ns, ends_ns)) if starts_ns < self.ends_ns => {
                (starts_ns.max(self.starts_ns), ends_ns.min(self.ends_ns))
            }
            _ => (self.ends_ns, self.ends_ns),
        }
    }

    /// Size as JSON, which `alertmanager_max_silence_size_bytes` limits. The identity and the digits of times do not count, so that
    /// expiring or prolonging a silence never makes it larger.
    pub(crate) fn size_bytes(&self) -> u64 {
        let texts = Self { id: String::new(), starts_ns: 0, ends_ns: 0, updated_ns: 0, ..self.clone() };
        serde_json::to_vec(&texts).map_or(0, |json| json.len() as u64)
    }

    /// Returns the silence to store for this request. `known` is the existing silence with the same id.
    ///
    /// `known` is changed in place if both silences repeat. If neither repeats, it is changed in place if the
    /// matchers are the same, and it is either active and keeps its start, or pending and does not start in
    /// the past. Otherwise the result is a new silence with `new_id`, and the caller must expire `known`.
    ///
    /// # Errors
    /// [`base::ErrorKind::Missing`] for an unknown identity, [`base::ErrorKind::Invalid`] for invalid times.
    pub(crate) fn settled(mut self, known: Option<&Self>, now_ns: i64, new_id: &str) -> Result<Self> {
        if known.is_none() && !self.id.is_empty() {
            return Err(not_found(&self.id));
        }
        // Clients send the start back with fewer digits, `amtool` with milliseconds. Alertmanager compares whole seconds too.
        if let Some(known) = known.filter(|known| known.state(now_ns) == SilenceState::Active)
            && known.starts_ns.div_euclid(SECOND_NS) == self.starts_ns.div_euclid(SECOND_NS)
        {
            self.starts_ns = known.starts_ns;
        }
        let can_change = |known: &Self| match (&known.repeats, &self.repeats) {
            (Some(_), Some(_)) => true,
            (None, None) if known.matchers == self.matchers => match known.state(now_ns) {
                SilenceState::Active => known.starts_ns == self.starts_ns && self.ends_ns >= now_ns,
                SilenceState::Pending => self.starts_ns >= now_ns,
                SilenceState::Expired => false,
            },
            _ => false,
        };
        if !known.is_some_and(can_change) {
            (self.id, self.starts_ns) = (new_id.to_owned(), self.starts_ns.max(now_ns));
        }
        if self.ends_ns <= self.starts_ns {
            return Err(Error::invalid("failed to create silence: start time must be before end time"));
        }
        if self.ends_ns < now_ns {
            return Err(Error::invalid("failed to create silence: end time can't be in the past"));
        }
        Ok(Self { updated_ns: now_ns, ..self })
    }

    /// Whether this new silence is the retry of the request that has created `earlier`, which still holds.
    pub(crate) fn retries(&self, earlier: &Self) -> bool {
        // A start in the past was moved to the time of the request.
        let have_begun = self.starts_ns <= self.updated_ns && earlier.starts_ns <= self.updated_ns;
        self.ends_ns == earlier.ends_ns
            && (self.starts_ns == earlier.starts_ns || have_begun)
            && self.updated_ns.saturating_sub(earlier.updated_ns) <= tenant_state::RETRY_WINDOW_NS
            && (&self.matchers, &self.repeats, &self.policy)
                == (&earlier.matchers, &earlier.repeats, &earlier.policy)
            && (&self.created_by, &self.comment, &self.annotations)
                == (&earlier.created_by, &earlier.comment, &earlier.annotations)
    }

    /// The silence after it is ended at `now_ns`; `None` if it has ended already.
    pub(crate) fn expired(&self, now_ns: i64) -> Option<Self> {
        let starts_ns = self.starts_ns.min(now_ns);
        (self.state(now_ns) != SilenceState::Expired).then(|| Self {
            starts_ns,
            ends_ns: now_ns,
            updated_ns: now_ns,
            ..self.clone()
        })
    }
}

/// The error for an unknown identity.
pub(crate) fn not_found(id: &str) -> Error {
    Error::new(base::ErrorKind::Missing, format!("silence {id} not found"))
}

#[cfg(test)]
mod tests;
