//! A limit that many holders share, such as the limit on the streams of a tenant.
//!
//! Below the limit, every request for more items is granted. Beyond it, there is a reserve of a fifth of the limit, so that one runaway
//! holder does not block all others. Only holders with less than a tenth of the limit may use the reserve.
//!
//! A holder has up to two owners. For example, the owners of one metric of one service are the metric's name
//! and the service. No owner gets more than half of the reserve, so there is room for other owners even if
//! all of one owner's holders run away.
//!
//! With a limit of 1,000, the total can reach 1,200. Above 1,000, only holders with fewer than 100 items get
//! more, and each owner gets at most 100 more.

use hashbrown::HashMap;

/// A holder counts as large, and may not use the reserve, once it holds `limit / LARGE_PART` items.
const LARGE_PART: u64 = 10;
/// The reserve is `RESERVE_PARTS * (limit / LARGE_PART)` items, so a limit below 10 has no reserve.
const RESERVE_PARTS: u64 = 2;
/// An owner gets at most the reserve divided by this number.
const OWNER_PART: u64 = 2;

/// The numbers of items of each holder and owner. Names are hashed, so two names with the same hash count as one.
#[derive(Debug, Default)]
pub struct Shares {
    total: u64,
    holders: HashMap<u32, HolderCount>,
    owners: HashMap<u32, OwnerCount>,
    /// Whether items were taken from the reserve since the total was last within the limit.
    is_reserve_used: bool,
}

#[derive(Debug, Default)]
struct HolderCount {
    count: u32,
    owners: [Option<u32>; 2],
}

#[derive(Clone, Copy, Debug, Default)]
struct OwnerCount {
    count: u32,
    /// Number of items that the owner has taken from the reserve since the total was last within the limit.
    from_reserve: u32,
}

/// A holder that asks for more items. All names are hashes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Holder {
    /// Name of the holder.
    pub name: u32,
    /// Names of its owners.
    pub owners: [Option<u32>; 2],
}

/// The party that has used up a limit.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum UsedBy {
    /// All holders together.
    #[default]
    All,
    /// The holder that asks, with its number of items.
    Holder(u64),
    /// The holder's first owner, with its number of items.
    FirstOwner(u64),
    /// The holder's second owner, with its number of items.
    SecondOwner(u64),
}

impl UsedBy {
    /// Scales an item count from one node to the whole cluster, assuming that all `nodes` hold equal parts.
    #[must_use]
    pub fn on_nodes(self, nodes: u64) -> Self {
        match self {
            Self::All => Self::All,
            Self::Holder(count) => Self::Holder(count.saturating_mul(nodes)),
            Self::FirstOwner(count) => Self::FirstOwner(count.saturating_mul(nodes)),
            Self::SecondOwner(count) => Self::SecondOwner(count.saturating_mul(nodes)),
        }
    }
}

impl Shares {
    /// Number of items of all holders.
    pub fn total(&self) -> u64 {
        self.total
    }

    /// Number of items that belong to `owner`, over all holders.
    pub fn owned(&self, owner: u32) -> u64 {
        self.owners.get(&owner).map_or(0, |owned| owned.count.into())
    }

    fn held(&self, holder: u32) -> u64 {
        self.holders.get(&holder).map_or(0, |held| held.count.into())
    }

    /// Adds `count` items to `holder`, if the limit or the reserve has room for them.
    ///
    /// # Errors
    /// Returns the party that has used up `limit`. Nothing is added then.
    pub fn take(&mut self, holder: Holder, count: u32, limit: u64) -> Result<(), UsedBy> {
        let wanted = self.total + u64::from(count);
        let is_beyond = wanted > limit;
        if is_beyond {
            self.check_reserve(holder, count, wanted, limit)?;
        } else if std::mem::take(&mut self.is_reserve_used) {
            self.owners.values_mut().for_each(|owned| owned.from_reserve = 0);
        }
        self.add(holder, count);
        if is_beyond {
            self.is_reserve_used = true;
            for owner in holder.owners.iter().flatten() {
                self.owners.entry(*owner).or_default().from_reserve += count;
            }
        }
        Ok(())
    }

    fn check_reserve(&self, holder: Holder, count: u32, wanted: u64, limit: u64) -> Result<(), UsedBy> {
        let large = limit / LARGE_PART;
        let held = self.held(holder.name);
        let reserve = RESERVE_PARTS * large;
        if held >= large.max(1) {
            return Err(UsedBy::Holder(held));
        }
        if wanted > limit + reserve {
            return Err(UsedBy::All);
        }
        for (owner, used_by) in holder.owners.iter().zip([UsedBy::FirstOwner, UsedBy::SecondOwner]) {
            let owned = owner.and_then(|owner| self.owners.get(&owner)).copied().unwrap_or_default();
            if u64::from(owned.from_reserve) + u64::from(count) > reserve.div_ceil(OWNER_PART) {
                return Err(used_by(owned.count.into()));
            }
        }
        Ok(())
    }

