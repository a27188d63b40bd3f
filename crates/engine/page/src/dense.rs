//! Dense pages: those of old blocks, which take more CPU time to encode and fewer bytes (`docs/internals/design/pages.md`).
//!
//! Their lines refer to the times and the metadata that they repeat ([`crate::line::encode_with`]), and their sections are compressed
//! with more effort. They hold as many rows as other pages, so a query decodes no more and needs no more memory.

use crate::codec::{self, Codec, DenseCompressor};
use crate::section::{Section, SectionWriter, Tag};
use base::{Error, Result};
use model::Signal;

/// A section is replaced if it then takes at most this percentage of its size. Frames with more matches take longer to decode.
const WORTH_PERCENT: usize = 98;

/// Whether pages of `signal` are clearly smaller if they are dense. Samples are small already, and spans are mostly random ids.
pub fn has_dense_encoding(signal: Signal) -> bool {
    signal == Signal::Line
}

/// Compresses the body of `page` again with more effort, and marks it as dense.
///
/// # Errors
/// [`base::ErrorKind::Bug`] if a codec fails.
pub fn compress_again(page: &SectionWriter) -> Result<SectionWriter> {
    let (mut dense, mut compressor) = (SectionWriter::default(), DenseCompressor::default());
    dense.add(Tag::DENSE, 0, |_| Ok(Codec::None))?;
    let (mut rest, mut raw) = (page.bytes.as_slice(), Vec::new());
    for section @ Section { tag, codec, stored_len, raw_len, .. } in &page.sections {
        if tag.in_search() {
            dense.sections.push(*section);
            continue;
        }
        let mut stored =
            rest.split_off(..*stored_len as usize).ok_or_else(|| Error::bug("a section is cut"))?;
        if *codec == Codec::Zstd {
            codec::decompress(*codec, stored, *raw_len as usize, &mut raw)?;
            let smaller = compressor.compress(&raw)?;
            if smaller.len() * 100 <= stored.len() * WORTH_PERCENT {
                stored = smaller;
            }
        }
        dense.add(*tag, *raw_len as usize, |out| {
            out.extend_from_slice(stored);
            Ok(*codec)
        })?;
    }
    Ok(dense)
}

#[cfg(test)]
mod tests;
