use super::metadata::{MetadataSet, counted_bytes, only_level, write_canonical};
use super::*;
use crate::RateLimiter;
use model::append::UsedBy;
use model::{Labels, LabelsRef, RejectedStream};
use proptest::prelude::*;
use std::collections::BTreeMap;
use wire::push::{MetadataPair, PushBuilder};

const NOW_NS: i64 = 1_741_640_400_000_000_000;
const HOUR_NS: i64 = 3_600_000_000_000;

fn tenant() -> Tenant {
    Tenant::new("t").unwrap()
}

type Pairs<'a> = &'a [(&'a str, &'a str)];

/// Entries: nanoseconds after [`NOW_NS`], text, metadata.
type Entries<'a> = &'a [(i64, &'a str, Pairs<'a>)];

/// Streams of a push: labels and entries.
type Streams<'a> = &'a [(Pairs<'a>, Entries<'a>)];

fn push(streams: Streams<'static>) -> Push<'static> {
    let mut builder = PushBuilder::default();
    for (labels, entries) in streams {
        for (after_ns, line, metadata) in *entries {
            for (name, value) in *metadata {
                builder.add_metadata(name.as_bytes(), value.as_bytes());
            }
            builder.end_entry(NOW_NS + after_ns, line.as_bytes());
        }
        builder.end_stream(labels.iter().map(|(name, value)| ((*name).into(), (*value).into())).collect());
    }
    builder.build()
}

/// Admits `push` with an empty stream cache.
fn admitted_push(push: &Push<'_>, limits: &Limits) -> AdmittedLines {
    let limits = Arc::new(limits.clone());
    let streams = StreamCache::default();
    admit(
        push,
        AdmissionContext {
            tenant: &tenant(),
            limits: &limits,
            policies: &IngestionPolicies::default(),
            streams: &streams,
            now_ns: NOW_NS,
            is_backfill: false,
        },
    )
}

fn admitted(streams: Streams<'static>, limits: &Limits) -> AdmittedLines {
    admitted_push(&push(streams), limits)
}

/// Stored lines as `labels time text metadata`.
fn stored(admitted: &AdmittedLines) -> Vec<String> {
    let read = Batch::decode(admitted.batch.bytes().clone()).unwrap();
    let lines = read.streams().flat_map(|stream| {
        let labels = stream.labels.to_string();
        let line = move |line: model::RowRef<'_>| {
            let text = String::from_utf8_lossy(line.body).into_owned();
            format!("{labels} {} {text} {}", line.ts_ns - NOW_NS, line.metadata)
        };
        stream.rows().map(line).collect::<Vec<_>>()
    });
    lines.collect()
}

fn response(admitted: &AdmittedLines) -> String {
    admitted
        .rejections
        .response()
        .map_or(String::new(), |(status, text)| format!("{} {text}", status.as_u16()))
}

#[test]
fn service_and_level_are_added() {
    let out = admitted(
        &[
            (
                &[("app", "a"), ("job", "j")],
                &[(0, "level=warn x", &[]), (1, "plain", &[("trace.id", "1"), ("e", "")])],
            ),
            (&[("container", "c"), ("level", "Fatal")], &[(2, "x", &[("severity", "info")])]),
            (&[("service_name", "s")], &[(3, "x", &[("detected_level", "ERR")])]),
            (&[("__pattern__", "p")], &[(4, "x", &[])]),
            (&[], &[(5, "x", &[])]),
            (&[("no", "lines")], &[]),
        ],
        &Limits::default(),
    );
    assert_eq!(
        stored(&out),
        [
            r#"{app="a", job="j", service_name="a"} 0 level=warn x {detected_level="warn"}"#,
            r#"{app="a", job="j", service_name="a"} 1 plain {detected_level="unknown", trace_id="1"}"#,
            r#"{container="c", level="Fatal", service_name="c"} 2 x {detected_level="fatal", severity="info"}"#,
            r#"{service_name="s"} 3 x {detected_level="error"}"#,
            r#"{__pattern__="p"} 4 x {detected_level="unknown"}"#,
            r#"{service_name="unknown_service"} 5 x {detected_level="unknown"}"#,
        ]
    );
    assert_eq!(response(&out), "");
    assert_eq!(out.received, PushTotals { streams: 6, lines: 6, line_bytes: 21, metadata_bytes: 22 });
    assert_eq!(out.bytes, 43);
}

