//! Reader for Apache Thrift in its binary and its compact protocol, as older clients of Jaeger and Zipkin send it.
//!
//! There is no generated code: decoders read the fields of a struct one after the other and borrow texts from the input.

use crate::error::WireError;
use model::varint::{self, unzigzag};

/// Maximum nesting of values that are skipped.
const DEPTH_MAX: usize = 32;

/// First byte of a message in the compact protocol.
const COMPACT_MESSAGE: u8 = 0x82;

/// Encoding of a Thrift struct.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Protocol {
    /// Numbers with a fixed length, big-endian.
    Binary,
    /// Numbers as varints.
    Compact,
}

/// Type of a value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Type {
    /// A boolean.
    Bool,
    /// An integer of 8 bits.
    Byte,
    /// An integer of 16 bits.
    I16,
    /// An integer of 32 bits.
    I32,
    /// An integer of 64 bits.
    I64,
    /// A floating-point number.
    Double,
    /// A text or bytes.
    Binary,
    /// A struct.
    Struct,
    /// Pairs of keys and values.
    Map,
    /// A list or a set.
    List,
}

/// Reads values one after the other.
#[derive(Debug)]
pub struct Reader<'a> {
    rest: &'a [u8],
    protocol: Protocol,
    /// Value of the boolean field whose header was read last. The compact protocol has it in the header.
    bool_in_header: Option<bool>,
}

/// Position within the fields of a struct. The compact protocol numbers them relative to the field before.
#[derive(Debug, Default)]
pub struct Fields {
    last_id: i16,
}

fn truncated() -> WireError {
    WireError::invalid("thrift: unexpected end of the message")
}

fn unknown_type(code: u8) -> WireError {
    WireError::invalid(format!("thrift: unknown type {code}"))
}

impl<'a> Reader<'a> {
    /// Reads `bytes`.
    pub fn new(bytes: &'a [u8], protocol: Protocol) -> Self {
        Self { rest: bytes, protocol, bool_in_header: None }
    }

    /// Creates a reader for the message `bytes`, and detects the protocol from the first byte.
    pub fn of_message(bytes: &'a [u8]) -> Self {
        let is_compact = bytes.first() == Some(&COMPACT_MESSAGE);
        Self::new(bytes, if is_compact { Protocol::Compact } else { Protocol::Binary })
    }

    /// Whether everything was read.
    pub fn is_at_end(&self) -> bool {
        self.rest.is_empty()
    }

