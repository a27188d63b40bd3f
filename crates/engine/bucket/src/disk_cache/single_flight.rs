//! Ensures that a page is fetched once when several readers need it at the same time: the first one fetches,
//! the others wait.

use super::page::PageKey;
use bytes::Bytes;
use parking_lot::Mutex;
use std::collections::HashMap;
use std::pin::Pin;
use std::sync::Arc;
use tokio::sync::watch;

/// Each page being fetched, with the channel on which its bytes arrive.
type Fetches = Mutex<HashMap<PageKey, watch::Receiver<Option<Bytes>>>>;

/// The pages that are being fetched.
#[derive(Debug, Default)]
pub struct SingleFlight(Arc<Fetches>);

/// Role of a reader that needs a page.
pub enum Role {
    /// Fetches the page.
    Leader(Leader),
    /// Waits until another reader has fetched it.
    Follower(PageFuture),
}

/// Waits for a page that another reader fetches. `None` when that fetch failed or was cancelled.
pub type PageFuture = Pin<Box<dyn Future<Output = Option<Bytes>> + Send>>;

impl SingleFlight {
    /// Makes the caller leader for the page, unless another reader is.
    pub fn join(&self, key: PageKey) -> Role {
        let mut fetches = self.0.lock();
        if let Some(receiver) = fetches.get(&key) {
            let mut receiver = receiver.clone();
            return Role::Follower(Box::pin(async move {
                receiver.wait_for(Option::is_some).await.ok().and_then(|page| page.clone())
            }));
        }
        let (sender, receiver) = watch::channel(None);
        fetches.insert(key, receiver);
        Role::Leader(Leader { fetches: Arc::clone(&self.0), key, sender })
    }
}

/// The right to fetch a page. Dropping it lets the next reader become leader.
#[derive(Debug)]
pub struct Leader {
    fetches: Arc<Fetches>,
    key: PageKey,
    sender: watch::Sender<Option<Bytes>>,
}

impl Leader {
    /// The page to fetch.
    pub fn key(&self) -> PageKey {
        self.key
    }

    /// Passes the page to all followers.
    pub fn publish(&self, page: Bytes) {
        self.sender.send_replace(Some(page));
    }
}

impl Drop for Leader {
    fn drop(&mut self) {
        self.fetches.lock().remove(&self.key);
    }
}
