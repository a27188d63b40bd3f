//! Group membership through Kubernetes Leases.
//!
//! Each member renews its own Lease. The elected member also holds the Lease that is named after the group. Only this member
//! watches the Leases of the others, and it writes their names into the group's Lease, which all members watch. All members
//! therefore have the same list, and the number of messages grows linearly with the number of members. Clocks are never compared:
//! a Lease has expired when no change of it was observed for its duration.

use crate::group::{Group, GroupView};
use crate::objects::{KubernetesApi, ObjectQuery, ObjectWatcher, WriteOutcome};
use base::{Clock, Error, ErrorKind, Result};
use config::kubernetes::KubernetesGroupConfig;
use model::BoxFuture;
use model::stream::fingerprint;
use network::json_text;
use reqwest::Method;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::time::Duration;
use tokio::time::Instant;

const API_VERSION: &str = "coordination.k8s.io/v1";
/// Label of the Leases of members, with the name of the group.
const GROUP_LABEL: &str = "trefoil.io/group";
/// Annotation with the names of all members, separated by commas.
const MEMBERS: &str = "trefoil.io/members";
/// Number of renewals within the duration of a Lease.
const RENEWALS: u32 = 3;
/// Longest name of a group, which is the value of a label.
const NAME_BYTES_MAX: usize = 63;
/// Timeout for telling the other members that this one is leaving.
const LEAVE_TIMEOUT: Duration = Duration::from_secs(2);

/// Callback that receives the error of each renewal, or `None` on success.
type Report = dyn Fn(Option<&Error>) + Send + Sync;

/// The parts of a Lease that members use.
#[derive(Clone, Debug, PartialEq)]
struct Lease {
    holder: String,
    version: String,
    members: Vec<String>,
}

impl Lease {
    fn of(object: &Value) -> Self {
        let members = object["metadata"]["annotations"][MEMBERS].as_str().unwrap_or_default().split(',');
        let mut members: Vec<_> = members.filter(|name| !name.is_empty()).map(str::to_owned).collect();
        members.sort_unstable();
        let version = json_text(&object["metadata"]["resourceVersion"]);
        Self { holder: json_text(&object["spec"]["holderIdentity"]), version, members }
    }
}

/// Checked settings of a member.
pub struct Membership {
    api: KubernetesApi,
    group: String,
    namespace: String,
    name: String,
    duration: Duration,
    /// Whether the agent works alone if it is not permitted to use Leases.
    is_optional: bool,
}

/// State of the elected member.
struct Leadership {
    /// The Lease of the group as this member wrote it.
    lease: Lease,
    /// The time just before the request that wrote the Lease.
    renewed: Instant,
    leases: ObjectWatcher<Lease>,
    /// The version of each member's Lease, and the time at which that version was first seen.
    seen: BTreeMap<String, (String, Instant)>,
}

/// State of a member between its steps.
struct State {
    watcher: ObjectWatcher<Lease>,
    /// The group's Lease as it was last seen, and the time at which it last changed.
    seen: (Option<Lease>, Instant),
    leadership: Option<Leadership>,
    members: Vec<String>,
}

impl Membership {
    /// Checks the settings that do not depend on the place where the process runs.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] with the key.
    pub fn check(config: &KubernetesGroupConfig) -> Result<()> {
        let name = &config.name;
        if name.len() > NAME_BYTES_MAX || !is_object_name(name) {
            return Err(Error::invalid(format!(
                "kubernetes_group.name is {name:?}; use up to {NAME_BYTES_MAX} small letters, digits and dashes"
            )));
        }
        if config.member.contains(',') {
            return Err(Error::invalid(format!(
                "kubernetes_group.member is {:?}; use no comma",
                config.member
            )));
        }
        match config.lease_duration.duration() {
            short if short < Duration::from_secs(1) => {
                Err(Error::invalid(format!("kubernetes_group.lease_duration is {short:?}; use at least 1s")))
            }
            _ => Ok(()),
        }
    }

