//! The source `receiver_creator`, which starts and stops other sources as the endpoints of a cluster come and go.

mod settings;

use super::Source;
use super::driver::{PreparedSource, RunningSource};
use super::job::{ChildSettings, Job};
use super::plan::{self, SourcePlan};
use super::receiver::JobOutput;
use super::stop::Stop;
use crate::outbox::Delivery;
use crate::stage::StageContext;
use base::Result;
use config::keys::Keys;
use model::BoxFuture;
use otel_receivers::Output as _;
use otel_receivers::creator::{Creator, DiscoveredObject, Instance};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// Maximum number of receivers that run at once. Each may have its own thread.
const INSTANCES_MAX: usize = 2000;

struct ReceiverCreator(Arc<Creator>);

/// The created sources, by the names of their jobs: `SOURCE@UID/INSTANCE`.
type Running = BTreeMap<String, (Instance, Vec<RunningSource>)>;

pub(super) fn source(keys: &Keys) -> Result<Box<dyn Source>> {
    let check = |example: &Instance| plans(example.kind, example).map(drop);
    Ok(Box::new(ReceiverCreator(Arc::new(Creator::new(keys, &check)))))
}

fn plans(name: &str, instance: &Instance) -> Result<Vec<SourcePlan>> {
    plan::all(&settings::agent_config(name, instance)?, &Arc::default(), &StageContext::default())
}

impl Source for ReceiverCreator {
    fn run(&self, job: Arc<Job>, mut stop: Stop) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            let mut watch = self.0.watch()?;
            let mut running = Running::new();
            let output = JobOutput::new(job.clone());
            loop {
                tokio::select! {
                    () = watch.changed() => {}
                    () = stop.wait() => break,
                }
                let is_complete = watch.is_complete();
                let objects = watch.objects();
                job.note_start(&job.name);
                watch
                    .error()
                    .iter()
                    .chain(objects.iter().flat_map(|object| &object.errors))
                    .for_each(|error| output.report(error));
                reconcile(&job, &objects, &mut running, &output).await;
                if is_complete {
                    forget_positions(&job, &objects).await;
                }
            }
            RunningSource::stop_all(running.into_values().flat_map(|(_, sources)| sources).collect()).await;
            Ok(())
        })
    }
}

/// Stops the running sources that `objects` no longer need, or whose settings have changed, and then starts
/// the missing ones.
async fn reconcile(job: &Job, objects: &[Arc<DiscoveredObject>], running: &mut Running, output: &JobOutput) {
    let mut wanted = BTreeMap::new();
    for object in objects {
        wanted.extend(
            object
                .instances
                .iter()
                .map(|(name, instance)| (format!("{}@{}/{name}", job.name, object.uid), instance)),
        );
    }
    let mut obsolete = Vec::new();
    running.retain(|name, (instance, sources)| {
        let is_wanted = wanted.get(name) == Some(&&*instance);
        if is_wanted {
            wanted.remove(name);
        } else {
            obsolete.append(sources);
        }
        is_wanted
    });
    if !obsolete.is_empty() {
        RunningSource::stop_all(obsolete).await;
        // Waits for the outbox, so that a receiver that replaces a stopped one finds its last positions.
        job.store(Delivery::default()).await;
    }
    for (name, instance) in wanted {
        if running.len() >= INSTANCES_MAX {
            return output.report(&format!("more than {INSTANCES_MAX} receivers are needed; narrow the rules, or set `node` in the observer"));
        }
        match start(job, &name, instance) {
            Ok(sources) => drop(running.insert(name, (instance.clone(), sources))),
            Err(error) => output.report(&format!("{name}: {error}")),
        }
    }
}

fn start(parent: &Job, name: &str, instance: &Instance) -> Result<Vec<RunningSource>> {
    let ChildSettings { send_to, stages } = &parent.child_settings;
    let plans = plans(name, instance)?
        .into_iter()
        .map(|plan| plan.for_endpoint(name, send_to.clone(), instance.resource.clone()));
    plans.map(|plan| Ok(PreparedSource::new(plan, &parent.context, stages)?.start())).collect()
}

/// Removes the positions of objects that are gone. A container that restarts keeps its positions.
async fn forget_positions(job: &Job, objects: &[Arc<DiscoveredObject>]) {
    let uids: BTreeSet<&str> = objects.iter().map(|object| object.uid.as_str()).collect();
    let prefix = format!("{}@", job.name);
    let is_gone = |key: &String| {
        let uid = key.split('|').nth(1).and_then(|name| name.strip_prefix(&prefix)?.split_once('/'));
        uid.is_some_and(|(uid, _)| !uids.contains(uid))
    };
    let positions: Vec<_> =
        job.outbox().positions("").into_keys().filter(is_gone).map(|key| (key, String::new())).collect();
    if !positions.is_empty() {
        job.deliver(Delivery { positions, ..Delivery::default() }).await;
    }
}
