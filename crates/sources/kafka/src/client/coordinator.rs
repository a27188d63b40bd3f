//! Finds the coordinator of a group. A broker that is cut off from its cluster keeps returning the coordinator that it last knew. Leader
//! epochs do not reveal this while the group's topics keep their leaders, so a second broker has to confirm each answer.

use super::Client;
use crate::protocol::group::FindCoordinator;
use base::{Error, Result};
use futures_util::stream::{FuturesUnordered, StreamExt as _};
use rand::seq::{IndexedRandom as _, SliceRandom as _};
use std::time::Duration;
use tokio::time::timeout;

/// Number of brokers that are queried. Three are enough to outvote one with a stale answer.
const VOTERS: usize = 3;
/// How long to wait for another broker to confirm an answer.
const CONFIRMATION_TIME: Duration = Duration::from_secs(2);

impl Client {
    /// Asks the `brokers` for `group`'s coordinator, and returns the address on which two of them agree. If
    /// none agree, it returns a random response, so that retries cannot get stuck on a wrong one.
    pub async fn find_coordinator(&self, group: &str, mut brokers: Vec<String>) -> Result<String> {
        brokers.shuffle(&mut rand::rng());
        let request = FindCoordinator(group);
        let mut calls: FuturesUnordered<_> =
            brokers.iter().take(VOTERS).map(|address| self.call(address, &request)).collect();
        let mut answers = Vec::new();
        let mut first_error = None;
        loop {
            match timeout(CONFIRMATION_TIME, calls.next()).await {
                Ok(Some(Ok(address))) if answers.contains(&address) => return Ok(address),
                Ok(Some(Ok(address))) => answers.push(address),
                Ok(Some(Err(error))) => _ = first_error.get_or_insert(error),
                // Until the first answer has arrived, the timeout does not end the wait.
                Err(_) if answers.is_empty() => {}
                Ok(None) | Err(_) => break,
            }
        }
        let failure =
            || first_error.unwrap_or_else(|| Error::unavailable("the metadata of Kafka lists no broker"));
        answers.choose(&mut rand::rng()).cloned().ok_or_else(failure)
    }
}

#[cfg(test)]
mod tests;
