//! The law that the query behind each fact returns about the number that the fact states.

use serde_json::Value;

/// Share and number by which a count may differ. A fact counts whole steps, and a search also finds the traces that reach into them.
const MISMATCH_SHARE_MAX: f64 = 0.15;
const MISMATCH_MAX: f64 = 3.0;

/// Runs the query of each fact of `findings` over its time, and returns the number of checked facts. `get` takes a path and its
/// parameters.
pub async fn check_facts(findings: &[Value], get: impl AsyncFn(&str, &[(&str, &str)]) -> Value) -> usize {
    let facts = findings.iter().flat_map(|finding| finding["evidence"].as_array().unwrap());
    let facts = Vec::from_iter(facts.filter(|fact| fact["query"].is_object()));
    let mut mismatches = Vec::new();
    for fact in &facts {
        let text = fact["text"].as_str().unwrap();
        let query = fact["query"]["text"].as_str().unwrap();
        let language = fact["query"]["language"].as_str().unwrap();
        // Steps end at any millisecond, and a single line may lie in the last fraction of a second. Only
        // Tempo's API needs whole seconds.
        let [start, end] = ["startMs", "endMs"].map(|name| fact[name].as_f64().unwrap() / 1e3);
        let [start, end] = match language {
            "traceql" => [start.floor(), end.ceil()].map(|seconds| format!("{seconds:.0}")),
            _ => [start, end].map(|seconds| format!("{seconds:.3}")),
        };
        let range = [("start", &*start), ("end", &*end), ("limit", "5000")];
        let (path, name) = match language {
            "traceql" => ("/api/search", "q"),
            "logql" => ("/loki/api/v1/query_range", "query"),
            _ => ("/api/v1/query_range", "query"),
        };
        let step = [("step", "15")].into_iter().filter(|_| name == "query");
        let found =
            rows_of(&get(path, &Vec::from_iter(range.into_iter().chain(step).chain([(name, query)]))).await);
        if let Some(count) = fact["count"].as_f64() {
            let is_near = (found - count).abs() <= MISMATCH_MAX.max(MISMATCH_SHARE_MAX * count);
            mismatches.extend(
                (!is_near || found <= 0.0)
                    .then(|| format!("{query} finds {found} instead of {count}: {text}")),
            );
            assert!(stated_times(text).is_none_or(|stated| (stated - count).abs() < 1.0), "{count}: {text}");
        } else {
            let is_about_absence = text.starts_with("No ") || text.contains(" skipped the log line ");
            mismatches.extend(
                (found <= 0.0 && !is_about_absence).then(|| format!("{query} finds nothing: {text}")),
            );
        }
    }
    assert!(mismatches.is_empty(), "{mismatches:#?}");
    facts.len()
}

/// The number in a sentence such as `web threw “…” 73 times`.
fn stated_times(text: &str) -> Option<f64> {
    text.rsplit_once("” ")?.1.split_once(" time")?.0.parse().ok()
}

/// The traces, the lines, or the samples above 0 in an answer.
fn rows_of(answer: &Value) -> f64 {
    if let Some(traces) = answer["traces"].as_array() {
        return traces.len() as f64;
    }
    let all = answer["data"]["result"].as_array().unwrap_or_else(|| panic!("{answer}"));
    let rows = all.iter().flat_map(|one| one["values"].as_array().unwrap());
    let is_row = |row: &&Value| {
        answer["data"]["resultType"] == "streams" || !["0", "NaN"].contains(&row[1].as_str().unwrap())
    };
    rows.filter(is_row).count() as f64
}
