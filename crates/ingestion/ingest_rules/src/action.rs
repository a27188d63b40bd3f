//! Compiled rules, and what their actions do to labels and to single rows.

mod line_stages;
mod sampling;
mod span_statements;

use crate::checks::STEP_BYTES_MAX;
use crate::hash_key::HashKey;
use crate::purity;
use crate::rule::IngestRule;
use crate::selector::Selector;
use base::{Error, Result};
use config::alerting::RelabelConfig;
use hidden_fields::Rewriter;
use hidden_fields::renaming::{self, Renaming};
use line_stages::LineStages;
use model::{Labels, LabelsBuilder, LabelsRef, RowRef, Signal, SpanWeights, Tenant};
use otel_processors::text_budget;
use relabel::Relabeling;
use serde_json::json;
use span_statements::SpanStatements;
use wire::otlp::translate::SERVICE_NAME;

/// Label with the tenant while relabelling rules run, as in Mimir.
const TENANT_LABEL: &str = "__meta_tenant_id";

pub struct CompiledRule {
    /// Position among the written rules of all signals.
    pub position: usize,
    pub name: String,
    pub signal: Signal,
    pub selector: Selector,
    pub action: Action,
}

pub enum Action {
    Drop,
    /// Keeps this fraction.
    Sample(f64),
    Relabel(Vec<Relabeling>),
    /// Masks or hashes.
    Rewrite(Rewriter),
    Stages(LineStages),
    Statements(SpanStatements),
}

/// The parts of a row that an action has replaced.
#[derive(Default, PartialEq)]
pub struct RowChange {
    pub labels: Option<Labels>,
    pub ts_ns: Option<i64>,
    pub body: Option<Vec<u8>>,
    pub metadata: Option<Labels>,
}

impl RowChange {
    pub fn apply<'a>(&'a self, row: RowRef<'a>) -> RowRef<'a> {
        RowRef {
            ts_ns: self.ts_ns.unwrap_or(row.ts_ns),
            body: self.body.as_deref().unwrap_or(row.body),
            metadata: self.metadata.as_ref().map_or(row.metadata, Labels::as_ref),
        }
    }
}

/// The stream of a row, as the earlier rules have left it.
pub struct RowContext<'a> {
    pub labels: &'a Labels,
    /// Fraction of these spans that earlier rules have kept.
    pub kept_rate: f64,
    pub weights: &'a SpanWeights,
}

impl CompiledRule {
    pub fn new(position: usize, rule: &IngestRule, key: &HashKey) -> Result<Self> {
        rule.check()?;
        let signal = rule.parse_signal()?;
        let selector = rule.parse_selector()?;
        let rewrite = |key: Option<&[u8]>| {
            Rewriter::new(signal, &rule.fields, &rule.values, &rule.patterns, key).map(Action::Rewrite)
        };
        let action = match (rule.action.as_str(), signal) {
            ("drop", _) => Action::Drop,
            ("sample", _) => Action::Sample(sampling::check_rate(rule.rate.unwrap_or_default())?),
            ("mask", _) => rewrite(None)?,
            ("hash", _) => rewrite(Some(&key.bytes()?))?,
            ("parse", _) => Action::Stages(LineStages::new(rule.stages.clone())?),
            ("transform", Signal::Span) => Action::Statements(SpanStatements::new(&rule.statements)?),
            ("transform", Signal::Line | Signal::Sample) => {
                Action::Stages(LineStages::new(vec![json!({"transform": {"statements": rule.statements}})])?)
            }
            ("relabel", _) => {
                let configs = json!(rule.relabel_configs);
                match signal {
                    Signal::Line => purity::check_tenant_label(&configs)?,
                    Signal::Sample | Signal::Span => {}
                }
                let configs: Vec<RelabelConfig> =
                    config::yaml::read(configs).map_err(|error| Error::invalid(error.to_string()))?;
                configs.iter().try_for_each(check_copies)?;
                Action::Relabel(Relabeling::parse_all(&configs)?)
            }
            (other, _) => return Err(Error::bug(format!("the action {other} has no implementation"))),
        };
        Ok(Self { position, name: rule.name.clone(), signal, selector, action })
    }

    /// Whether the rule must read each row, because the stream labels alone do not decide its effect. In metrics, only exemplars contain
    /// text that a rule could mask.
    pub fn reads_rows(&self, has_exemplars: bool) -> bool {
        match self.action {
            Action::Drop | Action::Relabel(_) => self.selector.reads_rows(),
            Action::Rewrite(_) => !self.signal.has_floats() || has_exemplars,
            Action::Sample(_) | Action::Stages(_) | Action::Statements(_) => true,
        }
    }

