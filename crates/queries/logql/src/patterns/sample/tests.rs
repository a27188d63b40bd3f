use super::*;
use crate::patterns::tests::block_on;
use crate::patterns::{Pattern, count};
use base::unit::{DAY_NS, HOUR_NS};
use model::{
    BoxFuture, Labels, LabelsRef, Matcher, RowColumns, RowRef, RunStats, RunStream, Signal, StreamQuery,
    Tenant,
};
use std::sync::atomic::{AtomicU64, Ordering};

const WEEK: TimeRange = TimeRange { start_ns: 0, end_ns: 7 * DAY_NS };
const SIZE: SampleSize = SampleSize { lines: 4000, probes: 128 };
const RUN_ROWS: i64 = 100;
const RUN_NS: i64 = HOUR_NS;
const ROW_NS: i64 = RUN_NS / RUN_ROWS;
const PODS: i64 = 20;
const WEEK_ROWS: u64 = (PODS * 7 * DAY_NS / ROW_NS) as u64;

/// A week of lines that are made when they are read. Each pod has a run for each hour, to which the index gives the size of a page.
/// Every fourth pod is a worker, and the others log timeouts on the last day.
#[derive(Default)]
struct Week {
    /// Whether the lines of workers are deleted, but still in the index.
    hides_workers: bool,
    /// Whether the index has a single run for each stream.
    has_long_runs: bool,
    read_rows: AtomicU64,
}

/// The labels of pod 0 are a subset of all others.
fn pods(matchers: &[Matcher]) -> impl Iterator<Item = (i64, Arc<Stream>)> {
    let labels = |pod: i64| match pod {
        0 => Labels::from_pairs([("app", "a")]),
        _ => Labels::from_pairs([("app", "a"), ("pod", pod.to_string().as_str())]),
    };
    let all = (0..PODS).map(move |pod| (pod, Arc::new(Stream::new(labels(pod)))));
    all.filter(|(_, stream)| matchers.iter().all(|matcher| matcher.matches_labels(stream.labels.as_ref())))
}

impl Select for Week {
    fn select(&self, selection: Selection) -> RunStream {
        let visible = pods(&selection.matchers).filter(|(pod, _)| !self.hides_workers || pod % 4 != 0);
        let run = |(pod, stream): (i64, Arc<Stream>)| {
            let first_ns = (selection.range.start_ns + ROW_NS - 1) / ROW_NS * ROW_NS;
            let times_ns = (first_ns..selection.range.end_ns).step_by(ROW_NS as usize);
            let rows = RowColumns::from_rows(times_ns.map(|ts_ns| {
                let body: &[u8] = match (pod % 4, ts_ns >= 6 * DAY_NS && ts_ns / ROW_NS % 2 == 0) {
                    (0, _) => b"job done",
                    (_, true) => b"timeout",
                    (_, false) => b"request was served",
                };
                RowRef { ts_ns, body, metadata: LabelsRef::EMPTY }
            }));
            self.read_rows.fetch_add(rows.len() as u64, Ordering::Relaxed);
            Ok(Run { stream, rows: rows.into(), new_streams: 1, bound_ns: first_ns })
        };
        Box::pin(futures_util::stream::iter(visible.map(run).collect::<Vec<_>>()))
    }

    fn streams(&self, query: StreamQuery) -> BoxFuture<'_, Result<Vec<StreamStats>>> {
        let hours = if self.has_long_runs { 7 * 24 } else { 1 };
        let run = |at: i64| RunStats {
            min_ns: at * hours * RUN_NS,
            max_ns: (at + 1) * hours * RUN_NS - ROW_NS,
            rows: (hours * RUN_ROWS) as u64,
            bytes: (hours as u64) << 21,
        };
        let stats = |(_, stream)| StreamStats { stream, runs: (0..7 * 24 / hours).map(run).collect() };
        Box::pin(std::future::ready(Ok(pods(&query.matchers).map(stats).collect())))
    }
}

/// The patterns of the week by hour.
fn patterns(week: &Week) -> Vec<Pattern> {
    let pool = Pool::new(1).unwrap();
    let memory = ByteBudget::new("test's", 4 << 20);
    let all = Selection::new(Tenant::single(), Signal::Line, WEEK, memory.clone());
    let sample = block_on(sample((week, &pool, &memory), vec![all], WEEK, SIZE)).unwrap();
    assert!(!sample.is_complete && sample.lines.len() <= SIZE.lines);
    let read_rows = week.read_rows.load(Ordering::Relaxed);
    assert!(read_rows <= SIZE.probes as u64 * (2 * RUN_ROWS as u64 + 1), "{read_rows} rows were read");
    count(&sample.lines, HOUR_NS).unwrap()
}

#[track_caller]
fn assert_near(lines: u64, expected: u64, percent: u64) {
    assert!(lines.abs_diff(expected) <= expected * percent / 100, "{lines} instead of {expected}");
}

#[test]
fn probes_estimate_the_lines_of_all_streams_and_times() {
    let patterns = patterns(&Week::default());
    let texts: Vec<&str> = patterns.iter().map(|pattern| pattern.text.as_str()).collect();
    assert_eq!(texts, ["request was served", "job done", "timeout"]);
    assert_near(patterns.iter().map(Pattern::lines).sum(), WEEK_ROWS, 1);
    assert_near(patterns[1].lines(), WEEK_ROWS / 4, 10);
    assert_near(patterns[2].lines(), WEEK_ROWS * 3 / 4 / 7 / 2, 20);
    assert!(patterns[2].samples[0].0.abs_diff(6 * DAY_NS) <= 6 * HOUR_NS as u64, "{:?}", patterns[2]);
    let mut hours = [0; 7 * 24];
    for (ts_ns, lines) in patterns.iter().flat_map(|pattern| &pattern.samples) {
        hours[(ts_ns / HOUR_NS) as usize] += lines;
    }
    hours.into_iter().for_each(|lines| assert_near(lines, WEEK_ROWS / (7 * 24), 40));
}

#[test]
fn deleted_lines_do_not_count_for_other_patterns() {
    let patterns = patterns(&Week { hides_workers: true, ..Week::default() });
    assert_eq!(patterns.len(), 2);
    assert_near(patterns.iter().map(Pattern::lines).sum(), WEEK_ROWS * 3 / 4, 10);
}

#[test]
fn long_runs_are_read_in_part() {
    let patterns = patterns(&Week { has_long_runs: true, ..Week::default() });
    assert_near(patterns.iter().map(Pattern::lines).sum(), WEEK_ROWS, 2);
    assert_near(patterns[1].lines(), WEEK_ROWS / 4, 20);
}
