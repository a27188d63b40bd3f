use super::*;
use model::Labels;
use proptest::prelude::*;

fn query() -> RecentQuery {
    let text = Needle::text(b"with \xff bytes");
    let regex = Needle::Regex(Arc::new(GoRegex::new("time.?out").unwrap()));
    let mut record = RecordFilter::of_words(&["00f067aa0ba902b7"], true).unwrap();
    record.add_field(&model::filter::FieldTerm { name: "status", value: "500", is_prefix: false }).unwrap();
    RecentQuery {
        tenant: Tenant::new("t1").unwrap(),
        signal: Signal::Span,
        range: TimeRange::new(i64::MIN, i64::MAX),
        matchers: vec![Matcher::new("app", MatchOp::NotRegex, "a|b").unwrap()],
        predicates: vec![
            Predicate::Line(LineFilter { negated: true, any: vec![text, regex] }),
            Predicate::Metadata(Matcher::new("level", MatchOp::Equal, "error").unwrap()),
            Predicate::Record(Arc::new(record)),
            Predicate::Key([7; 16]),
            Predicate::Times(TimeSet::new(vec![3, -1])),
        ],
        direction: Direction::Forward,
        row_limit: Some(10),
        hashes_bodies: true,
        bytes_enough: u64::MAX,
        from: Some(RecentPosition { ts_ns: -5, fingerprint: u64::MAX }),
        source: RecentSource::Copies(vec!["ab".into()]),
    }
}

#[test]
fn questions_are_read_as_written() {
    let own = RecentQuery { source: RecentSource::Own, from: None, row_limit: None, ..query() };
    for query in [query(), own] {
        // Compared as text, because compiled expressions are equal by their text only.
        let read = decode_query(&encode_query(&query).unwrap()).unwrap();
        assert_eq!(encode_query(&read).unwrap(), encode_query(&query).unwrap());
        assert_eq!((read.range, read.from, read.source), (query.range, query.from, query.source));
    }
}

#[test]
fn answers_are_read_as_written() {
    let logs = RecentLogs {
        own: Some("ab".into()),
        copied: vec!["cd".into()],
        copies_log: Some("ef".into()),
        catalogue_entry: 7,
    };
    let run = |min_ns, max_ns| RunStats { min_ns, max_ns, rows: 3, bytes: u64::MAX };
    let runs = vec![run(i64::MIN, i64::MAX), run(5, 5)];
    let stream = Arc::new(Stream::new(Labels::from_pairs([("app", "a")])));
    let streams = RecentStreams { logs: logs.clone(), streams: vec![(stream.clone(), runs.clone())] };
    let bytes = encode_streams(&streams, Tenant::single(), Signal::Line).unwrap();
    let read = decode_streams(bytes.clone()).unwrap();
    assert_eq!((read.logs, read.streams), (logs.clone(), vec![(stream, runs)]));
    let rows = decode_rows(bytes).unwrap();
    assert_eq!((rows.logs, rows.rows.row_count(), rows.next), (logs.clone(), 2, None));
    assert_eq!(decode_logs(&encode_logs(std::slice::from_ref(&logs)).unwrap()).unwrap(), [logs]);
}

proptest! {
    #[test]
    fn damaged_messages_do_not_panic(at in 0usize..400, byte in any::<u8>(), end in 0usize..400) {
        let rows = BatchBuilder::new(Tenant::single(), Signal::Line, 7).build();
        let scanned = ScannedRows { rows: 1, bytes: 2, metadata_bytes: 3 };
        let answer = RecentRows { logs: RecentLogs::default(), rows, next: None, scanned };
        let answer = encode_rows(&answer).unwrap();
        prop_assert_eq!(decode_rows(answer.clone()).unwrap().scanned, scanned);
        for message in [encode_query(&query()).unwrap(), answer] {
            let mut bytes = message.to_vec();
            let length = bytes.len();
            bytes[at % length] = byte;
            bytes.truncate(end);
            decode_untrusted(&bytes);
        }
    }
}
