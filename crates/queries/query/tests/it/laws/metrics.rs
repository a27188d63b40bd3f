//! Data, grammar and laws of PromQL.
//!
//! The mark `#` stands behind the operand of an aggregation. A neutral addition there keeps the aggregation from being streamed.

use super::answer::Answer;
use super::layout::{Layouts, Row, sort_by_arrival};
use super::random::{Random, refined};
use super::{Campaign, QUERIES_PER_SEED, Request, START_NS};
use base::Result;
use base::unit::SECOND_NS;
use limits::Limits;
use model::sample::{Buckets, Histogram, STALE_BITS, Sample};
use model::{Labels, Signal, Tenant};
use query::join::Stores;
use query::promql::query::MetricQuery;
use query::promql::run::MetricAnswer;
use query::promql::run::sample::Value;
use query::shared::eval::window::Steps;

const SAMPLES_PER_SERIES: i64 = 100;

/// Counters, gauges and native histograms with resets, gaps, stale markers and repeated times. Some series cover only a part of the time.
fn samples(random: &Random, seconds: i64, namespace: &str) -> Vec<Row> {
    let mut rows = Vec::new();
    for (pod, name) in ["c_total", "c_total", "c_total", "g", "g", "g", "g", "h", "h"].into_iter().enumerate()
    {
        let pod = (pod % 4).to_string();
        let job = random.text("a;b;c");
        let stream = Labels::from_pairs([("__name__", name), ("ns", namespace), ("job", job), ("pod", &pod)]);
        let mut at = random.pick(&[0, 0, 40]);
        let end = random.pick(&[60, SAMPLES_PER_SERIES]);
        let mut count = 0;
        while at < end {
            count = random.below(4) + if name == "g" || random.one_in(30) { 0 } else { count };
            let value = count as f64;
            let positive = Buckets { spans: vec![(0, 2)], counts: vec![value, 2.0 * value] };
            let schema = (at / 50) as i32;
            let count = 3.0 * value;
            let sample = match name {
                _ if random.one_in(60) => Sample::Float(f64::from_bits(STALE_BITS)),
                "h" => Sample::Histogram(Box::new(Histogram {
                    schema,
                    count,
                    sum: value,
                    positive,
                    ..Histogram::default()
                })),
                _ => Sample::Float(value),
            };
            let ts_ns = START_NS + at * seconds / SAMPLES_PER_SERIES * SECOND_NS;
            let mut body = Vec::new();
            sample.encode(&mut body);
            rows.push(Row { stream: stream.clone(), ts_ns, body, metadata: Labels::default() });
            at += if random.one_in(20) { random.pick(&[0, 9]) } else { 1 };
        }
    }
    sort_by_arrival(&mut rows, |row| row.ts_ns, random);
    rows
}

struct Grammar<'r> {
    random: &'r Random,
    /// Length of the data.
    seconds: i64,
}

