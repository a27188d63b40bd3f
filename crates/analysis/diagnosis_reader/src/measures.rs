//! Reads the measures of hosts, pods, programs and queues, such as CPU usage, restarts and queue lag.
//!
//! - `plans` resolves each measure that an integration defines to stored metrics, and adds a few unknown
//!   gauges whose names suggest load.
//! - `read_plan` reads the one or two metrics of a plan.
//! - `Plan::subjects` groups their series by *subject*: the host, pod, container, process or object that is
//!   measured.
//! - `Plan::values` sums each group and applies the formula, for example used / limit.
//! - `Plan::query` writes the PromQL that shows the measure.

mod hosts;

use crate::context::Context;
use crate::expression::Expression;
use crate::grid;
use crate::instances::{self, POD};
use crate::inventory::{INFRASTRUCTURE, Inventory, Scope, note_unexamined, stem};
use crate::metric::{self, Metric, Reading, SERIES_MAX};
use crate::namesakes::{any_of, place_label_names};
use base::Result;
use base::unit::MINUTE_NS;
use diagnosis::observations::{Grid, Measure, MeasureKind, Name, Series};
use diagnosis::report::{Language, Query};
use futures_util::StreamExt as _;
use hosts::{HOST, HostNames};
use integrations::meanings::{self, Formula, Selector, Subject};
use model::service::{self, first_value};
use model::{Labels, LabelsRef, MatchOp, Matcher};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// Maximum number of measures from one plan. The highest and the most variable measures are kept.
const MEASURES_MAX: usize = 1_000;
/// Maximum number of series of one metric on an earlier day.
const EARLIER_SERIES_MAX: usize = 10_000;
/// Maximum number of gauges that are chosen by their name.
const GUESSED_MAX: usize = 8;
/// Number of plans that are read concurrently.
const CONCURRENT_READS: usize = 3;
/// Time for which a sample remains the value of its series when series with different sample times are combined.
const HELD_NS: i64 = 2 * MINUTE_NS;

const CONTAINER: [&str; 2] = ["container", "k8s_container_name"];

/// Identifies what is measured: service, instance, container, and a detail such as the device.
type Key<'a> = [&'a str; 4];

/// The series of a subject.
type Members<'a> = Vec<&'a (Labels, Series)>;

/// An integration's definition of a measure, resolved to the names of stored metrics.
struct Plan {
    meaning: meanings::Measure,
    kind: MeasureKind,
    /// The metric that is measured.
    own: Selector,
    /// The second operand of the formula, such as a limit.
    other: Option<Selector>,
}

/// Inputs that all measures of a diagnosis share.
struct Setting {
    grid: Grid,
    scope: Arc<Scope>,
    hosts: HostNames,
    /// The first step by which every target has been scraped.
    scraped_step: usize,
}

/// Whether the name of an unknown metric suggests a gauge of load, usage or lag. Counters and limits are
/// excluded.
fn is_telling(name: &str) -> bool {
    static LOAD: Expression = Expression::new(
        "cpu|mem(?:ory)?_|disk|load|utili[sz]ation|usage|saturation|busy|percent|_ratio|queue|backlog|pending|_lag|temperature",
    );
    static OTHER: Expression = Expression::new(concat!(
        "_(?:total|sum|count|bucket|created|info|max|min|limits?|size|capacity|threshold|timestamp(?:_seconds)?)$",
        "|^(?:kafka_consumer|db_client_|alerts)"
    ));
    let name = name.to_ascii_lowercase().replace('.', "_");
    LOAD.is_match(&name) && !OTHER.is_match(&name) && !INFRASTRUCTURE.is_match(&name)
}

fn telling_gauges(inventory: &Inventory) -> impl Iterator<Item = &String> {
    let named: BTreeSet<String> = inventory.named_metrics.iter().map(|name| stem(name)).collect();
    let unknown = inventory.metrics.iter().filter(move |(stem, _)| !named.contains(*stem));
    unknown.map(|(_, name)| name).filter(|name| is_telling(name))
}

