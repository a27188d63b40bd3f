//! Reader and writer for protobuf fields.
//!
//! There is no generated code. Decoders read the fields of a message one after the other and borrow texts
//! from it, which saves an allocation for each log line and label. Error texts match Go's `gogo/protobuf`,
//! because clients of Loki and Prometheus know them.

use crate::error::WireError;
use model::varint;

/// Value of a field by its wire type.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FieldValue<'a> {
    /// Wire type 0: integers, booleans and enumerations.
    Varint(u64),
    /// Wire type 1: eight bytes, such as a `double`.
    Fixed64(u64),
    /// Wire type 2: a string, bytes, a message or packed numbers.
    Bytes(&'a [u8]),
    /// Wire type 5: four bytes.
    Fixed32(u32),
}

/// Reads the fields of a message in their order.
#[derive(Clone, Debug)]
pub struct FieldReader<'a> {
    rest: &'a [u8],
    /// Name of the message for error texts.
    message: &'static str,
}

/// Maximum nesting of groups, which are deprecated and skipped.
const GROUP_DEPTH_MAX: usize = 100;

impl<'a> FieldReader<'a> {
    /// Reads the fields of `bytes`. Error texts mention the name `message`.
    pub fn new(bytes: &'a [u8], message: &'static str) -> Self {
        Self { rest: bytes, message }
    }

    /// Bytes of the fields that were not read yet.
    pub fn rest(&self) -> &'a [u8] {
        self.rest
    }

    /// The number and value of the next field; `None` at the end of the message. Groups are skipped.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] when the message is truncated or not protobuf.
    #[inline(always)]
    pub fn next_field(&mut self) -> Result<Option<(u32, FieldValue<'a>)>, WireError> {
        if let Some(field) = self.simple_field() {
            return Ok(Some(field));
        }
        if self.rest.is_empty() {
            return Ok(None);
        }
        self.other_field()
    }

    /// Fast path for most fields: a varint, float, string or message with a field number below 16.
    #[inline(always)]
    fn simple_field(&mut self) -> Option<(u32, FieldValue<'a>)> {
        let (tag, mut rest) = self.rest.split_first()?;
        let number = u32::from(tag >> 3);
        if !(1..16).contains(&number) {
            return None;
        }
        let value = match tag & 7 {
            0 => FieldValue::Varint(varint::take(&mut rest)?),
            1 => {
                let (bytes, after) = rest.split_first_chunk()?;
                rest = after;
                FieldValue::Fixed64(u64::from_le_bytes(*bytes))
            }
            2 => FieldValue::Bytes(varint::take_bytes(&mut rest)?),
            _ => return None,
        };
        self.rest = rest;
        Some((number, value))
    }

    #[inline(never)]
    fn other_field(&mut self) -> Result<Option<(u32, FieldValue<'a>)>, WireError> {
        while !self.rest.is_empty() {
            let (number, wire_type) = self.tag()?;
            match wire_type {
                3 => self.skip_group()?,
                4 => {
                    return Err(self.error("wiretype end group for non-group"));
                }
                _ => return Ok(Some((number, self.value(wire_type)?))),
            }
        }
        Ok(None)
    }

    #[cold]
    fn error(&self, what: &str) -> WireError {
        WireError::invalid(format!("proto: {}: {what}", self.message))
    }

    fn tag(&mut self) -> Result<(u32, u8), WireError> {
        let tag = self.varint()?;
        let number = (tag >> 3) as u32;
        let wire_type = (tag & 7) as u8;
        if number == 0 || number > i32::MAX as u32 || tag >> 35 != 0 {
            let what = format!("illegal tag {} (wire type {wire_type})", number as i32);
            return Err(self.error(&what));
        }
        Ok((number, wire_type))
    }

    fn varint(&mut self) -> Result<u64, WireError> {
        varint::take(&mut self.rest).ok_or_else(|| {
            let overflows = self.rest.len() >= 10;
            WireError::invalid(if overflows { "proto: integer overflow" } else { "unexpected EOF" })
        })
    }

    fn value(&mut self, wire_type: u8) -> Result<FieldValue<'a>, WireError> {
        let truncated = || WireError::invalid("unexpected EOF");
        match wire_type {
            0 => Ok(FieldValue::Varint(self.varint()?)),
            1 => {
                let (head, tail) = self.rest.split_first_chunk::<8>().ok_or_else(truncated)?;
                self.rest = tail;
                Ok(FieldValue::Fixed64(u64::from_le_bytes(*head)))
            }
            2 => {
                let length = self.varint()?;
                if length > i64::MAX as u64 {
                    return Err(WireError::invalid("proto: negative length found during unmarshaling"));
                }
                let length = usize::try_from(length).map_err(|_| truncated())?;
                let (head, tail) = self.rest.split_at_checked(length).ok_or_else(truncated)?;
                self.rest = tail;
                Ok(FieldValue::Bytes(head))
            }
            5 => {
                let (head, tail) = self.rest.split_first_chunk::<4>().ok_or_else(truncated)?;
                self.rest = tail;
                Ok(FieldValue::Fixed32(u32::from_le_bytes(*head)))
            }
            _ => Err(WireError::invalid(format!("proto: illegal wireType {wire_type}"))),
        }
    }

    fn skip_group(&mut self) -> Result<(), WireError> {
        let mut depth = 1;
        while depth > 0 {
            match self.tag()?.1 {
                3 if depth == GROUP_DEPTH_MAX => return Err(self.error("groups nested too deep")),
                3 => depth += 1,
                4 => depth -= 1,
                wire_type => {
                    self.value(wire_type)?;
                }
            }
        }
        Ok(())
    }
}

