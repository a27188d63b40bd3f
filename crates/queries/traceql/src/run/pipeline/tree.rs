//! Parents and children of the spans of a trace.

use hashbrown::HashMap;
use model::span::SpanId;

/// Forest of the spans of a trace. Spans are referred to by their index.
///
/// Spans whose parent is missing are roots too. If the parents of corrupt spans form a cycle, one of these spans
/// becomes a root.
#[derive(Debug)]
pub struct Tree {
    parents: Vec<Option<usize>>,
    /// All spans, parents before children.
    order: Vec<usize>,
    /// Number that siblings share; `None` for spans without a parent id.
    sibling_groups: Vec<Option<usize>>,
    child_counts: Vec<usize>,
    nested_sets: Vec<NestedSet>,
}

/// A span's numbers in the nested set model. A depth-first walk counts up from 1, and assigns `left` when it
/// enters a span and `right` when it leaves: a root with two children gets (1, 6), and the children (2, 3)
/// and (4, 5).
///
/// All numbers are 0 if the span is not connected to a true root (a span without a parent id).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct NestedSet {
    pub left: i64,
    pub right: i64,
    /// `left` of the parent; -1 for a root.
    pub parent: i64,
}

impl Tree {
    /// Builds the tree from the span id and parent id of each span.
    pub fn new(ids: impl Iterator<Item = (SpanId, SpanId)>) -> Self {
        let ids: Vec<(SpanId, SpanId)> = ids.collect();
        let mut indices = HashMap::with_capacity(ids.len());
        for (at, (id, _)) in ids.iter().enumerate() {
            indices.entry(*id).or_insert(at);
        }
        let parent_of = |(at, (_, parent)): (usize, &(SpanId, SpanId))| {
            (*parent != [0; 8]).then(|| indices.get(parent).copied().filter(|index| *index != at))?
        };
        let parents: Vec<Option<usize>> = ids.iter().enumerate().map(parent_of).collect();
        let mut groups = HashMap::new();
        let mut group_of = |(_, parent): &(SpanId, SpanId)| {
            let next = groups.len();
            (*parent != [0; 8]).then(|| *groups.entry(*parent).or_insert(next))
        };
        let sibling_groups = ids.iter().map(&mut group_of).collect();
        let mut child_counts = vec![0; ids.len()];
        parents.iter().flatten().for_each(|parent| child_counts[*parent] += 1);
        let nested_sets = vec![NestedSet::default(); ids.len()];
        let order = Vec::with_capacity(ids.len());
        let mut tree = Self { parents, order, sibling_groups, child_counts, nested_sets };
        tree.number_spans(&ids);
        tree
    }

    /// Fills `order` and `nested_sets`, and breaks cycles.
    fn number_spans(&mut self, ids: &[(SpanId, SpanId)]) {
        let has_parent_id = |at: usize| ids[at].1 != [0; 8];
        let mut children = UnvisitedChildren::new(&self.parents);
        let mut visited = vec![false; self.parents.len()];
        let mut counter = 0;
        let (orphans, roots): (Vec<usize>, Vec<usize>) = (0..self.parents.len())
            .filter(|at| self.parents[*at].is_none())
            .partition(|at| has_parent_id(*at));
        for root in roots {
            self.visit_subtree(root, &mut children, &mut visited, Some(&mut counter));
        }
        for orphan in orphans {
            self.visit_subtree(orphan, &mut children, &mut visited, None);
        }
        // The remaining spans are on cycles or below them. The unvisited span with the smallest id becomes a
        // root, until all are visited. Going by id makes the result independent of the order of the spans.
        let mut cyclic: Vec<usize> = (0..self.parents.len()).filter(|at| !visited[*at]).collect();
        cyclic.sort_by_key(|at| ids[*at]);
        for at in cyclic {
            if !visited[at] {
                self.parents[at] = None;
                self.visit_subtree(at, &mut children, &mut visited, None);
            }
        }
    }

    /// Visits `root` and all spans below it, depth first. Nested sets are numbered if there is a `counter`.
    fn visit_subtree(
        &mut self,
        root: usize,
        children: &mut UnvisitedChildren,
        visited: &mut [bool],
        mut counter: Option<&mut i64>,
    ) {
        let mut assign_next = |number: &mut i64| {
            if let Some(counter) = &mut counter {
                **counter += 1;
                *number = **counter;
            }
        };
        let mut path = vec![root];
        self.enter(root, visited, &mut assign_next);
        while let Some(&at) = path.last() {
            match children.pop(at).filter(|child| !visited[*child]) {
                Some(child) => {
                    self.enter(child, visited, &mut assign_next);
                    path.push(child);
                }
                None if children.is_empty(at) => {
                    assign_next(&mut self.nested_sets[at].right);
                    path.pop();
                }
                // The child was visited already, because it is the root at which a cycle was broken.
                None => {}
            }
        }
    }

