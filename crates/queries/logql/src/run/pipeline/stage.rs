//! Compiled stages, and their effect on a line.
//!
//! [`logql_syntax::properties`] describes what each stage does.

mod decolorize;
mod drop_keep;
mod extraction;
mod format;
mod ip;
mod join;
mod json;
mod json_scan;
mod json_search;
mod label_filter;
mod label_path;
mod line_filter;
mod logfmt;
mod parse;
mod path_expression;
mod pattern;
mod regexp;
mod sanitize;
mod search;
mod unpack;

pub(super) use json::JsonScratch;
pub(super) use label_filter::Condition;
pub use label_path::json_path_of_label;

use super::row::Row;
use super::scratch::Buffers;
use base::{Error, Result};
use drop_keep::LabelSelection;
use extraction::{JsonExtractor, LogfmtExtractor};
use format::{LabelTemplates, LineTemplate};
use join::JoinFilter;
use line_filter::LineMatcher;
use logfmt::Flags;
use logql_syntax::ast::Stage;
use logql_syntax::properties::StageProperties;
use model::fields::LineFormat;
use model::{FieldProjection, RowRef};
use pattern::PatternParser;
use query_shared::go;
use regexp::RegexpParser;
use search::SearchFilter;

/// A compiled stage with its properties.
pub(super) struct CompiledStage<'s> {
    pub(super) properties: StageProperties<'s>,
    pub(super) operator: Operator,
}

/// Operator that evaluates one stage on a line.
#[derive(Debug)]
pub(super) enum Operator {
    LineFilter(LineMatcher),
    LabelFilter(Condition),
    Join(JoinFilter),
    Search(SearchFilter),
    Json,
    JsonExtractions(JsonExtractor),
    Logfmt(Flags),
    LogfmtExtractions(Flags, LogfmtExtractor),
    Pattern(PatternParser),
    Regexp(RegexpParser),
    Parse,
    Unpack,
    Decolorize,
    LineFormat(LineTemplate),
    LabelFormat(LabelTemplates),
    Drop(LabelSelection),
    Keep(LabelSelection),
}

/// Effect of an operator on a line.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Outcome {
    /// The line is dropped.
    Drop,
    /// The line passes with its text.
    Pass,
    /// The line passes with a new text, which the operator wrote to its output buffer.
    NewText,
}

impl From<bool> for Outcome {
    fn from(passes: bool) -> Self {
        if passes { Self::Pass } else { Self::Drop }
    }
}

impl<'s> CompiledStage<'s> {
    /// Compiles `stage`.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] with Loki's message.
    pub(super) fn new(stage: &'s Stage) -> Result<Self> {
        Ok(Self { properties: stage.properties(), operator: Operator::compile(stage)? })
    }
}

