//! Compares answers from slices and the cache with those of one read of the whole range.

use crate::tests::{NOW_NS, STACK, World, trace};
use crate::*;
use base::unit::{ByteSize, DAY_NS, HOUR_NS, MINUTE_NS};
use futures_util::StreamExt as _;
use model::{RunStream, Selection, StreamQuery, StreamStats};
use parking_lot::Mutex;
use serde_json::{Value, json};
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::time::Duration;

/// The state of the stores that a test sets, and the reads that it observes.
#[derive(Default)]
struct Storage {
    dependencies: Mutex<Vec<Dependency>>,
    /// The ranges of the selections of spans, of which a slice has one.
    reads: Mutex<Vec<TimeRange>>,
    delay: Mutex<Duration>,
    lacks_data: AtomicBool,
}

impl ListDependencies for Arc<Storage> {
    fn list(&self, _: StreamQuery) -> BoxFuture<'_, Result<Vec<Dependency>>> {
        Box::pin(std::future::ready(Ok(self.dependencies.lock().clone())))
    }
}

struct WatchedSpans(Arc<dyn Select>, Arc<Storage>);

impl Select for WatchedSpans {
    fn select(&self, selection: Selection) -> RunStream {
        self.1.reads.lock().push(selection.range);
        let delay = *self.1.delay.lock();
        let runs = self.0.select(selection);
        let delayed = async move {
            tokio::time::sleep(delay).await;
            runs
        };
        Box::pin(futures_util::stream::once(delayed).flatten())
    }

    fn streams(&self, query: StreamQuery) -> BoxFuture<'_, Result<Vec<StreamStats>>> {
        self.0.streams(query)
    }
}

struct Company {
    world: World,
    cached: Reader,
    storage: Arc<Storage>,
    memory: ByteBudget,
    random: u64,
}

/// The last `hours`, which begin in the middle of an hour.
fn last(hours: i64) -> Request {
    Request::new(TimeRange::new(NOW_NS - hours * HOUR_NS - 30 * MINUTE_NS, NOW_NS - 30 * MINUTE_NS))
}

/// Sorted by id, and with the sum of each histogram, whose steps may differ.
fn comparable(groups: Vec<Group>) -> Vec<Value> {
    let value = |mut group: Group| {
        let sum: u32 = std::mem::take(&mut group.histogram.values).iter().sum();
        (group.histogram.start_ms, group.histogram.step_ms) = (0, sum.into());
        (group.id.clone(), json!(group))
    };
    groups.into_iter().map(value).collect::<std::collections::BTreeMap<_, _>>().into_values().collect()
}

impl Company {
    /// Five days with a gigabyte in each hour, and with errors around the ends of the hours.
    async fn new(cache_bytes: u64) -> Self {
        let world = World::new();
        let storage = Arc::<Storage>::default();
        let memory = ByteBudget::new("test", cache_bytes);
        let cache = Arc::new(SummaryCache::new(Box::new(storage.clone()), memory.clone()));
        let mut cached = world.reader.clone();
        let own = storage.clone();
        cached.stores.traces = Arc::new(WatchedSpans(cached.stores.traces.clone(), storage.clone()));
        let is_complete = Arc::new(move || !own.lacks_data.load(Relaxed));
        cached.cache = Some(CacheAccess { cache, view: "all".into(), is_complete });
        let mut company = Self { world, cached, storage, memory, random: 1 };
        for hour in 1..=120 {
            let start_ns = NOW_NS - hour * HOUR_NS;
            company.depend_on(start_ns, start_ns + HOUR_NS - 1);
            company.add_error(start_ns).await;
            let offset_ns = company.below(3500) * SECOND_NS + 50 * SECOND_NS;
            company.add_error(start_ns + offset_ns).await;
        }
        company
    }

    fn below(&mut self, end: u64) -> i64 {
        self.random = model::stream::fingerprint(&self.random.to_le_bytes());
        (self.random % end) as i64
    }

    fn depend_on(&mut self, min_ns: i64, max_ns: i64) {
        let id = Some(self.below(1 << 62) as u64);
        self.storage.dependencies.lock().push(Dependency { id, min_ns, max_ns, bytes: 1 << 30 });
    }

