//! The number of occurrences that several reports of exceptions stand for.

use super::*;
use std::ops::Range;

const SHOP: [(&str, &str); 1] = [("resource.service.name", "shop")];
const US_NS: i64 = 1000;

/// A span of the trace 1 that lasts for `times_us`, which count from five minutes ago.
fn span(id: u64, parent: u64, name: &str, times_us: Range<i64>) -> Span {
    Span {
        trace_id: 1_u128.to_be_bytes(),
        span_id: id.to_be_bytes(),
        parent_id: parent.to_be_bytes(),
        name: name.to_owned(),
        start_ns: ago(5) + times_us.start * US_NS,
        duration_ns: (times_us.end - times_us.start) * US_NS,
        ..Span::default()
    }
}

/// Records an exception at the end of `span`.
fn with_exception(mut span: Span, kind: &str, message: &str, stack: &str) -> Span {
    let parts = [("exception.type", kind), ("exception.message", message), ("exception.stacktrace", stack)];
    let attributes = parts.map(|(name, text)| (name.to_owned(), Value::String(text.to_owned()))).into();
    let ts_ns = span.start_ns + span.duration_ns;
    span.details.events.push(Event { ts_ns, attributes, ..Event::default() });
    span
}

fn failed(span: Span, message: &str) -> Span {
    with_exception(span, "java.lang.IllegalStateException", message, STACK)
}

async fn count_of(spans: impl IntoIterator<Item = Span>) -> u64 {
    let world = World::new();
    for span in spans {
        world.append_span(&SHOP, &span).await;
    }
    world.counts(&last_hour()).await.iter().map(|(_, count)| count).sum()
}

#[tokio::test]
async fn exceptions_of_spans_that_do_not_nest_count_each() {
    let row = |at: i64| failed(span(10 + at as u64, 1, "row", at * 20..at * 20 + 10), "no stock");
    assert_eq!(count_of((0..200).map(row)).await, 200, "one after another");
    let import = failed(span(1, 0, "import", 0..4000), "no stock");
    assert_eq!(count_of((0..200).map(row).chain([import])).await, 200, "the last one ends the parent");
    let sibling = |at: i64| failed(span(10 + at as u64, 1, &format!("get {at}"), at..9000 - at), "no stock");
    assert_eq!(count_of((0..5).map(sibling)).await, 5, "siblings at the same time");
    let cousin = |at: i64| failed(span(10 + at as u64, 100 + at as u64, "get", at..9000 - at), "no stock");
    assert_eq!(count_of((0..5).map(cousin)).await, 5, "one operation below several parents");
}

#[tokio::test]
async fn exceptions_of_one_span_count_once_for_each_message() {
    let mails =
        (0..50).fold(span(1, 0, "mails", 0..500), |span, at| failed(span, &format!("no address {at}")));
    assert_eq!(count_of([mails.clone()]).await, 50);
    assert_eq!(count_of([mails.clone(), Span { status: 2, ..mails }]).await, 50, "two versions of the span");
    assert_eq!(count_of([failed(failed(span(1, 0, "mail", 0..500), "no address"), "no address")]).await, 1);
}

#[tokio::test]
async fn an_exception_that_passes_through_nested_spans_counts_once() {
    let inner = span(3, 2, "take", 2000..5000);
    let outer = span(1, 0, "order", 0..9000);
    let wrapped = [failed(inner, "no stock"), failed(outer, "the order failed")];
    assert_eq!(count_of(wrapped).await, 1, "the span between them has recorded nothing");
    let level = |at: i64| failed(span(1 + at as u64, at as u64, "walk", at * 10..9000 - at * 10), "no stock");
    assert_eq!(count_of((0..4).map(level)).await, 1, "recursion");
}

