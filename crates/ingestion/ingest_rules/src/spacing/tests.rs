use super::table::{GENERATION_ENTRIES, GENERATION_NS};
use super::*;
use crate::plan::PlanCache;
use crate::{HashKey, IngestRule, RuleSet};
use base::Result;
use limits::Limits;
use model::{BatchBuilder, BoxFuture, Labels, Signal, Tenant};
use std::collections::BTreeSet;
use std::sync::LazyLock;

const SECOND_NS: i64 = 1_800_000_000_000_000_000;
const MASK: &str = "action: mask, values: [email]";
const DROP_POD: &str = "action: relabel, relabel_configs: [{action: labeldrop, regex: pod}]";
const REPLACE: &str = r"action: parse, stages: [{replace: {expression: '(\d+)', replace: N}}]";
const TRANSFORM: &str = r#"action: transform, statements: ['set(log.body, "failed")']"#;

/// Pod, nanoseconds after the whole second, and text.
type Line = (String, i64, String);

/// Labels, time and text, as a store tells rows apart.
type StoredRows = BTreeSet<(String, i64, String)>;

/// The two nodes with the tables of a cluster.
#[derive(Default)]
struct Tables(Mutex<[LineSpacer; 2]>);

impl SharedTimes for Tables {
    fn relay<'a>(
        &'a self,
        _: &'a Tenant,
        message: Vec<u8>,
        _: &'a (dyn Fn(&[u8]) -> Result<Vec<u8>> + Sync),
    ) -> BoxFuture<'a, Result<Vec<u8>>> {
        let answer = self.0.lock().iter().try_fold(message, |message, node| node.answer(&message, SECOND_NS));
        Box::pin(std::future::ready(answer))
    }
}

fn logins(users: std::ops::Range<usize>) -> Vec<Line> {
    users.map(|user| ("1".to_owned(), 0, format!("login failed for user{user}@example.com"))).collect()
}

fn compile(actions: &[&str]) -> RuleSet {
    let rule = |action| format!("{{name: rule, signal: logs, selector: '{{}}', {action}}}");
    let rules =
        actions.iter().map(|action| IngestRule::read(config::yaml::parse(&rule(action)).unwrap()).unwrap());
    RuleSet::compile(&rules.collect::<Vec<_>>(), &HashKey::placeholder()).unwrap()
}

/// The stored rows in the order of the push.
fn store(
    spacer: &LineSpacer,
    rules: &RuleSet,
    lines: &[Line],
    received_ns: i64,
    repeats: Repeats,
) -> Vec<(String, i64, String)> {
    static PLANS: LazyLock<PlanCache> = LazyLock::new(PlanCache::default);
    let mut batch = BatchBuilder::new(Tenant::single(), Signal::Line, received_ns);
    for stream in lines.chunk_by(|one, next| one.0 == next.0) {
        for (_, offset_ns, text) in stream {
            batch.add_row(RowRef {
                ts_ns: SECOND_NS + offset_ns,
                body: text.as_bytes(),
                metadata: LabelsRef::EMPTY,
            });
        }
        batch.end_stream(Labels::from_pairs([("app", "a"), ("pod", stream[0].0.as_str())]).as_ref());
    }
    let outcome =
        rules.apply_cached(&batch.build(), &[], &Limits::default(), &PLANS, spacer, repeats).unwrap();
    let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
    let batch = runtime.block_on(spacer.settle(outcome.batch, &outcome.claims)).unwrap();
    let mut stored = Vec::new();
    for stream in batch.streams() {
        let key = |row: RowRef<'_>| {
            (stream.labels.to_string(), row.ts_ns - SECOND_NS, String::from_utf8_lossy(row.body).into_owned())
        };
        stored.extend(stream.rows().map(key));
    }
    stored
}

fn push_at(spacer: &LineSpacer, rules: &RuleSet, lines: &[Line], received_ns: i64) -> StoredRows {
    store(spacer, rules, lines, received_ns, Repeats::Copies).into_iter().collect()
}

