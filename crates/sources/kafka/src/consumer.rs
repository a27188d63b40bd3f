//! A member of a Kafka consumer group.
//!
//! `run_until` repeats three steps, once for each generation of the group:
//!
//! - `Session::begin` joins the group (`join`) and looks up the committed offsets. If this member is elected
//!   leader, it also assigns the partitions to all members.
//! - `Session::run` fetches records, passes them to the `Handler` and commits their offsets, until the group
//!   rebalances, the topics change or an error occurs.
//! - `Session::end` returns how far each partition was stored, which the next session uses if the last commit
//!   failed.

mod assign;
mod broken;
mod delivery;
mod fetch;
mod heartbeat;
mod metrics;
mod partition;
mod position;
mod session;
mod stall;
mod topics;

pub use delivery::Delivery;

use crate::client::{Client, ms};
use crate::connection::ANSWER_BYTES_MAX;
use crate::protocol::group::{Assignment, JoinGroup, LeaveGroup, Member, SyncGroup};
use crate::protocol::log::End;
use crate::protocol::{Code, PartitionId};
use base::metrics::Registry;
use base::{Backoff, Error, Result};
use broken::BrokenRecords;
use config::kafka::KafkaConsumerConfig;
use metrics::{Failure, Metrics};
use model::BoxFuture;
use model::{Signal, Tenant};
use session::Session;
use stall::Stall;
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::time::Duration;
use topics::Topics;
use wire::port::{PushError, PushOutcome};

/// Time that members have to finish their work and join again.
const REBALANCE_TIMEOUT: Duration = Duration::from_secs(30);
/// Time after which a wait is logged with its cause.
const STALL_TIME: Duration = Duration::from_secs(20);
/// Timeout for telling the coordinator that this member is leaving.
const LEAVE_TIMEOUT: Duration = Duration::from_secs(1);

/// Stores what a consumer reads.
pub trait Handler: Send + Sync {
    /// Returns when the rows of `delivery` will survive a crash.
    ///
    /// # Errors
    /// Nothing was stored. After status 400, 413 or 422, the records are retried in smaller parts, and a
    /// record that still fails on its own is set aside. After any other status, the same records are
    /// delivered again.
    fn store<'a>(
        &'a self,
        delivery: &'a Delivery<'_>,
    ) -> BoxFuture<'a, std::result::Result<PushOutcome, PushError>>;

    /// Whether the samples of several records may be merged into one request. A request is assumed to come from a single Prometheus
    /// replica.
    fn merges_samples(&self, _tenant: Option<&Tenant>) -> bool {
        false
    }

    /// The last [`Delivery::position`] of a partition, if the handler stores it together with the rows.
    fn position(&self, _topic: &str, _partition: i32) -> Option<String> {
        None
    }

    /// Reports a failure that prevents records from being read.
    fn note_error(&self, _error: &str) {}
}

/// A consumer with checked settings.
pub struct Consumer {
    config: KafkaConsumerConfig,
    client: Arc<Client>,
    topics: Topics,
    initial_offset: End,
    assignors: Vec<&'static str>,
    tenant: Option<Tenant>,
    broken: BrokenRecords,
    metrics: Metrics,
    stall: Stall,
}

/// State that a member keeps from one generation of the group to the next.
#[derive(Default)]
struct Membership {
    member: Member,
    coordinator: String,
    /// The stored position of each partition, as a [`Delivery::position`]. It is kept because the last commit may have failed.
    positions: BTreeMap<PartitionId, String>,
}

/// Pauses between attempts.
fn backoff() -> Backoff {
    Backoff::new(Duration::from_millis(100), Duration::from_secs(3))
}

