//! Tests of the diagnosis with generated incidents, healthy hours and degenerate observations.

// Functions outside of tests may panic as well.
#![allow(clippy::unwrap_used)]

mod accuracy;
mod degenerate;
mod generator;
mod links;
mod rules;
mod sampling;
mod truth;
mod untraced;
