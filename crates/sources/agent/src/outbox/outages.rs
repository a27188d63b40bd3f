//! Decides whether a full outbox may make its sources wait. Waiting loses nothing while all servers are down. But if one
//! server is gone for good, such as a forgotten client or a Loki that is sent metrics, it would stop the others for ever.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

/// Time for which a server that accepts nothing may hold up one that works.
const PATIENCE: Duration = Duration::from_secs(600);

/// The latest attempt of each client that has made one, by its name in the outbox.
#[derive(Debug, Default)]
pub struct Outages(BTreeMap<String, LatestAttempt>);

#[derive(Debug)]
struct LatestAttempt {
    sends_lines: bool,
    /// Time of the first failure after the last accepted request.
    failing_since: Option<Instant>,
}

impl Outages {
    pub fn note_attempt(&mut self, client: &str, sends_lines: bool, is_accepted: bool) {
        let earlier_failure = self.0.get(client).and_then(|attempt| attempt.failing_since);
        let failing_since = (!is_accepted).then(|| earlier_failure.unwrap_or_else(Instant::now));
        self.0.insert(client.to_owned(), LatestAttempt { sends_lines, failing_since });
    }

    /// Whether each of `clients` that `fills_outbox` has failed for long, and keeps a working server from its data.
    pub fn block_working_server(
        &self,
        clients: &[String],
        fills_outbox: impl Fn(&str) -> bool,
        now: Instant,
    ) -> bool {
        let (behind, current): (Vec<_>, Vec<_>) = clients.iter().partition(|client| fills_outbox(client));
        let attempts = current.into_iter().filter_map(|client| self.0.get(client));
        let working: Vec<_> = attempts.filter(|attempt| attempt.failing_since.is_none()).collect();
        let is_blocking =
            |client: &&String| self.0.get(*client).is_some_and(|attempt| attempt.blocks(&working, now));
        !behind.is_empty() && behind.iter().all(is_blocking)
    }
}

impl LatestAttempt {
    fn blocks(&self, working: &[&Self], now: Instant) -> bool {
        let has_failed_for_long =
            self.failing_since.is_some_and(|since| now.duration_since(since) >= PATIENCE);
        // Lines can wait in their files, so they yield only to the lines of another server.
        let has_priority = |other: &&Self| other.sends_lines || !self.sends_lines;
        has_failed_for_long && working.iter().any(has_priority)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Whether data is dropped `minutes` after the attempts of clients, which send lines if their names say so.
    fn drops(working: &[&str], failing: &[&str], behind: &[&str], minutes: u64) -> bool {
        let mut outages = Outages::default();
        let clients = Vec::from_iter(working.iter().chain(failing).map(|client| (*client).to_owned()));
        for client in &clients {
            outages.note_attempt(client, client.contains("lines"), working.contains(&client.as_str()));
        }
        let now = Instant::now() + Duration::from_mins(minutes);
        outages.block_working_server(&clients, |client| behind.contains(&client), now)
    }

    #[test]
    fn only_a_lasting_failure_beside_a_working_server_drops_data() {
        assert!(drops(&["lines"], &["old lines"], &["old lines"], 10));
        assert!(drops(&["lines"], &["metrics"], &["metrics"], 10));
        assert!(drops(&["metrics"], &["old metrics"], &["old metrics"], 10));
        assert!(!drops(&["lines"], &["old lines"], &["old lines"], 9), "a short outage");
        assert!(!drops(&[], &["lines", "metrics"], &["lines"], 600), "all servers are down");
        assert!(!drops(&["metrics"], &["lines"], &["lines"], 600), "files can wait");
        assert!(!drops(&["lines", "slow lines"], &[], &["slow lines"], 600), "a slow server");
        let behind = ["slow lines", "metrics"];
        assert!(!drops(&["lines", "slow lines"], &["metrics"], &behind, 600), "its lines are needed");
    }
}
