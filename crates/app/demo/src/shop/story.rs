//! Incidents and deployments of the shop. They repeat each hour, counted from the first start of the demo.

use std::ops::Range;

const PERIOD_S: i64 = 3600;

/// How many seconds of the current period have passed at the first start. The demo's initial history contains each incident once.
const LEAD_S: i64 = 3000;

/// The seconds within a period during which each incident lasts. The last incident is still ongoing at the first start.
const INCIDENTS: [(Range<i64>, Incident); 4] = [
    (240..480, Incident::SlowNetwork),
    (OOM_KILLS_S, Incident::OomKills),
    (1740..1980, Incident::SlowDatabase),
    (POOL_EXHAUSTED_S, Incident::PoolExhausted),
];
const OOM_KILLS_S: Range<i64> = 990..1230;
const POOL_EXHAUSTED_S: Range<i64> = 2580..3240;

/// Seconds from the faulty deployment of `payment` to its first failure.
const WARM_UP_S: i64 = 30;
/// Second of a period in which `frontend` is deployed, without any harm.
const FRONTEND_DEPLOYED_S: i64 = 720;

/// The seconds between OOM kills, and the seconds for which `stock` is down after each.
const KILL_INTERVAL_S: i64 = 80;
const DOWN_S: i64 = 40;
/// Seconds before the first OOM kill in which the memory grows.
const LEAK_S: i64 = 300;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Incident {
    /// Calls from `checkout` to `payment` are delayed by the network.
    SlowNetwork,
    /// `stock` is killed for lack of memory, again and again.
    OomKills,
    /// The database of `stock` is slow.
    SlowDatabase,
    /// A new version of `payment` runs out of connections to its bank.
    PoolExhausted,
}

/// State of the shop in one second.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Moment {
    /// Unix time.
    pub second: i64,
    /// The number of the period. It is negative before the first period, when no incidents occur.
    period: i64,
    /// Seconds since the start of the period.
    offset_s: i64,
}

/// The pod of a service.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Pod {
    pub service: &'static str,
    pub version: String,
    pub replica_set: String,
    pub name: String,
}

impl Moment {
    /// Returns the moment at Unix time `second` in a demo that was first started at `origin`.
    pub fn new(origin: i64, second: i64) -> Self {
        let age_s = second - origin + LEAD_S;
        Self { second, period: age_s.div_euclid(PERIOD_S), offset_s: age_s.rem_euclid(PERIOD_S) }
    }

    pub fn incident(self) -> Option<Incident> {
        let found =
            INCIDENTS.iter().find(|(seconds, _)| self.period >= 0 && seconds.contains(&self.offset_s));
        found.map(|(_, incident)| *incident)
    }

    pub fn is_down(self, service: &str) -> bool {
        service == "stock" && self.last_oom_kill().is_some_and(|killed| self.second - killed < DOWN_S)
    }

    /// Returns how many times the second `offset_s` of a period has been reached.
    fn times_passed(self, offset_s: i64) -> i64 {
        (self.period + i64::from(self.offset_s >= offset_s)).max(0)
    }

    /// Number of all OOM kills of `stock`.
    pub fn oom_kills(self) -> i64 {
        OOM_KILLS_S.step_by(KILL_INTERVAL_S as usize).map(|offset_s| self.times_passed(offset_s)).sum()
    }

    /// Unix time of the latest OOM kill.
    pub fn last_oom_kill(self) -> Option<i64> {
        let kills = OOM_KILLS_S.step_by(KILL_INTERVAL_S as usize);
        let age_s = kills.map(|offset_s| (self.offset_s - offset_s).rem_euclid(PERIOD_S)).min()?;
        (self.oom_kills() > 0).then_some(self.second - age_s)
    }

    /// Returns the share of its spare memory that `stock` has leaked, from 0 to 1. It rises during the
    /// `LEAK_S` before the first OOM kill, and again between each restart and the next kill. After the last
    /// kill it stays at 0.
    pub fn leaked_share(self) -> f64 {
        let since_kill_s = self.offset_s - OOM_KILLS_S.start;
        let share = |part_s: i64, whole_s: i64| (part_s as f64 / whole_s as f64).max(0.0);
        if self.period < 0 || self.offset_s >= OOM_KILLS_S.end - KILL_INTERVAL_S {
            0.0
        } else if since_kill_s < 0 {
            share(LEAK_S + since_kill_s, LEAK_S)
        } else {
            share(since_kill_s % KILL_INTERVAL_S - DOWN_S, KILL_INTERVAL_S - DOWN_S)
        }
    }

    /// Returns the current pod of `service`. Its name is derived from the version, so each deployment gives a
    /// new pod.
    pub fn pod(self, service: &'static str) -> Pod {
        let (major, minor, patch) = match service {
            "frontend" => (4, 2 + self.times_passed(FRONTEND_DEPLOYED_S), 0),
            "payment" => {
                // Each faulty deployment raises the minor version. The patch number is 0 while the fault
                // lasts, and 1 once it is fixed.
                let faulty = self.times_passed(POOL_EXHAUSTED_S.start - WARM_UP_S);
                (1, 8 + faulty, i64::from(faulty == self.times_passed(POOL_EXHAUSTED_S.end)))
            }
            _ => (2, service.len() as i64, 3),
        };
        let hash = super::Random((minor * 2 + patch) as u64 ^ ((service.len() as u64) << 32)).next();
        let replica_set = format!("{service}-{:09x}", hash >> 28);
        let name = format!("{replica_set}-{:05x}", hash & 0xf_ffff);
        Pod { service, version: format!("{major}.{minor}.{patch}"), replica_set, name }
    }
}

impl Pod {
    /// Attributes of the resource of its spans.
    pub fn attributes(&self) -> [(&'static str, &str); 6] {
        [
            ("deployment.environment.name", "production"),
            ("k8s.namespace.name", "shop"),
            ("k8s.pod.name", &self.name),
            ("service.name", self.service),
            ("service.namespace", "shop"),
            ("service.version", &self.version),
        ]
    }
}