impl<'a> FieldValue<'a> {
    /// Number of the wire type.
    fn wire_type(self) -> u8 {
        match self {
            Self::Varint(_) => 0,
            Self::Fixed64(_) => 1,
            Self::Bytes(_) => 2,
            Self::Fixed32(_) => 5,
        }
    }

    fn wrong_type(self, field: &str) -> WireError {
        WireError::invalid(format!("proto: wrong wireType = {} for field {field}", self.wire_type()))
    }

    /// The value of a string, bytes or a message. `field` is the name for error texts.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] for another wire type.
    #[inline]
    pub fn bytes(self, field: &str) -> Result<&'a [u8], WireError> {
        if let Self::Bytes(bytes) = self { Ok(bytes) } else { Err(self.wrong_type(field)) }
    }

    /// The value of a varint. `field` is the name for error texts.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] for another wire type.
    pub fn varint(self, field: &str) -> Result<u64, WireError> {
        if let Self::Varint(value) = self { Ok(value) } else { Err(self.wrong_type(field)) }
    }

    /// The value of eight bytes. `field` is the name for error texts.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] for another wire type.
    pub fn fixed64(self, field: &str) -> Result<u64, WireError> {
        if let Self::Fixed64(value) = self { Ok(value) } else { Err(self.wrong_type(field)) }
    }

    /// The value of four bytes. `field` is the name for error texts.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] for another wire type.
    pub fn fixed32(self, field: &str) -> Result<u32, WireError> {
        if let Self::Fixed32(value) = self { Ok(value) } else { Err(self.wrong_type(field)) }
    }
}

/// Splits a message between its fields into parts of at most `bytes_max`, unless a single field is longer. Each part is a message, and
/// concatenating the parts gives the original.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] when the message is truncated or not protobuf.
pub fn split(message: &[u8], bytes_max: usize) -> Result<Vec<&[u8]>, WireError> {
    let mut parts = Vec::new();
    let mut start = 0;
    let mut end = 0;
    let mut fields = FieldReader::new(message, "message");
    while fields.next_field()?.is_some() {
        let next = message.len() - fields.rest.len();
        if next - start > bytes_max && end > start {
            parts.push(&message[start..end]);
            start = end;
        }
        end = next;
    }
    parts.push(&message[start..end]);
    Ok(parts)
}

/// Copies `message` with `bytes` as the only value of its field `number`.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] when the message is truncated or not protobuf.
pub fn with_bytes(message: &[u8], number: u32, bytes: &[u8]) -> Result<Vec<u8>, WireError> {
    let mut out = Vec::with_capacity(message.len() + bytes.len() + 4);
    let mut start = 0;
    let mut fields = FieldReader::new(message, "message");
    while let Some((own, _)) = fields.next_field()? {
        let end = message.len() - fields.rest.len();
        if own != number {
            out.extend_from_slice(&message[start..end]);
        }
        start = end;
    }
    put_bytes(&mut out, number, bytes);
    Ok(out)
}

/// Appends the field `number` with a varint. Zero is left out, since it is the default value in proto3.
pub fn put_varint(out: &mut Vec<u8>, number: u32, value: u64) {
    if value != 0 {
        varint::put(out, u64::from(number) << 3);
        varint::put(out, value);
    }
}

/// Appends the field `number` with a string, bytes or a message. Empty ones are left out, since they are the default value
/// in proto3.
pub fn put_bytes(out: &mut Vec<u8>, number: u32, bytes: &[u8]) {
    if !bytes.is_empty() {
        varint::put(out, u64::from(number) << 3 | 2);
        varint::put_bytes(out, bytes);
    }
}

/// Appends the field `number` with the message that `put` writes. An empty message is written, too. `put` may only append.
pub fn put_message(out: &mut Vec<u8>, number: u32, put: impl FnOnce(&mut Vec<u8>)) {
    varint::put(out, u64::from(number) << 3 | 2);
    // Reserve one byte for the length, which is enough for most messages. A longer message is moved afterwards to make room.
    out.push(0);
    let start = out.len();
    put(out);
    let length = out.len() - start;
    if length < 0x80 {
        out[start - 1] = length as u8;
        return;
    }
    // Encode the length at the end of `out`, which also grows `out`. Then shift the message to make room for
    // the length in front of it, and drop the one byte that is left over.
    varint::put(out, length as u64);
    let mut prefix = [0; 10];
    let size = out.len() - start - length;
    prefix[..size].copy_from_slice(&out[start + length..]);
    out.copy_within(start..start + length, start - 1 + size);
    out[start - 1..start - 1 + size].copy_from_slice(&prefix[..size]);
    out.pop();
}

#[cfg(test)]
mod tests;
