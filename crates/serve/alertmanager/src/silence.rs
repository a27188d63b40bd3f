//! Silences: alerts that match one are not notified while it is active.

pub mod repetition;

use crate::matchers::Matchers;
use base::{Error, Result};
use model::{Labels, MatchOp, Matcher};
use repetition::Repetition;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Silence as in Alertmanager's API and in storage. Times are RFC 3339.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Silence {
    /// Identity; empty for a new one.
    #[serde(default)]
    pub id: String,
    /// Conditions on labels; all must match.
    pub matchers: Vec<SilenceMatcher>,
    /// Beginning.
    #[serde(with = "rfc3339")]
    pub starts_at: i64,
    #[serde(with = "rfc3339")]
    pub ends_at: i64,
    /// Last change.
    #[serde(default, with = "rfc3339")]
    pub updated_at: i64,
    /// Person or program that made it.
    #[serde(default)]
    pub created_by: String,
    /// Reason.
    #[serde(default)]
    pub comment: String,
    /// Further notes.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub annotations: BTreeMap<String, String>,
    /// Times between beginning and end at which it is in force; `None` for all the time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub repeats: Option<Repetition>,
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
    /// It is in force.
    Active,
    /// It begins later.
    Pending,
    /// It has ended.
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
    /// State at `now_ns`.
    pub fn state(&self, now_ns: i64) -> SilenceState {
        let (starts_at, ends_at) = self.times(now_ns);
        match now_ns {
            now_ns if now_ns < starts_at => SilenceState::Pending,
            now_ns if now_ns < ends_at => SilenceState::Active,
            _ => SilenceState::Expired,
        }
    }

    /// Beginning and end. If it repeats, those of the time that contains `now_ns`, or of the next one.
    pub fn times(&self, now_ns: i64) -> (i64, i64) {
        let Some(repeats) = &self.repeats else { return (self.starts_at, self.ends_at) };
        match repeats.next(now_ns.max(self.starts_at)) {
            Some((starts_at, ends_at)) if starts_at < self.ends_at => {
                (starts_at.max(self.starts_at), ends_at.min(self.ends_at))
            }
            _ => (self.ends_at, self.ends_at),
        }
    }

    /// The conditions in the form that can be evaluated.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] for an invalid regular expression.
    pub fn conditions(&self) -> Result<Matchers> {
        let matchers = self.matchers.iter().map(|matcher| {
            let op = match (matcher.is_regex, matcher.is_equal) {
                (false, true) => MatchOp::Equal,
                (false, false) => MatchOp::NotEqual,
                (true, true) => MatchOp::Regex,
                (true, false) => MatchOp::NotRegex,
            };
            Matcher::new(&matcher.name, op, &matcher.value)
        });
        Ok(Matchers(matchers.collect::<Result<_>>()?))
    }

    fn check(&self, now_ns: i64) -> Result<()> {
        let conditions = self.conditions()?;
        if conditions.0.iter().all(Matcher::matches_empty) {
            return Err(Error::invalid("at least one matcher must not match the empty string"));
        }
        if self.ends_at <= self.starts_at {
            return Err(Error::invalid("failed to create silence: start time must be before end time"));
        }
        if self.ends_at < now_ns {
            return Err(Error::invalid("failed to create silence: end time can't be in the past"));
        }
        Ok(())
    }
}

/// Silences of a tenant.
#[derive(Clone, Debug, Default)]
pub struct Silences {
    silences: BTreeMap<String, (Silence, Matchers)>,
}

impl Silences {
    /// Reads the stored form.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn decode(bytes: &[u8]) -> Result<Self> {
        let corrupt = |error| Error::corrupt("the silences cannot be read").with_source(error);
        let silences: Vec<Silence> = serde_json::from_slice(bytes).map_err(corrupt)?;
        let parse = |silence: Silence| Ok((silence.id.clone(), (silence.clone(), silence.conditions()?)));
        Ok(Self { silences: silences.into_iter().map(parse).collect::<Result<_>>()? })
    }

    /// Writes the stored form.
    pub fn encode(&self) -> Vec<u8> {
        serde_json::to_vec(&self.iter().collect::<Vec<_>>()).unwrap_or_default()
    }

    /// All silences, also those that have ended recently.
    pub fn iter(&self) -> impl Iterator<Item = &Silence> {
        self.silences.values().map(|(silence, _)| silence)
    }

    /// The silence `id`.
    pub fn get(&self, id: &str) -> Option<&Silence> {
        self.silences.get(id).map(|(silence, _)| silence)
    }

    /// Identities of the silences that are active at `now_ns` and match `labels`.
    pub fn matching(&self, labels: &Labels, now_ns: i64) -> Vec<String> {
        let silences = self.silences.values().filter(|(silence, conditions)| {
            conditions.matches(labels) && silence.state(now_ns) == SilenceState::Active
        });
        silences.map(|(silence, _)| silence.id.clone()).collect()
    }

    /// Creates a silence, or changes the one with its identity, and returns the identity. A change of more than the end
    /// ends the old silence and makes a new one, unless it repeats.
    ///
    /// # Errors
    /// [`base::ErrorKind::Missing`] for an unknown identity, [`base::ErrorKind::Invalid`] for invalid values.
    pub fn set(
        &mut self,
        mut silence: Silence,
        now_ns: i64,
        new_id: impl FnOnce() -> String,
    ) -> Result<String> {
        silence.updated_at = now_ns;
        if !silence.id.is_empty() {
            let missing =
                || Error::new(base::ErrorKind::Missing, format!("silence {} not found", silence.id));
            let known = self.get(&silence.id).ok_or_else(missing)?;
            if known.repeats.is_some() && silence.repeats.is_some() {
                silence.check(now_ns)?;
                return self.insert(silence);
            }
            let can_change = known.matchers == silence.matchers
                && match known.state(now_ns) {
                    SilenceState::Active => known.starts_at == silence.starts_at && silence.ends_at >= now_ns,
                    SilenceState::Pending => silence.starts_at >= now_ns,
                    SilenceState::Expired => false,
                };
            if can_change {
                silence.check(now_ns)?;
                return self.insert(silence);
            }
        }
        silence.starts_at = silence.starts_at.max(now_ns);
        silence.check(now_ns)?;
        if !silence.id.is_empty() {
            self.expire(&silence.id.clone(), now_ns)?;
        }
        silence.id = new_id();
        self.insert(silence)
    }

    fn insert(&mut self, silence: Silence) -> Result<String> {
        let (id, conditions) = (silence.id.clone(), silence.conditions()?);
        self.silences.insert(id.clone(), (silence, conditions));
        Ok(id)
    }

    /// Ends a silence.
    ///
    /// # Errors
    /// [`base::ErrorKind::Missing`] for an unknown identity.
    pub fn expire(&mut self, id: &str, now_ns: i64) -> Result<()> {
        let Some((silence, _)) = self.silences.get_mut(id) else {
            return Err(Error::new(base::ErrorKind::Missing, format!("silence {id} not found")));
        };
        if silence.state(now_ns) != SilenceState::Expired {
            silence.starts_at = silence.starts_at.min(now_ns);
            (silence.ends_at, silence.updated_at) = (now_ns, now_ns);
        }
        Ok(())
    }

    /// Forgets silences that ended before `time_ns`.
    pub fn remove_ended_before(&mut self, time_ns: i64) {
        self.silences.retain(|_, (silence, _)| silence.ends_at >= time_ns);
    }
}

#[cfg(test)]
mod tests;
