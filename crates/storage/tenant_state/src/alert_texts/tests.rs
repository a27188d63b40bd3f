use super::*;
use crate::{DeletedValues, Erasure, ErasureStage, KnownErasures};
use model::{Deletion, LabelsRef, Matcher, RowColumns, Signal, Tenant, TimeRange};
use std::sync::Arc;

/// A request for all that contains a word.
struct Word(Tenant, &'static str);

impl Deletion for Word {
    fn tenant(&self) -> &Tenant {
        &self.0
    }

    fn range(&self) -> TimeRange {
        TimeRange::new(0, i64::MAX)
    }

    fn matchers(&self) -> &[Matcher] {
        &[]
    }

    fn removes_streams(&self) -> bool {
        false
    }

    fn remaining(&self, _: LabelsRef<'_>, _: &RowColumns) -> Option<RowColumns> {
        None
    }
}

impl DeletedValues for Word {
    fn filters_apply_to(&self, _: LabelsRef<'_>) -> bool {
        true
    }

    fn covers_labels(&self, labels: LabelsRef<'_>) -> bool {
        labels.iter().any(|(_, value)| self.covers_text(value))
    }

    fn covers_text(&self, text: &str) -> bool {
        text.contains(self.1)
    }
}

fn erasure(tenant: &Tenant, word: &'static str, created_ns: i64) -> Erasure {
    let word = Arc::new(Word(tenant.clone(), word));
    Erasure {
        stage: ErasureStage::Hidden,
        signal: Signal::Line,
        created_ns,
        rows: word.clone(),
        values: word,
    }
}

#[test]
fn a_reading_misses_the_requests_that_its_node_learned_later() {
    let owner = Tenant::single();
    let other = Tenant::new("other").unwrap();
    let ruler = KnownErasures::default();
    let alertmanager = KnownErasures::default();
    let first = erasure(&owner, "a", 10);
    let second = erasure(&owner, "b", 20);
    assert!(ruler.learn(&second, 21) && !ruler.learn(&second, 22));
    let reading = ruler.begin_reading(&owner, Vec::new(), 30);
    alertmanager.learn(&second, 40);
    assert!(alertmanager.missed_by(&owner, &reading).is_empty(), "the ruler knew this request");

    // The older request comes second, and the ruler's clock has been set back.
    alertmanager.learn(&first, 41);
    ruler.learn(&first, 5);
    let outdated = ruler.learned_since(&owner, &reading).outdate(&reading);
    assert!(alertmanager.missed_by(&owner, &outdated).covers_text(&Labels::default(), "a"));

    let own = ruler.begin_reading(&owner, Vec::new(), 50);
    let federated = ruler.begin_reading(&owner, vec![other.clone()], 50);
    alertmanager.learn(&erasure(&other, "c", 60), 60);
    assert!(alertmanager.missed_by(&owner, &own).is_empty());
    assert!(alertmanager.missed_by(&owner, &federated).covers_text(&Labels::default(), "c"));
}

#[test]
fn deleted_values_go_in_every_form_and_the_texts_of_the_rule_stay() {
    let tenant = Tenant::single();
    let known = KnownErasures::default();
    known.learn(&erasure(&tenant, "ada@", 10), 10);
    known.learn(&erasure(&tenant, "error", 10), 10);
    let reading = Reading { plain_labels: vec!["severity".to_owned()], ..Reading::default() };
    let labels = Labels::from_pairs([("app", "shop"), ("severity", "error"), ("user", "ada@example.org")]);
    let eraser = AlertEraser::new(known.missed_by(&tenant, &reading), &labels, &reading).unwrap();
    assert_eq!(
        eraser.labels(),
        Labels::from_pairs([("app", "shop"), ("severity", "error"), ("user", DELETED)])
    );
    let annotations = Labels::from_pairs([
        ("error_title", "no cart"),
        ("evidence", "a line"),
        ("link", "http://crm/?user=ada%40example.org"),
        ("loud", "ADA@EXAMPLE.ORG"),
        ("runbook", "look for the error"),
        ("summary", "100% of ada@example.org: no cart"),
    ]);
    let expected = Labels::from_pairs([
        ("link", DELETED),
        ("loud", DELETED),
        ("runbook", "look for the error"),
        ("summary", "100% of [deleted]: [deleted]"),
    ]);
    assert_eq!(eraser.annotations(&annotations, &["runbook".to_owned()]), expected);
    let urls = ["http://a/graph?q=up", "http://a/graph?q=ada%40", "http://a/ada@"].map(|url| eraser.url(url));
    assert_eq!(urls, ["http://a/graph?q=up", "http://a/graph", ""]);
}
