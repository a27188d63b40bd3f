//! Reads runs of floats without decoding them. A query usually needs only a few runs of a page, so their
//! offsets are cached.
//!
//! `FloatSections::read` decompresses the sections and walks over all runs once to find where each begins.
//! `read_floats` then copies the requested runs, still encoded. A *lane* is the timestamps of either the
//! floats or the other rows (histograms, exemplars) of one run.

use super::clocks::{LaneTimes, Lanes};
use super::encoded_floats::{LaneRows, RunCopier};
use super::floats::FloatColumn;
use super::kinds::RowKinds;
use super::read::lane_lengths;
use super::{HEADS_TAG, KINDS_TAG, OTHERS_TAG, PLANES_TAG};
use crate::cached_page::{CacheKey, CachedPage, HeapSize};
use crate::section::{PageBody, Tag};
use base::{Error, Result};
use model::sample::exemplar_body;
use model::{RunRows, TimeRange};

/// The raw sections of a page, with the offsets of each run in them.
struct FloatSections {
    times: Vec<u8>,
    heads: Vec<u8>,
    planes: Vec<u8>,
    lanes: Lanes,
    /// The offsets of each run. `None` for a run without floats, and for a run that may have histograms.
    places: Vec<Option<RunPlace>>,
}

/// The index of the lane with a run's float timestamps, and the run's byte offsets in `heads` and `planes`.
#[derive(Clone, Copy)]
struct RunPlace {
    lane: usize,
    heads_start: usize,
    planes_start: usize,
}

impl HeapSize for FloatSections {
    fn heap_bytes(&self) -> usize {
        self.times.len()
            + self.heads.len()
            + self.planes.len()
            + self.lanes.heap_bytes()
            + self.places.heap_bytes()
    }
}

impl FloatSections {
    fn read(body: &PageBody<'_>, times_tag: Tag, run_rows: &[u32]) -> Result<Self> {
        let kinds = RowKinds::read_all(body.decoded(KINDS_TAG)?.as_deref(), run_rows)?;
        let section = |tag| body.decoded(tag).map(Option::unwrap_or_default);
        let times = section(times_tag)?;
        let heads = section(HEADS_TAG)?;
        let planes = section(PLANES_TAG)?;
        let mut next_heads = heads.as_slice();
        let mut next_planes = planes.as_slice();
        let mut places = Vec::with_capacity(kinds.len());
        let mut lane = 0;
        let other_count = kinds.iter().map(RowKinds::other_count).sum();
        // The test covers the whole page: unless all its non-float rows are exemplars, any run with such rows
        // may have histograms.
        let has_histograms = other_count > 0 && !are_exemplars(&section(OTHERS_TAG)?, other_count);
        for run in &kinds {
            let heads_start = heads.len() - next_heads.len();
            let planes_start = planes.len() - next_planes.len();
            let has_floats = run.float_count() > 0;
            let has_others = run.other_count() > 0;
            places.push((has_floats && !(has_others && has_histograms)).then_some(RunPlace {
                lane,
                heads_start,
                planes_start,
            }));
            if has_floats {
                FloatColumn::take(run.float_count(), &mut next_heads, &mut next_planes)?;
            }
            // A run has one lane for its floats and then one for its other rows. Empty lanes are not stored.
            lane += usize::from(has_floats) + usize::from(has_others);
        }
        Ok(Self { lanes: Lanes::read(&times, &lane_lengths(&kinds))?, times, heads, planes, places })
    }
}

/// Whether `bodies` are `count` exemplars.
fn are_exemplars(bodies: &[u8], count: usize) -> bool {
    let exemplar = exemplar_body(0.0);
    bodies.len() == count * exemplar.len()
        && bodies.chunks_exact(exemplar.len()).all(|body| body[0] == exemplar[0])
}

/// Whether the float sections are in `cached`, and `read_floats` can read every run of the page from them.
pub fn has_all_floats(cached: &CachedPage) -> bool {
    let sections = cached.get::<FloatSections>(&CacheKey::Floats);
    sections.is_some_and(|sections| sections.places.iter().all(Option::is_some))
}

/// Floats of the runs at `positions`, without their exemplars. The section `times_tag` has clocks. Only rows in `range` are
/// returned, and runs without any are left out. `None` if the page has no columns of floats, or if any of these runs may have
/// histograms.
///
/// # Errors
/// [`base::ErrorKind::Corrupt`].
pub fn read_floats(
    body: &PageBody<'_>,
    (times_tag, run_rows): (Tag, &[u32]),
    positions: &[u32],
    range: TimeRange,
) -> Result<Option<Vec<(u32, RunRows)>>> {
    if !body.has(HEADS_TAG) {
        return Ok(None);
    }
    let sections = body.get_or_decode(CacheKey::Floats, || FloatSections::read(body, times_tag, run_rows))?;
    let mut times = LaneTimes::new(&sections.times, &sections.lanes);
    let mut copier = RunCopier::default();
    let mut runs = Vec::with_capacity(positions.len());
    for position in positions {
        let Some(Some(place)) = sections.places.get(*position as usize) else { return Ok(None) };
        let clock = times.column(place.lane).ok_or_else(|| Error::corrupt("samples: a run has no times"))?;
        let Some(rows) = LaneRows::in_range(&clock, || times.get(place.lane), range) else { continue };
        let mut heads = &sections.heads[place.heads_start..];
        let mut planes = &sections.planes[place.planes_start..];
        let values = FloatColumn::take(clock.part.len(), &mut heads, &mut planes)?;
        runs.push((*position, copier.copy(&clock, &values, &rows)));
    }
    Ok(Some(runs))
}
