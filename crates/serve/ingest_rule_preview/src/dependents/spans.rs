//! The spans that a query reads, with TraceQL or through span metrics.

use super::needs::Needs;
use super::selectors::{self, RowFilter, Selector};
use super::variables::UNKNOWN;
use base::Result;
use model::attribute::TextType;
use model::span::{RESOURCE, SPAN_KINDS, STATUS_CODES, Span, is_span_metric};
use model::{LabelsRef, Matcher, RowRef, Signal};
use query::promql::parse::ast::METRIC_NAME;
use query::traceql::parse::ast::{
    Aggregate, Expr, Field, FieldBinary, FieldExpr, FieldOp, FirstStage, Intrinsic, Literal, MetricsExpr,
    Pipeline, Query, RangeFunction, ScalarExpr, SpansetExpr, Stage,
};
use query::traceql::{self, SpanFilter};

/// Pseudo-label for the span name among a selector's labels. It cannot clash with attributes, which are prefixed with their scope and a
/// dot.
pub const SPAN_NAME: &str = "name";

/// Names that stand for fields whose values come from other spans of the trace, until [`add_other_spans`] replaces them.
const ROOT_NAME: &str = "rootName";
const ROOT_SERVICE: &str = "rootServiceName";
const WHOLE_TRACE: &str = "trace";

const SERVICE: &str = "resource.service.name";

/// The conditions of a span filter on the texts in resource attributes.
pub fn resource_matchers(filter: &str) -> Vec<Matcher> {
    let mut found = Vec::new();
    of_traceql(filter, &mut found)
        .ok()
        .and_then(|()| found.pop())
        .map(|selector| selector.matchers)
        .unwrap_or_default()
}

/// If `selector` reads a span metric, returns a selector for the spans that this metric counts. Its matchers
/// are translated to TraceQL: for example, `service="cart"` becomes `resource.service.name="cart"`, and a
/// matcher on `span_kind` becomes `kind != …` for each kind that it excludes.
pub fn behind_span_metric(selector: &Selector) -> Result<Option<Selector>> {
    let on = |name: &'static str| selector.matchers.iter().filter(move |matcher| matcher.name == name);
    let Some(metric) = on(METRIC_NAME).find(|matcher| is_span_metric(&matcher.value)) else {
        return Ok(None);
    };
    let mut conditions = vec!["true".to_owned()];
    for (label, all, field) in
        [("span_kind", &SPAN_KINDS[..], "kind"), ("status_code", &STATUS_CODES[..], "status")]
    {
        let excluded = all.iter().filter(|value| !on(label).all(|matcher| matcher.matches(value)));
        let words = excluded.filter_map(|value| value.rsplit('_').next());
        conditions.extend(words.map(|word| format!("{field} != {}", word.to_lowercase())));
    }
    if metric.value.starts_with("traces_slo_") {
        conditions.push("(kind = server || kind = consumer)".to_owned());
    }
    let mut labels = Vec::new();
    for (label, field) in [("service", SERVICE), ("server", SERVICE), ("span_name", SPAN_NAME)] {
        conditions.extend(on(label).map(|matcher| matcher.to_string().replacen(label, field, 1)));
        let is_used = selector.needs.implies(label)
            || selector.needs.named.iter().chain(&selector.matched_labels).any(|name| name == label);
        labels.extend(is_used.then(|| field.to_owned()));
    }
    let mut found = Vec::new();
    of_traceql(&format!("{{ {} }}", conditions.join(" && ")), &mut found)?;
    Ok(found.pop().map(|spans| Selector { needs: Needs::named(labels), ..spans }))
}

/// Adds a selector for each filter in the TraceQL query `text`.
pub fn of_traceql(text: &str, out: &mut Vec<Selector>) -> Result<()> {
    match traceql::parse(text)?.expr {
        Expr::Spans(pipeline) => of_pipeline(&pipeline, Vec::new(), out),
        Expr::Metrics(expr) => of_metrics(&expr, out),
    }
}

fn of_metrics(expr: &MetricsExpr, out: &mut Vec<Selector>) -> Result<()> {
    match expr {
        MetricsExpr::Number(_) => Ok(()),
        MetricsExpr::Binary(binary) => {
            of_metrics(&binary.left, out).and_then(|()| of_metrics(&binary.right, out))
        }
        MetricsExpr::SecondStages(inner, _) => of_metrics(inner, out),
        MetricsExpr::Aggregate(aggregate) => {
            let mut labels = Vec::new();
            if let FirstStage::Range { function, by } = &aggregate.stage {
                labels.extend(by.iter().filter_map(label_of));
                if let RangeFunction::Over(_, field)
                | RangeFunction::Quantile(field, _)
                | RangeFunction::Histogram(field) = function
                {
                    labels.extend(label_of(field));
                }
            }
            of_pipeline(&aggregate.spans, labels, out)
        }
    }
}

fn of_pipeline(pipeline: &Pipeline, mut labels: Vec<String>, out: &mut Vec<Selector>) -> Result<()> {
    // Go through the stages backwards, so that each filter gets the labels that the later stages need.
    for stage in pipeline.stages.iter().rev() {
        match stage {
            Stage::Spansets(expr) => of_spansets(expr, &labels, out)?,
            Stage::By(expr) => collect_fields(expr, &mut labels, out)?,
            Stage::Select(fields) => labels.extend(fields.iter().filter_map(label_of)),
            Stage::Scalar(filter) => {
                if let ScalarExpr::Aggregate(Aggregate::Over(_, expr)) = &filter.left {
                    collect_fields(expr, &mut labels, out)?;
                }
            }
            Stage::Coalesce => {}
        }
    }
    Ok(())
}

