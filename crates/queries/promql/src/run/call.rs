//! Function calls: selects the implementation of each function. Simple functions are here, others in `*_functions`.

use super::evaluator::{Evaluator, Operand, Series, map_values};
use super::range_functions::takes_range;
use super::sample::Value;
use super::sample::calendar::{Date, day_of_week, hour, minute};
use super::unsupported;
use base::{Error, Result};
use model::Labels;
use promql_syntax::ast::{Call, Expr};
use promql_syntax::functions::Function;
use query_shared::eval::series::StepSeries;
use query_shared::eval::window::Steps;
use query_shared::go;

impl Evaluator<'_> {
    /// Evaluates a function call.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] for invalid arguments and for functions that are not supported.
    pub fn call(&self, call: &Call, steps: &Steps) -> Result<Operand> {
        use Function as F;
        let times = || (0..steps.count()).map(|step| (steps.ts_ns(step) / 1_000_000) as f64 / 1e3);
        let constant = |value: f64| Ok(Operand::Scalar(vec![value; steps.count() as usize]));
        let query_steps = &self.query.steps;
        match call.function {
            function if takes_range(function) => self.range_function(call, steps),
            F::Time => Ok(Operand::Scalar(times().collect())),
            F::Pi => constant(std::f64::consts::PI),
            F::Start => constant(query_steps.start_ns as f64 / 1e9),
            F::End => constant(query_steps.end_ns as f64 / 1e9),
            F::Step => constant(if self.query.instant { 0.0 } else { query_steps.step_ns as f64 / 1e9 }),
            F::Range => constant(query_steps.end_ns.saturating_sub(query_steps.start_ns) as f64 / 1e9),
            F::MinOf | F::MaxOf => self.min_or_max(call, steps),
            F::ToScalar => self.to_scalar(call, steps),
            F::ToVector => {
                let points = (0u32..).zip(self.scalar(argument(call, 0)?, steps)?);
                let points = points.map(|(step, value)| (step, Value::Float(value))).collect();
                Ok(Operand::Vector(vec![StepSeries::new(Labels::default(), points)]))
            }
            F::Timestamp => self.timestamp(call, steps),
            F::Absent => self.absent(call, steps),
            F::LogQl | F::TraceQl => self.joined(call, steps),
            F::Info => self.info(call, steps),
            F::LabelReplace => self.label_replace(call, steps),
            F::LabelJoin => self.label_join(call, steps),
            F::Sort | F::SortDesc => self.sort(call, steps),
            F::SortByLabel | F::SortByLabelDesc => self.sort_by_label(call, steps),
            F::HistogramCount
            | F::HistogramSum
            | F::HistogramAvg
            | F::HistogramStddev
            | F::HistogramStdvar => self.histogram_statistic(call, steps),
            F::HistogramQuantile => self.histogram_quantile(call, steps),
            F::HistogramQuantiles => self.histogram_quantiles(call, steps),
            F::HistogramFraction => self.histogram_fraction(call, steps),
            F::Clamp | F::ClampMin | F::ClampMax | F::Round => self.clamp_or_round(call, steps),
            function => {
                if let Some(part) = date_function(function) {
                    return self.date_part(call, steps, part, times());
                }
                let Some(map) = math_function(function) else {
                    return Err(unsupported(&format!("the function {}", function.signature().name)));
                };
                let series = self.vector(argument(call, 0)?, steps)?;
                Ok(Operand::Vector(map_values(series, |_, value| {
                    value.float().map(|v| Value::Float(map(v)))
                })))
            }
        }
    }

    fn min_or_max(&self, call: &Call, steps: &Steps) -> Result<Operand> {
        let a = self.scalar(argument(call, 0)?, steps)?;
        let b = self.scalar(argument(call, 1)?, steps)?;
        let largest = call.function == Function::MaxOf;
        let choose = |(a, b): (f64, f64)| if largest { go::max(a, b) } else { go::min(a, b) };
        Ok(Operand::Scalar(a.into_iter().zip(b).map(choose).collect()))
    }

    /// Evaluates `scalar(v)`: the value of the only series. NaN if there is none, or more than one.
    fn to_scalar(&self, call: &Call, steps: &Steps) -> Result<Operand> {
        let mut counts_and_values: Vec<(u32, f64)> = vec![(0, f64::NAN); steps.count() as usize];
        for (step, value) in self.vector(argument(call, 0)?, steps)?.into_iter().flat_map(|one| one.points) {
            if let (Some(number), Some(entry)) = (value.float(), counts_and_values.get_mut(step as usize)) {
                *entry = (entry.0 + 1, number);
            }
        }
        let single = |(count, number)| if count == 1 { number } else { f64::NAN };
        Ok(Operand::Scalar(counts_and_values.into_iter().map(single).collect()))
    }

    /// Evaluates `timestamp(v)`. For a selector it is the time of the stored sample, otherwise the evaluation time.
    fn timestamp(&self, call: &Call, steps: &Steps) -> Result<Operand> {
        let mut inner = argument(call, 0)?;
        while let Expr::Paren(paren) = inner {
            inner = &paren.expr;
        }
        let seconds = |ts_ns: i64| Value::Float((ts_ns / 1_000_000) as f64 / 1e3);
        let Expr::Selector(selector) = inner else {
            let series = self.vector(inner, steps)?;
            return Ok(Operand::Vector(map_values(series, |step, _| Some(seconds(steps.ts_ns(step))))));
        };
        let newest = self.newest_samples(selector, steps)?.into_iter();
        let series = newest.map(|(labels, samples)| {
            let points = samples.into_iter().map(|(step, ts_ns, _)| (step, seconds(ts_ns)));
            Series { labels, points: points.collect(), drops_name: true }
        });
        Ok(Operand::Vector(series.collect()))
    }

    /// Evaluates `clamp`, `clamp_min`, `clamp_max` and `round`.
    fn clamp_or_round(&self, call: &Call, steps: &Steps) -> Result<Operand> {
        let scalars = call.args.iter().skip(1).map(|arg| self.scalar(arg, steps));
        let scalars = scalars.collect::<Result<Vec<Vec<f64>>>>()?;
        let argument_at =
            |n: usize, step: u32| scalars.get(n).and_then(|values| values.get(step as usize)).copied();
        let series = self.vector(argument(call, 0)?, steps)?;
        Ok(Operand::Vector(map_values(series, |step, value| {
            let value = value.float()?;
            let first = argument_at(0, step);
            Some(Value::Float(match call.function {
                Function::Clamp => {
                    let min = first?;
                    let max = argument_at(1, step)?;
                    if max < min {
                        return None;
                    }
                    go::max(min, go::min(max, value))
                }
                Function::ClampMin => go::max(first?, value),
                Function::ClampMax => go::min(first?, value),
                // Multiplying by the inverse is exact for multiples of 0.1, dividing is not.
                _ => {
                    let inverse = 1.0 / first.unwrap_or(1.0);
                    (value * inverse + 0.5).floor() / inverse
                }
            }))
        })))
    }

    /// Evaluates a date function such as `hour`. Without an argument, it applies to the evaluation `times`,
    /// in seconds.
    fn date_part(
        &self,
        call: &Call,
        steps: &Steps,
        part: fn(f64) -> i64,
        times: impl Iterator<Item = f64>,
    ) -> Result<Operand> {
        let Some(inner) = call.args.first() else {
            let points = (0u32..).zip(times).map(|(step, time)| (step, Value::Float(part(time) as f64)));
            return Ok(Operand::Vector(vec![StepSeries::new(Labels::default(), points.collect())]));
        };
        let series = self.vector(inner, steps)?;
        let map = |_, value: Value| value.float().map(|seconds| Value::Float(part(seconds) as f64));
        Ok(Operand::Vector(map_values(series, map)))
    }
}

