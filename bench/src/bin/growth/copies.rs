//! Makes many days of one. Its rows are encoded again under earlier times, with other ids, pods and instances.

use anyhow::{Context as _, Result};
use base::unit::DAY_NS;
use bench::corpus;
use model::row::RowColumnsBuilder;
use model::{Labels, LabelsRef, RowColumns, RowRef, ScanStats, Signal, Stream, Tenant, TimeRange};
use page::ScanRequest;
use std::path::Path;
use std::sync::Arc;
use store::block::{self, Block};
use store::catalogue::Catalogue;

/// Digits of the ids in lines and metadata.
pub const ID_DIGITS: usize = 16;

/// Runs of a block with their streams.
type Runs = Vec<(Arc<Stream>, RowColumns)>;

/// Rows of the newest day.
pub struct Day {
    signal: Signal,
    blocks: Vec<Runs>,
    /// Time of the newest row.
    pub end_ns: i64,
    /// A word that only this day has.
    pub rare_word: String,
}

/// Changes an id as in the copy for `day`. The newest day is 0.
pub fn id_of_day(id: u64, day: usize) -> u64 {
    id ^ (day as u64).wrapping_mul(0x9e37_79b9_7f4a_7c15)
}

/// The same for a pod, an instance or a ticket.
pub fn name_of_day(name: &str, day: usize) -> String {
    if day == 0 { name.to_owned() } else { format!("{name}-{day}") }
}

/// The same for a trace id.
pub fn trace_of_day(id: [u8; 16], day: usize) -> [u8; 16] {
    (u128::from_be_bytes(id) ^ (u128::from(id_of_day(0, day)) * (1 << 64 | 1))).to_be_bytes()
}

/// Digits that the copy for `day` has before the numbers of orders.
pub fn order_prefix(day: usize) -> String {
    (100_000 + day).to_string()
}

/// Start of the number of an order in `line`.
pub fn order_start(line: &[u8]) -> Option<usize> {
    const BEFORE: &[u8] = b" for order ";
    memchr::memmem::find(line, BEFORE).map(|at| at + BEFORE.len())
}

/// The id with these digits.
pub fn parse_id(digits: &[u8]) -> Option<u64> {
    u64::from_str_radix(str::from_utf8(digits).ok().filter(|text| text.len() == ID_DIGITS)?, 16).ok()
}

impl Day {
    /// Reads the blocks of the bucket in `folder`.
    pub async fn read(signal: Signal, folder: &Path) -> Result<Self> {
        let bucket = store::folder_bucket(folder)?;
        let catalogue = Catalogue::new(bucket.clone(), signal, String::new(), base::Clock::System);
        catalogue.refresh().await?;
        let rare_word = corpus::generate(0, 0).needles.rare;
        let mut day = Self { signal, blocks: Vec::new(), end_ns: 0, rare_word };
        for meta in catalogue.state().all_blocks() {
            let object = bucket.get(&meta.name).await?;
            let request = ScanRequest::all();
            let at = |range: &std::ops::Range<u64>| object.slice(range.start as usize..range.end as usize);
            let block = Block::open((**meta).clone(), &at(&meta.tail_range()))?;
            let mut runs = Vec::new();
            for page in block.plan(&block.matching_streams(&[], TimeRange::ALL)?, &request).pages {
                let parts: Vec<_> = page.parts.iter().map(at).collect();
                for (ordinal, rows) in block.scan_page(&page, &parts, &request, &ScanStats::default())? {
                    runs.push((block.stream(ordinal)?, rows.into_plain()));
                }
            }
            day.blocks.push(runs);
            day.end_ns = day.end_ns.max(meta.max_ns);
        }
        Ok(day)
    }

