//! Infers the unit and kind of an expression's values from its metric names and functions.
//!
//! A `Quantity` starts at a leaf of the expression (`of_number`, `of_metric` or `of_rows`), and is passed up
//! through functions (`through`) and binary operators (`combined`). For example, `net_bytes_total` is in
//! bytes, and `rate` makes that bytes per second, which `unit_id` reports as `Bps`.

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Unit {
    #[default]
    Unknown,
    Events,
    Lines,
    Spans,
    /// A limit that has no unit, such as `process_max_fds`.
    Capacity,
    Seconds,
    Milliseconds,
    Bytes,
    Ratio,
    Percent,
    Celsius,
}

impl Unit {
    /// Infers the unit from the conventional suffix in a metric or field name, such as `_seconds`.
    pub fn of_name(name: &str) -> Self {
        let words: Vec<_> = name.split(['_', '.', ':']).collect();
        match words.iter().copied().rfind(|word| !["total", "sum", "bucket"].contains(word)) {
            Some("seconds") => Self::Seconds,
            Some("milliseconds" | "ms") => Self::Milliseconds,
            Some("bytes") => Self::Bytes,
            Some("ratio") => Self::Ratio,
            Some("percent") => Self::Percent,
            Some("celsius") => Self::Celsius,
            _ if matches!(words.last(), Some(&("total" | "count"))) => Self::Events,
            _ if words.contains(&"max") || words.contains(&"limit") => Self::Capacity,
            _ => Self::Unknown,
        }
    }
}

/// The properties that are known about the values of an expression.
#[derive(Clone, Copy, Debug, Default)]
pub struct Quantity {
    pub unit: Unit,
    /// The unit of the values that a histogram has observed.
    pub observed: Unit,
    pub is_per_second: bool,
    /// Whether the values are counts or rates of events, so that a missing value means zero.
    pub is_count: bool,
    /// Whether the result may have several series, some of which can disappear.
    pub is_grouped: bool,
    pub has_window: bool,
    /// Whether log lines or spans are read.
    pub reads_rows: bool,
    /// Whether a comparison or a test for absence decides if there is a value.
    pub is_filtered: bool,
    pub tests_absence: bool,
    /// The expression's value, if it consists only of number literals.
    pub constant: Option<f64>,
}

/// Functions and aggregations whose result has the same unit as their argument. They are listed without the suffix `_over_time`.
const UNIT_KEEPERS: &str = "sum avg min max last first quantile stddev topk bottomk sort sort_desc abs round ceil floor clamp \
    clamp_min clamp_max label_replace label_join delta idelta predict_linear histogram_sum scalar";

impl Quantity {
    pub fn of_number(value: f64) -> Self {
        Self { constant: Some(value), ..Self::default() }
    }

    pub fn of_metric(name: &str) -> Self {
        let observed = Unit::of_name(name);
        let unit = if name.ends_with("_bucket") { Unit::Events } else { observed };
        Self { unit, observed, is_grouped: true, ..Self::default() }
    }

    pub fn of_rows(unit: Unit, is_grouped: bool) -> Self {
        let is_count = matches!(unit, Unit::Lines | Unit::Spans);
        Self { unit, is_count, is_grouped, has_window: true, reads_rows: true, ..Self::default() }
    }

    /// The result of a function or an aggregation.
    pub fn through(self, function: &str) -> Self {
        let same = Self { constant: None, ..self };
        let other = |unit| Self { unit, is_per_second: false, is_count: false, ..same };
        match function.trim_end_matches("_over_time") {
            "rate" | "irate" | "bytes_rate" | "rate_counter" => {
                Self { is_per_second: true, is_count: true, ..same }
            }
            "increase" | "bytes" => Self { is_count: true, ..same },
            "deriv" => Self { is_per_second: true, ..same },
            "count" => Self { is_count: true, ..other(Unit::Unknown) },
            "absent" => Self { is_filtered: true, tests_absence: true, ..other(Unit::Unknown) },
            "histogram_quantile" | "histogram_avg" => other(self.observed),
            "histogram_count" => Self { unit: Unit::Events, ..same },
            "histogram_fraction" => other(Unit::Ratio),
            "time" | "timestamp" => other(Unit::Seconds),
            name if UNIT_KEEPERS.split(' ').any(|one| one == name) => same,
            _ => other(Unit::Unknown),
        }
    }

