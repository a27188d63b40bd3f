//! Compares the answers of the servers.

use anyhow::{Result, bail};
use bench::queries::metrics::{Answer, QUERIES, TOLERANCE, difference};
use bench::server::Kind;

/// Compares all answers with those of the first server. Only queries that mean the same to both are compared.
pub fn check(all: &[(Kind, &[Answer])]) -> Result<()> {
    let Some(((_, own), others)) = all.split_first() else { return Ok(()) };
    let mut differences = Vec::new();
    for (at, answer) in own.iter().enumerate() {
        let query = &QUERIES[at % QUERIES.len()];
        if answer.is_empty() {
            differences.push(format!("{}: the answer is empty", query.name));
        }
        for (kind, answers) in others.iter().filter(|(kind, _)| *kind == Kind::Prometheus || query.is_common)
        {
            if let Some(difference) = difference(answer, &answers[at], TOLERANCE) {
                differences.push(format!("{}: {} has {difference}", query.name, kind.name()));
            }
        }
    }
    if differences.is_empty() {
        println!("all answers agree");
        return Ok(());
    }
    bail!("answers differ\n{}", differences.join("\n"))
}