    /// Adds `count` items to `holder` without checking the limit.
    pub fn add(&mut self, holder: Holder, count: u32) {
        self.total += u64::from(count);
        let held = self.holders.entry(holder.name).or_insert(HolderCount { count: 0, owners: holder.owners });
        held.count = held.count.saturating_add(count);
        // Charge the stored owners, not the ones in the argument, because `remove` subtracts from the stored
        // ones.
        for owner in held.owners.iter().flatten() {
            let owned = self.owners.entry(*owner).or_default();
            owned.count = owned.count.saturating_add(count);
        }
    }

    /// Subtracts `count` items from the holder whose name is `holder`, and from its owners.
    pub fn remove(&mut self, holder: u32, count: u32) {
        self.total = self.total.saturating_sub(count.into());
        let Some(held) = self.holders.get_mut(&holder) else { return };
        held.count = held.count.saturating_sub(count);
        for owner in held.owners.iter().flatten() {
            if let Some(owned) = self.owners.get_mut(owner) {
                owned.count = owned.count.saturating_sub(count);
                if owned.count == 0 {
                    self.owners.remove(owner);
                }
            }
        }
        if held.count == 0 {
            self.holders.remove(&holder);
        }
    }

    /// Releases memory that is not needed any more.
    pub fn shrink(&mut self) {
        self.holders.shrink_to_fit();
        self.owners.shrink_to_fit();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SHOP: u32 = 100;
    const BANK: u32 = 101;

    /// A metric of a service.
    fn holder(metric: u32, service: u32) -> Holder {
        Holder { name: 1000 * service + metric, owners: [Some(10_000_000 + metric), Some(service)] }
    }

    /// How many of `wanted` things the holder gets one by one, and who has used up the limit of 1000.
    fn taken(shares: &mut Shares, metric: u32, service: u32, wanted: u64) -> (u64, Option<UsedBy>) {
        for taken in 0..wanted {
            if let Err(used_by) = shares.take(holder(metric, service), 1, 1000) {
                return (taken, Some(used_by));
            }
        }
        (wanted, None)
    }

    #[test]
    fn an_accident_in_one_holder_leaves_room_for_others() {
        let mut shares = Shares::default();
        assert_eq!(taken(&mut shares, 1, SHOP, 50), (50, None));
        assert_eq!(taken(&mut shares, 2, SHOP, 5000), (950, Some(UsedBy::Holder(950))));
        assert_eq!(taken(&mut shares, 1, SHOP, 20), (20, None), "another metric of the service");
        assert_eq!(taken(&mut shares, 2, BANK, 20), (20, None), "the metric of another service");
        assert_eq!(taken(&mut shares, 3, BANK, 70), (70, None), "a new metric");
        assert_eq!(shares.total(), 1110);
    }

    #[test]
    fn an_accident_in_all_holders_of_an_owner_stays_with_it() {
        let mut shares = Shares::default();
        let refused: Vec<UsedBy> =
            (0..2000).filter_map(|metric| taken(&mut shares, metric, SHOP, 1).1).collect();
        assert_eq!((refused.len(), refused[0]), (900, UsedBy::SecondOwner(1100)));
        assert_eq!(taken(&mut shares, 1, BANK, 60), (60, None));
        assert_eq!(taken(&mut shares, 2, BANK + 1, 60), (40, Some(UsedBy::All)), "the reserve is bounded");
        assert_eq!(shares.total(), 1200);

        let mut shares = Shares::default();
        let refused: Vec<UsedBy> =
            (0..500).filter_map(|service| taken(&mut shares, 1, service, 3).1).collect();
        assert_eq!(refused[0], UsedBy::FirstOwner(1100), "a metric of many services");
    }

    #[test]
    fn what_is_given_back_can_be_taken_again() {
        let mut shares = Shares::default();
        assert_eq!(taken(&mut shares, 1, SHOP, 1001).0, 1000);
        assert_eq!(taken(&mut shares, 2, SHOP, 101), (100, Some(UsedBy::Holder(100))));
        shares.remove(holder(1, SHOP).name, 700);
        assert_eq!((shares.total(), shares.owned(SHOP)), (400, 400));
        assert_eq!(taken(&mut shares, 1, SHOP, 1000).0, 600);
        assert_eq!(taken(&mut shares, 3, SHOP, 99).0, 99, "the owner has its part of the reserve again");
        for metric in 1..4 {
            shares.remove(holder(metric, SHOP).name, 900);
        }
        assert_eq!((shares.holders.len(), shares.owners.len()), (0, 0));
    }

    #[test]
    fn a_small_limit_has_no_reserve() {
        let mut shares = Shares::default();
        let mut take = |name| shares.take(Holder { name, owners: [None; 2] }, 1, 2);
        assert_eq!([take(1), take(2), take(3)], [Ok(()), Ok(()), Err(UsedBy::All)]);
    }
}
