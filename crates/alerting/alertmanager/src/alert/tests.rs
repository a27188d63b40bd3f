use super::*;

/// An alert with the labels `alertname` and `host`, from and to these seconds.
pub fn alert(name: &str, host: &str, starts: i64, ends: i64, updated: i64) -> Alert {
    const S: i64 = 1_000_000_000;
    Alert {
        labels: Labels::from_pairs([("alertname", name), ("host", host)]),
        annotations: Labels::from_pairs([("summary", "It is down")]),
        starts_ns: starts * S,
        ends_ns: ends * S,
        updated_ns: updated * S,
        has_timeout: false,
        generator_url: "http://trefoil/graph".to_owned(),
        value: None,
        failure: None,
        provenance: None,
        reading: None,
        original_fingerprint: None,
    }
}

#[test]
fn messages_about_one_alert_are_merged() {
    let repeated = alert("A", "h", 20, 110, 20).following(&alert("A", "h", 10, 100, 10));
    assert_eq!((repeated.starts_ns, repeated.ends_ns), (10_000_000_000, 110_000_000_000));
    let resolved = alert("A", "h", 20, 30, 30).following(&repeated);
    assert_eq!(resolved.ends_ns, 30_000_000_000);
    let again = alert("A", "h", 200, 300, 200).following(&resolved);
    assert_eq!(again.starts_ns, 200_000_000_000, "it is another occurrence");
}

#[test]
fn a_late_resolution_from_a_rule_does_not_end_the_next_occurrence() {
    let late = alert("A", "h", 10, 30, 41);
    let next = alert("A", "h", 40, 280, 40);
    let provenance = Some(Provenance::opaque(Policy::unrestricted()).into());
    assert_eq!(Alert { provenance, ..late.clone() }.following(&next).ends_ns, next.ends_ns);
    assert_eq!(
        late.clone().following(&next).ends_ns,
        late.ends_ns,
        "for other senders the last message counts"
    );
}

#[test]
fn a_rule_whose_clock_is_ahead_ends_its_alert() {
    let firing = alert("A", "h", 10, 250, 10);
    let ended = alert("A", "h", 10, 71, 70);
    let provenance = Some(Provenance::opaque(Policy::unrestricted()).into());
    assert_eq!(Alert { provenance, ..ended.clone() }.following(&firing).ends_ns, ended.ends_ns);
    assert_eq!(ended.following(&firing).ends_ns, firing.ends_ns, "for other senders the later end counts");
}

#[test]
fn fingerprints_are_those_of_prometheus() {
    assert_eq!(fingerprint(&Labels::default()), 0xcbf2_9ce4_8422_2325);
    let labels = Labels::from_pairs([("a", "b")]);
    let bytes = [b'a', 255, b'b', 255];
    let expected = bytes.iter().fold(0xcbf2_9ce4_8422_2325_u64, |hash, byte| {
        (hash ^ u64::from(*byte)).wrapping_mul(0x0000_0100_0000_01b3)
    });
    assert_eq!(fingerprint(&labels), expected);
}

#[test]
fn invalid_alerts_are_refused() {
    assert!(alert("A", "h", 10, 5, 10).check().is_err());
    assert!(Alert { labels: Labels::default(), ..alert("A", "h", 1, 5, 1) }.check().is_err());
    assert!(alert("A", "h", 1, 5, 1).check().is_ok());
}
