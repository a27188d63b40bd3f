//! The bytes that the shop's programs wrote and sent.

use serde::Deserialize;

/// The replay lets this much time pass at once. It is below the second for which a stack trace may pause.
const MOMENT_MS: i64 = 500;

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Step {
    time_ms: i64,
    size: usize,
    #[serde(flatten)]
    pub action: Action,
    #[serde(skip)]
    pub body: Vec<u8>,
}

/// The paths of files start at the log folder.
#[derive(Deserialize)]
#[serde(tag = "kind", rename_all = "camelCase", rename_all_fields = "camelCase")]
pub enum Action {
    Append { path: String },
    Rename { path: String, new_path: String },
    Push { path: String, content_type: String },
    Scrape { job: String, instance: String },
}

impl Step {
    pub fn time_ns(&self) -> i64 {
        self.time_ms * 1_000_000
    }
}

pub fn read() -> Vec<Step> {
    let bytes = super::unpack("steps.zst");
    let mut steps = Vec::new();
    let mut rest = bytes.as_slice();
    while let Some(end) = memchr::memchr(b'\n', rest) {
        let step: Step = serde_json::from_slice(&rest[..end]).unwrap();
        let body;
        (body, rest) = rest[end + 1..].split_at(step.size);
        steps.push(Step { body: body.to_vec(), ..step });
    }
    steps
}

/// Groups the steps that the replay takes at one time.
pub fn moments(steps: &[Step]) -> Vec<&[Step]> {
    let mut moments = Vec::new();
    let mut first = 0;
    for next in 1..steps.len() {
        // Python's tracebacks get the time of reading, by which they are paired with their spans, so they are read at once.
        let has_traceback = matches!(steps[next - 1].action, Action::Append { .. })
            && memchr::memmem::find(&steps[next - 1].body, b"Traceback").is_some();
        if has_traceback || steps[next].time_ms - steps[first].time_ms >= MOMENT_MS {
            moments.push(&steps[first..next]);
            first = next;
        }
    }
    moments.push(&steps[first..]);
    moments
}
