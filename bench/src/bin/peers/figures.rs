//! The costs in a row of the report, and their ratios.

/// The part that a server has in a comparison.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    Trefoil,
    /// Another program of Trefoil.
    Baseline,
    Peer,
}

/// The meaning of the cost that Trefoil's is divided by.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Reference {
    Peer,
    /// The plain equivalent of a query that Grafana writes, in the same program.
    PlainForm,
    /// The same query without hidden fields, in the same program.
    FullAccess,
}

/// Trefoil's cost, and the costs that it is compared with.
#[derive(Clone, Copy)]
pub struct Figures {
    pub own: f64,
    pub kind: Reference,
    pub reference: Option<f64>,
    pub baseline: Option<f64>,
    /// Trefoil's cost as a multiple of the reference.
    pub ratio: Option<f64>,
    /// Trefoil's cost as a multiple of the baseline's.
    pub change: Option<f64>,
    /// The baseline's cost as a multiple of its reference.
    pub baseline_ratio: Option<f64>,
}

impl Figures {
    pub fn new(own: f64, peer: Option<f64>) -> Self {
        Self::beside_peer(own, peer, None)
    }

    fn beside_peer(own: f64, peer: Option<f64>, baseline: Option<f64>) -> Self {
        Self {
            own,
            kind: Reference::Peer,
            reference: peer,
            baseline,
            ratio: peer.map(|peer| own / peer),
            change: baseline.map(|baseline| own / baseline),
            baseline_ratio: baseline.zip(peer).map(|(baseline, peer)| baseline / peer),
        }
    }

    /// Figures of the costs of servers. Those with the same role are added up.
    pub fn of(costs: impl IntoIterator<Item = (Role, f64)>) -> Self {
        let costs: Vec<_> = costs.into_iter().collect();
        let sum = |role| costs.iter().filter(|cost| cost.0 == role).map(|cost| cost.1).reduce(|a, b| a + b);
        Self::beside_peer(sum(Role::Trefoil).unwrap_or(f64::NAN), sum(Role::Peer), sum(Role::Baseline))
    }

    /// Figures of programs that are their own reference. Each has a cost and a reference cost, and Trefoil comes first.
    pub fn of_pairs(kind: Reference, pairs: &[[f64; 2]]) -> Self {
        let [own, reference] = pairs[0];
        let baseline = pairs.get(1);
        Self {
            kind,
            baseline_ratio: baseline.map(|[cost, reference]| cost / reference),
            ..Self::beside_peer(own, Some(reference), baseline.map(|pair| pair[0]))
        }
    }

    /// Each ratio is the median of those of the rounds, because other load affects all servers of a round alike.
    pub fn median(rounds: &[Self]) -> Self {
        Self::combine(rounds, median)
    }

    pub fn geometric_mean(rows: &[Self]) -> Self {
        Self::combine(rows, |values| {
            let sum = values.iter().map(|value| value.ln()).reduce(|a, b| a + b)?;
            Some((sum / values.len() as f64).exp())
        })
    }

    fn combine(all: &[Self], mean: fn(Vec<f64>) -> Option<f64>) -> Self {
        let of = |value: fn(&Self) -> Option<f64>| mean(all.iter().filter_map(value).collect());
        Self {
            own: of(|one| Some(one.own)).unwrap_or(f64::NAN),
            kind: all.first().map_or(Reference::Peer, |one| one.kind),
            reference: of(|one| one.reference),
            baseline: of(|one| one.baseline),
            ratio: of(|one| one.ratio),
            change: of(|one| one.change),
            baseline_ratio: of(|one| one.baseline_ratio),
        }
    }
}

pub fn median(mut values: Vec<f64>) -> Option<f64> {
    values.sort_unstable_by(f64::total_cmp);
    Some(f64::midpoint(*values.get(values.len() / 2)?, values[(values.len() - 1) / 2]))
}
