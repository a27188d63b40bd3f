//! Writes the series that the rules read, and checks that notifications come in time.
//!
//! `chaos_up` is always 1. Each tenant also has one pulse after the other: a series that becomes 1, and 0 when its alert has arrived.

use super::documents::{self, GROUP_WAIT, QUIET_TENANT, TENANTS};
use super::receiver::{Alert, Receiver};
use super::report::{Outcome, Report};
use super::rule_watch::{Health, MemberChange, RuleWatch};
use crate::chaos::client::ClusterClient;
use crate::chaos::load;
use crate::chaos::machine::ProcessorTime;
use crate::traffic::samples;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};
use tokio::task::JoinSet;
use tokio::time::MissedTickBehavior;

/// Time between two samples of `chaos_up`.
const HEARTBEAT: Duration = Duration::from_secs(2);
/// Time between two pulses of the quiet tenant: longer than an idle Alertmanager runs on.
const QUIET_PAUSE: Duration = Duration::from_secs(25);
/// Working time of the rules after which a notification counts as lost. It is longer than `ruler.resend_delay`.
const LOST_AFTER: Duration = Duration::from_secs(75);
/// Evaluations for which a ruler lets an alert fire on after it has taken over or thawed the rule, because data may still be on its way.
const CONFIRMING_EVALUATIONS: u32 = 4;
/// Longest time from the end of a fault until all rules are evaluated again.
const THAW_LIMIT: Duration = Duration::from_secs(60);
const PAUSE: Duration = Duration::from_millis(200);

/// The tasks end when this is dropped.
pub struct Alerts {
    inner: Arc<Inner>,
    pulses: JoinSet<()>,
    /// The receiver, the writers of `chaos_up` and the observers of the rules API.
    background: JoinSet<()>,
    receiver: Option<Arc<Receiver>>,
}

struct Inner {
    server: ClusterClient,
    client: reqwest::Client,
    interval: Duration,
    watch: Arc<RuleWatch>,
    report: Arc<Report>,
    is_finishing: AtomicBool,
}

impl Alerts {
    /// Stores the documents, and waits until the alerts that are always true have arrived.
    pub async fn start(server: ClusterClient, interval: Duration, report: Arc<Report>) -> Self {
        let watch = Arc::<RuleWatch>::default();
        let mut background = JoinSet::new();
        let (receiver, url) = Receiver::start(watch.clone(), report.clone(), &mut background).await;
        let client = load::push_client();
        let is_finishing = AtomicBool::new(false);
        let inner = Arc::new(Inner { server, client, interval, watch, report, is_finishing });
        for tenant in TENANTS {
            inner.write(tenant, &[("__name__", "chaos_up")], 1.0).await;
            documents::store(&inner.server, tenant, &url, interval).await;
            let inner = inner.clone();
            background.spawn(async move {
                tokio::join!(
                    inner.write_heartbeats(tenant),
                    inner.watch.follow(&inner.server, tenant, &inner.report)
                );
            });
        }
        let mut pulses = JoinSet::new();
        for tenant in TENANTS {
            let always = Alert { tenant: tenant.to_owned(), name: "Always".to_owned(), pulse: String::new() };
            let began = Instant::now().checked_sub(HEARTBEAT).unwrap();
            while !inner.watch.since(tenant, began).contains(&Health::Ok)
                || tenant != QUIET_TENANT && receiver.arrival(&always, "firing").is_none()
            {
                tokio::time::sleep(PAUSE).await;
            }
            pulses.spawn(inner.clone().send_pulses(tenant, receiver.clone()));
        }
        Self { inner, pulses, background, receiver: Some(receiver) }
    }

    /// Pushes a sample with the current time until it is acknowledged.
    pub async fn write(&self, tenant: &str, labels: &[(&str, &str)], value: f64) {
        self.inner.write(tenant, labels, value).await;
    }

    /// Notes that nodes start, end or hand their work over, so that rules may have no owner for a while.
    pub fn begin_change(&self) -> MemberChange {
        MemberChange::begin(self.inner.watch.clone())
    }

    /// The error of a rule that was frozen after `since`.
    pub fn error_since(&self, since: Instant) -> Option<String> {
        let mut observations = TENANTS.iter().flat_map(|tenant| self.inner.watch.since(tenant, since));
        observations.find_map(|health| if let Health::Frozen(error) = health { Some(error) } else { None })
    }

    /// Waits until the rules of all tenants are evaluated without an error.
    pub async fn wait_for_evaluations(&self) -> Outcome {
        self.wait_for_thaw(Duration::ZERO).await
    }

    /// The same after pushes have failed for `outage`. Rules may wait as long again for the backlog of senders.
    pub async fn wait_for_thaw(&self, outage: Duration) -> Outcome {
        let began = Instant::now();
        let limit = THAW_LIMIT + outage;
        for tenant in TENANTS {
            loop {
                match self.inner.watch.since(tenant, began).pop() {
                    Some(Health::Ok) => break,
                    last if began.elapsed() > limit => {
                        return Err(format!("the rules of {tenant} are still {last:?} after {limit:.0?}"));
                    }
                    _ => tokio::time::sleep(PAUSE).await,
                }
            }
        }
        Ok(())
    }

