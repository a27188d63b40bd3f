//! Encoding of spans that look for their counterpart on another node.
//!
//! ```text
//! message = span*
//! span    = tenant, trace id (16 bytes), span id (8), flags (1), service, seconds (8), peer, dimension count, dimension*
//! ```
//!
//! Texts begin with their length. Numbers of several bytes are little-endian. Two flags each add a dimension at the end: first
//! a weight other than 1 in decimal digits, then the encoded access labels in hexadecimal digits.

use crate::graph::{RequestKey, Side, WaitingSpan};
use base::{Error, Result, hex};
use model::{LabelsRef, Tenant, varint};
use std::sync::Arc;

/// A span that moves to another node.
#[derive(Clone, Debug, PartialEq)]
pub struct MovingSpan {
    pub tenant: Tenant,
    pub key: RequestKey,
    pub span: WaitingSpan,
}

// Bits of the flags.
const CLIENT: u8 = 1;
const MESSAGING: u8 = 2;
const RECEIVED: u8 = 4;
/// [`RECEIVED`] applies only to clients and this flag only to servers, so they share a bit.
const LINKED: u8 = RECEIVED;
const FAILED: u8 = 8;
const HAS_PEER: u8 = 16;
const HAS_ACCESS: u8 = 32;
const HAS_WEIGHT: u8 = 64;
const FILTERED: u8 = 128;

/// Encodes a message.
pub fn encode(spans: &[MovingSpan]) -> Vec<u8> {
    let mut out = Vec::new();
    for MovingSpan { tenant, key: (trace, id), span } in spans {
        let WaitingSpan { side, is_client, is_messaging, peer, is_received, is_linked, has_moved: _ } = span;
        varint::put_bytes(&mut out, tenant.as_str().as_bytes());
        out.extend_from_slice(trace);
        out.extend_from_slice(id);
        let weight = (side.weight != 1.0).then(|| side.weight.to_string());
        let flags = [
            (*is_client, CLIENT),
            (*is_messaging, MESSAGING),
            (*is_received, RECEIVED),
            (*is_linked, LINKED),
            (side.failed, FAILED),
            (side.is_filtered, FILTERED),
            (peer.is_some(), HAS_PEER),
            (!side.access.is_empty(), HAS_ACCESS),
            (weight.is_some(), HAS_WEIGHT),
        ];
        out.push(flags.iter().filter(|(is_set, _)| *is_set).map(|(_, bit)| bit).sum());
        varint::put_bytes(&mut out, side.service.as_bytes());
        out.extend_from_slice(&side.seconds.to_le_bytes());
        varint::put_bytes(&mut out, peer.as_deref().unwrap_or("").as_bytes());
        let access = (!side.access.is_empty()).then(|| hex::encode(side.access.bytes()));
        let dimensions = side.dimensions.iter().chain(&weight).chain(&access);
        varint::put(&mut out, dimensions.clone().count() as u64);
        dimensions.for_each(|value| varint::put_bytes(&mut out, value.as_bytes()));
    }
    out
}

/// Decodes a message.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] for a damaged one.
pub fn decode(mut message: &[u8]) -> Result<Vec<MovingSpan>> {
    let mut spans = Vec::<MovingSpan>::new();
    let mut tenant = None;
    while !message.is_empty() {
        let span = decode_span(&mut message, &mut tenant);
        spans.push(
            span.ok_or_else(|| Error::invalid("a message with spans of the service graph is damaged"))?,
        );
    }
    Ok(spans)
}

/// Decodes one span. `last_tenant` caches the tenant of the previous span, which is usually the same.
fn decode_span(input: &mut &[u8], last_tenant: &mut Option<Tenant>) -> Option<MovingSpan> {
    let name = text(input)?;
    let tenant = match last_tenant.take().filter(|last| last.as_str() == name) {
        Some(tenant) => tenant,
        None => Tenant::new(name).ok()?,
    };
    *last_tenant = Some(tenant.clone());
    let key = (*bytes::<16>(input)?, *bytes::<8>(input)?);
    let [flags] = *bytes::<1>(input)?;
    let has = |bit: u8| flags & bit != 0;
    let service = Arc::from(text(input)?);
    let seconds = f64::from_le_bytes(*bytes(input)?);
    let peer = text(input)?;
    let mut dimensions = Vec::new();
    for _ in 0..varint::take(input)? {
        dimensions.push(text(input)?.to_owned());
    }
    let access = if has(HAS_ACCESS) { hex::decode(dimensions.pop()?.as_bytes())? } else { Vec::new() };
    let access = LabelsRef::check(&access).ok()?.to_owned();
    let is_weight = |weight: &f64| weight.is_finite() && *weight >= 0.0;
    let weight = if has(HAS_WEIGHT) { dimensions.pop()?.parse().ok().filter(is_weight)? } else { 1.0 };
    let span = WaitingSpan {
        side: Side {
            service,
            seconds,
            failed: has(FAILED),
            is_filtered: has(FILTERED),
            weight,
            dimensions,
            access,
        },
        is_client: has(CLIENT),
        is_messaging: has(MESSAGING),
        peer: has(HAS_PEER).then(|| peer.to_owned()),
        is_received: has(CLIENT) && has(RECEIVED),
        is_linked: !has(CLIENT) && has(LINKED),
        has_moved: true,
    };
    Some(MovingSpan { tenant, key, span })
}

fn text<'a>(input: &mut &'a [u8]) -> Option<&'a str> {
    std::str::from_utf8(varint::take_bytes(input)?).ok()
}

fn bytes<'a, const N: usize>(input: &mut &'a [u8]) -> Option<&'a [u8; N]> {
    let (bytes, rest) = input.split_first_chunk()?;
    *input = rest;
    Some(bytes)
}