#[test]
fn long_label_values_pass_up_to_the_size_that_can_become_metadata() {
    let passes = |bytes: usize, limits: &Limits| {
        let pushed: wire::push::LabelPairs<'_> =
            [("query".into(), "v".repeat(bytes).into())].into_iter().collect();
        super::labels::StreamLabels::new(&pushed, &[]).check(limits).is_ok()
    };
    assert!(passes(65_536, &Limits::default()));
    assert!(!passes(65_537, &Limits::default()));
    assert!(!passes(2049, &Limits { max_label_value_length: 2048, ..Limits::default() }));
}

#[test]
fn labels_are_checked() {
    let limits = Limits {
        max_label_names_per_series: 2,
        max_label_name_length: 12,
        max_label_value_length: 15,
        enforced_labels: vec!["team".into(), "env".into()],
        ..Limits::default()
    };
    let out = admitted(
        &[
            (&[("a", "1"), ("b", "2"), ("c", "3")], &[(0, "x", &[]), (1, "y", &[])]),
            (&[("app", "sixteen-letters!")], &[(0, "x", &[])]),
            (&[("thirteen_long", "v")], &[(0, "x", &[])]),
            (&[("a", "1"), ("a", "2")], &[(0, "x", &[])]),
            (&[("team", "t")], &[(0, "x", &[])]),
            (&[("env", "e"), ("team", "t")], &[(0, "kept", &[])]),
        ],
        &limits,
    );
    assert_eq!(stored(&out).len(), 1);
    assert_eq!(
        response(&out).split("; 1 errors like: ").collect::<Vec<_>>(),
        [
            "400 1 errors like: entry for stream '{a=\"1\", b=\"2\", c=\"3\", service_name=\"unknown_service\"}' has 3 label \
             names; limit 2",
            "stream '{app=\"sixteen-letters!\", service_name=\"sixteen-letters!\"}' has label value too long: 'sixteen-letters!'",
            "stream '{service_name=\"unknown_service\", thirteen_long=\"v\"}' has label name too long: 'thirteen_long'",
            "stream '{a=\"1\", a=\"2\", service_name=\"unknown_service\"}' has duplicate label name: 'a'",
            "missing required labels 'env' for user 't' for stream '{service_name=\"unknown_service\", team=\"t\"}' (policy: '')",
        ]
    );
    let discarded: Vec<_> =
        out.rejections.discarded().map(|(_, reason, d)| (reason.as_str(), d.lines)).collect();
    assert_eq!(discarded[0], ("max_label_names_per_series", 2));
    let twice = admitted(&[(&[("__pattern__", "p"), ("a", "1"), ("a", "2")], &[(0, "x", &[])])], &limits);
    assert_eq!(
        response(&twice),
        "400 stream '{__pattern__=\"p\", a=\"1\", a=\"2\"}' has duplicate label name: 'a'"
    );
    let bare = Limits { discover_service_name: vec![], ..Limits::default() };
    let out = admitted(&[(&[], &[(0, "x", &[])])], &bare);
    assert_eq!(response(&out), "400 error at least one label pair is required per stream");
}

