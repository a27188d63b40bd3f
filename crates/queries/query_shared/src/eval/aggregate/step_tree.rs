//! A segment tree over the steps of a query. It adds a value to any number of consecutive steps in
//! logarithmic time.
//!
//! `add` merges the value into the fewest nodes that exactly cover the steps. With 8 steps, `1..6` is covered
//! by the nodes for `1..2`, `2..4` and `4..6`. `drain` then walks down from the root and merges the nodes on
//! each path. It stops where nothing is stored further down, because all steps below that node have the same
//! aggregate.

use crate::eval::partial_aggregate::PartialAggregate;
use crate::eval::sliding_window::merge_into;
use std::ops::Range;

/// The aggregate of a step is the merge of all nodes from the root to its leaf.
pub struct StepTree {
    /// The root is at 1, and the children of `n` are at `2n` and `2n + 1`.
    nodes: Vec<Option<PartialAggregate>>,
    /// Whether any node below each inner node has an aggregate.
    is_divided: Vec<bool>,
}

impl StepTree {
    pub fn new(step_count: u32) -> Self {
        let leaves = (step_count as usize).next_power_of_two();
        Self { nodes: vec![None; 2 * leaves], is_divided: vec![false; leaves] }
    }

    #[inline]
    pub fn add(&mut self, steps: Range<u32>, aggregate: &PartialAggregate) {
        let leaves = self.is_divided.len();
        let mut low = leaves + steps.start as usize;
        let mut high = leaves + steps.end as usize;
        // Climb one level per round. A right child at the start of `low..high`, or a left child at its end,
        // has a parent that extends beyond the range, so it takes the aggregate itself.
        while low < high {
            if low % 2 == 1 {
                self.add_to_node(low, aggregate);
            }
            if high % 2 == 1 {
                self.add_to_node(high - 1, aggregate);
            }
            (low, high) = (low.div_ceil(2), high / 2);
        }
    }

    #[inline]
    fn add_to_node(&mut self, mut node: usize, aggregate: &PartialAggregate) {
        merge_into(&mut self.nodes[node], aggregate);
        // Mark the ancestors as divided, up to the first one that is marked already.
        while node > 1 && !std::mem::replace(&mut self.is_divided[node / 2], true) {
            node /= 2;
        }
    }

    /// Calls `emit` for all steps with an aggregate, ascending, and leaves the tree empty.
    pub fn drain(&mut self, emit: &mut impl FnMut(Range<u32>, &PartialAggregate)) {
        self.drain_node(1, 0..self.is_divided.len() as u32, None, emit);
    }

    fn drain_node(
        &mut self,
        node: usize,
        steps: Range<u32>,
        mut total: Option<PartialAggregate>,
        emit: &mut impl FnMut(Range<u32>, &PartialAggregate),
    ) {
        if let Some(own) = self.nodes[node].take() {
            merge_into(&mut total, &own);
        }
        if self.is_divided.get_mut(node).is_some_and(std::mem::take) {
            let middle = steps.start.midpoint(steps.end);
            self.drain_node(2 * node, steps.start..middle, total, emit);
            self.drain_node(2 * node + 1, middle..steps.end, total, emit);
        } else if let Some(total) = &total {
            emit(steps, total);
        }
    }
}
