use super::*;
use crate::run::pipeline::labels::{Category, LabelSet, StreamLabels};
use model::{Labels, LabelsRef};
use proptest::collection::vec;
use proptest::prelude::*;
use std::collections::{BTreeMap, BTreeSet};

/// Change to the labels of a row.
#[derive(Clone, Debug)]
enum Change {
    Set(Category, String, u8),
    Delete(String),
    Rename(String, String),
    Clear,
}

/// More names than an unindexed list may have; the stream has some of them.
fn name() -> impl Strategy<Value = String> {
    (0..90u8).prop_map(|number| format!("n{number}"))
}

fn change() -> impl Strategy<Value = Change> {
    let category = prop_oneof![
        4 => Just(Category::Parsed),
        1 => Just(Category::Metadata),
        1 => Just(Category::Stream),
    ];
    prop_oneof![
        400 => (category, name(), any::<u8>()).prop_map(|(category, name, value)| Change::Set(category, name, value)),
        60 => name().prop_map(Change::Delete),
        20 => (name(), name()).prop_map(|(from, to)| Change::Rename(from, to)),
        1 => Just(Change::Clear),
    ]
}

/// Naive twin of [`LabelSet`], with maps.
#[derive(Default)]
struct Twin {
    added: BTreeMap<String, (u8, String)>,
    deleted: BTreeSet<String>,
    extracted: BTreeSet<String>,
}

impl Twin {
    fn get(&self, stream: &BTreeMap<String, String>, name: &str) -> Option<(u8, String)> {
        if let Some(added) = self.added.get(name) {
            return Some(added.clone());
        }
        let value = stream.get(name).filter(|_| !self.deleted.contains(name))?;
        Some((Category::Stream as u8, value.clone()))
    }

    fn set(&mut self, category: u8, name: &str, value: String) {
        if self.added.get(name).is_some_and(|(known, _)| *known > category) {
            return;
        }
        if category == Category::Parsed as u8 {
            self.extracted.insert(name.to_owned());
        }
        self.added.insert(name.to_owned(), (category, value));
    }

    fn delete(&mut self, name: &str) {
        self.added.remove(name);
        self.deleted.insert(name.to_owned());
    }

    fn apply(&mut self, stream: &BTreeMap<String, String>, change: &Change) {
        match change {
            Change::Set(category, name, value) => self.set(*category as u8, name, value.to_string()),
            Change::Delete(name) => self.delete(name),
            Change::Rename(from, to) => {
                if let Some((_, value)) = self.get(stream, from) {
                    self.set(Category::Parsed as u8, to, value);
                    self.delete(from);
                }
            }
            Change::Clear => *self = Self::default(),
        }
    }

    fn labels(&self, stream: &BTreeMap<String, String>) -> BTreeMap<String, String> {
        let names = stream.keys().chain(self.added.keys());
        names.filter_map(|name| Some((name.clone(), self.get(stream, name)?.1))).collect()
    }
}

fn apply(set: &mut LabelSet, stream: &StreamLabels, change: &Change) {
    match change {
        Change::Set(category, name, value) => set.set(*category, Name::new(name), &value.to_string()),
        Change::Delete(name) => set.delete(Name::new(name)),
        Change::Rename(from, to) => set.rename(stream, Name::new(from), Name::new(to)),
        Change::Clear => set.clear(),
    }
}

proptest! {
    #[test]
    fn labels_equal_those_of_the_twin(changes in vec(change(), 0..300)) {
        let on_stream: BTreeMap<String, String> =
            (0..90).step_by(7).map(|number| (format!("n{number}"), "stream".to_owned())).collect();
        let stream = StreamLabels::new(&Labels::from_pairs(on_stream.iter().map(|(n, v)| (n.as_str(), v.as_str()))));
        let mut set = LabelSet::default();
        let mut twin = Twin::default();
        for change in &changes {
            apply(&mut set, &stream, change);
            twin.apply(&on_stream, change);
        }
        for number in 0..90 {
            let name = format!("n{number}");
            let got = set.get(&stream, Name::new(&name)).map(|(value, category)| (category as u8, value.to_owned()));
            prop_assert_eq!(got, twin.get(&on_stream, &name));
            prop_assert_eq!(set.was_extracted(Name::new(&name)), twin.extracted.contains(&name));
        }
        let mut bytes = Vec::new();
        set.write(&stream, &mut bytes, |_, _| true);
        let labels = LabelsRef::check(&bytes).expect("canonical labels");
        let labels: BTreeMap<String, String> =
            labels.iter().map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
        prop_assert_eq!(labels, twin.labels(&on_stream));
    }
}

/// Item whose hash collides with all others.
struct CollidingItem(TextRange);

impl HasName for CollidingItem {
    fn hash(&self) -> u64 {
        7
    }

    fn name(&self) -> TextRange {
        self.0
    }
}

#[test]
fn the_index_is_right_after_each_removal() {
    let mut list = NameList::default();
    (0..100).for_each(|_| list.push(CollidingItem(TextRange::default())));
    for left in (0..100).rev() {
        list.swap_remove(left / 2);
        let mut positions: Vec<u32> = list.index.iter().copied().collect();
        positions.sort_unstable();
        assert_eq!(positions, (0..left as u32).collect::<Vec<_>>());
    }
    assert!(list.is_empty());
}
