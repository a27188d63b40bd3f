use super::*;
use base::unit::ByteSize;
use serde_json::{Value, json};

fn table(bytes_max: u64) -> Table {
    let config = PrometheusExporterConfig {
        without_scope_info: true,
        max_size: ByteSize(bytes_max),
        ..Default::default()
    };
    Table::new(&config).unwrap()
}

/// A delta of 2 for each of `series` counters.
fn deltas(series: usize, start: u64, end: u64) -> Vec<u8> {
    let point = |at: usize| {
        let attributes = json!([{"key": "a.b", "value": {"intValue": at}}]);
        json!({"attributes": attributes, "startTimeUnixNano": start, "timeUnixNano": end, "asInt": 2})
    };
    let points: Value = (0..series).map(point).collect();
    let sum = json!({"aggregationTemporality": 1, "isMonotonic": true, "dataPoints": points});
    let request = json!({"resourceMetrics": [{"scopeMetrics": [{"metrics": [{"name": "m", "sum": sum}]}]}]});
    wire::otlp::metrics::json_to_proto::metrics(request.to_string().as_bytes()).unwrap()
}

fn text(table: &Table) -> String {
    let mut page = Page::new(false, false);
    std::iter::from_fn(|| page.next_chunk(table)).collect()
}

#[test]
fn deltas_add_up_until_there_is_a_gap() {
    let mut table = table(1 << 20);
    for (start, end, total) in [(1, 2, 2), (2, 3, 4), (1, 2, 4), (5, 6, 2)] {
        table.add(&deltas(1, start, end), Instant::now());
        assert!(text(&table).ends_with(&format!("m_total{{a_b=\"0\"}} {total}\n")), "{start}");
    }
}

#[test]
fn a_full_table_updates_its_series_and_takes_new_ones_after_they_expire() {
    let mut table = table(10_000);
    let now = Instant::now();
    let dropped = table.add(&deltas(100, 1, 2), now);
    assert!(dropped.points > 50 && dropped.reason.contains("max_size"));
    assert_eq!(table.add(&deltas(1, 2, 3), now).points, 0);
    table.expire(now + Duration::from_secs(301));
    assert_eq!(text(&table), "");
    assert_eq!(table.add(&deltas(100, 1, 2), now).points, dropped.points);
}

#[test]
fn chunks_have_each_series_once() {
    let mut table = table(1 << 30);
    table.add(&deltas(10_000, 1, 2), Instant::now());
    assert_eq!(text(&table).lines().count(), 10_002);
}
