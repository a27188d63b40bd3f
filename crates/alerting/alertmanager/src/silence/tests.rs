use super::*;
use model::{Labels, MatchOp, Matcher};
use rand::seq::IndexedRandom as _;
use rand::{RngExt as _, SeedableRng as _};

const S: i64 = 1_000_000_000;

fn silence(name: &str, value: &str, starts: i64, ends: i64) -> Silence {
    let matcher =
        SilenceMatcher { name: name.to_owned(), value: value.to_owned(), is_regex: true, is_equal: true };
    Silence {
        id: String::new(),
        matchers: vec![matcher],
        starts_ns: starts * S,
        ends_ns: ends * S,
        updated_ns: 0,
        created_by: "me".to_owned(),
        comment: "maintenance".to_owned(),
        annotations: BTreeMap::new(),
        repeats: None,
        policy: label_access::Policy::unrestricted(),
    }
}

/// The steps of a change, without the storage between them.
impl Silences {
    fn set(&mut self, silence: Silence, now_ns: i64, new_id: &str) -> Result<String> {
        let known = self.get(&silence.id).cloned();
        let silence = silence.settled(known.as_ref().map(|known| &*known.silence), now_ns, new_id)?;
        let id = silence.id.clone();
        let compiled = CompiledSilence::new(silence, &|_| Ok(()))?;
        compiled.check_matchers()?;
        if let Some(known) = known.filter(|known| known.silence.id != id) {
            self.insert(known.with(known.silence.expired(now_ns).unwrap()));
        }
        self.insert(compiled);
        Ok(id)
    }

    fn silence(&self, id: &str) -> Silence {
        let json = serde_json::to_string(&self.get(id).unwrap().silence).unwrap();
        let stored: Silence = serde_json::from_str(&json).unwrap();
        assert_eq!(stored, *self.get(id).unwrap().silence);
        stored
    }

    fn matching(&self, labels: &Labels, now_ns: i64) -> Vec<std::sync::Arc<Silence>> {
        self.candidates(&[labels], now_ns).matching(&[labels], now_ns).remove(0)
    }
}

#[test]
fn silences_match_while_they_are_active() {
    let mut silences = Silences::default();
    let labels = Labels::from_pairs([("host", "db1")]);
    let id = silences.set(silence("host", "db.*", 10, 20), 0, "a").unwrap();
    let matching = |silences: &Silences, second: i64| silences.matching(&labels, second * S).len();
    assert_eq!((matching(&silences, 9), matching(&silences, 10), matching(&silences, 20)), (0, 1, 0));
    let longer = Silence { id: id.clone(), ends_ns: 30 * S, ..silences.silence(&id) };
    assert_eq!(silences.set(longer, 15 * S, "unused").unwrap(), "a");
    let other = Silence { id: id.clone(), ..silence("host", "web.*", 10, 30) };
    assert_eq!(silences.set(other, 16 * S, "b").unwrap(), "b");
    assert_eq!(silences.silence("a").state(16 * S), SilenceState::Expired);
    assert_eq!(matching(&silences, 17), 0);
    assert_eq!(silences.ended_before(20 * S).collect::<Vec<_>>(), ["a"]);
    ["a", "b"].into_iter().for_each(|id| silences.remove(id));
    assert_eq!((silences.count(), silences.memory_bytes()), (0, 0));
}

#[test]
fn an_update_keeps_the_id_if_the_start_is_in_the_same_second() {
    let created_ns = 10 * S + 123_456_789;
    for (starts_ns, expected) in [
        (10 * S + 123_000_000, ("a", created_ns)),
        (10 * S, ("a", created_ns)),
        (10 * S - 1, ("b", 15 * S)),
        (11 * S, ("b", 15 * S)),
    ] {
        let mut silences = Silences::default();
        silences.set(silence("host", "db.*", 0, 20), created_ns, "a").unwrap();
        let longer = Silence { starts_ns, ends_ns: 30 * S, ..silences.silence("a") };
        let id = silences.set(longer, 15 * S, "b").unwrap();
        assert_eq!((id.as_str(), silences.silence(&id).starts_ns), expected, "{starts_ns}");
    }
}

