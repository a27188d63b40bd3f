//! Takes the requests of scanners out of the counts. They would look like a surge, and shift every figure that is taken for each request.

use super::System;
use crate::observations::{Message, Series};
use crate::timeline::{Timeline, first_step, quantile};
use std::collections::BTreeMap;

/// Lowers each of `counts` by at most its entry in `most`, and not below the median of `counts`. Returns the amounts that were
/// subtracted.
fn take(counts: &mut [f64], most: &[f64]) -> Series {
    let usual = quantile(&mut counts[first_step(counts)..].to_vec(), 0.5);
    let taken = |(count, most): (&mut f64, &f64)| {
        let part = most.min((*count - usual).max(0.0));
        *count -= part;
        part
    };
    counts.iter_mut().zip(most).map(taken).collect()
}

impl System<'_> {
    /// Strays are the client errors that a service has logged on top of its usual requests.
    pub fn discount_strays(&mut self, messages: &[Message]) {
        let mut errors: BTreeMap<usize, Series> = BTreeMap::new();
        for message in messages.iter().filter(|message| message.is_client_error) {
            let Some(id) = self.node_id(&message.service) else { continue };
            Timeline::add(errors.entry(id).or_insert_with(|| self.timeline.zeros()), &message.count);
        }
        for (id, errors) in errors {
            let node = &mut self.nodes[id];
            node.strays = take(&mut node.requests.count, &errors);
            let mut rest = node.strays.clone();
            for (_, load) in &mut node.operations {
                let taken = take(&mut load.count, &rest);
                rest.iter_mut().zip(taken).for_each(|(rest, taken)| *rest -= taken);
            }
        }
    }
}
