//! Names the service of a loaded file as the agent would, so that its old and its new lines belong to one service.

use agent_loader::SERVICE_IN_NAMED_PATH;
use model::{Labels, LabelsBuilder};
use regex::Regex;
use std::sync::LazyLock;
use wire::otlp::translate::SERVICE_NAME;

/// Whether a server takes the service from one of `labels`.
pub fn names_service(labels: &Labels) -> bool {
    let sources = limits::Limits::default().discover_service_name;
    labels.iter().any(|(name, _)| name == SERVICE_NAME || sources.iter().any(|source| source == name))
}

/// Returns `labels` with the service of the file or archive member at `path`. Standard input has none.
pub fn with_service(labels: &Labels, path: &str) -> Labels {
    let mut builder = LabelsBuilder::from(labels.as_ref());
    if path != "-"
        && let Some(service) = service_in(path)
    {
        builder.set(SERVICE_NAME, &service);
    }
    builder.build()
}

fn service_in(path: &str) -> Option<String> {
    static EXPRESSIONS: LazyLock<Vec<Regex>> =
        LazyLock::new(|| SERVICE_IN_NAMED_PATH.iter().filter_map(|text| Regex::new(text).ok()).collect());
    let path = std::path::absolute(path).ok()?;
    let path = path.to_string_lossy();
    let found = EXPRESSIONS.iter().rev().find_map(|expression| expression.captures(&path))?;
    Some(found.name(SERVICE_NAME)?.as_str().to_owned())
}
