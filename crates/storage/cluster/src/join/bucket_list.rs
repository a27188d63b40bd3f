//! The list of members in the bucket, by which nodes find each other without DNS. The format is described in
//! `docs/internals/format/cluster.md`.

use super::AddressList;
use base::unit::{HOUR_NS, MINUTE_NS};
use base::{Clock, Error, Result};
use bucket::Bucket;
use model::BoxFuture;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;

const PREFIX: &str = "cluster/members";
/// Interval at which a node writes a new object with its address.
const RENEWAL_NS: i64 = MINUTE_NS;
/// Age from which an object is ignored: the node has missed several renewals.
const EXPIRY_NS: i64 = 5 * MINUTE_NS;
/// Age from which any node deletes an object.
const DELETION_NS: i64 = HOUR_NS;

/// This node's entry in the list, and the addresses of the others.
pub struct BucketList {
    bucket: Bucket,
    own_name: Arc<str>,
    clock: Clock,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// Time and result of the last reading.
    read: Option<(i64, Vec<String>)>,
    /// Addresses by the name of their object. Objects never change.
    addresses: BTreeMap<String, String>,
}

#[derive(Serialize, Deserialize)]
struct MemberObject {
    version: u32,
    address: String,
}

impl BucketList {
    /// The list in `bucket`, with an entry for the node called `own_name`.
    pub fn new(bucket: Bucket, own_name: Arc<str>) -> Self {
        Self { clock: bucket.clock().clone(), bucket, own_name, state: Mutex::default() }
    }

    /// Writes a new object with this node's address, deletes outdated objects, and returns the current
    /// addresses of the other nodes. Within `RENEWAL_NS` of the last reading, it returns the cached addresses
    /// instead.
    async fn renew_and_read(&self, own_address: &str) -> Result<Vec<String>> {
        let now_ns = self.clock.now_ns();
        if let Some((read_ns, addresses)) = &self.state.lock().read
            && now_ns.saturating_sub(*read_ns) < RENEWAL_NS
        {
            return Ok(addresses.clone());
        }
        let own_object = format!("{PREFIX}/{}/{now_ns:020}", self.own_name);
        let content = MemberObject { version: 1, address: own_address.to_owned() };
        let content =
            serde_json::to_vec(&content).map_err(|e| Error::bug("cannot write an address").with_source(e))?;
        self.bucket.put(&own_object, content.into()).await?;
        // Objects come sorted by name, so the newest of a node is the last.
        let mut newest: BTreeMap<String, String> = BTreeMap::new();
        for object in self.bucket.list(PREFIX).await? {
            let Some((name, written_ns)) = parse(&object.name) else { continue };
            let age_ns = now_ns.saturating_sub(written_ns);
            let is_own = *name == *self.own_name;
            if age_ns > DELETION_NS || is_own && object.name != own_object {
                if let Err(error) = self.bucket.delete(&object.name).await {
                    tracing::warn!(%error, "an old address of a node stays in the bucket");
                }
            } else if age_ns <= EXPIRY_NS && !is_own {
                newest.insert(name.to_owned(), object.name);
            }
        }
        let mut addresses = BTreeMap::new();
        for object in newest.into_values() {
            let known = self.state.lock().addresses.remove(&object);
            let address = match known {
                Some(address) => Some(address),
                None => self.read(&object).await?,
            };
            addresses.extend(address.map(|address| (object, address)));
        }
        let mut state = self.state.lock();
        state.read = Some((now_ns, addresses.values().cloned().collect()));
        state.addresses = addresses;
        Ok(state.read.iter().flat_map(|(_, addresses)| addresses).cloned().collect())
    }

    /// Returns the address in `object`; `None` if the node has replaced the object by now, or it cannot be
    /// parsed.
    async fn read(&self, object: &str) -> Result<Option<String>> {
        match self.bucket.get(object).await {
            Ok(bytes) => {
                Ok(serde_json::from_slice::<MemberObject>(&bytes).ok().map(|content| content.address))
            }
            Err(error) if error.kind() == base::ErrorKind::Missing => Ok(None),
            Err(error) => Err(error),
        }
    }
}

impl AddressList for BucketList {
    fn update<'a>(&'a self, own_address: &'a str) -> BoxFuture<'a, Result<Vec<String>>> {
        Box::pin(self.bucket.unless_away(Box::pin(self.renew_and_read(own_address))))
    }
}

/// Name of the member and time of writing, from the name of an object.
fn parse(object: &str) -> Option<(&str, i64)> {
    let (name, written_ns) = object.strip_prefix(PREFIX)?.strip_prefix('/')?.split_once('/')?;
    Some((name, written_ns.parse().ok()?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn nodes_find_each_other_until_an_entry_expires() {
        let bucket = Bucket::memory();
        let clock = Clock::manual(1_700_000_000_000_000_000);
        let list =
            |name: &str| BucketList { clock: clock.clone(), ..BucketList::new(bucket.clone(), name.into()) };
        let a = list("a");
        let b = list("b");
        assert!(a.update("a:1").await.unwrap().is_empty());
        assert_eq!(b.update("b:1").await.unwrap(), ["a:1"]);
        assert!(a.update("a:1").await.unwrap().is_empty(), "it looks again after a minute only");
        clock.advance(RENEWAL_NS);
        assert_eq!(a.update("a:2").await.unwrap(), ["b:1"]);
        assert_eq!(b.update("b:1").await.unwrap(), ["a:2"]);
        assert_eq!(bucket.list(PREFIX).await.unwrap().len(), 2, "older entries are deleted");
        clock.advance(EXPIRY_NS + 1);
        assert!(b.update("b:1").await.unwrap().is_empty());
        clock.advance(DELETION_NS);
        b.update("b:1").await.unwrap();
        assert_eq!(bucket.list(PREFIX).await.unwrap().len(), 1);
    }
}
