//! The bytes of a file or connection of a log receiver. The first byte chooses the settings.
#![no_main]

use agent::stage::log_receiver::{SplitState, Splitter};

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| {
    let Some((choice, bytes)) = bytes.split_first() else { return };
    let choice = usize::from(*choice);
    let encoding = ["utf-8", "utf-16le", "shift_jis", "iso-2022-jp"][choice % 4];
    let key = ["line_start_pattern", "line_end_pattern"][choice / 4 % 2];
    let pattern = ["", "^a", "$", "a*"][choice / 8 % 4];
    let settings = serde_json::json!({"encoding": encoding, "max_log_size": 16, "multiline": {key: pattern}});
    let splitter = Splitter::new(&config::keys::Keys::new("", &settings));
    let mut state = SplitState::default();
    let mut buffer = Vec::new();
    for piece in bytes.chunks(7) {
        buffer.extend_from_slice(piece);
        let (_, used) = splitter.split(&buffer, splitter.encoding, piece.len() < 7, &mut state);
        buffer.drain(..used);
    }
});
