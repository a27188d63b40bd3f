mod pairing;

use super::*;
use base::unit::{HOUR_NS, MINUTE_NS, MS_NS};
use model::attribute::Value;
use model::memory_store::MemoryStore;
use model::span::{Event, Span};
use model::{Append as _, BatchBuilder, Labels, RowRef};
use tenant_state::{Documents, StateKind};

pub const NOW_NS: i64 = 1_800_000_000 * SECOND_NS;
pub const STACK: &str = "java.lang.IllegalStateException: no stock\n\tat com.shop.Stock.take(Stock.java:12)";

pub struct World {
    stores: PerSignal<Arc<MemoryStore>>,
    pub reader: Reader,
}

pub fn ago(minutes: i64) -> i64 {
    NOW_NS - minutes * MINUTE_NS
}

pub fn last_hour() -> Request {
    Request::new(TimeRange::new(NOW_NS - HOUR_NS, NOW_NS))
}

pub fn trace(number: u128) -> String {
    format!("{number:032x}")
}

fn marked(id: &str, state: MarkState, ts_ns: i64) -> Marks {
    [(id.to_owned(), Mark { state, time_ms: ts_ns / MS_NS, comment: String::new() })].into()
}

impl World {
    pub fn new() -> Self {
        let stores = PerSignal::new(|_| Arc::new(MemoryStore::new()));
        let reader = Reader {
            stores: stores.as_ref().map(|store| store.clone() as Arc<dyn Select>),
            pool: Pool::inline(),
            clock: Clock::manual(NOW_NS),
            tenants: vec![Tenant::single()],
            limits: Arc::default(),
            memory: ByteBudget::unbounded("test"),
            cache: None,
        };
        Self { stores, reader }
    }

    async fn append(&self, signal: Signal, labels: &[(&str, &str)], rows: Vec<RowRef<'_>>) {
        let mut batch = BatchBuilder::new(Tenant::single(), signal, NOW_NS);
        batch.add_rows(Labels::from_pairs(labels.iter().copied()).as_ref(), rows);
        self.stores[signal].append(batch.build()).await.unwrap();
    }

    /// The level is `error` unless `metadata` has one.
    pub async fn lines(&self, service: &str, lines: &[(i64, String)], metadata: &[(&str, &str)]) {
        let mut all = model::LabelsBuilder::default();
        for (name, value) in [("detected_level", "error")].iter().chain(metadata) {
            all.set(name, value);
        }
        let all = all.build();
        let rows = lines.iter().map(|(ts_ns, line)| RowRef {
            ts_ns: *ts_ns,
            body: line.as_bytes(),
            metadata: all.as_ref(),
        });
        self.append(Signal::Line, &[("service_name", service), ("env", "prod")], rows.collect()).await;
    }

    pub async fn line(&self, service: &str, ts_ns: i64, line: &str, metadata: &[(&str, &str)]) {
        self.lines(service, &[(ts_ns, line.to_owned())], metadata).await;
    }

    /// An error line in the stream with `labels`. `trace_id` may be empty.
    pub async fn line_of(&self, labels: &[(&str, &str)], ts_ns: i64, line: &str, trace_id: &str) {
        let metadata = Labels::from_pairs([("detected_level", "error"), ("trace_id", trace_id)]);
        let row = RowRef { ts_ns, body: line.as_bytes(), metadata: metadata.as_ref() };
        self.append(Signal::Line, labels, vec![row]).await;
    }

    pub async fn event(&self, ts_ns: i64, trace: u128, name: &str, value: &str) {
        self.event_in_span((ts_ns - MS_NS, ts_ns), trace, name, value).await;
    }

    pub async fn event_in_span(&self, times_ns: (i64, i64), trace: u128, name: &str, value: &str) {
        self.event_of(&[("resource.service.name", "shop")], times_ns, trace, (name, value)).await;
    }

