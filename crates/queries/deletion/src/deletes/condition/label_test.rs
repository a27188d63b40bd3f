//! Tests the conditions of a query against a label set from which an aggregation may have removed labels. The
//! result tells which label values the query names, and so which ones must be erased.
//!
//! A label that is present must fulfil its condition. The treatment of a missing label depends on the query
//! (`Naming`):
//!
//! - `{app="shop"} | user="7"` is about a subject. It names the value of `user` in `{user="7"}` and in
//!   `{app="shop", user="7"}`, but nothing in `{app="blog", user="7"}`.
//! - `{app="shop", env="dev"}` has only source labels, which must all be present. It names nothing in
//!   `{app="shop"}`.

use super::values::{DELETED, UNRELATED};
use logql_syntax::ast::{CompareOp, LabelFilter};
use model::go_regex::GoRegex;
pub(super) use model::sample::METRIC_NAME;
use model::{LabelsRef, MatchOp, Matcher};
use traceql::parse::ast::{Comparison, Field, FieldExpr, FieldOp, Intrinsic, Literal};

/// Labels that describe the source or severity of data, as opposed to its subject (such as a user).
const SOURCE_LABELS: [&str; 20] = [
    METRIC_NAME,
    "app",
    "cluster",
    "container",
    "deployment_environment",
    "deployment_environment_name",
    "detected_level",
    "env",
    "environment",
    "instance",
    "job",
    "k8s_cluster_name",
    "k8s_namespace_name",
    "level",
    "namespace",
    "pod",
    "service",
    "service_name",
    "service_namespace",
    "severity",
];

/// Prefixes that TraceQL metrics, rules and the service graph put before the name of an attribute.
const ATTRIBUTE_PREFIXES: [&str; 7] =
    ["span_", "resource_", "event_", "link_", "instrumentation_", "client_", "server_"];

/// A condition of a query.
#[derive(Clone, Debug)]
pub(super) enum LabelTest {
    All(Vec<LabelTest>),
    Any(Vec<LabelTest>),
    Label(Box<LabelCondition>),
    /// A condition that labels can neither fulfil nor contradict, such as one on the text or the duration.
    Other,
}

/// A condition on the value of one label or attribute.
#[derive(Clone, Debug)]
pub(super) struct LabelCondition {
    /// Accepted names of the label, normalized by [`plain_name`].
    names: Vec<String>,
    is_attribute: bool,
    value: ValueTest,
    /// Whether the condition asks for specific values, unlike `=~".+"` and `!="x"`.
    is_specific: bool,
    is_source: bool,
}

#[derive(Clone, Debug)]
enum ValueTest {
    Text(String),
    Matcher(Matcher),
    Regex(GoRegex),
}

impl ValueTest {
    fn matches(&self, value: &str) -> bool {
        match self {
            Self::Text(text) => value == text,
            Self::Matcher(matcher) => matcher.matches(value),
            Self::Regex(regex) => regex.is_match(value.as_bytes()),
        }
    }
}

/// Selects which conditions identify the label values that match them as values to erase.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Naming {
    /// The query has only conditions on source labels. They identify a source together, so all these labels must be present.
    Sources,
    /// Conditions on source labels only narrow the scope. The other conditions identify the values.
    Subjects,
}

impl LabelTest {
    pub(super) fn of_matcher(matcher: &Matcher) -> Self {
        Self::of_label(&matcher.name, ValueTest::Matcher(matcher.clone()))
    }

    /// Creates a condition that can rule out a label set but does not identify a value to erase.
    pub(super) fn restriction(matcher: &Matcher) -> Self {
        let mut test = Self::of_matcher(matcher);
        if let Self::Label(condition) = &mut test {
            condition.is_specific = false;
        }
        test
    }

    pub(super) fn of_label_filter(filter: &LabelFilter) -> Self {
        let both = |left, right| vec![Self::of_label_filter(left), Self::of_label_filter(right)];
        match filter {
            LabelFilter::And(left, right) => Self::All(both(left, right)),
            LabelFilter::Or(left, right) => Self::Any(both(left, right)),
            LabelFilter::Text(matcher) => Self::of_matcher(matcher),
            LabelFilter::Number { name, op: CompareOp::Equal, value } => {
                Self::of_label(name, ValueTest::Text(value.to_string()))
            }
            LabelFilter::Ip { name, op: MatchOp::Equal, pattern } if !pattern.contains(['/', '-']) => {
                Self::of_label(name, ValueTest::Text(pattern.clone()))
            }
            _ => Self::Other,
        }
    }

    pub(super) fn of_span_filter(filter: &FieldExpr) -> Self {
        let binary = match filter {
            FieldExpr::Match(regex) if !regex.negated => {
                return Self::of_field(&regex.value, ValueTest::Regex(regex.regex.clone()));
            }
            FieldExpr::Binary(binary) => binary,
            _ => return Self::Other,
        };
        let both = || vec![Self::of_span_filter(&binary.left), Self::of_span_filter(&binary.right)];
        match (binary.op, &binary.left, &binary.right) {
            (FieldOp::And, ..) => Self::All(both()),
            (FieldOp::Or, ..) => Self::Any(both()),
            (FieldOp::Compare(Comparison::Equal), field, FieldExpr::Literal(literal))
            | (FieldOp::Compare(Comparison::Equal), FieldExpr::Literal(literal), field) => match literal {
                Literal::Text(text) => Self::of_field(field, ValueTest::Text(text.clone())),
                Literal::Int(number) => Self::of_field(field, ValueTest::Text(number.to_string())),
                _ => Self::Other,
            },
            _ => Self::Other,
        }
    }

    fn of_label(name: &str, value: ValueTest) -> Self {
        Self::of_names(vec![plain_name(name)], false, value)
    }

