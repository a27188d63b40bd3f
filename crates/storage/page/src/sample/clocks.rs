//! Timestamps of samples (`docs/internals/format/page.md`, "TIMES of a sample page").
//!
//! The series of one target are scraped together, so they share all or some of their timestamps. A page stores each such sequence once, as
//! a *clock*. The timestamps of a run form one or two *lanes* (one for floats, one for other rows), and each lane is a contiguous slice of
//! a clock.

use super::integers::{ColumnHead, IntegerColumn};
use crate::cached_page::HeapSize;
use base::{Error, Result};
use hashbrown::HashMap;
use model::varint;
use std::cmp::Reverse;
use std::ops::Range;

/// A timestamp can occur in many clocks. Only this many occurrences are tried as a lane's start, which bounds
/// the encoding time.
const PLACES_MAX: usize = 8;

/// Appends the timestamps of `lanes`, none of which may be empty.
///
/// The longest lanes are placed first, so that shorter lanes can be slices of their clocks. The lanes `[20,
/// 30]` and `[10, 20, 30]` share the clock `[10, 20, 30]`, in which they start at positions 1 and 0.
pub fn encode(lanes: &[&[i64]], out: &mut Vec<u8>) {
    let mut longest_first: Vec<usize> = (0..lanes.len()).collect();
    longest_first.sort_by_key(|lane| Reverse(lanes[*lane].len()));
    let mut clocks = ClockBuilder::default();
    let mut places = vec![(0, 0); lanes.len()];
    for lane in longest_first {
        places[lane] = clocks.find_or_add(lanes[lane]);
    }
    varint::put(out, clocks.clocks.len() as u64);
    for clock in &clocks.clocks {
        varint::put(out, clock.len() as u64);
    }
    for (clock, start) in places {
        varint::put(out, u64::from(clock));
        varint::put(out, u64::from(start));
    }
    let columns: Vec<IntegerColumn> = clocks.clocks.iter().map(|clock| IntegerColumn::new(clock)).collect();
    columns.iter().for_each(|column| column.head.put(out));
    columns.iter().for_each(|column| column.put_planes(out));
}

#[derive(Default)]
struct ClockBuilder<'a> {
    clocks: Vec<&'a [i64]>,
    /// Clocks and positions at which a timestamp occurs.
    places: HashMap<i64, Vec<(u32, u32)>, foldhash::fast::RandomState>,
}

impl<'a> ClockBuilder<'a> {
    /// Returns the index of a clock that contains `lane`, and the position at which the lane starts in it. If
    /// no such clock is found, `lane` is added as a new clock.
    fn find_or_add(&mut self, lane: &'a [i64]) -> (u32, u32) {
        let places = lane.first().and_then(|first| self.places.get(first));
        let contains_lane = |(clock, start): &&(u32, u32)| {
            self.clocks[*clock as usize].get(*start as usize..).is_some_and(|rest| rest.starts_with(lane))
        };
        if let Some(place) = places.and_then(|places| places.iter().find(contains_lane)) {
            return *place;
        }
        let clock = self.clocks.len() as u32;
        self.clocks.push(lane);
        for (ts_ns, at) in lane.iter().zip(0..) {
            let places = self.places.entry(*ts_ns).or_default();
            if places.len() < PLACES_MAX {
                places.push((clock, at));
            }
        }
        (clock, 0)
    }
}

/// Positions of the lanes of a page in its raw TIMES section.
#[derive(Debug)]
pub struct Lanes {
    /// Clock of each lane, and the part of it that belongs to the lane.
    places: Vec<(usize, Range<usize>)>,
    /// For each clock, its column head, its number of timestamps and the range of its byte planes in the section.
    clocks: Vec<(ColumnHead, usize, Range<usize>)>,
}

impl HeapSize for Lanes {
    fn heap_bytes(&self) -> usize {
        self.places.heap_bytes() + self.clocks.heap_bytes()
    }
}