    pub async fn event_of(
        &self,
        labels: &[(&str, &str)],
        (start_ns, ts_ns): (i64, i64),
        trace: u128,
        (name, value): (&str, &str),
    ) {
        let text = |name: &str, value: &str| vec![(name.to_owned(), Value::String(value.to_owned()))];
        let mut span =
            Span { trace_id: trace.to_be_bytes(), span_id: ts_ns.to_be_bytes(), start_ns, ..Span::default() };
        span.name = format!("step at {ts_ns}");
        span.attributes = text("enduser.id", &format!("user{trace}"));
        span.details.events.push(Event { ts_ns, attributes: text(name, value), ..Event::default() });
        self.append_span(labels, &span).await;
    }

    async fn append_span(&self, labels: &[(&str, &str)], span: &Span) {
        let mut body = Vec::new();
        let metadata = span.metadata();
        span.encode_body(&mut body);
        let row = RowRef { ts_ns: span.start_ns, body: &body, metadata: metadata.as_ref() };
        self.append(Signal::Span, labels, vec![row]).await;
    }

    async fn counts(&self, request: &Request) -> Vec<(String, u64)> {
        let list = self.reader.list(request, &Marks::new()).await.unwrap();
        list.errors.into_iter().map(|group| (group.message, group.count)).collect()
    }

    async fn news(&self, watch: &mut Watch, marks: &Marks, now_ns: i64) -> Vec<String> {
        let news = self.reader.news(watch, marks, now_ns).await.unwrap();
        news.iter().map(|news| format!("{} {}", news.reason.name(), news.title)).collect()
    }
}

#[tokio::test]
async fn a_group_has_its_history_users_and_examples() {
    let world = World::new();
    for (minutes, version, user) in [(3000, "1", "old"), (30, "2", "ann"), (20, "2", "bob"), (10, "3", "ann")]
    {
        let metadata = [
            ("exception_stacktrace", STACK),
            ("service_version", version),
            ("trace_id", &trace(minutes as u128)),
        ];
        world.line("shop", ago(minutes), &format!("failed user_id={user}"), &metadata).await;
    }
    let request = last_hour();
    let marks = Marks::new();
    let list = world.reader.list(&request, &marks).await.unwrap();
    let [group] = &list.errors[..] else { panic!("{list:?}") };
    assert_eq!((group.count, group.users, group.is_new, &group.trace_id), (3, 2, false, &trace(10)));
    assert_eq!((group.first_seen_ms, group.last_seen_ms), (ago(3000) / MS_NS, ago(10) / MS_NS));
    assert_eq!((&*group.first_version, &*group.last_version), ("1", "3"));
    assert_eq!(group.top_frame, "com.shop.Stock.take (Stock.java:12)");
    assert_eq!((group.histogram.values.len(), group.histogram.values[30]), (60, 1));
    assert_eq!(
        list.notes,
        ["An error is new if it did not occur in the 1w before the range. First seen goes back as far."]
    );
    let detail = world.reader.detail(&group.id, &request, &marks).await.unwrap();
    assert_eq!(
        (&*detail.stack_trace, &detail.versions[0]),
        (STACK, &VersionCount { value: "2".into(), count: 2 })
    );
    assert_eq!(detail.occurrences.iter().map(|one| &*one.user).collect::<Vec<_>>(), ["ann", "bob", "ann"]);
    for (id, kind) in [("0123456789abcdef", ErrorKind::Missing), ("../x", ErrorKind::Invalid)] {
        assert_eq!(world.reader.detail(id, &request, &marks).await.unwrap_err().kind(), kind);
    }
}

