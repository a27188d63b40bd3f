//! The labels that a query needs from an expression. They are passed from the result of the query down to its
//! selectors.
//!
//! For example, `sum by (job) (x)` needs only `job` from `x`, whereas `sum without (pod) (x)` needs every
//! label except `pod`.

use query::promql::parse::ast::METRIC_NAME;
use query::shared::operators::{GroupSide, Grouping, Matching};

#[derive(Clone, Default)]
pub struct Needs {
    /// Labels that the query names.
    pub named: Vec<String>,
    /// If set, the query also needs every label except these, as in a join without `on`.
    pub all_except: Option<Vec<String>>,
}

impl Needs {
    pub fn named(named: Vec<String>) -> Self {
        Self { named, all_except: None }
    }

    pub fn all() -> Self {
        Self { named: Vec::new(), all_except: Some(Vec::new()) }
    }

    /// Whether the query needs `label` even if it does not name it.
    pub fn implies(&self, label: &str) -> bool {
        let excepted = self.all_except.as_ref();
        label != METRIC_NAME && excepted.is_some_and(|names| names.iter().all(|name| name != label))
    }

    pub fn with(&self, names: impl IntoIterator<Item = String>) -> Self {
        let mut needs = self.clone();
        needs.named.extend(names);
        needs
    }

    /// Adds the need for all labels except `excepted`. If such a need exists already, only the labels in both
    /// lists remain excepted.
    fn with_all_except(mut self, excepted: &[String]) -> Self {
        self.all_except.get_or_insert_with(|| excepted.to_vec()).retain(|name| excepted.contains(name));
        self
    }

    /// Returns the labels that an aggregation needs from its operand, given that `self` is needed from its result. An aggregation that
    /// `keeps_series`, such as `topk`, returns its input series with all their labels.
    pub fn of_aggregated(&self, grouping: Option<&Grouping>, keeps_series: bool) -> Self {
        let passed = if keeps_series { self.clone() } else { Self::default() };
        match grouping {
            Some(Grouping { without: false, labels }) => passed.with(labels.clone()),
            Some(Grouping { labels, .. }) => passed
                .with(self.named.iter().filter(|name| !labels.contains(name)).cloned())
                .with_all_except(labels),
            None => passed,
        }
    }

    /// Returns the labels that an operator between two vectors needs from its left and right side.
    /// `set_sides` is `Some` for a set operator, and says for each side whether its series appear in the
    /// result with all their labels. For other operators, that holds only for the "many" side of `group_left`
    /// or `group_right`.
    pub fn of_operands(&self, matching: &Matching, set_sides: Option<[bool; 2]>) -> [Self; 2] {
        let (side, copied) = matching.group.clone().unzip();
        let whole_sides =
            set_sides.unwrap_or([GroupSide::Left, GroupSide::Right].map(|one| side == Some(one)));
        whole_sides.map(|is_whole| {
            let passed = if is_whole { self.clone() } else { Self::named(self.named.clone()) };
            let needs = passed.with(copied.iter().flatten().cloned());
            if matching.on {
                needs.with(matching.labels.clone())
            } else {
                needs.with_all_except(&matching.labels)
            }
        })
    }
}