fn of_spansets(expr: &SpansetExpr, labels: &[String], out: &mut Vec<Selector>) -> Result<()> {
    match expr {
        SpansetExpr::Pipeline(pipeline) => of_pipeline(pipeline, labels.to_vec(), out),
        SpansetExpr::Binary(binary) => {
            of_spansets(&binary.left, labels, out).and_then(|()| of_spansets(&binary.right, labels, out))
        }
        SpansetExpr::Filter(filter) => {
            let mut labels = labels.to_vec();
            let mut matchers = Vec::new();
            collect_fields(filter, &mut labels, out)?;
            add_other_spans(&mut labels, out)?;
            let filter = SpanFilter::parse(&text_of(&relaxed(filter, &mut matchers)))?;
            out.push(Selector::new(Signal::Span, &matchers, Needs::named(labels), RowFilter::Spans(filter)));
            Ok(())
        }
    }
}

/// Replaces the `labels` that depend on other spans of the trace by selectors for those spans, which can be in any service.
fn add_other_spans(labels: &mut Vec<String>, out: &mut Vec<Selector>) -> Result<()> {
    let mut take = |name: &str| labels.extract_if(.., |label| label == name).count() > 0;
    for (name, field) in [(ROOT_NAME, SPAN_NAME), (ROOT_SERVICE, SERVICE)] {
        if take(name) {
            out.push(Selector::new(
                Signal::Span,
                &[],
                Needs::named(vec![field.to_owned()]),
                RowFilter::RootSpans,
            ));
        }
    }
    if take(WHOLE_TRACE) {
        out.push(Selector::new(
            Signal::Span,
            &[],
            Needs::default(),
            RowFilter::Spans(SpanFilter::parse("{}")?),
        ));
    }
    Ok(())
}

/// `filter` without the conditions that have variables or depend on other spans. Conditions on resources go to `matchers` too.
fn relaxed(filter: &FieldExpr, matchers: &mut Vec<Matcher>) -> FieldExpr {
    if let FieldExpr::Binary(binary) = filter
        && binary.op == FieldOp::And
    {
        let left = relaxed(&binary.left, matchers);
        let right = relaxed(&binary.right, matchers);
        return FieldExpr::Binary(Box::new(FieldBinary { op: FieldOp::And, left, right }));
    }
    let text = text_of(filter);
    match SpanFilter::parse(&text) {
        Ok(parsed) if !text.contains(UNKNOWN) && !matches!(filter, FieldExpr::Join(..)) => {
            matchers.extend_from_slice(parsed.whole_streams().unwrap_or_default());
            filter.clone()
        }
        _ => FieldExpr::Literal(Literal::Bool(true)),
    }
}

fn text_of(filter: &FieldExpr) -> String {
    let stages = vec![Stage::Spansets(SpansetExpr::Filter(filter.clone()))];
    traceql::print(&Query { expr: Expr::Spans(Pipeline { stages }), hints: Vec::new() })
}

/// Adds the fields in `expr` to `labels`, and the selectors of its joins to `out`.
fn collect_fields(expr: &FieldExpr, labels: &mut Vec<String>, out: &mut Vec<Selector>) -> Result<()> {
    match expr {
        FieldExpr::Literal(_) => {}
        FieldExpr::Field(field) => labels.extend(label_of(field)),
        FieldExpr::Not(inner) | FieldExpr::Negate(inner) => collect_fields(inner, labels, out)?,
        FieldExpr::Match(regex) => collect_fields(&regex.value, labels, out)?,
        FieldExpr::Join(field, join) => {
            labels.extend(label_of(field));
            out.extend(selectors::parse(join.query.language, &join.query.text, &Needs::default())?);
        }
        FieldExpr::Binary(binary) => {
            collect_fields(&binary.left, labels, out)?;
            collect_fields(&binary.right, labels, out)?;
        }
    }
    Ok(())
}

fn label_of(field: &Field) -> Option<String> {
    match field {
        Field::Attribute(attribute) => Some(format!("{}.{}", attribute.scope.text(), attribute.name)),
        Field::Intrinsic(Intrinsic::Name) => Some(SPAN_NAME.to_owned()),
        Field::Intrinsic(Intrinsic::RootName) => Some(ROOT_NAME.to_owned()),
        Field::Intrinsic(Intrinsic::RootServiceName) => Some(ROOT_SERVICE.to_owned()),
        Field::Intrinsic(Intrinsic::TraceDuration | Intrinsic::ChildCount) => Some(WHOLE_TRACE.to_owned()),
        Field::Intrinsic(_) => None,
    }
}

/// Returns the value of `label` for the span `row` in the stream `labels`. `label` has the form that a
/// [`Selector`] uses: `name`, `span.x`, `resource.x`, or `.x` for an attribute of the span or else of its
/// resource.
pub fn value_of(label: &str, labels: LabelsRef<'_>, row: RowRef<'_>) -> Option<String> {
    let find = |labels: LabelsRef<'_>, name: &str| {
        labels
            .iter()
            .find(|(label, _)| TextType::of_label(label).0 == name)
            .map(|(_, value)| value.to_owned())
    };
    match label.split_once('.') {
        None => Span::decode_body(row.ts_ns, row.body).map(|span| span.name),
        Some(("span", name)) => find(row.metadata, name),
        Some(("", name)) => find(row.metadata, name).or_else(|| find(labels, &format!("{RESOURCE}{name}"))),
        Some(_) => find(labels, label),
    }
}
