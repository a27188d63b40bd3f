use super::*;
use base::unit::SECOND_NS;
use model::span::{Origin, Span};
use model::stream::fingerprint;
use model::{Labels, SpanColumns, Stream};
use std::sync::Arc;

fn random(seed: u64, below: u64) -> u64 {
    fingerprint(&seed.to_le_bytes()) % below
}

/// Runs of three streams over ten minutes, about newest first. One span in `resent_one_in` has up to three more versions within 16
/// seconds, of which some are other spans with the same id.
fn runs(resent_one_in: u64) -> Vec<SpanRun> {
    let mut streams: [Vec<Span>; 3] = Default::default();
    for number in 0..6000u64 {
        let id = number.to_be_bytes();
        let start_ns = number as i64 * SECOND_NS / 10;
        let versions = if random(number, resent_one_in) == 0 { 2 + number % 3 } else { 1 };
        for version in 0..versions {
            let choice = |salt: u64, below| random(number << 8 | version << 4 | salt, below);
            let span = Span {
                span_id: id,
                trace_id: [u8::from(choice(1, 8) == 0); 16],
                kind: u8::from(choice(2, 8) == 0),
                start_ns: start_ns + choice(3, 9) as i64 * 2 * SECOND_NS,
                ..Span::default()
            };
            streams[(number + u64::from(choice(4, 8) == 0)) as usize % 3].push(span);
        }
    }
    let mut runs = Vec::new();
    for (name, spans) in ["a", "b", "c"].into_iter().zip(&mut streams) {
        spans.sort_by_key(|span| span.start_ns);
        let all = SpanRows::new(SpanColumns::from_spans(&*spans));
        let stream = Arc::new(Stream::new(Labels::from_pairs([("service", name)])));
        let origin = Arc::new(Origin::default());
        runs.extend((0..all.len()).step_by(50).map(|first| SpanRun {
            spans: all.slice(first..first + 50),
            stream: stream.clone(),
            origin: origin.clone(),
        }));
    }
    runs.sort_by_key(|run| std::cmp::Reverse(last_ns(run)));
    runs.chunks_mut(5).step_by(3).for_each(<[SpanRun]>::reverse);
    runs
}

fn last_ns(run: &SpanRun) -> i64 {
    *run.spans.starts_ns().last().unwrap()
}

/// Compares the finder with a table that forgets nothing. After `searched_runs`, no comparisons are left for the next search. Returns
/// the most recent runs that were held, and whether the table has taken over.
fn compare(runs: &[SpanRun], limit_bytes: u64, searched_runs: usize) -> (usize, bool) {
    let mut finder = VersionFinder::new(&ByteBudget::new("query", limit_bytes)).unwrap();
    let mut table = NewerVersions::new(&ByteBudget::unbounded("twin")).unwrap();
    let mut most_runs = 0;
    let mut replaced = 0;
    for (at, run) in runs.iter().enumerate() {
        if let Some(recent) = &mut finder.recent {
            most_runs = most_runs.max(recent.runs.len());
            recent.comparisons_left *= usize::from(at < searched_runs);
        }
        let versions = finder.find(run, 2000);
        assert_eq!(versions.replaced, table.replaced(run), "run {at}");
        let ids: HashSet<SpanId> = run.spans.spans().map(SpanRef::id).collect();
        assert!(versions.may_repeat_ids || ids.len() == run.spans.len(), "run {at}");
        replaced += versions.replaced.len();
        finder.advance(runs[at + 1..].iter().map(last_ns).max().unwrap_or(i64::MIN));
    }
    assert!(replaced > 30, "{replaced}");
    (most_runs, finder.recent.is_none())
}

#[test]
fn few_versions_are_found_without_the_table_while_runs_are_forgotten() {
    let runs = runs(50);
    let (most_runs, has_table) = compare(&runs, 1 << 30, usize::MAX);
    assert!(!has_table && most_runs < runs.len() * 2 / 3, "{most_runs} of {}", runs.len());
}

#[test]
fn the_table_takes_over_when_time_or_memory_is_short() {
    let runs = runs(3);
    for (limit_bytes, searched_runs) in [(1 << 30, 7), (1 << 30, 60), (256 << 10, usize::MAX)] {
        let (most_runs, has_table) = compare(&runs, limit_bytes, searched_runs);
        assert!(has_table && most_runs > 1, "{limit_bytes} {searched_runs}: {most_runs}");
    }
}

#[test]
fn versions_among_too_many_spans_are_reported() {
    for (limit_bytes, is_reported) in [(1 << 30, false), (16 << 10, true)] {
        let mut finder = VersionFinder::new(&ByteBudget::new("query", limit_bytes)).unwrap();
        for run in runs(3) {
            finder.find(&run, 2000);
        }
        assert_eq!(
            finder.uncertainty().is_some_and(|reason| reason.contains("may count twice")),
            is_reported
        );
    }
}
