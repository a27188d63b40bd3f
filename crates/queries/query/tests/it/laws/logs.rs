//! Data, grammar and laws of LogQL.
//!
//! The grammar puts marks where a neutral addition keeps the planner from a rewrite: `@` before the stages, and `#` behind the operand
//! of an aggregation.

use super::answer::{Answer, number_of};
use super::layout::{Layouts, Row, sort_by_arrival};
use super::random::{Random, refined};
use super::{Campaign, NOW_NS, QUERIES_PER_SEED, Request, START_NS};
use base::Result;
use base::unit::SECOND_NS;
use limits::Limits;
use model::{Direction, Labels, QueryResult, Signal, Tenant};
use query::join::Stores;
use query::logql::run::RangeQuery;
use query::shared::eval::window::Steps;

/// Lines in JSON, logfmt and text, each with its own id. Many share their time, and some of the application `cut` are truncated. The id
/// of a job is in the metadata of some lines, and in the text of others.
fn lines(random: &Random, seconds: i64, namespace: &str, count: i64) -> Vec<Row> {
    let times = random.pick(&[15, 60]);
    let line = |id: i64| {
        let app = random.text("json;json;json;logfmt;logfmt;text;cut");
        let pod = random.text("a;a;b");
        let status = random.text("200;200;404;500");
        let took = random.below(30);
        let user = random.below(12);
        let job = ("job", random.text("job-01;job-01;job-01;job-02"));
        let (stored_job, (name, value)) =
            if random.one_in(3) { (Some(job), ("step", "1")) } else { (None, job) };
        let text = match app {
            "logfmt" => format!("status={status} took={took} user=u{user} {name}={value} id={id}"),
            "text" => format!(
                r#"12:00:00 INFO "GET /{id} HTTP/1.1" {status} took={took} user=u{user} {name}={value} id={id}"#
            ),
            "cut" if random.one_in(4) => format!(r#"{{"status":{status},"took":{took},"id":"{id}"#),
            _ => format!(
                r#"{{"status":{status},"took":{took},"user":"u{user}","{name}":"{value}","id":"{id}"}}"#
            ),
        };
        let zone = random.one_in(4).then(|| ("zone", random.text("x;y")));
        Row {
            stream: Labels::from_pairs([("ns", namespace), ("app", app), ("pod", pod)]),
            ts_ns: START_NS + random.below(times) * (seconds / times) * SECOND_NS,
            body: text.into_bytes(),
            metadata: Labels::from_pairs(stored_job.into_iter().chain(zone)),
        }
    };
    let mut rows: Vec<Row> = (0..count).map(line).collect();
    sort_by_arrival(&mut rows, |row| row.ts_ns, random);
    rows
}

struct Grammar<'r> {
    random: &'r Random,
    /// Length of the data.
    seconds: i64,
}