    /// Creates a member that is named after the host `machine`, unless `config` gives it a name. Sends no
    /// request.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] for settings that cannot be used, and without a cluster.
    pub fn new(config: &KubernetesGroupConfig, machine: &str) -> Result<Self> {
        Self::check(config)?;
        let invalid = |error: Error| Error::invalid(format!("kubernetes_group: {error}"));
        Self::with_api(KubernetesApi::new(&config.cluster()).map_err(invalid)?, config, machine)
    }

    /// Like [`Membership::new`], for checked settings and the cluster of `api`.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] without a namespace.
    pub fn with_api(api: KubernetesApi, config: &KubernetesGroupConfig, machine: &str) -> Result<Self> {
        let namespace = match config.namespace.as_str() {
            "" => KubernetesApi::own_namespace()
                .map_err(|_| Error::invalid("kubernetes_group.namespace is needed outside of a pod"))?,
            name => name.to_owned(),
        };
        let name = if config.member.is_empty() { machine } else { &config.member }.to_owned();
        Ok(Self {
            api,
            group: config.name.clone(),
            namespace,
            name,
            is_optional: config.optional,
            duration: config.lease_duration.duration(),
        })
    }

    /// The view of a member that knows nothing of the others yet, and has no work.
    pub fn first_view(&self) -> GroupView {
        GroupView::Member { name: self.name.clone(), is_elected: false, members: Vec::new() }
    }

