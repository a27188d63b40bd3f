//! Volumes of calendar months, which are saved before retention removes their rows.

mod csv;
mod totals;

pub use csv::csv;
pub(crate) use totals::MonthTotals;

use crate::document::JsonDocuments;
use crate::source::Source;
use base::unit::{DAY_NS, SECOND_NS};
use base::{Error, Result};
use model::{Signal, Tenant, TimeRange};
use parking_lot::Mutex;
use std::collections::BTreeMap;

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
            let start = first.to_zoned(jiff::tz::TimeZone::UTC).ok()?.timestamp();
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

    fn document(&self, source: &Source) -> String {
        format!("{}/{}-{}", source.tenant, source.signal.name(), self.name)
    }
}

/// The monthly documents of all tenants.
pub struct Ledger {
    documents: JsonDocuments,
    /// Times until which the documents are known to count, so that an update without work makes no request.
    saved_until_ns: Mutex<BTreeMap<(Tenant, Signal), i64>>,
}

impl Ledger {
    pub(crate) fn new(documents: JsonDocuments) -> Self {
        Self { documents, saved_until_ns: Mutex::default() }
    }

    /// Counts the days that ended a day ago, which leaves time for late rows. Rows that live less than three days are counted in
    /// thirds of their lifetime instead. Totals and their end are one document, so no node can count a period twice.
    pub(crate) async fn update(&self, source: &Source) -> Result<()> {
        let period_ns = (source.lifetime_ns() / 3).clamp(SECOND_NS, DAY_NS);
        let due_ns = (source.now_ns / period_ns - 1) * period_ns;
        let key = (source.tenant.clone(), source.signal);
        let saved_until_ns = self.saved_until_ns.lock().get(&key).copied().unwrap_or(0);
        let last = Month::of(due_ns - 1)?;
        let mut outcome = Ok(true);
        for month in [Month::of(last.range.start_ns - 1)?, last] {
            let end_ns = due_ns.min(month.range.end_ns);
            if saved_until_ns < end_ns {
                // A block of the earlier month that cannot be read must not hold up the later one.
                let is_saved = self.update_month(source, &month, end_ns).await;
                outcome = outcome.and_then(|are_saved| is_saved.map(|is_saved| are_saved && is_saved));
            }
        }
        if outcome? {
            self.saved_until_ns.lock().insert(key, due_ns);
        }
        Ok(())
    }

    async fn update_month(&self, source: &Source, month: &Month, end_ns: i64) -> Result<bool> {
        let name = month.document(source);
        let (version, totals) = self.documents.read::<MonthTotals>(&name).await?;
        if totals.until_ns >= end_ns {
            return Ok(true);
        }
        let totals = totals.extend(source, TimeRange::new(month.range.start_ns, end_ns)).await?;
        self.documents.replace(&name, version, totals).await
    }

    /// Returns the saved totals that the reader may see.
    async fn saved(&self, source: &Source, month: &Month) -> Result<MonthTotals> {
        let (_, totals) = self.documents.read::<MonthTotals>(&month.document(source)).await?;
        let (policy, signal) = (source.policy.clone(), source.signal);
        source.pool.run(move || totals.restrict(&policy, signal)).await?
    }
}
