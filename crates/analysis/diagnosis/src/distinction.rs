//! Finds an attribute that sets the failed or slow requests apart from the others.
//!
//! `distinction` compares how often each attribute value occurs among the bad and the good spans of an
//! episode. For example, `service.version = 2.1` qualifies if 95 % of the failed spans have it, but only 10 %
//! of the others.

use crate::change::Episode;
use crate::describe::split;
use crate::observations::Span;
use crate::report::Kind;
use crate::symptom::Subject;
use crate::system::System;
use crate::thresholds::distinction::{
    BAD_SHARE_MIN, GOOD_SHARE_MAX, RANK_PENALTY_SHARE, SPANS_MAX, SPANS_MIN,
};
use crate::timeline::largest;
use std::collections::BTreeMap;

/// Attributes whose names contain one of these texts measure a request or its connection. They differ between
/// any two kinds of request.
const SIZES: [&str; 6] = ["length", "size", "bytes", "_count", ".count", "thread"];
/// Attributes whose names contain one of these texts only repeat that a request failed or was slow.
const OUTCOMES: [&str; 7] = ["status", "error", "exception", "duration", "elapsed", "latency", "response"];

pub struct Distinction<'a> {
    pub name: &'a str,
    pub value: &'a str,
    /// Whether the attribute belongs to the process and not to the request.
    pub is_of_source: bool,
    pub bad_share: f64,
    pub good_share: f64,
}

/// Returns the attributes of a span as rank, name and value. The lower rank wins a close comparison: 0 for
/// the version, 1 for the instance, 2 for other attributes of the process, 3 for its zone or region, and 4
/// for attributes of the span. The more specific location comes first, because one bad pod says nothing about
/// its zone.
fn attributes(span: &Span) -> impl Iterator<Item = (u8, &str, &str)> {
    let source = &span.source;
    let own = span
        .attributes
        .iter()
        .filter(|(name, _)| !OUTCOMES.iter().chain(&SIZES).any(|part| name.contains(part)));
    [(0, "service.version", &*source.version), (1, "instance", &*source.instance)]
        .into_iter()
        .chain(source.attributes.iter().map(|(name, value)| {
            (2 + u8::from(name.contains("zone") || name.contains("region")), &**name, &**value)
        }))
        .chain(own.map(|(name, value)| (4, &**name, &**value)))
        .filter(|(_, _, value)| !value.is_empty())
}

pub fn distinction<'a>(
    system: &System<'a>,
    subject: Subject,
    sign: Kind,
    episode: &Episode,
) -> Option<Distinction<'a>> {
    let (bad, good) = split(system, subject, sign, episode);
    if bad.len() < SPANS_MIN || good.len() < SPANS_MIN {
        return None;
    }
    let mut shares: BTreeMap<(u8, &str, &str), [f64; 2]> = BTreeMap::new();
    for (side, spans) in [bad, good].iter().enumerate() {
        let sample = spans.iter().step_by(spans.len().div_ceil(SPANS_MAX));
        let weight = 1.0 / sample.len() as f64;
        for attribute in sample.flat_map(|span| attributes(&system.traces.spans[*span])) {
            shares.entry(attribute).or_default()[side] += weight;
        }
    }
    let apart =
        shares.into_iter().filter(|(_, [bad, good])| *bad >= BAD_SHARE_MIN && *good <= GOOD_SHARE_MAX);
    let (((rank, name, value), [bad_share, good_share]), _) =
        largest(apart.map(|(key, [bad, good])| {
            ((key, [bad, good]), bad - good - RANK_PENALTY_SHARE * f64::from(key.0))
        }))?;
    Some(Distinction { name, value, is_of_source: rank < 4, bad_share, good_share })
}
