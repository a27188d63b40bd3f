//! Counts the exceptions of spans for other features, by the same rule as the groups of errors.

use crate::context::Context;
use crate::pairing::{EventKeys, Pairing, Recording, Tally, has_growing_stack};
use exceptions::Exception;
use model::span::Span;
use xxhash_rust::xxh3::xxh3_64_with_seed;

/// The exceptions that spans have recorded so far. All are remembered, so the caller must lease [`Occurrences::held_bytes`].
pub struct Occurrences(Pairing);

impl Default for Occurrences {
    fn default() -> Self {
        Self(Pairing::unlimited())
    }
}

impl Occurrences {
    /// Adds an exception that `span` recorded at `ts_ns`. Returns `false` if a span that nests with it has recorded it too.
    pub fn add(&mut self, service: &str, span: &Span, ts_ns: i64, exception: &Exception) -> bool {
        let of_service = |hash: u64| xxh3_64_with_seed(service.as_bytes(), hash);
        let text_hash = [&exception.kind, &exception.message]
            .iter()
            .fold(0, |seed, text| xxh3_64_with_seed(text.as_bytes(), seed));
        let text_hash = (has_growing_stack(exception.language) && !exception.message.is_empty())
            .then(|| of_service(text_hash));
        let keys =
            EventKeys { trace: span.trace_id, group: of_service(exception.fingerprint()), text_hash, ts_ns };
        let fields = self.0.fields_of(&Context::default());
        let own = Tally { group: keys.group, ts_ns, is_counted: true, stack_bytes: 0, fields };
        self.0.add_event(&keys, Recording::of_decoded(span, &exception.message), &own).1.is_none()
    }

    /// Approximate memory.
    pub fn held_bytes(&self) -> usize {
        self.0.held_bytes()
    }
}

#[cfg(test)]
mod tests;
