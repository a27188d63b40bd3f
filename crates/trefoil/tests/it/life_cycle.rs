//! The life cycle of stored data, compared with a model after each step of a random history.
//!
//! `TREFOIL_LIFE_CYCLE_SEED` chooses another history. Each has all kinds of steps, and lasts long enough for every rewrite.

mod answers;
mod bounds;
mod deployment;
mod episode;
mod history;
mod model;
mod promql;
mod recordings;

use crate::harness::{Random, TestClock};
use deployment::Deployment;
use history::{History, Step};

/// The steps in the random part of a history, and how often each is taken.
const STEPS: [(Step, usize); 14] = [
    (Step::Push, 3),
    (Step::RepeatPush, 1),
    (Step::Flush, 1),
    (Step::Compact, 2),
    (Step::PassTime, 7),
    (Step::Mask, 1),
    (Step::Pin, 3),
    (Step::Unpin, 1),
    (Step::Delete, 4),
    (Step::Cancel, 2),
    (Step::DeleteDashboard, 1),
    (Step::BackUp, 3),
    (Step::RestoreOnNewHost, 2),
    (Step::RestoreInPlace, 2),
];

async fn live(node_count: usize, default_seed: u64) {
    let seed = std::env::var("TREFOIL_LIFE_CYCLE_SEED").map_or(default_seed, |text| text.parse().unwrap());
    let mut random = Random(seed.wrapping_mul(0x9e37_79b9_7f4a_7c15) | 1);
    let mut steps: Vec<Step> = STEPS.iter().flat_map(|(step, count)| vec![*step; *count]).collect();
    random.shuffle(&mut steps);
    let steps = [&[Step::Push, Step::BackUp], &steps[..], &[Step::BackUp, Step::RestoreOnNewHost]].concat();

    let mut history = History::new(Deployment::start(TestClock::start(), node_count).await, random);
    for (number, step) in steps.into_iter().enumerate() {
        println!("seed {seed}, step {number}: {step:?}");
        history.take(step).await;
    }
    let unseen = history.unseen_rewrites();
    // Pins and deletions can leave nothing to rewrite in another history.
    assert!(unseen.is_empty() || seed != default_seed, "the history has no {unseen:?}");
}

#[tokio::test]
async fn one_server_agrees_with_the_model() {
    live(1, 1).await;
}

#[tokio::test]
async fn three_nodes_agree_with_the_model() {
    live(3, 2).await;
}