    fn of_field(field: &FieldExpr, value: ValueTest) -> Self {
        let names: &[&str] = match field {
            FieldExpr::Field(Field::Attribute(attribute)) if attribute.name == "service.name" => {
                &["service_name", "service", "client", "server"]
            }
            FieldExpr::Field(Field::Attribute(attribute)) => &[attribute.name.as_str()],
            FieldExpr::Field(Field::Intrinsic(Intrinsic::Name)) => &["name"],
            FieldExpr::Field(Field::Intrinsic(Intrinsic::StatusMessage)) => {
                &["statusMessage", "status_message"]
            }
            FieldExpr::Field(Field::Intrinsic(Intrinsic::TraceId)) => &["trace_id"],
            _ => return Self::Other,
        };
        Self::of_names(names.iter().map(|name| plain_name(name)).collect(), true, value)
    }

    fn of_names(names: Vec<String>, is_attribute: bool, value: ValueTest) -> Self {
        let is_specific = !value.matches("") && !value.matches(UNRELATED);
        let is_source = names.iter().any(|name| is_source_label(name));
        Self::Label(Box::new(LabelCondition { names, is_attribute, value, is_specific, is_source }))
    }

    /// Whether this test can identify any label value to erase.
    pub(super) fn names_values(&self) -> bool {
        let naming = self.naming();
        self.has(&|condition| condition.is_some_and(|condition| condition.names_value(naming)))
    }

    /// Whether this test asks for specific values of a label that is not a source label.
    pub(super) fn names_subject(&self) -> bool {
        self.has(&|condition| condition.is_some_and(|condition| condition.names_value(Naming::Subjects)))
    }

    /// Returns the names of the `labels` whose values this test identifies. The result is empty if another label contradicts the test.
    pub(super) fn named_labels<'a>(&self, labels: LabelsRef<'a>) -> Vec<&'a str> {
        self.evaluate(labels, self.naming()).unwrap_or_default()
    }

    /// Whether `labels` have all values that this test asks for, and contradict none of its other conditions.
    pub(super) fn is_confirmed_by(&self, labels: LabelsRef<'_>) -> bool {
        self.evaluate(labels, Naming::Sources).is_some()
    }

    fn naming(&self) -> Naming {
        let is_narrower = self.has(&|condition| condition.is_none_or(|condition| !condition.is_source));
        if is_narrower { Naming::Subjects } else { Naming::Sources }
    }

    /// Whether `is_wanted` holds for any single condition. `is_wanted` receives `None` for a condition that does not test a label.
    fn has(&self, is_wanted: &dyn Fn(Option<&LabelCondition>) -> bool) -> bool {
        match self {
            Self::All(tests) | Self::Any(tests) => tests.iter().any(|test| test.has(is_wanted)),
            Self::Label(condition) => is_wanted(Some(condition)),
            Self::Other => is_wanted(None),
        }
    }

    /// Returns the names of the labels whose values this test identifies, or `None` if `labels` contradict the test.
    fn evaluate<'a>(&self, labels: LabelsRef<'a>, naming: Naming) -> Option<Vec<&'a str>> {
        let evaluate = |test: &Self| test.evaluate(labels, naming);
        match self {
            Self::All(tests) => Some(tests.iter().map(evaluate).collect::<Option<Vec<_>>>()?.concat()),
            Self::Any(tests) => tests.iter().filter_map(evaluate).reduce(|one, other| [one, other].concat()),
            Self::Label(condition) => condition.evaluate(labels, naming),
            Self::Other => Some(Vec::new()),
        }
    }
}

impl LabelCondition {
    fn names_value(&self, naming: Naming) -> bool {
        self.is_specific && (naming == Naming::Sources || !self.is_source)
    }

    /// Whether this condition tests `label`. A condition on an attribute also tests its prefixed forms, such
    /// as `span_user` for `user`.
    fn is_about(&self, label: &str) -> bool {
        let label = plain_name(label);
        let prefixes: &[&str] = if self.is_attribute { &ATTRIBUTE_PREFIXES } else { &[] };
        let bare = prefixes.iter().filter_map(|prefix| label.strip_prefix(prefix));
        bare.chain([label.as_str()]).any(|bare| self.names.iter().any(|name| name == bare))
    }

    /// Like `LabelTest::evaluate`, for one condition. A label whose value is already erased counts as
    /// missing.
    fn evaluate<'a>(&self, labels: LabelsRef<'a>, naming: Naming) -> Option<Vec<&'a str>> {
        let is_present = |(name, value): &(&str, &str)| *value != DELETED && self.is_about(name);
        let present: Vec<_> = labels.iter().filter(is_present).collect();
        if present.is_empty() {
            let is_required = naming == Naming::Sources && self.is_specific && !self.is_about(METRIC_NAME);
            return (!is_required).then(Vec::new);
        }
        let fulfilling = present.into_iter().filter(|(_, value)| self.value.matches(value));
        let fulfilling: Vec<_> = fulfilling.map(|(name, _)| name).collect();
        if fulfilling.is_empty() {
            return None;
        }
        Some(if self.names_value(naming) { fulfilling } else { Vec::new() })
    }
}

/// Whether the label `name` is one of the [`SOURCE_LABELS`], in any spelling.
pub(super) fn is_source_label(name: &str) -> bool {
    let name = plain_name(name);
    SOURCE_LABELS.iter().any(|label| label.trim_start_matches('_') == name)
}

/// Normalizes `name` so that all spellings of an attribute are equal: characters other than letters and digits become `_`, and leading
/// underscores are removed.
fn plain_name(name: &str) -> String {
    let plain = name.chars().map(|c| if c.is_ascii_alphanumeric() { c } else { '_' });
    plain.skip_while(|c| *c == '_').collect()
}
