//! Stores the requests parsed from log lines compactly, by interning repeated values.

use super::access::{AccessLine, Layout, Outcome};
use hashbrown::HashSet;
use logline::Certainty;
use std::hash::Hash;
use std::sync::Arc;

/// Bytes of a shared value besides its texts.
const SHARED_BYTES: usize = 250;
/// Longest name or address of an upstream.
const UPSTREAM_BYTES_MAX: usize = 300;

pub struct Record {
    pub step: usize,
    pub certainty: Certainty,
    pub outcome: Outcome,
    /// See [`AccessLine::is_plain`].
    pub is_plain: bool,
    /// In the unit of the layout.
    pub duration: Option<f64>,
    pub route: Arc<String>,
    pub instance: Arc<String>,
    pub upstream: Arc<[String; 2]>,
    pub layout: Arc<Layout>,
}

#[derive(Default)]
pub struct Records {
    pub all: Vec<Record>,
    names: HashSet<Arc<String>>,
    upstreams: HashSet<Arc<[String; 2]>>,
    pub layouts: HashSet<Arc<Layout>>,
}

/// Interns `value` in `known`. If the value is new, adds its estimated size to `bytes`.
fn share<T: Eq + Hash>(known: &mut HashSet<Arc<T>>, value: T, bytes: &mut usize) -> Arc<T> {
    if let Some(shared) = known.get(&value) {
        return shared.clone();
    }
    *bytes += SHARED_BYTES;
    known.get_or_insert(Arc::new(value)).clone()
}

impl Records {
    /// Adds a request, and returns the bytes that it takes.
    pub fn add(&mut self, line: AccessLine, instance: &str, step: usize) -> usize {
        let mut bytes = 2 * size_of::<Record>();
        let upstream =
            line.upstream.map(|name| if name.len() > UPSTREAM_BYTES_MAX { String::new() } else { name });
        self.all.push(Record {
            step,
            certainty: line.certainty,
            outcome: line.outcome,
            is_plain: line.is_plain,
            duration: line.duration,
            route: share(&mut self.names, line.route, &mut bytes),
            instance: share(&mut self.names, instance.to_owned(), &mut bytes),
            upstream: share(&mut self.upstreams, upstream, &mut bytes),
            layout: share(&mut self.layouts, line.layout, &mut bytes),
        });
        bytes
    }
}
