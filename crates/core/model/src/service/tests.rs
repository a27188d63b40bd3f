use super::*;
use crate::Labels;

/// The service `api` with `labels`, which are written as `name=value` with spaces between them.
fn api(labels: &str) -> ServiceId {
    let pairs = labels.split_whitespace().map(|pair| pair.split_once('=').unwrap());
    let labels = Labels::from_pairs(pairs.chain([("service_name", "api")]));
    ServiceId::of(labels.as_ref()).unwrap()
}

fn directory(seen: &[&str]) -> ServiceDirectory {
    ServiceDirectory::new("api", &seen.iter().map(|labels| api(labels).place).collect())
}

/// The name of each of `seen` in a directory of all of them.
fn display_names(seen: &[&str]) -> Vec<String> {
    let directory = directory(seen);
    seen.iter().map(|labels| directory.display_name(&api(labels).place).to_owned()).collect()
}

#[test]
fn all_spellings_give_one_place() {
    assert_eq!(
        api(
            "resource.k8s.namespace.name=shop resource.k8s.cluster.name=eu resource.deployment.environment=prod"
        ),
        api("namespace=shop cluster=eu env=prod")
    );
}

#[test]
fn signals_with_different_labels_are_one_service() {
    assert_eq!(display_names(&["namespace=shop", "cluster=eu", "service_namespace=store", ""]), ["api"; 4]);
}

#[test]
fn a_missing_part_is_filled_in_where_one_service_fits() {
    assert_eq!(
        display_names(&[
            "namespace=shop cluster=eu",
            "namespace=billing cluster=us",
            "namespace=shop",
            "cluster=us"
        ]),
        ["api (shop, eu)", "api (billing, us)", "api (shop, eu)", "api (billing, us)"]
    );
}

#[test]
fn rows_that_fit_two_services_belong_to_neither() {
    assert_eq!(
        display_names(&["namespace=shop cluster=eu", "namespace=shop cluster=us", "namespace=shop"]),
        ["api (eu)", "api (us)", "api"]
    );
}

#[test]
fn the_namespace_of_opentelemetry_finds_the_one_with_its_name() {
    assert_eq!(
        display_names(&[
            "namespace=shop",
            "namespace=billing",
            "service_namespace=shop",
            "service_namespace=billing"
        ]),
        ["api (shop)", "api (billing)", "api (shop)", "api (billing)"]
    );
}

#[test]
fn a_service_gets_no_part_from_rows_that_may_be_those_of_another() {
    let staging = api("namespace=staging").place;
    let unplaced = api("env=prod").place;
    let directory = directory(&["namespace=staging", "namespace=prod", "env=prod"]);
    assert_eq!([directory.service_at(&staging), directory.service_at(&unplaced)], [Some(&staging), None]);
}

#[test]
fn of_too_many_places_none_is_completed() {
    let mut seen: Vec<String> = (0..PLACES_MAX).map(|at| format!("namespace=n{at} cluster=eu")).collect();
    seen.push("namespace=n0".to_owned());
    let seen: Vec<&str> = seen.iter().map(String::as_str).collect();
    let is_completed = |seen: &[&str]| directory(seen).service_at(&api("namespace=n0").place).is_some();
    assert!(!is_completed(&seen) && is_completed(&[seen[0], seen[1], "namespace=n0"]));
}