    /// An error within half a second of `ts_ns`. Its line and its event may lie on different sides of it.
    async fn add_error(&mut self, ts_ns: i64) {
        let [line_ns, event_ns] = [0; 2].map(|_| ts_ns + (self.below(900) - 450) * MS_NS);
        let id = ts_ns as u128;
        let version = ((NOW_NS - ts_ns) / DAY_NS).to_string();
        let user = format!("user{}", self.below(20));
        let trace_id = trace(id);
        let metadata = [("trace_id", &*trace_id), ("service_version", &*version), ("user_id", &*user)];
        let (service, line, has_event) = match self.below(5) {
            0 => ("shop", STACK, true),
            1 => ("shop", "failed: no stock", true),
            2 => ("shop", STACK, false),
            3 => ("mail", "the mailbox is full", false),
            _ => ("mail", "the server refused", false),
        };
        self.world.line(service, line_ns, line, &metadata).await;
        if has_event {
            self.world.event(event_ns, id, "exception.stacktrace", STACK).await;
        }
    }

    /// Checks the answer, and returns the number of slices that were read for it.
    async fn compare(&self, request: &Request, marks: &Marks) -> usize {
        self.storage.reads.lock().clear();
        let list = self.cached.list(request, marks).await.unwrap();
        let expected = self.world.reader.list(request, marks).await.unwrap();
        assert_eq!((&list.notes, list.covered_since_ms), (&expected.notes, None), "{request:?}");
        assert!(!expected.errors.is_empty());
        assert_eq!(comparable(list.errors), comparable(expected.errors), "{request:?}");
        self.storage.reads.lock().iter().filter(|read| read.end_ns > request.range.start_ns).count()
    }
}

#[tokio::test]
async fn slices_give_the_answer_of_one_read_and_are_read_once() {
    let company = Company::new(u64::MAX).await;
    let none = Marks::new();
    for (hours, first_reads) in [(12, 13), (48, 38), (96, 50)] {
        assert_eq!(company.compare(&last(hours), &none).await, first_reads);
        assert_eq!(company.compare(&last(hours), &none).await, 2, "only the ends of the range are read");
    }
    assert_eq!(company.compare(&Request { service: "mail".into(), ..last(96) }, &none).await, 2);
    assert_eq!(company.compare(&Request { search: "USER7".into(), ..last(96) }, &none).await, 97);
    for group in company.cached.list(&last(96), &none).await.unwrap().errors {
        for time_ms in [group.last_seen_ms - 1, group.last_seen_ms] {
            let mark = Mark { state: MarkState::Resolved, time_ms, comment: String::new() };
            company.compare(&last(96), &[(group.id.clone(), mark)].into()).await;
        }
        let request = Request { service: group.service, ..last(96) };
        let detail = company.cached.detail(&group.id, &request, &none).await.unwrap();
        let expected = company.world.reader.detail(&group.id, &request, &none).await.unwrap();
        let examples = |one: Detail| json!([one.stack_trace, one.versions, one.occurrences, one.notes]);
        assert_eq!(examples(detail), examples(expected));
    }
}

#[tokio::test]
async fn cached_slices_serve_merges_and_former_ids() {
    let company = Company::new(u64::MAX).await;
    let mut marks = Marks::new();
    let request = Request { service: "mail".into(), ..last(12) };
    let groups = company.cached.list(&request, &marks).await.unwrap().errors;
    let [target, member] = [0, 1].map(|at| crate::id::parse_id(&groups[at].id).unwrap());
    crate::merges::merge(&mut marks, target, &[member], 0).unwrap();
    assert_eq!(company.compare(&request, &marks).await, 2);
    let former_id = &groups[1].aliases.former[0].everywhere;
    let detail = company.cached.detail(former_id, &request, &marks).await.unwrap();
    assert_eq!(detail.occurrences.len() as u64, groups[0].count + groups[1].count);
}

#[tokio::test]
async fn cached_slices_stay_right_when_a_namesake_appears() {
    let company = Company::new(u64::MAX).await;
    let none = Marks::new();
    company.compare(&last(12), &none).await;
    let labels = [("service_name", "shop"), ("env", "test")];
    company.world.line_of(&labels, NOW_NS - 40 * MINUTE_NS, STACK, "").await;
    company.world.event(NOW_NS - 41 * MINUTE_NS, 1, "exception.stacktrace", STACK).await;
    assert_eq!(company.compare(&last(12), &none).await, 2);
    let request = Request { service: "shop".into(), ..last(12) };
    let mut names = Vec::new();
    for group in company.cached.list(&request, &none).await.unwrap().errors {
        let detail = company.cached.detail(&group.id, &request, &none).await.unwrap();
        assert_eq!(detail.occurrences.len() as u64, group.count.min(20), "{group:?}");
        names.push(group.display_name);
    }
    names.sort();
    assert_eq!(names, ["shop", "shop (prod)", "shop (test)"]);
}

