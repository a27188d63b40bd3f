//! The bytes of a journal's file, as `docs/internals/format/span-metrics.md` describes them.
//!
//! A header with the tenant is followed by checksummed frames. Each frame has a timestamp and records of two
//! kinds: `GROUP` declares the labels of a group's series, and `VALUES` gives the current values of a
//! declared group. Decoding keeps the last values of each group, and stops at the first damaged frame.

use model::stream::fingerprint;
use model::{LabelsRef, Tenant, varint};

const MAGIC: &[u8] = b"TREFSPAN";
const VERSION: u64 = 1;

/// Tag of the record that declares a group and assigns it the next number.
const GROUP: u8 = 1;
/// First byte of the record with the values of a group.
const VALUES: u8 = 2;

/// Sentinel timestamp for a group that needs no initial zero sample.
const NO_ZERO_NS: i64 = i64::MIN;

/// The beginning of a file.
pub fn header(tenant: &Tenant) -> Vec<u8> {
    let mut bytes = MAGIC.to_vec();
    varint::put(&mut bytes, VERSION);
    bytes.extend(checked(tenant.as_str().as_bytes()));
    bytes
}

/// Frames `payload` with a length prefix and a trailing checksum.
fn checked(payload: &[u8]) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(payload.len() + 2 * size_of::<u64>());
    varint::put_bytes(&mut bytes, payload);
    bytes.extend(fingerprint(payload).to_le_bytes());
    bytes
}

fn take_checked<'a>(input: &mut &'a [u8]) -> Option<&'a [u8]> {
    let payload = varint::take_bytes(input)?;
    (varint::take_i64(input)? as u64 == fingerprint(payload)).then_some(payload)
}

/// The changes at one time.
pub struct Frame(Vec<u8>);

impl Frame {
    /// `has_waiting_spans` says whether the process has spans that no series counts yet.
    pub fn new(ts_ns: i64, has_waiting_spans: bool) -> Self {
        Self(ts_ns.to_le_bytes().into_iter().chain([u8::from(has_waiting_spans)]).collect())
    }

    /// Declares the next group of the file, whose series were 0 at `zero_ns`. Returns the number of bytes that this takes.
    pub fn add_group<'a>(
        &mut self,
        zero_ns: Option<i64>,
        series_count: u32,
        labels: impl Iterator<Item = LabelsRef<'a>>,
    ) -> usize {
        let start = self.0.len();
        self.0.push(GROUP);
        self.0.extend(zero_ns.unwrap_or(NO_ZERO_NS).to_le_bytes());
        varint::put(&mut self.0, series_count.into());
        labels.for_each(|labels| varint::put_bytes(&mut self.0, labels.bytes()));
        self.0.len() - start
    }

    /// Adds a value for each series of the group with `number`.
    pub fn add_values(&mut self, number: u64, values: impl Iterator<Item = f64>) {
        self.0.push(VALUES);
        varint::put(&mut self.0, number);
        values.for_each(|value| self.0.extend_from_slice(&value.to_le_bytes()));
    }

    pub fn finish(self) -> Vec<u8> {
        checked(&self.0)
    }
}

/// The content of a file up to its last whole frame.
#[derive(Debug)]
pub struct Content<'a> {
    pub tenant: Tenant,
    groups: Vec<NotedGroup<'a>>,
    /// See [`Frame::new`].
    pub has_waiting_spans: bool,
    /// Whether the file ends exactly at the last complete frame.
    pub is_whole: bool,
}

#[derive(Debug)]
struct NotedGroup<'a> {
    zero_ns: i64,
    labels: Vec<LabelsRef<'a>>,
    /// The time of the last values, and their bytes.
    last: Option<(i64, &'a [u8])>,
}

