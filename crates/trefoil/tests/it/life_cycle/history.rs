//! Takes each step on the servers and in the model, and compares them.

use super::answers::{Answers, Cell};
use super::deployment::{Deployment, call, get, send};
use super::episode::{self, Episode, SERVICES, USERS};
use super::model::{CellState, Effect, Model, RequestId};
use super::promql;
use crate::harness::{HOUR, Random, Server, now_ns, wait_for};
use base::unit::{DAY_NS, HOUR_NS, MS_NS};
use model::Signal;
use reqwest::Method;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};

const DELETES: &str = "/trefoil/api/v1/deletes";
const PINS: &str = "/trefoil/api/v1/pins";

/// The default of `compactor.delete_request_cancel_period`.
const CANCEL_PERIOD_NS: i64 = DAY_NS;

#[derive(Clone, Copy, Debug)]
pub enum Step {
    Push,
    /// Pushes an episode from just before the last one, into a day that may be rewritten.
    PushLate,
    /// Sends the lines of an episode again.
    RepeatPush,
    Flush,
    /// Also encodes old logs densely.
    Compact,
    /// Lets retention, delete requests and all rewrites work. Then sends some samples of each episode again.
    PassTime,
    Mask,
    Pin,
    Unpin,
    /// Deletes a signal of a user.
    Delete,
    /// Cancels an open delete request, which a restore may have opened again.
    Cancel,
    DeleteDashboard,
    BackUp,
    RestoreOnNewHost,
    RestoreInPlace,
    /// Restores the newest state, and cancels the last delete request.
    Undo,
}

/// A state of the backup.
struct Backup {
    id: String,
    model: Model,
    answers: Answers,
    /// Signals of users for which a request was made or cancelled since. A restore applies later requests, too.
    with_later_requests: BTreeSet<(Signal, &'static str)>,
}

struct Request {
    signal: Signal,
    user: &'static str,
    /// The start of its cancel period; `None` when it is processed.
    open_since_ns: Option<i64>,
}

pub struct History {
    deployment: Deployment,
    random: Random,
    /// The hour since 1970 in which the history began. Choices count from it, so that they do not change with the date.
    first_hour: i64,
    model: Model,
    /// The push of metrics of each episode.
    metrics: Vec<Value>,
    has_mask: bool,
    requests: BTreeMap<RequestId, Request>,
    last_request: RequestId,
    backups: Vec<Backup>,
    seen: BTreeSet<Effect>,
}

impl History {
    pub fn new(deployment: Deployment, random: Random) -> Self {
        let (model, metrics, requests, last_request, backups, seen) = Default::default();
        Self {
            deployment,
            random,
            first_hour: now_ns() / HOUR_NS,
            model,
            metrics,
            has_mask: false,
            requests,
            last_request,
            backups,
            seen,
        }
    }

    pub fn unseen_effects(&self) -> Vec<Effect> {
        Effect::ALL.into_iter().filter(|effect| !self.seen.contains(effect)).collect()
    }

    pub async fn take(&mut self, step: Step) {
        match step {
            Step::Push => self.push(now_ns() - 2 * HOUR_NS).await,
            Step::PushLate => self.push(self.model.episodes.last().unwrap().start_ns).await,
            Step::RepeatPush => self.repeat_push().await,
            Step::Flush => drop(self.post("/flush", &Value::Null).await),
            Step::Compact => drop(self.post("/compact", &Value::Null).await),
            Step::PassTime => self.pass_time().await,
            Step::Mask => self.mask().await,
            Step::Pin => self.pin().await,
            Step::Unpin => self.unpin().await,
            Step::Delete => self.delete().await,
            Step::Cancel => self.cancel_any().await,
            Step::DeleteDashboard => self.delete_dashboard().await,
            Step::BackUp => self.back_up().await,
            Step::RestoreOnNewHost => self.restore_on_new_host().await,
            Step::RestoreInPlace => {
                let state = self.random.index(self.backups.len());
                self.restore_in_place(state).await;
            }
            Step::Undo => {
                self.restore_in_place(self.backups.len() - 1).await;
                self.cancel(self.last_request.clone()).await;
            }
        }
        self.deployment.settle().await;
        self.model.age(now_ns());
        let answers = self.ask().await;
        self.seen.extend(self.model.check(&answers, now_ns()));
        for node in &self.deployment.nodes {
            if node.metric("trefoil_store_dense_saved_bytes_total", "").await > 0.0 {
                self.seen.insert(Effect::DenseEncoding);
            }
        }
    }