    pub fn rows(&self) -> impl Iterator<Item = RowRef<'_>> {
        self.blocks.iter().flatten().flat_map(|(_, rows)| rows.rows())
    }

    pub fn row_count(&self) -> usize {
        self.blocks.iter().flatten().map(|(_, rows)| rows.len()).sum()
    }

    /// Fills the folder `bucket` with links to the blocks of `days`, which are made once in `copies`. The server makes a catalogue
    /// of them. Returns their number.
    pub fn copy(&self, days: usize, copies: &Path, bucket: &Path) -> Result<usize> {
        std::fs::create_dir_all(copies)?;
        for day in 0..days {
            for (number, runs) in self.blocks.iter().enumerate() {
                let file = copies.join(format!("{day}-{number}"));
                let name_file = copies.join(format!("{day}-{number}.name"));
                if !name_file.exists() {
                    let (meta, bytes) = self.encode(runs, day)?;
                    std::fs::write(&file, bytes)?;
                    std::fs::write(&name_file, meta.name)?;
                }
                let link = bucket.join(std::fs::read_to_string(name_file)?);
                if !link.exists() {
                    std::fs::create_dir_all(link.parent().context("a block without a folder")?)?;
                    std::fs::hard_link(file, link)?;
                }
            }
        }
        Ok(days * self.blocks.len())
    }

    fn encode(&self, runs: &Runs, day: usize) -> Result<(block::BlockMeta, bytes::Bytes)> {
        let mut streams = Vec::new();
        let mut body = Vec::new();
        let rare_word = memchr::memmem::Finder::new(&self.rare_word);
        for runs in runs.chunk_by(|one, other| Arc::ptr_eq(&one.0, &other.0)) {
            let mut rows = RowColumnsBuilder::default();
            for row in runs.iter().flat_map(|(_, rows)| rows.rows()) {
                body.clear();
                body.extend_from_slice(row.body);
                match (self.signal, body.first_chunk_mut()) {
                    (Signal::Span, Some(id)) => *id = trace_of_day(*id, day),
                    (Signal::Line, _) if day > 0 => change_line(&mut body, day, &rare_word),
                    _ => {}
                }
                if let Some(at) = order_start(&body).filter(|_| self.signal == Signal::Line) {
                    body.splice(at..at, order_prefix(day).into_bytes());
                }
                let metadata = (!row.metadata.is_empty()).then(|| labels_of_day(row.metadata, day));
                let metadata = metadata.as_ref().map_or(LabelsRef::EMPTY, Labels::as_ref);
                rows.push(RowRef { ts_ns: row.ts_ns - day as i64 * DAY_NS, body: &body, metadata });
            }
            streams
                .push((Arc::new(Stream::new(labels_of_day(runs[0].0.labels.as_ref(), day))), rows.build()));
        }
        let received_ns = self.end_ns - day as i64 * DAY_NS;
        Ok(block::build(Tenant::single(), self.signal, streams, received_ns..=received_ns)?)
    }
}

fn change_line(line: &mut [u8], day: usize, rare_word: &memchr::memmem::Finder<'_>) {
    if let Some(at) = rare_word.find(line) {
        line[at..at + rare_word.needle().len()].fill(b'x');
    }
    let mut ids = Vec::new();
    page::filter::gram::for_each_id(line, |id| {
        ids.extend(parse_id(id).map(|number| (id.as_ptr().addr() - line.as_ptr().addr(), number)));
    });
    for (at, id) in ids {
        line[at..at + ID_DIGITS].copy_from_slice(format!("{:016x}", id_of_day(id, day)).as_bytes());
    }
}

fn labels_of_day(labels: LabelsRef<'_>, day: usize) -> Labels {
    let value_of = |name: &str, value: &str| match parse_id(value.as_bytes()) {
        Some(id) => format!("{:016x}", id_of_day(id, day)),
        None if ["pod", "instance", "customer.ticket"].contains(&name) => name_of_day(value, day),
        None => value.to_owned(),
    };
    let pairs: Vec<_> = labels.iter().map(|(name, value)| (name, value_of(name, value))).collect();
    Labels::from_pairs(pairs.iter().map(|(name, value)| (*name, value.as_str())))
}
