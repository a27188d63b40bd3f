//! A cursor over the levels and values of one column.

use crate::tempo_files::catch_damage;
use crate::tempo_files::footer::Leaf;
use crate::tempo_files::pages::{Pages, VALUE_BYTES};
use base::{Error, Result};
use parquet::basic::Type;
use parquet::column::page::{Page, PageMetadata, PageReader};
use parquet::column::reader::ColumnReaderImpl;
use parquet::data_type::{BoolType, ByteArrayType, DataType, DoubleType, Int32Type, Int64Type};
use parquet::errors::Result as ParquetResult;
use std::sync::mpsc;

/// Rows that are decoded at once. The values of all columns should fit into the CPU's cache.
const BATCH_ROWS: usize = 32;

#[derive(Clone, Copy)]
pub enum Value<'a> {
    Null,
    Bool(bool),
    Int(i64),
    Double(f64),
    Bytes(&'a [u8]),
}

/// Gives the decoder one page at a time, so that a batch never needs more memory than a page.
struct PageQueue(mpsc::Receiver<Page>);

impl Iterator for PageQueue {
    type Item = ParquetResult<Page>;

    fn next(&mut self) -> Option<Self::Item> {
        self.0.try_recv().ok().map(Ok)
    }
}

impl PageReader for PageQueue {
    fn get_next_page(&mut self) -> ParquetResult<Option<Page>> {
        self.next().transpose()
    }

    fn peek_next_page(&mut self) -> ParquetResult<Option<PageMetadata>> {
        Ok(None)
    }

    fn skip_next_page(&mut self) -> ParquetResult<()> {
        self.get_next_page().map(drop)
    }
}

struct TypedColumn<T: DataType> {
    reader: Box<ColumnReaderImpl<T>>,
    values: Vec<T::T>,
}

impl<T: DataType> TypedColumn<T> {
    fn new(leaf: &Leaf, pages: PageQueue) -> Self {
        let reader = ColumnReaderImpl::new(leaf.descriptor.clone(), Box::new(pages));
        Self { reader: Box::new(reader), values: Vec::new() }
    }

    /// Returns the number of values and nulls.
    fn decode(&mut self, definitions: &mut Vec<i16>, repetitions: &mut Vec<i16>) -> ParquetResult<usize> {
        self.values.clear();
        Ok(self.reader.read_records(BATCH_ROWS, Some(definitions), Some(repetitions), &mut self.values)?.2)
    }
}

enum Decoder {
    Bool(TypedColumn<BoolType>),
    Int32(TypedColumn<Int32Type>),
    Int64(TypedColumn<Int64Type>),
    Double(TypedColumn<DoubleType>),
    Bytes(TypedColumn<ByteArrayType>),
}

/// A cursor over the entries of one column, which are decoded in batches. An entry is a value or a null, with
/// its definition and repetition levels.
pub struct Column<'a> {
    pub leaf: &'a Leaf,
    definitions: Vec<i16>,
    repetitions: Vec<i16>,
    /// The index of the next entry in `definitions` and `repetitions`.
    entry: usize,
    /// The index of the next value in the decoder's batch, which has no nulls.
    value: usize,
    decoder: Decoder,
    pages: Pages<'a>,
    queue: mpsc::Sender<Page>,
    /// Sizes of the largest data page and batch so far. They have been subtracted from the memory budget, and
    /// are never given back.
    page_bytes: usize,
    batch_bytes: usize,
}

impl<'a> Column<'a> {
    pub fn new(leaf: &'a Leaf, pages: Pages<'a>) -> Result<Self> {
        let (queue, receiver) = mpsc::channel();
        let input = PageQueue(receiver);
        let decoder = match leaf.descriptor.physical_type() {
            Type::BOOLEAN => Decoder::Bool(TypedColumn::new(leaf, input)),
            Type::INT32 => Decoder::Int32(TypedColumn::new(leaf, input)),
            Type::INT64 => Decoder::Int64(TypedColumn::new(leaf, input)),
            Type::DOUBLE => Decoder::Double(TypedColumn::new(leaf, input)),
            Type::BYTE_ARRAY => Decoder::Bytes(TypedColumn::new(leaf, input)),
            other => {
                return Err(Error::corrupt(format!(
                    "the column {} has the unexpected type {other}",
                    leaf.name()
                )));
            }
        };
        Ok(Self {
            leaf,
            definitions: Vec::new(),
            repetitions: Vec::new(),
            entry: 0,
            value: 0,
            decoder,
            pages,
            queue,
            page_bytes: 0,
            batch_bytes: 0,
        })
    }