    fn any_node(&mut self) -> &Server {
        &self.deployment.nodes[self.random.index(self.deployment.nodes.len())]
    }

    /// One of `items`, unless there is none.
    fn choose<T>(&mut self, items: Vec<T>) -> Option<T> {
        let at = self.random.index(items.len());
        items.into_iter().nth(at)
    }

    async fn post(&mut self, path: &str, body: &Value) -> Value {
        call(self.any_node(), Method::POST, path, &[], body).await
    }

    async fn ask(&mut self) -> Answers {
        let episodes = self.model.episodes.clone();
        Answers::ask(self.any_node(), &episodes).await
    }

    /// Pushes an episode that starts at `latest_ns` or shortly before.
    async fn push(&mut self, latest_ns: i64) {
        // Episodes are at least an hour apart, so that no window has samples of two.
        let mut start_ns = latest_ns / (2 * HOUR_NS) * 2 * HOUR_NS;
        while self.model.episodes.iter().any(|episode| episode.start_ns == start_ns) {
            start_ns -= 2 * HOUR_NS;
        }
        let episode = Episode { number: self.model.episodes.len(), start_ns, is_masked: self.has_mask };
        let metrics = episode.metrics(&mut self.random);
        let traces = episode.traces(&mut self.random);
        self.post("/loki/api/v1/push", &episode.logs()).await;
        if episode.number == 0 {
            let filler = episode.filler(&mut self.random);
            self.post("/loki/api/v1/push", &filler).await;
        }
        self.post("/otlp/v1/metrics", &metrics).await;
        self.post("/v1/traces", &traces).await;
        let uid = format!("episode-{}", episode.number);
        self.post("/api/dashboards/db", &json!({"dashboard": {"uid": uid, "title": uid}})).await;
        self.model.dashboards.insert(uid);
        self.model.episodes.push(episode);
        self.metrics.push(metrics);

        self.add_cells(episode).await;
    }

