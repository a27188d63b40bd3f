//! Kinds of the rows of a page: floats or other bodies (`docs/internals/format/page.md`, "KINDS").

use base::{Error, Result};
use model::varint;

/// Kinds of the rows of one run.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RowKinds {
    /// Number of rows.
    pub rows: usize,
    /// Positions of the rows that are not floats, ascending. Empty if no row is a float.
    others: Vec<u32>,
    has_no_floats: bool,
}

impl RowKinds {
    /// Builds the row kinds of a run from one flag per row, which is true for a float.
    pub fn new(are_floats: impl ExactSizeIterator<Item = bool>) -> Self {
        let rows = are_floats.len();
        let others: Vec<u32> = are_floats.zip(0..).filter(|(float, _)| !float).map(|(_, at)| at).collect();
        let has_no_floats = others.len() == rows;
        Self { rows, others: if has_no_floats { Vec::new() } else { others }, has_no_floats }
    }

    /// Number of rows that are not floats.
    pub fn other_count(&self) -> usize {
        if self.has_no_floats { self.rows } else { self.others.len() }
    }

    /// Number of rows that are floats.
    pub fn float_count(&self) -> usize {
        self.rows - self.other_count()
    }

    /// Yields one flag per row, which is true if the row is a float.
    pub fn are_floats(&self) -> impl Iterator<Item = bool> + '_ {
        let mut others = self.others.iter().copied().peekable();
        (0..self.rows as u32).map(move |row| !self.has_no_floats && others.next_if_eq(&row).is_none())
    }

    /// Appends the number of rows that are not floats, and then, for each such row, the number of floats
    /// since the previous one. If the run has no floats, only the first number is written.
    pub fn put(&self, out: &mut Vec<u8>) {
        varint::put(out, self.other_count() as u64);
        let mut next = 0;
        for other in &self.others {
            varint::put(out, u64::from(other - next));
            next = other + 1;
        }
    }

    /// Reads the row kinds for a run with `rows` rows, and advances `input` past them.
    fn take(rows: usize, input: &mut &[u8]) -> Option<Self> {
        let count = varint::take(input).filter(|count| *count <= rows as u64)? as usize;
        if count == rows {
            return Some(Self { rows, others: Vec::new(), has_no_floats: true });
        }
        let mut others = Vec::with_capacity(count);
        let mut next = 0u64;
        for _ in 0..count {
            let at = next.checked_add(varint::take(input)?).filter(|at| *at < rows as u64)?;
            others.push(at as u32);
            next = at + 1;
        }
        Some(Self { rows, others, has_no_floats: false })
    }

    /// Reads the kinds of all runs of a page from the raw KINDS section; without that section all rows are floats.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn read_all(raw: Option<&[u8]>, run_rows: &[u32]) -> Result<Vec<Self>> {
        let rows = run_rows.iter().map(|rows| *rows as usize);
        let Some(mut input) = raw else {
            return Ok(rows.map(|rows| Self { rows, ..Self::default() }).collect());
        };
        let corrupt = || Error::corrupt("samples: wrong kinds of rows");
        let kinds =
            rows.map(|rows| Self::take(rows, &mut input).ok_or_else(corrupt)).collect::<Result<_>>()?;
        if input.is_empty() { Ok(kinds) } else { Err(corrupt()) }
    }
}
