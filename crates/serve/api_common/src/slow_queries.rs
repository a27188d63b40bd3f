//! The slowest queries that this process has answered. They are kept in memory for a day.

use base::unit::{DAY_NS, MS_NS};
use model::Tenant;
use parking_lot::Mutex;
use serde::Serialize;
use std::collections::HashMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// Maximum number of queries kept per tenant. Beyond it, the tenant's fastest query is evicted.
const QUERIES_MAX: usize = 200;
/// Maximum number of queries kept in total. Beyond it, the tenant with the most entries loses its fastest query.
const ALL_QUERIES_MAX: usize = 5000;
/// Queries faster than this are not recorded.
const SECONDS_MIN: f64 = 0.1;
/// Queries are forgotten after this time without a repetition.
const AGE_MS_MAX: i64 = DAY_NS / MS_NS;
/// Query texts are truncated to this many characters.
const TEXT_CHARS_MAX: usize = 2000;

/// A slow query. Repeated runs share one entry.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct SlowQuery {
    #[serde(skip)]
    tenants: Vec<Tenant>,
    #[serde(skip)]
    restriction: Option<u64>,
    /// `logql`, `promql` or `traceql`.
    pub language: &'static str,
    /// The query text.
    pub query: String,
    /// Duration of the slowest run, including its time in the queue.
    pub seconds: f64,
    /// Number of runs that took at least 0.1 seconds.
    pub runs: u64,
    /// End of the newest of these runs, Unix milliseconds.
    pub last_ms: i64,
}

/// Slow queries, keyed by the first of their tenants. This state is classified as [`tenant_state::StateKind::SlowQueries`].
#[derive(Debug, Default)]
pub struct SlowQueries(Mutex<HashMap<Tenant, Vec<SlowQuery>>>);

impl SlowQueries {
    /// Notes a run that ended at `now_ms`, in Unix milliseconds.
    pub fn add(
        &self,
        tenants: &[Tenant],
        restriction: Option<u64>,
        language: &'static str,
        query: &str,
        took: Duration,
        now_ms: i64,
    ) {
        let seconds = took.as_secs_f64();
        if seconds < SECONDS_MIN || query.is_empty() {
            return;
        }
        let Some(tenant) = tenants.first() else { return };
        let query: String = query.chars().take(TEXT_CHARS_MAX).collect();
        let mut all = self.0.lock();
        let queries = all.entry(tenant.clone()).or_default();
        let same = queries.iter_mut().find(|one| {
            one.language == language
                && one.query == query
                && one.tenants == tenants
                && one.restriction == restriction
        });
        if let Some(known) = same {
            known.seconds = known.seconds.max(seconds);
            known.runs += 1;
            known.last_ms = now_ms;
            return;
        }
        queries.push(SlowQuery {
            tenants: tenants.to_vec(),
            restriction,
            language,
            query,
            seconds,
            runs: 1,
            last_ms: now_ms,
        });
        queries.sort_by(|a, b| b.seconds.total_cmp(&a.seconds));
        all.retain(|_, queries| {
            queries.retain(|one| now_ms.saturating_sub(one.last_ms) < AGE_MS_MAX);
            queries.truncate(QUERIES_MAX);
            !queries.is_empty()
        });
        if all.values().map(Vec::len).sum::<usize>() > ALL_QUERIES_MAX
            && let Some(longest) = all.values_mut().max_by_key(|queries| queries.len())
        {
            longest.pop();
        }
    }

    /// Drops the queries that have read `tenant`, including multi-tenant queries.
    pub fn forget_tenant(&self, tenant: &Tenant) {
        self.0.lock().retain(|_, queries| {
            queries.retain(|one| !one.tenants.contains(tenant));
            !queries.is_empty()
        });
    }

    /// Whether recording another query for any of `tenants` would evict a recorded query.
    pub fn is_full(&self, tenants: &[Tenant]) -> bool {
        let all = self.0.lock();
        all.values().map(Vec::len).sum::<usize>() >= ALL_QUERIES_MAX
            || tenants.iter().filter_map(|tenant| all.get(tenant)).any(|queries| queries.len() >= QUERIES_MAX)
    }

