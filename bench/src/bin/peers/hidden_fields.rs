//! The CPU time of queries for a reader with hidden fields, beside that for a reader who sees everything.

use crate::Run;
use crate::figures::{Figures, Reference};
use crate::report::Table;
use anyhow::Result;
use bench::policy::{Fixture, HIDDEN_FIELDS, WORKLOADS, Workload};

const ROW: &str = "hidden fields, beside the same queries without";
/// Tables of the [`WORKLOADS`].
const TABLES: [Table; WORKLOADS.len()] = [Table::Logs, Table::Metrics, Table::Traces];
/// Size of the data: 200 MB of logs, 147,000 series and 550,000 spans.
const SIZE: usize = 100;
/// Time for the runs of each query in each server.
const QUERY_SECONDS: f64 = 1.0;

/// A server with the tokens of a reader with hidden fields and of one without.
struct Contestant {
    fixture: Fixture,
    tokens: [String; 2],
}

pub async fn measure(run: &Run) -> Result<()> {
    if !run.report.wants(ROW) {
        return Ok(());
    }
    let mut contestants = Vec::new();
    for program in run.programs() {
        let fixture = Fixture::start(program.path, program.settings, run.scaled(SIZE)).await?;
        let tokens =
            [fixture.admin.reader(&[], &[HIDDEN_FIELDS]).await?, fixture.admin.reader(&[], &[]).await?];
        contestants.push(Contestant { fixture, tokens });
    }
    for (workload, table) in WORKLOADS.iter().zip(TABLES) {
        let (figures, note) = measure_workload(&contestants, workload).await?;
        run.report.row(table, ROW, "ms CPU", figures, &note);
    }
    Ok(())
}

/// Returns the sums of the queries' median CPU times, and a note that names the query with the largest ratio.
async fn measure_workload(contestants: &[Contestant], workload: &Workload) -> Result<(Figures, String)> {
    let matcher = format!("{},", workload.matcher);
    let mut sums_ms = vec![[0.0; 2]; contestants.len()];
    let mut largest = (0.0, "");
    for query in workload.queries {
        for (at, Contestant { fixture, tokens }) in contestants.iter().enumerate() {
            let readers = tokens.each_ref().map(|token| (token.as_str(), matcher.as_str(), true));
            let seconds = fixture.measure(workload, query, &readers, QUERY_SECONDS).await?;
            sums_ms[at].iter_mut().zip(&seconds).for_each(|(sum, seconds)| *sum += seconds * 1e3);
            if at == 0 && seconds[0] / seconds[1] > largest.0 {
                largest = (seconds[0] / seconds[1], query.0);
            }
        }
    }
    let figures = Figures::of_pairs(Reference::FullAccess, &sums_ms);
    let baseline = figures.baseline_ratio.map(|ratio| format!("; the baseline's ratio is {ratio:.2}"));
    let count = workload.queries.len();
    let (ratio, name) = largest;
    let baseline = baseline.unwrap_or_default();
    Ok((figures, format!("sum of {count} queries; largest ratio {ratio:.2}, for {name}{baseline}")))
}