#[tokio::test]
async fn histograms_have_each_occurrence_in_its_step() {
    let company = Company::new(u64::MAX).await;
    let none = Marks::new();
    for hours in [12, 96] {
        let request = Request { search: "mailbox".into(), ..last(hours) };
        let histogram = company.cached.list(&request, &none).await.unwrap().errors.remove(0).histogram;
        assert!(histogram.values.len() <= 60);
        for (step, count) in (0..).zip(histogram.values) {
            let [start_ns, end_ns] = [step, step + 1].map(|step| {
                ((histogram.start_ms + step * histogram.step_ms) * MS_NS)
                    .clamp(request.range.start_ns, request.range.end_ns)
            });
            let own = Request { range: TimeRange::new(start_ns, end_ns), ..request.clone() };
            let errors = company.world.reader.list(&own, &none).await.unwrap().errors;
            assert_eq!(u64::from(count), errors.first().map_or(0, |group| group.count));
        }
    }
}

#[tokio::test]
async fn only_complete_slices_of_the_same_revision_and_view_are_reused() {
    let mut company = Company::new(u64::MAX).await;
    let none = Marks::new();
    let request = last(96);
    company.storage.lacks_data.store(true, Relaxed);
    company.compare(&request, &none).await;
    company.storage.lacks_data.store(false, Relaxed);
    assert_eq!(company.compare(&request, &none).await, 97);

    let late_ns = NOW_NS - 50 * HOUR_NS + 10 * MINUTE_NS;
    company.world.line("mail", late_ns, "late", &[]).await;
    company.storage.dependencies.lock().push(Dependency {
        id: None,
        min_ns: late_ns,
        max_ns: late_ns,
        bytes: 4,
    });
    for _ in 0..2 {
        assert_eq!(company.compare(&request, &none).await, 3, "the line is in a head");
    }
    company.storage.dependencies.lock().pop();
    company.depend_on(late_ns, late_ns);
    assert_eq!(company.compare(&request, &none).await, 3, "the line is in a block");
    assert_eq!(company.compare(&request, &none).await, 2);

    company.cached.cache.as_mut().unwrap().view = "team".into();
    assert_eq!(company.compare(&request, &none).await, 97);
}

#[tokio::test]
async fn a_full_cache_drops_entries() {
    let company = Company::new(100_000).await;
    let none = Marks::new();
    company.compare(&last(96), &none).await;
    assert!((50_000..=100_000).contains(&company.memory.used_bytes()));
    assert!(company.compare(&last(96), &none).await > 2);
}

#[tokio::test(start_paused = true)]
async fn each_request_gets_further_and_says_how_far() {
    let company = Company::new(u64::MAX).await;
    let none = Marks::new();
    let request = last(96);
    *company.storage.delay.lock() = Duration::from_secs(1);
    let mut reached_ms = i64::MAX;
    let mut requests = 0;
    loop {
        let list = company.cached.list(&request, &none).await.unwrap();
        let Some(since_ms) = list.covered_since_ms else { break };
        assert!(since_ms < reached_ms && list.notes[0].contains(&rfc3339(since_ms * MS_NS)), "{list:?}");
        assert!(list.errors.iter().all(|group| !group.is_new));
        let covered = Request::new(TimeRange::new(since_ms * MS_NS, request.range.end_ns));
        let of_mail = |list: ErrorList| -> u64 {
            list.errors.iter().filter(|group| group.service == "mail").map(|group| group.count).sum()
        };
        assert_eq!(of_mail(list), of_mail(company.world.reader.list(&covered, &none).await.unwrap()));
        (reached_ms, requests) = (since_ms, requests + 1);
    }
    assert_eq!(requests, 6);
    *company.storage.delay.lock() = Duration::ZERO;
    company.compare(&request, &none).await;

    // A slice that would take the request beyond its timeout is given up.
    *company.storage.delay.lock() = Duration::from_secs(25);
    let list = company.cached.list(&Request { search: "mail".into(), ..request }, &none).await.unwrap();
    assert_eq!(list.covered_since_ms, Some((NOW_NS - HOUR_NS) / MS_NS));
}

#[tokio::test]
async fn spans_end_at_a_whole_slice_within_the_limit_on_searches() {
    let mut company = Company::new(u64::MAX).await;
    company.cached.limits =
        Arc::new(Limits { max_search_duration: Period(10 * HOUR_NS), ..Limits::default() });
    let list = company.cached.list(&last(96), &Marks::new()).await.unwrap();
    assert!(list.notes[0].starts_with("Spans before 2027-01-14T22:00:00Z were not read"), "{:?}", list.notes);
    let oldest_ns = company.storage.reads.lock().iter().map(|read| read.start_ns).min();
    assert_eq!(oldest_ns, Some(NOW_NS - 10 * HOUR_NS - MINUTE_NS));
}

