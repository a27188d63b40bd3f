//! Removes from a response the differences that `docs/reference/differences-from-tempo.md` lists for all responses of its kind.

use serde_json::{Map, Value};

/// Changes `response`, which has answered a request for `path`.
pub fn remove(path: &str, response: &mut Value) {
    let is_search = path.to_lowercase().contains("/search");
    let is_compare = response.to_string().contains("__meta_type");
    visit("", response, &|key, fields| {
        fields.retain(|name, value| !is_default(name, value));
        if let Some(Value::String(id)) = fields.get_mut("traceID") {
            *id = format!("{id:0>32}");
        }
        if key == "spans" && is_search {
            fields.remove("name");
            remove_items(fields, "attributes", |attribute| attribute["value"]["stringValue"] == "nil");
        }
        // This field repeats the first spanset, and their order differs.
        if fields.get("spanSets").and_then(Value::as_array).is_some_and(|spansets| spansets.len() > 1) {
            fields.remove("spanSet");
        }
        remove_items(fields, "tags", |tag| tag == "span:childCount");
    });
    // Each server chooses other exemplars. Grafana links those with a trace id.
    let series = response.get_mut("series").and_then(Value::as_array_mut).into_iter().flatten();
    let exemplars: Vec<_> = series.filter_map(|series| series.as_object_mut()?.remove("exemplars")).collect();
    if !exemplars.is_empty() && !is_compare {
        let mut all = exemplars.iter().filter_map(Value::as_array).flatten();
        let is_linked = |one: &Value| {
            one["timestampMs"] != Value::Null && one["labels"].to_string().contains("\"trace:id\"")
        };
        response["hasLinkedExemplars"] = all.all(is_linked).into();
    }
}

fn remove_items(fields: &mut Map<String, Value>, list: &str, is_removed: impl Fn(&Value) -> bool) {
    if let Some(Value::Array(items)) = fields.get_mut(list) {
        items.retain(|item| !is_removed(item));
    }
}

/// Whether protobuf's decoders read a field as if it were absent. The value of an attribute has a type even if it is zero, and an empty
/// message is not an absent one.
fn is_default(name: &str, value: &Value) -> bool {
    !name.ends_with("Value")
        && match value {
            Value::Number(number) => number.as_f64() == Some(0.0),
            Value::String(text) => {
                matches!(text.as_str(), "" | "0") && name != "value" || name == "status" && text == "COMPLETE"
            }
            Value::Array(items) => items.is_empty(),
            _ => false,
        }
}

/// Calls `change` for every object, with the key under which it or its list stands.
fn visit(key: &str, value: &mut Value, change: &dyn Fn(&str, &mut Map<String, Value>)) {
    match value {
        Value::Object(fields) => {
            change(key, fields);
            fields.iter_mut().for_each(|(name, value)| visit(name, value, change));
        }
        Value::Array(items) => items.iter_mut().for_each(|item| visit(key, item, change)),
        _ => {}
    }
}
