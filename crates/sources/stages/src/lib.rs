//! Stages that parse, change and drop lines, with the names and meanings of Promtail's `pipeline_stages`.
//!
//! A stage gets one line and returns it, or nothing. Some stages hold lines back to join them. These stages
//! know the source position of their lines, so that a crash loses no line.

mod containers;
pub mod decisions;
mod drop;
pub mod entry;
mod extract;
mod find;
mod geoip;
mod json;
mod labels;
mod limit;
pub mod log_receiver;
mod luhn;
mod matching;
mod metrics;
mod multiline;
mod operators;
mod replace;
pub mod route;
mod secrets;
mod split;
mod template;
mod timestamp;
mod transform;
mod truncate;
mod windows;

pub use self::operators::Operators;
pub use logql_syntax::predicate::PredicateCompiler;
pub use matching::{parse_selector, reject_filters};
pub use metrics::{CustomMetrics, LineMetrics};
pub use windows::label_name;

use crate::decisions::SourceDecisions;
use crate::entry::{Entry, SourceId, TENANT_LABEL};
use crate::route::Route;
use agent_config as settings;
use base::{Clock, Error, Result};
use config::alerting::RelabelConfig;
use log_receiver::LogReceiver;
use model::go_regex::GoRegex;
use serde::de::DeserializeOwned;
use serde_json::Value;
use std::sync::Arc;
use std::time::Duration;

/// Selects the held lines that a stage must release.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Flush {
    /// Lines that are complete because nothing was appended for a while. The value is the current time in Unix nanoseconds.
    Idle(i64),
    /// All lines of a source that has ended.
    Source(SourceId),
    /// All lines.
    All,
}

impl Flush {
    /// Selects only the lines that were made by splitting another line. No real source has this number.
    const SPLIT: Self = Self::Source(SourceId::MAX);
}

/// When the lines of a source were written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LineAge {
    /// They were processed before a restart, and are not processed again.
    Processed,
    /// They were written at an unknown time before the agent found their file.
    Old,
    /// They were written while the agent watched.
    Live,
}

/// A step of a pipeline.
trait Stage: Send {
    /// Processes a line. Returns `None` if the stage drops the line or holds it back.
    fn apply(&mut self, entry: Entry) -> Option<Entry>;

    /// Shows the stage lines of a source before it processes them, so that it can learn from them.
    fn learn(&mut self, _source: SourceId, _lines: &[&str], _age: LineAge) {}

    /// Whether the stage can hold lines back. Such a stage must also implement `flush` and `kept_from`.
    fn can_keep(&self) -> bool {
        false
    }

    /// See [`Pipeline::mask_ahead`]. A stage that removes secrets must implement it, and be among [`MASKING`].
    fn mask_ahead(&mut self, entry: Entry) -> Option<Entry> {
        Some(entry)
    }

    /// Whether the stage can turn one line into several, which the next flush releases.
    fn can_split(&self) -> bool {
        false
    }

    /// Whether `None` from `apply` means that the line was dropped, so that the pipeline must count it. Other
    /// stages count their dropped lines themselves.
    fn drops_missing_lines(&self) -> bool {
        !self.can_keep() && !self.can_split()
    }

    /// Releases lines that the stage has held back.
    fn flush(&mut self, _which: Flush, _out: &mut Vec<Entry>) {}

    /// Offset of the oldest line from `source` that this stage holds back.
    fn kept_from(&self, _source: SourceId) -> Option<u64> {
        None
    }

    /// Takes the time for which the source must pause, as accumulated since the last call.
    fn take_pause(&mut self) -> Duration {
        Duration::ZERO
    }
}

/// State that stages share with the rest of the agent.
#[derive(Clone, Debug)]
pub struct StageContext {
    /// Clock for times of reading and for ages.
    pub clock: Clock,
    /// Numbers about lines.
    pub metrics: LineMetrics,
    /// Compiles the filters after the selector of `match`. The program passes it in, because an import would rebuild the agent after
    /// each change in the evaluation of LogQL.
    pub predicate_compiler: PredicateCompiler,
}

