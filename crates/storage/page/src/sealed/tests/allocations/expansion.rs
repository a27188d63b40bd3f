//! Expands a short input into rows, and measures what each encoder allocates for them. The fuzz target `page_encoders` shares this file.

use super::{
    PAGE_ROWS_MAX, RunSlice, SealOptions, TemplateIndexBuilder, has_dense_encoding, index_keys, seal_with,
};
use model::sample::float_body;
use model::span::Span;
use model::{Labels, RowColumns, RowRef, Signal};
use testkit::allocations::{CountingAllocator, PeakMeter};

#[global_allocator]
static ALLOCATOR: CountingAllocator = CountingAllocator;

/// An encoder may allocate this much for its tables, and this much for each byte of its rows.
const FIXED_BYTES: u64 = 16 << 20;
const BYTES_PER_INPUT_BYTE: u64 = 128;

const TEXT_BYTES_MAX: usize = 256 << 10;

pub struct Measurement {
    pub encoder: String,
    /// Size of the times, bodies and metadata of the rows.
    pub input_bytes: u64,
    pub allocated_bytes: u64,
}

impl Measurement {
    pub fn cap_bytes(&self) -> u64 {
        FIXED_BYTES + BYTES_PER_INPUT_BYTE * self.input_bytes
    }
}

/// Parts of `input` end with `|`. One that begins with the digit n stands for 4ⁿ copies of its rest, each with its number for `#`.
fn expand(input: &[u8]) -> Vec<u8> {
    let mut text = Vec::new();
    for part in input.split(|byte| *byte == b'|') {
        let Some((first, rest)) = part.split_first().filter(|(_, rest)| !rest.is_empty()) else { continue };
        let copies = char::from(*first).to_digit(10).map_or(1, |digit| 4_usize.pow(digit));
        let pieces = Vec::from_iter(rest.split(|byte| *byte == b'#'));
        for number in 0..copies {
            if text.len() >= TEXT_BYTES_MAX {
                return text;
            }
            text.extend(pieces.join(number.to_string().as_bytes()));
        }
    }
    text
}

fn body_of(signal: Signal, line: &[u8]) -> Vec<u8> {
    let text = String::from_utf8_lossy(line);
    match signal {
        Signal::Line => line.to_vec(),
        Signal::Sample => float_body(text.parse().unwrap_or(line.len() as f64)).to_vec(),
        Signal::Span => {
            let span =
                Span { trace_id: [1; 16], span_id: [1; 8], name: text.into_owned(), ..Span::default() };
            let mut body = Vec::new();
            span.encode_body(&mut body);
            body
        }
    }
}

/// Makes a row of each line of `text`. Names of metadata follow a tab, with commas between them.
fn rows_of(signal: Signal, text: &[u8]) -> RowColumns {
    let mut bodies = Vec::new();
    let mut metadata = Vec::new();
    for line in text.split(|byte| *byte == b'\n').take(PAGE_ROWS_MAX) {
        let mut parts = line.splitn(2, |byte| *byte == b'\t');
        bodies.push(body_of(signal, parts.next().unwrap_or_default()));
        let names = String::from_utf8_lossy(parts.next().unwrap_or_default());
        let names = names.split(',').filter(|name| !name.is_empty());
        metadata.push(Labels::from_pairs(names.map(|name| (name, name))));
    }
    let row = |at: usize| RowRef { ts_ns: at as i64, body: &bodies[at], metadata: metadata[at].as_ref() };
    RowColumns::from_rows((0..bodies.len()).map(row))
}

/// Encodes `rows` as the builder of a block does.
fn encode(signal: Signal, rows: &RowColumns, is_dense: bool) {
    let slices = [RunSlice::new(rows, 0..rows.len())];
    let options = SealOptions { is_dense, has_summary: true, has_keys: true, ..SealOptions::default() };
    let sealed = seal_with(signal, &slices, options).unwrap();
    index_keys::BlockKeys::new(signal, 1 << 20).add_page(&slices, sealed.line_keys);
    if signal.has_text_bodies() {
        TemplateIndexBuilder::default().add_page(&slices);
    }
}

/// Measures each signal's encoders on the rows that `input` stands for.
pub fn measure_encoders(input: &[u8]) -> Vec<Measurement> {
    let text = expand(input);
    let mut measured = Vec::new();
    for signal in Signal::ALL {
        let rows = rows_of(signal, &text);
        let input_bytes =
            (size_of_val(rows.ts_ns.as_slice()) + rows.bodies.len() + rows.metadata.len()) as u64;
        for is_dense in [false, true].into_iter().filter(|is_dense| !is_dense || has_dense_encoding(signal)) {
            let meter = PeakMeter::start();
            encode(signal, &rows, is_dense);
            let allocated_bytes = meter.peak_bytes();
            let encoder = format!("{}{}", signal.name(), if is_dense { " (dense)" } else { "" });
            measured.push(Measurement { encoder, input_bytes, allocated_bytes });
        }
    }
    measured
}
