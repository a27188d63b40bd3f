//! Sealing: encodes rows into a page, and verifies some pages by reading them back.

mod verification;

use crate::index_keys::LineKeys;
use crate::page::{Page, PageKind};
use crate::rows::{self, BodyEncoding, PAGE_ROWS_MAX, RowBuffer, RunSlice, SealOptions};
use crate::section::PageBody;
use base::{Error, Result};
use bytes::Bytes;
use model::{RunStats, Signal};
use verification::VerificationSampler;

/// Chooses the pages of this process that are verified. Builds with debug assertions verify all.
static VERIFICATION: VerificationSampler = VerificationSampler::new();

/// An encoded page.
#[derive(Debug)]
pub struct SealedPage {
    /// Directory entry.
    pub page: Page,
    /// Stored bytes of the body.
    pub body: Bytes,
    /// Stored bytes for the search region.
    pub search: Vec<u8>,
    /// Statistics of each run.
    pub run_stats: Vec<RunStats>,
    /// Input for [`crate::index_keys::BlockKeys::add_page`]. Present only if [`SealOptions::has_keys`] is set.
    pub line_keys: Option<LineKeys>,
}

/// Seals rows of `signal` into a page. There must be 1 to [`PAGE_ROWS_MAX`] rows, no empty slice, and each run must be sorted
/// by time.
///
/// # Errors
/// [`base::ErrorKind::Bug`] if the slices violate these conditions, or if the page was read back and differs from the rows.
pub fn seal(signal: Signal, slices: &[RunSlice<'_>]) -> Result<SealedPage> {
    seal_with(signal, slices, SealOptions::default())
}

/// Like [`seal`], with a choice of encoding.
///
/// # Errors
/// See [`seal`].
pub fn seal_as(signal: Signal, slices: &[RunSlice<'_>], encoding: BodyEncoding) -> Result<SealedPage> {
    seal_with(signal, slices, SealOptions { encoding, ..SealOptions::default() })
}

/// Like [`seal`], with `options`. If verification finds that a page differs from its rows, the rows are
/// sealed again with a simpler encoding: a dense page without the dense encoding, and any other page with
/// columns as text.
///
/// # Errors
/// See [`seal`].
pub fn seal_with(signal: Signal, slices: &[RunSlice<'_>], options: SealOptions) -> Result<SealedPage> {
    let rows: usize = slices.iter().map(|slice| slice.range.len()).sum();
    if rows == 0 || rows > PAGE_ROWS_MAX {
        return Err(Error::bug(format!("page of {rows} rows, limit {PAGE_ROWS_MAX}")));
    }
    let rows = RowBuffer::new(slices)?;
    let sealed = seal_rows(signal, &rows, options);
    rows.recycle();
    sealed
}

fn seal_rows(signal: Signal, rows: &RowBuffer<'_>, options: SealOptions) -> Result<SealedPage> {
    let encoded = rows::encode(signal, rows, options)?;
    let page = Page {
        kind: match encoded.summary {
            Some(_) => PageKind::SummarizedSpans,
            None if encoded.has_references => PageKind::LineReferences,
            None => PageKind::new(signal, encoded.has_columns),
        },
        summary: encoded.summary.map(Box::new),
        bounds: encoded.bounds,
        run_rows: rows.run_rows.clone(),
        sections: encoded.writer.sections,
    };
    page.check().map_err(|e| Error::bug("sealed page is too large").with_source(e))?;
    let body = Bytes::from(encoded.writer.bytes);
    // Dense pages are always verified, because they replace pages that are known to be good.
    let is_verified = cfg!(debug_assertions) || options.is_dense || VERIFICATION.is_selected(&page.sections);
    match if is_verified { verify(&page, &body, rows) } else { Ok(()) } {
        Ok(()) => Ok(SealedPage {
            page,
            body,
            search: encoded.search,
            run_stats: rows.run_stats.clone(),
            line_keys: encoded.line_keys,
        }),
        Err(e) => {
            VERIFICATION.record_failure();
            debug_assert!(!encoded.has_columns, "{e}");
            if options.is_dense {
                return seal_rows(signal, rows, SealOptions { is_dense: false, ..options });
            }
            let as_text = SealOptions { encoding: BodyEncoding::Text, ..options };
            if encoded.has_columns { seal_rows(signal, rows, as_text) } else { Err(e) }
        }
    }
}

fn verify(page: &Page, body: &Bytes, rows: &RowBuffer<'_>) -> Result<()> {
    let parts = std::slice::from_ref(body);
    let body = PageBody {
        sections: &page.sections,
        run_rows: &page.run_rows,
        starts: &[0],
        parts,
        has_checksums: true,
        cache: None,
    };
    if !rows::contains_exactly(&body, rows)? {
        return Err(Error::bug("a sealed page differs from its rows"));
    }
    Ok(())
}

#[cfg(test)]
mod tests;
