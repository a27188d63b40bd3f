//! Reads the rows of a table in an SQLite file, as <https://www.sqlite.org/fileformat2.html> describes it.
//!
//! This covers tables with row ids and plain column definitions in a UTF-8 database without a write-ahead log.

use crate::loki_files::binary::{take_array, take_u32};

pub const FILE_START: &[u8] = b"SQLite format 3\0";
const FILE_HEADER_BYTES: usize = 100;
const SCHEMA_PAGE: u32 = 1;
const INTERIOR_PAGE: u8 = 5;
const LEAF_PAGE: u8 = 13;
/// SQLite's own default limit.
const MAX_COLUMNS: usize = 2000;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Value<'a> {
    Integer(i64),
    Text(&'a [u8]),
    /// NULL, a float or a blob.
    Other,
}

/// Passes the named columns of each row of `table` to `each`. Returns `None` if the file is damaged, if it lacks the table or a
/// column, or if `each` does so.
pub fn read_table(
    file: &[u8],
    table: &str,
    columns: &[&str],
    each: &mut dyn FnMut(&[Value<'_>]) -> Option<()>,
) -> Option<()> {
    let mut database = Database::open(file)?;
    let mut definition = None;
    database.scan(SCHEMA_PAGE, &mut |row| {
        if let [Value::Text(b"table"), Value::Text(name), _, Value::Integer(root), Value::Text(sql)] = *row
            && name == table.as_bytes()
        {
            definition = Some((u32::try_from(root).ok()?, column_positions(sql, columns)?));
        }
        Some(())
    })?;
    let (root, positions) = definition?;
    database.scan(root, &mut |row| {
        each(&positions.iter().map(|position| row.get(*position).copied()).collect::<Option<Vec<_>>>()?)
    })
}

/// Finds columns in a `CREATE TABLE` statement.
fn column_positions(sql: &[u8], columns: &[&str]) -> Option<Vec<usize>> {
    let (_, definitions) = str::from_utf8(sql).ok()?.split_once('(')?;
    let names = definitions.split(',').map(|definition| definition.split_whitespace().next());
    columns.iter().map(|column| names.clone().position(|name| name == Some(*column))).collect()
}

struct Database<'a> {
    file: &'a [u8],
    page_bytes: usize,
    /// The size of a page without the bytes that are reserved for extensions.
    usable_bytes: usize,
    /// The pages visited so far. A valid file refers to each page once, so this stops cycles in a damaged file.
    visited: Vec<bool>,
    /// The number of bytes left for further rows. Rows can only add up to more than the file size if they overlap.
    bytes_left: usize,
}

impl<'a> Database<'a> {
    fn open(file: &'a [u8]) -> Option<Self> {
        // The magic string is followed by the page size, two version bytes, and the number of reserved bytes
        // per page. A page size of 1 stands for 65,536.
        let [high, low, _, _, reserved] = take_array(&mut file.strip_prefix(FILE_START)?)?;
        let page_bytes = match u16::from_be_bytes([high, low]) {
            1 => 1 << 16,
            size @ 512.. => usize::from(size),
            _ => return None,
        };
        let usable_bytes = page_bytes - usize::from(reserved);
        Some(Self {
            file,
            page_bytes,
            usable_bytes,
            visited: vec![false; file.len() / page_bytes],
            bytes_left: file.len(),
        })
    }

    fn page(&mut self, number: u32) -> Option<&'a [u8]> {
        let position = (number as usize).checked_sub(1)?;
        if std::mem::replace(self.visited.get_mut(position)?, true) {
            return None;
        }
        self.file.get(position * self.page_bytes..)?.get(..self.usable_bytes)
    }

    /// Visits the rows of a B-tree in any order.
    fn scan(&mut self, root: u32, each: &mut dyn FnMut(&[Value<'_>]) -> Option<()>) -> Option<()> {
        let header_start = if root == SCHEMA_PAGE { FILE_HEADER_BYTES } else { 0 };
        let mut pending = vec![(self.page(root)?, header_start)];
        while let Some((page, header_start)) = pending.pop() {
            let mut rest = page.get(header_start..)?;
            // The page header has the page type and the number of cells. An interior page adds its rightmost
            // child. The 16-bit offsets of the cells follow.
            let [kind, _, _, high, low, _, _, _] = take_array(&mut rest)?;
            match kind {
                INTERIOR_PAGE => pending.push((self.page(take_u32(&mut rest)?)?, 0)),
                LEAF_PAGE => {}
                _ => return None,
            }
            for _ in 0..u16::from_be_bytes([high, low]) {
                let mut cell = page.get(usize::from(u16::from_be_bytes(take_array(&mut rest)?))..)?;
                match kind {
                    INTERIOR_PAGE => pending.push((self.page(take_u32(&mut cell)?)?, 0)),
                    _ => each(&decode_record(&self.payload(cell)?)?)?,
                }
            }
        }
        Some(())
    }

    /// Joins the part of a row that is in its cell with those in overflow pages.
    fn payload(&mut self, mut cell: &[u8]) -> Option<Vec<u8>> {
        let length = usize::try_from(take_varint(&mut cell)?).ok()?;
        let _row_id = take_varint(&mut cell)?;
        self.bytes_left = self.bytes_left.checked_sub(length)?;
        // These are the file format's formulas for how much of a row is stored in the cell itself.
        let max_local = self.usable_bytes - 35;
        if length <= max_local {
            return Some(cell.get(..length)?.to_vec());
        }
        let min_local = (self.usable_bytes - 12) * 32 / 255 - 23;
        let local = min_local + (length - min_local) % (self.usable_bytes - 4);
        let mut payload = cell.split_off(..if local <= max_local { local } else { min_local })?.to_vec();
        let mut next = take_u32(&mut cell)?;
        while payload.len() < length {
            // An overflow page begins with the number of the next one.
            let mut page = self.page(next)?;
            next = take_u32(&mut page)?;
            payload.extend_from_slice(&page[..page.len().min(length - payload.len())]);
        }
        Some(payload)
    }
}

/// Decodes a row: a header with its own length and a serial type for each column, followed by the values.
fn decode_record(record: &[u8]) -> Option<Vec<Value<'_>>> {
    let (mut types, mut body) = record.split_at_checked(take_varint(&mut { record })?.try_into().ok()?)?;
    let _header_bytes = take_varint(&mut types)?;
    let mut values = Vec::new();
    while !types.is_empty() && values.len() < MAX_COLUMNS {
        let serial_type = usize::try_from(take_varint(&mut types)?).ok()?;
        // Type 0 is NULL, 1 to 6 are signed big-endian integers, 7 is a float, and 8 and 9 are the constants
        // 0 and 1. From 12 on, even types are blobs and odd types are texts.
        let length = match serial_type {
            12.. => (serial_type - 12) / 2,
            _ => *[0, 1, 2, 3, 4, 6, 8, 8, 0, 0].get(serial_type)?,
        };
        let bytes = body.split_off(..length)?;
        values.push(match (serial_type, bytes) {
            (1..=6, [first, rest @ ..]) => Value::Integer(
                rest.iter().fold(i64::from(*first as i8), |value, byte| value << 8 | i64::from(*byte)),
            ),
            (8 | 9, _) => Value::Integer(i64::from(serial_type == 9)),
            (13.., _) if serial_type % 2 == 1 => Value::Text(bytes),
            _ => Value::Other,
        });
    }
    Some(values)
}

/// Reads SQLite's varint, which is big-endian and uses all bits of its ninth byte.
fn take_varint(input: &mut &[u8]) -> Option<u64> {
    let mut value = 0;
    for _ in 0..8 {
        let byte = *input.split_off_first()?;
        value = value << 7 | u64::from(byte & 0x7f);
        if byte < 0x80 {
            return Some(value);
        }
    }
    Some(value << 8 | u64::from(*input.split_off_first()?))
}

#[cfg(test)]
mod tests;
