//! The life cycle of stored data, compared with a model after each step of a random history.
//!
//! `TREFOIL_LIFE_CYCLE_SEED` chooses another history. Each has all kinds of steps, and lasts long enough for every rewrite.
//! The cluster gets such a history only from `cargo x test --full`, and otherwise a short one.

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
use history::Step::{
    BackUp, Cancel, Compact, Delete, DeleteDashboard, Flush, Mask, PassTime, Pin, Push, PushLate, RepeatPush,
    RestoreInPlace, RestoreOnNewHost, Undo, Unpin,
};
use history::{History, Step};

/// A user deletes new data by mistake, notices that when it is gone, and gets it back. Single steps would seldom meet in this order.
const MISTAKE: &[Step] = &[Push, BackUp, Delete, PassTime, PassTime, Undo];

/// An episode arrives when the one next to it has been rewritten.
const LATE_EPISODE: &[Step] = &[Push, PassTime, PassTime, PassTime, PushLate, Flush, Compact];

/// The sequences of steps that a history has in random order, and how often it has each.
const SEQUENCES: [(&[Step], usize); 15] = [
    (MISTAKE, 1),
    (&[Push], 2),
    (&[RepeatPush], 1),
    (&[Flush], 1),
    (&[Compact], 2),
    (&[PassTime], 5),
    (&[Mask], 1),
    (&[Pin], 3),
    (&[Unpin], 1),
    (&[Delete], 3),
    (&[Cancel], 1),
    (&[DeleteDashboard], 1),
    (&[BackUp], 2),
    (&[RestoreOnNewHost], 2),
    (&[RestoreInPlace], 1),
];

async fn live(node_count: usize, default_seed: u64, is_whole: bool) {
    let seed = std::env::var("TREFOIL_LIFE_CYCLE_SEED").map_or(default_seed, |text| text.parse().unwrap());
    let mut random = Random(seed.wrapping_mul(0x9e37_79b9_7f4a_7c15) | 1);
    let mut sequences: Vec<&[Step]> =
        SEQUENCES.iter().flat_map(|(steps, count)| vec![*steps; *count]).collect();
    random.shuffle(&mut sequences);
    let sequences = if is_whole { [&sequences.concat(), LATE_EPISODE].concat() } else { MISTAKE.to_vec() };
    let steps = [&[Push, BackUp], &sequences[..], &[BackUp, RestoreOnNewHost]].concat();

    let mut history = History::new(Deployment::start(TestClock::start(), node_count).await, random);
    for (number, step) in steps.into_iter().enumerate() {
        println!("seed {seed}, step {number}: {step:?}");
        history.take(step).await;
    }
    let unseen = history.unseen_effects();
    println!("seed {seed} agrees with the model, and has no {unseen:?}");
    // Pins and deletions can leave nothing to rewrite in another history.
    assert!(unseen.is_empty() || seed != default_seed || !is_whole, "the history has no {unseen:?}");
}

#[tokio::test]
async fn one_server_agrees_with_the_model() {
    live(1, 1, true).await;
}

#[tokio::test]
async fn three_nodes_agree_with_the_model() {
    live(3, 2, testkit::campaign(false, true)).await;
}
