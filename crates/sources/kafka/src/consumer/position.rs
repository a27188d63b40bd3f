//! Encodes partition positions as text, which a handler stores together with its rows.

use crate::protocol::{NO_EPOCH, Position};

/// Formats how far `session` has stored a partition, as `SESSION OFFSET EPOCH` with the session in
/// hexadecimal.
pub fn position_text(session: u64, position: Position) -> String {
    format!("{session:x} {} {}", position.offset, position.epoch)
}

fn parse(text: &str, session: &str) -> Option<Position> {
    let mut words = text.split(' ');
    words.next().filter(|word| *word == session)?;
    let offset = words.next()?.parse().ok()?;
    Some(Position { offset, epoch: words.next().map_or(Ok(NO_EPOCH), str::parse).ok()? })
}

/// Returns the latest position among `committed` and those `known` position texts that belong to the same `session`.
pub fn latest(committed: Position, session: &str, known: &[Option<String>]) -> Position {
    known.iter().flatten().filter_map(|text| parse(text, session)).fold(committed, |a, b| {
        // After a truncation the later position has the lower offset.
        let has_epochs = a.epoch >= 0 && b.epoch >= 0;
        std::cmp::max_by_key(a, b, |position| (has_epochs.then_some(position.epoch), position.offset))
    })
}

/// Returns the leader epoch for the position after a batch. No checksum covers the epoch of the `batch`, so it is capped at that
/// of the `leader`. It never falls below `previous`: a new group starts with the leader's epoch, and [`latest`] would otherwise
/// prefer that start to the progress made in older records.
pub fn epoch_after(previous: i32, batch: i32, leader: i32) -> i32 {
    batch.max(previous).min(leader)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn progress_in_records_of_an_earlier_leader_counts() {
        let start = Position { offset: 0, epoch: 5 };
        let stored = Position { offset: 100, epoch: epoch_after(start.epoch, 2, 5) };
        assert_eq!(latest(start, "ab", &[Some(position_text(0xab, stored))]), stored);
        assert_eq!([epoch_after(2, 3, 5), epoch_after(2, 99, 5)], [3, 5]);
    }

    #[test]
    fn the_latest_position_of_the_committing_session_counts() {
        let committed = Position { offset: 100, epoch: 2 };
        assert_eq!(position_text(0xab, committed), "ab 100 2");
        for (text, offset, epoch) in [
            ("ab 120 2", 120, 2),
            ("ab 90 2", 100, 2),
            ("ab 90 3", 90, 3),
            ("ab 120 1", 100, 2),
            ("ab 120", 120, NO_EPOCH),
            ("cd 120 2", 100, 2),
        ] {
            assert_eq!(
                latest(committed, "ab", &[Some(text.to_owned())]),
                Position { offset, epoch },
                "{text}"
            );
        }
    }
}
