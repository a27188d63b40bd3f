use super::*;
use error_groups::{Aliases, Query, Reason};
use model::service::ServiceId;

/// News of the service `api` since the millisecond 100, with the id `error` for all places.
fn news(error: &str, place: &str) -> News {
    let id = format!("{error} in {place}");
    News {
        aliases: Aliases { everywhere: error.to_owned(), here: vec![id.clone()], ..Aliases::default() },
        id,
        service: ServiceId { name: "api".to_owned(), ..ServiceId::default() },
        display_name: String::new(),
        title: String::new(),
        reason: Reason::New,
        since_ms: 100,
        look_back_ms: 0,
        version: String::new(),
        trace_id: String::new(),
        query: Query::default(),
    }
}

/// The ids of `found` after a restart with alerts that have these ids and have begun at these milliseconds.
fn ids(found: &[News], alerts: &[(&str, i64)]) -> Vec<String> {
    let labels = |id| Labels::from_pairs([(ERROR_ID, id), (REASON, "new"), (SERVICE, "api")]);
    let alerts = Vec::from_iter(alerts.iter().map(|&(id, active_ms)| (labels(id), active_ms * MS_NS)));
    let takeover = Takeover::new(found, &Vec::from_iter(alerts.iter().map(|(labels, ns)| (labels, *ns))));
    found.iter().map(|news| takeover.id_of(news).to_owned()).collect()
}

#[test]
fn an_alert_about_all_places_goes_on_for_those_without_their_own() {
    let found = [news("a", "eu"), news("a", "us"), news("b", "eu")];
    assert_eq!(ids(&found, &[("a", 200)]), ["a", "a", "b in eu"]);
    assert_eq!(ids(&found, &[("a", 200), ("a in us", 300)]), ["a", "a in us", "b in eu"]);
}

#[test]
fn an_alert_goes_on_for_an_error_with_another_fingerprint_but_not_for_a_later_error() {
    assert_eq!(ids(&[news("a", "eu")], &[("former", 200)]), ["former"]);
    assert_eq!(ids(&[news("a", "eu")], &[("former", 50)]), ["a in eu"]);
}