impl StageContext {
    /// A context with the system's clock and metrics of its own.
    pub fn new(predicate_compiler: PredicateCompiler) -> Self {
        Self { clock: Clock::System, metrics: LineMetrics::default(), predicate_compiler }
    }
}

impl Default for StageContext {
    /// A context for pipelines that cannot have the stage `match`.
    fn default() -> Self {
        Self::new(reject_filters)
    }
}

/// The stages in order, and the destination of the lines after them.
#[derive(Default)]
pub struct Pipeline {
    stages: Vec<Box<dyn Stage>>,
    end: End,
    /// Set by [`Pipeline::decide_for`].
    decisions: Option<Arc<SourceDecisions>>,
    /// Whether a step on the route after the stages can remove secrets.
    pub is_masked_later: bool,
}

/// Where lines go after the last stage.
#[derive(Default)]
enum End {
    /// All servers.
    #[default]
    All,
    /// Some servers and steps.
    Route(Arc<Route>),
    /// Further stages, each with a copy of the line.
    Branches(Vec<Pipeline>),
}

impl std::fmt::Debug for Pipeline {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Pipeline of {} stages", self.stages.len())
    }
}

impl Pipeline {
    /// Reads the entries of `pipeline_stages`.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] for an unknown stage or a wrong setting.
    pub fn parse(stages: &[Value], context: &StageContext) -> Result<Self> {
        let mut parsed = Vec::new();
        for stage in stages {
            let only = stage.as_object().filter(|keys| keys.len() == 1).and_then(|keys| keys.iter().next());
            let (name, value) = only.ok_or_else(|| {
                Error::invalid(format!("a stage must be a map with its name as the only key, not {stage}"))
            })?;
            let stage = parse_stage(name, value, context);
            parsed.push(stage.map_err(|error| Error::invalid(format!("stage {name}: {error}")))?);
        }
        Ok(Self { stages: parsed, ..Self::default() })
    }

    /// All stages of a source: its own, and those that it needs to read the lines.
    ///
    /// # Errors
    /// The errors of [`Pipeline::parse`].
    pub fn of_job(config: &settings::LogSourceConfig, context: &StageContext) -> Result<Self> {
        if let Some(LogReceiver { mut operators, .. }) = LogReceiver::of(config)? {
            operators.clock = context.clock.clone();
            return Ok(Self { stages: vec![Box::new(operators)], ..Self::default() });
        }
        let mut pipeline = Self::parse(&config.pipeline_stages, context)?;
        let has_containers = !config.docker_sd_configs.is_empty();
        if has_containers {
            pipeline.insert_first("docker", context)?;
        }
        let unwraps = |stage: &Value| stage.get("cri").or(stage.get("docker")).is_some();
        let has_text = !(config.static_configs.is_empty()
            && config.file_sd_configs.is_empty()
            && config.kubernetes_sd_configs.is_empty())
            || config.command.is_some()
            || config.stdin.is_some();
        // `find_times` must see the application's text, so it runs after a first stage that unwraps the
        // container runtime's format.
        let (place, kind) = if has_containers || config.pipeline_stages.first().is_some_and(unwraps) {
            (1, find::LineKind::Container)
        } else if has_text {
            (0, find::LineKind::Plain)
        } else if config.docker_source.is_some() || config.kubernetes_logs.is_some() {
            (0, find::LineKind::Container)
        } else {
            (0, find::LineKind::Message)
        };
        if config.find_times {
            pipeline.stages.insert(place, Box::new(find::FindTimes::new(context, kind)));
        }
        Ok(pipeline)
    }

    /// Sets where lines go after the last stage: to the servers and steps of the route, and as a copy to each
    /// further pipeline. With `None`, they go to all servers.
    pub fn lead_to(&mut self, next: Option<(Route, Vec<Self>)>) {
        self.end = match next {
            None => End::All,
            Some((route, branches)) if branches.is_empty() => End::Route(Arc::new(route)),
            Some((route, mut branches)) => {
                if !route.is_empty() {
                    branches.push(Self { end: End::Route(Arc::new(route)), ..Self::default() });
                }
                End::Branches(branches)
            }
        };
    }

