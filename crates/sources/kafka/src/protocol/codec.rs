//! Reads and writes the primitive types of the Kafka protocol: numbers, strings and arrays.

use super::{Code, PartitionId};
use base::{Error, Result};
use bytes::{Buf as _, Bytes};

/// Maximum number of items in an array. A cluster has fewer partitions.
const ITEMS_MAX: i32 = 1 << 20;

/// Bytes that are being written.
#[derive(Default)]
pub struct Writer(pub Vec<u8>);

impl Writer {
    pub fn raw(&mut self, bytes: &[u8]) -> &mut Self {
        self.0.extend_from_slice(bytes);
        self
    }

    pub fn i8(&mut self, value: i8) -> &mut Self {
        self.raw(&value.to_be_bytes())
    }

    pub fn i16(&mut self, value: i16) -> &mut Self {
        self.raw(&value.to_be_bytes())
    }

    pub fn i32(&mut self, value: i32) -> &mut Self {
        self.raw(&value.to_be_bytes())
    }

    pub fn i64(&mut self, value: i64) -> &mut Self {
        self.raw(&value.to_be_bytes())
    }

    /// Writes a number in zigzag encoding.
    pub fn varint(&mut self, value: i64) -> &mut Self {
        self.unsigned_varint(((value << 1) ^ (value >> 63)) as u64)
    }

    pub fn unsigned_varint(&mut self, mut rest: u64) -> &mut Self {
        while rest >= 0x80 {
            self.0.push(rest as u8 | 0x80);
            rest >>= 7;
        }
        self.0.push(rest as u8);
        self
    }

    pub fn text(&mut self, text: &str) -> &mut Self {
        let text = &text[..text.floor_char_boundary(i16::MAX as usize)];
        self.i16(text.len() as i16).raw(text.as_bytes())
    }

    pub fn bytes(&mut self, bytes: &[u8]) -> &mut Self {
        self.i32(bytes.len() as i32).raw(bytes)
    }

    pub fn varint_bytes(&mut self, bytes: &[u8]) -> &mut Self {
        self.varint(bytes.len() as i64).raw(bytes)
    }

    pub fn array<T>(&mut self, items: &[T], mut write: impl FnMut(&mut Self, &T)) -> &mut Self {
        self.i32(items.len() as i32);
        items.iter().for_each(|item| write(self, item));
        self
    }

    /// Writes an array of topics, each with an array of its partitions. `write` adds the fields after a
    /// partition's index. The partitions of a topic must be adjacent in `items`.
    pub fn partitions<T>(&mut self, items: &[(PartitionId, T)], write: impl Fn(&mut Self, &T)) -> &mut Self {
        let topics: Vec<_> = items.chunk_by(|a, b| a.0.topic == b.0.topic).collect();
        self.array(&topics, |out, items| {
            out.text(&items[0].0.topic).array(items, |out, (id, item)| write(out.i32(id.index), item));
        })
    }
}

/// Bytes that are not read yet.
pub struct Reader(pub Bytes);

fn damaged() -> Error {
    Error::corrupt("a message of Kafka ends too early or has a wrong length")
}

impl Reader {
    pub fn take(&mut self, length: usize) -> Result<Bytes> {
        if length > self.0.len() { Err(damaged()) } else { Ok(self.0.split_to(length)) }
    }

    pub fn skip(&mut self, length: usize) -> Result<&mut Self> {
        self.take(length)?;
        Ok(self)
    }

    pub fn i16(&mut self) -> Result<i16> {
        self.0.try_get_i16().map_err(|_| damaged())
    }

    pub fn i32(&mut self) -> Result<i32> {
        self.0.try_get_i32().map_err(|_| damaged())
    }

    pub fn i64(&mut self) -> Result<i64> {
        self.0.try_get_i64().map_err(|_| damaged())
    }

    pub fn uuid(&mut self) -> Result<u128> {
        self.0.try_get_u128().map_err(|_| damaged())
    }