impl Grammar<'_> {
    fn selector(&self, names: &'static str, window: &str) -> String {
        let modifier = match self.random.below(10) {
            0 => format!(" offset {}s", self.seconds / self.random.pick(&[-20, 20])),
            1 => format!(" @ {}", START_NS / SECOND_NS + self.seconds / 2),
            _ => String::new(),
        };
        let matcher = self.random.text(r#";;;, job!="a";, pod=~"0|1""#);
        format!(r#"{}{{ns="prod"{matcher}}}{window}{modifier}"#, self.random.text(names))
    }

    fn range(&self, names: &'static str) -> String {
        self.selector(names, &format!("[{}s]", self.seconds / self.random.pick(&[1, 3, 7, 30])))
    }

    fn grouping(&self) -> &'static str {
        self.random.text(";by (job);by (pod);without (pod)")
    }

    /// An expression with whole numbers. Only these are ranked and compared, because rounding could change the outcome.
    fn whole(&self, depth: u32) -> String {
        let random = self.random;
        let inner = || self.whole(depth - 1);
        match if depth == 0 { random.below(4) } else { random.between(4, 11) } {
            0 => self.selector("g;c_total", ""),
            1 => format!("{}_over_time({})", random.text("sum;min;max;first;last"), self.range("g;c_total")),
            2 => format!(
                "{}({})",
                random.text("changes;resets;count_over_time;present_over_time"),
                self.range("g;c_total;h")
            ),
            3 => format!("histogram_count({})", self.selector("h", "")),
            4..=6 => format!("{} {} ({}#)", random.text("sum;min;max;count;group"), self.grouping(), inner()),
            7 => format!(
                "{} {} ({}, {})",
                random.text("topk;bottomk;limitk"),
                self.grouping(),
                random.between(1, 2),
                inner()
            ),
            8 => format!("({} {})", inner(), random.text("> 1;* 2;<= bool 3;% 3")),
            9 => format!("({} * 1 {} {} * 1)", inner(), random.text("or;unless;and on (pod)"), inner()),
            10 => format!(r#"label_replace({}, "copy", "$1", "pod", "(.*)")"#, inner()),
            _ => format!(
                "{}_over_time(({})[{}s:{}s])",
                random.text("max;sum;last"),
                inner(),
                self.seconds / 4,
                self.seconds / 60
            ),
        }
    }

    fn fractional(&self) -> String {
        let random = self.random;
        let of_histograms =
            || format!("{}({})", random.text("rate;increase;sum_over_time;last_over_time"), self.range("h"));
        let inner = match random.below(6) {
            0 | 1 => format!("{}({})", random.text("rate;increase;irate"), self.range("c_total")),
            2 => format!(
                "{}{})",
                random.text("delta(;deriv(;avg_over_time(;stdvar_over_time(;quantile_over_time(0.9,"),
                self.range("g")
            ),
            3 => format!("{}{})", random.text("histogram_quantile(0.9,;histogram_sum("), of_histograms()),
            4 => return format!("{} {} ({}#)", random.text("sum;avg"), self.grouping(), of_histograms()),
            _ => self.whole(1),
        };
        format!("{} {} ({inner}#)", random.text("avg;sum;stddev;max"), self.grouping())
    }
}

#[derive(Clone, Debug)]
struct MetricRequest {
    text: String,
    steps: Steps,
    lookback_ns: i64,
}

impl Request for MetricRequest {
    async fn ask(&self, stores: &Stores, limits: &Limits) -> Result<Answer> {
        let text = self.text.replace('#', "");
        let Self { steps, lookback_ns, .. } = self.clone();
        let tenants = vec![Tenant::single()];
        let expr = query::promql::parse(&text).expect(&text);
        let query = MetricQuery { tenants, text, expr, steps, instant: steps.count() == 1, lookback_ns };
        let outcome = stores.metrics().metrics(query, limits).await?;
        let (MetricAnswer::Vector(series) | MetricAnswer::Matrix(series)) = outcome.answer else {
            panic!("{self:?}")
        };
        let mut answer = Answer::default();
        for one in series {
            for (ts_ns, value) in &one.points {
                numbers(value).into_iter().for_each(|number| answer.add(&one.labels, *ts_ns, number));
            }
        }
        Ok(answer)
    }
}

fn numbers(value: &Value) -> Vec<f64> {
    let Some(histogram) = value.histogram() else { return Vec::from_iter(value.float()) };
    vec![histogram.count, histogram.sum]
}

async fn check_query(campaign: &mut Campaign, grammar: &Grammar<'_>, layouts: &Layouts) {
    let random = grammar.random;
    let mut swapped = None;
    let text = match random.below(8) {
        0 => {
            let by = grammar.grouping();
            let op = random.text("+;*;== bool");
            let [a, b] = [0, 1].map(|depth| format!("sum {by} ({}#)", grammar.whole(depth)));
            swapped = Some(format!("{b} {op} {a}"));
            format!("{a} {op} {b}")
        }
        1..=3 => grammar.fractional(),
        _ => grammar.whole(random.pick(&[0, 1, 2, 3])),
    };
    let steps = random.steps(grammar.seconds);
    let steps = if random.one_in(40) { refined(steps, 400) } else { steps };
    let request = MetricRequest { text, steps, lookback_ns: grammar.seconds / 20 * SECOND_NS };
    let expected = campaign.check(&request, layouts, random).await;
    if let Some(other) = swapped.map(|text| MetricRequest { text, ..request }) {
        campaign.compare("operands commute", &request, &expected, &other.answer(&layouts.stored).await);
    }
    match (random.below(4), &expected) {
        (0, _) => {
            let found = request.answer(&layouts.crowded).await;
            campaign.compare("unrelated data changes nothing", &request, &expected, &found);
        }
        // A single window has long panes, so other samples are pruned than for all steps.
        (1 | 2, Ok(all)) => {
            let step_ns = request.steps.ts_ns(random.below(request.steps.count().into()) as u32);
            let found = MetricRequest { steps: Steps::instant(step_ns), ..request.clone() }
                .answer(&layouts.stored)
                .await;
            campaign.compare(
                "steps are independent",
                &request,
                &Ok(all.filtered(|ns, _| ns == step_ns)),
                &found,
            );
        }
        _ if request.text.contains('#') => {
            let found = MetricRequest { text: request.text.replace('#', " * 1"), ..request }
                .answer(&layouts.stored)
                .await;
            campaign.compare("rewrites change nothing", &request, &expected, &found);
        }
        _ => {}
    }
}

#[test]
fn promql_keeps_its_laws() {
    Campaign::run(async |campaign, random| {
        let grammar = Grammar { random, seconds: random.pick(&[1500, 6 * 3600, 8 * 86_400]) };
        let [rows, unrelated] = ["prod", "test"].map(|namespace| samples(random, grammar.seconds, namespace));
        let layouts = Layouts::new(Signal::Sample, &rows, &unrelated, random).await;
        for _ in 0..QUERIES_PER_SEED {
            check_query(campaign, &grammar, &layouts).await;
        }
    });
}
