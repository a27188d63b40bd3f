//! Decides whether a rule of the user already watches what an alert would watch, by the metrics that both read.

use crate::file::Alert;
use crate::query;
use crate::stored_names::common_name;
use model::{MatchOp, Matcher};
use promql_syntax::ast::{Binary, BinaryOp, Expr, METRIC_NAME, Selector};
use std::collections::{BTreeSet, HashMap};

/// Most recording rules that are followed for one expression. It also ends cycles.
const EXPANSIONS_MAX: usize = 32;

/// The metric that all scrapes have. A rule on it does not notice that the program behind a healthy exporter is down.
const UP: &str = "up";

/// Labels that limit a rule to a single object. Such a rule leaves all other objects unwatched.
const SCOPE_LABELS: [&str; 9] =
    ["instance", "host_name", "node", "namespace", "pod", "container", "name", "mountpoint", "datname"];

/// The expressions of a tenant's recording rules, by the metric that they write.
pub type Recordings<'a> = HashMap<&'a str, Vec<&'a Expr>>;

/// The part that a selector has in the result of an expression.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Role {
    /// The expression is about its value.
    Subject,
    /// It is a divisor, such as the size of a disk, which rules about other things read too.
    Scale,
    /// It only adds labels, or removes results.
    Filter,
}

/// The values of a selector or an expression for which a rule fires.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Direction {
    High,
    Low,
    Unknown,
}

impl Direction {
    fn reversed(self) -> Self {
        match self {
            Self::High => Self::Low,
            Self::Low => Self::High,
            Self::Unknown => Self::Unknown,
        }
    }
}

#[derive(Debug)]
struct Read {
    /// The name that all variants of the metric share.
    metric: String,
    /// The conditions on other labels than the name.
    matchers: Vec<Matcher>,
    role: Role,
    direction: Direction,
}

/// The metrics that an alerting rule watches.
#[derive(Debug, Default)]
pub struct WatchedMetrics {
    reads: Vec<Read>,
    aspect: Aspect,
}

/// The property of its series on which a rule fires.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Aspect {
    #[default]
    Values,
    /// They have ended.
    Absence,
    /// The counters of the series were reset, as after a restart.
    Resets,
    /// The values change often, as when a server flaps.
    Changes,
}

impl WatchedMetrics {
    /// The metrics of a user's expression, with those behind the recorded ones.
    pub fn by_expression(expr: &Expr, recordings: &Recordings<'_>) -> Self {
        let mut collector = Collector { recordings, expansions: 0, watched: Self::default() };
        collector.add(expr, Role::Subject, Direction::Unknown, &[]);
        collector.watched
    }

    pub fn by_alert(alert: &Alert) -> Self {
        let of_text = |text: &str| {
            query::parse(text).map(|expr| Self::by_expression(&expr, &Recordings::new())).unwrap_or_default()
        };
        let mut watched = of_text(&alert.expr);
        watched.reads.extend(alert.covered_by.iter().flat_map(|selector| of_text(selector).reads));
        watched
    }

    /// Whether the user's rule `other` watches the same thing: they have a subject in common, or they compute their values from two
    /// common metrics, as `free / size` and `size / (size - free)` do. A metric is not common if one of them fires for its high
    /// values and the other for its low ones.
    pub fn overlaps(&self, other: &Self) -> bool {
        if self.aspect != other.aspect {
            return false;
        }
        let (mut common, mut has_opposite_subject) = (BTreeSet::new(), false);
        let pairs = self.reads.iter().flat_map(|own| other.reads.iter().map(move |other| (own, other)));
        for (own, other) in pairs.filter(|(own, other)| own.has_series_of(other)) {
            let is_subject = own.role.max(other.role) == Role::Subject;
            if own.is_opposite_of(other) {
                has_opposite_subject |= is_subject;
            } else if is_subject {
                return true;
            } else {
                common.insert(&own.metric);
            }
        }
        common.len() > 1 && !has_opposite_subject
    }
}

impl Read {
    /// Whether the two fire for opposite values. High values of `mode!="idle"` mean low values of `mode="idle"`.
    fn is_opposite_of(&self, other: &Self) -> bool {
        let selects = |name: &str, value: &str| {
            let is_positive = |own: &&Matcher| matches!(own.op, MatchOp::Equal | MatchOp::Regex);
            self.matchers.iter().filter(is_positive).any(|own| own.name == name && own.matches(value))
        };
        let is_complement = other.matchers.iter().any(|matcher| {
            matches!(matcher.op, MatchOp::NotEqual | MatchOp::NotRegex)
                && matcher.value.split('|').any(|value| selects(&matcher.name, value))
        });
        let opposite = if is_complement { other.direction } else { other.direction.reversed() };
        self.direction != Direction::Unknown && self.direction == opposite
    }

