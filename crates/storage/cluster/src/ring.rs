//! The ring: which ingester leads which streams.
//!
//! The ring has [`TOKENS`] evenly spaced tokens. Each token ranks all ingesters by a hash of token and name
//! (rendezvous hashing), and goes to the first one that is not full. An ingester is full with 5 % more tokens
//! than the mean.
//!
//! So every node computes the same ring from the same names, and a node that joins or dies moves hardly more
//! tokens than must move. With random tokens, as other systems use, the fullest of 100 nodes gets a third
//! more than the mean.

use std::cmp::Reverse;
use std::collections::VecDeque;
use std::sync::{Arc, Mutex, PoisonError};
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

/// Number of tokens of a ring.
pub const TOKENS: usize = 1 << TOKEN_BITS;
/// Number of bits of a token.
pub const TOKEN_BITS: u32 = 14;
/// Tokens that an ingester may have, in percent of the mean.
const MAX_SHARE_PERCENT: usize = 105;
/// Number of rings that are cached for reuse.
const KEPT_RINGS: usize = 16;

/// The most recently built rings. Nodes that leave and rejoin produce the same few rings, and building a ring
/// for 100 nodes takes some milliseconds.
static KEPT: Mutex<VecDeque<Arc<Ring>>> = Mutex::new(VecDeque::new());

/// Position of a token on the ring, below [`TOKENS`].
pub type Token = u16;

/// Token of a stream.
///
/// A tenant's streams are spread over 2^`width` tokens. With a width of 0 they all have one leader. Each
/// further bit doubles the number of tokens, and half of the streams keep theirs. So a small tenant has one
/// head and one block per flush, and a large one uses every ingester.
pub fn token(tenant: &str, fingerprint: u64, width: u32) -> Token {
    let tenant_bits = xxh3_64(tenant.as_bytes()) as usize;
    // The middle bits are used, because a head already uses the lowest and highest bits for its shards and
    // slots.
    let stream_bits = (fingerprint >> 32) as usize & (TOKENS - 1);
    let dropped_bits = TOKEN_BITS - width.min(TOKEN_BITS);
    let spread = stream_bits >> dropped_bits << dropped_bits;
    ((tenant_bits + spread) % TOKENS) as Token
}

/// Owners of all tokens among a set of ingesters.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Ring {
    /// Names of the ingesters, ascending, without repeats.
    names: Vec<Arc<str>>,
    /// For each token the position of its owner in `names`; empty when there is no ingester.
    owners: Vec<u16>,
}

impl Ring {
    /// The ring of the ingesters called `names`, in any order.
    pub fn new(names: impl IntoIterator<Item = Arc<str>>) -> Self {
        let mut names: Vec<Arc<str>> = names.into_iter().collect();
        names.sort_unstable();
        names.dedup();
        names.truncate(usize::from(u16::MAX));
        if names.is_empty() {
            return Self::default();
        }
        let max_tokens = (TOKENS * MAX_SHARE_PERCENT).div_ceil(names.len() * 100);
        let mut counts = vec![0; names.len()];
        let owners = (0..TOKENS).map(|token| {
            let with_room = (0..names.len()).filter(|at| counts[*at] < max_tokens);
            // The capacities add up to at least the number of tokens, so some ingester always has room.
            let owner = with_room.max_by_key(|at| rank(token as Token, &names[*at])).unwrap_or(0);
            counts[owner] += 1;
            owner as u16
        });
        let owners = owners.collect();
        Self { names, owners }
    }

    /// Returns the ring of the ingesters called `names`, which must be ascending and distinct. A recently
    /// built ring is reused.
    pub fn shared(names: impl Iterator<Item = Arc<str>> + Clone) -> Arc<Self> {
        let kept = || KEPT.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(ring) = kept().iter().find(|ring| names.clone().eq(ring.names.iter().cloned())) {
            return ring.clone();
        }
        let ring = Arc::new(Self::new(names));
        let mut kept = kept();
        kept.truncate(KEPT_RINGS - 1);
        kept.push_front(ring.clone());
        ring
    }

    /// Names of the ingesters, ascending.
    pub fn names(&self) -> &[Arc<str>] {
        &self.names
    }

    /// The ingester that leads the streams of `token`; `None` when there is no ingester.
    pub fn owner(&self, token: Token) -> Option<&Arc<str>> {
        self.names.get(usize::from(*self.owners.get(usize::from(token))?))
    }

    /// All ingesters in failover order for `token`: each leads its streams if the ingesters before it do not
    /// respond.
    pub fn preference(&self, token: Token) -> Vec<&Arc<str>> {
        let owner = self.owner(token);
        let mut preference: Vec<&Arc<str>> = self.names.iter().collect();
        preference.sort_by_key(|name| (Some(*name) != owner, Reverse(rank(token, name))));
        preference
    }

    /// Returns the ingester that leads `token`'s streams, skipping the ingesters for which `is_absent` is
    /// true.
    pub fn leader(&self, token: Token, is_absent: impl Fn(&Arc<str>) -> bool) -> Option<&Arc<str>> {
        let owner = self.owner(token).filter(|owner| !is_absent(owner));
        let present = || self.names.iter().filter(|name| !is_absent(name));
        owner.or_else(|| present().max_by_key(|name| rank(token, name)))
    }

    /// Tokens that `name` owns, as positions on the 32-bit ring that Loki's tools show.
    pub fn tokens_of(&self, name: &str) -> Vec<u32> {
        let Ok(at) = self.names.binary_search_by(|known| (**known).cmp(name)) else { return Vec::new() };
        let own = self.owners.iter().enumerate().filter(|(_, owner)| usize::from(**owner) == at);
        own.map(|(token, _)| (token as u32) << (u32::BITS - TOKEN_BITS)).collect()
    }
}

/// Preference of `token` for the ingester `name`; the highest is the first choice.
fn rank(token: Token, name: &str) -> u64 {
    xxh3_64_with_seed(name.as_bytes(), u64::from(token))
}

#[cfg(test)]
mod tests;
