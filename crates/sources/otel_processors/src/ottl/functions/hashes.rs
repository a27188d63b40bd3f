//! Hashes and ids.

use super::function;
use super::texts::{camel_case, snake_case};
use crate::ottl::call::{Call, Function};
use crate::ottl::eval_context::EvalContext;
use crate::ottl::value::Value;
use aws_lc_rs::digest;
use base::{Error, Result};
use fnv::FnvHasher;
use md5::{Digest as _, Md5};
use murmur3::{murmur3_32, murmur3_x64_128};
use std::hash::Hasher as _;
use std::net::IpAddr;
use wire::otlp::value::{AnyValue, put_base64};
use xxhash_rust::xxh3::{xxh3_64, xxh3_128};

pub const FUNCTIONS: &[Function] = &[
    function("MD5", "value", |call, ctx| Ok(Value::text(md5(&call.text(0, ctx)?)))),
    function("SHA1", "value", |call, ctx| Ok(Value::text(sha1(&call.text(0, ctx)?)))),
    function("SHA256", "value", |call, ctx| Ok(Value::text(sha256(&call.text(0, ctx)?)))),
    function("SHA512", "value", |call, ctx| Ok(Value::text(sha512(&call.text(0, ctx)?)))),
    function("XXH3", "value", |call, ctx| {
        Ok(Value::text(format!("{:016x}", xxh3_64(call.text(0, ctx)?.as_bytes()))))
    }),
    function("XXH128", "value", |call, ctx| {
        Ok(Value::text(format!("{:032x}", xxh3_128(call.text(0, ctx)?.as_bytes()))))
    }),
    function("FNV", "value", |call, ctx| Ok(Value::int(fnv_1a(call.text(0, ctx)?.as_bytes()) as i64))),
    function("Murmur3Hash", "target", |call, ctx| {
        let hash = murmur3_32(&mut call.text(0, ctx)?.as_bytes(), 0).map_err(read_error)?;
        Ok(Value::text(base::hex::encode(&hash.to_le_bytes())))
    }),
    function("Murmur3Hash128", "target", |call, ctx| {
        let hash = murmur3_x64_128(&mut call.text(0, ctx)?.as_bytes(), 0).map_err(read_error)?;
        Ok(Value::text(base::hex::encode(&hash.to_le_bytes())))
    }),
    function(
        "CommunityID",
        "source_ip source_port destination_ip destination_port protocol? seed?",
        community_id,
    ),
    function("Hex", "value", |call, ctx| {
        Ok(match call.value(0, ctx)?.into_any() {
            AnyValue::Empty => Value::text(""),
            AnyValue::String(bytes) | AnyValue::Bytes(bytes) => Value::text(base::hex::encode(&bytes)),
            AnyValue::Int(number) => Value::text(base::hex::encode(&number.to_be_bytes())),
            AnyValue::Double(number) => Value::text(base::hex::encode(&number.to_be_bytes())),
            AnyValue::Bool(value) => Value::text(if value { "01" } else { "00" }),
            other => {
                return Err(Error::invalid(format!("Hex: {} has no digits", Value::Any(other).type_name())));
            }
        })
    }),
    function("TraceID", "value", |call, ctx| id(call, ctx, 16)),
    function("SpanID", "value", |call, ctx| id(call, ctx, 8)),
    function("ProfileID", "value", |call, ctx| id(call, ctx, 16)),
    function("UUID", "", |_, _| {
        let random: u128 = rand::random();
        Ok(Value::text(uuid(random, 4)))
    }),
    function("UUIDv7", "", |_, ctx| {
        let random: u128 = rand::random();
        let ms = (ctx.now_ns / 1_000_000) as u128;
        Ok(Value::text(uuid(ms << 80 | random >> 48, 7)))
    }),
];

/// Returns the function called `name`, if it can be applied to the replacement text of a function such as
/// `replace_pattern`.
pub fn of_text(name: &str) -> Option<fn(&str) -> String> {
    Some(match name {
        "MD5" => md5,
        "SHA1" => sha1,
        "SHA256" => sha256,
        "SHA512" => sha512,
        "ToLowerCase" => |text| text.to_lowercase(),
        "ToUpperCase" => |text| text.to_uppercase(),
        "ToSnakeCase" => snake_case,
        "ToCamelCase" => camel_case,
        _ => return None,
    })
}

fn digest_of(algorithm: &'static digest::Algorithm, text: &str) -> String {
    base::hex::encode(digest::digest(algorithm, text.as_bytes()).as_ref())
}