impl Grammar<'_> {
    fn unparsed(&self, app: &str) -> String {
        let pod = self.random.text(r#";;;, pod="a";, pod=~"b|c""#);
        let filter = self.random.text(r#";;;;|= "200";!= "u1";|~ "(404|500)";| zone!="x";|= "u2" or "500""#);
        format!(r#"{{ns="prod", app="{app}"{pod}}} @ {filter}"#)
    }

    fn parsed(&self) -> String {
        let format = self.random.text("json;json;logfmt;logfmt;text");
        let parser = if format == "text" || self.random.one_in(4) { "parse" } else { format };
        let stage = self.random.text(
            r#";;;| status < 500;| user=~"u[1-5]";| took > 9 or status="404";| drop id;| keep status, took, pod;
            | job="job-01";| job="job-01";| label_format who=user;| label_format class="{{.status}}x""#,
        );
        format!("{} | {parser} {stage}", self.unparsed(format))
    }

    fn window(&self) -> String {
        let offset =
            if self.random.one_in(6) { format!(" offset {}s", self.seconds / 20) } else { String::new() };
        format!("[{}s]{offset}", self.seconds / self.random.pick(&[1, 2, 5, 11, 30]))
    }

    fn grouping(&self) -> &'static str {
        self.random.text(";by (status);by (pod);by (user);by (zone, status);without (id, user, took)")
    }

    fn unwrapped(&self, function: &str, grouping: &str) -> String {
        format!("{function}{} | unwrap took {}) {grouping}", self.parsed(), self.window())
    }

    /// An expression with whole numbers. Only these are ranked and compared, because rounding could change the outcome.
    fn whole(&self, depth: u32) -> String {
        let random = self.random;
        let inner = || self.whole(depth - 1);
        match if depth == 0 { random.below(5) } else { random.between(4, 13) } {
            0 => format!(
                "{}_over_time({} {})",
                random.text("count;bytes"),
                self.unparsed("json"),
                self.window()
            ),
            1 => format!("{}_over_time({} {})", random.text("count;bytes"), self.parsed(), self.window()),
            2 if random.one_in(2) => {
                format!("count_distinct_over_time(took, {} {}) by (pod)", self.parsed(), self.window())
            }
            2 => self.unwrapped("sum_over_time(", ""),
            3 => {
                self.unwrapped(&format!("{}_over_time(", random.text("min;max;first;last")), self.grouping())
            }
            4 => {
                let op = random.text("min;max");
                let lines = self.unparsed(random.text("json;cut"));
                let value = random.text(r#"took;status;took | __error__="""#);
                format!(
                    "{op} {} ({op}_over_time({lines} | json | unwrap {value} {})#)",
                    self.grouping(),
                    self.window()
                )
            }
            5..=8 => format!("{} {} ({}#)", random.text("sum;sum;min;max;count"), self.grouping(), inner()),
            9 => format!(
                "{} {} ({}, {})",
                random.text("topk;bottomk"),
                self.grouping(),
                random.pick(&[1, 3, 70]),
                inner()
            ),
            10 => format!("({} {})", inner(), random.text("> 1;* 2;<= bool 3;% 3")),
            11 => format!("({} {} {})", inner(), random.text("or;unless;and on (pod)"), inner()),
            12 => format!(r#"label_replace({}, "copy", "$1", "pod", "(.*)")"#, inner()),
            _ => format!(
                "{}_over_time(({})[{}s:{}s])",
                random.text("max;sum;last"),
                inner(),
                self.seconds / 5,
                self.seconds / 15
            ),
        }
    }

    fn fractional(&self) -> String {
        let random = self.random;
        let inner = match random.below(4) {
            0 => format!("{}({} {})", random.text("rate;bytes_rate"), self.parsed(), self.window()),
            1 => self.unwrapped(random.text("rate_counter(;rate(;avg_over_time("), ""),
            2 => self.unwrapped(
                random.text("avg_over_time(;stdvar_over_time(;quantile_over_time(0.9,"),
                self.grouping(),
            ),
            _ => self.whole(1),
        };
        format!("{} {} ({inner}#)", random.text("avg;avg;sum;stddev;max"), self.grouping())
    }
}

#[derive(Clone, Debug)]
pub struct LogRequest {
    pub text: String,
    pub steps: Steps,
    pub limit: usize,
    pub direction: Direction,
}

impl LogRequest {
    fn with_text(&self, text: String) -> Self {
        Self { text, ..self.clone() }
    }

    async fn result(&self, stores: &Stores, limits: &Limits) -> Result<QueryResult> {
        let query = RangeQuery {
            tenants: vec![Tenant::single()],
            query: self.text.replace(['@', '#'], ""),
            start_ns: self.steps.start_ns,
            end_ns: self.steps.end_ns,
            step_ns: self.steps.step_ns,
            interval_ns: 0,
            limit: self.limit,
            direction: self.direction,
            categorize: false,
            align: false,
            cursor: None,
            partial: None,
            now_ns: NOW_NS,
        };
        let result = stores.logs().range(query, limits).await.map(|outcome| outcome.answer);
        result.inspect_err(|error| assert!(!error.message().starts_with("parse"), "{self:?}: {error}"))
    }
}

impl Request for LogRequest {
    async fn ask(&self, stores: &Stores, limits: &Limits) -> Result<Answer> {
        let mut answer = Answer::default();
        match self.result(stores, limits).await? {
            QueryResult::Matrix(series) => answer = Answer::of_series(series),
            QueryResult::Vector(cells) => {
                cells.iter().for_each(|cell| answer.add(&cell.labels, 0, cell.value))
            }
            QueryResult::Streams(streams) => {
                for stream in streams {
                    stream
                        .lines
                        .iter()
                        .for_each(|line| answer.add(&stream.labels, line.ts_ns, number_of(&line.text)));
                }
            }
            QueryResult::Scalar { .. } => unreachable!("a range query has steps"),
        }
        Ok(answer)
    }
}

/// Compares `first_over_time` or `last_over_time` with the list of the lines in its window.
async fn check_order(campaign: &mut Campaign, grammar: &Grammar<'_>, request: &LogRequest, stores: &Stores) {
    let lines = grammar.parsed();
    let label = grammar.random.text("pod;status;zone");
    let end_ns = request.steps.end_ns;
    let seconds = grammar.seconds / 4;
    let end = grammar.random.text("first;last");
    let list = LogRequest {
        text: format!(r#"{lines} | line_format "{{{{.took}}}} {{{{__line__}}}}" | keep {label}"#),
        steps: Steps { start_ns: end_ns - seconds * SECOND_NS + 1, end_ns: end_ns + 1, step_ns: end_ns },
        limit: 0,
        direction: Direction::Forward,
    };
    let Ok(QueryResult::Streams(streams)) = list.result(stores, &Limits::default()).await else {
        panic!("{list:?}")
    };
    let mut expected = Answer::default();
    for stream in streams {
        let line = if end == "first" { stream.lines.first() } else { stream.lines.last() };
        let (took, _) = str::from_utf8(&line.unwrap().text).unwrap().split_once(' ').unwrap();
        expected.add(&stream.labels, end_ns, took.parse().unwrap());
    }
    let text = format!("{end}_over_time({lines} | unwrap took [{seconds}s]) by ({label})");
    let function = LogRequest { text, steps: Steps::instant(end_ns), ..list };
    campaign.compare(
        "functions see the order of lists",
        &function,
        &Ok(expected),
        &function.answer(stores).await,
    );
}

async fn check_query(campaign: &mut Campaign, grammar: &Grammar<'_>, layouts: &Layouts) {
    let random = grammar.random;
    let kind = random.below(10);
    let mut swapped = None;
    let text = match kind {
        0 => grammar.unparsed("json"),
        1 => {
            grammar.parsed()
                + random.text(";;| distinct status;| sort by (took desc);| stats count(), max(took) by (pod)")
        }
        2 => {
            let by = grammar.grouping();
            let op = random.text("+;*;== bool");
            let [a, b] = [0, 0].map(|depth| format!("sum {by} ({}#)", grammar.whole(depth)));
            swapped = Some(format!("{b} {op} {a}"));
            format!("{a} {op} {b}")
        }
        3..=5 => grammar.fractional(),
        _ => grammar.whole(random.pick(&[0, 1, 1, 2])),
    };
    let direction = random.pick(&[Direction::Forward, Direction::Backward]);
    // Many steps for a small result show whether memory grows with lines times steps.
    let steps = random.steps(grammar.seconds);
    let is_fine = kind >= 2 && random.one_in(15);
    let (text, steps) = if is_fine && swapped.is_none() {
        (format!("avg({text})"), refined(steps, 2000))
    } else {
        (text, steps)
    };
    let request = LogRequest { text, steps, limit: random.pick(&[1, 7, 100]), direction };
    let expected = campaign.check(&request, layouts, random).await;
    if let Some(other) = swapped.map(|text| request.with_text(text)) {
        campaign.compare("operands commute", &request, &expected, &other.answer(&layouts.stored).await);
    }
    match (random.below(4), &expected) {
        (0, _) => {
            let found = request.answer(&layouts.crowded).await;
            campaign.compare("unrelated data changes nothing", &request, &expected, &found);
        }
        (1, Ok(all)) if kind >= 2 => {
            let step_ns = request.steps.ts_ns(random.below(request.steps.count().into()) as u32);
            let found = LogRequest { steps: Steps::instant(step_ns), ..request.clone() }
                .answer(&layouts.stored)
                .await;
            campaign.compare(
                "steps are independent",
                &request,
                &Ok(all.filtered(|ns, _| ns == step_ns)),
                &found,
            );
        }
        (2, _) => check_order(campaign, grammar, &request, &layouts.stored).await,
        _ => {}
    }
    if request.text.contains("cut") || random.one_in(4) {
        let text = request.text.replace('@', r#"| line_format "{{__line__}}""#).replace('#', " * 1");
        let found = request.with_text(text).answer(&layouts.stored).await;
        campaign.compare("rewrites change nothing", &request, &expected, &found);
    }
}

#[test]
fn logql_keeps_its_laws() {
    Campaign::run(async |campaign, random| {
        let grammar = Grammar { random, seconds: random.pick(&[600, 3600, 6 * 3600, 3 * 86_400]) };
        let rows = lines(random, grammar.seconds, "prod", random.pick(&[80, 80, 300]));
        let unrelated = lines(random, grammar.seconds, "test", 100);
        let layouts = Layouts::new(Signal::Line, &rows, &unrelated, random).await;
        for _ in 0..QUERIES_PER_SEED {
            check_query(campaign, &grammar, &layouts).await;
        }
    });
}