    fn branches(&self) -> &[Self] {
        if let End::Branches(branches) = &self.end { branches } else { &[] }
    }

    fn branches_mut(&mut self) -> &mut [Self] {
        if let End::Branches(branches) = &mut self.end { branches } else { &mut [] }
    }

    /// Finds times, and joins stack traces, before all other stages.
    pub fn find_times(&mut self, context: &StageContext) {
        self.stages.insert(0, Box::new(find::FindTimes::new(context, find::LineKind::Plain)));
    }

    /// Adds a stage without settings before all others.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] for an unknown stage.
    pub fn insert_first(&mut self, name: &str, context: &StageContext) -> Result<()> {
        self.stages.insert(0, parse_stage(name, &Value::Null, context)?);
        Ok(())
    }

    /// Whether any stage can hold lines back and release them later.
    pub fn can_keep(&self) -> bool {
        self.stages.iter().any(|stage| stage.can_keep()) || self.branches().iter().any(Self::can_keep)
    }

    /// Removes from a line that has not entered the stages the secrets that they will remove, so that it can wait on disk. The result
    /// can pass the stages later. Returns `None` if a mask depends on the work of other stages.
    pub fn mask_ahead(&mut self, mut entry: Entry) -> Option<Entry> {
        if self.is_masked_later {
            return None;
        }
        for stage in &mut self.stages {
            entry = stage.mask_ahead(entry)?;
        }
        for branch in self.branches_mut() {
            entry = branch.mask_ahead(entry)?;
        }
        Some(entry)
    }

    /// Lets stages learn from lines of `source` before they process them. `age` holds for the source until the next call.
    pub fn learn(&mut self, source: SourceId, lines: &[&str], age: LineAge) {
        self.stages.iter_mut().for_each(|stage| stage.learn(source, lines, age));
        self.branches_mut().iter_mut().for_each(|branch| branch.learn(source, lines, age));
    }

    /// Processes a line. Returns `None` if a stage drops the line or holds it back.
    pub fn apply(&mut self, entry: Entry) -> Option<Entry> {
        apply_all(&mut self.stages, entry)
    }

    /// Notes in `decisions` what becomes of the lines that [`Pipeline::process`] gets from now on.
    pub fn decide_for(&mut self, decisions: Arc<SourceDecisions>) {
        self.decisions = Some(decisions);
    }

    /// Processes a line, and adds it to `out` once for each route after the stages.
    pub fn process(&mut self, mut entry: Entry, out: &mut Vec<Entry>) {
        // Only stages may choose the tenant by this label. The sender of a line may not.
        entry.labels.remove(TENANT_LABEL);
        if entry.decisions.is_none() {
            entry.decisions.clone_from(&self.decisions);
        }
        if let Some(entry) = self.apply(entry) {
            self.end.send(entry, out);
        } else if self.can_split() {
            self.flush(Flush::SPLIT, out);
        }
    }

    fn can_split(&self) -> bool {
        self.stages.iter().any(|stage| stage.can_split())
    }

    /// Processes the lines that stages have held back.
    pub fn flush(&mut self, which: Flush, out: &mut Vec<Entry>) {
        let mut kept = Vec::new();
        for at in 0..self.stages.len() {
            self.stages[at].flush(which, &mut kept);
            for entry in kept.drain(..) {
                if let Some(entry) = apply_all(&mut self.stages[at + 1..], entry) {
                    self.end.send(entry, out);
                }
            }
        }
        self.branches_mut().iter_mut().for_each(|branch| branch.flush(which, out));
    }

    /// Offset of the oldest line from `source` that a stage holds back. After a crash, the source must be
    /// read again from there.
    pub fn kept_from(&self, source: SourceId) -> Option<u64> {
        let own = self.stages.iter().filter_map(|stage| stage.kept_from(source));
        own.chain(self.branches().iter().filter_map(|branch| branch.kept_from(source))).min()
    }

