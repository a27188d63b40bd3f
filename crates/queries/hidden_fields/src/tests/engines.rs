//! Compares the answers of the three query engines over a wrapped real store with those over its twin.

use super::data::*;
use super::*;
use base::unit::SECOND_NS;
use limits::Limits;
use model::fields::LineFormat;
use model::{Direction, Signal, Tenant};
use query::logql::run::LogEngine;
use query::promql::run::MetricEngine;
use query::shared::eval::window::Steps;
use query::traceql::parse::ast::Expr;
use query::traceql::run::{SearchRequest, SpanMetricsRequest, TagScope, TagsRequest, TraceEngine};
use query::{logql, promql, traceql};

const STEP_NS: i64 = 50 * SECOND_NS;

fn steps() -> Steps {
    Steps { start_ns: RANGE.start_ns, end_ns: RANGE.end_ns, step_ns: STEP_NS }
}

pub async fn logs(store: &Arc<dyn Select>, text: &str) -> String {
    let query = logql::run::RangeQuery {
        tenants: vec![Tenant::single()],
        query: text.replace("ALL", r#"{app=~".+"}"#),
        start_ns: RANGE.start_ns,
        end_ns: RANGE.end_ns,
        step_ns: STEP_NS,
        interval_ns: 0,
        limit: 100,
        direction: Direction::Backward,
        categorize: false,
        align: false,
        cursor: None,
        partial: None,
        now_ns: RANGE.end_ns,
    };
    format!(
        "{:?}",
        LogEngine::new(store.clone(), pool()).range(query, &Limits::default()).await.unwrap().answer
    )
}

async fn metrics(store: &Arc<dyn Select>, text: &str) -> String {
    let query = promql::MetricQuery {
        tenants: vec![Tenant::single()],
        text: text.to_owned(),
        expr: promql::parse(text).unwrap(),
        steps: steps(),
        instant: false,
        lookback_ns: STEP_NS,
    };
    format!(
        "{:?}",
        MetricEngine::new(store.clone(), pool()).metrics(query, &Limits::default()).await.unwrap().answer
    )
}

async fn traces(store: &Arc<dyn Select>, text: &str) -> String {
    let engine = TraceEngine::new(store.clone(), pool());
    let tenants = vec![Tenant::single()];
    let limits = Limits::default();
    match traceql::parse(text).unwrap().expr {
        Expr::Spans(pipeline) => {
            let request = SearchRequest {
                tenants,
                pipeline,
                range: *RANGE,
                duration_ns: 0..=i64::MAX,
                limit: 50,
                spans_per_spanset: 10,
                completeness: model::Completeness::REQUIRED,
            };
            format!("{:?}", engine.search(&request, &limits).await.unwrap().traces)
        }
        Expr::Metrics(expr) => {
            let request = SpanMetricsRequest { tenants, expr, steps: steps(), range_ns: STEP_NS };
            format!("{:?}", engine.metrics(request, &limits).await.unwrap().series)
        }
    }
}

/// Checks that `queries` have the twin's answers, and that `guesses` find nothing although the data have them.
async fn compare(
    signal: Signal,
    answer: impl AsyncFn(&Arc<dyn Select>, &str) -> String,
    queries: &[&str],
    guesses: &[&str],
) {
    let ([view, twin], _folder) = view_and_twin(signal).await;
    let is_empty = |answer: &str| !answer.contains('{');
    for query in queries {
        let found = answer(&view, query).await;
        assert_eq!(found, answer(&twin, query).await, "{query}");
        assert!(!is_empty(&found) && !found.contains("cret"), "{query}: {found}");
    }
    let unmasked = memory_store(batches(signal, Variant::Stored)).await;
    for guess in guesses {
        assert!(
            is_empty(&answer(&view, guess).await) && !is_empty(&answer(&unmasked, guess).await),
            "{guess}"
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn logql_answers_equal_those_of_the_twin() {
    let queries = [
        "ALL",
        r#"ALL != "secret" |= "status""#,
        r#"ALL | json | status >= 500"#,
        r#"ALL | json | pan = "***""#,
        r#"ALL | parse | pan = "***""#,
        r#"ALL | unpack | decolorize | logfmt | line_format "{{ .password | b64enc }} {{ __line__ }}""#,
        r#"ALL | to =~ "[*].*" | peer !~ "10.*""#,
        "sum(count_over_time(ALL[50s]))",
        r#"sum(count_over_time({peer=~"[*]+:80.*"} | password != "secret" [50s]))"#,
        r#"sum by (zone) (count_over_time(ALL |= "password" [50s]))"#,
        "sum by (to, peer) (count_over_time(ALL[50s]))",
        "sum(bytes_over_time(ALL[50s]))",
        "sum by (to) (bytes_over_time(ALL[50s]))",
        r#"sum by (x) (count_over_time(ALL | pattern "password=<x> " [50s]))"#,
        r#"sum(sum_over_time(ALL | logfmt | unwrap status | __error__ = "" [50s]))"#,
    ];
    let guesses = [
        r#"{user_name="secret"}"#,
        r#"{peer=~"10.77.*"}"#,
        r#"ALL |~ "s.cret""#,
        r#"ALL |= ip("10.77.0.0/16")"#,
        r#"ALL | password =~ "s.*""#,
        r#"ALL | json x="to" | x = "secret@example.com""#,
        r#"ALL | decolorize | pattern "to <x> " | x = "secret@example.com""#,
        r#"ALL |= "find" | line_format "{{ urldecode __line__ }}" |= "secret@""#,
        r#"sum(count_over_time(ALL |= "secret" [50s]))"#,
        r#"sum(sum_over_time(ALL | json | unwrap pan | __error__ = "" [50s]))"#,
        r#"sum(sum_over_time(ALL | parse | unwrap pan | __error__ = "" [50s]))"#,
    ];
    compare(Signal::Line, logs, &queries, &guesses).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn promql_answers_equal_those_of_the_twin() {
    let queries = [
        "rate(requests_total[1m])",
        r#"requests_total{peer!~"10.*"}"#,
        r#"label_replace(requests_total, "x", "$1", "peer", "(.{6}).*")"#,
    ];
    let guesses = [r#"requests_total{peer="10.77.0.1:80"}"#, r#"{user_name=~"s.+"}"#];
    compare(Signal::Sample, metrics, &queries, &guesses).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn sums_and_rates_equal_those_without_a_rule() {
    let store = memory_store(batches(Signal::Sample, Variant::Stored)).await;
    for query in [
        "round(sum without (peer, user_name) (rate(requests_total[1m])), 0.001)",
        "count(count by (peer) (requests_total))",
        "sum(requests_total * on (app, peer) requests_total)",
    ] {
        assert_eq!(
            metrics(&personal().wrap(store.clone(), pool(), &pseudonym_key()), query).await,
            metrics(&store, query).await
        );
    }
    // Lines of one moment that differ only in a hidden value are no duplicates.
    let mut batch = BatchBuilder::new(Tenant::single(), Signal::Line, RANGE.end_ns);
    let rows = [b"password=a", b"password=b"].map(|body| RowRef {
        ts_ns: RANGE.start_ns + 1,
        body,
        metadata: LabelsRef::EMPTY,
    });
    batch.add_rows(Labels::from_pairs([("app", "shop")]).as_ref(), rows);
    let store = memory_store(vec![batch.build()]).await;
    let query = r#"count_over_time(ALL |= "pass" [50s])"#;
    assert_eq!(
        logs(&personal().wrap(store.clone(), pool(), &pseudonym_key()), query).await,
        logs(&store, query).await
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn traceql_answers_equal_those_of_the_twin() {
    let queries = [
        "{} | select(name, statusMessage, span.to, span.list, span.pan, resource.peer, resource.hosts, event.to)",
        r#"{ span.password = "***" }"#,
        r#"{ .to =~ ".*:80" && span.pan = 5 }"#,
        r#"{ resource.password =~ ".+" } > { event:name = "***" }"#,
        "{} | count_over_time() by (name, span.password)",
        r#"{ span.zone = "a" } | count_over_time() by (resource.peer)"#,
        "{} | count_over_time() by (span.pan, span.list, span.to, statusMessage, event:name)",
        r#"{} | compare({ span.zone = "a" }, 100)"#,
    ];
    let guesses = [
        "{ .password = 7777 }",
        "{ span.pan > 4000 }",
        "{ link.password = true }",
        r#"{ span.list = "secret@example.com" }"#,
        r#"{ resource.hosts =~ "10.*" }"#,
        r#"{ name =~ "sec.*" || statusMessage =~ ".*secret.*" || event:name =~ "sec.*" }"#,
    ];
    compare(Signal::Span, traces, &queries, &guesses).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn tags_and_whole_traces_equal_those_of_the_twin() {
    let answer = async |store: &Arc<dyn Select>, query: &str| {
        let engine = TraceEngine::new(store.clone(), pool());
        let limits = Limits::default();
        let request = TagsRequest {
            tenants: vec![Tenant::single()],
            range: *RANGE,
            query: query.into(),
            limit: 1000,
            completeness: model::Completeness::REQUIRED,
        };
        let scopes = [TagScope::Resource, TagScope::Span, TagScope::Event, TagScope::Link];
        let mut answer = format!("{:?}", engine.tag_names(&request, &scopes, &limits).await.unwrap().0);
        let fields = traceql::parse("{} | select(name, .to, .password, .list, .peer, event.to)").unwrap();
        let Expr::Spans(pipeline) = fields.expr else { unreachable!() };
        for field in pipeline.fields() {
            answer += &format!("{:?}", engine.tag_values(&request, &field, &limits).await.unwrap().0);
        }
        let trace = engine.trace_by_id(&request.tenants, [3; 16], None, &limits).await.unwrap();
        format!("{answer} {:?}", trace.groups)
    };
    compare(Signal::Span, answer, &["", r#"{ span.zone = "a" }"#], &[]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn projected_fields_are_masked_as_in_whole_lines() {
    // Pages project fields only where many lines have the same template.
    let line = |at: i64| match (at % 7, at % 3) {
        (n, 0) => format!(
            r#"{{"a":"u{n}@example.com","b":{n},"user":{{"name":{n}}},"c":"ORD-{n}","u@example.com":{n}}}"#
        ),
        (n, 1) => format!("a=u{n}@example.com c=4111 1111 1111 1111 password: x b={n}"),
        (n, _) => format!(r#"{{"a":"plain{at}","b":4111111111111111,"c":"password={n}"}}"#),
    };
    let batch = |times: std::ops::Range<i64>| {
        let mut batch = BatchBuilder::new(Tenant::single(), Signal::Line, RANGE.end_ns);
        for (stream, app) in ["shop", "bank"].into_iter().enumerate() {
            for at in times.clone().skip(stream).step_by(2) {
                batch.add_row(RowRef {
                    ts_ns: RANGE.start_ns + at * SECOND_NS / 4,
                    body: line(at).as_bytes(),
                    metadata: LabelsRef::EMPTY,
                });
            }
            batch.end_stream(Labels::from_pairs([("app", app)]).as_ref());
        }
        batch.build()
    };
    let batches = vec![batch(1..400), batch(400..410)];
    let (store, _folder) = real_store(batches.clone()).await;
    for (hidden, projects) in [
        (Ok(personal()), [true, false]),
        (rule(&[], &["email", "ip"], &[r"\bORD-\d+"]), [true, true]),
        (rule(&[], &["card"], &[]), [true, false]),
        (rule(&[], &[], &["com.{6}"]), [false, false]),
        (rule(&[], &[], &["^b"]), [false, false]),
    ] {
        let hidden = hidden.unwrap();
        assert_eq!(
            [LineFormat::Json, LineFormat::Logfmt].map(|format| hidden.0[0].masks_fields_alone(&format)),
            projects
        );
        let view = hidden.wrap(store.clone(), pool(), &pseudonym_key());
        let twin = memory_store(
            batches.iter().map(|batch| hidden.mask_batch(batch, &pseudonym_key()).unwrap()).collect(),
        )
        .await;
        for query in [
            "sum by (b, c) (count_over_time(ALL | logfmt [50s]))",
            "sum by (a) (count_over_time(ALL | logfmt [50s]))",
            r#"sum by (b, c, user_name, u_example_com) (count_over_time(ALL | json | __error__ = "" [50s]))"#,
            r#"sum by (___) (count_over_time(ALL | json | __error__ = "" [50s]))"#,
            r#"sum by (app) (count_over_time(ALL | json | a =~ "u1.*|plain1.*" [50s]))"#,
            r#"sum by (b) (count_over_time(ALL |= "plain" | json [50s]))"#,
            r#"sum(sum_over_time(ALL | json | unwrap user_name | __error__ = "" [50s]))"#,
            r#"sum by (x) (count_over_time(ALL | pattern "a=<x>@" [50s]))"#,
            r#"ALL | json | a = "***""#,
        ] {
            assert_eq!(logs(&view, query).await, logs(&twin, query).await, "{query} {hidden:?}");
        }
    }
}

/// Lines of three streams with tested fields and numbers: all, a few or none of them have something to hide.
fn tested_lines(times: std::ops::Range<i64>) -> Batch {
    let random = &mut StdRng::seed_from_u64(times.start.unsigned_abs());
    let mut batch = BatchBuilder::new(Tenant::single(), Signal::Line, RANGE.end_ns);
    for (app, hidden_share) in [("shop", 0.5), ("bank", 0.02), ("mail", 0.0)] {
        for at in times.clone() {
            let (to, n, zone) = if random.random_bool(hidden_share) {
                (
                    pick(
                        random,
                        &["u@example.com", "u%40example.com", "u password=a", "u 10.77.0.1", "u ORD-7"],
                    ),
                    pick(random, &[4111111111111111u64, 77]),
                    pick(random, &["a", "u@example.com"]),
                )
            } else {
                (pick(random, &["u", "v", "u two"]), pick(random, &[5, 78, 4111111111111112]), "a")
            };
            let pin = if app == "shop" { format!(r#","user":{{"name":{}}}"#, at % 9) } else { String::new() };
            batch.add_row(RowRef {
                ts_ns: RANGE.start_ns + at * SECOND_NS / 2,
                body: format!(r#"{{"to":"{to}","n":{n},"ms":{}{pin}}}"#, at % 50).as_bytes(),
                metadata: Labels::from_pairs([("zone", zone)].into_iter().filter(|_| app == "bank")).as_ref(),
            });
        }
        batch.end_stream(Labels::from_pairs([("app", app)]).as_ref());
    }
    batch.build()
}

#[tokio::test(flavor = "multi_thread")]
async fn tests_in_the_store_and_clean_runs_give_the_answers_of_the_twin() {
    // The head repeats the second block.
    let batches = vec![tested_lines(1..150), tested_lines(150..160), tested_lines(150..160)];
    let (store, _folder) = real_store(batches.clone()).await;
    let rules = [Ok(personal()), rule(&["user.name"], &["email"], &[]), rule(&[], &[], &[":77", r"ORD-\d"])];
    // The reader without a rule comes first, and fills the caches of the pages.
    for hidden in [HiddenFields::default()].into_iter().chain(rules.map(Result::unwrap)) {
        let view = hidden.wrap(store.clone(), pool(), &pseudonym_key());
        let twin = memory_store(
            batches.iter().map(|batch| hidden.mask_batch(batch, &pseudonym_key()).unwrap()).collect(),
        )
        .await;
        for query in [
            r#"sum by (app) (count_over_time(ALL | json | to =~ "u.*[a-z0-9]" [50s]))"#,
            r#"sum by (zone) (count_over_time(ALL | json | n > 70 | __error__ = "" [50s]))"#,
            r#"sum(count_over_time(ALL | json | user_name > 4 | __error__ = "" [50s]))"#,
            "sum(sum_over_time(ALL | json | unwrap ms [50s]))",
            r#"min by (app) (min_over_time(ALL | json | unwrap n | __error__ = "" [1s]))"#,
            r#"sum(sum_over_time(ALL | json | unwrap user_name | __error__ = "" [50s]))"#,
            r#"sum(count_over_time(ALL != "example" [50s]))"#,
            "sum by (app) (bytes_over_time(ALL [50s]))",
            r#"{app="bank"} | json | to =~ "u.+" | ms < 3"#,
        ] {
            assert_eq!(logs(&view, query).await, logs(&twin, query).await, "{query} {hidden:?}");
        }
    }
}