    /// Waits for the notifications of the current pulses, and ends all checks.
    pub async fn finish(&mut self) {
        self.inner.is_finishing.store(true, Ordering::Relaxed);
        if tokio::time::timeout(3 * LOST_AFTER, std::mem::take(&mut self.pulses).join_all()).await.is_err() {
            self.inner.report.add_violation("the last pulses do not end: rules are frozen".to_owned());
        }
        self.background.shutdown().await;
        self.receiver = None;
    }
}

impl Inner {
    /// Pushes a sample with the current time until it is acknowledged.
    async fn write(&self, tenant: &str, labels: &[(&str, &str)], value: f64) {
        let series = samples::series(labels, value, crate::harness::now_ns());
        let request = samples::request([series]);
        let server = self.server.of_tenant(tenant.to_owned());
        load::deliver(&self.client, &server, &request).await;
    }

    async fn write_heartbeats(&self, tenant: &str) {
        // Like an agent with a backlog, this sends a current sample right after one that had to wait.
        let mut heartbeats = tokio::time::interval(HEARTBEAT);
        heartbeats.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            heartbeats.tick().await;
            self.write(tenant, &[("__name__", "chaos_up")], 1.0).await;
        }
    }

    async fn send_pulses(self: Arc<Self>, tenant: &'static str, receiver: Arc<Receiver>) {
        let mut next = Instant::now();
        let mut number = 0;
        let mut resolutions = JoinSet::new();
        while !self.is_finishing.load(Ordering::Relaxed) {
            if Instant::now() < next {
                tokio::time::sleep(PAUSE).await;
                continue;
            }
            number += 1;
            let alert =
                Alert { tenant: tenant.to_owned(), name: "Pulse".to_owned(), pulse: number.to_string() };
            let labels = [("__name__", "chaos_pulse"), ("pulse", alert.pulse.as_str())];
            self.write(tenant, &labels, 1.0).await;
            let has_fired = self.expect(&receiver, &alert, "firing").await;
            receiver.allow_resolution(&alert);
            self.write(tenant, &labels, 0.0).await;
            self.report.count(|counts| counts.pulses += 1);
            if has_fired {
                let inner = self.clone();
                let receiver = receiver.clone();
                resolutions.spawn(async move { inner.expect(&receiver, &alert, "resolved").await });
            }
            // Pauses of different lengths let pulses begin anywhere between two evaluations.
            let pause = if tenant == QUIET_TENANT { QUIET_PAUSE } else { Duration::ZERO };
            next = Instant::now() + pause + self.interval * (3 + number % 5) / 5;
        }
        resolutions.join_all().await;
    }

    /// Waits for the notification that a sample calls for which has just been acknowledged. Returns whether it came.
    async fn expect(&self, receiver: &Receiver, alert: &Alert, status: &str) -> bool {
        let began = Instant::now();
        let processor_time = ProcessorTime::now();
        loop {
            let arrival = receiver.arrival(alert, status);
            let until = arrival.unwrap_or_else(Instant::now);
            if arrival.is_none() && until - began < LOST_AFTER {
                tokio::time::sleep(PAUSE).await;
                continue;
            }
            let delay = self.delay(alert, status, began, until).await;
            if arrival.is_none() && delay < LOST_AFTER {
                tokio::time::sleep(PAUSE).await;
                continue;
            }
            self.report.record(|results| results.delay = results.delay.max(delay));
            let elapsed = until - began;
            let limit = 2 * self.interval + GROUP_WAIT;
            // An alert that waits in an Alertmanager when that moves to another node gets there with the next evaluation.
            let handover = if self.watch.has_change(began, until) { self.interval } else { Duration::ZERO };
            if delay > limit + handover {
                let verb = if arrival.is_some() { "is sent late" } else { "is not sent" };
                self.report.add_violation(format!(
                    "{alert} {verb} as {status}: {elapsed:.1?} have passed, of which {delay:.1?} count; {}",
                    processor_time.explain()
                ));
            } else if self.watch.working_time(&alert.tenant, began, until).await > limit {
                self.report.count(|counts| counts.postponed += 1);
            }
            return arrival.is_some();
        }
    }

    /// The part of the time from `began` to `until` that counts against a notification.
    async fn delay(&self, alert: &Alert, status: &str, began: Instant, until: Instant) -> Duration {
        let disturbance = self.watch.last_disturbance(&alert.tenant, until).filter(|_| status == "resolved");
        let from = disturbance.map_or(began, |at| began.max(at + self.interval * CONFIRMING_EVALUATIONS));
        self.watch.working_time(&alert.tenant, from, until).await
    }
}