impl Operator {
    fn compile(stage: &Stage) -> Result<Self> {
        let in_stage = |reason: Error| Error::invalid(format!("parse error : stage '{stage}' : {reason}"));
        let in_parser = |kind: &'static str| {
            move |reason: Error| Error::invalid(format!("parse error : invalid {kind} parser: {reason}"))
        };
        Ok(match stage {
            Stage::LineFilter(filter) => Self::LineFilter(LineMatcher::compile(filter).map_err(in_stage)?),
            Stage::LabelFilter(filter) => Self::LabelFilter(Condition::compile(filter).map_err(in_stage)?),
            Stage::Join(join) => Self::Join(JoinFilter::compile(join)?),
            Stage::Search(search) => Self::Search(SearchFilter::compile(search).map_err(in_stage)?),
            Stage::Json(extractions) if extractions.is_empty() => Self::Json,
            Stage::Json(extractions) => {
                Self::JsonExtractions(JsonExtractor::compile(extractions).map_err(in_stage)?)
            }
            Stage::Logfmt { strict, keep_empty, extractions } => {
                let flags = Flags { strict: *strict, keep_empty: *keep_empty };
                if extractions.is_empty() {
                    Self::Logfmt(flags)
                } else {
                    Self::LogfmtExtractions(flags, LogfmtExtractor::compile(extractions).map_err(in_stage)?)
                }
            }
            Stage::Pattern(pattern) => {
                Self::Pattern(PatternParser::compile(pattern).map_err(in_parser("pattern"))?)
            }
            Stage::Regexp(regex) => Self::Regexp(RegexpParser::compile(regex).map_err(in_parser("regexp"))?),
            Stage::Parse => Self::Parse,
            Stage::Unpack => Self::Unpack,
            Stage::Decolorize => Self::Decolorize,
            Stage::LineFormat(template) => {
                Self::LineFormat(LineTemplate::compile(template).map_err(in_stage)?)
            }
            Stage::LabelFormat(formats) => {
                Self::LabelFormat(LabelTemplates::compile(formats).map_err(in_stage)?)
            }
            Stage::Drop(items) => Self::Drop(LabelSelection::compile(items)),
            Stage::Keep(items) => Self::Keep(LabelSelection::compile(items)),
            Stage::Distinct(_) | Stage::Sort(_) => {
                return Err(Error::bug(format!("stage '{stage}' is not evaluated line by line")));
            }
        })
    }

    /// Appends the names of the labels that parsers must find for this operator. `drop` and `keep` have none:
    /// they do not need the labels that they name.
    pub(super) fn needed_labels<'a>(&'a self, names: &mut Vec<&'a str>) {
        match self {
            Self::LabelFilter(condition) => condition.label_names(names),
            Self::Join(join) => names.extend(join.label_names()),
            Self::LineFormat(template) => names.extend(template.label_names()),
            Self::LabelFormat(templates) => names.extend(templates.label_names()),
            Self::LineFilter(_)
            | Self::Search(_)
            | Self::Json
            | Self::JsonExtractions(_)
            | Self::Logfmt(_)
            | Self::LogfmtExtractions(..)
            | Self::Pattern(_)
            | Self::Regexp(_)
            | Self::Parse
            | Self::Unpack
            | Self::Decolorize
            | Self::Drop(_)
            | Self::Keep(_) => {}
        }
    }

    /// Returns the fields that this parser needs in order to find the labels in `needed` (`None` means all labels). Returns `None` if the
    /// operator needs the whole text, as strict logfmt does because it reports errors in any pair.
    pub(super) fn needed_fields(&self, needed: Option<Vec<String>>) -> Option<FieldProjection> {
        let (format, names) = match self {
            Self::Json => (LineFormat::Json, needed?),
            Self::JsonExtractions(extractor) => (LineFormat::Json, extractor.field_names()?),
            Self::Logfmt(flags) if !flags.strict => (LineFormat::Logfmt, needed?),
            Self::LogfmtExtractions(flags, extractor) if !flags.strict => {
                (LineFormat::Logfmt, extractor.keys())
            }
            Self::Pattern(parser) => (LineFormat::Pattern(parser.pieces()?), needed?),
            Self::Regexp(parser) => (LineFormat::Regexp(parser.pieces()?), needed?),
            Self::Parse => (LineFormat::Any { computed: &logline::REQUEST_FIELDS }, needed?),
            Self::Logfmt(_)
            | Self::LogfmtExtractions(..)
            | Self::LineFilter(_)
            | Self::LabelFilter(_)
            | Self::Join(_)
            | Self::Search(_)
            | Self::Unpack
            | Self::Decolorize
            | Self::LineFormat(_)
            | Self::LabelFormat(_)
            | Self::Drop(_)
            | Self::Keep(_) => return None,
        };
        Some(FieldProjection::new(format, names))
    }

    /// Evaluates the operator on one line. `stored` is the original row, and `text` is the line after the earlier stages. A rewritten line
    /// goes to `output`.
    pub(super) fn run(
        &self,
        (stored, text): (&RowRef<'_>, &[u8]),
        row: &mut Row<'_>,
        buffers: &mut Buffers,
        output: &mut Vec<u8>,
    ) -> Outcome {
        let with_text = |is_new: bool| if is_new { Outcome::NewText } else { Outcome::Pass };
        match self {
            Self::LineFilter(matcher) => matcher.matches(text).into(),
            Self::LabelFilter(condition) => condition.holds(row).into(),
            // A line belongs to the same trace however its text is formatted.
            Self::Join(join) => join.holds(stored.body, row).into(),
            Self::Search(search) => search.holds(stored, row.stream).into(),
            Self::Json => json::parse(&go::decode_utf8(text), row, &mut buffers.json).into(),
            Self::JsonExtractions(extractor) => extractor.parse(&go::decode_utf8(text), row).into(),
            Self::Logfmt(flags) => {
                let names = [&mut buffers.name, &mut buffers.suffixed];
                logfmt::parse(&go::decode_utf8(text), *flags, row, names).into()
            }
            Self::LogfmtExtractions(flags, extractor) => {
                extractor.parse(&go::decode_utf8(text), *flags, row, &mut buffers.name).into()
            }
            Self::Pattern(parser) => parser.parse(&go::decode_utf8(text), row, &mut buffers.suffixed).into(),
            Self::Regexp(parser) => parser.parse(&go::decode_utf8(text), row, &mut buffers.suffixed).into(),
            Self::Parse => parse::parse(text, row, buffers).into(),
            Self::Unpack => {
                let names = [&mut buffers.name, &mut buffers.suffixed];
                unpack::unpack(&go::decode_utf8(text), row, output, names)
            }
            Self::Decolorize => with_text(decolorize::decolorize(text, output)),
            Self::LineFormat(template) => with_text(template.format(text, row, buffers, output)),
            Self::LabelFormat(templates) => {
                templates.format(text, row, buffers);
                Outcome::Pass
            }
            Self::Drop(selection) => {
                selection.drop_from(row);
                Outcome::Pass
            }
            Self::Keep(selection) => {
                selection.keep_in(row);
                Outcome::Pass
            }
        }
    }
}