    /// Time for which sources must pause, since the last call.
    pub fn take_pause(&mut self) -> Duration {
        let own: Duration = self.stages.iter_mut().map(|stage| stage.take_pause()).sum();
        own + self.branches_mut().iter_mut().map(Self::take_pause).sum::<Duration>()
    }
}

impl End {
    fn send(&mut self, mut entry: Entry, out: &mut Vec<Entry>) {
        entry.take_tenant_label();
        match self {
            Self::All => out.push(entry),
            Self::Route(route) => {
                entry.route = Some(route.clone());
                out.push(entry);
            }
            Self::Branches(branches) => {
                let last = branches.len() - 1;
                branches[..last].iter_mut().for_each(|branch| branch.process(entry.clone(), out));
                branches[last].process(entry, out);
            }
        }
    }
}

fn apply_all(stages: &mut [Box<dyn Stage>], entry: Entry) -> Option<Entry> {
    let decisions = entry.decisions.clone();
    stages.iter_mut().try_fold(entry, |entry, stage| {
        let next = stage.apply(entry);
        if next.is_none()
            && let Some(decisions) = decisions.as_ref().filter(|_| stage.drops_missing_lines())
        {
            decisions.left_out.add(1);
        }
        next
    })
}

pub const STAGE_NAMES: &[&str] = &[
    "cri",
    "decolorize",
    "docker",
    "drop",
    "eventlogmessage",
    "geoip",
    "json",
    "labelallow",
    "labeldrop",
    "labels",
    "labels_from_metadata",
    "limit",
    "logfmt",
    "luhn",
    "match",
    "metrics",
    "multiline",
    "output",
    "pack",
    "pattern",
    "regex",
    "relabel",
    "replace",
    "sampling",
    "secretfilter",
    "split_json",
    "static_labels",
    "structured_metadata",
    "structured_metadata_drop",
    "structured_metadata_regex",
    "template",
    "tenant",
    "timestamp",
    "transform",
    "truncate",
    "windowsevent",
];

fn parse_stage(name: &str, value: &Value, context: &StageContext) -> Result<Box<dyn Stage>> {
    check_keys(name, value)?;
    Ok(match name {
        "cri" => {
            let config = keys(name, value)?;
            Box::new(containers::ContainerLines::new(containers::Format::Cri, &config, context))
        }
        "docker" => {
            let config = settings::CriStageConfig::default();
            Box::new(containers::ContainerLines::new(containers::Format::Docker, &config, context))
        }
        "decolorize" => Box::new(replace::Decolorize::new()?),
        "drop" => Box::new(drop::Drop::new(&keys(name, value)?, context)?),
        "eventlogmessage" => Box::new(windows::EventLogMessage::new(keys(name, value)?)),
        "geoip" => Box::new(geoip::GeoIp::new(&keys(name, value)?)?),
        "json" => Box::new(json::Json::new(&keys(name, value)?, context)?),
        "labelallow" => Box::new(labels::LabelFilter::new(plain(value)?, true)),
        "labeldrop" => Box::new(labels::LabelFilter::new(plain(value)?, false)),
        "labels" => Box::new(labels::Labels::new(&plain(value)?)),
        "labels_from_metadata" => Box::new(labels::MetadataLabels::new(&plain(value)?)),
        "structured_metadata_drop" => Box::new(labels::MetadataFilter(plain(value)?)),
        "structured_metadata_regex" => {
            Box::new(labels::MatchingMetadata(GoRegex::new(&plain::<String>(value)?)?))
        }
        "pattern" => Box::new(extract::Regex::of_pattern(keys(name, value)?)?),
        "split_json" => {
            Box::new(split::SplitJson::new(keys::<settings::SplitStageConfig>(name, value)?.source))
        }
        "truncate" => Box::new(truncate::Truncate::new(keys(name, value)?)?),
        "windowsevent" => Box::new(windows::WindowsEvent(keys(name, value)?)),
        "relabel" => Box::new(labels::Relabel::new(&plain::<Vec<RelabelConfig>>(value)?)?),
        "static_labels" => Box::new(labels::StaticLabels(plain(value)?)),
        "structured_metadata" | "non_indexed_labels" => Box::new(labels::Metadata::new(&plain(value)?)),
        "limit" => Box::new(limit::Limit::new(keys(name, value)?, context)?),
        "sampling" => Box::new(limit::Sampling::new(&keys(name, value)?, context)?),
        "logfmt" => Box::new(extract::Logfmt::new(&keys(name, value)?)?),
        "luhn" => Box::new(luhn::Luhn::new(keys(name, value)?)?),
        "regex" => Box::new(extract::Regex::new(&keys(name, value)?)?),
        "match" => Box::new(matching::Match::new(&keys(name, value)?, context)?),
        "metrics" => Box::new(metrics::Metrics::new(value, context)?),
        "multiline" => Box::new(multiline::Multiline::new(&keys(name, value)?, context)?),
        "output" => Box::new(labels::Output(keys(name, value)?)),
        "pack" => Box::new(labels::Pack::new(keys(name, value)?, context)),
        "tenant" => Box::new(labels::Tenant::new(keys(name, value)?)?),
        "replace" => Box::new(replace::Replace::new(&keys(name, value)?, context)?),
        "secretfilter" => Box::new(secrets::SecretFilter::new(keys(name, value)?)?),
        "transform" => Box::new(transform::Transform::new(&keys(name, value)?, context)?),
        "template" => Box::new(template::Template::new(&keys(name, value)?, context)?),
        "timestamp" => Box::new(timestamp::Timestamp::new(&keys(name, value)?, context)?),
        _ => {
            let known = STAGE_NAMES.join(", ");
            return Err(Error::invalid(format!("there is no such stage; there are {known}")));
        }
    })
}

