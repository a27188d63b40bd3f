//! Properties of pipeline stages.
//!
//! [`Stage::properties`] is the one place that says what a kind of stage does to a line and where it can be
//! evaluated. The planner, the pipeline, the limits and `explain` decide by these properties and not by the
//! kind of a stage, so a new stage is complete once its properties are. `logql::run::pipeline` evaluates the
//! stages.

use crate::ast::{
    LabelFilter, LabelFormat, LineFilter, LineJoin, LineOp, LineOperand, Search, SortKey, Stage,
};

#[derive(Clone, Copy, Debug)]
pub struct StageProperties<'s> {
    /// Name in explanations, as in "label filter after json".
    pub name: &'static str,
    /// Part of a row that the stage needs.
    pub input: Input,
    /// Effect on the text of a line.
    pub text: TextEffect,
    /// Effect on the labels of a line.
    pub labels: LabelEffect,
    /// Whether a line may fail to pass the stage.
    pub can_drop_lines: bool,
    /// Where the stage is evaluated, with the part of the stage that is needed there.
    pub evaluation: Evaluation<'s>,
}

/// Part of a row that a stage needs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Input {
    /// Labels and metadata, but not the text.
    Labels,
    /// Fields of the text: those that the stage names, or those that the rest of the query uses.
    Fields,
    /// The whole text.
    Text,
}

/// Effect of a stage on the text of a line.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TextEffect {
    /// The text stays as it is.
    Unchanged,
    /// The stage writes a new text, but line filters after it test the old one, because Loki moves them in
    /// front of it.
    ChangedAfterLineFilters,
    /// The stage writes a new text, and line filters after it test the new one.
    Changed,
}

/// Effect of a stage on the labels of a line.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LabelEffect {
    /// Labels stay as they are.
    Unchanged,
    /// The stage adds labels that it reads from the text. Existing labels keep their values.
    Extracted,
    /// The stage sets labels, existing ones too.
    Set,
    /// The stage removes labels, so lines of several streams can end up in one series.
    Removed,
}