#[test]
fn invalid_lines_are_rejected_and_valid_ones_admitted() {
    let limits = Limits {
        max_line_size: base::unit::ByteSize(5),
        shorten_long_lines: false,
        reject_old_samples_max_age: base::unit::Period(7 * 24 * HOUR_NS),
        max_structured_metadata_size: base::unit::ByteSize(6),
        max_structured_metadata_entries_count: 2,
        ..Limits::default()
    };
    let out = admitted(
        &[(
            &[("app", "a")],
            &[
                (-8 * 24 * HOUR_NS, "old", &[]),
                (HOUR_NS, "new", &[]),
                (0, "long line", &[]),
                (1, "x", &[("k", "seven77")]),
                (2, "x", &[("a", "1"), ("b", "2"), ("c", "3")]),
                (3, "good", &[("a", "1")]),
                (4, "x", &[("detected_level", "not counted")]),
            ],
        )],
        &limits,
    );
    assert_eq!(stored(&out).len(), 2);
    let stream = "stream '{app=\"a\", service_name=\"a\"}'";
    assert_eq!(
        response(&out).split("; 1 errors like: ").collect::<Vec<_>>(),
        [
            format!(
                "400 1 errors like: entry for {stream} has timestamp too old: 2025-03-02T21:00:00Z, oldest acceptable timestamp is: 2025-03-03T21:00:00Z"
            ),
            format!("entry for {stream} has timestamp too new: 2025-03-10T22:00:00Z"),
            format!(
                "max entry size '5' bytes exceeded for {stream} while adding an entry with length '9' bytes"
            ),
            format!(
                "{stream} has structured metadata too large: '8' bytes, limit: '6' bytes. Please see `limits_config.max_structured_metadata_size` or contact your Loki administrator to increase it"
            ),
            format!(
                "{stream} has too many structured metadata labels: '3', limit: '2'. Please see `limits_config.max_structured_metadata_entries_count` or contact your Loki administrator to increase it"
            ),
        ]
    );
}

#[test]
fn by_default_long_old_and_wide_lines_are_admitted() {
    let mut builder = PushBuilder::default();
    builder.end_entry(NOW_NS, vec![b'x'; 300_000]);
    builder.end_entry(NOW_NS - 1000 * 24 * HOUR_NS, b"old".as_slice());
    builder.end_entry(NOW_NS / 1000, b"in microseconds".as_slice());
    builder.end_stream((10..30).map(|at| (format!("l{at}").into(), "v".into())).collect());
    let out = admitted_push(&builder.build(), &Limits::default());
    let rows: Vec<_> = out.batch.streams().flat_map(|stream| stream.rows()).collect();
    assert_eq!(Vec::from_iter(rows.iter().map(|row| row.body.len())), [256 << 10, 3]);
    assert!(rows[0].body.ends_with(b"x...[truncated]"));
    assert!(response(&out).contains("too old: 1970-01-21"), "{}", response(&out));
}

#[test]
fn values_with_one_name_are_all_kept() {
    let mut builder = PushBuilder::default();
    builder.add_metadata(b"a_b".as_slice(), b"shared".as_slice());
    builder.share_metadata();
    for (name, value) in [("a.b", "x"), ("a-b", "y"), ("a/b", "y"), ("a_b_2", "z"), ("a:b", "shared")] {
        builder.add_metadata(name.as_bytes(), value.as_bytes());
    }
    builder.end_entry(NOW_NS, b"x".as_slice());
    builder.end_stream(vec![("app".into(), "a".into())]);
    let out = admitted_push(&builder.build(), &Limits::default());
    let metadata = r#"{a_b="shared", a_b_2="z", a_b_3="x", a_b_4="y", detected_level="unknown"}"#;
    assert!(stored(&out)[0].ends_with(metadata), "{:?}", stored(&out));
}

#[test]
fn times_before_1970_and_missing_ones_are_always_rejected() {
    let mut builder = PushBuilder::default();
    builder.end_entry(-1, b"x".as_slice());
    builder.end_entry(wire::push::MISSING_TS_NS, b"y".as_slice());
    builder.end_stream(vec![("app".into(), "a".into())]);
    let limits = Limits { reject_old_samples: false, ..Limits::default() };
    let out = admitted_push(&builder.build(), &limits);
    assert!(out.batch.is_empty());
    let text = response(&out);
    assert!(
        text.contains("too old: 1969-12-31T23:59:59Z, oldest acceptable timestamp is: 1970-01-01T00:00:00Z"),
        "{text}"
    );
    assert!(text.contains("too old: 0001-01-01T00:00:00Z"), "{text}");
}

