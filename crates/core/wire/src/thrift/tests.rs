use super::*;
use proptest::prelude::*;

/// A value with its type, for tests.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Item {
    Bool(bool),
    I16(i16),
    I32(i32),
    I64(i64),
    Double(f64),
    Text(String),
    Struct(Vec<(i16, Self)>),
    /// All elements have the same type.
    List(Vec<Self>),
}

impl Item {
    fn code(&self, protocol: Protocol) -> u8 {
        let [binary, compact] = match self {
            Self::Bool(value) => [2, 2 - u8::from(*value)],
            Self::I16(_) => [6, 4],
            Self::I32(_) => [8, 5],
            Self::I64(_) => [10, 6],
            Self::Double(_) => [4, 7],
            Self::Text(_) => [11, 8],
            Self::Struct(_) => [12, 12],
            Self::List(_) => [15, 9],
        };
        if protocol == Protocol::Binary { binary } else { compact }
    }

    /// Appends the encoded value.
    pub(crate) fn put(&self, out: &mut Vec<u8>, protocol: Protocol) {
        let is_binary = protocol == Protocol::Binary;
        let mut integer = |value: i64, length: usize| {
            if is_binary {
                out.extend_from_slice(&value.to_be_bytes()[8 - length..]);
            } else {
                varint::put(out, varint::zigzag(value));
            }
        };
        match self {
            Self::Bool(value) => out.push(u8::from(*value)),
            Self::I16(value) => integer(i64::from(*value), 2),
            Self::I32(value) => integer(i64::from(*value), 4),
            Self::I64(value) => integer(*value, 8),
            Self::Double(value) if is_binary => out.extend(value.to_be_bytes()),
            Self::Double(value) => out.extend(value.to_le_bytes()),
            Self::Text(text) => {
                if is_binary {
                    out.extend((text.len() as i32).to_be_bytes());
                } else {
                    varint::put(out, text.len() as u64);
                }
                out.extend_from_slice(text.as_bytes());
            }
            Self::Struct(fields) => {
                let mut last = 0;
                for (id, value) in fields {
                    let code = value.code(protocol);
                    let delta = id - last;
                    if is_binary {
                        out.push(code);
                        out.extend(id.to_be_bytes());
                    } else if (1..16).contains(&delta) {
                        out.push((delta as u8) << 4 | code);
                    } else {
                        out.push(code);
                        varint::put(out, varint::zigzag(i64::from(*id)));
                    }
                    // The compact protocol has booleans in the header.
                    if is_binary || !matches!(value, Self::Bool(_)) {
                        value.put(out, protocol);
                    }
                    last = *id;
                }
                out.push(0);
            }
            Self::List(items) => {
                let code = items.first().map_or(0, |item| item.code(protocol));
                match (is_binary, items.len()) {
                    (true, length) => {
                        out.push(code);
                        out.extend((length as i32).to_be_bytes());
                    }
                    (false, length @ 0..15) => out.push((length as u8) << 4 | code),
                    (false, length) => {
                        out.push(0xf0 | code);
                        varint::put(out, length as u64);
                    }
                }
                items.iter().for_each(|item| item.put(out, protocol));
            }
        }
    }

    fn read(reader: &mut Reader<'_>, kind: Type) -> Result<Self, WireError> {
        Ok(match kind {
            Type::Bool => Self::Bool(reader.bool()?),
            Type::I16 => Self::I16(reader.integer(kind)? as i16),
            Type::I32 => Self::I32(reader.integer(kind)? as i32),
            Type::I64 => Self::I64(reader.integer(kind)?),
            Type::Double => Self::Double(reader.double()?),
            Type::Binary => Self::Text(String::from_utf8_lossy(reader.binary()?).into_owned()),
            Type::List => {
                let (kind, count) = reader.list()?;
                Self::List((0..count).map(|_| Self::read(reader, kind)).collect::<Result<_, _>>()?)
            }
            Type::Struct => {
                let mut fields = Fields::default();
                let mut values = Vec::new();
                while let Some((id, kind)) = reader.next_field(&mut fields)? {
                    values.push((id, Self::read(reader, kind)?));
                }
                Self::Struct(values)
            }
            Type::Byte | Type::Map => unreachable!("tests have none"),
        })
    }
}

fn items() -> impl Strategy<Value = Item> {
    let leaf = prop_oneof![
        any::<bool>().prop_map(Item::Bool),
        any::<i16>().prop_map(Item::I16),
        any::<i32>().prop_map(Item::I32),
        any::<i64>().prop_map(Item::I64),
        (-1e9..1e9).prop_map(Item::Double),
        ".{0,9}".prop_map(Item::Text),
    ];
    leaf.prop_recursive(4, 40, 6, |inner| {
        prop_oneof![
            prop::collection::btree_map(1..99i16, inner.clone(), 0..6)
                .prop_map(|fields| Item::Struct(fields.into_iter().collect())),
            (inner, 0..20usize).prop_map(|(item, count)| Item::List(vec![item; count])),
        ]
    })
}

proptest! {
    #[test]
    fn both_protocols_return_what_was_written(item in items(), after in any::<i64>()) {
        let item = Item::Struct(vec![(1, item), (2, Item::I64(after))]);
        for protocol in [Protocol::Binary, Protocol::Compact] {
            let mut bytes = Vec::new();
            item.put(&mut bytes, protocol);
            let read = Item::read(&mut Reader::new(&bytes, protocol), Type::Struct).unwrap();
            prop_assert_eq!(&read, &item);
            let mut reader = Reader::new(&bytes, protocol);
            reader.skip(Type::Struct).unwrap();
            prop_assert!(reader.is_at_end());
            for length in (0..bytes.len()).step_by(1 + bytes.len() / 100) {
                prop_assert!(Reader::new(&bytes[..length], protocol).skip(Type::Struct).is_err());
            }
        }
    }
}

#[test]
fn damaged_input_is_refused_without_much_work() {
    let huge_list = [15, 0, 1, 12, 0x7f, 0xff, 0xff, 0xff];
    assert!(Reader::new(&huge_list, Protocol::Binary).skip(Type::Struct).is_err());
    // Each field is a struct within the one before.
    let nested = [0x1c; 1000];
    let error = Reader::new(&nested, Protocol::Compact).skip(Type::Struct).unwrap_err();
    assert!(error.to_string().contains("nested deeper"), "{error}");
}
