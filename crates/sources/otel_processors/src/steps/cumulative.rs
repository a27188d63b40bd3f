//! The `deltatocumulative` processor, which adds up the points of sums and histograms with delta temporality.
//!
//! Each stream, identified by a hash (`identity`), keeps its running total. `accumulate` adds that total to
//! an incoming point, and stores the result as the new total: the deltas 3 and 2 become 3 and 5. Late points,
//! and points beyond the limits, are dropped. `sweep` removes stale streams.

use super::Processor;
use super::settings::Settings;
use crate::data::{FieldContent, Record, Telemetry, put_value};
use crate::ottl::add_histogram;
use crate::ottl::points::{
    Buckets, EXPONENTIAL, HISTOGRAM, Number, START, SUM, TIME, fixed_values, float, set_float,
};
use base::unit::{Period, SECOND_NS};
use base::{Error, Result};
use model::Tenant;
use model::varint::{self, unzigzag, zigzag};
use parking_lot::Mutex;
use std::collections::HashMap;
use wire::protobuf::put_message;
use xxhash_rust::xxh3::xxh3_128;

/// Field numbers in the message that holds a metric's data points, followed by the temporality values.
const TEMPORALITY: u32 = 2;
const IS_MONOTONIC: u32 = 3;
const DELTA: u64 = 1;
const CUMULATIVE: u64 = 2;

/// Field numbers in histogram points. `SIGNS` has those of the positive and the negative buckets.
const VALUE_SUM: u32 = 5;
const BOUNDS: u32 = 7;
const SCALE: u32 = 6;
const ZERO_COUNT: u32 = 7;
const SIGNS: [u32; 2] = [8, 9];
const ZERO_THRESHOLD: u32 = 14;

/// Maximum number of buckets per sign. An exponential histogram that needs more gets a lower scale.
const BUCKETS_MAX: i64 = 160;
const STATE_BYTES_MAX: usize = 128 << 20;
const SWEEP_INTERVAL_NS: i64 = 60 * SECOND_NS;

/// The processor `deltatocumulative`.
#[derive(Debug)]
pub struct DeltaToCumulative {
    stale_ns: i64,
    streams_max: usize,
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    /// Totals by the hash of tenant, resource, scope, metric and attributes.
    streams: HashMap<u128, Stream>,
    bytes: usize,
    swept_ns: i64,
    /// Points that were dropped since the last sweep.
    over_limit: u64,
    out_of_order: u64,
}

#[derive(Debug)]
struct Stream {
    total: Record<'static>,
    bytes: usize,
    seen_ns: i64,
}

impl DeltaToCumulative {
    pub fn new(settings: &Settings) -> Result<Self> {
        let stale_ns = settings.optional("max_stale").unwrap_or(Period::seconds(300)).ns();
        if stale_ns <= 0 {
            return Err(Error::invalid("max_stale must be longer than 0s"));
        }
        let streams_max = settings.optional("max_streams").filter(|max| *max > 0).unwrap_or(usize::MAX);
        Ok(Self { stale_ns, streams_max, state: Mutex::default() })
    }

    /// Replaces the values of `point` with the totals of its stream. Returns whether the point is kept.
    fn accumulate(
        &self,
        state: &mut State,
        id: u128,
        point: &mut Record<'_>,
        kind: u32,
        now_ns: i64,
    ) -> bool {
        let mut other_streams = state.streams.len();
        let mut other_bytes = state.bytes;
        if let Some(Stream { total, bytes, .. }) = state.streams.get_mut(&id) {
            if point.number(START) < total.number(START) || point.number(TIME) <= total.number(TIME) {
                state.out_of_order += 1;
                return false;
            }
            add_total(point, total, kind);
            other_streams -= 1;
            other_bytes -= *bytes;
        }
        let stream = Stream::new(point, kind, now_ns);
        if other_streams >= self.streams_max || other_bytes + stream.bytes > STATE_BYTES_MAX {
            state.over_limit += 1;
            return false;
        }
        state.bytes = other_bytes + stream.bytes;
        state.streams.insert(id, stream);
        true
    }

