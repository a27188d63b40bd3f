//! Comparison with naive implementations.

use super::*;
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::select;

/// Spans in any order. The parent of each is an earlier span, none, or a missing span.
fn forest() -> impl Strategy<Value = Vec<Span>> {
    let flags = (any::<bool>(), any::<bool>());
    let to_span = |(at, (parent, (left, right))): (usize, (prop::sample::Index, (bool, bool)))| {
        let id = at as u8 + 2;
        // No span has the id 1, so this parent is missing.
        let parent = match parent.index(at + 2) {
            earlier if earlier < at => earlier as u8 + 2,
            other => u8::from(other > at),
        };
        let mut span = span(id, parent, &id.to_string());
        span.attributes =
            attributes([("l", attribute::Value::Bool(left)), ("r", attribute::Value::Bool(right))]);
        span
    };
    vec((any::<prop::sample::Index>(), flags), 1..20)
        .prop_map(move |spans| spans.into_iter().enumerate().map(to_span).collect::<Vec<Span>>())
        .prop_shuffle()
}

fn is_parent(parent: &Span, child: &Span) -> bool {
    parent.span_id == child.parent_id
}

fn is_ancestor(spans: &[Span], ancestor: &Span, descendant: &Span) -> bool {
    let parent = spans.iter().find(|span| is_parent(span, descendant));
    parent.is_some_and(|parent| parent == ancestor || is_ancestor(spans, ancestor, parent))
}

/// Whether `left operator right` holds for two spans.
fn is_related(spans: &[Span], operator: &str, left: &Span, right: &Span) -> bool {
    match operator {
        ">" => is_parent(left, right),
        ">>" => is_ancestor(spans, left, right),
        "<" => is_parent(right, left),
        "<<" => is_ancestor(spans, right, left),
        _ => left != right && left.parent_id == right.parent_id && left.parent_id != [0; 8],
    }
}

fn has_flag(span: &Span, name: &str) -> bool {
    span.attributes.iter().any(|(key, value)| key == name && *value == attribute::Value::Bool(true))
}

/// Names of the spans that `{ .l } operator { .r }` selects. `form` is the prefix of the operator.
fn naive_structural(spans: &[Span], form: &str, operator: &str) -> String {
    let left = || spans.iter().filter(|span| has_flag(span, "l"));
    let right = || spans.iter().filter(|span| has_flag(span, "r"));
    let is_right = |span: &Span| has_flag(span, "r") && left().any(|l| is_related(spans, operator, l, span));
    let is_left = |span: &Span| has_flag(span, "l") && right().any(|r| is_related(spans, operator, span, r));
    let selected = spans.iter().filter(|span| match form {
        "" => is_right(span),
        "!" => has_flag(span, "r") && !is_right(span),
        _ => is_right(span) || is_left(span),
    });
    selected.map(|span| span.name.as_str()).collect::<Vec<_>>().join(" ")
}

/// Condition on the attributes `a0` to `a3`.
#[derive(Clone, Debug)]
enum Condition {
    /// `.a0`
    Attribute(usize),
    /// `(.a0 = true)`
    EqualsTrue(usize),
    Not(Box<Condition>),
    And(Box<Condition>, Box<Condition>),
    Or(Box<Condition>, Box<Condition>),
}

impl Condition {
    fn text(&self) -> String {
        match self {
            Self::Attribute(at) => format!(".a{at}"),
            Self::EqualsTrue(at) => format!("(.a{at} = true)"),
            Self::Not(inner) => format!("!({})", inner.text()),
            Self::And(left, right) => format!("({} && {})", left.text(), right.text()),
            Self::Or(left, right) => format!("({} || {})", left.text(), right.text()),
        }
    }

    /// Evaluates the condition in three-valued logic: 0 is false, 1 unknown, 2 true.
    fn evaluate(&self, attributes: &[u8]) -> u8 {
        match self {
            Self::Attribute(at) => attributes[*at],
            // A comparison is never unknown.
            Self::EqualsTrue(at) => 2 * u8::from(attributes[*at] == 2),
            Self::Not(inner) => 2 - inner.evaluate(attributes),
            Self::And(left, right) => left.evaluate(attributes).min(right.evaluate(attributes)),
            Self::Or(left, right) => left.evaluate(attributes).max(right.evaluate(attributes)),
        }
    }
}

fn condition() -> impl Strategy<Value = Condition> {
    let leaf =
        prop_oneof![(0usize..4).prop_map(Condition::Attribute), (0usize..4).prop_map(Condition::EqualsTrue)];
    leaf.prop_recursive(5, 20, 2, |inner| {
        let pair = || (inner.clone().prop_map(Box::new), inner.clone().prop_map(Box::new));
        prop_oneof![
            inner.clone().prop_map(|inner| Condition::Not(Box::new(inner))),
            pair().prop_map(|(left, right)| Condition::And(left, right)),
            pair().prop_map(|(left, right)| Condition::Or(left, right)),
        ]
    })
}

proptest! {
    #[test]
    fn structural_operators_match_the_naive_ones(
        spans in forest(),
        form in select(vec!["", "!", "&"]),
        operator in select(vec![">", ">>", "<", "<<", "~"]),
    ) {
        let origin = service("web");
        let expected = naive_structural(&spans, form, operator);
        let query = format!("{{ .l }} {form}{operator} {{ .r }}");
        prop_assert_eq!(run(&with_origin(&spans, &origin), &query), expected);
    }

    #[test]
    fn nested_sets_contain_those_of_descendants(spans in forest()) {
        let origin = service("web");
        let trace_spans = with_origin(&spans, &origin);
        let trace = Trace::new(&trace_spans);
        for (a, one) in spans.iter().enumerate() {
            let children = spans.iter().filter(|span| is_parent(one, span)).count();
            prop_assert_eq!(trace.tree().child_count(a), children);
            for (b, other) in spans.iter().enumerate() {
                let a = trace.tree().nested_set(a);
                let b = trace.tree().nested_set(b);
                let contains = a.left < b.left && b.right < a.right;
                prop_assert_eq!(contains && a.left > 0, is_ancestor(&spans, one, other) && a.left > 0);
                prop_assert_eq!(b.left > 0 && b.parent == a.left, is_parent(one, other) && b.left > 0);
            }
        }
    }

    #[test]
    fn logical_operators_follow_three_valued_logic(condition in condition(), values in vec(0u8..3, 4)) {
        let mut span = span(1, 0, "it");
        let known = values.iter().enumerate().filter(|(_, value)| **value != 1);
        span.attributes = known.map(|(at, value)| (format!("a{at}"), attribute::Value::Bool(*value == 2))).collect();
        let origin = service("web");
        let spans = with_origin(std::slice::from_ref(&span), &origin);
        let selected = run(&spans, &format!("{{ {} }}", condition.text())) == "it";
        prop_assert_eq!(selected, condition.evaluate(&values) == 2, "{}", condition.text());
    }

    #[test]
    fn arbitrary_parents_are_tolerated(parents in vec((0u8..6, 0u8..6), 0..12)) {
        let origin = service("web");
        let spans: Vec<Span> = parents.iter().map(|(id, parent)| span(*id, *parent, "x")).collect();
        let trace_spans = with_origin(&spans, &origin);
        let trace = Trace::new(&trace_spans);
        let pipeline = pipeline("({} >> {}) || ({} << {}) || ({} ~ {})");
        prop_assert!(trace.run(&pipeline).iter().all(|set| set.spans.len() <= spans.len()));
    }
}
