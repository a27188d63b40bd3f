//! Encodes indexes: template numbers and dictionary indexes (see [`IndexCoding`]).

use super::entropy::entropy_bits;
use crate::line::layout::index_coding::{ESCAPE_CODE, IndexCoding, LIST_LEN, MoveToFrontList, NEW_CODE};

/// With at most this many distinct indexes, zstd compresses the plain indexes just as well as their move-to-front codes.
const PLANES_ONLY_COUNT_MAX: usize = 48;

/// A dictionary uses move-to-front coding only if that takes at most this percentage of the size of byte planes.
const DICTIONARY_WORTH_PERCENT: u64 = 75;

/// Number of indexes that are encoded both ways to choose a coding.
const SAMPLE_LEN: usize = 2048;

impl IndexCoding {
    /// Coding for indexes below `count` in byte planes.
    pub fn byte_planes(count: usize) -> Self {
        match count {
            0 | 1 => Self::Zero,
            2..=256 => Self::BytePlanes(1),
            257..=0x1_0000 => Self::BytePlanes(2),
            _ => Self::BytePlanes(3),
        }
    }

    /// Chooses the better coding for `indexes`, which are below `count` and numbered in order of first occurrence. Move-to-front coding
    /// wins if indexes recur soon.
    pub fn choose(indexes: &[u32], count: usize) -> Self {
        Self::choose_within(indexes, count, 100)
    }

    /// Like [`IndexCoding::choose`], for a dictionary in a dense page. The bar is higher because a query often needs only a few indexes,
    /// and move-to-front codes cannot be decoded individually.
    pub fn choose_for_dictionary(indexes: &[u32], count: usize) -> Self {
        Self::choose_within(indexes, count, DICTIONARY_WORTH_PERCENT)
    }

    /// Move-to-front coding if it takes at most `percent` of the bits of byte planes.
    fn choose_within(indexes: &[u32], count: usize, percent: u64) -> Self {
        let planes = Self::byte_planes(count);
        let move_to_front = match planes {
            Self::BytePlanes(width) if count > PLANES_ONLY_COUNT_MAX => Self::MoveToFront(width),
            _ => return planes,
        };
        let sample = indexes.get(..SAMPLE_LEN).unwrap_or(indexes);
        let bits = |coding: Self| entropy_bits(&coding.encode(sample), sample.len());
        if bits(move_to_front) * 100 <= bits(planes) * percent { move_to_front } else { planes }
    }

    /// Encodes `indexes`.
    pub fn encode(self, indexes: &[u32]) -> Vec<u8> {
        let mut out = Vec::new();
        match self {
            Self::Zero => {}
            Self::BytePlanes(width) => put_planes(indexes, width, &mut out),
            Self::MoveToFront(width) => put_move_to_front(indexes, width, &mut out),
        }
        out
    }
}

fn put_planes(indexes: &[u32], width: u8, out: &mut Vec<u8>) {
    for plane in 0..width {
        out.extend(indexes.iter().map(|index| (index >> (8 * plane)) as u8));
    }
}

fn put_move_to_front(indexes: &[u32], width: u8, out: &mut Vec<u8>) {
    let mut list = MoveToFrontList::new();
    let mut next_new = 0;
    let mut escaped = Vec::new();
    for index in indexes {
        let place = list.0.iter().position(|known| known == index);
        out.push(match place {
            _ if *index == next_new => NEW_CODE,
            Some(place) => place as u8 + 1,
            None => ESCAPE_CODE,
        });
        if *index == next_new {
            next_new += 1;
        } else if place.is_none() {
            escaped.push(*index);
        }
        list.move_to_front(*index, place.unwrap_or(LIST_LEN));
    }
    put_planes(&escaped, width, out);
}