impl Consumer {
    /// A consumer that keeps broken records below `directory`. Opens no connection.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] for settings that cannot be used.
    pub fn new(config: &KafkaConsumerConfig, directory: PathBuf, registry: &Registry) -> Result<Self> {
        let initial_offset = match config.initial_offset.as_str() {
            "earliest" => End::Earliest,
            "latest" => End::Latest,
            other => {
                return Err(Error::invalid(format!("initial_offset is earliest or latest, not {other:?}")));
            }
        };
        if config.group_id.is_empty() {
            return Err(Error::invalid("group_id must not be empty"));
        }
        let beat = config.heartbeat_interval;
        let session = config.session_timeout;
        if beat.ns() <= 0 || beat.ns() >= session.ns() {
            return Err(Error::invalid(format!(
                "heartbeat_interval of {beat} must be above 0 and below session_timeout of {session}"
            )));
        }
        let bytes = config.max_fetch_size.0;
        let bytes_max = ANSWER_BYTES_MAX as u64 / 2;
        if !(1..=bytes_max).contains(&bytes) || config.max_fetch_wait.ns() < base::unit::MS_NS {
            return Err(Error::invalid(format!(
                "max_fetch_size of {bytes} bytes must be from 1 to {bytes_max}, and max_fetch_wait of {} at least 1ms",
                config.max_fetch_wait
            )));
        }
        let tenant = Some(config.tenant_id.as_str()).filter(|name| !name.is_empty());
        Ok(Self {
            client: Arc::new(Client::new(&config.brokers, &config.client_id, &config.authentication)?),
            topics: Topics::new(config)?,
            initial_offset,
            assignors: assign::offered(&config.assignor)?,
            tenant: tenant.map(Tenant::new).transpose()?,
            broken: BrokenRecords::new(directory, &config.group_id),
            metrics: Metrics::new(registry, &config.group_id),
            stall: Stall::new(),
            config: config.clone(),
        })
    }

    /// Checks the settings of a consumer.
    ///
    /// # Errors
    /// The errors of [`Consumer::new`].
    pub fn check(config: &KafkaConsumerConfig) -> Result<()> {
        Self::new(config, PathBuf::new(), &Registry::default()).map(drop)
    }

    /// The signals of its topics.
    pub fn signals(&self) -> Vec<Signal> {
        self.topics.signals()
    }