    /// Whether both may read the same series. That requires that `other` is not limited to a single object, and that no label is
    /// certain to separate their series, as `reason="OOMKilled"` and `reason="Error"` would.
    fn has_series_of(&self, other: &Self) -> bool {
        let admits = |conditions: &[Matcher], facts: &[Matcher]| {
            facts.iter().filter(|fact| fact.op == MatchOp::Equal).all(|fact| {
                conditions
                    .iter()
                    .all(|condition| condition.name != fact.name || condition.matches(&fact.value))
            })
        };
        let is_scope = |matcher: &Matcher| {
            matcher.op == MatchOp::Equal
                && !matcher.value.is_empty()
                && SCOPE_LABELS.contains(&matcher.name.as_str())
        };
        self.metric == other.metric
            && !other.matchers.iter().any(is_scope)
            && admits(&self.matchers, &other.matchers)
            && admits(&other.matchers, &self.matchers)
    }
}

struct Collector<'a> {
    recordings: &'a Recordings<'a>,
    expansions: usize,
    watched: WatchedMetrics,
}

impl Collector<'_> {
    /// `outer` are the matchers with which an expression reads the recording rule `expr`.
    fn add(&mut self, expr: &Expr, role: Role, direction: Direction, outer: &[Matcher]) {
        if role == Role::Filter {
            return;
        }
        if let Some(selector) = query::as_selector(expr) {
            return self.add_selector(selector, role, direction, outer);
        }
        // A condition such as `and changes(x[10m]) == 0` does not make a rule one about flapping.
        let aspect =
            special_aspect(expr).filter(|aspect| *aspect != Aspect::Changes || role == Role::Subject);
        if let Some(aspect) = aspect.filter(|_| self.expansions == 0) {
            self.watched.aspect = aspect;
        }
        if let Expr::Binary(binary) = expr {
            let (left, right) = directions_of_operands(binary, direction);
            self.add(&binary.left, role, left, outer);
            return self.add(&binary.right, role.max(role_of_right(binary)), right, outer);
        }
        let is_negated = matches!(expr, Expr::Unary(unary) if unary.negative);
        let direction = if is_negated { direction.reversed() } else { direction };
        for child in query::children(expr) {
            self.add(child, role, direction, outer);
        }
    }

    fn add_selector(&mut self, selector: &Selector, role: Role, direction: Direction, outer: &[Matcher]) {
        let Some(name) = name_of(selector).filter(|name| *name != UP) else { return };
        let own = selector.matchers.iter().filter(|matcher| matcher.name != METRIC_NAME);
        let matchers: Vec<_> = own.chain(outer).cloned().collect();
        for recorded in self.recordings.get(name).into_iter().flatten() {
            if self.expansions < EXPANSIONS_MAX {
                self.expansions += 1;
                self.add(recorded, role, direction, &matchers);
            }
        }
        self.watched.reads.push(Read { metric: common_name(name), matchers, role, direction });
    }
}

fn name_of(selector: &Selector) -> Option<&str> {
    let is_name = |matcher: &&Matcher| matcher.name == METRIC_NAME && matcher.op == MatchOp::Equal;
    selector.matchers.iter().find(is_name).map(|matcher| matcher.value.as_str())
}

/// The directions of the left and the right operand, if the rule fires for the `outer` values of the result.
fn directions_of_operands(binary: &Binary, outer: Direction) -> (Direction, Direction) {
    let is_with_zero = matches!(&binary.right, Expr::Number(number) if number.value == 0.0);
    let left = match binary.op {
        // Within another comparison, `x > 0` only removes zeros.
        BinaryOp::Greater if is_with_zero && outer != Direction::Unknown => outer,
        BinaryOp::Greater | BinaryOp::GreaterEqual => Direction::High,
        BinaryOp::Less | BinaryOp::LessEqual => Direction::Low,
        BinaryOp::Equal if is_with_zero => Direction::Low,
        BinaryOp::NotEqual => Direction::Unknown,
        _ => outer,
    };
    let is_reversed = binary.op.is_comparison() || matches!(binary.op, BinaryOp::Sub | BinaryOp::Div);
    (left, if is_reversed { left.reversed() } else { left })
}

fn role_of_right(binary: &Binary) -> Role {
    let is_join = binary.matching.as_ref().is_some_and(|matching| matching.group.is_some());
    match binary.op {
        BinaryOp::Unless => Role::Filter,
        BinaryOp::Mul if is_join => Role::Filter,
        BinaryOp::Div | BinaryOp::And => Role::Scale,
        op if op.is_comparison() => Role::Scale,
        _ => Role::Subject,
    }
}

/// The aspect of `absent(x)`, `resets(x[1h])`, `changes(x[1h])`, and expressions of the form `x offset 1h unless x`.
fn special_aspect(expr: &Expr) -> Option<Aspect> {
    let names = |side: &Expr| {
        let mut names = BTreeSet::new();
        query::walk(side, &mut |part| {
            names.extend(query::as_selector(part).and_then(name_of).map(str::to_owned));
        });
        names
    };
    match expr {
        Expr::Call(call) => match call.function.signature().name {
            "absent" | "absent_over_time" => Some(Aspect::Absence),
            "changes" => Some(Aspect::Changes),
            "resets" => Some(Aspect::Resets),
            _ => None,
        },
        Expr::Binary(binary) if binary.op == BinaryOp::Unless => {
            (!compares(expr) && names(&binary.left) == names(&binary.right)).then_some(Aspect::Absence)
        }
        _ => None,
    }
}

fn compares(expr: &Expr) -> bool {
    matches!(expr, Expr::Binary(binary) if binary.op.is_comparison())
        || query::children(expr).into_iter().any(compares)
}
