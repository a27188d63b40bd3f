//! Positions as texts, which a handler stores together with its rows.

use crate::protocol::{NO_EPOCH, Position};

/// Text that says how far `session` has stored a partition.
pub fn position_text(session: u64, position: Position) -> String {
    format!("{session:x} {} {}", position.offset, position.epoch)
}

fn parse(text: &str, session: &str) -> Option<Position> {
    let mut words = text.split(' ');
    words.next().filter(|word| *word == session)?;
    let offset = words.next()?.parse().ok()?;
    Some(Position { offset, epoch: words.next().map_or(Ok(NO_EPOCH), str::parse).ok()? })
}

/// The latest of the position that `session` has `committed` and the `known` texts of the same session.
pub fn latest(committed: Position, session: &str, known: &[Option<String>]) -> Position {
    known.iter().flatten().filter_map(|text| parse(text, session)).fold(committed, |a, b| {
        // After a truncation the later position has the lower offset.
        let has_epochs = a.epoch >= 0 && b.epoch >= 0;
        std::cmp::max_by_key(a, b, |position| (has_epochs.then_some(position.epoch), position.offset))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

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