#[tokio::test]
async fn many_users_are_estimated_and_a_scan_over_its_limit_is_named() {
    let mut company = Company::new(u64::MAX).await;
    let line =
        |user: i64| (NOW_NS - 5 * HOUR_NS + user * SECOND_NS, format!("locked out user_id=u{}", user % 4000));
    company.world.lines("login", &Vec::from_iter((0..9000).map(line)), &[]).await;
    let request = Request { service: "login".into(), ..last(12) };
    let list = company.cached.list(&request, &Marks::new()).await.unwrap();
    assert!(list.errors[0].count == 9000 && list.errors[0].users.abs_diff(4000) < 600, "{list:?}");
    assert_eq!(list.notes[0], "Large numbers of users are estimates.");

    company.cached.limits = Arc::new(Limits { max_querier_bytes_read: ByteSize(1000), ..Limits::default() });
    let request = Request { search: "locked".into(), ..request };
    for _ in 0..2 {
        let notes = company.cached.list(&request, &Marks::new()).await.unwrap().notes;
        assert!(notes[0].contains("max_querier_bytes_read"), "{notes:?}");
    }
}

#[tokio::test]
async fn an_exception_at_the_end_of_a_long_span_keeps_its_examples() {
    let company = Company::new(u64::MAX).await;
    let none = Marks::new();
    let start_ns = NOW_NS - 5 * HOUR_NS + MINUTE_NS;
    company
        .world
        .event_in_span((start_ns, start_ns + 2 * HOUR_NS), 1, "exception.message", "the job gave up")
        .await;
    let errors = company.cached.list(&last(12), &none).await.unwrap().errors;
    let group = errors.iter().find(|group| group.message == "the job gave up").unwrap();
    assert_eq!(company.cached.detail(&group.id, &last(12), &none).await.unwrap().occurrences.len(), 1);
}

#[tokio::test(start_paused = true)]
async fn a_service_with_endless_errors_leaves_room_for_the_older_ones_of_others() {
    let company = Company::new(u64::MAX).await;
    let word = |number: i64| {
        format!("{number:05}").bytes().map(|digit| char::from(digit - b'0' + b'k')).collect::<String>()
    };
    let line =
        |number: i64| (NOW_NS - HOUR_NS - number * 7200 * MS_NS, format!("cannot find {}", word(number)));
    company.world.lines("noisy", &Vec::from_iter((0..21_000).map(line)), &[]).await;
    company.world.line("pay", NOW_NS - 46 * HOUR_NS, "the card was declined", &[]).await;
    let request = Request { search: "declined".into(), ..last(48) };
    let list = company.cached.list(&request, &Marks::new()).await.unwrap();
    assert_eq!(Vec::from_iter(list.errors.iter().map(|group| &*group.service)), ["pay"]);
}

#[tokio::test(start_paused = true)]
async fn a_request_that_can_cache_nothing_promises_no_progress() {
    let company = Company::new(u64::MAX).await;
    company.storage.lacks_data.store(true, Relaxed);
    *company.storage.delay.lock() = Duration::from_secs(5);
    let notes = company.cached.list(&last(48), &Marks::new()).await.unwrap().notes;
    assert!(notes[0].ends_with("Choose a shorter range."), "{notes:?}");
}

#[tokio::test]
async fn the_event_of_a_long_span_and_its_line_in_a_later_slice_count_once() {
    let mut company = Company::new(u64::MAX).await;
    let count = async |reader: &Reader| -> u64 {
        reader.list(&last(12), &Marks::new()).await.unwrap().errors.iter().map(|one| one.count).sum()
    };
    let border_ns = NOW_NS - 6 * HOUR_NS;
    let mut expected = count(&company.cached).await;
    for (id, seconds, line) in [(1, 30, "failed: no stock"), (2, 300, STACK), (3, 9000, "failed: no stock")] {
        let start_ns = border_ns - 10 * MINUTE_NS;
        let event_ns = border_ns + seconds * SECOND_NS;
        company.world.event_in_span((start_ns, event_ns), id, "exception.stacktrace", STACK).await;
        company.depend_on(start_ns, start_ns);
        expected += 1;
        assert_eq!(count(&company.cached).await, expected);
        company.world.line("shop", event_ns, line, &[("trace_id", &trace(id))]).await;
        company.depend_on(event_ns, event_ns);
        assert_eq!(count(&company.cached).await, expected, "{seconds} s after the border");
    }
}
