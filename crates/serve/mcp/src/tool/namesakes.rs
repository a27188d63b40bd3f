//! Handles services that share a name but run in different environments, namespaces or clusters (their
//! `Place`). Findings distinguish them with display names such as `api (billing)`.

use crate::answer::{items, text_of};
use crate::call::{Call, ToolResult};
use model::TimeRange;
use model::labels::GoQuoted;
use model::service::{Place, PlacePart, ServiceId};
use serde_json::Value;

/// Finds the service that `text` names. A display name is looked up among the services that have errors in `range`.
pub async fn resolve(call: &Call<'_>, text: &str, range: TimeRange) -> ToolResult<ServiceId> {
    let plain = ServiceId { name: text.to_owned(), place: Place::default() };
    if !text.ends_with(')') {
        return Ok(plain);
    }
    let answer = call.get_in("/trefoil/api/v1/errors", range, &[("service", text.to_owned())]).await;
    let answer = call.part("the places of services", answer)?;
    let Some(group) = items(&answer["errors"]).first() else {
        call.note("if nothing is found, give the service without its place in parentheses");
        return Ok(plain);
    };
    let name = text_of(&group["service"]);
    if name == text {
        return Ok(plain);
    }
    let add = |place: Place, part: PlacePart| place.with(part, text_of(&group["place"][part.name()]));
    Ok(ServiceId { name: name.to_owned(), place: PlacePart::ALL.into_iter().fold(Place::default(), add) })
}

/// Reads the place from the `labels` of an alert.
pub fn place_of(labels: &Value) -> Place {
    PlacePart::ALL.into_iter().fold(Place::default(), |place, part| {
        place.with(part, part.labels().iter().find_map(|label| labels[*label].as_str()).unwrap_or_default())
    })
}

/// Returns LogQL stages that drop the log lines whose labels contradict `place`. Lines without such labels
/// are kept.
pub fn line_filters(place: &Place) -> String {
    let mut stages = String::new();
    for (part, value) in place.parts() {
        for label in part.labels() {
            stages += &format!(" | {label}=\"\" or {label}={}", GoQuoted(value));
        }
    }
    stages
}
