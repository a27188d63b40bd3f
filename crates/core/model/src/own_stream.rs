//! The log streams that the server writes itself. Clients cannot push to these streams, and no tenant limit
//! rejects them. They match only selectors that name them explicitly; otherwise an alert on a word would
//! match the record of its own notification.

use crate::append::Append;
use crate::batch::BatchBuilder;
use crate::labels::{Labels, LabelsRef};
use crate::matcher::{MatchOp, Matcher};
use crate::row::RowRef;
use crate::signal::Signal;
use crate::tenant::Tenant;
use base::{Error, Result};

/// The `service_name` of all these streams, and the prefix of their `job` labels.
const SERVICE: &str = "trefoil";
const SERVICE_LABEL: &str = "service_name";

/// A batch is written once the total size of its log lines reaches this limit.
const BATCH_BYTES_MAX: usize = 1 << 20;

/// A log stream that only the server writes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum OwnStream {
    /// Changes, deletions and failed authentication.
    Audit,
    /// Records when alerts begin to fire and when they resolve.
    AlertHistory,
    /// Notifications that were sent.
    SentNotifications,
    /// Notifications that could not be sent.
    FailedNotifications,
    /// Alerts that were held back.
    HeldNotifications,
}

impl OwnStream {
    /// All streams.
    pub const ALL: [Self; 5] = [
        Self::Audit,
        Self::AlertHistory,
        Self::SentNotifications,
        Self::FailedNotifications,
        Self::HeldNotifications,
    ];

    /// Name of the label that distinguishes these streams.
    pub const LABEL: &str = "job";

    /// Returns this stream's value of the label [`OwnStream::LABEL`].
    pub const fn job(self) -> &'static str {
        match self {
            Self::Audit => "trefoil/audit",
            Self::AlertHistory => "trefoil/alerts",
            Self::SentNotifications => "trefoil/notifications",
            Self::FailedNotifications => "trefoil/failed-notifications",
            Self::HeldNotifications => "trefoil/held-notifications",
        }
    }

    /// The stream with this job.
    pub fn with_job(job: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|stream| stream.job() == job)
    }

    /// Returns the server's own stream that a stream of `signal` with `labels` is or would be mistaken for.
    pub fn of(signal: Signal, labels: LabelsRef<'_>) -> Option<Self> {
        Self::with_job(labels.get(Self::LABEL).filter(|_| signal.has_own_streams())?)
    }

    /// Returns the full label set of this stream.
    pub fn labels(self) -> Labels {
        Labels::from_pairs([(Self::LABEL, self.job()), (SERVICE_LABEL, SERVICE)])
    }

    /// The matcher that selects this stream.
    ///
    /// # Errors
    /// Errors of [`Matcher::new`].
    pub fn matcher(self) -> Result<Matcher> {
        Matcher::new(Self::LABEL, MatchOp::Equal, self.job())
    }

    /// The matcher that selects all streams but the server's own.
    ///
    /// # Errors
    /// Errors of [`Matcher::new`].
    pub fn matcher_of_others() -> Result<Matcher> {
        Matcher::new(Self::LABEL, MatchOp::NotRegex, &Self::ALL.map(Self::job).join("|"))
    }

    /// Whether a selector names the server's own streams, either with `service_name="trefoil"` or with a
    /// `job` matcher whose value contains `trefoil`.
    pub fn are_named_by(matchers: &[Matcher]) -> bool {
        matchers.iter().any(|matcher| match (matcher.name.as_str(), matcher.op) {
            (SERVICE_LABEL, MatchOp::Equal | MatchOp::Regex) => matcher.value == SERVICE,
            (Self::LABEL, MatchOp::Equal | MatchOp::Regex) => matcher.value.contains(SERVICE),
            _ => false,
        })
    }

    /// Adds matchers that exclude the server's own streams, unless `matchers` name those streams. Most
    /// selectors cannot match them anyway, and are returned unchanged.
    ///
    /// # Errors
    /// Errors of [`Matcher::new`].
    pub fn exclude_unless_named(mut matchers: Vec<Matcher>) -> Result<Vec<Matcher>> {
        if Self::are_named_by(&matchers) {
            return Ok(matchers);
        }
        for stream in Self::ALL {
            let labels = stream.labels();
            if matchers.iter().all(|matcher| matcher.matches_labels(labels.as_ref())) {
                // One `!=` per stream is a single index lookup; a regex would be tested on every job.
                matchers.push(Matcher::new(Self::LABEL, MatchOp::NotEqual, stream.job())?);
            }
        }
        Ok(matchers)
    }

    /// Writes `lines`, each with its time in Unix nanoseconds, to this stream of `tenant`. No other function
    /// writes these streams.
    ///
    /// # Errors
    /// Errors of the store, including a rejection of the stream. Retrying is safe, because lines that are
    /// written again are stored only once.
    pub async fn write(
        self,
        logs: &dyn Append,
        tenant: &Tenant,
        lines: &[(i64, String)],
        now_ns: i64,
    ) -> Result<()> {
        let mut rest = lines;
        while !rest.is_empty() {
            let mut bytes = 0;
            let has_room = |(_, text): &&(i64, String)| {
                let had_room = bytes < BATCH_BYTES_MAX;
                bytes += text.len();
                had_room
            };
            let part;
            (part, rest) = rest.split_at(rest.iter().take_while(has_room).count());
            let rows = part.iter().map(|(ts_ns, text)| RowRef {
                ts_ns: *ts_ns,
                body: text.as_bytes(),
                metadata: LabelsRef::EMPTY,
            });
            let mut batch = BatchBuilder::new(tenant.clone(), Signal::Line, now_ns);
            batch.add_rows(self.labels().as_ref(), rows);
            // A backfill batch has no rate limit, so a flood of changes or alerts cannot keep a line out.
            let batch = batch.build().into_backfill();
            if !logs.append(batch).await?.rejected.is_empty() {
                return Err(Error::limit(format!("a limit of the tenant {tenant} rejects {}", self.job())));
            }
        }
        Ok(())
    }
}

impl Signal {
    /// Whether a new stream with these labels is stored regardless of the stream limits.
    pub fn is_exempt_from_limits(self, labels: LabelsRef<'_>) -> bool {
        OwnStream::of(self, labels).is_some()
    }
}

#[cfg(test)]
mod tests;