    fn enter(&mut self, at: usize, visited: &mut [bool], assign_next: &mut impl FnMut(&mut i64)) {
        visited[at] = true;
        self.order.push(at);
        let mut nested_set = NestedSet::default();
        assign_next(&mut nested_set.left);
        nested_set.parent = match self.parents[at] {
            Some(parent) => self.nested_sets[parent].left,
            None if nested_set.left > 0 => -1,
            None => 0,
        };
        self.nested_sets[at] = nested_set;
    }

    /// Numbers of the span at `at` in the nested set model.
    pub fn nested_set(&self, at: usize) -> NestedSet {
        self.nested_sets[at]
    }

    /// Number of direct children of the span with index `at`, which is the value of TraceQL's child count.
    pub fn child_count(&self, at: usize) -> usize {
        self.child_counts[at]
    }

    /// Marks the children of marked spans.
    pub fn children_of(&self, marks: &[bool]) -> Vec<bool> {
        self.parents.iter().map(|parent| parent.is_some_and(|parent| marks[parent])).collect()
    }

    /// Marks the descendants of marked spans, up to `levels` below them.
    pub fn descendants_of(&self, marks: &[bool], levels: usize) -> Vec<bool> {
        let mut descendants = vec![false; marks.len()];
        // For each span, how many levels of its descendants must be marked.
        let mut levels_below = vec![0; marks.len()];
        for &at in &self.order {
            let from_parent: usize = self.parents[at].map_or(0, |parent| levels_below[parent]);
            descendants[at] = from_parent > 0;
            levels_below[at] = if marks[at] { levels } else { from_parent.saturating_sub(1) };
        }
        descendants
    }

    /// Marks the parents of marked spans.
    pub fn parents_of(&self, marks: &[bool]) -> Vec<bool> {
        let mut parents = vec![false; marks.len()];
        for (at, parent) in self.parents.iter().enumerate() {
            if let Some(parent) = parent.filter(|_| marks[at]) {
                parents[parent] = true;
            }
        }
        parents
    }

    /// Marks the ancestors of marked spans, up to `levels` above them.
    pub fn ancestors_of(&self, marks: &[bool], levels: usize) -> Vec<bool> {
        let mut ancestors = vec![false; marks.len()];
        // For each span, how many levels of its ancestors must be marked because of a marked descendant.
        let mut levels_above = vec![0; marks.len()];
        for &at in self.order.iter().rev() {
            let own: usize = if marks[at] { levels } else { levels_above[at] };
            if let Some(parent) = self.parents[at].filter(|_| own > 0) {
                ancestors[parent] = true;
                levels_above[parent] = levels_above[parent].max(own - 1);
            }
        }
        ancestors
    }

    /// Marks the siblings of marked spans. A span is not a sibling of itself.
    pub fn siblings_of(&self, marks: &[bool]) -> Vec<bool> {
        let mut marked_counts = vec![0usize; marks.len()];
        let groups = self.sibling_groups.iter().enumerate();
        for (_, group) in groups.clone().filter(|(at, _)| marks[*at]) {
            if let Some(group) = group {
                marked_counts[*group] += 1;
            }
        }
        let has_marked_sibling = |(at, group): (usize, &Option<usize>)| {
            group.is_some_and(|group| marked_counts[group] > usize::from(marks[at]))
        };
        groups.map(has_marked_sibling).collect()
    }
}

/// Children of each span that were not visited yet, as linked lists.
struct UnvisitedChildren {
    first: Vec<Option<usize>>,
    next_sibling: Vec<Option<usize>>,
}

impl UnvisitedChildren {
    fn new(parents: &[Option<usize>]) -> Self {
        let mut children = Self { first: vec![None; parents.len()], next_sibling: vec![None; parents.len()] };
        for (at, parent) in parents.iter().enumerate().rev() {
            if let Some(parent) = *parent {
                children.next_sibling[at] = children.first[parent].replace(at);
            }
        }
        children
    }

    fn pop(&mut self, parent: usize) -> Option<usize> {
        let child = self.first[parent]?;
        self.first[parent] = self.next_sibling[child];
        Some(child)
    }

    fn is_empty(&self, parent: usize) -> bool {
        self.first[parent].is_none()
    }
}