fn argument(call: &Call, at: usize) -> Result<&Expr> {
    call.args.get(at).ok_or_else(|| Error::bug("an argument is missing"))
}

fn date_function(function: Function) -> Option<fn(f64) -> i64> {
    Some(match function {
        Function::Year => |t| Date::from_unix(t).year,
        Function::Month => |t| Date::from_unix(t).month,
        Function::DayOfMonth => |t| Date::from_unix(t).day,
        Function::DayOfYear => |t| Date::from_unix(t).day_of_year(),
        Function::DaysInMonth => |t| Date::from_unix(t).days_in_month(),
        Function::DayOfWeek => day_of_week,
        Function::Hour => hour,
        Function::Minute => minute,
        _ => return None,
    })
}

fn math_function(function: Function) -> Option<fn(f64) -> f64> {
    Some(match function {
        Function::Abs => f64::abs,
        Function::Acos => f64::acos,
        Function::Acosh => f64::acosh,
        Function::Asin => f64::asin,
        Function::Asinh => f64::asinh,
        Function::Atan => f64::atan,
        Function::Atanh => f64::atanh,
        Function::Ceil => f64::ceil,
        Function::Cos => f64::cos,
        Function::Cosh => f64::cosh,
        Function::Deg => |v| v * 180.0 / std::f64::consts::PI,
        Function::Exp => f64::exp,
        Function::Floor => f64::floor,
        Function::Ln => f64::ln,
        Function::Log10 => f64::log10,
        Function::Log2 => f64::log2,
        Function::Rad => |v| v * std::f64::consts::PI / 180.0,
        Function::Sgn => |v| if v == 0.0 || v.is_nan() { v } else { v.signum() },
        Function::Sin => f64::sin,
        Function::Sinh => f64::sinh,
        Function::Sqrt => f64::sqrt,
        Function::Tan => f64::tan,
        Function::Tanh => f64::tanh,
        _ => return None,
    })
}