#[tokio::test]
async fn a_line_belongs_to_its_own_exception_and_not_to_the_cause() {
    let frames = "\n    at handle (/app/web.js:9:20)";
    for (kind, message, logged_kind, logged_message) in [
        ("TypeError", "fetch failed", "TypeError", "fetch failed: connect ECONNREFUSED"),
        // Node's SDK gives an error's code as its type.
        ("EFETCH", "fetch failed", "Error", "fetch failed: connect ECONNREFUSED"),
    ] {
        for client_start_us in [0, 2000] {
            let world = World::new();
            let stack = format!("{logged_kind}: {logged_message}\n    at log (/app/log.js:1:2)");
            world.line("shop", ago(5), &stack, &[("trace_id", &trace(1))]).await;
            let cause = "Error: connect ECONNREFUSED\n    at TCPConnectWrap.afterConnect (node:net:1611:16)";
            let client = span(2, 1, "GET", client_start_us..5000);
            world
                .append_span(&SHOP, &with_exception(client, "ECONNREFUSED", "connect ECONNREFUSED", cause))
                .await;
            let server = span(1, 0, "GET /", 1000..6000);
            let stack = format!("{kind}: {message}{frames}");
            world.append_span(&SHOP, &with_exception(server, kind, message, &stack)).await;
            let mut counts = world.counts(&last_hour()).await;
            counts.sort();
            assert_eq!(counts, [("connect ECONNREFUSED".into(), 1), (logged_message.into(), 1)], "{kind}");
        }
    }
}

#[tokio::test]
async fn a_line_without_a_trace_belongs_to_the_nearest_event() {
    let world = World::new();
    for at in 0..20 {
        let ts_ns = ago(5) + at * 900 * MS_NS;
        world.event(ts_ns, 1 + at as u128, "exception.stacktrace", STACK).await;
        world.line("shop", ts_ns + MS_NS, STACK, &[]).await;
    }
    assert_eq!(world.counts(&last_hour()).await, [("no stock".into(), 20)]);
}

#[tokio::test]
async fn an_occurrence_has_the_fields_of_all_its_reports() {
    let resource = [SHOP[0], ("resource.service.version", "2.4.0"), ("resource.k8s.pod.name", "shop-0")];
    let without_stack = "java.lang.IllegalStateException: no stock";
    for (logged, trace_id) in [(STACK, trace(1)), (STACK, String::new()), (without_stack, trace(1))] {
        let world = World::new();
        let line = format!("user_id=ann ERROR {logged}");
        for minutes in [90, 5] {
            world.line_of(&[("service_name", "shop")], ago(minutes), &line, &trace_id).await;
            let event = failed(Span { start_ns: ago(minutes), ..span(1, 0, "order", 0..9000) }, "no stock");
            world.append_span(&resource, &event).await;
        }
        let list = world.reader.list(&last_hour(), &Marks::new()).await.unwrap();
        let [group] = &list.errors[..] else { panic!("{list:?}") };
        assert_eq!(
            (group.count, &*group.first_version, &*group.last_version),
            (1, "2.4.0", "2.4.0"),
            "{line}"
        );
        let detail = world.reader.detail(&group.id, &last_hour(), &Marks::new()).await.unwrap();
        let ([one], [version]) = (&detail.occurrences[..], &detail.versions[..]) else {
            panic!("{detail:?}")
        };
        assert_eq!(
            (&*one.user, &*one.instance, &one.trace_id, version.count),
            ("ann", "shop-0", &trace(1), 1)
        );
    }
}

#[tokio::test]
async fn a_traceback_that_grows_from_span_to_span_counts_in_the_group_of_the_longest() {
    let frame = |file: &str| format!("  File \"/srv/{file}\", line 7, in run\n    call()\n");
    let traceback = |files: &[&str]| {
        let frames = String::from_iter(files.iter().map(|file| frame(file)));
        format!("Traceback (most recent call last):\n{frames}StoreError: full")
    };
    let short = traceback(&["site-packages/a.py"]);
    let long = traceback(&["app.py", "site-packages/a.py"]);
    for (line_trace, inner_start_us) in
        [None, Some(""), Some(&*trace(1))].into_iter().flat_map(|one| [(one, 0), (one, 2000)])
    {
        let world = World::new();
        if let Some(trace_id) = line_trace {
            world.line_of(&[("service_name", "shop")], ago(5), &long, trace_id).await;
        }
        // The spans are read in the order of their starts.
        for (span, stack) in
            [(span(2, 1, "LPUSH", inner_start_us..5000), &short), (span(1, 0, "order", 500..6000), &long)]
        {
            world.append_span(&SHOP, &with_exception(span, "StoreError", "full", stack)).await;
        }
        let list = world.reader.list(&last_hour(), &Marks::new()).await.unwrap();
        let groups = Vec::from_iter(list.errors.iter().map(|group| (&*group.top_frame, group.count)));
        assert_eq!(groups, [("run (app.py:7)", 1)], "{line_trace:?} {inner_start_us}");
    }
}
