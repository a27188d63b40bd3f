//! The share of a rate limit that one distributor in a cluster may use.
//!
//! Each distributor measures the *demand* on its limits: the traffic that senders offer, accepted or not, as a fraction of the limit. A
//! distributor with significant demand asks its peers for their demands and takes the remainder. If total demand exceeds the limit, the
//! busiest distributors get equal shares (max-min fairness). A peer that does not answer is assumed to use an equal share.
//! So no distributor ever gets less than an equal share, and no push waits for another node.

use crate::RateLimit;
use crate::rate_limiter::BUCKETS_MAX;
use base::unit::{MINUTE_NS, SECOND_NS};
use hashbrown::HashMap;
use limits::Limits;
use model::{Signal, Tenant};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

/// Time constant in seconds with which a demand decays.
const WINDOW_S: f64 = 10.0;
/// Demand below which a limit counts as unused.
const DEMAND_MIN: f64 = 0.001;
/// A distributor starts polling its peers when its demand exceeds this fraction of an equal share. The threshold is low so that the answers
/// arrive before the burst is used up.
const ASKING_DEMAND: f64 = 0.1;
/// How long a distributor keeps polling its peers after its demand drops. This covers the pauses of senders with large batches.
const ASKING_NS: i64 = 5 * MINUTE_NS;
/// How long the peers' answers stay valid.
const VALID_NS: i64 = 5 * SECOND_NS;

/// Names one rate limit.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct RateKey {
    /// The tenant that has the limit.
    pub tenant: Tenant,
    /// The signal that it applies to.
    pub signal: Signal,
    /// Name of the ingestion policy; `None` for the rate of the tenant itself.
    pub policy: Option<String>,
}

/// One distributor's demand on each limit, as reported to its peers.
pub type RateDemands = Vec<(RateKey, f64)>;

/// The demands of this distributor and of the others.
#[derive(Debug, Default)]
pub struct RateShares {
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    /// Number of other distributors.
    peers: usize,
    /// This distributor's demands. This state belongs to [`tenant_state::StateKind::Counters`].
    own: HashMap<RateKey, Demand>,
    /// Last time at which a demand was above [`ASKING_DEMAND`].
    needed_ns: Option<i64>,
    /// The demands of the peers that have answered, in ascending order. This state belongs to [`tenant_state::StateKind::Counters`].
    answers: HashMap<RateKey, Vec<f64>>,
    answer_count: usize,
    answered_ns: i64,
}

#[derive(Debug)]
struct Demand {
    fraction: f64,
    updated_ns: i64,
}

impl Demand {
    fn at(&self, now_ns: i64) -> f64 {
        let passed_s = now_ns.saturating_sub(self.updated_ns).max(0) as f64 / SECOND_NS as f64;
        self.fraction * (-passed_s / WINDOW_S).exp()
    }
}

impl RateShares {
    /// Records that a push wants `tokens` from `limit`, which is one of `limits`, and returns the share of that limit that this distributor
    /// may use now. The burst is not divided, because a single push must fit into it.
    pub fn share(
        &self,
        key: RateKey,
        limits: &Limits,
        limit: RateLimit,
        tokens: u64,
        now_ns: i64,
    ) -> RateLimit {
        let mut state = self.state.lock();
        if state.peers == 0 || limits.ingestion_rate_strategy != "global" || limit.per_second <= 0.0 {
            return limit;
        }
        let fraction = state.fraction(&key, now_ns);
        // The table is full, so this demand cannot be reported to peers. Use no more than an equal share.
        if state.own.len() >= BUCKETS_MAX * Signal::ALL.len() && !state.own.contains_key(&key) {
            return RateLimit { per_second: limit.per_second * state.equal_share(), ..limit };
        }
        let demand = state.own.entry(key).or_insert(Demand { fraction: 0.0, updated_ns: now_ns });
        let wanted = demand.at(now_ns) + tokens as f64 / (limit.per_second * WINDOW_S);
        *demand = Demand { fraction: wanted, updated_ns: now_ns };
        if wanted > ASKING_DEMAND * state.equal_share() {
            state.needed_ns = Some(now_ns);
        }
        RateLimit { per_second: limit.per_second * fraction, ..limit }
    }

    /// Sets the number of other distributors, and forgets unused limits. Returns whether the others should be asked for their demands.
    pub fn update(&self, peers: usize, now_ns: i64) -> bool {
        let mut state = self.state.lock();
        state.peers = peers;
        state.own.retain(|_, demand| demand.at(now_ns) >= DEMAND_MIN);
        let is_needed =
            peers > 0 && state.needed_ns.is_some_and(|at_ns| now_ns.saturating_sub(at_ns) < ASKING_NS);
        if !is_needed {
            (state.answers, state.answer_count) = (HashMap::new(), 0);
        }
        is_needed
    }

    /// The demands of this distributor.
    pub fn demands(&self, now_ns: i64) -> RateDemands {
        self.state.lock().own.iter().map(|(key, demand)| (key.clone(), demand.at(now_ns))).collect()
    }

    /// Replaces the known demands of the other distributors by one list for each that has answered.
    pub fn set_answers(&self, lists: Vec<RateDemands>, now_ns: i64) {
        let count = lists.len();
        let mut answers = HashMap::<_, Vec<f64>>::new();
        for (key, demand) in lists.into_iter().flatten() {
            answers.entry(key).or_default().push(demand.max(0.0));
        }
        answers.values_mut().for_each(|demands| demands.sort_by(f64::total_cmp));
        let mut state = self.state.lock();
        (state.answers, state.answer_count, state.answered_ns) = (answers, count, now_ns);
    }
}

impl State {
    fn equal_share(&self) -> f64 {
        1.0 / (self.peers + 1) as f64
    }

    /// Returns the fraction of a limit that this distributor may use, by max-min fairness.
    ///
    /// Peers with small demands get what they demand, and the rest is split equally between this distributor
    /// and the busier peers. For example, with two peers that demand 0.1 and 0.6, this distributor gets (1 -
    /// 0.1) / 2 = 0.45.
    fn fraction(&self, key: &RateKey, now_ns: i64) -> f64 {
        if !(0..VALID_NS).contains(&now_ns.saturating_sub(self.answered_ns)) {
            return self.equal_share();
        }
        let demands = self.answers.get(key).map_or(&[][..], Vec::as_slice);
        // Each peer that has not answered is assumed to use an equal share.
        let mut left = 1.0 - self.peers.saturating_sub(self.answer_count) as f64 * self.equal_share();
        let mut takers = demands.len() + 1;
        for demand in demands {
            if *demand >= left / takers as f64 {
                break;
            }
            (left, takers) = (left - demand, takers - 1);
        }
        (left / takers as f64).max(self.equal_share())
    }
}

#[cfg(test)]
mod tests;
