//! Lists the data that a diagnosis lacked, so that an empty list of findings is not mistaken for a healthy system.

use crate::data_gap::{DataGap, MissingData};
use crate::observations::{Observations, Series};
use std::collections::BTreeSet;

/// The missing data, the most important first.
pub fn list(observations: &Observations) -> Vec<DataGap> {
    let has_data = |series: &Series| series.iter().any(|value| *value > 0.0);
    let traced: BTreeSet<&str> = observations.spans.iter().map(|span| &*span.source.service).collect();
    let mut counted = traced.clone();
    let mut timed = traced.clone();
    for requests in observations.aggregates.iter().flat_map(|aggregates| &aggregates.requests) {
        counted.extend(has_data(&requests.count).then_some(&*requests.service));
        timed.extend(has_data(&requests.seconds).then_some(&*requests.service));
    }
    let logs = observations.logs.iter().filter(|volume| has_data(&volume.lines));
    let logging: BTreeSet<&str> = logs.map(|volume| &*volume.service).collect();
    let mut all = Vec::new();
    // Each entry has a kind of data, the services that should have it, and the services that do.
    for (kind, services, with_data) in [
        (MissingData::Requests, &logging, &counted),
        (MissingData::Logs, &counted, &logging),
        (MissingData::Durations, &counted, &timed),
    ] {
        let lacking: Vec<String> = services.difference(with_data).map(|name| (*name).to_owned()).collect();
        let is_all_missing = with_data.is_empty() && kind != MissingData::Durations;
        all.extend((is_all_missing || !lacking.is_empty()).then(|| DataGap::new(kind, lacking)));
    }
    let has_calls = !traced.is_empty() || observations.aggregates.iter().any(|all| !all.calls.is_empty());
    if !has_calls && counted.union(&logging).count() > 1 {
        all.push(DataGap::new(MissingData::Calls, Vec::new()));
    }
    if !observations.measures.iter().any(|measure| measure.is_of_host) {
        all.push(DataGap::new(MissingData::HostMetrics, Vec::new()));
    }
    all
}