fn push(spacer: &LineSpacer, rules: &RuleSet, lines: &[Line]) -> StoredRows {
    push_at(spacer, rules, lines, SECOND_NS)
}

#[test]
fn distinct_lines_stay_distinct_and_retries_add_none_however_they_are_divided_among_pushes_and_nodes() {
    let pods: Vec<Line> = (0..50).map(|pod| (pod.to_string(), 0, "ready".to_owned())).collect();
    // Its sender has moved a repeated line by itself.
    let repeats: Vec<Line> =
        logins(0..50).into_iter().zip(0..).map(|((pod, _, text), at)| (pod, at % 3, text)).collect();
    for (actions, lines) in [
        (&[MASK][..], logins(0..50)),
        (&[MASK], repeats.clone()),
        (&[DROP_POD], pods.clone()),
        (&["action: mask, fields: [pod]"], pods.clone()),
        (&[DROP_POD, MASK], [&pods[..25], &logins(0..25)[..]].concat()),
        (&[REPLACE, DROP_POD], logins(0..50)),
        (&[REPLACE, MASK], logins(0..50)),
        (&[REPLACE], repeats),
        (&[TRANSFORM], logins(0..50)),
    ] {
        let rules = compile(actions);
        for (node_count, secret) in [(1, None), (3, None), (3, Some("a shared secret!"))] {
            let tables = Arc::new(Tables::default());
            let node = |_| match node_count {
                1 => LineSpacer::default(),
                _ => LineSpacer::in_cluster(secret, tables.clone()),
            };
            let nodes: Vec<LineSpacer> = (0..node_count).map(node).collect();
            let mut stored = StoredRows::new();
            let mut turns = nodes.iter().cycle();
            for push_lines in [7, 1, 50] {
                for part in lines.chunks(push_lines) {
                    stored.extend(push(turns.next().unwrap(), &rules, part));
                }
                assert_eq!(stored.len(), 50, "{actions:?} on {node_count} nodes in pushes of {push_lines}");
            }
            assert!(stored.iter().all(|(_, offset_ns, _)| (0..MS_NS).contains(offset_ns)));
        }
    }
}

#[test]
fn times_tell_nothing_about_masked_values() {
    let rules = compile(&[MASK]);
    let alone = |users| push(&LineSpacer::default(), &rules, &logins(users));
    assert_eq!(alone(0..3), alone(7..10));
    assert_eq!(Vec::from_iter(alone(0..3).into_iter().map(|(_, offset_ns, _)| offset_ns)), [0, 1, 2]);
    let in_cluster = |secret| {
        push(&LineSpacer::in_cluster(Some(secret), Arc::new(Tables::default())), &rules, &logins(0..3))
    };
    assert_eq!(in_cluster("one"), alone(0..3));
}

#[test]
fn forgotten_lines_are_not_stored_twice_and_tables_are_bounded() {
    let rules = compile(&[MASK]);
    let spacer = LineSpacer::default();
    let stored = push(&spacer, &rules, &logins(0..50));
    let retry = push_at(&spacer, &rules, &logins(25..50), SECOND_NS + GENERATION_NS);
    assert_eq!(retry.first().map(|(_, offset_ns, _)| *offset_ns), Some(25));
    let late = push_at(&spacer, &rules, &logins(25..50), SECOND_NS + 3 * GENERATION_NS);
    assert!(late != retry && late.is_subset(&stored));
    let mut table = Table::default();
    for line in 0..3 * GENERATION_ENTRIES as u64 {
        table.expire(0);
        table.grant(Claim { place: (line / 10, 0), line });
    }
    assert!(table.entries_max() <= GENERATION_ENTRIES);
}

#[test]
fn parsed_lines_that_stay_distinct_keep_their_times_in_a_cluster() {
    let spacer = LineSpacer::in_cluster(Some("a shared secret!"), Arc::new(Tables::default()));
    let lines = ["open 1", "read 1", "close 1"].map(|text| ("1".to_owned(), 0, text.to_owned()));
    let stored = push(&spacer, &compile(&[REPLACE]), &lines);
    assert_eq!(Vec::from_iter(stored.into_iter().map(|(_, offset_ns, _)| offset_ns)), [0; 3]);
    assert!((1..24).all(|bytes| spacer.answer(&vec![0; bytes], 0).is_err()));
}

