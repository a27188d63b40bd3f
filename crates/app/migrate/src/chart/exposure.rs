//! Values that decide who can reach the server: Ingresses, Services and network policies.
//!
//! A translation never exposes more than the original. The other charts route some paths of one product, but Trefoil's Ingress and
//! Service lead to all signals, the UI and the administration. So the translation turns on neither; that is left to the operator.

use super::tables::PODS;
use crate::effect::{Effects, KeyEffect, ignored, not_needed, refused, used_as};
use crate::tree::{self, take};
use serde_json::Value;

/// Effect of an Ingress that is turned on.
pub const INGRESS_OFF: KeyEffect = ignored(
    "Trefoil's Ingress exposes all paths of the server, so it stays off; require tokens, check ingress.host, ingress.tlsSecret and \
     ingress.annotations, and then set ingress.enabled",
);

/// Effect of a Service that may be reachable from outside the cluster.
pub const SERVICE_INTERNAL: KeyEffect = ignored(
    "Trefoil's Service exposes all paths of the server, so it stays inside the cluster; require tokens, and then set service.type \
     together with service.annotations and service.loadBalancerSourceRanges",
);

/// Effect of a value that keeps other pods out.
pub const OPEN_TO_ALL_PODS: KeyEffect = refused(
    "every pod of the cluster could reach the server; remove the key, and name the clients in networkPolicy.clients of the \
     translated values",
);

/// Values of a network policy that admit only some clients, unless they are `true`.
const POLICY_CLIENTS: [&str; 2] = ["networkPolicy.ingress", "networkPolicy.allowExternal"];

/// Takes the exposing values of Loki's, Mimir's and Tempo's charts out of `file`, which has no empty values. The settings of the first
/// enabled Ingress go into `values`.
pub fn take_all(file: &mut Value, values: &mut Value) -> Effects {
    let mut effects = Effects::new();
    for owner in std::iter::once("").chain(PODS.iter().map(|(pods, _)| *pods)) {
        effects.extend(take_ingress(file, &tree::joined(owner, "ingress"), values));
        effects.extend(take_external_service(file, tree::joined(owner, "service")));
    }
    effects.extend(POLICY_CLIENTS.iter().filter_map(|place| take_policy_clients(file, place)));
    effects
}

fn take_ingress(file: &mut Value, place: &str, values: &mut Value) -> Effects {
    let Some(ingress) = take(file, place) else { return Effects::new() };
    if !tree::is_true(&ingress, "enabled") {
        return vec![(place.to_owned(), not_needed("it is off"))];
    }
    if values.get("ingress").is_some() {
        return vec![(place.to_owned(), ignored("Trefoil's chart has only one Ingress"))];
    }
    let host = first_host(&ingress);
    let mut effects = Effects::new();
    for (key, value) in ingress.as_object().into_iter().flatten() {
        let mut copy = |target: &'static str, value: Value| {
            tree::set(values, target, value);
            used_as(target)
        };
        let effect = match key.as_str() {
            "enabled" => INGRESS_OFF,
            "ingressClassName" => copy("ingress.className", value.clone()),
            "annotations" => copy("ingress.annotations", value.clone()),
            "hosts" => match host.map(|host| copy("ingress.host", host.into())) {
                Some(effect) if value.get(1).is_none() => effect,
                Some(_) => ignored("only the first host is kept, in ingress.host"),
                None => ignored("this is a template, or no list of hosts; name the host in ingress.host"),
            },
            "tls" => match host.and_then(|host| tls_secret(value, host)) {
                Some(secret) => copy("ingress.tlsSecret", secret.into()),
                None => ignored(
                    "no Secret is named for the host; set ingress.tlsSecret, or the Ingress has no TLS",
                ),
            },
            "paths" => ignored("Trefoil's Ingress cannot be limited to some paths"),
            _ => ignored("Trefoil's chart has no such value"),
        };
        effects.push((tree::joined(place, key), effect));
    }
    tree::set(values, "ingress.enabled", false.into());
    effects
}

/// The first host of an Ingress. The Ingresses of gateways have sections with `host`, the others plain names.
fn first_host(ingress: &Value) -> Option<&str> {
    let first = &ingress["hosts"][0];
    first.as_str().or(first["host"].as_str()).filter(|host| is_literal(host))
}

/// The Secret that the list `tls` of an Ingress names for `host`.
fn tls_secret<'a>(tls: &'a Value, host: &str) -> Option<&'a str> {
    let wildcard = host.split_once('.').map(|(_, domain)| format!("*.{domain}"));
    let is_host =
        |name: &Value| name.as_str().is_some_and(|name| name == host || Some(name) == wildcard.as_deref());
    let covers_host =
        |entry: &&Value| entry["hosts"].as_array().is_none_or(|names| names.iter().any(is_host));
    tls.as_array()?.iter().find(covers_host)?["secretName"].as_str().filter(|secret| is_literal(secret))
}

/// Whether `text` is no template. The other charts expand templates in some values, and Trefoil's does not.
fn is_literal(text: &str) -> bool {
    !text.contains("{{")
}

fn take_external_service(file: &mut Value, place: String) -> Option<(String, KeyEffect)> {
    tree::text(file, &format!("{place}.type")).filter(|kind| ["LoadBalancer", "NodePort"].contains(kind))?;
    take(file, &place);
    Some((place, SERVICE_INTERNAL))
}

/// Rejects a network policy that admits only some clients, because Trefoil's admits everybody unless it names its own.
fn take_policy_clients(file: &mut Value, place: &str) -> Option<(String, KeyEffect)> {
    if take(file, place)? == true {
        return Some((place.to_owned(), not_needed("it restricts no clients")));
    }
    let is_on = tree::is_true(file, "networkPolicy.enabled");
    Some((place.to_owned(), if is_on { OPEN_TO_ALL_PODS } else { not_needed("the policy is off") }))
}
