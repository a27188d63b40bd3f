//! Saves the volumes of each calendar month, before retention removes the data from which they are counted.
//!
//! There is one document for each tenant, signal and month. `Ledger::update` extends it by the time that has
//! not been counted yet. A delete request removes names from it, but not their volumes.

mod csv;
mod totals;

pub use csv::csv;
pub(crate) use totals::MonthTotals;

use crate::document::JsonDocuments;
use crate::erasure::names_values;
use crate::source::Source;
use base::unit::{DAY_NS, MINUTE_NS, SECOND_NS};
use base::{Error, Result};
use model::{Signal, StreamQuery, Tenant, TimeRange};
use parking_lot::Mutex;
use std::collections::BTreeMap;
use tenant_state::{CurrentErasures, Erasure, ErasureStage};

/// A calendar month in UTC.
pub struct Month {
    /// Year and month, such as `2026-03`.
    pub name: String,
    range: TimeRange,
}

impl Month {
    /// Parses a name.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] for anything but a month since 1970.
    pub fn parse(name: &str) -> Result<Self> {
        let range = || {
            let first: jiff::civil::Date = format!("{name}-01").parse().ok().filter(|_| name.len() == 7)?;
            let start = first.to_zoned_datetime(jiff::tz::TimeZone::UTC).ok()?.timestamp();
            let start_ns = start.as_second().checked_mul(SECOND_NS).filter(|ns| *ns >= 0)?;
            Some(TimeRange::new(start_ns, start_ns.checked_add(i64::from(first.days_in_month()) * DAY_NS)?))
        };
        let range = range()
            .ok_or_else(|| Error::invalid(format!("invalid month {name:?}; write it like 2026-03")))?;
        Ok(Self { name: name.to_owned(), range })
    }

    /// Returns the month that contains `time_ns`.
    ///
    /// # Errors
    /// The errors of [`Month::parse`].
    pub fn of(time_ns: i64) -> Result<Self> {
        Self::parse(model::time::rfc3339(time_ns).get(..7).unwrap_or_default())
    }

    /// Whether the time range of `erasure` covers all of the month up to the time of the request. If it does
    /// not, rows with the same names remain, so the names are kept.
    fn is_deleted_by(&self, erasure: &Erasure) -> bool {
        // The default end of a request is a moment before its arrival.
        let last_ns = self.range.end_ns.min(erasure.created_ns.saturating_sub(MINUTE_NS)) - 1;
        self.range.start_ns <= erasure.created_ns && erasure.rows.range().covers(self.range.start_ns, last_ns)
    }

    fn document(&self, source: &Source) -> String {
        format!("{}/{}-{}", source.tenant, source.signal.name(), self.name)
    }
}

/// The monthly documents of all tenants.
pub struct Ledger {
    documents: JsonDocuments,
    erasures: CurrentErasures,
    /// The time up to which each document is known to be complete, so that an update with nothing to do makes no request. It is tenant
    /// state of the kind [`tenant_state::StateKind::Counters`].
    saved_until_ns: Mutex<BTreeMap<(Tenant, Signal), i64>>,
}

impl Ledger {
    pub(crate) fn new(documents: JsonDocuments, erasures: CurrentErasures) -> Self {
        Self { documents, erasures, saved_until_ns: Mutex::default() }
    }

    /// Adds the periods that are due to the documents of the latest month and the month before it.
    ///
    /// A period is a day, or a third of the retention if that is shorter. It is due one period after its end,
    /// which leaves time for late rows. The totals and the end of the counted time are stored in one
    /// document, so no node can count a period twice.
    pub(crate) async fn update(&self, source: &Source) -> Result<()> {
        let period_ns = (source.lifetime_ns() / 3).clamp(SECOND_NS, DAY_NS);
        let due_ns = (source.now_ns / period_ns - 1) * period_ns;
        let key = (source.tenant.clone(), source.signal);
        let saved_until_ns = self.saved_until_ns.lock().get(&key).copied().unwrap_or(0);
        let last = Month::of(due_ns - 1)?;
        let uncounted = TimeRange::new(saved_until_ns, due_ns);
        if saved_until_ns >= due_ns || can_wait(source, &last, uncounted).await {
            return Ok(());
        }
        let mut outcome = Ok(());
        for month in [Month::of(last.range.start_ns - 1)?, last] {
            let end_ns = due_ns.min(month.range.end_ns);
            if saved_until_ns < end_ns {
                // A block of the earlier month that cannot be read must not hold up the later one.
                outcome = outcome.and(self.update_month(source, &month, end_ns).await);
            }
        }
        outcome?;
        self.saved_until_ns.lock().insert(key, due_ns);
        Ok(())
    }

    async fn update_month(&self, source: &Source, month: &Month, end_ns: i64) -> Result<()> {
        let extend = |totals: MonthTotals| async move {
            if totals.until_ns < end_ns {
                totals.extend(source, TimeRange::new(month.range.start_ns, end_ns)).await.map(Some)
            } else {
                Ok(None)
            }
        };
        self.documents.update(&month.document(source), extend).await
    }

    /// Removes the names that `erasure` covers from the document `name`, if that document is a month that the erasure affects.
    pub(crate) async fn erase(&self, name: &str, erasure: &Erasure) -> Result<()> {
        if !concerns(erasure, name) {
            return Ok(());
        }
        let erasure = erasure.clone();
        self.documents.erase(name, move |totals: &mut MonthTotals| totals.erase(&erasure)).await
    }

    /// Returns the saved totals that the reader may see.
    async fn saved(&self, source: &Source, month: &Month) -> Result<MonthTotals> {
        let (_, mut totals) = self.documents.read::<MonthTotals>(&month.document(source)).await?;
        let policy = source.policy.clone();
        let signal = source.signal;
        let mut erasures = self.erasures.of(&source.tenant, signal)?;
        // After a request was processed, the remaining names belong to newer rows, so only unprocessed requests apply.
        erasures.retain(|erasure| {
            erasure.stage == ErasureStage::Hidden && names_values(erasure) && month.is_deleted_by(erasure)
        });
        let restrict = move || {
            for erasure in &erasures {
                totals.erase(erasure);
            }
            totals.restrict(&policy, signal)
        };
        source.pool.run(restrict).await?
    }
}

/// Whether the document `name` is a month whose names `erasure` may remove.
pub(crate) fn concerns(erasure: &Erasure, name: &str) -> bool {
    let prefix = format!("{}/{}-", erasure.tenant(), erasure.signal.name());
    let month = name.strip_prefix(&prefix).and_then(|month| Month::parse(month).ok());
    month.is_some_and(|month| month.is_deleted_by(erasure))
}

/// Whether `uncounted` has no rows, and can be counted later. Counting cannot wait if the range reaches the end of `month`, or if
/// it is so old that it could soon be mistaken for a range whose rows have expired.
async fn can_wait(source: &Source, month: &Month, uncounted: TimeRange) -> bool {
    let is_inside = month.range.start_ns <= uncounted.start_ns && uncounted.end_ns < month.range.end_ns;
    let query = StreamQuery::new(source.tenant.clone(), source.signal, uncounted, source.memory.clone());
    is_inside
        && uncounted.length_ns() < source.lifetime_ns() / 4
        && source.store.label_names(query).await.is_ok_and(|names| names.is_empty())
}
