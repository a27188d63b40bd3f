//! A path hides the same values wherever a protocol divides it into a name and a text.

use super::data::*;
use super::engines::logs;
use super::*;
use crate::renaming::{LINE, RECORD};
use model::{Signal, Tenant};

/// Their lengths differ, because texts are first searched for the longest word of a path.
const KEYS: [&str; 4] = ["to", "mail", "guests", "reservation"];

/// A value that has `leaf` at `path`, within objects, arrays and strings of JSON that `seed` chooses.
fn nested(seed: u64, path: &[&str], leaf: &str) -> Value {
    let random = &mut StdRng::seed_from_u64(seed);
    path.iter().rev().fold(json!(leaf), |inner, key| {
        let object = json!({"before": "kept", (*key): inner, "zone": {(*key): "kept"}});
        match random.random_range(0..4) {
            0 => object,
            1 => json!([{}, [object]]),
            2 => json!(object.to_string()),
            _ => json!([json!([object]).to_string()]),
        }
    })
}

fn text_of(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}

#[test]
fn a_path_continues_from_a_name_into_its_value() {
    let random = &mut StdRng::seed_from_u64(3);
    for seed in 0..100 {
        let mut keys = KEYS;
        keys.rotate_left(random.random_range(0..4));
        let path = &keys[..random.random_range(2..5_usize)];
        let hidden = rule(&[&path.join(".")], &[], &[]).unwrap();
        let [line, masked] = ["secret", MASK].map(|leaf| text_of(&nested(seed, path, leaf)));
        assert_eq!(hidden.mask_text(&line), masked, "{path:?}");
        for at in 1..path.len() {
            let name = path[..at].join("_");
            let [value, masked] = ["secret", MASK].map(|leaf| text_of(&nested(seed, &path[at..], leaf)));
            assert_eq!(hidden.mask_value(&name, &value), masked, "{name}");
            assert_eq!(hidden.mask_value("other", &value), value, "{name}");
        }
    }
}

/// Lines with `address` at `guests.to` in their metadata or text, or at `msg.recipient` in the field that became their text.
fn bookings(address: &str) -> Vec<Batch> {
    let guests = json!([{"to": address}]).to_string();
    let record = format!("msg as {LINE}");
    let rows = [
        ("{}".to_owned(), ("guests", guests.as_str())),
        (json!({"guests": guests}).to_string(), ("zone", "a")),
        (json!({"recipient": address}).to_string(), (RECORD, record.as_str())),
        (json!({"recipient": "secret"}).to_string(), ("zone", "a")),
    ];
    let batch = |part: i64| {
        let mut batch = BatchBuilder::new(Tenant::single(), Signal::Line, RANGE.end_ns);
        for (at, (line, pair)) in (0..12).zip(rows.iter().cycle()) {
            let ts_ns = RANGE.start_ns + 1 + part * 100 + at;
            let metadata = Labels::from_pairs([*pair]);
            batch.add_row(RowRef { ts_ns, body: line.as_bytes(), metadata: metadata.as_ref() });
        }
        batch.end_stream(Labels::from_pairs([("app", "shop")]).as_ref());
        batch.build()
    };
    vec![batch(0), batch(1)]
}

#[tokio::test]
async fn no_query_finds_a_value_at_a_divided_path() {
    let hidden = rule(&["guests.to", "msg.recipient"], &[], &[]).unwrap();
    let (store, _folder) = real_store(bookings("secret")).await;
    let view = hidden.wrap(store, pool(), &pseudonym_key());
    let twin = memory_store(bookings(MASK)).await;
    for query in [
        "ALL",
        r#"ALL |= "secret""#,
        r#"ALL | guests =~ ".*secret.*""#,
        r#"sum(count_over_time(ALL | json | guests =~ ".*secret.*" [1m]))"#,
        r#"sum(count_over_time(ALL | json | recipient = "secret" [1m]))"#,
        "sum by (guests, recipient) (count_over_time(ALL | json [1m]))",
    ] {
        assert_eq!(logs(&view, query).await, logs(&twin, query).await, "{query}");
    }
}
