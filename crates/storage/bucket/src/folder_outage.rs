//! Outages of one folder in a bucket that otherwise works. Object stores throttle and authorise requests by
//! prefix.
//!
//! If a read in `unless_folder_away` is slow or fails as unavailable, it starts a round of probes of its
//! folder (`probe_folder`), which concurrent reads share. If no probe is answered but a request outside the
//! folder is, the folder has an outage. Its reads then fail at once, until a later probe is answered.

use crate::Bucket;
use base::{Error, ErrorKind, Result};
use futures_util::StreamExt as _;
use futures_util::future::BoxFuture;
use futures_util::stream::FuturesUnordered;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::{sleep, timeout};

/// How long a read may take before its folder is probed. This is also the minimum interval between two rounds of probes.
const PROBE_INTERVAL: Duration = Duration::from_secs(1);
/// Number of unanswered probes that start an outage. It is high because other nodes can still write to a folder that rejects only some of
/// its requests.
const PROBES: usize = 20;
const PROBE_PAUSE: Duration = Duration::from_millis(250);
/// Time for which a probe may wait for its answer.
const PROBE_TIMEOUT: Duration = Duration::from_secs(5);
/// Object whose size a probe asks for. It does not exist.
const PROBE_NAME: &str = "probe";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Verdict {
    Pending,
    Answers,
    Away,
}

/// The last round of probes of each folder. A verdict holds until its sender is dropped.
#[derive(Debug, Default)]
pub struct FolderProbes(Mutex<BTreeMap<String, watch::Receiver<Verdict>>>);

fn is_running(round: &watch::Receiver<Verdict>) -> bool {
    round.has_changed().is_ok()
}

fn is_away(round: &watch::Receiver<Verdict>) -> bool {
    is_running(round) && *round.borrow() == Verdict::Away
}

impl Bucket {
    /// Returns the cause if the bucket, or just `folder`, is in an outage that [`Bucket::unless_folder_away`] has detected.
    pub fn folder_outage(&self, folder: &str) -> Option<String> {
        let is_away = self.inner.folder_probes.0.lock().get(folder).is_some_and(is_away);
        self.outage().or_else(|| is_away.then(|| self.rejection_text(folder)))
    }

    /// Like [`Bucket::folder_outage`], for any folder.
    pub fn any_outage(&self) -> Option<String> {
        self.outage().or_else(|| {
            let rounds = self.inner.folder_probes.0.lock();
            rounds.iter().find(|(_, round)| is_away(round)).map(|(folder, _)| self.rejection_text(folder))
        })
    }

    fn rejection_text(&self, folder: &str) -> String {
        format!(
            "{} rejects the requests under {}{folder}/; check its throttling and its policy",
            self.address(),
            self.prefix
        )
    }

    /// Like [`Bucket::unless_away`], but also fails if only `folder`, which `read` accesses, stops responding to probes. Detecting an
    /// outage of the folder takes six seconds.
    ///
    /// # Errors
    /// Errors of `read`; [`ErrorKind::Unavailable`] during an outage.
    pub async fn unless_folder_away<T>(&self, folder: &str, read: BoxFuture<'_, Result<T>>) -> Result<T> {
        let check = || match self.folder_outage(folder) {
            Some(cause) if self.outage().is_none() => Err(Error::unavailable(cause)),
            _ => Ok(()),
        };
        check()?;
        let mut read = std::pin::pin!(self.unless_away(read));
        loop {
            let probing = async {
                sleep(PROBE_INTERVAL).await;
                self.wait_for_verdict(folder).await;
            };
            let error = tokio::select! {
                biased;
                result = &mut read => match result {
                    Err(error) if error.kind() == ErrorKind::Unavailable && !self.is_outage(&error) => error,
                    result => return result,
                },
                () = probing => {
                    check()?;
                    continue;
                }
            };
            self.wait_for_verdict(folder).await;
            return Err(error);
        }
    }

    /// Waits for the running round of probes, or for a new one.
    fn wait_for_verdict(&self, folder: &str) -> BoxFuture<'static, ()> {
        let mut rounds = self.inner.folder_probes.0.lock();
        let running = rounds.get(folder).filter(|round| is_running(round)).cloned();
        let mut round = running.unwrap_or_else(|| {
            let (verdict, round) = watch::channel(Verdict::Pending);
            rounds.insert(folder.to_owned(), round.clone());
            base::task::spawn_job("folder_probe", self.clone().probe_folder(folder.to_owned(), verdict));
            round
        });
        Box::pin(async move { drop(round.wait_for(|verdict| *verdict != Verdict::Pending).await) })
    }

    /// Probes `folder`. If only this folder is unavailable, keeps probing until it responds.
    async fn probe_folder(self, folder: String, verdict: watch::Sender<Verdict>) {
        let name = format!("{folder}/{PROBE_NAME}");
        // A request outside the folder distinguishes a rejected folder from a slow connection.
        if !self.answers_any(&name).await
            && self.outage().is_none()
            && self.answers(PROBE_NAME, PROBE_INTERVAL).await
        {
            let cause = self.rejection_text(&folder);
            tracing::warn!(
                cause,
                "a folder of the bucket does not answer; continuing with the state that this server last read"
            );
            verdict.send_replace(Verdict::Away);
            while !self.answers(&name, PROBE_TIMEOUT).await {
                sleep(PROBE_INTERVAL).await;
            }
            tracing::info!(folder, "the folder of the bucket answers again");
        }
        verdict.send_replace(Verdict::Answers);
        sleep(PROBE_INTERVAL).await;
    }

    /// Whether any of up to `PROBES` probes of `name` is answered. They overlap, because a throttled request
    /// waits seconds for its next attempt.
    async fn answers_any(&self, name: &str) -> bool {
        let mut probes = FuturesUnordered::new();
        for _ in 0..PROBES {
            if self.outage().is_some() {
                break;
            }
            probes.push(self.answers(name, PROBE_TIMEOUT));
            let pause = sleep(PROBE_PAUSE);
            if timeout(PROBE_PAUSE, probes.by_ref().any(std::future::ready)).await == Ok(true) {
                return true;
            }
            pause.await;
        }
        false
    }

    fn answers<'a>(&'a self, name: &'a str, limit: Duration) -> BoxFuture<'a, bool> {
        Box::pin(async move {
            let answer = timeout(limit, self.size(name)).await;
            answer.is_ok_and(|size| !size.is_err_and(|error| error.kind() == ErrorKind::Unavailable))
        })
    }
}

#[cfg(test)]
mod tests;
