//! Reduces a failing history to the faults, incidents and workloads that its failure needs.

use crate::history::History;
use anyhow::Result;

/// Returns a part of `history` that still `fails`.
pub fn reduce(mut history: History, mut fails: impl FnMut(&History) -> Result<bool>) -> Result<History> {
    // Workloads go first, because the other attempts are quicker without them.
    remove_items(&mut history, |history| &mut history.workloads, &mut fails)?;
    remove_items(&mut history, |history| &mut history.faults, &mut fails)?;
    remove_items(&mut history, |history| &mut history.incidents, &mut fails)?;
    Ok(history)
}

/// Tries to remove all items of a list, then each half, and so on down to single items.
fn remove_items<T>(
    history: &mut History,
    list: fn(&mut History) -> &mut Vec<T>,
    fails: &mut impl FnMut(&History) -> Result<bool>,
) -> Result<()> {
    let mut chunk_length = list(history).len();
    while chunk_length > 0 {
        let mut start = 0;
        while start < list(history).len() {
            let mut candidate = history.clone();
            let end = list(history).len().min(start + chunk_length);
            list(&mut candidate).drain(start..end);
            if fails(&candidate)? {
                *history = candidate;
            } else {
                start = end;
            }
        }
        chunk_length /= 2;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_necessary_events_remain() {
        let faults =
            |history: &History| Vec::from_iter(history.faults.iter().map(|fault| format!("{fault:?}")));
        for history in (0..100).map(History::generate) {
            let mut random = fastrand::Rng::with_seed(history.seed);
            let mut necessary = faults(&history);
            necessary.dedup();
            necessary.retain(|_| random.bool());
            let reduced =
                reduce(history, |part| Ok(necessary.iter().all(|fault| faults(part).contains(fault))))
                    .unwrap();
            assert_eq!(
                (faults(&reduced), reduced.incidents.len(), reduced.workloads.len()),
                (necessary, 0, 0)
            );
        }
    }
}
