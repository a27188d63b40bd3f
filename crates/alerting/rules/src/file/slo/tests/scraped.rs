//! Generated histories of a scraped target. The recorded errors must equal those that happened.

use super::failures;
use proptest::prelude::*;
use std::collections::BTreeMap;

const SLO: &str =
    r#"{service: shop, target: 99, requests: 'http{job="a"}', errors: 'http{job="a", code="500"}'}"#;
const MINUTES: usize = 28;
const CHANGE_MINUTE: usize = 8;

/// An event before the errors, which itself adds none.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Change {
    Nothing,
    FirstScrape,
    ScraperRelabels,
    ScraperStopsDropping,
    ServerStopsDropping,
    ProcessRestarts,
}

#[derive(Debug)]
struct History {
    change: Change,
    old_errors: u32,
    good_per_minute: u32,
    burst_minute: usize,
    burst_errors: u32,
}

impl History {
    /// The counters that the scraper keeps in `minute`.
    fn scrape(&self, minute: usize) -> BTreeMap<&'static str, u32> {
        let is_after = |change| self.change == change && minute >= CHANGE_MINUTE;
        let (old_good, old_errors) =
            if is_after(Change::ProcessRestarts) { (1, 0) } else { (9_000_000, self.old_errors) };
        let errors = old_errors + if minute >= self.burst_minute { self.burst_errors } else { 0 };
        let mut counters =
            BTreeMap::from([(r#"code="200""#, old_good + self.good_per_minute * minute as u32)]);
        if errors > 0 && (self.change != Change::ScraperStopsDropping || minute >= CHANGE_MINUTE) {
            let labels =
                if is_after(Change::ScraperRelabels) { r#"code="500", a="b""# } else { r#"code="500""# };
            counters.insert(labels, errors);
        }
        counters
    }

    /// The stored counters and reports, as the input of a test of rules.
    fn input_series(&self) -> String {
        let mut stored = BTreeMap::new();
        let mut known = BTreeMap::<&str, u32>::new();
        let start = if self.change == Change::FirstScrape { CHANGE_MINUTE } else { 0 };
        for minute in start..=MINUTES {
            let mut store = |metric: &str, labels: &str, value: String| {
                let series = format!(r#"{metric}{{job="a", instance="b", {labels}}}"#);
                stored.entry(series).or_insert_with(|| vec!["_".to_owned(); MINUTES + 1])[minute] = value;
            };
            let counters = self.scrape(minute);
            for labels in known.keys().filter(|labels| !counters.contains_key(*labels)) {
                store("http", labels, "stale".to_owned());
            }
            if minute == CHANGE_MINUTE
                && matches!(self.change, Change::ScraperRelabels | Change::ScraperStopsDropping)
            {
                known.clear();
            }
            let drops_errors = self.change == Change::ServerStopsDropping && minute < CHANGE_MINUTE;
            for (labels, value) in
                counters.iter().filter(|(labels, _)| !(drops_errors && labels.contains("500")))
            {
                store("http", labels, value.to_string());
            }
            let added = counters.keys().filter(|labels| !known.contains_key(*labels)).count();
            store("scrape_series_added", "", added.to_string());
            store("scrape_samples_post_metric_relabeling", "", counters.len().to_string());
            known = counters;
        }
        let lines = stored
            .iter()
            .map(|(series, values)| format!("{{series: '{series}', values: '{}'}}", values.join(" ")));
        Vec::from_iter(lines).join(", ")
    }

    async fn failures(&self) -> Vec<String> {
        // No counter shows a reset after which its first value is as high as its last one.
        let hides_reset = self.change == Change::ProcessRestarts && self.burst_errors >= self.old_errors;
        let errors = self.burst_errors - if hides_reset { self.old_errors } else { 0 };
        let expect = |expr: &str, value: u32| {
            format!(
                "  - {{eval_time: {MINUTES}m, expr: '{expr}', exp_samples: [{{labels: '{{}}', value: {value}}}]}}\n"
            )
        };
        let mut test = format!("  input_series: [{}]\n  promql_expr_test:\n", self.input_series());
        // `rate` does not extrapolate a counter below 0, which loses up to a fifth of a jump of an existing small one.
        let is_jump = self.change != Change::ProcessRestarts && (1..errors).contains(&self.old_errors);
        let errors_min = if is_jump { errors * 4 / 5 } else { errors };
        let recorded = "round(60 * sum(sum_over_time(slo:errors:rate5m[1h])))";
        test += &expect(&format!("count({recorded} >= {errors_min} <= {errors})"), 1);
        let is_total_outage = self.good_per_minute == 0 && errors > 0;
        if is_total_outage || errors == 0 {
            let pages =
                r#"count(last_over_time(ALERTS{severity="critical", alertstate="firing"}[1h])) or vector(0)"#;
            test += &expect(pages, u32::from(is_total_outage));
        }
        failures(SLO, &test).await
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(6))]

    #[test]
    fn the_recorded_errors_are_those_that_happened(
        old_errors in prop_oneof![Just(0), 1..100u32, 100..50_000u32],
        good_per_minute in prop_oneof![Just(0), 1..5000u32],
        burst_minute in 14..22usize,
        burst_errors in prop_oneof![Just(0), 1..100u32, 100..50_000u32],
    ) {
        use Change::*;
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        for change in [Nothing, FirstScrape, ScraperRelabels, ScraperStopsDropping, ServerStopsDropping, ProcessRestarts] {
            let history = History { change, old_errors, good_per_minute, burst_minute, burst_errors };
            prop_assert_eq!(runtime.block_on(history.failures()), [""; 0], "{:?}", history);
        }
    }
}