fn kind_of(kind: meanings::MeasureKind) -> MeasureKind {
    use meanings::MeasureKind as Written;
    match kind {
        Written::CpuCores => MeasureKind::CpuCores,
        Written::MemoryBytes => MeasureKind::MemoryBytes,
        Written::Saturation => MeasureKind::Saturation,
        Written::Restarts => MeasureKind::Restarts,
        Written::OomKills => MeasureKind::OomKills,
        Written::QueueLag => MeasureKind::QueueLag,
        Written::Up => MeasureKind::Up,
        Written::Availability => MeasureKind::Availability,
        Written::Faults => MeasureKind::Faults,
        Written::Errors => MeasureKind::Errors,
        Written::Other => MeasureKind::Other,
    }
}

/// Returns the plans in order of precedence. Among plans with the same title, the first that has data for a
/// subject is used.
fn plans(inventory: &Inventory) -> Vec<Plan> {
    let plan = |meaning: &meanings::Measure| {
        let other = match meaning.formula.operand() {
            Some(operand) => Some(inventory.stored(operand)?),
            None => None,
        };
        let own = inventory.stored(&meaning.metric)?;
        Some(Plan { meaning: meaning.clone(), kind: kind_of(meaning.kind), own, other })
    };
    let guessed =
        telling_gauges(inventory).take(GUESSED_MAX).map(|name| meanings::Measure::unknown_gauge(name));
    inventory.meanings.measures.iter().filter_map(plan).chain(guessed.filter_map(|one| plan(&one))).collect()
}

/// Returns the metrics to read in two lists: for long-lived subjects such as hosts, and for the other
/// subjects.
pub fn selectors(inventory: &Inventory) -> [Vec<Selector>; 2] {
    let mut selectors = [Vec::new(), Vec::new()];
    for plan in plans(inventory) {
        selectors[usize::from(!plan.has_lasting_subjects())].extend([plan.own].into_iter().chain(plan.other));
    }
    selectors
}

pub async fn read(context: &Context<'_>, inventory: &Inventory) -> Result<Vec<Measure>> {
    let telling = telling_gauges(inventory).count();
    if telling > GUESSED_MAX && !context.is_overview && !context.is_earlier {
        note_unexamined(context, telling_gauges(inventory).skip(GUESSED_MAX).map(String::as_str));
    }
    let mut plans = plans(inventory);
    plans.retain(|plan| !context.is_overview || plan.has_lasting_subjects());
    plans.retain(|plan| !context.is_earlier || plan.needs_earlier_days());
    let grid = context.grid;
    let hosts = HostNames::read(context, inventory).await?;
    let scraped_ns = inventory.first_scrape_ns.filter(|first_ns| *first_ns > grid.start_ns + HELD_NS);
    let scraped_step =
        scraped_ns.map_or(0, |first_ns| grid.step_of(first_ns + HELD_NS).unwrap_or(grid.steps));
    let setting = Arc::new(Setting { grid, scope: inventory.scope.clone(), hosts, scraped_step });
    let reads: Vec<_> = plans.into_iter().map(|plan| read_plan(context, setting.clone(), plan)).collect();
    let mut reads = futures_util::stream::iter(reads).buffered(CONCURRENT_READS);
    let mut measures = Vec::new();
    let mut known = BTreeSet::new();
    while let Some(own) = reads.next().await {
        let key = |one: &Measure| (one.title.clone(), one.service.clone(), one.instance.clone());
        let own: Vec<Measure> = own?.into_iter().filter(|one| !known.contains(&key(one))).collect();
        known.extend(own.iter().map(key));
        measures.extend(own);
    }
    Ok(measures)
}

async fn read_plan(context: &Context<'_>, setting: Arc<Setting>, plan: Plan) -> Result<Vec<Measure>> {
    let grid = context.grid;
    let name = plan.own.name.clone();
    let series_max = if context.is_earlier { EARLIER_SERIES_MAX } else { SERIES_MAX };
    let read = async {
        let own = metric::read(context, &plan.own, None, plan.reading(), series_max).await?;
        let other = match &plan.other {
            Some(other) => Some(metric::read(context, other, None, plan.other_reading(), series_max).await?),
            None => None,
        };
        let (measures, count) =
            context.reader.pool.run(move || plan.measures(&setting, &own, other.as_ref())).await?;
        context.hold(measures.len() * (grid.steps * size_of::<f64>() + 512))?;
        if count > MEASURES_MAX {
            context.note(format!("Small changes of {name} may be missing. Choose a namespace."));
        }
        Ok(measures)
    };
    let read = Box::pin(read).await;
    Ok(context.optional(&format!("The series of {name}"), read)?.unwrap_or_default())
}