#[test]
fn metadata_may_be_disallowed_or_have_invalid_names() {
    let limits = Limits { allow_structured_metadata: false, ..Limits::default() };
    let out = admitted(&[(&[("app", "a")], &[(0, "level=info", &[]), (1, "x", &[("k", "v")])])], &limits);
    assert_eq!(stored(&out), [r#"{app="a", service_name="a"} 0 level=info {}"#]);
    assert!(
        response(&out).contains("includes structured metadata, but this feature is disallowed. Please see")
    );
    let odd = admitted(&[(&[("app", "a")], &[(0, "x", &[("ü", "v")])])], &Limits::default());
    assert_eq!(stored(&odd), [r#"{app="a", service_name="a"} 0 x {detected_level="unknown", u00fc="v"}"#]);
}

#[test]
fn the_longest_values_are_shortened_until_the_metadata_fits() {
    let mut builder = PushBuilder::default();
    builder.add_metadata(b"shared".as_slice(), vec![b's'; 600]);
    builder.share_metadata();
    for stack_letters in [1, 1000, 2] {
        builder.add_metadata(b"stack".as_slice(), "я".repeat(stack_letters).into_bytes());
        builder.add_metadata(b"id".as_slice(), b"7".as_slice());
        builder.end_entry(NOW_NS, b"x".as_slice());
    }
    builder.end_stream(vec![("app".into(), "a".into())]);
    let limits = Limits { max_structured_metadata_size: base::unit::ByteSize(1000), ..Limits::default() };
    let out = admitted_push(&builder.build(), &limits);
    let rows: Vec<_> = out.batch.streams().flat_map(|stream| stream.rows()).collect();
    let lengths =
        rows.iter().map(|row| ["shared", "stack", "id"].map(|name| row.metadata.get(name).unwrap().len()));
    assert_eq!(Vec::from_iter(lengths), [[600, 2, 1], [493, 492, 1], [600, 4, 1]]);
    assert!(rows[1].metadata.get("stack").unwrap().ends_with("я...[truncated]"));
    assert_eq!(out.truncated_metadata, LineTotals { lines: 1, bytes: 1615 });
}

#[test]
fn lines_are_truncated_and_equal_times_moved_apart() {
    let limits = Limits {
        max_line_size: base::unit::ByteSize(6),
        max_line_size_truncate: true,
        max_line_size_truncate_identifier: "[c]".into(),
        increment_duplicate_timestamp: true,
        discover_log_levels: false,
        ..Limits::default()
    };
    let entries: Entries<'_> = &[
        (0, "123456", &[]),
        (0, "1234567", &[]),
        (0, "c", &[]),
        (1, "d", &[]),
        (0, "d", &[]),
        (0, "d", &[]),
    ];
    let out = admitted(Box::leak(Box::new([(&[("a", "b")] as &[_], entries)])), &limits);
    let texts: Vec<_> = stored(&out).iter().map(|line| line.split("} ").nth(1).unwrap().to_owned()).collect();
    assert_eq!(texts, ["0 123456 {}", "1 123[c] {}", "2 c {}", "1 d {}", "0 d {}", "0 d {}"]);
    assert_eq!(out.truncated, LineTotals { lines: 1, bytes: 1 });
}

#[test]
fn other_errors_hide_that_a_tenant_is_blocked() {
    let limits = Limits { block_ingestion_until: "2099-01-01T00:00:00Z".into(), ..Limits::default() };
    let out = admitted(&[(&[("app", "a")], &[(0, "x", &[])])], &limits);
    assert!(out.batch.is_empty());
    assert_eq!(
        response(&out),
        "260 ingestion blocked for user 't' until '2099-01-01T00:00:00Z' with status code '260'"
    );
    let quiet = Limits { block_ingestion_status_code: 200, ..limits.clone() };
    assert_eq!(response(&admitted(&[(&[("app", "a")], &[(0, "x", &[])])], &quiet)), "");
    let both = admitted(
        &[(&[("app", "a")], &[(0, "x", &[])]), (&[("a", "1"), ("a", "2")], &[(0, "x", &[])])],
        &limits,
    );
    assert!(response(&both).starts_with("400 stream"));
    let over = Limits { block_ingestion_until: "2020-01-01T00:00:00Z".into(), ..Limits::default() };
    assert_eq!(stored(&admitted(&[(&[("app", "a")], &[(0, "x", &[])])], &over)).len(), 1);
}

#[test]
fn rejections_of_the_store_have_lokis_texts() {
    let many: Vec<_> = (0i64..12).map(|n| (n, "text", &[] as &[(&str, &str)])).collect();
    let streams: Streams<'static> = Box::leak(Box::new([
        (&[("app", "a")] as &[_], &[(0i64, "x", &[] as &[(&str, &str)])] as &[_]),
        (&[("app", "b")] as &[_], &*many.leak()),
    ]));
    let batch = admitted(streams, &Limits::default()).batch;
    let policies = limits::IngestionPolicies::default();
    assert!(store_error(&batch, &Ack::default(), &policies).is_none());
    let ack = |stream, reason| Ack { rejected: vec![RejectedStream { stream, reason }] };
    let error =
        store_error(&batch, &ack(0, RejectReason::StreamLimit { limit: 2, used_by: UsedBy::All }), &policies)
            .unwrap();
    assert_eq!(error.kind(), ErrorKind::Rate);
    assert_eq!(
        error.message(),
        "maximum active stream limit exceeded when trying to create stream {app=\"a\", service_name=\"a\"}, reduce the \
         number of active streams (reduce labels or reduce label values), or contact your Loki administrator to see if \
         the limit can be increased, user: 't'"
    );
    let rate = RejectReason::StreamRate { limit_bytes: 1024, requested_bytes: 48 };
    let error = store_error(&batch, &ack(1, rate), &policies).unwrap();
    let lines: Vec<_> = error.message().split('\n').collect();
    assert_eq!(lines.len(), 11);
    assert_eq!(
        lines[1],
        "entry with timestamp 2025-03-10 21:00:00.000000001 +0000 UTC ignored, reason: 'Per stream rate limit exceeded \
         (limit: 1KB/sec) while attempting to ingest for stream '{app=\"b\", service_name=\"b\"}' totaling 4B, consider \
         splitting a stream via additional labels or contact your Loki administrator to see if the limit can be \
         increased',"
    );
    assert_eq!(
        lines[10],
        "user 't', total ignored: 12 out of 12 for stream: {app=\"b\", service_name=\"b\"}"
    );
}

