use super::*;
use proptest::prelude::*;
use std::collections::BTreeSet;

/// Names and values of a block; `None` if it cannot be read.
type BlockLabels = Option<BTreeMap<String, BTreeSet<String>>>;

fn summary_of(blocks: &[BlockLabels]) -> Vec<u8> {
    let mut writer = SummaryWriter::default();
    for (number, labels) in (0..).zip(blocks) {
        if labels.is_none() {
            writer.add_unknown(number);
        }
        for (name, values) in labels.iter().flatten() {
            writer.add_label(number, name, values.iter().map(String::as_str));
        }
    }
    writer.finish()
}

fn find(bytes: &[u8], name: Option<&str>, wanted: &[u32]) -> (BTreeSet<String>, Vec<u32>) {
    LabelSummary::check(bytes).unwrap();
    let mut texts = BTreeSet::new();
    let set = wanted.iter().copied().collect();
    let others =
        LabelSummary::open(bytes).unwrap().find(name, &set, |text| _ = texts.insert(text.to_owned()));
    (texts, wanted.iter().copied().filter(|number| others.contains(*number)).collect())
}

fn block(labels: &[(&str, &[&str])]) -> BlockLabels {
    let owned = |values: &[&str]| values.iter().map(|value| value.to_string()).collect();
    Some(labels.iter().map(|(name, values)| (name.to_string(), owned(values))).collect())
}

proptest! {
    #[test]
    fn merged_summaries_find_what_the_blocks_have(
        inputs in prop::collection::vec(prop::collection::vec((
            prop::option::weighted(0.9, prop::collection::btree_map("[abc]", prop::collection::btree_set("[a-e]", 1..3), 0..3)),
            prop::bool::weighted(0.8),
            any::<bool>(),
        ), 0..12), 1..4),
    ) {
        let mut writer = SummaryWriter::default();
        let mut kept = Vec::new();
        for input in &inputs {
            let number = |(labels, is_kept, is_wanted): &(BlockLabels, bool, bool)| {
                kept.extend(is_kept.then(|| (labels.clone(), *is_wanted)));
                is_kept.then(|| kept.len() as u32 - 1)
            };
            let numbers: Vec<_> = input.iter().map(number).collect();
            let bytes = summary_of(&input.iter().map(|(labels, ..)| labels.clone()).collect::<Vec<_>>());
            writer.add_summary(LabelSummary::open(&bytes).unwrap(), &numbers);
        }
        let merged = writer.finish();
        let wanted: Vec<u32> = (0..kept.len() as u32).filter(|at| kept[*at as usize].1).collect();
        let unknown: Vec<u32> = wanted.iter().copied().filter(|at| kept[*at as usize].0.is_none()).collect();
        let labels = || wanted.iter().flat_map(|at| kept[*at as usize].0.iter().flatten());
        prop_assert_eq!(find(&merged, None, &wanted), (labels().map(|(name, _)| name.clone()).collect(), unknown.clone()));
        let values = labels().filter(|(name, _)| *name == "a").flat_map(|(_, values)| values.clone());
        prop_assert_eq!(find(&merged, Some("a"), &wanted), (values.collect(), unknown));
    }
}

#[test]
fn blocks_stand_in_for_values_that_are_too_many() {
    let long: Vec<String> = (0..3000).map(|at| format!("{at:01000}")).collect();
    let long: Vec<&str> = long.iter().map(String::as_str).collect();
    let large = |name| block(&[(name, &long[..1500]), ("app", &["shop"])]);
    let blocks = [block(&[("id", &["1"])]), block(&[("id", &long)]), large("a"), large("b"), large("c")];
    let bytes = summary_of(&blocks);
    assert!(bytes.len() < BYTES_MAX);
    let mut writer = SummaryWriter::default();
    writer.add_summary(LabelSummary::open(&bytes).unwrap(), &[0, 1, 2, 3, 4].map(Some));
    for bytes in [bytes, writer.finish()] {
        let all = [0, 1, 2, 3, 4];
        assert_eq!(find(&bytes, Some("id"), &all), (BTreeSet::new(), vec![0, 1]));
        assert_eq!(find(&bytes, Some("app"), &all), (["shop".to_owned()].into(), vec![]));
        let mut found = ["a", "b", "c"]
            .map(|name| find(&bytes, Some(name), &all))
            .map(|(texts, others)| (texts.len(), others.len()));
        found.sort_unstable();
        assert_eq!(found, [(0, 1), (1500, 0), (1500, 0)]);
        assert_eq!(find(&bytes, None, &all).0.len(), 5);
    }
}

#[test]
fn golden_summary() {
    let file = concat!(env!("CARGO_MANIFEST_DIR"), "/src/keys/golden-v1.labels");
    let blocks = [block(&[("app", &["cart", "shop"])]), None, block(&[("app", &["shop"]), ("pod", &["a"])])];
    if std::env::var_os("TREFOIL_WRITE_GOLDEN").is_some() {
        std::fs::write(file, summary_of(&blocks)).unwrap();
    }
    let mut golden = std::fs::read(file).unwrap();
    assert_eq!(golden, summary_of(&blocks));
    assert_eq!(find(&golden, Some("app"), &[1, 2]), (["shop".to_owned()].into(), vec![1]));
    golden[9] ^= 1;
    assert!(LabelSummary::check(&golden).is_err());
}
