//! The keys of a configuration that only Trefoil has. `amtool` rejects a file with them, and Grafana drops them when it saves one.

use serde_json::Value;

const OF_RECEIVER: [&str; 2] = ["schedule", "escalation"];
const OF_ROUTE: &str = "wait_for_cause";

/// Removes these keys from `file`, and returns where they were, such as `schedule of receiver "shop"`.
pub fn remove(file: &mut Value) -> Vec<String> {
    let mut places = Vec::new();
    let receivers = file.get_mut("receivers").and_then(Value::as_array_mut).into_iter().flatten();
    for receiver in receivers.filter_map(Value::as_object_mut) {
        let name = receiver.get("name").map(Value::to_string).unwrap_or_default();
        let found = OF_RECEIVER.into_iter().filter(|key| take(receiver, key));
        places.extend(found.map(|key| format!("{key} of receiver {name}")));
    }
    if file.get_mut("route").is_some_and(remove_from_routes) {
        places.push(format!("{OF_ROUTE} of a route"));
    }
    places
}

/// Returns whether `route` or one below it had the key.
fn remove_from_routes(route: &mut Value) -> bool {
    let mut had_key = route.as_object_mut().is_some_and(|route| take(route, OF_ROUTE));
    for child in route.get_mut("routes").and_then(Value::as_array_mut).into_iter().flatten() {
        had_key |= remove_from_routes(child);
    }
    had_key
}

/// Removes `key`, keeps the order of the others, and returns whether it had a value.
fn take(map: &mut serde_json::Map<String, Value>, key: &str) -> bool {
    let has_value = map.get(key).is_some_and(|value| !value.is_null());
    map.retain(|name, _| name != key);
    has_value
}
