use super::*;
use limits::StreamRetention;
use model::{Signal, Tenant};

/// A stream with the labels `a00` and so on, `env` and `zone`, whose `lines` have the metadata `zone`.
fn batch(numbered: usize, value: &str, lines: i64) -> Batch {
    let mut labels = LabelsBuilder::default();
    for at in 0..numbered {
        labels.set(&format!("a{at:02}"), value);
    }
    labels.set("env", "prod").set("service_name", "shop").set("zone", "east");
    let metadata = Labels::from_pairs([("zone", "own")]);
    let rows = (0..lines).map(|ts_ns| RowRef { ts_ns, body: b"x", metadata: metadata.as_ref() });
    let mut batch = BatchBuilder::new(Tenant::single(), Signal::Line, 0);
    batch.add_rows(labels.build().as_ref(), rows);
    batch.build()
}

/// The names that have moved, and the metadata of the first line.
fn moved(batch: &Batch, limits: &Limits) -> [String; 2] {
    let stored = Batch::decode(move_surplus_labels(batch, limits).bytes().clone()).unwrap();
    assert_eq!(stored.row_count(), batch.row_count());
    let stream = stored.streams().next().unwrap();
    let names = stream.labels.get(SURPLUS_LABELS).unwrap_or_default();
    assert!(names.is_empty() || counted_labels(stream.labels) == KEPT_MAX, "{}", stream.labels);
    [names.to_owned(), stream.rows().next().unwrap().metadata.to_string()]
}

#[test]
fn the_last_labels_that_nothing_selects_by_become_metadata() {
    let limits = Limits::default();
    assert_eq!(moved(&batch(13, "v", 2), &limits), ["", r#"{zone="own"}"#]);
    let wide = batch(14, "v", 2);
    assert_eq!(moved(&wide, &limits), ["a13,zone", r#"{a13="v", zone="east", zone_extracted="own"}"#]);
    let rule = StreamRetention { selector: r#"{zone!="east"}"#.to_owned(), ..StreamRetention::default() };
    let selecting =
        Limits { retention_stream: vec![rule], required_labels: vec!["a13".to_owned()], ..Limits::default() };
    assert_eq!(moved(&wide, &selecting), ["a11,a12", r#"{a11="v", a12="v", zone="own"}"#]);
}

#[test]
fn labels_stay_under_a_stated_limit_and_where_their_copies_would_be_huge() {
    let stated = Limits { max_label_names_per_series: 30, ..Limits::default() };
    assert_eq!(moved(&batch(20, "v", 1), &stated)[0], "");
    assert_eq!(moved(&batch(90, &"v".repeat(2000), 1000), &Limits::default())[0], "");
}

#[test]
fn a_long_value_becomes_metadata_or_else_is_shortened() {
    let long = "v".repeat(2049);
    let stored = |lines, limits: &Limits| move_surplus_labels(&batch(1, &long, lines), limits);
    let whole = stored(1, &Limits::default());
    let stream = whole.streams().next().unwrap();
    assert_eq!(stream.labels.get("a00"), None);
    assert_eq!(stream.labels.get(SURPLUS_LABELS), Some("a00"));
    assert_eq!(stream.rows().next().unwrap().metadata.get("a00"), Some(long.as_str()));

    let selecting = Limits { required_labels: vec!["a00".to_owned()], ..Limits::default() };
    let without_metadata = Limits { allow_structured_metadata: false, ..Limits::default() };
    for short in [stored(1, &selecting), stored(1, &without_metadata), stored(10_000, &Limits::default())] {
        let stream = short.streams().next().unwrap();
        assert_eq!(stream.labels.get("a00").map(str::len), Some(2048));
        assert_eq!(stream.labels.get(SURPLUS_LABELS), None);
    }

    let stated = stored(1, &Limits { max_label_value_length: 4096, ..Limits::default() });
    assert_eq!(stated.streams().next().unwrap().labels.get("a00"), Some(long.as_str()));
}