#[test]
fn a_silence_can_repeat() {
    let mut silences = Silences::default();
    let labels = Labels::from_pairs([("host", "db1")]);
    let repeats = serde_json::from_str(r#"{"startTime": "01:00", "endTime": "02:00"}"#).unwrap();
    // From half past one on the first day until half past one on the third.
    let starts = 90 * 60;
    let ends = 90 * 60 + 2 * 86_400;
    let silence = Silence { repeats: Some(repeats), ..silence("host", "db.*", starts, ends) };
    let id = silences.set(silence, 0, "a").unwrap();
    let state = |minute: i64| silences.silence(&id).state(minute * 60 * S);
    let day = 24 * 60;
    for (minute, expected) in [
        (70, SilenceState::Pending),
        (90, SilenceState::Active),
        (120, SilenceState::Pending),
        (day + 60, SilenceState::Active),
        (2 * day + 89, SilenceState::Active),
        (2 * day + 90, SilenceState::Expired),
    ] {
        assert_eq!(state(minute), expected, "{minute}");
        let is_silenced = !silences.matching(&labels, minute * 60 * S).is_empty();
        assert_eq!(is_silenced, expected == SilenceState::Active, "{minute}");
    }
}

#[test]
fn invalid_silences_are_refused() {
    let mut silences = Silences::default();
    for silence in [
        silence("host", ".*", 0, 10),
        silence("host", "(", 0, 10),
        silence("host", "a", 20, 10),
        Silence { id: "none".to_owned(), ..silence("host", "a", 0, 10) },
    ] {
        assert!(silences.set(silence, 5 * S, "a").is_err());
    }
}

#[test]
fn the_index_finds_what_the_matchers_of_all_silences_find() {
    let mut random = rand::rngs::StdRng::seed_from_u64(51);
    let names = ["a", "b", "c"];
    let values = ["", "x", "X", "xy", "y", "x\ny", "ä"];
    let patterns =
        ["", "x", "x|y", "x|", "x.*", ".+", ".*y", "(?i)x", "[^x]", "x?y?", "(x)(.)y", "ä+", "^x$", r"x\b"];
    let mut silences = Silences::default();
    for id in 0..400 {
        let matchers = (0..random.random_range(1..4)).map(|_| {
            let is_regex = random.random_bool(0.6);
            let value = if is_regex { &patterns[..] } else { &values[..] }.choose(&mut random).unwrap();
            let name = names.choose(&mut random).unwrap().to_string();
            SilenceMatcher { name, value: value.to_string(), is_regex, is_equal: random.random_bool(0.8) }
        });
        let silence =
            Silence { id: (id % 300).to_string(), matchers: matchers.collect(), ..silence("", "", 0, 9) };
        silences.insert(CompiledSilence::new(silence, &|_| Ok(())).unwrap());
    }
    let mut pair = |name| Some((name, *values.choose(&mut random)?)).filter(|(_, value)| !value.is_empty());
    let labels: Vec<_> =
        (0..60).map(|_| Labels::from_pairs(names.into_iter().filter_map(&mut pair))).collect();
    let labels: Vec<_> = labels.iter().collect();
    let ops = [[MatchOp::NotEqual, MatchOp::Equal], [MatchOp::NotRegex, MatchOp::Regex]];
    for (labels, found) in labels.iter().zip(silences.candidates(&labels, S).matching(&labels, S)) {
        let matches = |matcher: &SilenceMatcher| {
            let op = ops[usize::from(matcher.is_regex)][usize::from(matcher.is_equal)];
            Matcher::new(&matcher.name, op, &matcher.value).unwrap().matches_labels(Labels::as_ref(labels))
        };
        let all = silences.iter().map(|compiled| compiled.silence.clone());
        assert_eq!(
            found,
            all.filter(|silence| silence.matchers.iter().all(matches)).collect::<Vec<_>>(),
            "{labels}"
        );
    }
}

#[test]
fn a_restricted_silence_is_never_read_without_its_policy() {
    let golden = include_str!("golden/restricted-v1.json");
    let silence = record::decode(golden.as_bytes()).unwrap();
    assert_eq!(silence.policy.selectors(), [r#"{namespace="shop"}"#]);
    assert!(silence.policy.hidden().names().eq(["customers"]));
    assert_eq!(record::decode(&record::encode(&silence).unwrap()).unwrap(), silence);
    assert!(serde_json::from_str::<Silence>(golden).is_err());
    assert!(record::decode(golden.replace("\"version\":1", "\"version\":2").as_bytes()).is_err());
}
