//! A cache of the masked labels that one selection has seen. The series of a metric combine a few labels in many ways, and scanning a value
//! or computing its pseudonym costs much more than a lookup.

use hashbrown::HashMap;
use model::{Labels, LabelsRef, varint};

/// Approximate memory limit of the entries. All are dropped when it is reached.
const BYTES_MAX: usize = 128 << 10;
/// Memory of an entry besides its texts.
const ENTRY_BYTES: usize = 96;

#[derive(Default)]
pub struct KnownLabels {
    /// Masked form of each encoded label; `None` if it has nothing to hide.
    masked: HashMap<Box<[u8]>, Option<Labels>>,
    bytes: usize,
}

impl KnownLabels {
    /// Masks `labels`, or returns `None` if they have nothing to hide. `mask` masks a single label and must not change its name.
    pub fn mask(
        &mut self,
        labels: LabelsRef<'_>,
        mask: impl Fn(LabelsRef<'_>) -> Option<Labels>,
    ) -> Option<Labels> {
        let all = labels.bytes();
        let mut copy = None::<Vec<u8>>;
        let mut rest = all;
        let mut start = 0;
        while varint::take_bytes(&mut rest).and(varint::take_bytes(&mut rest)).is_some() {
            let end = all.len() - rest.len();
            let label = &all[start..end];
            let masked = match self.masked.get(label) {
                Some(masked) => masked.as_ref(),
                None => self.add(label, mask(LabelsRef::from_canonical(label))),
            };
            // The copy is started only at the first masked label, with all the labels before it.
            match (masked, &mut copy) {
                (Some(masked), None) => copy = Some([&all[..start], masked.bytes()].concat()),
                (masked, Some(copy)) => copy.extend_from_slice(masked.map_or(label, Labels::bytes)),
                (None, None) => {}
            }
            start = end;
        }
        copy.map(|bytes| LabelsRef::from_canonical(&bytes).to_owned())
    }

    fn add(&mut self, label: &[u8], masked: Option<Labels>) -> Option<&Labels> {
        if self.bytes >= BYTES_MAX {
            self.masked.clear();
            self.bytes = 0;
        }
        self.bytes += ENTRY_BYTES + label.len() + masked.as_ref().map_or(0, |masked| masked.bytes().len());
        self.masked.entry(label.into()).or_insert(masked).as_ref()
    }
}

#[cfg(test)]
mod tests;