    /// Whether the batch has no more entries.
    #[inline]
    pub fn is_drained(&self) -> bool {
        self.entry >= self.definitions.len()
    }

    /// Whether the next entry has a value.
    #[inline]
    pub fn is_defined(&self) -> bool {
        self.definitions.get(self.entry) == Some(&self.leaf.definition)
    }

    /// Returns the repetition level of the next entry: the depth of the list that it continues, or 0 at the end of a row.
    #[inline]
    pub fn repetition(&self) -> i16 {
        self.repetitions.get(self.entry).copied().unwrap_or(0)
    }

    /// Consumes an entry. Beyond the end of the batch it is a null, and [`Column::is_between_rows`] becomes false.
    #[inline]
    pub fn take(&mut self) -> Value<'_> {
        let is_defined = self.is_defined();
        let at = self.value;
        self.entry += 1;
        if !is_defined {
            return Value::Null;
        }
        self.value += 1;
        let value = match &self.decoder {
            Decoder::Bool(typed) => typed.values.get(at).copied().map(Value::Bool),
            // Tempo stores unsigned counts in these columns.
            Decoder::Int32(typed) => typed.values.get(at).map(|count| Value::Int((*count as u32).into())),
            Decoder::Int64(typed) => typed.values.get(at).copied().map(Value::Int),
            Decoder::Double(typed) => typed.values.get(at).copied().map(Value::Double),
            Decoder::Bytes(typed) => typed.values.get(at).map(|bytes| Value::Bytes(bytes.data())),
        };
        value.unwrap_or(Value::Null)
    }

    pub fn is_between_rows(&self) -> bool {
        self.entry <= self.definitions.len() && self.repetition() == 0
    }

    /// Decodes the next batch of whole rows, which is empty at the end of the column.
    pub fn refill(&mut self, free_bytes: &mut usize) -> Result<()> {
        while self.decode()? == 0 {
            let Some(page) = self.pages.next(*free_bytes)? else { return Ok(()) };
            if matches!(page, Page::DictionaryPage { .. }) {
                charge(free_bytes, &mut 0, page.buffer().len() + page.num_values() as usize * VALUE_BYTES);
            } else {
                charge(
                    free_bytes,
                    &mut self.page_bytes,
                    page.buffer().len() + page.num_values() as usize * 4,
                );
            }
            self.queue.send(page).map_err(|_| Error::bug("a column has lost its decoder"))?;
        }
        charge(free_bytes, &mut self.batch_bytes, self.definitions.len() * VALUE_BYTES);
        Ok(())
    }

    fn decode(&mut self) -> Result<usize> {
        (self.entry, self.value) = (0, 0);
        let Self { definitions, repetitions, decoder, .. } = self;
        definitions.clear();
        repetitions.clear();
        let entries = catch_damage(|| match decoder {
            Decoder::Bool(typed) => typed.decode(definitions, repetitions),
            Decoder::Int32(typed) => typed.decode(definitions, repetitions),
            Decoder::Int64(typed) => typed.decode(definitions, repetitions),
            Decoder::Double(typed) => typed.decode(definitions, repetitions),
            Decoder::Bytes(typed) => typed.decode(definitions, repetitions),
        })?;
        // A required column outside all lists stores no levels.
        definitions.resize(entries, 0);
        Ok(entries)
    }
}

/// Raises `charged_bytes` to `bytes`, and takes the difference from `free_bytes`.
fn charge(free_bytes: &mut usize, charged_bytes: &mut usize, bytes: usize) {
    *free_bytes = free_bytes.saturating_sub(bytes.saturating_sub(*charged_bytes));
    *charged_bytes = bytes.max(*charged_bytes);
}