    pub fn code(&mut self) -> Result<Code> {
        self.i16().map(Code)
    }

    /// Reads a number in zigzag encoding.
    pub fn varint(&mut self) -> Result<i64> {
        self.unsigned_varint().map(|value| (value >> 1) as i64 ^ -((value & 1) as i64))
    }

    pub fn unsigned_varint(&mut self) -> Result<u64> {
        let mut value = 0u64;
        for shift in (0..64).step_by(7) {
            let byte = self.0.try_get_u8().map_err(|_| damaged())?;
            value |= u64::from(byte & 0x7f) << shift;
            if byte < 0x80 {
                return Ok(value);
            }
        }
        Err(damaged())
    }

    /// Reads a text. Here and below, null is the same as empty.
    pub fn text(&mut self) -> Result<String> {
        let length = self.i16()?.max(0);
        Ok(String::from_utf8_lossy(&self.take(length as usize)?).into_owned())
    }

    /// Reads a topic name. The length limit keeps memory small, because the name is copied for each partition.
    pub fn topic(&mut self) -> Result<String> {
        Some(self.text()?).filter(|name| name.len() <= 255).ok_or_else(damaged)
    }

    pub fn bytes(&mut self) -> Result<Bytes> {
        let length = self.i32()?.max(0);
        self.take(length as usize)
    }

    pub fn varint_bytes(&mut self) -> Result<Bytes> {
        let length = self.varint()?.max(0);
        self.take(usize::try_from(length).map_err(|_| damaged())?)
    }

    pub fn array<T>(&mut self, mut read: impl FnMut(&mut Self) -> Result<T>) -> Result<Vec<T>> {
        match self.i32()? {
            count if count > ITEMS_MAX => Err(damaged()),
            count => (0..count).map(|_| read(self)).collect(),
        }
    }

    /// Reads the length of a compact string or array, as used by protocol versions with tagged fields. It is
    /// stored plus one, so that 0 can mean null.
    fn compact_length(&mut self) -> Result<usize> {
        let length = self.unsigned_varint()?.saturating_sub(1);
        if length > ITEMS_MAX as u64 { Err(damaged()) } else { Ok(length as usize) }
    }

    pub fn compact_text(&mut self) -> Result<String> {
        let length = self.compact_length()?;
        Ok(String::from_utf8_lossy(&self.take(length)?).into_owned())
    }

    pub fn compact_array<T>(&mut self, mut read: impl FnMut(&mut Self) -> Result<T>) -> Result<Vec<T>> {
        (0..self.compact_length()?).map(|_| read(self)).collect()
    }

    pub fn skip_tagged_fields(&mut self) -> Result<()> {
        for _ in 0..self.unsigned_varint()? {
            let _tag = self.unsigned_varint()?;
            let length = self.unsigned_varint()?;
            self.skip(usize::try_from(length).map_err(|_| damaged())?)?;
        }
        Ok(())
    }

    /// Reads what [`Writer::partitions`] writes.
    pub fn partitions<T>(&mut self, read: impl Fn(&mut Self) -> Result<T>) -> Result<Vec<(PartitionId, T)>> {
        self.partitions_with_index(|item| Ok((item.i32()?, read(item)?)))
    }

    /// Like `partitions`, for items whose partition index is not their first field. `read` returns the index
    /// together with the item.
    pub fn partitions_with_index<T>(
        &mut self,
        read: impl Fn(&mut Self) -> Result<(i32, T)>,
    ) -> Result<Vec<(PartitionId, T)>> {
        let mut all = Vec::new();
        self.array(|topic| {
            let name = topic.topic()?;
            all.extend(topic.array(|item| {
                let (index, item) = read(item)?;
                Ok((PartitionId { topic: name.clone(), index }, item))
            })?);
            if all.len() > ITEMS_MAX as usize { Err(damaged()) } else { Ok(()) }
        })?;
        Ok(all)
    }
}
