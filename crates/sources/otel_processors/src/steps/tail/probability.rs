//! Computes the probability that the policies keep a trace, regardless of its id.
//!
//! Each salt gives a trace an independent hash in `0..1`. `Cases::probability` splits the range of a hash at
//! each threshold that the decision depends on, until the decision is constant within each part. It then
//! weights the parts by their widths.
//!
//! For example, two probabilistic policies of 10% and 20% keep a trace with a probability of 0.2 if they
//! share a salt. With different salts, the probability is 0.1 + 0.9 * 0.2 = 0.28.

use super::policy::{Policy, hash};
use super::{TraceFacts, TraceId};
use xxhash_rust::xxh3::xxh3_64;

/// `Ok` with whether a policy samples the trace, or `Err` with the salt and threshold that the answer still depends on.
type Choice<'p> = Result<bool, (&'p str, f64)>;

struct Cases<'p> {
    facts: &'p TraceFacts,
    now_ns: i64,
    /// Bounds of the hashes in the current case, by salt. The last entry of a salt counts.
    bounds: Vec<(&'p str, (f64, f64))>,
    /// Salts on which the decision depends.
    salts: Vec<&'p str>,
}

/// Returns the probability that one of `policies` keeps a trace with `facts` and none drops it, and the position of the trace for its
/// [`Verdict`](super::Verdict). A rate limit counts as what it would decide now.
pub fn of_trace(policies: &[Policy], id: &TraceId, facts: &TraceFacts, now_ns: i64) -> (f64, f64) {
    let mut cases = Cases { facts, now_ns, bounds: Vec::new(), salts: Vec::new() };
    let probability = cases.probability(policies);
    match cases.salts[..] {
        [salt] => (probability, fraction(hash(salt, id))),
        // Unless exactly one salt decides, no single hash of the kept traces is uniformly distributed below the probability. An
        // independent hash is scaled to that range instead.
        _ => (probability, probability * fraction(xxh3_64(id))),
    }
}

fn fraction(hash: u64) -> f64 {
    hash as f64 / u64::MAX as f64
}

/// Combines choices, stopping at the first one that equals `decisive`: pass `true` for "any", and `false` for "all".
fn combine<'p>(decisive: bool, choices: impl Iterator<Item = Choice<'p>>) -> Choice<'p> {
    let mut result = Ok(!decisive);
    for choice in choices {
        if choice == Ok(decisive) {
            return choice;
        }
        result = result.and(choice);
    }
    result
}

impl<'p> Cases<'p> {
    /// Returns the probability that the trace is kept, given that its hashes lie within `self.bounds`.
    fn probability(&mut self, policies: &'p [Policy]) -> f64 {
        let wanted = combine(true, policies.iter().map(|policy| self.choice(policy)));
        let allowed = policies.iter().map(|policy| match policy {
            Policy::Drop(parts) => self.all(parts).map(|is_dropped| !is_dropped),
            _ => Ok(true),
        });
        let (salt, share) = match combine(false, allowed.chain([wanted])) {
            Ok(is_kept) => return f64::from(u8::from(is_kept)),
            Err(open) => open,
        };
        if !self.salts.contains(&salt) {
            self.salts.push(salt);
        }
        let (low, high) = self.bounds_of(salt);
        let [below, above] = [(low, share), (share, high)].map(|part| {
            self.bounds.push((salt, part));
            let probability = self.probability(policies);
            self.bounds.pop();
            probability
        });
        // The mean of `below` and `above`, weighted by the widths of the two parts.
        above + (below - above) * (share - low) / (high - low)
    }

    fn bounds_of(&self, salt: &str) -> (f64, f64) {
        self.bounds.iter().rfind(|(own, _)| *own == salt).map_or((0.0, 1.0), |(_, bounds)| *bounds)
    }

    fn all(&self, parts: &'p [Policy]) -> Choice<'p> {
        combine(false, parts.iter().map(|part| self.choice(part)))
    }

    fn choice(&self, policy: &'p Policy) -> Choice<'p> {
        match policy {
            Policy::Condition(condition) => Ok(condition.holds(self.facts)),
            Policy::Probabilistic { salt, threshold } => {
                let share = fraction(*threshold);
                let (low, high) = self.bounds_of(salt);
                if low < share && share < high { Err((salt.as_str(), share)) } else { Ok(share >= high) }
            }
            Policy::RateLimit(limit) => Ok(limit.has_room(self.facts, self.now_ns)),
            Policy::And(parts) => self.all(parts),
            Policy::Not(policy) => self.choice(policy).map(|is_chosen| !is_chosen),
            Policy::Drop(_) => Ok(false),
            Policy::Composite(composite) => {
                for allocation in &composite.allocations {
                    if self.choice(&allocation.policy)? {
                        return Ok(composite.has_room(allocation, self.facts, self.now_ns));
                    }
                }
                Ok(false)
            }
        }
    }
}
