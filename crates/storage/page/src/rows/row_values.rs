//! Provides the row timestamps and metadata that the lines of a dense page refer to.

use super::{MetadataReader, read_times};
use crate::line::RowValues;
use crate::section::PageBody;
use base::Result;
use std::sync::Arc;

impl RowValues for PageBody<'_> {
    fn row_times(&self) -> Result<Arc<Vec<i64>>> {
        read_times(self, self.run_rows, |_| true)
    }

    fn map_metadata<T: Copy>(
        &self,
        name: &str,
        rows: &[u32],
        out: &mut Vec<T>,
        mut convert: impl FnMut(Option<&[u8]>) -> Result<T>,
    ) -> Result<bool> {
        let Some(metadata) = MetadataReader::open_name(self, name)? else { return Ok(false) };
        let value_of = metadata.values_of(name);
        let mut last = None;
        for row in rows {
            let set = metadata.row_number(*row as usize);
            let result = match last {
                Some((last_set, result)) if last_set == set => result,
                _ => convert(value_of(set))?,
            };
            last = Some((set, result));
            out.push(result);
        }
        Ok(true)
    }
}