/// Stages that can remove secrets.
const MASKING: [&str; 4] = ["luhn", "replace", "secretfilter", "transform"];

/// Whether the list of `stages` has one that can remove secrets.
pub fn can_mask(stages: &Value) -> bool {
    stages.as_array().into_iter().flatten().any(|stage| {
        MASKING.iter().any(|name| stage.get(*name).is_some()) || can_mask(&stage["match"]["stages"])
    })
}

/// Stages that select lines or change them irreversibly. With a misspelt key they would let through data that the configuration
/// is meant to remove.
const CHOOSING: &[&str] =
    &["drop", "limit", "luhn", "match", "replace", "sampling", "secretfilter", "tenant", "transform"];

/// Rejects unknown keys if the stage is one of `CHOOSING`.
fn check_keys(name: &str, value: &Value) -> Result<()> {
    let known = settings::STAGES.iter().find(|(stage, _)| *stage == name && CHOOSING.contains(stage));
    let Some((_, known)) = known else { return Ok(()) };
    let mut keys = value.as_object().into_iter().flat_map(serde_json::Map::keys);
    match keys.find(|key| !known.iter().any(|setting| setting.name == **key)) {
        Some(key) => Err(Error::invalid(format!(
            "unknown key {key:?}, without which other lines would be sent than the file says; correct or remove it"
        ))),
        None => Ok(()),
    }
}

/// Settings of the stage `name`. Other keys have no effect, as in Promtail, and are logged.
fn keys<T: DeserializeOwned>(name: &str, value: &Value) -> Result<T> {
    let known = settings::STAGES.iter().find(|(stage, _)| *stage == name).map_or(&[][..], |(_, known)| known);
    let mut used = serde_json::Map::new();
    for (key, value) in value.as_object().into_iter().flatten() {
        if !known.iter().any(|setting| setting.name == key) {
            tracing::warn!(%key, "a key of a stage is not known and has no effect");
        } else if !value.is_null() {
            used.insert(key.clone(), value.clone());
        }
    }
    plain(&Value::Object(used))
}

/// Settings of a stage whose keys are names that the user chooses.
fn plain<T: DeserializeOwned>(value: &Value) -> Result<T> {
    config::yaml::read(value.clone()).map_err(|error| Error::invalid(error.to_string()))
}

#[cfg(test)]
mod tests;