    fn sweep(&self, state: &mut State, now_ns: i64) {
        if (0..SWEEP_INTERVAL_NS).contains(&now_ns.saturating_sub(state.swept_ns)) {
            return;
        }
        state.streams.retain(|_, stream| now_ns.saturating_sub(stream.seen_ns) <= self.stale_ns);
        state.bytes = state.streams.values().map(|stream| stream.bytes).sum();
        if state.over_limit > 0 {
            tracing::warn!(
                points = state.over_limit,
                "deltatocumulative dropped points at max_streams or at its limit of 128 MiB; remove attributes, or shorten max_stale"
            );
        }
        if state.out_of_order > 0 {
            tracing::warn!(
                points = state.out_of_order,
                "deltatocumulative dropped repeated or late points; check whether two programs send the same stream"
            );
        }
        (state.swept_ns, state.over_limit, state.out_of_order) = (now_ns, 0, 0);
    }
}

impl Processor for DeltaToCumulative {
    fn process<'a>(&'a self, data: Telemetry<'a>, now_ns: i64) -> Result<Telemetry<'a>> {
        self.process_for(None, data, now_ns)
    }

    fn process_for<'a>(
        &'a self,
        tenant: Option<&Tenant>,
        mut data: Telemetry<'a>,
        now_ns: i64,
    ) -> Result<Telemetry<'a>> {
        if !data.signal.has_series() {
            return Ok(data);
        }
        let state = &mut *self.state.lock();
        let scratch = &mut Vec::new();
        self.sweep(state, now_ns);
        let tenant_id = xxh3_128(tenant.map_or("", Tenant::as_str).as_bytes());
        for group in &mut data.resources {
            let resource_id = identity(tenant_id, &[], Some(&mut group.resource), scratch);
            for scope in &mut group.scopes {
                let name = scope.scope.text(1);
                let version = scope.scope.text(2);
                let scope_id = identity(resource_id, &[&name, &version], Some(&mut scope.scope), scratch);
                scope.items.retain_mut(|metric| {
                    let kind = metric.inner_number();
                    if ![SUM, HISTOGRAM, EXPONENTIAL].contains(&kind)
                        || metric.inner_field(TEMPORALITY) != DELTA
                    {
                        return true;
                    }
                    let name = metric.text(1);
                    let unit = metric.text(3);
                    let form = [kind as u8, metric.inner_field(IS_MONOTONIC) as u8];
                    let metric_id = identity(scope_id, &[&name, &unit, &form], None, scratch);
                    let mut points = metric.take_inner();
                    points.retain_mut(|point| {
                        let id = identity(metric_id, &[], Some(point), scratch);
                        self.accumulate(state, id, point, kind, now_ns)
                    });
                    let has_points = !points.is_empty();
                    metric.put_inner(points, true);
                    metric.set_inner_field(TEMPORALITY, CUMULATIVE);
                    has_points
                });
            }
        }
        data.remove_empty();
        Ok(data)
    }
}

/// Hashes `parent`, `texts` and the attributes of `record` into an id. The order of the attributes does not
/// matter.
fn identity(parent: u128, texts: &[&[u8]], record: Option<&mut Record<'_>>, scratch: &mut Vec<u8>) -> u128 {
    scratch.clear();
    scratch.extend(parent.to_le_bytes());
    texts.iter().for_each(|text| varint::put_bytes(scratch, text));
    let mut pairs: Vec<_> = record.into_iter().flat_map(Record::attributes).collect();
    pairs.sort_by(|left, right| left.key.cmp(&right.key));
    for pair in pairs {
        varint::put_bytes(scratch, &pair.key);
        put_message(scratch, 1, |out| put_value(out, &pair.value));
    }
    xxh3_128(scratch)
}

impl Stream {
    /// Copies a point without its attributes and exemplars.
    fn new(point: &mut Record<'_>, kind: u32, seen_ns: i64) -> Self {
        let exemplars = match kind {
            SUM => 5,
            HISTOGRAM => 8,
            _ => 11,
        };
        let mut total = Record::new(point.kind());
        let mut bytes = 2 * size_of::<Self>();
        for number in (START..=ZERO_THRESHOLD).filter(|number| *number != exemplars) {
            for content in point.all_fields(number) {
                bytes += 2 * size_of_val(content);
                let owned = match content {
                    FieldContent::Varint(value) => FieldContent::Varint(*value),
                    FieldContent::Fixed64(value) => FieldContent::Fixed64(*value),
                    FieldContent::Fixed32(value) => FieldContent::Fixed32(*value),
                    FieldContent::Bytes(value) => {
                        bytes += value.len();
                        FieldContent::Bytes(value.to_vec().into())
                    }
                };
                total.add_field(number, owned);
            }
        }
        Self { total, bytes, seen_ns }
    }
}

