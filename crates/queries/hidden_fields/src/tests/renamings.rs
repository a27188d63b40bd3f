//! Fields that are stored under another name than they were sent with.

use super::data::*;
use super::engines::logs;
use super::*;
use crate::renaming::{LINE, RECORD, record};
use model::{Signal, Tenant};

/// Lines whose messages were sent as `body`, as `msg` and as no field, in two batches.
fn documents(mask: Option<&str>) -> Vec<Batch> {
    let batch = |part: i64| {
        let mut batch = BatchBuilder::new(Tenant::single(), Signal::Line, RANGE.end_ns);
        for (at, sent) in (0..9).zip([Some("body"), Some("msg"), None].into_iter().cycle()) {
            let record =
                record(sent.map(|sent| (sent.as_bytes(), LINE))).map(|text| String::from_utf8(text).unwrap());
            let metadata = Labels::from_pairs(
                record.as_deref().map(|record| (RECORD, record)).into_iter().chain([("zone", "a")]),
            );
            let line = mask.filter(|_| sent == Some("body")).unwrap_or(r#"{"pin":"2468"}"#);
            let ts_ns = RANGE.start_ns + 1 + part * 100 + at;
            batch.add_row(RowRef { ts_ns, body: line.as_bytes(), metadata: metadata.as_ref() });
        }
        batch.end_stream(Labels::from_pairs([("app", "shop")]).as_ref());
        batch.build()
    };
    vec![batch(0), batch(1)]
}

#[tokio::test]
async fn a_line_is_hidden_by_the_name_of_the_field_that_it_was() {
    let hidden = rule(&["body", "renamed"], &[], &[]).unwrap();
    let (store, _folder) = real_store(documents(None)).await;
    let view = hidden.wrap(store, pool(), &pseudonym_key());
    let twin = memory_store(documents(Some(MASK))).await;
    for query in [
        "ALL",
        r#"ALL |= "2468""#,
        r#"ALL != "2468""#,
        r#"ALL | json | pin="2468""#,
        r#"sum(count_over_time(ALL |= "2468" [1m]))"#,
        r#"sum by (pin) (count_over_time(ALL | json | __error__="" [1m]))"#,
        r#"sum(sum_over_time(ALL | json | unwrap pin | __error__="" [1m]))"#,
        "sum(bytes_over_time(ALL [1m]))",
    ] {
        assert_eq!(logs(&view, query).await, logs(&twin, query).await, "{query}");
    }
    let tailed = hidden.mask_batch(&documents(None)[0], &pseudonym_key()).unwrap();
    assert_eq!(tailed.bytes(), documents(Some(MASK))[0].bytes());
}

#[test]
fn a_label_is_hidden_if_it_can_be_a_copy_of_a_hidden_field() {
    for (field, label, value, is_hidden) in [
        ("hostname", "host", "laptop", true),
        ("hostname", "http_host", "laptop", false),
        ("hostname", "resource.host.name", "laptop", true),
        ("app", "service_name", "shop", true),
        ("tag", "service_name", "shop", false),
        ("labels", "service_name", "shop", false),
        ("job", "service_name", "shop", false),
        ("id", "instance", "a", false),
        ("user", "service_name", "shop", false),
        ("otelTraceID", "trace_id", "ab", true),
        ("severity", "detected_level", "own", true),
        ("severity", "detected_level", "error", false),
        ("service.instance.id", "instance", "a", true),
        ("service.namespace", "job", "team/shop", true),
        ("service.namespace", "job", "shop", false),
        ("contraseña", "contrase_a", "a", true),
        ("user_пароль", "user_id", "a", false),
    ] {
        let hidden = rule(&[field], &[], &[]).unwrap();
        assert_eq!(hidden.mask_value(label, value) == MASK, is_hidden, "{field} {label}");
        let masker = Masker::new(hidden.0.clone(), &pseudonym_key(), &Tenant::single(), Signal::Line);
        let masked = masker.stream_labels(Labels::from_pairs([(label, value)]).as_ref());
        assert_eq!(masked.is_some(), is_hidden, "{field} {label}");
    }
    let document_label_fields = ["team=owner.name", "host=hostname", "zone=z"].map(str::to_owned).into();
    let fields = ["owner", "hostname"].map(str::to_owned);
    let all =
        HiddenFields::with_renamed_labels(&fields, &Limits { document_label_fields, ..Limits::default() });
    assert_eq!(all, ["owner", "hostname", "team"]);
}
