//! First inputs of the fuzz targets. They are taken from what the project has: golden files, texts in tests, queries of test scripts,
//! and examples of the manual. Requests in binary formats are in `fuzz/seeds`.

use crate::source;
use std::fs;
use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::path::{Path, PathBuf};

/// Longest seed. libFuzzer makes no inputs that are longer than the longest seed.
const SEED_BYTES_MAX: usize = 8192;
/// Sizes of the headers of a segment and of a record, see `docs/internals/format/wal.md`.
const SEGMENT_HEADER_BYTES: usize = 40;
const RECORD_HEADER_BYTES: usize = 32;

/// Where seeds come from. Paths begin in the root of the project.
#[derive(Clone, Copy)]
enum Origin {
    /// Files below a folder, with the end of their names.
    Files(&'static str, &'static str),
    /// The lines of such files.
    Lines(&'static str, &'static str),
    /// Golden pages below a folder.
    Pages(&'static str),
    /// Records of the logs below a folder.
    Records(&'static str),
    /// Texts in the tests below a folder.
    Tests(&'static str),
    /// Blocks of the test scripts below a folder.
    Scripts(&'static str),
    /// Examples in YAML of the manual.
    Manual,
}

/// Origins for a target, in addition to `fuzz/seeds`. Targets without any make valid inputs on their own, or find them soon.
fn origins(target: &str) -> &'static [Origin] {
    use Origin::{Files, Manual, Pages, Records, Tests};
    match target {
        "agent_config" => &[Tests("crates/sources/stages"), Tests("crates/app/migrate"), Manual],
        "aggregation_record" => &[Tests("crates/storage/aggregation/src/coverage")],
        "alert_matchers" => &[Tests("crates/alerting/alertmanager")],
        "alertmanager_config" => &[Tests("crates/alerting/alertmanager"), Manual],
        "batch" => &[Records("tests/fixtures/data_directories")],
        "calendar" => &[Tests("crates/alerting/alertmanager/src/schedule")],
        "pod_annotations" => &[Tests("crates/sources/otel_receivers/src/creator")],
        "sessions" => &[Files("crates/access/sessions/src/golden", ".json")],
        "backup_state" => &[Files("crates/archive/backup/src/states/golden", ".state")],
        "catalogue_entry" => &[Files("crates/storage/store/src/catalogue", ".jsonl")],
        "cluster_news" => &[Tests("crates/storage/cluster")],
        "compose_variables" => &[Tests("crates/app/migrate/src/compose")],
        "config_file" => &[
            Tests("crates/app/migrate"),
            Tests("crates/core/config"),
            Manual,
            Files("deploy/tests/values", ".yaml"),
        ],
        "stored_objects" => &[Files("crates/app/importer/src/objects", ".bin")],
        "unpaired_spans" => &[Files("crates/ingestion/spanmetrics/src/journal_format", ".journal")],
        "disk_cache_page" => &[Files("crates/storage/bucket/src/disk_cache", ".page")],
        "document" => &[Files("crates/storage/tenant_state/src/documents/golden", "")],
        "go_template" => &[Tests("crates/core/template"), Tests("crates/alerting/alertmanager")],
        "grafana_alerting" => &[Tests("crates/app/migrate/src/grafana")],
        "hidden_fields" => &[Files("crates/queries/hidden_fields/src/tests", ".txt")],
        "incident_file" => &[Files("crates/archive/incident_file/src/file", ".trefoil")],
        "ingest_rule" => &[
            Tests("crates/ingestion/ingest_rules/src/stored"),
            Tests("crates/serve/ingest_rule_preview"),
            Manual,
        ],
        "installation" => &[Files("crates/storage/cluster/src/installation", ".txt")],
        "key_index" => &[
            Files("crates/storage/index/src/keys", ".manifest"),
            Files("crates/storage/index/src/keys", ".keys"),
            Files("crates/storage/index/src/keys", ".labels"),
            Files("crates/storage/index/src/keys", ".coverage"),
        ],
        "label_policy" => &[Tests("crates/access/auth/src/label_policy")],
        "token_file" => &[Files("crates/access/auth/src/token/golden", ".json")],
        "log_file" => &[Tests("crates/sources/logfile")],
        "log_line" => &[Tests("crates/core/logline")],
        "long_query" => &[Tests("crates/serve/api_common/src/long_query")],
        "metric_file" => &[
            Files("crates/app/importer/golden/metric_files", ""),
            Tests("crates/app/importer/src/metric_files"),
        ],
        "log_operators" => &[Tests("crates/sources/otel_operators")],
        "ottl" => &[Tests("crates/sources/otel_processors")],
        "owned_object" => &[
            Files("crates/alerting/rules/src/store/golden", ".yaml"),
            Files("crates/alerting/alertmanager/src/silence/golden", ".json"),
        ],
        "page" => &[Pages("crates/storage/page/src")],
        "page_encoders" => &[Tests("crates/storage/page/src")],
        "rule_file" => &[Tests("crates/alerting/rules"), Manual],
        "docker_log" | "log_splitter" | "syslog_message" => &[Tests("crates/sources/agent/src/source")],
        "stack_trace" => {
            &[Files("crates/analysis/exceptions/src/tests", ".txt"), Tests("crates/analysis/exceptions")]
        }
        "tempo_block" => &[Files("crates/app/importer/golden/tempo_files", ".json")],
        "wal_segment" => {
            &[Files("crates/core/wal/src/segment", ".wal"), Files("tests/fixtures/data_directories", ".wal")]
        }
        _ => query_origins(target),
    }
}

/// Origins for the targets of the query languages.
fn query_origins(target: &str) -> &'static [Origin] {
    use Origin::{Scripts, Tests};
    match target {
        "logql" => &[
            Scripts("tests/scripts/logql"),
            Tests("crates/queries/logql_syntax"),
            Tests("crates/queries/logql"),
        ],
        "promql" => &[
            Scripts("tests/scripts/promql"),
            Tests("crates/queries/promql_syntax"),
            Tests("crates/queries/promql"),
        ],
        "traceql" => &[
            Scripts("tests/scripts/traceql"),
            Tests("crates/queries/traceql_syntax"),
            Tests("crates/queries/traceql"),
        ],
        "logql_pipeline" => &[Scripts("tests/scripts/logql/eval"), Tests("crates/queries/logql/src/run")],
        _ => protocol_origins(target),
    }
}

/// Origins for the targets that decode pushes and scrapes.
fn protocol_origins(target: &str) -> &'static [Origin] {
    use Origin::{Files, Tests};
    match target {
        "diagnosed_line" => &[
            Origin::Lines("crates/analysis/diagnosis_reader/src/logs", "lines.txt"),
            Origin::Lines("crates/core/logline/src/line", "requests.txt"),
        ],
        "exposition" => &[Tests("crates/core/wire/src/exposition"), Tests("crates/sources/scrape")],
        "pushgateway" => {
            &[Tests("crates/ingestion/pushgateway"), Files("crates/ingestion/pushgateway/src/golden", "")]
        }
        "influx" => &[Tests("crates/ingestion/log_protocols/src/influx")],
        "statsd" => &[Tests("crates/sources/statsd")],
        "jaeger" => &[Tests("crates/core/wire/src/jaeger")],
        "log_protocols" => &[Tests("crates/ingestion/log_protocols")],
        "loki_push_json" | "stream_labels" => &[Tests("crates/core/wire/src/loki")],
        "otlp_logs" | "otlp_metrics" | "otlp_traces_json" => &[Tests("crates/core/wire/src/otlp")],
        "otlp_export" | "otlp_records" => &[
            Files("fuzz/seeds/otlp_logs", ""),
            Files("fuzz/seeds/otlp_metrics", ""),
            Files("fuzz/seeds/otlp_traces_protobuf", ""),
        ],
        "zipkin" => &[Tests("crates/core/wire/src/zipkin")],
        _ => &[],
    }
}

/// Writes the seeds of `target` to its corpus.
pub fn write(target: &str) -> Result<(), String> {
    let corpus = source::root().join("fuzz/corpus").join(target);
    let failed = |error: std::io::Error| format!("the seeds of {target} cannot be written: {error}");
    fs::create_dir_all(&corpus).map_err(failed)?;
    let own = contents(&format!("fuzz/seeds/{target}"), "");
    for seed in origins(target).iter().flat_map(|origin| origin.seeds()).chain(own) {
        let mut hasher = DefaultHasher::new();
        seed.hash(&mut hasher);
        if (3..=SEED_BYTES_MAX).contains(&seed.len()) {
            fs::write(corpus.join(format!("seed-{:016x}", hasher.finish())), seed).map_err(failed)?;
        }
    }
    Ok(())
}

impl Origin {
    fn seeds(self) -> Vec<Vec<u8>> {
        match self {
            Self::Files(folder, end) => contents(folder, end),
            Self::Lines(folder, end) => {
                let files = contents(folder, end);
                files.iter().flat_map(|file| file.split(|byte| *byte == b'\n')).map(<[u8]>::to_vec).collect()
            }
            Self::Pages(folder) => contents(folder, ".page").iter().filter_map(|file| page(file)).collect(),
            Self::Records(folder) => contents(folder, ".wal").iter().flat_map(|file| records(file)).collect(),
            Self::Tests(folder) => {
                let files = contents(folder, ".rs");
                files.iter().flat_map(|code| string_literals(code)).collect()
            }
            Self::Scripts(folder) => {
                let files = contents(folder, ".test");
                files.iter().flat_map(|script| script_blocks(&String::from_utf8_lossy(script))).collect()
            }
            Self::Manual => {
                let files = contents("docs", ".md");
                files.iter().flat_map(|page| yaml_examples(&String::from_utf8_lossy(page))).collect()
            }
        }
    }
}

/// Contents of the files below `folder` whose names end with `end`.
fn contents(folder: &str, end: &str) -> Vec<Vec<u8>> {
    let mut paths = Vec::new();
    add_files(&source::root().join(folder), &mut paths);
    let is_wanted = |path: &&PathBuf| path.to_string_lossy().ends_with(end);
    paths.iter().filter(is_wanted).filter_map(|path| fs::read(path).ok()).collect()
}

fn add_files(folder: &Path, paths: &mut Vec<PathBuf>) {
    for entry in fs::read_dir(folder).into_iter().flatten().flatten() {
        let path = entry.path();
        if path.is_dir() { add_files(&path, paths) } else { paths.push(path) }
    }
}

/// Directory entry and body of a golden page, whose parts have their lengths before them.
fn page(mut golden: &[u8]) -> Option<Vec<u8>> {
    let mut out = Vec::new();
    for _ in 0..2 {
        let mut length = 0;
        let mut shift = 0;
        loop {
            let (byte, rest) = golden.split_first()?;
            golden = rest;
            length |= usize::from(byte & 0x7f) << shift;
            shift += 7;
            if byte & 0x80 == 0 {
                break;
            }
        }
        let (part, rest) = golden.split_at_checked(length)?;
        out.extend_from_slice(part);
        golden = rest;
    }
    Some(out)
}

/// Payloads of the records of a write-ahead log.
fn records(segment: &[u8]) -> Vec<Vec<u8>> {
    let mut rest = segment.get(SEGMENT_HEADER_BYTES..).unwrap_or_default();
    let mut out = Vec::new();
    while let Some((header, payloads)) = rest.split_first_chunk::<RECORD_HEADER_BYTES>() {
        let length = u32::from_le_bytes([header[24], header[25], header[26], header[27]]) as usize;
        let Some((payload, next)) = payloads.split_at_checked(length) else { break };
        out.push(payload.to_vec());
        rest = next;
    }
    out
}

/// Indented blocks of a script: queries, lines and answers.
fn script_blocks(script: &str) -> Vec<Vec<u8>> {
    let mut blocks = vec![String::new()];
    for line in script.lines() {
        match (line.strip_prefix("  "), blocks.last_mut()) {
            (Some(line), Some(block)) if block.is_empty() => block.push_str(line),
            (Some(line), Some(block)) => *block += &format!("\n{line}"),
            // Scripts of PromQL have the query at the end of the first line.
            _ => blocks.extend([line.split(' ').skip(4).collect::<Vec<_>>().join(" "), String::new()]),
        }
    }
    blocks.into_iter().map(String::into_bytes).collect()
}

fn yaml_examples(page: &str) -> Vec<Vec<u8>> {
    let examples = page.split("```yaml\n").skip(1).filter_map(|rest| rest.split("```").next());
    examples.map(|example| example.as_bytes().to_vec()).collect()
}

/// Texts between quotes in Rust code.
fn string_literals(code: &[u8]) -> Vec<Vec<u8>> {
    let mut rest = code;
    let mut out = Vec::new();
    while let Some((first, tail)) = rest.split_first() {
        let hashes = tail.iter().take_while(|byte| **byte == b'#').count();
        rest = match first {
            b'/' if tail.first() == Some(&b'/') => after(tail, b"\n"),
            b'\'' if tail.starts_with(b"\"'") => &tail[2..],
            b'\'' if tail.starts_with(b"\\\"'") => &tail[3..],
            b'r' if tail.get(hashes) == Some(&b'"') => {
                let text = &tail[hashes + 1..];
                let end = [b"\"".as_slice(), &tail[..hashes]].concat();
                let rest = after(text, &end);
                out.push(text[..text.len() - rest.len()].strip_suffix(&*end).unwrap_or(text).to_vec());
                rest
            }
            b'"' => {
                let (text, rest) = unescaped(tail);
                out.push(text);
                rest
            }
            _ => tail,
        };
    }
    out
}

/// The part of `bytes` behind the first `end`.
fn after<'a>(bytes: &'a [u8], end: &[u8]) -> &'a [u8] {
    let start = bytes.windows(end.len()).position(|window| window == end);
    start.map_or(&[], |start| &bytes[start + end.len()..])
}

/// The text up to the next quotation mark, and the code behind it.
fn unescaped(mut code: &[u8]) -> (Vec<u8>, &[u8]) {
    let mut text = Vec::new();
    while let Some((first, rest)) = code.split_first() {
        code = rest;
        match (first, rest.first()) {
            (b'"', _) => break,
            // The line goes on behind the spaces of the next one.
            (b'\\', Some(b'\n')) => code = rest.trim_ascii_start(),
            (b'\\', Some(b'x')) if rest.len() > 2 => {
                let byte =
                    std::str::from_utf8(&rest[1..3]).ok().and_then(|hex| u8::from_str_radix(hex, 16).ok());
                text.extend(byte);
                code = &rest[3..];
            }
            (b'\\', Some(escape)) => {
                text.push(match escape {
                    b'n' => b'\n',
                    b't' => b'\t',
                    b'r' => b'\r',
                    b'0' => 0,
                    other => *other,
                });
                code = &rest[1..];
            }
            _ => text.push(*first),
        }
    }
    (text, code)
}

#[cfg(test)]
mod tests;