    fn take(&mut self, count: usize) -> Result<&'a [u8], WireError> {
        let (head, tail) = self.rest.split_at_checked(count).ok_or_else(truncated)?;
        self.rest = tail;
        Ok(head)
    }

    fn array<const N: usize>(&mut self) -> Result<[u8; N], WireError> {
        let (head, tail) = self.rest.split_first_chunk::<N>().ok_or_else(truncated)?;
        self.rest = tail;
        Ok(*head)
    }

    fn varint(&mut self) -> Result<u64, WireError> {
        varint::take(&mut self.rest).ok_or_else(truncated)
    }

    /// Reads the header of a message and returns the name of the method. The struct with its arguments follows.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] when there is no message of this protocol.
    pub fn message(&mut self) -> Result<&'a [u8], WireError> {
        match self.protocol {
            Protocol::Compact => {
                let [id, _version_and_type] = self.array()?;
                if id != COMPACT_MESSAGE {
                    return Err(WireError::invalid("thrift: this is no message of the compact protocol"));
                }
                // Skip the sequence ID.
                self.varint()?;
                self.binary()
            }
            Protocol::Binary => {
                // A negative first word holds the version and the message type. Old clients write no version:
                // they begin with the length of the name, and put the message type in one byte after the
                // name.
                let first = i32::from_be_bytes(self.array()?);
                let name = match first {
                    ..0 => self.binary()?,
                    length => {
                        let name = self.take(length as usize)?;
                        self.take(1)?;
                        name
                    }
                };
                // Skip the sequence ID.
                self.take(4)?;
                Ok(name)
            }
        }
    }

    /// Reads the header of the next field of a struct: its number and type; `None` at the end of the struct.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] when the input is damaged.
    pub fn next_field(&mut self, fields: &mut Fields) -> Result<Option<(i16, Type)>, WireError> {
        let [header] = self.array()?;
        if header == 0 {
            return Ok(None);
        }
        let (id, kind) = match self.protocol {
            Protocol::Binary => (i16::from_be_bytes(self.array()?), binary_type(header)?),
            Protocol::Compact => {
                // The high four bits are the difference from the previous field's number. If they are 0, the
                // number follows as a varint.
                let id = match header >> 4 {
                    0 => unzigzag(self.varint()?) as i16,
                    delta => fields.last_id.wrapping_add(i16::from(delta)),
                };
                let code = header & 15;
                // For a boolean, the type code is also the value: 1 is true and 2 is false.
                self.bool_in_header = (code <= 2).then_some(code == 1);
                (id, compact_type(code)?)
            }
        };
        fields.last_id = id;
        Ok(Some((id, kind)))
    }

    /// Reads a boolean.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] at the end of the input.
    pub fn bool(&mut self) -> Result<bool, WireError> {
        match self.bool_in_header.take() {
            Some(value) => Ok(value),
            None => Ok(self.array::<1>()? == [1]),
        }
    }

    /// Reads an integer of type `kind`.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] for another type, and at the end of the input.
    pub fn integer(&mut self, kind: Type) -> Result<i64, WireError> {
        let is_integer = matches!(kind, Type::Byte | Type::I16 | Type::I32 | Type::I64);
        if !is_integer {
            return Err(WireError::invalid(format!("thrift: expected an integer, not {kind:?}")));
        }
        if self.protocol == Protocol::Compact && kind != Type::Byte {
            return Ok(unzigzag(self.varint()?));
        }
        Ok(match kind {
            Type::Byte => i64::from(i8::from_be_bytes(self.array()?)),
            Type::I16 => i64::from(i16::from_be_bytes(self.array()?)),
            Type::I32 => i64::from(i32::from_be_bytes(self.array()?)),
            _ => i64::from_be_bytes(self.array()?),
        })
    }

    /// Reads a floating-point number.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] at the end of the input.
    pub fn double(&mut self) -> Result<f64, WireError> {
        let bytes = self.array()?;
        Ok(match self.protocol {
            Protocol::Binary => f64::from_be_bytes(bytes),
            Protocol::Compact => f64::from_le_bytes(bytes),
        })
    }

    /// Reads a text or bytes.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] when the input is shorter than the declared length.
    pub fn binary(&mut self) -> Result<&'a [u8], WireError> {
        let length = match self.protocol {
            Protocol::Binary => i64::from(i32::from_be_bytes(self.array()?)),
            Protocol::Compact => i64::try_from(self.varint()?).unwrap_or(-1),
        };
        self.take(usize::try_from(length).map_err(|_| truncated())?)
    }

    /// Reads the header of a list: the type and number of its elements, which follow.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] when the input cannot have so many elements.
    pub fn list(&mut self) -> Result<(Type, usize), WireError> {
        let (kind, count) = match self.protocol {
            Protocol::Binary => {
                let [code] = self.array()?;
                let count = i64::from(i32::from_be_bytes(self.array()?));
                // An empty list may have no type.
                (if count == 0 { Type::Byte } else { binary_type(code)? }, count)
            }
            Protocol::Compact => {
                let [header] = self.array()?;
                // The high four bits are the number of elements. If they are 15, the number follows as a
                // varint.
                let count = match header >> 4 {
                    15 => i64::try_from(self.varint()?).unwrap_or(-1),
                    count => i64::from(count),
                };
                (if count == 0 { Type::Byte } else { compact_type(header & 15)? }, count)
            }
        };
        self.bool_in_header = None;
        Ok((kind, self.check_count(count)?))
    }

    /// Checks the number of elements. Each takes a byte at least, which bounds the work for damaged input.
    fn check_count(&self, count: i64) -> Result<usize, WireError> {
        usize::try_from(count).ok().filter(|count| *count <= self.rest.len()).ok_or_else(truncated)
    }

    /// Skips a value of type `kind`.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] when the input is damaged or nested too deep.
    pub fn skip(&mut self, kind: Type) -> Result<(), WireError> {
        self.skip_within(kind, 0)
    }

    fn skip_within(&mut self, kind: Type, depth: usize) -> Result<(), WireError> {
        if depth > DEPTH_MAX {
            return Err(WireError::invalid(format!("thrift: values are nested deeper than {DEPTH_MAX}")));
        }
        match kind {
            Type::Bool => self.bool().map(drop),
            Type::Byte | Type::I16 | Type::I32 | Type::I64 => self.integer(kind).map(drop),
            Type::Double => self.double().map(drop),
            Type::Binary => self.binary().map(drop),
            Type::Struct => {
                let mut fields = Fields::default();
                while let Some((_, kind)) = self.next_field(&mut fields)? {
                    self.skip_within(kind, depth + 1)?;
                }
                Ok(())
            }
            Type::List => {
                let (kind, count) = self.list()?;
                (0..count).try_for_each(|_| self.skip_within(kind, depth + 1))
            }
            Type::Map => {
                let Some((key, value, count)) = self.map()? else { return Ok(()) };
                (0..count).try_for_each(|_| {
                    self.skip_within(key, depth + 1)?;
                    self.skip_within(value, depth + 1)
                })
            }
        }
    }

    /// Reads the header of a map: types of keys and values, and their number; `None` for an empty one.
    fn map(&mut self) -> Result<Option<(Type, Type, usize)>, WireError> {
        let (key, value, count) = match self.protocol {
            Protocol::Binary => {
                let [key, value] = self.array()?;
                let count = i64::from(i32::from_be_bytes(self.array()?));
                if count == 0 {
                    return Ok(None);
                }
                (binary_type(key)?, binary_type(value)?, count)
            }
            Protocol::Compact => {
                let count = i64::try_from(self.varint()?).unwrap_or(-1);
                if count == 0 {
                    return Ok(None);
                }
                let [types] = self.array()?;
                (compact_type(types >> 4)?, compact_type(types & 15)?, count)
            }
        };
        Ok(Some((key, value, self.check_count(count)?)))
    }
}

fn binary_type(code: u8) -> Result<Type, WireError> {
    Ok(match code {
        2 => Type::Bool,
        3 => Type::Byte,
        4 => Type::Double,
        6 => Type::I16,
        8 => Type::I32,
        10 => Type::I64,
        11 => Type::Binary,
        12 => Type::Struct,
        13 => Type::Map,
        14 | 15 => Type::List,
        _ => return Err(unknown_type(code)),
    })
}

fn compact_type(code: u8) -> Result<Type, WireError> {
    Ok(match code {
        1 | 2 => Type::Bool,
        3 => Type::Byte,
        4 => Type::I16,
        5 => Type::I32,
        6 => Type::I64,
        7 => Type::Double,
        8 => Type::Binary,
        9 | 10 => Type::List,
        11 => Type::Map,
        12 => Type::Struct,
        _ => return Err(unknown_type(code)),
    })
}

#[cfg(test)]
pub(crate) mod tests;
