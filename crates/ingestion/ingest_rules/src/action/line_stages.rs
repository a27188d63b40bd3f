//! Runs stages of the agent on a log line.

use super::{RowChange, without_temporary_labels};
use crate::checks::STEP_BYTES_MAX;
use crate::purity;
use base::{Clock, Error, Result};
use model::{Labels, LabelsBuilder, RowRef};
use parking_lot::Mutex;
use serde_json::Value;
use stages::entry::Entry;
use stages::{Pipeline, StageContext};

pub struct LineStages {
    settings: Vec<Value>,
    /// Compiled copies that no thread uses. Stages have buffers, so each thread needs its own.
    idle: Mutex<Vec<Vec<Pipeline>>>,
}

impl LineStages {
    pub fn new(settings: Vec<Value>) -> Result<Self> {
        settings.iter().try_for_each(purity::check_stage)?;
        Ok(Self { idle: Mutex::new(vec![compile(&settings)?]), settings })
    }

    /// The change of a line; `None` if a stage drops it.
    pub fn run(&self, labels: &Labels, row: RowRef<'_>) -> Result<Option<RowChange>> {
        let text = String::from_utf8_lossy(row.body);
        let mut entry = Entry::new(row.ts_ns, text.to_string(), labels);
        entry.metadata =
            row.metadata.iter().map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
        let idle = self.idle.lock().pop();
        let mut stages = idle.map_or_else(|| compile(&self.settings), Ok)?;
        let result = run_stages(&mut stages, entry);
        self.idle.lock().push(stages);
        let Some(mut entry) = result? else { return Ok(None) };
        let mut metadata = LabelsBuilder::default();
        for (name, value) in &entry.metadata {
            metadata.set(&wire::label_name::normalize(name.as_bytes())?, value);
        }
        let new_labels = Some(entry.labels.build()).filter(|new| new != labels);
        let new_labels = new_labels.map(|new| without_temporary_labels(labels.as_ref(), &new));
        Ok(Some(RowChange {
            labels: new_labels.filter(|new| new != labels),
            ts_ns: Some(entry.ts_ns).filter(|ts_ns| *ts_ns != row.ts_ns),
            // A line that is no UTF-8 keeps its bytes unless a stage changes it.
            body: (entry.line != text).then(|| entry.line.into_bytes()),
            metadata: Some(metadata.build()).filter(|new| new.as_ref() != row.metadata),
        }))
    }
}

/// Compiles each stage on its own, so that the line can be measured between them.
fn compile(settings: &[Value]) -> Result<Vec<Pipeline>> {
    // Some functions fall back on the current time, such as for a date without a year.
    let context = StageContext { clock: Clock::manual(0), ..StageContext::default() };
    settings.chunks(1).map(|stage| Pipeline::parse(stage, &context)).collect()
}

fn run_stages(stages: &mut [Pipeline], mut entry: Entry) -> Result<Option<Entry>> {
    let bytes_max = STEP_BYTES_MAX + 4 * entry.bytes();
    // Spending 0 bytes only tests whether the text budget is used up or the job is cancelled.
    for stage in stages.iter_mut().take_while(|_| otel_processors::text_budget::spend(0)) {
        let Some(next) = stage.apply(entry) else { return Ok(None) };
        let bytes = next.bytes() + next.extracted.bytes();
        if bytes > bytes_max {
            return Err(Error::limit(format!(
                "a line and its extracted values have {bytes} bytes, more than {bytes_max}"
            )));
        }
        entry = next;
    }
    Ok(Some(entry))
}