impl Plan {
    /// Whether the subjects are long-lived, so that a longer range has about the same series. Pods and their
    /// processes are not, because they are replaced over time.
    fn has_lasting_subjects(&self) -> bool {
        self.meaning.subject == Subject::Host
            || matches!(self.kind, MeasureKind::QueueLag | MeasureKind::Availability)
    }

    /// Whether the measure is worth reading on an earlier day, because a scheduled job can raise it or an
    /// outage may predate the baseline.
    fn needs_earlier_days(&self) -> bool {
        matches!(
            self.kind,
            MeasureKind::CpuCores | MeasureKind::QueueLag | MeasureKind::Availability | MeasureKind::Up
        ) || self.kind == MeasureKind::Saturation && self.meaning.subject == Subject::Host
    }

    fn reading(&self) -> Reading {
        match self.meaning.reading {
            meanings::Reading::Gauge => Reading::Gauge,
            meanings::Reading::Rate => Reading::Rate,
            meanings::Reading::Events => Reading::Events,
            meanings::Reading::Starts => Reading::Starts,
        }
    }

    fn other_reading(&self) -> Reading {
        if self.reading() == Reading::Rate { Reading::Rate } else { Reading::Gauge }
    }

    /// Returns the most notable measures, and the number of measures before truncation.
    fn measures(&self, setting: &Setting, own: &Metric, other: Option<&Metric>) -> (Vec<Measure>, usize) {
        let others = other.map(|other| self.subjects(setting, other)).unwrap_or_default();
        let mut measures = Vec::new();
        for (key, members) in self.subjects(setting, own) {
            let Some(values) = self.values(setting, &members, others.get(&key)) else { continue };
            let [service, instance, _, detail] = key;
            let is_shared = setting.scope.services.shared().contains_key(service);
            measures.push(Measure {
                kind: self.kind,
                title: Name::from(format!("{} {detail}", self.meaning.title).trim_end()),
                service: service.into(),
                instance: instance.into(),
                is_of_host: self.meaning.subject == Subject::Host,
                product: self.meaning.product.as_str().into(),
                values,
                query: members.first().map(|(labels, _)| self.query(labels.as_ref(), &members, is_shared)),
            });
        }
        let count = measures.len();
        if count > MEASURES_MAX {
            measures.sort_by_cached_key(|one| std::cmp::Reverse((notability(one) * 1e6) as u64));
            measures.truncate(MEASURES_MAX);
        }
        (measures, count)
    }