    /// Returns why records are waiting in Kafka, if this consumer is the cause. The text names no broker,
    /// topic or tenant.
    pub fn stall(&self) -> Option<&'static str> {
        self.stall.reason()
    }

    /// Gives records to `handler` until `stop` returns. Then commits what is stored, and leaves the group.
    pub async fn run(&self, handler: &dyn Handler, stop: impl Future<Output = ()> + Send) {
        self.run_until(handler, pin!(stop)).await;
    }

    fn run_until<'a>(
        &'a self,
        handler: &'a dyn Handler,
        mut stop: Pin<&'a mut (dyn Future<Output = ()> + Send)>,
    ) -> BoxFuture<'a, ()> {
        Box::pin(async move {
            let mut membership = Membership::default();
            membership.member.group.clone_from(&self.config.group_id);
            let mut pauses = backoff();
            loop {
                let session = tokio::select! {
                    session = Session::begin(self, handler, &mut membership) => session,
                    () = &mut stop => break,
                };
                let result = match session {
                    Ok(Some(session)) => {
                        pauses.reset();
                        let result = session.run(stop.as_mut()).await;
                        membership.positions = session.end();
                        result
                    }
                    Ok(None) => Ok(true),
                    Err(error) => Err(error),
                };
                // `Ok(true)` means that the member must join again, and `Ok(false)` that `stop` has returned.
                match result {
                    Ok(true) => {}
                    Ok(false) => break,
                    Err(error) => self.note(handler, Failure::Broker, &error),
                }
                if tokio::time::timeout(pauses.pause(), &mut stop).await.is_ok() {
                    break;
                }
            }
            if !membership.member.id.is_empty() {
                // Without a LeaveGroup request, the other members would wait for the session to time out.
                let leave = LeaveGroup(&membership.member);
                _ = tokio::time::timeout(LEAVE_TIMEOUT, self.client.call(&membership.coordinator, &leave))
                    .await;
            }
        })
    }

    /// Looks up the group's coordinator, by asking the brokers that are listed in fresh metadata about
    /// `topics`.
    async fn find_coordinator(&self, topics: &[String]) -> Result<String> {
        let layout = self.client.layout(Some(topics), false).await?;
        self.client.find_coordinator(&self.config.group_id, layout.brokers).await
    }

    /// Joins the next generation of the group. Returns the partitions of this member. If it is the group's leader, it also
    /// returns the partition counts of the topics that it has assigned. Returns `None` if it must join again.
    async fn join(
        &self,
        handler: &dyn Handler,
        membership: &mut Membership,
        topics: &[String],
    ) -> Result<Option<(Assignment, assign::Sizes)>> {
        membership.coordinator = self.find_coordinator(topics).await?;
        let coordinator = membership.coordinator.as_str();
        // A join can block for long. Meanwhile this reports the wait periodically, and gives up if another
        // broker has become the coordinator.
        let replacement = async {
            loop {
                tokio::time::sleep(STALL_TIME).await;
                if self.find_coordinator(topics).await.is_ok_and(|current| current != coordinator) {
                    return Error::unavailable(format!(
                        "broker {coordinator} no longer coordinates the group"
                    ));
                }
                let cause = format!(
                    "the rebalance waits for another member of the group, or for broker {coordinator}"
                );
                self.note(handler, Failure::Broker, &cause);
            }
        };
        tokio::select! {
            result = self.join_at(coordinator, &mut membership.member, topics) => result,
            error = replacement => Err(error),
        }
    }

    /// Runs the two requests of a rebalance. JoinGroup returns the list of members only to the group's
    /// leader, which computes the assignments and sends them with SyncGroup. Every member gets its own
    /// partitions from SyncGroup.
    async fn join_at(
        &self,
        coordinator: &str,
        member: &mut Member,
        topics: &[String],
    ) -> Result<Option<(Assignment, assign::Sizes)>> {
        let request = JoinGroup {
            member,
            session_timeout_ms: ms(self.config.session_timeout.duration()),
            rebalance_timeout_ms: ms(REBALANCE_TIMEOUT),
            assignors: &self.assignors,
            topics,
        };
        // Members of other programs may ask for more time than this one.
        let joined = self.client.call_waiting(coordinator, &request, 2 * REBALANCE_TIMEOUT).await?;
        if matches!(joined.code, Code::NONE | Code::MEMBER_ID_REQUIRED | Code::UNKNOWN_MEMBER) {
            member.id = if joined.code == Code::UNKNOWN_MEMBER { String::new() } else { joined.member_id };
        }
        if !self.is_member(joined.code)? {
            return Ok(None);
        }
        member.generation = joined.generation;
        let mut sizes = assign::Sizes::new();
        if !joined.members.is_empty() {
            sizes.extend(
                joined.members.iter().flat_map(|member| &member.topics).map(|topic| (topic.clone(), 0)),
            );
            let names: Vec<String> = sizes.keys().cloned().collect();
            let layout = self.client.layout(Some(&names), false).await?;
            sizes.extend(layout.topics.into_iter().map(|(name, topic)| (name, topic.leaders.len())));
        }
        let assignments = assign::assign(&joined.assignor, joined.members, &sizes);
        let request = SyncGroup { member, assignments: &assignments };
        let (code, assignment) = self.client.call_waiting(coordinator, &request, REBALANCE_TIMEOUT).await?;
        Ok(self.is_member(code)?.then_some((assignment, sizes)))
    }

    /// Whether an answer of the coordinator with `code` lets the member go on. Otherwise it must join again.
    fn is_member(&self, code: Code) -> Result<bool> {
        match code {
            Code::REBALANCE_IN_PROGRESS | Code::MEMBER_ID_REQUIRED => Ok(false),
            Code::ILLEGAL_GENERATION | Code::UNKNOWN_MEMBER => {
                self.client.warn(&format!(
                    "Kafka group {} has removed this member, which rejoins; if this repeats, raise \
                     session_timeout of {}",
                    self.config.group_id, self.config.session_timeout
                ));
                Ok(false)
            }
            code => code.check(format_args!("group {}", self.config.group_id)).map(|()| true),
        }
    }

    fn note(&self, handler: &dyn Handler, failure: Failure, error: &dyn std::fmt::Display) {
        let error = error.to_string();
        handler.note_error(&error);
        self.metrics.note(failure, &error);
        self.stall.note_failure(failure);
    }
}
