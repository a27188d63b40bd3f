//! Several nodes with real stores in one process, over a network in memory.

#![allow(clippy::unwrap_used)] // in tests, also in the functions around them

mod cluster;
mod copies;
mod faults;
mod questions;