#[test]
fn rate_limits_refill_and_can_change() {
    let limits = Limits { ingestion_rate_mb: 1.0, ingestion_burst_size_mb: 2.0, ..Limits::default() };
    let limiter = RateLimiter::default();
    let mb = 1u64 << 20;
    let take = |limits: &Limits, bytes, after_ns| {
        limiter.try_take(&tenant(), rate_limit(limits), bytes, NOW_NS + after_ns)
    };
    assert!(!take(&limits, 2 * mb + 1, 0), "never more than the burst");
    assert!(take(&limits, 2 * mb, 0));
    assert!(!take(&limits, 1, 0));
    assert!(take(&limits, mb / 2, 500_000_000), "half a second fills half a megabyte");
    assert!(!take(&limits, 1, 400_000_000), "time that goes back fills nothing");
    let more = Limits { ingestion_rate_mb: 4.0, ..limits };
    assert!(take(&more, mb, 750_000_000), "a new rate holds at once");
    assert!(
        limiter.try_take(&Tenant::single(), rate_limit(&more), 2 * mb, NOW_NS),
        "tenants have buckets of their own"
    );
    let push = admitted(&[(&[("app", "a")], &[(0, "x", &[])])], &more);
    assert_eq!(
        rate_limit_error(&tenant(), &Limits { ingestion_rate_mb: 0.001, ..Limits::default() }, &push)
            .message(),
        "ingestion rate limit exceeded for user t (limit: 1048 bytes/sec) while attempting to ingest '1' lines totaling \
         '1' bytes, reduce log volume or contact your Loki administrator to see if the limit can be increased"
    );
}

#[test]
fn rejections_are_grouped_and_bounded() {
    let mut rejections = LineRejections::default();
    for n in 0..500 {
        rejections.add(
            LineRejectReason::LineTooLong,
            LineTotals { lines: 1, bytes: 2 },
            format!("text {}", n % 200),
        );
    }
    let text = rejections.response().unwrap().1;
    assert!(text.starts_with("3 errors like: text 0; ") && text.ends_with("; 200 other errors"), "{text}");
    assert_eq!(
        rejections.discarded().collect::<Vec<_>>(),
        [("", LineRejectReason::LineTooLong, LineTotals { lines: 500, bytes: 1000 })]
    );
}

