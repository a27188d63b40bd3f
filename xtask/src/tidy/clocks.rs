//! Finds code that reads the system's clock, which a test cannot advance.

use crate::source::Source;

/// A way to read the time, and the places that may use it.
struct Rule {
    is_broken_by: fn(&str) -> bool,
    /// Beginnings of the paths below `crates` to which the rule applies.
    scope: &'static [&'static str],
    /// Beginnings of the paths that are exempt. Each must still need it.
    exempt: &'static [&'static str],
    advice: &'static str,
}

const WALL_CLOCK: Rule = Rule {
    is_broken_by: reads_wall_clock,
    scope: &[""],
    exempt: &[
        "core/base/src/clock.rs",
        // The command line chooses the clock of a server or an agent. The other places serve commands, which run without either.
        "trefoil/src/",
        "app/demo/src/",
        "app/importer/src/loki/deletes.rs",
        "sources/agent/src/dry_run.rs",
        "sources/stages/src/lib.rs",
        "core/quota/src/lib.rs",
        "storage/bucket/src/lib.rs",
        // Another host has written the time that is compared, or will check it.
        "sources/kafka/src/",
        "sources/kubernetes/src/leases.rs",
        "sources/probe/src/http/cookies.rs",
        "core/network/src/amazon/role.rs",
        "core/network/src/google/service_account.rs",
        "core/outbox/src/answer.rs",
        // These ask for the time of the host: the ages and names of files, a metric of its clock, and LogQL's function `now`.
        "sources/agent/src/client/file.rs",
        "sources/agent/src/source/host/clock.rs",
        "storage/bucket/src/temporary_files.rs",
        "queries/logql/src/run/pipeline/stage/format.rs",
    ],
    advice: "read the time from the `base::Clock` of the server or the agent, which tests can set",
};

const MONOTONIC_CLOCK: Rule = Rule {
    is_broken_by: names_std_instant,
    scope: &[
        "storage/",
        "queries/",
        "access/",
        "analysis/",
        "alerting/",
        "ingestion/",
        "sources/forward/",
        "archive/",
        "serve/",
        "app/server/",
    ],
    // These measure or limit the duration of work, during which a test lets no time pass.
    exempt: &[
        "queries/logql/src/run",
        "queries/promql/src/run.rs",
        "queries/promql/src/run/batches.rs",
        "storage/store/src/compact",
        "storage/store/src/flush.rs",
        "storage/store/src/key_index/build.rs",
        "storage/store/src/label_aggregation",
        "storage/store/src/replay.rs",
        "storage/store/src/select/task.rs",
        "alerting/alertmanager/src/tenant/causes.rs",
        "serve/api_query/src/loki/pagination.rs",
        "serve/api_query/src/loki/query_log.rs",
        "serve/api_query/src/queue.rs",
        "serve/api_query/src/request.rs",
        "serve/api/src/server/request_metrics.rs",
        "serve/api_common/src/slow_queries.rs",
        "analysis/dashboards/src/chromium.rs",
        "alerting/rules/src/evaluator",
        "alerting/rules/src/expand/expander.rs",
        "alerting/rules/src/history.rs",
    ],
    advice: "use `tokio::time::Instant`, which tests can advance",
};

/// Reports readings of the system's clocks outside the exempt places, and exemptions that nothing needs.
pub fn check(sources: &[Source]) -> Vec<String> {
    [WALL_CLOCK, MONOTONIC_CLOCK].iter().flat_map(|rule| rule.check(sources)).collect()
}

impl Rule {
    fn check(&self, sources: &[Source]) -> Vec<String> {
        let mut findings = Vec::new();
        let mut unused = self.exempt.to_vec();
        for source in sources.iter().filter(|source| !source.is_test()) {
            let Some(path) = source.path.to_str().and_then(|path| path.strip_prefix("crates/")) else {
                continue;
            };
            if !self.scope.iter().any(|start| path.starts_with(start)) {
                continue;
            }
            let is_broken = |line: &str| !line.trim_start().starts_with("//") && (self.is_broken_by)(line);
            for (number, _) in (1..).zip(source.product_text().lines()).filter(|(_, line)| is_broken(line)) {
                match self.exempt.iter().find(|start| path.starts_with(**start)) {
                    Some(start) => unused.retain(|other| other != start),
                    None => findings.push(format!("crates/{path}:{number}: {}", self.advice)),
                }
            }
        }
        let remove =
            |start| format!("xtask/src/tidy/clocks.rs: crates/{start} needs no exemption; remove it");
        findings.extend(unused.into_iter().map(remove));
        findings
    }
}

fn reads_wall_clock(line: &str) -> bool {
    ["Clock::System", "SystemTime::now", "Timestamp::now", "ZonedDateTime::now", "UNIX_EPOCH.elapsed"]
        .iter()
        .any(|text| line.contains(text))
}

fn names_std_instant(line: &str) -> bool {
    line.split_once("std::time::").is_some_and(|(_, rest)| {
        rest.starts_with("Instant") || rest.starts_with('{') && rest.contains("Instant")
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_product_code_without_an_exemption_is_reported() {
        for (rule, path, text, count) in [
            (WALL_CLOCK, "alerting/rules/src/a.rs", "clock: Clock::System,\nSystemTime::now()", 2),
            (WALL_CLOCK, "alerting/rules/src/a.rs", "// Clock::System\nclock.now_ns()", 0),
            (WALL_CLOCK, "alerting/rules/src/a/tests.rs", "Clock::System", 0),
            (MONOTONIC_CLOCK, "alerting/rules/src/a.rs", "use std::time::{Duration, Instant};", 1),
            (MONOTONIC_CLOCK, "alerting/rules/src/a.rs", "std::time::Instant::now()", 1),
            (
                MONOTONIC_CLOCK,
                "alerting/rules/src/a.rs",
                "use std::time::Duration;\nuse tokio::time::Instant;",
                0,
            ),
            (MONOTONIC_CLOCK, "core/wal/src/a.rs", "use std::time::Instant;", 0),
        ] {
            let source = Source { path: format!("crates/{path}").into(), text: text.to_owned() };
            let findings = Rule { exempt: &[], ..rule }.check(&[source]);
            assert_eq!(findings.len(), count, "{path}: {text}: {findings:?}");
        }
    }

    #[test]
    fn an_exemption_holds_only_while_it_is_needed() {
        let rule = Rule { exempt: &["core/a/"], ..WALL_CLOCK };
        let source = |text: &str| [Source { path: "crates/core/a/src/lib.rs".into(), text: text.to_owned() }];
        assert_eq!(rule.check(&source("Clock::System")), [""; 0]);
        assert!(rule.check(&source("clock.now_ns()"))[0].contains("crates/core/a/ needs no exemption"));
    }
}