#[tokio::test]
async fn an_exception_in_a_line_and_in_spans_counts_once() {
    let world = World::new();
    world.line("shop", ago(9), STACK, &[("trace_id", &trace(1))]).await;
    world.line("shop", ago(8), STACK, &[]).await;
    world.line("shop", ago(7), "failed: no stock", &[("trace_id", &trace(3))]).await;
    for (ts_ns, trace) in [(ago(9), 1), (ago(9) + MS_NS, 1), (ago(8) + MS_NS, 2), (ago(7), 3), (ago(6), 4)] {
        world.event(ts_ns, trace, "exception.stacktrace", STACK).await;
    }
    world
        .line("shop", ago(5), r#"{"msg":"no charge","err":"timeout","trace_id":"0000000000000005"}"#, &[])
        .await;
    world.event(ago(5), 5, "exception.message", "timeout").await;
    assert_eq!(world.counts(&last_hour()).await, [("no stock".into(), 4), ("no charge: timeout".into(), 1)]);
    assert_eq!(world.reader.list(&last_hour(), &Marks::new()).await.unwrap().errors[0].users, 4);
}

#[tokio::test]
async fn levels_filters_and_words_choose_the_errors() {
    let world = World::new();
    world.line("shop", ago(5), "fine", &[("detected_level", "info")]).await;
    world.line("shop", ago(5), "look   at this", &[("detected_level", "unknown")]).await;
    world.line("shop", ago(4), STACK, &[("detected_level", "unknown")]).await;
    world
        .line(
            "mail",
            ago(3),
            "retry",
            &[("detected_level", "warn"), ("exception_type", "SslError"), ("exception_message", "expired")],
        )
        .await;
    assert_eq!(world.counts(&last_hour()).await.len(), 2);
    assert_eq!(
        world.counts(&Request { search: "sslerror MAIL".into(), ..last_hour() }).await,
        [("expired".into(), 1)]
    );
    assert_eq!(
        world.counts(&Request { service: "shop".into(), environment: "prod".into(), ..last_hour() }).await,
        [("no stock".into(), 1)]
    );
    assert_eq!(world.counts(&Request { environment: "test".into(), ..last_hour() }).await, []);
    assert_eq!(world.counts(&Request { state: Some(State::Ignored), ..last_hour() }).await, []);
    for range in [TimeRange::ALL, TimeRange::new(5, 5)] {
        assert!(world.reader.list(&Request::new(range), &Marks::new()).await.is_err());
    }
}

#[tokio::test]
async fn errors_are_found_whose_level_was_not_detected() {
    let world = World::new();
    let dotnet =
        "System.IO.IOException: disk\n   at Shop.A.B()\n--- End of stack trace from previous location ---";
    for (level, line) in [
        ("trace", dotnet),
        ("unknown", r#"{"level":50,"msg":"pino"}"#),
        ("unknown", "02-Jan-2026 03:04:05.678 SEVERE [main] org.Tomcat.run tomcat"),
        ("unknown", "PANIC:  postgres"),
        ("unknown", "a SEVEREd cable will fail: soon"),
        ("warn", &format!("WARN retrying\n{STACK}")),
        ("debug", STACK),
        ("info", "TypeError: no user info\n    at load (/app/user.js:1:40)"),
        ("info", "TypeError: caught\n    at log.info (/app/info.js:1:40)"),
        ("info", "INFO TypeError: expected\n    at save (/app/user.js:1:40)"),
    ] {
        world.line("shop", ago(5), line, &[("detected_level", level)]).await;
    }
    let mut found: Vec<String> = world.counts(&last_hour()).await.into_iter().map(|(text, _)| text).collect();
    found.sort();
    assert_eq!(found, ["disk", "no user info", "pino", "postgres", "tomcat"]);
}

#[tokio::test]
async fn a_crash_is_an_error_at_any_level() {
    let world = World::new();
    for level in ["info", "warn", "notice"] {
        for stack in [STACK.replace("no stock", "caught"), format!("Exception in thread \"main\" {STACK}")] {
            world
                .line("shop", ago(5), &format!("{level} placed\n{stack}"), &[("detected_level", level)])
                .await;
        }
    }
    assert_eq!(world.counts(&last_hour()).await, [("no stock".into(), 3)]);
}

#[tokio::test]
async fn status_codes_and_custom_fingerprints_split_a_flood() {
    let world = World::new();
    let flood: Vec<_> = (0..300).map(|at| (ago(5) + at, "HTTP 401".to_owned())).collect();
    world.lines("shop", &flood, &[]).await;
    world.line("shop", ago(6), "HTTP 503", &[]).await;
    for (minutes, line, value) in [(7, "ann", "v1"), (8, "bob", "v1"), (9, "ann", "v2")] {
        world.line("shop", ago(minutes), line, &[("error_fingerprint", value)]).await;
    }
    assert_eq!(
        Vec::from_iter(world.counts(&last_hour()).await.iter().map(|(_, count)| *count)),
        [300, 2, 1, 1]
    );
}

#[tokio::test]
async fn single_frames_are_no_errors_and_are_named() {
    let world = World::new();
    for line in STACK.lines() {
        world.line("shop", ago(5), line, &[("detected_level", "unknown")]).await;
    }
    let list = world.reader.list(&last_hour(), &Marks::new()).await.unwrap();
    assert!(list.errors.is_empty() && list.notes[0].starts_with("Stack traces of shop arrive"), "{list:?}");
}

#[tokio::test]
async fn an_error_in_an_attribute_splits_a_flood_and_its_query() {
    let world = World::new();
    let flood: Vec<_> = (0..300).map(|at| (ago(5) + at, "failed".to_owned())).collect();
    world.lines("shop", &flood, &[("error_message", "timeout")]).await;
    world.line("shop", ago(6), "failed", &[("error_message", "refused")]).await;
    let errors = world.reader.list(&last_hour(), &Marks::new()).await.unwrap().errors;
    assert_eq!(errors.iter().map(|group| group.count).collect::<Vec<_>>(), [300, 1]);
    assert!(errors[1].query.text.contains(r#"error_message=~"(?s).*refused.*""#), "{errors:?}");
}

#[tokio::test]
async fn limits_on_selectors_and_searches_apply() {
    let mut world = World::new();
    world.line("shop", ago(5), "secret", &[]).await;
    world.event(ago(5), 1, "exception.message", "recent").await;
    world.event(ago(50), 2, "exception.message", "old").await;
    let blocked = vec![Default::default()];
    for (limits, note) in [
        (Limits { required_labels: vec!["team".into()], ..Limits::default() }, "required matchers [team]"),
        (Limits { blocked_queries: blocked, ..Limits::default() }, "blocked by policy"),
        (Limits { max_search_duration: Period(30 * MINUTE_NS), ..Limits::default() }, "max_search_duration"),
    ] {
        let hidden = if note == "max_search_duration" { "old" } else { "secret" };
        world.reader.limits = Arc::new(limits);
        let list = world.reader.list(&last_hour(), &Marks::new()).await.unwrap();
        assert!(list.notes[0].contains(note), "{list:?}");
        assert_eq!(list.errors.len(), 2);
        assert!(list.errors.iter().all(|group| group.message != hidden));
    }
}

#[tokio::test]
async fn masked_users_are_not_counted() {
    let world = World::new();
    world.line("shop", ago(9), "failed user_id=***", &[]).await;
    world.line("shop", ago(8), "failed user_id=***", &[("user_id", "guest-***")]).await;
    let list = world.reader.list(&last_hour(), &Marks::new()).await.unwrap();
    assert_eq!((list.errors[0].count, list.errors[0].users), (2, 0));
    assert!(list.notes.iter().any(|note| note.contains("masked")), "{:?}", list.notes);
}

#[tokio::test]
async fn long_stack_traces_keep_their_user_and_cut_ones_are_named() {
    let mut world = World::new();
    world.reader.limits =
        Arc::new(Limits { ingestion_max_attribute_bytes: base::unit::ByteSize(2048), ..Limits::default() });
    let long = STACK.to_owned() + &"\n\tat com.shop.Stock.take(Stock.java:12)".repeat(1000);
    world.line("shop", ago(9), &format!(r#"{{"stack":{long:?},"user_id":"ann"}}"#), &[]).await;
    world.event(ago(5), 1, "exception.stacktrace", STACK).await;
    let list = world.reader.list(&last_hour(), &Marks::new()).await.unwrap();
    assert_eq!((list.errors[0].users, list.notes.len()), (2, 1));
    world.event(ago(4), 2, "exception.stacktrace", &long[..32_768]).await;
    let notes = world.reader.list(&last_hour(), &Marks::new()).await.unwrap().notes;
    assert!(notes[0].contains("spans of shop were cut at 32768 bytes"), "{notes:?}");
}

/// A store whose rows before the last hour cannot be read.
struct RecentOnly(Arc<dyn Select>);

impl Select for RecentOnly {
    fn select(&self, selection: model::Selection) -> model::RunStream {
        if selection.range.start_ns >= ago(60) {
            return self.0.select(selection);
        }
        Box::pin(futures_util::stream::iter([Err(Error::new(ErrorKind::Unavailable, "the bucket is down"))]))
    }

    fn streams(&self, query: model::StreamQuery) -> BoxFuture<'_, Result<Vec<model::StreamStats>>> {
        self.0.streams(query)
    }
}

#[tokio::test]
async fn a_failed_look_back_keeps_the_list_and_postpones_the_alert() {
    let mut world = World::new();
    let mut watch = Watch::default();
    let none = Marks::new();
    world.line("shop", ago(100), "fine", &[("detected_level", "info")]).await;
    world.line("shop", ago(5), "fresh", &[]).await;
    let healthy = world.reader.stores.clone();
    world.reader.stores = healthy.clone().map(|store| Arc::new(RecentOnly(store)) as Arc<dyn Select>);
    let list = world.reader.list(&last_hour(), &none).await.unwrap();
    assert!(!list.errors[0].is_new && list.notes[0].contains("the bucket is down"), "{list:?}");
    assert!(world.reader.news(&mut watch, &none, NOW_NS).await.is_err());
    world.reader.stores = healthy;
    assert_eq!(world.news(&mut watch, &none, NOW_NS).await, ["new fresh"]);
}

#[tokio::test]
async fn marks_follow_a_bucket_that_goes_back_to_an_older_version() {
    let bucket = bucket::Bucket::memory();
    let tenant = Tenant::single();
    let open = || {
        MarkStore::new(
            Documents::open(&bucket, StateKind::Marks),
            quota::Quotas::default(),
            Clock::manual(NOW_NS),
        )
    };
    let store = open();
    for id in ["a", "b"] {
        store.set(&tenant, Subject::Finding, id, MarkState::Expected, "").await.unwrap();
    }
    for object in bucket.list("marks").await.unwrap() {
        bucket.delete(&object.name).await.unwrap();
    }
    open().set(&tenant, Subject::Finding, "c", MarkState::Expected, "").await.unwrap();
    assert_eq!(
        store.list(&tenant, Subject::Finding).await.unwrap(),
        marked("c", MarkState::Expected, NOW_NS)
    );
}

#[tokio::test]
async fn floods_hide_no_rare_error_and_are_named() {
    let world = World::new();
    let flood: Vec<_> = (0..21_000).map(|at| (ago(10) + at, format!("order {at} failed"))).collect();
    world.lines("shop", &flood, &[]).await;
    world.line("shop", ago(50), "rare", &[]).await;
    let word = |at: i64| at.to_string().bytes().map(|digit| char::from(digit + 49)).collect::<String>();
    let distinct: Vec<_> = (0..600).map(|at| (ago(5) + at, word(at))).collect();
    world.lines("noisy", &distinct, &[]).await;
    let list = world.reader.list(&last_hour(), &Marks::new()).await.unwrap();
    assert_eq!((list.errors.len(), &*list.errors[0].service), (500, "shop"));
    assert!(
        list.notes[0].contains("lower bounds") && list.notes[0].contains("for noisy:"),
        "{:?}",
        list.notes
    );
    let shop = world.counts(&Request { service: "shop".into(), ..last_hour() }).await;
    assert_eq!(shop.iter().map(|(_, count)| *count).collect::<Vec<_>>(), [21_000, 1]);
}

#[tokio::test]
async fn filters_find_errors_beyond_the_limits_of_the_list() {
    let world = World::new();
    let word = |at: i64| at.to_string().bytes().map(|digit| char::from(digit + 49)).collect::<String>();
    let lines: Vec<_> = (0..1000).map(|at| (ago(5) + at, word(at / 2))).collect();
    world.lines("noisy", &lines, &[]).await;
    world.line("noisy", ago(6), "needle", &[]).await;
    assert_eq!(
        world.counts(&Request { search: "needle".into(), ..last_hour() }).await,
        [("needle".into(), 1)]
    );

    world.line("shop", ago(7), "rare", &[]).await;
    let id = exceptions::Exception::of_log("b", []).group_id("noisy");
    let list = world.reader.list(&last_hour(), &marked(&id, MarkState::Ignored, 0)).await.unwrap();
    assert!(list.errors.len() == 500 && list.errors.iter().any(|group| group.message == "rare"));
}

/// A store whose rows have all arrived just now.
struct AllLate(Arc<dyn Select>);

impl Select for AllLate {
    fn select(&self, selection: model::Selection) -> model::RunStream {
        self.0.select(selection)
    }

    fn streams(&self, query: model::StreamQuery) -> BoxFuture<'_, Result<Vec<model::StreamStats>>> {
        self.0.streams(model::StreamQuery { arrived_within_ns: None, ..query })
    }
}

#[tokio::test]
async fn an_error_is_new_for_fifteen_minutes_after_its_late_arrival() {
    let mut world = World::new();
    let mut watch = Watch::default();
    let none = Marks::new();
    world.line("shop", ago(2000), "daily", &[]).await;
    world.line("shop", ago(100), "fine", &[("detected_level", "info")]).await;
    assert_eq!(world.news(&mut watch, &none, ago(1)).await, [""; 0]);
    for (minutes, line) in [(60, "daily"), (60, "once"), (60, "lasting"), (1, "lasting")] {
        world.line("shop", ago(minutes), line, &[]).await;
    }
    let prompt = world.reader.stores.logs.clone();
    world.reader.stores.logs = Arc::new(AllLate(prompt.clone()));
    let mut news = world.news(&mut watch, &none, ago(0)).await;
    assert_eq!(world.news(&mut Watch::default(), &none, ago(0)).await, news, "after a restart");
    world.reader.stores.logs = prompt;
    assert_eq!(world.news(&mut watch, &none, ago(-14)).await, news);
    assert_eq!(world.news(&mut watch, &none, ago(-16)).await, [""; 0]);
    news.sort();
    assert_eq!(news, ["new lasting", "new once"]);
}

#[tokio::test]
async fn news_are_new_or_returned_errors() {
    let world = World::new();
    let mut watch = Watch::default();
    let none = Marks::new();
    world.line("shop", ago(2000), "daily", &[]).await;
    world.line("shop", ago(100), "fine", &[("detected_level", "info")]).await;
    for (service, line) in [("shop", "daily"), ("shop", "fresh"), ("just-installed", "first")] {
        world.line(service, ago(5), line, &[]).await;
    }
    assert_eq!(world.news(&mut watch, &none, ago(4)).await, ["new fresh"]);
    assert_eq!(world.news(&mut watch, &none, ago(3)).await, ["new fresh"]);
    assert_eq!(world.news(&mut Watch::default(), &none, ago(3)).await, ["new fresh"], "after a restart");
    let id = exceptions::Exception::of_log("fresh", []).group_id("shop");
    let resolved = marked(&id, MarkState::Resolved, ago(3));
    let ignored = marked(&id, MarkState::Ignored, ago(3));
    assert_eq!(world.news(&mut watch, &resolved, ago(2)).await, [""; 0]);
    let first_state = async |marks| {
        world
            .reader
            .list(&last_hour(), marks)
            .await
            .unwrap()
            .errors
            .iter()
            .find(|group| group.aliases.contains(&id))
            .unwrap()
            .state
    };
    assert_eq!(first_state(&resolved).await, State::Resolved);
    world.line("shop", ago(1), "fresh", &[]).await;
    assert_eq!(
        (first_state(&resolved).await, first_state(&ignored).await),
        (State::Regressed, State::Ignored)
    );
    assert_eq!(world.news(&mut watch, &resolved, ago(0)).await, ["regressed fresh"]);
    assert_eq!(world.news(&mut Watch::default(), &ignored, ago(0)).await, [""; 0]);
    world.line("shop", ago(-14), "fresh", &[]).await;
    assert_eq!(world.news(&mut watch, &resolved, ago(-13)).await, ["regressed fresh"]);
    assert_eq!(world.news(&mut watch, &resolved, ago(-15)).await, [""; 0]);
    assert_eq!(world.news(&mut Watch::default(), &resolved, ago(-15)).await, [""; 0], "after a restart");
}

#[tokio::test]
async fn marks_are_shared_and_kept_apart() {
    let bucket = bucket::Bucket::memory();
    let tenant = Tenant::single();
    let id = "0123456789abcdef";
    let open = || {
        MarkStore::new(
            Documents::open(&bucket, StateKind::Marks),
            quota::Quotas::default(),
            Clock::manual(NOW_NS),
        )
    };
    let one = open();
    let other = open();
    assert_eq!(other.list(&tenant, Subject::Error).await.unwrap(), Marks::new());
    one.set(&tenant, Subject::Error, id, MarkState::Resolved, "").await.unwrap();
    assert_eq!(other.list(&tenant, Subject::Error).await.unwrap(), marked(id, MarkState::Resolved, NOW_NS));
    assert_eq!(other.list(&tenant, Subject::Finding).await.unwrap(), Marks::new());
    assert_eq!(other.list(&Tenant::new("b").unwrap(), Subject::Error).await.unwrap(), Marks::new());
    assert!(one.set(&tenant, Subject::Error, "x", MarkState::Ignored, "").await.is_err());
    assert!(one.set(&tenant, Subject::Finding, "x", MarkState::Expected, &"x".repeat(1001)).await.is_err());
    for _ in 0..2 {
        other.remove(&tenant, Subject::Error, id).await.unwrap();
    }
    assert_eq!(one.list(&tenant, Subject::Error).await.unwrap(), Marks::new());
}

#[tokio::test]
async fn the_teams_with_marks_are_limited() {
    let bucket = bucket::Bucket::memory();
    let tenant = Tenant::single();
    let documents = Documents::open(&bucket, StateKind::Marks);
    for team in 1..crate::marks::DOCUMENTS_MAX {
        let empty = |_| Ok(tenant_state::Edit::Replace(b"{}".to_vec(), ()));
        documents.update(&format!("{tenant}/findings-{team}"), empty).await.unwrap();
    }
    let store = MarkStore::new(
        Documents::open(&bucket, StateKind::Marks),
        quota::Quotas::default(),
        Clock::manual(NOW_NS),
    );
    for (team, is_accepted) in [(Some("last"), true), (Some("more"), false), (Some("1"), true), (None, true)]
    {
        let store = store.of_team(team.map(str::to_owned));
        let result = store.set(&tenant, Subject::Finding, "slow", MarkState::Expected, "").await;
        assert_eq!(result.is_ok(), is_accepted, "{team:?}: {result:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn followed_marks_have_those_of_twenty_writers_until_the_tenant_is_removed() {
    let bucket = bucket::Bucket::memory();
    let tenant = Tenant::single();
    let quotas = quota::Quotas::default();
    let nodes = [(); 3].map(|()| {
        MarkStore::new(
            Documents::open(&bucket.reconnect(), StateKind::Marks),
            quotas.clone(),
            Clock::manual(NOW_NS),
        )
    });
    nodes.iter().for_each(|node| drop(tokio::spawn(node.clone().follow())));
    let followed_count = async || {
        tokio::time::sleep(std::time::Duration::from_secs(11)).await;
        nodes[2].list_followed(&tenant, Subject::Finding).await.unwrap().len()
    };
    assert_eq!(followed_count().await, 0);
    let ids = Vec::from_iter((0..20).map(|client| (client % 2, client.to_string())));
    let sets =
        ids.iter().map(|(node, id)| nodes[*node].set(&tenant, Subject::Finding, id, MarkState::Expected, ""));
    futures_util::future::try_join_all(sets).await.unwrap();
    assert_eq!(followed_count().await, 20);
    tenant_state::Documents::open(&bucket, tenant_state::StateKind::Pins)
        .empty_all_kinds(&tenant)
        .await
        .unwrap();
    assert_eq!((followed_count().await, quotas.charged_bytes(&tenant, quota::ObjectKind::Mark)), (0, 0));
}
