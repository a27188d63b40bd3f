//! Requests and limits of pods. Helm merges them with the defaults of Trefoil's chart, and Kubernetes rejects a request above its limit.

use super::TranslatedValues;
use crate::tree::{self, at};
use serde_json::Value;

/// Suffixes of quantities, with their factors.
const UNITS: [(&str, f64); 9] = [
    ("Ki", 1024.0),
    ("Mi", 1_048_576.0),
    ("Gi", 1_073_741_824.0),
    ("Ti", 1_099_511_627_776.0),
    ("m", 1e-3),
    ("k", 1e3),
    ("M", 1e6),
    ("G", 1e9),
    ("T", 1e12),
];

/// Makes sure that no default of Trefoil's chart contradicts a translated value. A limit without a request
/// also becomes the request, and a memory request without a limit removes the default limit. A request above
/// its limit is rejected.
pub fn complete(translated: &mut TranslatedValues) {
    for pods in translated.server_pods().into_iter().chain(["agent".to_owned()]) {
        for resource in ["cpu", "memory"] {
            let [request, limit] = ["requests", "limits"]
                .map(|kind| tree::joined(&pods, &format!("resources.{kind}.{resource}")));
            let values = &mut translated.values;
            match (at(values, &request), at(values, &limit).cloned()) {
                // Kubernetes also uses the limit as the request if no request is set.
                (None, Some(limit)) => tree::set(values, &request, limit),
                // Null removes a default. The chart limits only the memory.
                (Some(_), None) if resource == "memory" => tree::set(values, &limit, Value::Null),
                (Some(wanted), Some(most))
                    if amount(wanted).zip(amount(&most)).is_some_and(|(a, b)| a > b) =>
                {
                    let reason = format!(
                        "the request {wanted} is above the limit {most}, which Kubernetes rejects; change one of them"
                    );
                    translated.refuse(&request, reason);
                }
                _ => {}
            }
        }
    }
}

fn amount(quantity: &Value) -> Option<f64> {
    let Value::String(text) = quantity else { return quantity.as_f64() };
    let with_unit = UNITS.iter().find_map(|(unit, factor)| Some((text.strip_suffix(unit)?, *factor)));
    let (number, factor) = with_unit.unwrap_or((text, 1.0));
    Some(number.parse::<f64>().ok()? * factor)
}