/// Adds the running `total` to the delta `point`, which also takes over the total's start time.
fn add_total(point: &mut Record<'_>, total: &mut Record<'_>, kind: u32) {
    // A histogram whose bounds have changed restarts from zero.
    if kind == HISTOGRAM && fixed_values(point, BOUNDS) != fixed_values(total, BOUNDS) {
        return;
    }
    point.set_field(START, Some(FieldContent::Fixed64(total.number(START))));
    if kind == SUM {
        match (Number::of(total), Number::of(point)) {
            (Some(Number::Int(old)), Some(Number::Int(new))) => Number::Int(old.wrapping_add(new)).set(point),
            (Some(old), Some(new)) => Number::Float(old.as_float() + new.as_float()).set(point),
            (Some(old), None) => old.set(point),
            (None, _) => {}
        }
        return;
    }
    if kind == EXPONENTIAL {
        align(point, total);
    }
    let has_sums = float(point, VALUE_SUM).and(float(total, VALUE_SUM)).is_some();
    add_histogram(point, total, kind);
    if !has_sums {
        point.set_field(VALUE_SUM, None);
    }
}

/// Gives two exponential histograms the same scale, offsets and zero threshold.
fn align(one: &mut Record<'_>, other: &mut Record<'_>) {
    let histograms = [Exponential::read(one), Exponential::read(other)];
    let span = |sign: usize, scale: i64| {
        let indexes =
            || histograms.iter().flat_map(|histogram| histogram.buckets(sign, scale)).map(|(index, _)| index);
        (indexes().min().unwrap_or(0), indexes().max().unwrap_or(0))
    };
    let mut scale = histograms[0].scale.min(histograms[1].scale);
    // Lower the scale until the buckets of both histograms fit. This ends, because indexes have about 32 bits
    // and each round removes one.
    while [span(0, scale), span(1, scale)].iter().any(|(first, last)| last - first >= BUCKETS_MAX) {
        scale -= 1;
    }
    let offsets = [span(0, scale).0, span(1, scale).0];
    let threshold = histograms[0].zero_threshold.max(histograms[1].zero_threshold);
    histograms[0].write(one, scale, offsets, threshold);
    histograms[1].write(other, scale, offsets, threshold);
}

struct Exponential {
    scale: i64,
    zero_threshold: f64,
    signs: [Buckets; 2],
}

impl Exponential {
    fn read(point: &mut Record<'_>) -> Self {
        Self {
            scale: (unzigzag(point.number(SCALE)) as i32).into(),
            zero_threshold: float(point, ZERO_THRESHOLD).unwrap_or(0.0),
            signs: SIGNS.map(|number| Buckets::of(point, number)),
        }
    }

    /// Returns the index and count of each non-empty bucket. The indexes are converted to `scale`, which must
    /// not exceed the histogram's own.
    fn buckets(&self, sign: usize, scale: i64) -> impl Iterator<Item = (i64, u64)> {
        let buckets = &self.signs[sign];
        let shift = (self.scale - scale).min(63);
        let indexed = (i64::from(buckets.offset as i32)..).zip(&buckets.counts);
        indexed.filter(|(_, count)| **count > 0).map(move |(index, count)| (index >> shift, *count))
    }

    /// Rewrites `point` with the given scale and bucket offsets. If `zero_threshold` is higher than its own,
    /// buckets that start below it move into the zero count.
    fn write(&self, point: &mut Record<'_>, scale: i64, offsets: [i64; 2], zero_threshold: f64) {
        let lower_bound = |index: i64| (index as f64 * (-scale as f64).exp2()).exp2();
        let is_widened = zero_threshold > self.zero_threshold;
        let mut zeros = point.number(ZERO_COUNT);
        for (sign, offset) in offsets.into_iter().enumerate() {
            let mut counts = Vec::new();
            for (index, count) in self.buckets(sign, scale) {
                let at = (index - offset) as usize;
                counts.resize(at + 1, 0);
                let sum = if is_widened && lower_bound(index) < zero_threshold {
                    &mut zeros
                } else {
                    &mut counts[at]
                };
                *sum = sum.saturating_add(count);
            }
            Buckets { offset, counts }.set(point, SIGNS[sign]);
        }
        point.set_field(SCALE, Some(FieldContent::Varint(zigzag(scale))));
        point.set_field(ZERO_COUNT, Some(FieldContent::Fixed64(zeros)));
        if is_widened {
            set_float(point, ZERO_THRESHOLD, zero_threshold);
        }
    }
}