#[test]
fn a_run_of_repeats_goes_on_in_the_next_request_at_another_node() {
    let rules = compile(&[]);
    let tables = Arc::new(Tables::default());
    for (repeats, expected) in [(Repeats::Copies, 1), (Repeats::InRequest, 13), (Repeats::AcrossRequests, 25)]
    {
        let mut stored = StoredRows::new();
        for count in [12, 13, 12, 13] {
            let lines = vec![("1".to_owned(), 0, format!("{repeats:?}")); count];
            stored.extend(store(
                &LineSpacer::in_cluster(None, tables.clone()),
                &rules,
                &lines,
                SECOND_NS,
                repeats,
            ));
        }
        assert_eq!(stored.len(), expected, "{repeats:?}");
    }
}

proptest::proptest! {
    #[test]
    fn the_lines_of_a_request_stay_apart_and_in_order_and_a_retry_adds_none(
        picks in proptest::collection::vec((0..2u8, 0..3i64, 0..5usize), 1..40),
        (are_copies, in_cluster, has_rule) in proptest::prelude::any::<(bool, bool, bool)>(),
    ) {
        static RULES: LazyLock<[RuleSet; 2]> = LazyLock::new(|| [compile(&[]), compile(&[MASK])]);
        let texts = ["by a@example.com", "by b@example.com", "by ***", "to a@example.com", "done"];
        let lines: Vec<Line> = picks.iter().map(|(pod, ns, text)| (pod.to_string(), *ns, texts[*text].to_owned())).collect();
        let repeats = if are_copies { Repeats::Copies } else { Repeats::AcrossRequests };
        let start = || match in_cluster {
            true => LineSpacer::in_cluster(Some("a shared secret!"), Arc::new(Tables::default())),
            false => LineSpacer::default(),
        };
        let spacer = start();
        let rules = &RULES[usize::from(has_rule)];
        let stored = store(&spacer, rules, &lines, SECOND_NS, repeats);
        let expected = if are_copies { BTreeSet::from_iter(&lines).len() } else { lines.len() };
        proptest::prop_assert_eq!(BTreeSet::from_iter(&stored).len(), expected);
        let mut seen = BTreeSet::new();
        let mut latest_ns = HashMap::default();
        for (line, (_, stored_ns, _)) in lines.iter().zip(&stored).filter(|(line, _)| seen.insert(*line) || !are_copies) {
            proptest::prop_assert!(latest_ns.insert((&line.0, line.1), *stored_ns) <= Some(*stored_ns));
        }
        for spacer in [spacer, start()] {
            proptest::prop_assert_eq!(&store(&spacer, rules, &lines, SECOND_NS, repeats), &stored);
        }
    }

    #[test]
    fn the_loss_of_one_shared_table_neither_merges_nor_repeats_lines(
        pushes in proptest::collection::vec((0..20usize, 1..6usize), 1..12),
        (lost_at, lost_table, returns) in (0..12usize, 0..2usize, proptest::bool::ANY),
    ) {
        static RULES: LazyLock<RuleSet> = LazyLock::new(|| compile(&[REPLACE]));
        let tables = Arc::new(Tables::default());
        let mut stored = StoredRows::new();
        let mut sent = BTreeSet::new();
        for (at, (first, count)) in pushes.into_iter().enumerate() {
            if at == lost_at {
                let mut nodes = tables.0.lock();
                nodes[lost_table] = LineSpacer::default();
                nodes.rotate_left(usize::from(!returns));
            }
            stored.extend(push(&LineSpacer::in_cluster(None, tables.clone()), &RULES, &logins(first..first + count)));
            sent.extend(first..first + count);
            proptest::prop_assert_eq!(stored.len(), sent.len());
        }
    }
}
