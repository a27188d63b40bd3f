//! Prometheus remote write: decoders and encoders for version 1.0 and 2.0. Remote read is in [`read`], and the
//! chunks of Prometheus' storage in [`chunk`].
//!
//! | version | message | defined in the repository of Prometheus | module |
//! |---|---|---|---|
//! | 1.0 | `prometheus.WriteRequest` | `prompb/remote.proto`, `prompb/types.proto` | [`write_v1`], [`encode`] |
//! | 2.0 | `io.prometheus.write.v2.Request` | `prompb/io/prometheus/write/v2/types.proto` | [`write_v2`], [`encode::v2`] |
//!
//! Bodies are snappy blocks; these modules get them decompressed. Fields that have no use here are
//! skipped.

pub mod chunk;
pub mod encode;
pub(crate) mod histogram;
pub mod read;
mod simple_series;
pub mod write_v1;
pub mod write_v2;

use crate::error::WireError;

/// Maximum number of float samples of a series in a request. An empty sample takes two bytes in a request but more in memory, so
/// limiting the length of the request is not enough.
const FLOATS_MAX: usize = 1 << 20;

/// Maximum number of labels, histograms and exemplars of a series, and of buckets in a histogram.
pub(crate) const PARTS_MAX: usize = 1 << 16;

/// Maximum number of symbols in a request of version 2.0.
const SYMBOLS_MAX: usize = 1 << 22;

/// Appends `item` to `list`. `items` names the items in the error.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] when the list has `max` items.
pub(crate) fn push_bounded<T>(list: &mut Vec<T>, item: T, max: usize, items: &str) -> Result<(), WireError> {
    if list.len() >= max {
        return Err(WireError::invalid(format!("more than {max} {items} at once; send fewer")));
    }
    list.push(item);
    Ok(())
}

#[cfg(test)]
mod tests;
