//! Log queries whose limit cuts through the lines that pass a filter on fields.

use crate::harness::{Server, now_ns};
use base::unit::SECOND_NS;
use serde_json::{Value, json};

#[tokio::test(flavor = "multi_thread")]
async fn a_limit_returns_the_first_passing_lines_also_if_times_are_equal() {
    let mut server = Server::new("");
    server.start().await;
    let start_ns = now_ns() - 60 * SECOND_NS;
    // Three lines share each time.
    let rows =
        Vec::from_iter((0..900).map(|number| (start_ns + number / 3 * 1000, 498 + number * 7 % 5, number)));
    let line = |(ts_ns, status, number): &(i64, i64, i64)| {
        json!([ts_ns.to_string(), json!({"status": status, "number": number}).to_string()])
    };
    let values = Vec::from_iter(rows.iter().map(line));
    server.push(&json!({"streams": [{"stream": {"app": "shop"}, "values": values}]})).await;
    server.flush().await;
    let mut passing = Vec::from_iter(rows.iter().filter(|row| row.1 >= 500).map(|row| row.0));
    for direction in ["forward", "backward"] {
        for limit in [1, 2, 3, 50, 101, 1000] {
            let query = r#"{app="shop"} | json | status >= 500"#;
            let params = [("query", query), ("direction", direction), ("limit", &limit.to_string())];
            let found = server.get("/loki/api/v1/query_range", &params).await;
            let entries =
                found["result"].as_array().unwrap().iter().flat_map(|one| one["values"].as_array().unwrap());
            let time_ns = |entry: &Value| entry[0].as_str().unwrap().parse::<i64>().unwrap();
            let mut times_ns = Vec::from_iter(entries.map(time_ns));
            let mut expected_ns = Vec::from_iter(passing.iter().copied().take(limit));
            times_ns.sort_unstable();
            expected_ns.sort_unstable();
            assert_eq!(times_ns, expected_ns, "{direction}, limit {limit}");
        }
        passing.reverse();
    }
}