    /// Groups the series of `metric` that pass the filter by subject. In the keys, the service is a display
    /// name.
    fn subjects<'a>(&self, setting: &'a Setting, metric: &'a Metric) -> BTreeMap<Key<'a>, Members<'a>> {
        let scope = &*setting.scope;
        let is_of_hosts = self.meaning.subject == Subject::Host;
        let of_hosts = metric.series.iter().filter(|_| is_of_hosts).map(|(labels, _)| labels.as_ref());
        let hosts = setting.hosts.of_instances(of_hosts);
        let mut subjects: BTreeMap<Key<'a>, Members<'a>> = BTreeMap::new();
        for series in &metric.series {
            let labels = series.0.as_ref();
            if let Some(mut key) = self.key(scope, labels).filter(|key| scope.admits(labels, key[0])) {
                key[0] = scope.display_name_of_series(labels, key[0]);
                key[1] = hosts.get(key[1]).copied().unwrap_or(key[1]);
                subjects.entry(key).or_default().push(series);
            }
        }
        if self.meaning.subject == Subject::Pod {
            // cAdvisor also reports the pod's total, which would count its containers twice.
            let is_container =
                |series: &&(Labels, Series)| first_value(series.0.as_ref(), &CONTAINER).is_some();
            subjects
                .values_mut()
                .filter(|all| all.iter().any(is_container))
                .for_each(|all| all.retain(is_container));
        }
        subjects
    }

    /// Returns the subject of a series, with the plain name of its service; `None` if the series should be
    /// ignored.
    fn key<'a>(&self, scope: &'a Scope, labels: LabelsRef<'a>) -> Option<Key<'a>> {
        let detail = value_of(labels, &self.meaning.details).unwrap_or_default();
        let process = instances::instance(labels).or_else(|| first_value(labels, &HOST)).unwrap_or_default();
        let own = (service::name(labels).unwrap_or_default(), process);
        let container = first_value(labels, &CONTAINER).unwrap_or_default();
        let (service, instance) = match self.meaning.subject {
            Subject::Host => ("", first_value(labels, &HOST).or_else(|| service::name(labels))?),
            Subject::Process => {
                let of_pod = first_value(labels, &POD).and_then(|pod| scope.known_service_of_pod(pod));
                (of_pod.unwrap_or(own.0), process)
            }
            Subject::Object => {
                let name = value_of(labels, &self.meaning.service)?;
                let name =
                    self.meaning.service_pattern.as_ref().map_or(name, |pattern| pattern.part_of(name));
                (name, value_of(labels, &self.meaning.instance).unwrap_or_default())
            }
            // The job label on these metrics names their exporter.
            Subject::Pod | Subject::Container => match first_value(labels, &POD) {
                _ if container == "POD" => return None,
                Some(_) if container.is_empty() && self.meaning.subject == Subject::Container => return None,
                Some(pod) => (scope.service_of_pod(pod), pod),
                // Without Kubernetes, the control groups that have a name are containers.
                None if labels.get("id").is_some() => {
                    let name = first_value(labels, &["name"])?;
                    (
                        first_value(labels, &["container_label_com_docker_compose_service"]).unwrap_or(name),
                        name,
                    )
                }
                None => own,
            },
        };
        let container = if self.meaning.subject == Subject::Container { container } else { "" };
        (!service.is_empty() || !instance.is_empty()).then_some([service, instance, container, detail])
    }

    /// Sums the series of one subject and applies the formula. `others` are the subject's series of the
    /// second operand. Returns `None` if the subject has no values worth reporting.
    fn values(
        &self,
        setting: &Setting,
        members: &Members<'_>,
        others: Option<&Members<'_>>,
    ) -> Option<Series> {
        let grid = setting.grid;
        let is_gauge = self.reading() == Reading::Gauge;
        let mut values =
            sum(grid, members, is_gauge && (members.len() > 1 || self.kind == MeasureKind::Faults));
        let mut combine = |formula: fn(f64, f64) -> f64| {
            let other = sum(grid, others?, true);
            values.iter_mut().zip(other).for_each(|(value, other)| *value = formula(*value, other));
            Some(())
        };
        match self.meaning.formula {
            Formula::Sum => {}
            Formula::NotIdle => values.iter_mut().for_each(|idle| *idle = 1.0 - *idle / members.len() as f64),
            // A limit of 0 means unlimited.
            Formula::Share(..) => combine(|used, limit| if limit > 0.0 { used / limit } else { f64::NAN })?,
            Formula::NotFree(_) => {
                combine(|free, size| if size > 0.0 { 1.0 - free / size } else { f64::NAN })?;
            }
            Formula::Shortfall(_) => combine(|present, wanted| (wanted - present).clamp(0.0, f64::INFINITY))?,
            Formula::While(..) => combine(|count, gauge| if gauge > 0.0 { count } else { 0.0 })?,
        }
        match self.kind {
            MeasureKind::Saturation => values.iter_mut().for_each(|share| *share = share.clamp(0.0, 1.0)),
            MeasureKind::Up | MeasureKind::Availability => {
                values.iter_mut().for_each(|up| *up = (*up / members.len() as f64).round());
            }
            MeasureKind::Restarts | MeasureKind::OomKills | MeasureKind::Errors | MeasureKind::Faults
                if grid::total(&values) == 0.0 =>
            {
                return None;
            }
            // Many exporters publish a fault series only while something is wrong, so a gap means 0 once
            // scraping has begun.
            MeasureKind::Faults => {
                values
                    .iter_mut()
                    .skip(setting.scraped_step)
                    .filter(|count| count.is_nan())
                    .for_each(|count| *count = 0.0);
            }
            _ => {}
        }
        values.iter().any(|value| value.is_finite()).then_some(values)
    }

    /// Returns PromQL for the subject of `members`; `labels` belong to the first member. If the service
    /// shares its name (`is_shared`), the query also matches its location.
    fn query(&self, labels: LabelsRef<'_>, members: &Members<'_>, is_shared: bool) -> Query {
        // Each inner list holds alternative names of one label. The first name that the series has is used.
        let identifying: &[&[&str]] = match self.meaning.subject {
            Subject::Host => &[&HOST],
            Subject::Pod | Subject::Container if first_value(labels, &POD).is_some() => &[&POD, &CONTAINER],
            Subject::Object => &[],
            _ if instances::instance(labels).is_none() => {
                &[&["job"], &["service_name", "service"], &HOST, &["name"]]
            }
            _ => &[&["job"], &["service_name", "service"], &instances::INSTANCE, &["name"]],
        };
        let pairs =
            identifying.iter().filter_map(|names| names.iter().find_map(|name| service::pair(labels, name)));
        let written = [&self.meaning.service, &self.meaning.instance, &self.meaning.details];
        let pairs = pairs.chain(written.into_iter().filter_map(|names| pair_of(labels, names)));
        let places = place_label_names().filter(|_| is_shared).filter_map(|name| service::pair(labels, name));
        let pairs: BTreeSet<(&str, &str)> = pairs.chain(places).collect();
        // If the members differ in a label, the query only requires the label to be present. For objects it
        // lists the values.
        let condition = |(name, _): (&str, &str)| {
            let values: BTreeSet<String> =
                members.iter().map(|(all, _)| all.get(name).unwrap_or_default().to_owned()).collect();
            let is_listed = values.len() == 1 || self.meaning.subject == Subject::Object;
            if is_listed { any_of(name, &values) } else { Matcher::new(name, MatchOp::NotEqual, "") }.ok()
        };
        let shared: Vec<Matcher> = pairs.into_iter().filter_map(condition).collect();
        let operand = |selector: &Selector, reading: Reading| {
            let selector = selector.and(&shared).to_string();
            match reading {
                Reading::Gauge => selector,
                Reading::Rate => format!("rate({selector}[5m])"),
                Reading::Increase | Reading::Events => format!("increase({selector}[5m])"),
                Reading::Starts => format!("changes({selector}[5m])"),
            }
        };
        let own = operand(&self.own, self.reading());
        let other = self.other.as_ref().map(|other| operand(other, self.other_reading())).unwrap_or_default();
        let text = match self.meaning.formula {
            Formula::Sum => format!("sum({own})"),
            Formula::NotIdle => format!("1 - avg({own})"),
            Formula::Share(..) => format!("sum({own}) / sum({other})"),
            Formula::NotFree(_) => format!("1 - sum({own}) / sum({other})"),
            Formula::Shortfall(_) => format!("sum({other}) - sum({own})"),
            Formula::While(..) => format!("sum({own}) * max({other})"),
        };
        Query { language: Language::Promql, text }
    }
}