impl<'a> Content<'a> {
    /// `None` if the header is damaged or has a newer version.
    pub fn decode(bytes: &'a [u8]) -> Option<Self> {
        let mut input = bytes.strip_prefix(MAGIC)?;
        varint::take(&mut input).filter(|version| *version == VERSION)?;
        let tenant = Tenant::new(std::str::from_utf8(take_checked(&mut input)?).ok()?).ok()?;
        let mut content = Self { tenant, groups: Vec::new(), has_waiting_spans: false, is_whole: true };
        while content.is_whole && !input.is_empty() {
            content.is_whole = take_checked(&mut input).and_then(|frame| content.read_frame(frame)).is_some();
        }
        Some(content)
    }

    fn read_frame(&mut self, mut input: &'a [u8]) -> Option<()> {
        let ts_ns = varint::take_i64(&mut input)?;
        self.has_waiting_spans = *input.split_off_first()? != 0;
        while let Some(kind) = input.split_off_first() {
            match *kind {
                GROUP => {
                    let zero_ns = varint::take_i64(&mut input)?;
                    let count = varint::take(&mut input)?;
                    let labels = (0..count).map(|_| LabelsRef::check(varint::take_bytes(&mut input)?).ok());
                    self.groups.push(NotedGroup {
                        zero_ns,
                        labels: labels.collect::<Option<_>>()?,
                        last: None,
                    });
                }
                VALUES => {
                    let group = self.groups.get_mut(usize::try_from(varint::take(&mut input)?).ok()?)?;
                    group.last = Some((ts_ns, input.split_off(..group.labels.len() * size_of::<f64>())?));
                }
                _ => return None,
            }
        }
        Some(())
    }

    /// Returns the last sample of each series as labels, time and value. For a new series, its initial 0
    /// precedes that sample.
    pub fn samples(&self) -> Vec<(LabelsRef<'a>, i64, f64)> {
        let mut samples = Vec::new();
        for NotedGroup { zero_ns, labels, last } in &self.groups {
            let Some((ts_ns, values)) = last else { continue };
            for (labels, value) in labels.iter().zip(values.as_chunks().0) {
                samples.extend((*zero_ns != NO_ZERO_NS).then_some((*labels, *zero_ns, 0.0)));
                samples.push((*labels, *ts_ns, f64::from_le_bytes(*value)));
            }
        }
        samples
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use model::Labels;

    const GOLDEN: &[u8] = include_bytes!("journal_format/1.journal");

    fn labels(name: &str) -> Labels {
        Labels::from_pairs([("__name__", name)])
    }

    #[test]
    fn the_golden_file_is_read_and_written() {
        let [a, b, c] = ["a", "b", "c"].map(labels);
        let mut first = Frame::new(20, false);
        let mut second = Frame::new(30, true);
        first.add_group(Some(10), 2, [a.as_ref(), b.as_ref()].into_iter());
        first.add_values(0, [1.0, 2.0].into_iter());
        second.add_group(None, 1, [c.as_ref()].into_iter());
        second.add_values(1, [7.0].into_iter());
        second.add_values(0, [3.0, 4.5].into_iter());
        let written = [header(&Tenant::single()), first.finish(), second.finish()].concat();
        assert_eq!(written, GOLDEN);
        let content = Content::decode(GOLDEN).unwrap();
        assert!(content.is_whole && content.has_waiting_spans && content.tenant == Tenant::single());
        let a = a.as_ref();
        let b = b.as_ref();
        let c = c.as_ref();
        assert_eq!(content.samples(), [(a, 10, 0.0), (a, 30, 3.0), (b, 10, 0.0), (b, 30, 4.5), (c, 30, 7.0)]);
    }

    #[test]
    fn damage_is_noticed_and_changes_no_value() {
        for at in 0..GOLDEN.len() {
            let mut bytes = GOLDEN.to_vec();
            bytes[at] ^= 1;
            let Some(content) = Content::decode(&bytes) else { continue };
            assert!(!content.is_whole, "byte {at}");
            assert!(
                content.samples().iter().all(|(_, _, value)| [0.0, 1.0, 2.0].contains(value)),
                "byte {at}"
            );
        }
    }
}