    /// Notes the answers about an episode that has just arrived.
    async fn add_cells(&mut self, episode: Episode) {
        let mut answers = self.ask().await;
        let series =
            promql::samples(self.any_node(), r#"{shape=~".+"}"#, episode.start_ns, episode.end_ns()).await;
        for signal in Signal::ALL {
            for (service, user) in SERVICES.into_iter().flat_map(|service| USERS.map(|user| (service, user)))
            {
                let cell = Cell { episode: episode.number, signal, service, user };
                let content = answers.cells.remove(&cell).unwrap_or_else(|| panic!("{cell:?} is missing"));
                if signal == Signal::Line {
                    assert_eq!(content.lines.len(), episode.lines(user).len(), "lines of {cell:?}");
                    assert_eq!(content.lines.iter().any(|(_, text)| text.contains('@')), !episode.is_masked);
                }
                let mut state = CellState::new(content);
                let is_own = |labels: &Value| {
                    signal == Signal::Sample && labels["job"] == service && labels["user"] == user
                };
                for (labels, samples) in series.iter().filter(|(labels, _)| is_own(labels)) {
                    state
                        .samples
                        .entry(labels["shape"].as_str().unwrap().to_owned())
                        .or_default()
                        .push(samples.clone());
                }
                self.model.cells.insert(cell, state);
            }
        }
    }

    async fn repeat_push(&mut self) {
        // A mask that was added since would make other lines of them.
        let equal = self.model.episodes.iter().filter(|episode| episode.is_masked == self.has_mask);
        let Some(episode) = self.choose(equal.copied().collect()) else { return };
        self.post("/loki/api/v1/push", &episode.logs()).await;
        for (cell, state) in &mut self.model.cells {
            if cell.episode == episode.number && cell.signal == Signal::Line {
                (state.hidden_by, state.is_removed, state.expired_since_ns) = Default::default();
            }
        }
    }

    async fn pass_time(&mut self) {
        self.deployment.pass(20 * HOUR).await;
        for (id, request) in &mut self.requests {
            if request.open_since_ns.take_if(|since_ns| now_ns() - *since_ns > CANCEL_PERIOD_NS).is_none() {
                continue;
            }
            let is_processed = async || !open_requests(&self.deployment.nodes[0]).await.contains(id);
            wait_for("the delete request is processed", is_processed).await;
            for state in self.model.cells.values_mut() {
                state.is_removed |= state.hidden_by.contains(id);
            }
        }
        self.repeat_samples().await;
    }

    /// Sends every few samples of the cells again that are still stored. The server may reject them, but no answer may change.
    async fn repeat_samples(&mut self) {
        self.model.age(now_ns());
        let hours_begun = now_ns() / HOUR_NS - self.first_hour + 1;
        for (episode, metrics) in self.metrics.iter().enumerate() {
            let is_stored = |service: &str, user: &str| {
                let is_wanted = |cell: &Cell| {
                    (cell.episode, cell.signal, cell.service, cell.user)
                        == (episode, Signal::Sample, service, user)
                };
                let mut cells = self.model.cells.iter().filter(|(cell, _)| is_wanted(cell));
                cells.all(|(_, state)| state.hidden_by.is_empty() && !state.is_removed && !state.is_uncertain)
            };
            let part = episode::part_of(metrics, 3 + (hours_begun % 17) as usize, is_stored);
            let (status, answer) =
                send(&self.deployment.nodes[0], Method::POST, "/otlp/v1/metrics", &[], &part).await;
            assert!(
                status == 200 || answer.to_string().contains("already downsampled or aggregated"),
                "{answer}"
            );
        }
    }

    async fn mask(&mut self) {
        let rule = json!({"name": "addresses", "signal": "logs", "selector": "{}", "action": "mask", "values": ["email"]});
        self.post("/trefoil/api/v1/ingest_rules", &rule).await;
        self.has_mask = true;
    }

    async fn pin(&mut self) {
        let episode = self.choose(self.model.episodes.clone()).unwrap();
        let service = self.choose(SERVICES.to_vec()).unwrap();
        if self.model.pins.contains_key(&(episode.number, service)) {
            return;
        }
        let pin = json!({"startMs": episode.start_ns / MS_NS, "endMs": episode.end_ns() / MS_NS, "services": [service]});
        let id = self.post(PINS, &pin).await["id"].as_str().unwrap().to_owned();
        self.model.pins.insert((episode.number, service), id);
    }

    async fn unpin(&mut self) {
        let Some(scope) = self.choose(self.model.pins.keys().copied().collect()) else { return };
        let path = format!("{PINS}/{}", self.model.pins.remove(&scope).unwrap());
        call(self.any_node(), Method::DELETE, &path, &[], &Value::Null).await;
    }

    async fn delete(&mut self) {
        let signal = self.choose(Signal::ALL.to_vec()).unwrap();
        let user = self.choose(USERS.to_vec()).unwrap();
        let selection = match signal {
            Signal::Line => format!(r#"{{app=~".+"}} |= "user={user}""#),
            Signal::Sample => format!(r#"{{user="{user}"}}"#),
            Signal::Span => format!(r#"{{ span.user = "{user}" }}"#),
        };
        let answer =
            call(self.any_node(), Method::POST, DELETES, &[(signal.name(), &selection)], &Value::Null).await;
        let id = answer["request_id"].as_str().unwrap().to_owned();
        for (cell, state) in &mut self.model.cells {
            if (cell.signal, cell.user) == (signal, user) {
                state.hidden_by.insert(id.clone());
            }
        }
        self.last_request.clone_from(&id);
        self.requests.insert(id, Request { signal, user, open_since_ns: Some(now_ns()) });
        self.note_request(signal, user);
    }

    fn note_request(&mut self, signal: Signal, user: &'static str) {
        for backup in &mut self.backups {
            backup.with_later_requests.insert((signal, user));
        }
    }

    async fn cancel_any(&mut self) {
        let mut open: Vec<_> = self
            .requests
            .iter()
            .filter_map(|(id, request)| Some((request.open_since_ns?, id.clone())))
            .collect();
        open.sort();
        let Some((_, id)) = self.choose(open) else { return };
        self.cancel(id).await;
    }

    async fn cancel(&mut self, id: RequestId) {
        let (status, answer) =
            send(self.any_node(), Method::DELETE, DELETES, &[("request_id", &id)], &Value::Null).await;
        assert_eq!(status, 204, "{answer}");
        let Request { signal, user, .. } = self.requests.remove(&id).unwrap();
        for state in self.model.cells.values_mut() {
            state.hidden_by.remove(&id);
        }
        self.note_request(signal, user);
    }

    async fn delete_dashboard(&mut self) {
        let Some(uid) = self.model.dashboards.pop_first() else { return };
        call(self.any_node(), Method::DELETE, &format!("/api/dashboards/uid/{uid}"), &[], &Value::Null).await;
    }

    async fn back_up(&mut self) {
        self.post("/flush", &Value::Null).await;
        self.deployment.settle().await;
        let mut before = self.ask().await;
        // Background work may change the answers during a run. The state of that run is left unused.
        loop {
            let id = self.deployment.back_up().await;
            let answers = self.ask().await;
            if before.differences(&answers).is_empty() {
                let with_later_requests = BTreeSet::new();
                self.backups.push(Backup { id, model: self.model.clone(), answers, with_later_requests });
                return;
            }
            before = answers;
        }
    }

    async fn restore_on_new_host(&mut self) {
        let backup = &self.backups[self.random.index(self.backups.len())];
        let mut server = Server::with_defaults();
        let report = self.deployment.restore(&backup.id, &server).await;
        assert!(report.is_complete(), "{:?}", report.omissions);
        server.start().await;
        let answers = Answers::ask(&server, &self.model.episodes).await;
        assert_eq!(answers.dashboards, backup.answers.dashboards);
        for (cell, difference) in backup.answers.differences(&answers) {
            let is_explained = backup.with_later_requests.contains(&(cell.signal, cell.user));
            assert!(
                is_explained,
                "{cell:?} differs between the backup and the restored server: {difference}"
            );
        }
    }

    async fn restore_in_place(&mut self, state: usize) {
        let backup = &self.backups[state];
        let report = self.deployment.restore(&backup.id, &self.deployment.nodes[0]).await;
        println!("{:?} {:?}", report.notes, report.omissions);
        self.deployment.settle_after_restore().await;
        let open = open_requests(&self.deployment.nodes[0]).await;
        self.model.dashboards.extend(backup.model.dashboards.clone());
        self.model.pins.extend(backup.model.pins.clone());
        for (cell, _) in backup.model.cells.iter().filter(|(_, saved)| !saved.is_removed) {
            let state = self.model.cells.get_mut(cell).unwrap();
            state.expired_since_ns = None;
            if std::mem::take(&mut state.is_removed) {
                state.is_recovered = true;
                assert!(
                    state.hidden_by.is_subset(&open),
                    "{cell:?} has returned, but only {open:?} are open"
                );
            }
        }
        for id in open {
            let request = self
                .requests
                .get_mut(&id)
                .unwrap_or_else(|| panic!("the cancelled request {id} has returned"));
            request.open_since_ns = Some(now_ns());
        }
    }
}

/// The ids of the delete requests that are not processed.
async fn open_requests(server: &Server) -> BTreeSet<RequestId> {
    let requests = get(server, DELETES, &[]).await;
    let open = requests.as_array().unwrap().iter().filter(|request| request["status"] != "processed");
    open.map(|request| request["request_id"].as_str().unwrap().to_owned()).collect()
}