/// Hash of `text` in hexadecimal digits.
pub fn md5(text: &str) -> String {
    base::hex::encode(&Md5::digest(text.as_bytes()))
}

/// Hash of `text` in hexadecimal digits.
pub fn sha1(text: &str) -> String {
    digest_of(&digest::SHA1_FOR_LEGACY_USE_ONLY, text)
}

/// Hash of `text` in hexadecimal digits.
pub fn sha256(text: &str) -> String {
    digest_of(&digest::SHA256, text)
}

fn sha512(text: &str) -> String {
    digest_of(&digest::SHA512, text)
}

fn fnv_1a(bytes: &[u8]) -> u64 {
    let mut hasher = FnvHasher::default();
    hasher.write(bytes);
    hasher.finish()
}

/// The Murmur3 functions take a reader. Reading a slice does not fail.
fn read_error(error: std::io::Error) -> Error {
    Error::bug("a text in memory cannot be read").with_source(error)
}

/// The Community ID of a connection, which is the same for both directions.
fn community_id<'a>(call: &'a Call, ctx: &mut EvalContext<'_, 'a>) -> Result<Value<'a>> {
    const PROTOCOLS: [(&str, u8); 7] =
        [("ICMP", 1), ("TCP", 6), ("UDP", 17), ("RSVP", 46), ("ICMP6", 58), ("ICMPV6", 58), ("SCTP", 132)];
    let mut side = |at: usize| -> Result<(Vec<u8>, u16)> {
        let text = call.text(at, ctx)?;
        let port = call.int(at + 1, ctx)?;
        let address =
            text.parse().map_err(|_| Error::invalid(format!("CommunityID: {text:?} is no address")))?;
        let bytes = match address {
            IpAddr::V4(address) => address.octets().to_vec(),
            IpAddr::V6(address) => address.octets().to_vec(),
        };
        let port =
            u16::try_from(port).map_err(|_| Error::invalid(format!("CommunityID: {port} is no port")))?;
        Ok((bytes, port))
    };
    let source = side(0)?;
    let destination = side(2)?;
    let name = call.text_or(4, "TCP", ctx)?.to_uppercase();
    let protocol = PROTOCOLS.into_iter().find(|(known, _)| *known == name);
    let (_, protocol) =
        protocol.ok_or_else(|| Error::invalid(format!("CommunityID: there is no protocol {name:?}")))?;
    let seed = if call.has(5) { call.int(5, ctx)? } else { 0 };
    let seed = u16::try_from(seed).map_err(|_| Error::invalid(format!("CommunityID: {seed} is no seed")))?;
    // Sort the two endpoints, so that both directions give the same hash.
    let order = |(address, port): &(Vec<u8>, u16)| (address.len(), address.clone(), *port);
    let (first, second) =
        if order(&source) <= order(&destination) { (source, destination) } else { (destination, source) };
    let ports = [first.1.to_be_bytes(), second.1.to_be_bytes()].concat();
    let flow = [&seed.to_be_bytes()[..], &first.0, &second.0, &[protocol, 0], &ports].concat();
    let hash = digest::digest(&digest::SHA1_FOR_LEGACY_USE_ONLY, &flow);
    let mut text = b"1:".to_vec();
    put_base64(&mut text, hash.as_ref());
    Ok(Value::Any(AnyValue::String(text.into())))
}

fn id<'a>(call: &'a Call, ctx: &mut EvalContext<'_, 'a>, length: usize) -> Result<Value<'a>> {
    let bytes = match call.value(0, ctx)?.into_any() {
        AnyValue::Bytes(bytes) => Some(bytes.into_owned()),
        AnyValue::String(digits) => base::hex::decode(&digits),
        _ => None,
    };
    let bytes = bytes.filter(|bytes| bytes.len() == length);
    let bytes = bytes.ok_or_else(|| {
        Error::invalid(format!("{}: an id of {length} bytes is needed", call.function.name))
    })?;
    Ok(Value::Any(AnyValue::Bytes(bytes.into())))
}

/// Formats `bits` as a UUID, after setting its four version bits and its two variant bits.
fn uuid(bits: u128, version: u128) -> String {
    let bits = bits & !(0xf << 76) & !(0x3 << 62) | version << 76 | 0x2 << 62;
    let digits = format!("{bits:032x}");
    [&digits[..8], &digits[8..12], &digits[12..16], &digits[16..20], &digits[20..]].join("-")
}