    /// Returns the queries that read only tenants among `tenants`, slowest first. A query's text can contain
    /// data, so a restricted reader sees only the queries with the same `restriction`.
    pub fn list(&self, tenants: &[Tenant], restriction: Option<u64>, now_ms: i64) -> Vec<SlowQuery> {
        let queries = self.0.lock();
        let mut own: Vec<SlowQuery> = tenants
            .iter()
            .flat_map(|tenant| queries.get(tenant).into_iter().flatten())
            .filter(|one| one.tenants.iter().all(|tenant| tenants.contains(tenant)))
            .filter(|one| now_ms.saturating_sub(one.last_ms) < AGE_MS_MAX)
            .filter(|one| restriction.is_none() || one.restriction == restriction)
            .cloned()
            .collect();
        own.sort_by(|a, b| b.seconds.total_cmp(&a.seconds));
        own
    }
}

/// Measures a query until it is dropped, so that cancelled and failed queries count, too.
#[derive(Debug)]
pub struct QueryTimer {
    /// The list in which the run is recorded.
    pub queries: Arc<SlowQueries>,
    /// Tenants whose data the query reads.
    pub tenants: Vec<Tenant>,
    /// Identifies the policies of a restricted reader.
    pub restriction: Option<u64>,
    /// `logql`, `promql` or `traceql`.
    pub language: &'static str,
    /// Text of the query; empty for other requests, which are not noted.
    pub query: String,
    /// Arrival of the request in Unix milliseconds.
    pub arrived_ms: i64,
    /// Time in the queue, before the start.
    pub queue_time: Duration,
    /// Start of the query.
    pub started: Instant,
}

impl Drop for QueryTimer {
    fn drop(&mut self) {
        let elapsed = self.started.elapsed();
        let now_ms = self.arrived_ms.saturating_add(i64::try_from(elapsed.as_millis()).unwrap_or(i64::MAX));
        self.queries.add(
            &self.tenants,
            self.restriction,
            self.language,
            &self.query,
            elapsed + self.queue_time,
            now_ms,
        );
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_slowest_queries_are_kept() {
        let queries = SlowQueries::default();
        let tenants = [Tenant::single()];
        let add = |text: &str, ms: u64, now_ms: i64| {
            queries.add(&tenants, None, "logql", text, Duration::from_millis(ms), now_ms);
        };
        add("quick", 99, 0);
        add("slow", 200, 1);
        add("slower", 300, 2);
        add("slow", 400, 3);
        let found = queries.list(&tenants, None, 4);
        let texts: Vec<_> = found.iter().map(|one| (one.query.as_str(), one.seconds, one.runs)).collect();
        assert_eq!(texts, [("slow", 0.4, 2), ("slower", 0.3, 1)]);
        assert!(queries.list(&[Tenant::new("other").unwrap()], None, 4).is_empty());
        assert_eq!(queries.list(&tenants, None, AGE_MS_MAX + 2).len(), 1, "the older one is forgotten");
        assert!(!queries.is_full(&tenants));
        for number in 0..QUERIES_MAX {
            add(&format!("query {number}"), 350, 5);
        }
        assert!(queries.is_full(&tenants));
        let found = queries.list(&tenants, None, 6);
        assert_eq!((found.len(), found[0].query.as_str()), (QUERIES_MAX, "slow"));
        assert!(found.iter().all(|one| one.query != "slower"), "the quickest makes room");
        let other = [Tenant::new("other").unwrap()];
        for number in 0..2 * QUERIES_MAX {
            queries.add(&other, None, "logql", &format!("query {number}"), Duration::from_secs(9), 6);
        }
        assert_eq!(queries.list(&tenants, None, 6), found, "the queries of another tenant displace none");
    }

    #[test]
    fn a_forgotten_tenant_also_loses_its_queries_of_several_tenants() {
        let queries = SlowQueries::default();
        let tenants = ["a", "b"].map(|name| Tenant::new(name).unwrap());
        for (read, text) in [(&tenants[..1], "a"), (&tenants[1..], "b"), (&tenants[..], "both")] {
            queries.add(read, None, "logql", text, Duration::from_secs(1), 0);
        }
        queries.forget_tenant(&tenants[1]);
        assert_eq!(Vec::from_iter(queries.list(&tenants, None, 0).into_iter().map(|one| one.query)), ["a"]);
    }

    #[test]
    fn restricted_readers_see_only_the_queries_of_their_policy() {
        let queries = SlowQueries::default();
        let tenants = [Tenant::single()];
        for (restriction, text) in [(None, "a"), (Some(1), "a"), (Some(2), "b")] {
            queries.add(&tenants, restriction, "logql", text, Duration::from_secs(1), 0);
        }
        let own = queries.list(&tenants, Some(1), 0);
        assert_eq!((own.len(), own[0].query.as_str(), own[0].runs), (1, "a", 1));
        assert_eq!(queries.list(&tenants, None, 0).len(), 3);
    }
}