#[test]
fn a_level_alone_is_written_as_any_metadata() {
    let none = MetadataSet::default();
    let known = ["info", "error", "warn", "debug", "unknown", "trace", "fatal", "critical"];
    for level in known.into_iter().chain(["", "i", "information", "Error", "x"]) {
        let mut written = Vec::new();
        write_canonical(&mut written, &none, &none, Some(level.as_bytes()));
        let found = only_level(level.as_bytes());
        assert_eq!(found, known.contains(&level).then_some(written.as_slice()), "{level}");
    }
}

proptest! {
    /// Canonical metadata equals the labels that a map of the pairs gives.
    #[test]
    fn metadata_becomes_a_label_set(
        own in proptest::collection::vec(("[a-c.]{1,2}|detected_level", ".{0,2}"), 0..5),
        shared in proptest::collection::vec(("[a-c.]{1,2}", ".{0,2}"), 0..4),
        level in proptest::option::of("[a-z]{1,4}"),
    ) {
        let pairs = |pairs: &[(String, String)]| -> Vec<MetadataPair<'static>> {
            pairs.iter().map(|(n, v)| (n.clone().into_bytes().into(), v.clone().into_bytes().into())).collect()
        };
        let mut own_set = MetadataSet::default();
        let mut shared_set = MetadataSet::default();
        own_set.fill(&pairs(&own));
        shared_set.fill(&pairs(&shared));
        let mut want = BTreeMap::new();
        for (name, value) in own.iter().chain(&shared) {
            want.insert(wire::label_name::escape(name.as_bytes()), value.replace('\u{fffd}', " "));
        }
        want.extend(level.iter().map(|level| ("detected_level".to_owned(), level.clone())));
        want.retain(|_, value| !value.is_empty());
        let mut out = Vec::new();
        write_canonical(&mut out, &own_set, &shared_set, level.as_deref().map(str::as_bytes));
        let want = Labels::from_pairs(want.iter().map(|(n, v)| (n.as_str(), v.as_str())));
        prop_assert_eq!(LabelsRef::check(&out).unwrap(), want.as_ref());
        let counted: usize = own.iter().filter(|(n, _)| n != "detected_level").map(|(n, v)| n.len() + v.len()).sum();
        prop_assert_eq!(counted_bytes(&pairs(&own)), counted as u64);
    }

    /// Every push becomes a valid batch, and every line is either in it or rejected.
    #[test]
    fn every_line_is_admitted_or_rejected(
        streams in proptest::collection::vec((
            proptest::collection::vec(("[a-c_]{1,2}|__pattern__", ".{0,3}"), 0..4),
            proptest::collection::vec((any::<i64>(), proptest::collection::vec(any::<u8>(), 0..12), proptest::collection::vec(("[a-c]{1,2}", proptest::collection::vec(any::<u8>(), 0..4)), 0..3)), 0..4),
        ), 0..4),
    ) {
        let mut builder = PushBuilder::default();
        let mut lines = 0;
        for (labels, entries) in &streams {
            for (ts_ns, line, metadata) in entries {
                metadata.iter().for_each(|(n, v)| builder.add_metadata(n.as_bytes(), v.as_slice()));
                builder.end_entry(*ts_ns, line.as_slice());
                lines += 1;
            }
            let mut labels: Vec<_> = labels.iter().map(|(n, v)| (n.as_str().into(), v.as_str().into())).collect();
            labels.sort();
            builder.end_stream(labels);
        }
        let limits = Limits { max_line_size: base::unit::ByteSize(8), reject_old_samples: false, ..Limits::default() };
        let out = admitted_push(&builder.build(), &limits);
        let read = Batch::decode(out.batch.bytes().clone()).unwrap();
        let rejected: u64 = out.rejections.discarded().map(|(.., discarded)| discarded.lines).sum();
        prop_assert_eq!(read.row_count() + rejected, lines);
    }
}
