//! Findings in an incident file. A file lacks the other services and the time before its range, so a diagnosis of its rows can blame
//! the wrong service. The server that makes the file therefore saves its own findings there.

use super::{Answer, concerns, diagnose, overlaps, past_part};
use crate::QueryRequest;
use api_common::error::HttpResult;
use incident_file::{DIAGNOSIS_BYTES_MAX, Manifest, Redactor};
use model::TimeRange;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

/// Content of [`Manifest::diagnosis`].
#[derive(Debug, Deserialize, Serialize)]
struct SavedFindings {
    findings: Vec<Value>,
    notes: Vec<String>,
}

/// Diagnoses the whole system, and returns the value of [`Manifest::diagnosis`].
///
/// # Errors
/// The errors of a request for findings.
pub async fn to_save(
    request: &QueryRequest,
    manifest: &Manifest,
    redactor: Option<&Redactor>,
) -> HttpResult<String> {
    let Answer { findings, notes, .. } = diagnose(request, past_part(request, manifest.range())?).await?;
    Ok(encode(SavedFindings { findings, notes }, &manifest.services, redactor))
}

fn encode(mut saved: SavedFindings, services: &[String], redactor: Option<&Redactor>) -> String {
    saved.findings.retain(|finding| concerns_any(finding, services));
    for finding in &mut saved.findings {
        let cause = finding["service"].as_str().unwrap_or_default();
        // Evidence quotes log lines of the finding's service, which the user did not choose to share.
        if !services.is_empty() && !cause.is_empty() && !services.iter().any(|name| name == cause) {
            let text =
                format!("The evidence is not in this file, because {cause} is not among its services.");
            finding["evidence"] = json!([{"text": text, "timeMs": null, "query": null, "traceId": null}]);
        }
    }
    if let Some(redactor) = redactor {
        saved.findings.iter_mut().for_each(|finding| redactor.json("", finding));
        saved.notes.iter_mut().for_each(|note| *note = redactor.text(note).into_owned());
    }
    // The findings may take half of the size limit. The other half is left for the notes.
    let count = saved.findings.len();
    let mut bytes = 0;
    saved.findings.retain(|finding| {
        bytes += finding.to_string().len();
        bytes <= DIAGNOSIS_BYTES_MAX / 2
    });
    if saved.findings.len() < count {
        saved.notes.push(format!("The file has the first {} of {count} findings.", saved.findings.len()));
    }
    json!({"findings": saved.findings, "notes": saved.notes}).to_string()
}

fn concerns_any(finding: &Value, services: &[String]) -> bool {
    services.is_empty() || services.iter().any(|service| concerns(finding, service))
}

/// Parses saved findings; `None` if `text` is too large or malformed. The file is untrusted input.
fn decode(text: &str) -> Option<SavedFindings> {
    let saved: SavedFindings =
        serde_json::from_str(Some(text).filter(|text| text.len() <= DIAGNOSIS_BYTES_MAX)?).ok()?;
    let is_finding = |finding: &Value| {
        ["id", "service", "kind", "state", "section", "summary"]
            .iter()
            .all(|field| finding[field].is_string())
            && ["affected", "candidates", "evidence"].iter().all(|field| finding[field].is_array())
            && finding["chart"]["values"].is_array()
    };
    saved.findings.iter().all(is_finding).then_some(saved)
}

/// Replaces the findings computed from the file's data with the findings saved in the file for `range`.
pub(super) fn apply(manifest: &Manifest, range: TimeRange, is_filtered: bool, answer: &mut Answer) {
    // The server that made the file may have examined data that the file lacks, so nothing is reported as unexamined.
    answer.unexamined.clear();
    // For services that were not exported, the file has only part of the traffic.
    answer
        .services
        .retain(|row| manifest.services.is_empty() || manifest.services.contains(&row.summary.name));
    let Some(SavedFindings { findings, notes }) = decode(&manifest.diagnosis) else {
        answer.findings.retain(|finding| concerns_any(finding, &manifest.services));
        let text = "This file has no saved findings. These findings use only the data in the file, so the cause may be outside it.";
        return answer.notes.push(text.to_owned());
    };
    answer.findings = findings.into_iter().filter(|finding| overlaps(finding, range)).collect();
    answer.notes = notes;
    (answer.environments, answer.namespaces) = (Vec::new(), Vec::new());
    let text = "The findings were saved with this file. Their states are those at the end of its range.";
    answer.notes.push(text.to_owned());
    if is_filtered {
        answer.notes.push("Saved findings cannot be filtered by environment or namespace.".to_owned());
    }
}

#[cfg(test)]
mod tests;
