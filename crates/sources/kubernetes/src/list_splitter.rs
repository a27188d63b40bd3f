//! Splits the JSON of a list into items as it streams in. The API server's cache ignores `limit`, so one response can contain all pods.

use crate::api::MESSAGE_BYTES_MAX;
use base::{Error, Result};

/// Finds the objects in the array `items`, which is the only array at the top of a list. It leaves validation to the JSON parser.
#[derive(Debug, Default)]
pub struct ListSplitter {
    /// The bytes outside the items, such as `{"kind":"PodList","items":[]}`.
    envelope: Vec<u8>,
    /// Start of an item whose end has not arrived.
    item: Vec<u8>,
    depth: usize,
    is_in_items: bool,
    is_in_string: bool,
    is_escaped: bool,
}

impl ListSplitter {
    /// Takes the next bytes, and calls `found` for each complete item.
    ///
    /// # Errors
    /// The errors of `found`, and [`base::ErrorKind::Limit`] for an item that is too large.
    pub fn push(&mut self, bytes: &[u8], found: &mut dyn FnMut(&[u8]) -> Result<()>) -> Result<()> {
        let mut item_start = 0;
        for (at, &byte) in bytes.iter().enumerate() {
            let before = self.depth;
            match byte {
                _ if self.is_escaped => self.is_escaped = false,
                b'"' => self.is_in_string = !self.is_in_string,
                _ if self.is_in_string => self.is_escaped = byte == b'\\',
                b'{' | b'[' => self.depth += 1,
                b'}' | b']' => self.depth = before.saturating_sub(1),
                _ => {}
            }
            // Depth 1 is the list object, 2 its array of items, and 3 an item. So going from 2 to 3 begins an
            // item, and going back ends it. Bytes outside the array belong to the envelope.
            match (self.is_in_items, before, self.depth) {
                (true, 2, 3) => item_start = at,
                (true, 3, 2) => {
                    self.item.extend_from_slice(&bytes[item_start..=at]);
                    found(&self.item)?;
                    self.item.clear();
                }
                (true, _, 2..) => {}
                _ => {
                    self.is_in_items = (before, self.depth, byte) == (1, 2, b'[');
                    self.envelope.push(byte);
                }
            }
        }
        if self.is_in_items && self.depth > 2 {
            self.item.extend_from_slice(&bytes[item_start..]);
        }
        if self.item.len().max(self.envelope.len()) > MESSAGE_BYTES_MAX {
            return Err(Error::limit(format!("an object is larger than {MESSAGE_BYTES_MAX} bytes")));
        }
        Ok(())
    }

    /// The list without its items. It is valid JSON only if the answer was complete.
    pub fn envelope(&self) -> &[u8] {
        &self.envelope
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{Value, json};

    fn split(text: &[u8], size: usize) -> Option<Value> {
        let mut splitter = ListSplitter::default();
        let mut items = Vec::<Value>::new();
        let mut found = |item: &[u8]| {
            items.push(serde_json::from_slice(item).unwrap());
            Ok(())
        };
        text.chunks(size).for_each(|chunk| splitter.push(chunk, &mut found).unwrap());
        let mut list: Value = serde_json::from_slice(splitter.envelope()).ok()?;
        assert_eq!(std::mem::replace(&mut list["items"], items.into()), json!([]));
        Some(list)
    }

    #[test]
    fn any_chunks_give_the_parsed_list_and_a_cut_answer_gives_none() {
        let items = json!([{"a": "}]\"\\", "items": [{"b": [[]]}]}, {}, {"é\\\"": "[{"}]);
        let list = json!({"apiVersion": "[", "items": items, "metadata": {"a": [{}], "continue": "{"}});
        for text in [format!("{list}"), format!("{list:#}")] {
            for size in 1..text.len() {
                assert_eq!(split(text.as_bytes(), size).as_ref(), Some(&list));
                assert_eq!(split(&text.as_bytes()[..size], 7), None);
            }
        }
    }
}
