//! Builds attribute lists with unique keys in linear time, even for a hundred thousand attributes.

use super::Attributes;
use std::borrow::Cow;
use std::collections::HashMap;
use wire::otlp::value::{AnyValue, KeyValue};

/// Up to this many keys are searched linearly, which is faster than an index.
const FEW: usize = 32;

/// A builder for attributes with unique keys.
#[derive(Debug, Default)]
pub struct UniquePairs<'a> {
    pairs: Attributes<'a>,
    /// Positions by key. Only used if there are more than [`FEW`] keys.
    places: HashMap<Vec<u8>, usize>,
}

impl<'a> UniquePairs<'a> {
    /// Starts from `pairs`, whose keys must be unique.
    pub fn new(pairs: Attributes<'a>) -> Self {
        let mut new = Self { pairs, places: HashMap::new() };
        if new.pairs.len() > FEW {
            new.index();
        }
        new
    }

    fn index(&mut self) {
        self.places = self.pairs.iter().enumerate().map(|(at, pair)| (pair.key.to_vec(), at)).collect();
    }

    fn place(&self, key: &[u8]) -> Option<usize> {
        if self.places.is_empty() {
            self.pairs.iter().position(|pair| *pair.key == *key)
        } else {
            self.places.get(key).copied()
        }
    }

    /// Whether there is an attribute `key`.
    pub fn contains(&self, key: &[u8]) -> bool {
        self.place(key).is_some()
    }

    /// Sets the attribute `key`. A new one is the last.
    pub fn set(&mut self, key: Cow<'a, [u8]>, value: AnyValue<'a>) {
        if let Some(at) = self.place(&key) {
            self.pairs[at].value = value;
            return;
        }
        if !self.places.is_empty() {
            self.places.insert(key.to_vec(), self.pairs.len());
        }
        self.pairs.push(KeyValue { key, value });
        if self.places.is_empty() && self.pairs.len() > FEW {
            self.index();
        }
    }

    /// The attributes.
    pub fn build(self) -> Attributes<'a> {
        self.pairs
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::data::set_attribute;

    #[test]
    fn many_keys_are_as_unique_as_few() {
        for count in [1, FEW, 3 * FEW] {
            let mut unique = UniquePairs::default();
            let mut naive = Attributes::new();
            for at in 0..3 * count {
                let key: Cow<'static, [u8]> = ((at * 7) % count).to_string().into_bytes().into();
                unique.set(key.clone(), AnyValue::Int(at as i64));
                set_attribute(&mut naive, key, AnyValue::Int(at as i64));
            }
            let mut unique = UniquePairs::new(unique.build());
            assert!(unique.contains(b"0") && !unique.contains(b"x"));
            unique.set(b"0".into(), AnyValue::Empty);
            set_attribute(&mut naive, b"0".into(), AnyValue::Empty);
            assert_eq!(unique.build(), naive);
        }
    }
}