/// Tries `names` in order, and returns the stored name and value for the first one that is in `labels`.
fn pair_of<'a>(labels: LabelsRef<'a>, names: &[String]) -> Option<(&'a str, &'a str)> {
    names.iter().find_map(|name| service::pair(labels, name))
}

fn value_of<'a>(labels: LabelsRef<'a>, names: &[String]) -> Option<&'a str> {
    pair_of(labels, names).map(|(_, value)| value)
}

/// Sums the series step by step. With `holds`, a gap is filled with the series' previous value, for at most
/// [`HELD_NS`].
fn sum(grid: Grid, members: &Members<'_>, holds: bool) -> Series {
    let held_steps = if holds { (HELD_NS / grid.step_ns) as usize } else { 0 };
    let mut sums = vec![f64::NAN; grid.steps];
    for (_, values) in members {
        let held = |step: usize| {
            values[step.saturating_sub(held_steps)..=step].iter().copied().rfind(|value| !value.is_nan())
        };
        // A series that has ended is not extended, or it would be added to its successor.
        let last = values.iter().rposition(|value| !value.is_nan()).unwrap_or(0);
        let end = if last + held_steps >= values.len() { values.len() } else { last + 1 };
        grid::add(&mut sums, &(0..end).map(|step| held(step).unwrap_or(f64::NAN)).collect::<Series>());
    }
    sums
}

/// Scores a measure from 0 to 1: by its peak for saturation, by its worst drop for availability, and
/// otherwise by its relative variation.
fn notability(measure: &Measure) -> f64 {
    let (lowest, highest) = measure
        .values
        .iter()
        .fold((f64::MAX, 0.0_f64), |(low, high), value| (low.min(*value), high.max(*value)));
    match measure.kind {
        MeasureKind::Saturation => highest,
        MeasureKind::Up | MeasureKind::Availability => 1.0 - lowest,
        _ => (highest - lowest) / highest,
    }
}