    /// Keeps `group` up to date until `stop` completes, and then hands the work over to the other members.
    /// `report` receives the result of each renewal. While the API server is down, targets stay where they
    /// are and no agent is elected.
    pub fn run(
        self,
        group: Group,
        stop: BoxFuture<'static, ()>,
        report: Box<Report>,
    ) -> BoxFuture<'static, ()> {
        Box::pin(async move {
            let query =
                ObjectQuery { field_selector: format!("metadata.name={}", self.group), ..self.query() };
            let watcher = ObjectWatcher::start(&self.api, &query, |object| Some(Lease::of(&object)));
            let mut state =
                State { watcher, seen: (None, Instant::now()), leadership: None, members: Vec::new() };
            tokio::select! {
                () = self.take_part(&mut state, &group, &*report) => {}
                () = stop => {}
            }
            group.set(self.first_view());
            if !matches!(tokio::time::timeout(LEAVE_TIMEOUT, self.leave(&state)).await, Ok(Ok(()))) {
                tracing::warn!("cannot leave the group; the others take over when the Lease has expired");
            }
        })
    }

    /// Runs `step` and publishes the result to `group`, whenever a renewal is due, a watched Lease changes,
    /// or the group's Lease expires. Never returns.
    async fn take_part(&self, state: &mut State, group: &Group, report: &Report) {
        let mut next = Instant::now();
        let mut is_alone = false;
        state.watcher.ready().await;
        loop {
            let is_due = Instant::now() >= next;
            if is_due {
                next = Instant::now() + self.duration / RENEWALS;
            }
            // The leader steps down after 5/6 of the duration, even in the middle of a request, so that it
            // has stopped before another member may take over.
            let end = state.leadership.as_ref().map_or(Instant::now(), |leadership| leadership.renewed)
                + self.duration * 5 / 6;
            let result = tokio::time::timeout_at(end, self.step(state, is_due)).await;
            let result = result.unwrap_or_else(|_| Err(Error::unavailable("the API server does not answer")));
            if is_due || result.is_err() {
                report(result.as_ref().err());
            }
            state
                .leadership
                .take_if(|leadership| leadership.renewed + self.duration * 5 / 6 <= Instant::now());
            let name = self.name.clone();
            let members = state.members.clone();
            let is_forbidden = result.is_err_and(|error| error.kind() == ErrorKind::Invalid);
            is_alone = self.is_optional && members.is_empty() && (is_forbidden || is_alone);
            let is_elected = state.leadership.is_some();
            group.set(if is_alone {
                GroupView::Alone
            } else {
                GroupView::Member { name, is_elected, members }
            });
            let State { watcher, leadership, seen, .. } = state;
            let expiry = if leadership.is_some() { end } else { seen.1 + self.duration };
            let wake = if expiry > Instant::now() { next.min(expiry) } else { next };
            let changed = async {
                match leadership {
                    Some(leadership) => leadership.leases.changed().await,
                    None => watcher.changed().await,
                }
            };
            let _ = tokio::time::timeout_at(wake, changed).await;
        }
    }

    async fn step(&self, state: &mut State, is_due: bool) -> Result<()> {
        let renewed = if is_due { self.renew_own().await } else { Ok(()) };
        let stepped = if state.leadership.is_some() {
            self.lead(state, is_due).await
        } else {
            self.follow(state).await
        };
        renewed.and(stepped)
    }

    /// Renews this member's own Lease, or creates it if it does not exist.
    async fn renew_own(&self) -> Result<()> {
        let name = self.lease_name(&self.name);
        let lease = self.lease(json!({"name": name, "labels": {GROUP_LABEL: self.group}}), &self.name);
        if matches!(
            self.api.write(Method::PATCH, &self.path(&name), Some(&lease)).await?,
            WriteOutcome::Missing
        ) && matches!(
            self.api.write(Method::POST, &self.path(""), Some(&lease)).await?,
            WriteOutcome::Missing
        ) {
            return Err(Error::invalid(format!("there is no namespace {:?} for Leases", self.namespace)));
        }
        Ok(())
    }

    /// Reads the list of members from the group's Lease. Becomes the leader if that Lease is free, has
    /// expired, or already names this member.
    async fn follow(&self, state: &mut State) -> Result<()> {
        let lease = state.watcher.get(&self.namespace, &self.group).map(|lease| (*lease).clone());
        if lease != state.seen.0 {
            state.seen = (lease.clone(), Instant::now());
            if let Some(lease) = &lease {
                state.members.clone_from(&lease.members);
            }
        }
        if let Some(error) = state.watcher.error() {
            return Err(Error::unavailable(error));
        }
        let holder = lease.as_ref().map_or("", |lease| &lease.holder);
        let is_other = !holder.is_empty() && holder != self.name;
        if is_other && state.seen.1.elapsed() < self.duration {
            return Ok(());
        }
        let mut members = state.members.clone();
        members.retain(|name| name != holder && *name != self.name);
        members.push(self.name.clone());
        let renewed = Instant::now();
        let version = lease.as_ref().map(|lease| lease.version.as_str());
        let Some(taken) = self.write_group(&self.name, &members, version).await? else { return Ok(()) };
        tracing::info!(group = self.group, "this agent is the elected one");
        if is_other {
            // The previous holder's Lease is deleted, because it would otherwise count as a member for another period. If that
            // member is alive, it creates a new Lease.
            let _ = self.api.write(Method::DELETE, &self.path(&self.lease_name(holder)), None).await;
        }
        let query = ObjectQuery { label_selector: format!("{GROUP_LABEL}={}", self.group), ..self.query() };
        let leases = ObjectWatcher::start(&self.api, &query, |object| Some(Lease::of(&object)));
        state.members.clone_from(&taken.members);
        state.leadership = Some(Leadership { lease: taken, renewed, leases, seen: BTreeMap::new() });
        Ok(())
    }

    /// Renews the Lease of the group when that is due or the members have changed.
    async fn lead(&self, state: &mut State, is_due: bool) -> Result<()> {
        let Some(leadership) = &mut state.leadership else { return Ok(()) };
        let mut members = leadership.lease.members.clone();
        let mut expired = Vec::new();
        if leadership.leases.is_listed() {
            let mut old = std::mem::take(&mut leadership.seen);
            for lease in leadership.leases.all().iter().filter(|lease| lease.holder != self.name) {
                let known = old.remove(&lease.holder).filter(|(version, _)| *version == lease.version);
                let seen = known.unwrap_or_else(|| (lease.version.clone(), Instant::now()));
                if seen.1.elapsed() >= self.duration {
                    expired.push(lease.holder.clone());
                }
                leadership.seen.insert(lease.holder.clone(), seen);
            }
            members = leadership.seen.keys().filter(|name| !expired.contains(name)).cloned().collect();
            members.push(self.name.clone());
            members.sort_unstable();
        }
        if !is_due && members == leadership.lease.members {
            return Ok(());
        }
        let renewed = Instant::now();
        let Some(lease) = self.write_group(&self.name, &members, Some(&leadership.lease.version)).await?
        else {
            state.leadership = None;
            return self.follow(state).await;
        };
        (leadership.lease, leadership.renewed, state.members) = (lease, renewed, members);
        for name in expired {
            self.api.write(Method::DELETE, &self.path(&self.lease_name(&name)), None).await?;
        }
        Ok(())
    }

    async fn leave(&self, state: &State) -> Result<()> {
        self.api.write(Method::DELETE, &self.path(&self.lease_name(&self.name)), None).await?;
        // A renewal may have been in flight, so the current version is fetched rather than taken from
        // `state`.
        if state.leadership.is_some()
            && let Some(object) = self.api.get(&self.path(&self.group)).await?
        {
            let mut lease = Lease::of(&object);
            if lease.holder == self.name {
                lease.members.retain(|name| *name != self.name);
                self.write_group("", &lease.members, Some(&lease.version)).await?;
            }
        }
        Ok(())
    }

    /// Writes the Lease of the group if it still has `version`, or creates it. `None` if another member was faster.
    async fn write_group(
        &self,
        holder: &str,
        members: &[String],
        version: Option<&str>,
    ) -> Result<Option<Lease>> {
        let annotations = json!({MEMBERS: members.join(",")});
        let metadata = json!({"name": self.group, "resourceVersion": version, "annotations": annotations});
        let (method, name) =
            if version.is_some() { (Method::PUT, self.group.as_str()) } else { (Method::POST, "") };
        Ok(match self.api.write(method, &self.path(name), Some(&self.lease(metadata, holder))).await? {
            WriteOutcome::Object(object) => Some(Lease::of(&object)),
            WriteOutcome::Missing | WriteOutcome::Conflict => None,
        })
    }

    fn lease(&self, metadata: Value, holder: &str) -> Value {
        // Kubernetes wants exactly six decimals.
        let now_ns = Clock::System.now_ns();
        let seconds = model::time::rfc3339(now_ns - now_ns % 1_000_000_000);
        let time = format!("{}.{:06}Z", seconds.get(..19).unwrap_or_default(), now_ns / 1000 % 1_000_000);
        let spec = json!({"holderIdentity": holder, "leaseDurationSeconds": self.duration.as_secs(), "renewTime": time});
        let mut lease = json!({"apiVersion": API_VERSION, "kind": "Lease", "spec": spec});
        lease["metadata"] = metadata;
        lease
    }

    fn lease_name(&self, member: &str) -> String {
        let name = format!("{}-{member}", self.group);
        if is_object_name(&name) {
            name
        } else {
            format!("{}-{:x}", self.group, fingerprint(member.as_bytes()))
        }
    }

    /// Path of the Lease `name`, or of their list.
    fn path(&self, name: &str) -> String {
        let path = format!("/apis/{API_VERSION}/namespaces/{}/leases/{name}", self.namespace);
        path.trim_end_matches('/').to_owned()
    }

    fn query(&self) -> ObjectQuery {
        ObjectQuery { namespaces: vec![self.namespace.clone()], ..ObjectQuery::new(API_VERSION, "leases") }
    }
}

/// Whether an object can have this name.
pub fn is_object_name(name: &str) -> bool {
    let is_part = |part: &str| {
        let is_allowed = |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'-';
        !part.is_empty() && !part.starts_with('-') && !part.ends_with('-') && part.bytes().all(is_allowed)
    };
    name.len() <= 253 && name.split('.').all(is_part)
}