/// Place where a stage is evaluated.
#[derive(Clone, Copy, Debug)]
pub enum Evaluation<'s> {
    /// The store evaluates the filter if no earlier stage has changed the text. Otherwise the engine does.
    LineFilter(&'s LineFilter),
    /// The store evaluates the filter if all earlier stages are filters. Otherwise the engine does.
    LabelFilter(&'s LabelFilter),
    /// The engine evaluates the joined query first, and then tests each line.
    Join(&'s LineJoin),
    /// The store evaluates the search wherever it stands, because it tests the stored line.
    Search(&'s Search),
    /// The engine evaluates the stage line by line.
    Engine {
        /// Sentence for explanations that says what the engine does with a line.
        explanation: &'static str,
    },
    /// The engine evaluates the stage on the whole result, so no limit can end the reading early.
    WholeResult(ResultStage<'s>),
}

/// A stage that is evaluated on the whole result of a log query. Only such stages can follow it.
#[derive(Clone, Copy, Debug)]
pub enum ResultStage<'s> {
    /// `| distinct a, b`
    Distinct(&'s [String]),
    /// `| sort by (a desc, b)`
    Sort(&'s [SortKey]),
}

impl Stage {
    pub fn properties(&self) -> StageProperties<'_> {
        match self {
            Self::LineFilter(filter) => StageProperties {
                name: "a line filter",
                input: Input::Text,
                text: TextEffect::Unchanged,
                labels: LabelEffect::Unchanged,
                can_drop_lines: !passes_every_line(filter),
                evaluation: Evaluation::LineFilter(filter),
            },
            Self::LabelFilter(filter) => StageProperties {
                name: "a label filter",
                input: Input::Labels,
                text: TextEffect::Unchanged,
                labels: LabelEffect::Unchanged,
                can_drop_lines: true,
                evaluation: Evaluation::LabelFilter(filter),
            },
            Self::Join(join) => StageProperties {
                name: "a join",
                input: if join.searches_text { Input::Text } else { Input::Labels },
                text: TextEffect::Unchanged,
                labels: LabelEffect::Unchanged,
                can_drop_lines: true,
                evaluation: Evaluation::Join(join),
            },
            Self::Search(search) => search_stage(search),
            Self::Json(_) => parser("json"),
            Self::Logfmt { .. } => parser("logfmt"),
            Self::Pattern(_) => parser("pattern"),
            Self::Regexp(_) => parser("regexp"),
            Self::Parse => parser("parse"),
            Self::Unpack => {
                StageProperties { input: Input::Text, text: TextEffect::Changed, ..parser("unpack") }
            }
            Self::Decolorize => StageProperties {
                name: "decolorize",
                input: Input::Text,
                text: TextEffect::ChangedAfterLineFilters,
                labels: LabelEffect::Unchanged,
                can_drop_lines: false,
                evaluation: Evaluation::Engine { explanation: "takes colours out of each line that is left" },
            },
            Self::LineFormat(_) => StageProperties {
                name: "line_format",
                input: Input::Text,
                text: TextEffect::Changed,
                labels: LabelEffect::Unchanged,
                can_drop_lines: false,
                evaluation: Evaluation::Engine { explanation: "makes a new line of each line that is left" },
            },
            Self::LabelFormat(formats) => StageProperties {
                name: "label_format",
                input: if formats.iter().all(is_rename) { Input::Labels } else { Input::Text },
                text: TextEffect::Unchanged,
                labels: if formats.iter().any(is_rename) { LabelEffect::Removed } else { LabelEffect::Set },
                can_drop_lines: false,
                evaluation: Evaluation::Engine { explanation: CHANGES_LABELS },
            },
            Self::Drop(_) => label_removal("drop"),
            Self::Keep(_) => label_removal("keep"),
            Self::Distinct(labels) => result_stage("distinct", ResultStage::Distinct(labels)),
            Self::Sort(keys) => result_stage("sort", ResultStage::Sort(keys)),
        }
    }

    /// Whether the stage is evaluated on the whole result instead of line by line.
    pub fn is_result_stage(&self) -> bool {
        matches!(self.properties().evaluation, Evaluation::WholeResult(_))
    }
}

impl StageProperties<'_> {
    /// Whether the stage is a line filter.
    pub fn is_line_filter(&self) -> bool {
        matches!(self.evaluation, Evaluation::LineFilter(_))
    }

    /// Whether the stage is a line filter, a label filter, a join or a search.
    pub fn is_filter(&self) -> bool {
        matches!(
            self.evaluation,
            Evaluation::LineFilter(_)
                | Evaluation::LabelFilter(_)
                | Evaluation::Join(_)
                | Evaluation::Search(_)
        )
    }

    /// Whether as many lines come out as went in, and lines that differ still differ.
    pub fn keeps_lines_apart(&self) -> bool {
        let keeps_labels = matches!(self.labels, LabelEffect::Unchanged | LabelEffect::Extracted);
        !self.can_drop_lines && self.text == TextEffect::Unchanged && keeps_labels
    }
}

const CHANGES_LABELS: &str = "changes the labels of each line that is left";

/// Properties of a stage that makes labels from fields of the text.
fn parser(name: &'static str) -> StageProperties<'static> {
    StageProperties {
        name,
        input: Input::Fields,
        text: TextEffect::Unchanged,
        labels: LabelEffect::Extracted,
        can_drop_lines: false,
        evaluation: Evaluation::Engine { explanation: "parser: makes labels of each line that is left" },
    }
}

fn search_stage(search: &Search) -> StageProperties<'_> {
    StageProperties {
        name: "a search",
        input: Input::Text,
        text: TextEffect::Unchanged,
        labels: LabelEffect::Unchanged,
        can_drop_lines: true,
        evaluation: Evaluation::Search(search),
    }
}

/// Properties of `drop` and `keep`.
fn label_removal(name: &'static str) -> StageProperties<'static> {
    StageProperties {
        name,
        input: Input::Labels,
        text: TextEffect::Unchanged,
        labels: LabelEffect::Removed,
        can_drop_lines: false,
        evaluation: Evaluation::Engine { explanation: CHANGES_LABELS },
    }
}

/// Properties of a stage that is evaluated on the whole result.
fn result_stage<'s>(name: &'static str, stage: ResultStage<'s>) -> StageProperties<'s> {
    StageProperties {
        name,
        input: Input::Labels,
        text: TextEffect::Unchanged,
        labels: LabelEffect::Unchanged,
        can_drop_lines: matches!(stage, ResultStage::Distinct(_)),
        evaluation: Evaluation::WholeResult(stage),
    }
}

/// Whether a filter such as `|= ""` passes every line: each text contains the empty one.
fn passes_every_line(filter: &LineFilter) -> bool {
    matches!(filter.op, LineOp::Contains | LineOp::Regex)
        && filter.any.contains(&LineOperand::Text(String::new()))
}

fn is_rename(format: &LabelFormat) -> bool {
    matches!(format, LabelFormat::Rename { .. })
}
