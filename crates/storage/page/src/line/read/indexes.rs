//! Decodes indexes: template numbers and dictionary indexes (see [`IndexCoding`]).

use super::positions::{Positions, select};
use crate::line::layout::index_coding::{ESCAPE_CODE, IndexCoding, LIST_LEN, MoveToFrontList, NEW_CODE};
use base::{Error, Result};

impl IndexCoding {
    /// Decodes `count` indexes, each below `limit`.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn decode(self, stored: &[u8], count: usize, limit: usize) -> Result<Vec<u32>> {
        let indexes = match self {
            // No limit check is needed, and zeroed memory that is never read costs nothing.
            Self::Zero if limit > 0 => return Ok(vec![0; count]),
            Self::Zero => Some(vec![0; count]),
            Self::BytePlanes(width) => read_planes(stored, count, width),
            Self::MoveToFront(width) => read_move_to_front(stored, count, width),
        };
        self.check_limit(indexes.ok_or_else(|| self.wrong_length(stored, count))?, limit)
    }

    /// Decodes only the indexes at `positions`. Otherwise like [`IndexCoding::decode`].
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn decode_selected(
        self,
        stored: &[u8],
        count: usize,
        limit: usize,
        positions: Positions<'_>,
    ) -> Result<Vec<u32>> {
        let Some(selected) = positions else { return self.decode(stored, count, limit) };
        let selected = || selected.iter().map(|at| *at as usize).filter(|at| *at < count);
        match self {
            Self::Zero => self.check_limit(selected().map(|_| 0).collect(), limit),
            Self::BytePlanes(width) => {
                let planes =
                    split_planes(stored, count, width).ok_or_else(|| self.wrong_length(stored, count))?;
                let mut indexes = vec![0; selected().count()];
                for (plane, bytes) in planes.enumerate() {
                    let bytes = selected().filter_map(|at| bytes.get(at));
                    indexes
                        .iter_mut()
                        .zip(bytes)
                        .for_each(|(index, byte)| *index |= u32::from(*byte) << (8 * plane));
                }
                self.check_limit(indexes, limit)
            }
            Self::MoveToFront(_) => {
                Ok(select(self.decode(stored, count, limit)?.into(), positions).into_owned())
            }
        }
    }

    /// Returns `stored` itself if the coding uses exactly one byte per index.
    pub fn as_bytes(self, stored: &[u8], count: usize) -> Option<&[u8]> {
        (self == Self::BytePlanes(1) && stored.len() == count).then_some(stored)
    }

    fn check_limit(self, indexes: Vec<u32>, limit: usize) -> Result<Vec<u32>> {
        // A fold has no early exit, so it is vectorized.
        let max = indexes.iter().fold(0, |max, index| (*index).max(max));
        if indexes.is_empty() || (max as usize) < limit {
            Ok(indexes)
        } else {
            Err(Error::corrupt(format!("column page: index {max} of {limit}, {self:?}")))
        }
    }

    fn wrong_length(self, stored: &[u8], count: usize) -> Error {
        let len = stored.len();
        Error::corrupt(format!("column page: {len} bytes for {count} indexes, {self:?}"))
    }
}

/// Splits `stored` into `width` planes of `count` bytes.
fn split_planes(stored: &[u8], count: usize, width: u8) -> Option<std::slice::ChunksExact<'_, u8>> {
    (stored.len() == count.checked_mul(usize::from(width))?).then(|| stored.chunks_exact(count.max(1)))
}

fn read_planes(stored: &[u8], count: usize, width: u8) -> Option<Vec<u32>> {
    let mut planes = split_planes(stored, count, width)?;
    let lowest = planes.next().unwrap_or(&[]);
    let mut indexes: Vec<u32> = lowest.iter().copied().map(u32::from).collect();
    for (plane, bytes) in (1..).zip(planes) {
        for (index, byte) in indexes.iter_mut().zip(bytes) {
            *index |= u32::from(*byte) << (8 * plane);
        }
    }
    Some(indexes)
}

/// Decodes `count` one-byte move-to-front codes. They are followed by the byte planes of the escaped indexes.
fn read_move_to_front(stored: &[u8], count: usize, width: u8) -> Option<Vec<u32>> {
    let (codes, escaped) = stored.split_at_checked(count)?;
    let escaped_count = codes.iter().filter(|code| **code == ESCAPE_CODE).count();
    let mut escaped = read_planes(escaped, escaped_count, width)?.into_iter();
    let mut list = MoveToFrontList::new();
    let mut next_new = 0;
    let mut indexes = Vec::with_capacity(count);
    for code in codes {
        let (index, place) = match *code {
            NEW_CODE => {
                next_new += 1;
                (next_new - 1, LIST_LEN)
            }
            ESCAPE_CODE => (escaped.next()?, LIST_LEN),
            code => (*list.0.get(usize::from(code) - 1)?, usize::from(code) - 1),
        };
        list.move_to_front(index, place);
        indexes.push(index);
    }
    Some(indexes)
}