    /// The labels that all selected rows of a stream get; `None` if they are dropped.
    pub fn change_labels(
        &self,
        tenant: &Tenant,
        labels: LabelsRef<'_>,
        renamings: &[Renaming<'_>],
    ) -> Option<Labels> {
        match &self.action {
            Action::Drop => None,
            Action::Relabel(steps) => self.relabel(steps, tenant, labels),
            Action::Rewrite(rewriter) => {
                Some(self.rewrite_labels(rewriter, labels, renamings.iter().copied()))
            }
            Action::Sample(_) | Action::Stages(_) | Action::Statements(_) => Some(labels.to_owned()),
        }
    }

    /// The change of a selected row, besides that of [`CompiledRule::change_labels`]; `None` if it is dropped.
    ///
    /// # Errors
    /// The result cannot be stored.
    pub fn change_row(&self, context: &RowContext<'_>, row: RowRef<'_>) -> Result<Option<RowChange>> {
        let Some(record) = row.metadata.get(renaming::RECORD).filter(|_| self.signal.has_text_bodies())
        else {
            return self.run_action(context, row);
        };
        // Later masks and hidden fields need the record of renamings, so no rule may change it or copy it.
        let others = matches!(self.action, Action::Stages(_) | Action::Statements(_))
            .then(|| row.metadata.filtered(|name, _| name != renaming::RECORD.as_bytes()));
        let metadata = others.as_ref().map_or(row.metadata, Labels::as_ref);
        let restore = |new: Labels| LabelsBuilder::from(new.as_ref()).set(renaming::RECORD, record).build();
        Ok(self.run_action(context, RowRef { metadata, ..row })?.map(|change| RowChange {
            metadata: change.metadata.map(restore).filter(|new| new.as_ref() != row.metadata),
            ..change
        }))
    }

    fn run_action(&self, context: &RowContext<'_>, row: RowRef<'_>) -> Result<Option<RowChange>> {
        let budget_bytes = 16 * (STEP_BYTES_MAX + row.body.len());
        Ok(match &self.action {
            Action::Drop | Action::Relabel(_) => Some(RowChange::default()),
            Action::Sample(rate) => match self.signal {
                Signal::Line | Signal::Sample => {
                    sampling::keeps_line(*rate, context.labels, row).then(RowChange::default)
                }
                Signal::Span => sampling::sample_span(*rate, context, row)?,
            },
            Action::Rewrite(rewriter) => Some(RowChange {
                // If the rule covers a renaming that this row records, the stream labels are rewritten for
                // this row too.
                labels: renaming::recorded(row.metadata)
                    .any(|renaming| rewriter.covers(renaming))
                    .then(|| {
                        self.rewrite_labels(
                            rewriter,
                            context.labels.as_ref(),
                            renaming::recorded(row.metadata),
                        )
                    })
                    .filter(|new| new != context.labels),
                body: rewriter.body(row)?.filter(|new| new != row.body),
                metadata: rewriter.metadata(row.metadata).filter(|new| new.as_ref() != row.metadata),
                ..RowChange::default()
            }),
            Action::Stages(stages) => text_budget::within(budget_bytes, || stages.run(context.labels, row))??,
            Action::Statements(statements) => {
                Some(text_budget::within(budget_bytes, || statements.run(context.labels, row))??)
            }
        })
    }

    fn rewrite_labels<'a>(
        &self,
        rewriter: &Rewriter,
        labels: LabelsRef<'_>,
        renamings: impl Iterator<Item = Renaming<'a>>,
    ) -> Labels {
        match rewriter.stream_labels(labels, renamings) {
            Some(new) if self.signal.has_detected_labels() => with_masked_service(labels, new),
            new => new.unwrap_or_else(|| labels.to_owned()),
        }
    }

    fn relabel(&self, steps: &[Relabeling], tenant: &Tenant, labels: LabelsRef<'_>) -> Option<Labels> {
        let mut builder = LabelsBuilder::from(labels);
        let mut bytes = Vec::new();
        builder.set(TENANT_LABEL, tenant.as_str());
        // Apply one step at a time, so that the size of the labels can be checked before each step.
        for step in steps.chunks(1) {
            bytes.clear();
            builder.write(&mut bytes);
            if bytes.len() > STEP_BYTES_MAX {
                // These labels will be rejected when the result is checked.
                return Some(builder.build());
            }
            if !Relabeling::apply_to(step, &mut builder) {
                return None;
            }
        }
        let new = builder.remove(TENANT_LABEL).build();
        let new = match self.signal {
            Signal::Line => without_temporary_labels(labels, &new),
            Signal::Sample | Signal::Span => new,
        };
        Some(new).filter(|new| !new.is_empty())
    }
}

/// Bounds the factor by which one step of relabelling can lengthen a value.
fn check_copies(config: &RelabelConfig) -> Result<()> {
    const COPIES_MAX: usize = 200;
    let references = config.replacement.matches('$').count() + config.target_label.matches('$').count();
    match config.source_labels.len().max(1) * references.max(1) {
        ..=COPIES_MAX => Ok(()),
        copies => Err(Error::invalid(format!(
            "the number of source_labels times that of references such as $1 is {copies}; keep it within {COPIES_MAX}"
        ))),
    }
}

/// Removes the labels of a log stream that a rule has emptied, or has set under a name that starts with `__`,
/// as the agent does.
fn without_temporary_labels(old: LabelsRef<'_>, new: &Labels) -> Labels {
    let stays = |(name, value): &(&str, &str)| {
        old.get(name) == Some(*value) || !(value.is_empty() || name.starts_with("__"))
    };
    Labels::from_pairs(new.iter().filter(stays))
}

/// Masks `service_name` if the label that it was copied from has been masked. Admission copies `service_name`
/// from another label, so the copy would otherwise reveal the original value.
fn with_masked_service(old: LabelsRef<'_>, new: Labels) -> Labels {
    let service = new.get(SERVICE_NAME);
    let sources = old.iter().filter(|(_, value)| Some(*value) == service);
    let masked = sources.filter_map(|(name, _)| new.get(name)).find(|value| Some(*value) != service);
    let changed = masked.map(|masked| LabelsBuilder::from(new.as_ref()).set(SERVICE_NAME, masked).build());
    changed.unwrap_or(new)
}
