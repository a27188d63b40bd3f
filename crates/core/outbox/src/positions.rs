//! File with the position of each server: the first record that it has not confirmed (`docs/internals/format/outbox.md`).

use base::{Error, Result};
use serde::Deserialize;
use std::collections::BTreeMap;
use std::path::Path;
use wal::Position;

/// Positions by the name of the server.
pub type Positions = BTreeMap<String, Position>;

/// A position in the file: `[SEGMENT, SEQUENCE]`, or an object with these names.
#[derive(Deserialize)]
struct SavedPosition {
    segment: u64,
    sequence: u64,
}

/// Reads the file at `path`. A missing or damaged file counts as empty: the servers then receive the whole queue again, and drop
/// the duplicates.
pub fn load(path: &Path) -> Positions {
    let text = match std::fs::read(path) {
        Ok(text) => text,
        Err(error) => {
            if error.kind() != std::io::ErrorKind::NotFound {
                tracing::error!(
                    file = %path.display(), %error,
                    "cannot read the positions of the servers in the queue; the whole queue is sent again"
                );
            }
            return Positions::new();
        }
    };
    decode(&text).unwrap_or_else(|error| {
        tracing::error!(file = %path.display(), %error, "servers get everything in the queue again");
        Positions::new()
    })
}

fn decode(text: &[u8]) -> Result<Positions> {
    let saved: BTreeMap<String, SavedPosition> = serde_json::from_slice(text)
        .map_err(|error| Error::corrupt("the positions of servers are damaged").with_source(error))?;
    let positions = saved.into_iter();
    Ok(positions
        .map(|(name, SavedPosition { segment, sequence })| (name, Position { segment, sequence }))
        .collect())
}

/// The text of the file.
///
/// # Errors
/// [`base::ErrorKind::Bug`] if serialization fails.
pub fn encode(positions: &Positions) -> Result<Vec<u8>> {
    let saved: BTreeMap<&String, (u64, u64)> =
        positions.iter().map(|(name, at)| (name, (at.segment, at.sequence))).collect();
    serde_json::to_vec(&saved).map_err(|error| Error::bug("cannot write positions").with_source(error))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_forms_of_earlier_versions_are_read() {
        let expected = Positions::from([("a".to_owned(), Position { segment: 7, sequence: 12 })]);
        // The agent has written objects, `remote_write` has written lists.
        assert_eq!(decode(br#"{"a": {"segment": 7, "sequence": 12}}"#).unwrap(), expected);
        assert_eq!(decode(br#"{"a":[7,12]}"#).unwrap(), expected);
        assert_eq!(decode(&encode(&expected).unwrap()).unwrap(), expected);
        for damaged in ["", "{\"a\":[7", "{\"a\":7}", "\0\0\0\0"] {
            assert!(decode(damaged.as_bytes()).is_err(), "{damaged:?}");
        }
    }
}