impl Lanes {
    /// Reads the positions and column heads of lanes with the given lengths.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn read(mut raw: &[u8], lane_lengths: &[usize]) -> Result<Self> {
        let raw_len = raw.len();
        let corrupt = || Error::corrupt("times: wrong clocks");
        let input = &mut raw;
        let mut next = |limit: usize| -> Result<usize> {
            let value = varint::take(input).and_then(|value| usize::try_from(value).ok());
            value.filter(|value| *value <= limit).ok_or_else(corrupt)
        };
        let count = next(lane_lengths.len())?;
        // Each clock equals a complete lane, so all clocks together cannot be longer than all lanes together.
        let mut length_left: usize = lane_lengths.iter().sum();
        let mut clock_lengths = Vec::with_capacity(count);
        for _ in 0..count {
            let length = next(length_left)?;
            length_left -= length;
            clock_lengths.push(length);
        }
        let mut places = Vec::with_capacity(lane_lengths.len());
        for length in lane_lengths {
            let clock = next(count)?;
            let clock_length = clock_lengths.get(clock).copied().ok_or_else(corrupt)?;
            let start = next(clock_length.checked_sub(*length).ok_or_else(corrupt)?)?;
            places.push((clock, start..start + length));
        }
        let heads: Vec<ColumnHead> = (0..count).map(|_| ColumnHead::take(input)).collect::<Result<_>>()?;
        let columns = heads.into_iter().zip(clock_lengths);
        let place = |(head, length): (ColumnHead, usize)| {
            let start = raw_len - input.len();
            Ok((head, length, start..start + head.take_planes(length, input)?.len()))
        };
        let clocks = columns.map(place).collect::<Result<_>>()?;
        if !input.is_empty() {
            return Err(corrupt());
        }
        Ok(Self { places, clocks })
    }
}

/// Timestamps of one lane, as a part of its encoded clock.
#[derive(Clone, Debug)]
pub struct LaneColumn<'a> {
    /// Parameters of the clock.
    pub head: ColumnHead,
    /// Byte planes of the clock.
    pub planes: &'a [u8],
    /// Number of timestamps of the clock.
    pub count: usize,
    /// Positions of the lane's timestamps in the clock.
    pub part: Range<usize>,
}

/// Timestamps of the lanes of a page. Clocks are decoded when they are first needed.
#[derive(Debug)]
pub struct LaneTimes<'a> {
    raw: &'a [u8],
    lanes: &'a Lanes,
    /// Timestamps of each clock that was decoded.
    decoded: Vec<Option<Vec<i64>>>,
}

impl<'a> LaneTimes<'a> {
    /// Timestamps of the `lanes` that were read from `raw`.
    pub fn new(raw: &'a [u8], lanes: &'a Lanes) -> Self {
        Self { raw, lanes, decoded: vec![None; lanes.clocks.len()] }
    }

    /// Encoded timestamps of lane `lane`.
    pub fn column(&self, lane: usize) -> Option<LaneColumn<'a>> {
        let (clock, part) = self.lanes.places.get(lane)?;
        let (head, count, planes) = self.lanes.clocks.get(*clock)?;
        Some(LaneColumn {
            head: *head,
            planes: self.raw.get(planes.clone())?,
            count: *count,
            part: part.clone(),
        })
    }

    /// Timestamps of lane `lane`; empty if there is no such lane.
    pub fn get(&mut self, lane: usize) -> &[i64] {
        let Some((clock, part)) = self.lanes.places.get(lane) else { return &[] };
        let (Some(decoded), Some((head, length, planes))) =
            (self.decoded.get_mut(*clock), self.lanes.clocks.get(*clock))
        else {
            return &[];
        };
        let ts_ns = decoded.get_or_insert_with(|| {
            let mut ts_ns = Vec::new();
            head.decode(&self.raw[planes.clone()], *length, &mut ts_ns);
            ts_ns
        });
        ts_ns.get(part.clone()).unwrap_or(&[])
    }
}

#[cfg(test)]
mod tests;
