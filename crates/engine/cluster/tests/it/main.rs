//! Tests of whole clusters: with real stores, in simulated time, and as an abstract model.

// Functions outside of tests may panic as well.
#![allow(clippy::unwrap_used)]

mod invariants;
mod nodes;
mod real_time;
mod simulation;