    /// The result of a binary operator.
    pub fn combined(self, operator: &str, right: Self) -> Self {
        // The unit comes from the left operand, unless that is a constant.
        let main = if self.constant.is_some() { right } else { self };
        let same = Self {
            is_grouped: self.is_grouped || right.is_grouped,
            has_window: self.has_window || right.has_window,
            reads_rows: self.reads_rows || right.reads_rows,
            is_filtered: self.is_filtered || right.is_filtered,
            tests_absence: self.tests_absence
                || right.tests_absence
                || (operator == "unless" && !right.is_filtered),
            constant: self.constant.zip(right.constant).and_then(|(a, b)| computed(a, operator, b)),
            ..main
        };
        let other = |unit| Self { unit, is_per_second: false, is_count: false, ..same };
        let factor = self.constant.or(right.constant);
        match operator {
            "+" | "-" | "or" => Self { is_count: self.is_count && right.is_count, ..same },
            "*" if factor == Some(100.0) && main.unit == Unit::Ratio => other(Unit::Percent),
            "*" if factor.is_some() => Self { is_count: main.is_count, ..other(Unit::Unknown) },
            "/" if right.constant.is_some() => Self { is_count: self.is_count, ..other(Unit::Unknown) },
            // A condition in a divisor only guards against division by zero, so it does not count as a
            // filter.
            "/" => Self { is_filtered: self.is_filtered, ..other(self.quotient_unit(right)) },
            "*" | "%" | "^" | "atan2" => other(Unit::Unknown),
            // The remaining operators are comparisons, `and` and `unless`, which filter.
            _ => Self { is_filtered: true, is_count: false, ..same },
        }
    }

    /// Returns the unit of `self / divisor`. Equal units give a ratio, and a time or size divided by a count
    /// keeps its unit.
    fn quotient_unit(self, divisor: Self) -> Unit {
        match (self.unit, divisor.unit) {
            _ if self.is_per_second != divisor.is_per_second => Unit::Unknown,
            (Unit::Unknown, Unit::Capacity) => Unit::Ratio,
            (above, below) if above == below && above != Unit::Unknown => Unit::Ratio,
            (Unit::Seconds | Unit::Milliseconds | Unit::Bytes, Unit::Events | Unit::Lines) => self.unit,
            _ => Unit::Unknown,
        }
    }

    /// The id of the unit in Grafana, or `lines`, `spans` or `/s`. It is empty if the unit is not evident.
    pub fn unit_id(self) -> &'static str {
        match (self.unit, self.is_per_second) {
            (Unit::Bytes, true) => "Bps",
            (Unit::Seconds | Unit::Milliseconds, true) => "",
            (_, true) => "/s",
            (Unit::Unknown | Unit::Events | Unit::Capacity, _) => "",
            (Unit::Lines, _) => "lines",
            (Unit::Spans, _) => "spans",
            (Unit::Seconds, _) => "s",
            (Unit::Milliseconds, _) => "ms",
            (Unit::Bytes, _) => "bytes",
            (Unit::Ratio, _) => "percentunit",
            (Unit::Percent, _) => "percent",
            (Unit::Celsius, _) => "celsius",
        }
    }
}

fn computed(left: f64, operator: &str, right: f64) -> Option<f64> {
    match operator {
        "+" => Some(left + right),
        "-" => Some(left - right),
        "*" => Some(left * right),
        "/" => Some(left / right),
        "^" => Some(left.powf(right)),
        _ => None,
    }
}
