//! The record that the shop's programs and its load generator keep of their work.

use serde::Deserialize;

/// A line of the ledger. `tests/shop/README.md` lists the fields of each kind.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Fact {
    pub kind: FactKind,
    pub time_ms: i64,
    pub service: String,
    /// The replica or the log; for an incident or a routine event, its name.
    pub source: String,
    /// The LogQL query for the entries of a source.
    #[serde(default)]
    pub query: String,
    /// A part of the entry that a log call makes.
    #[serde(default)]
    pub text: String,
    /// `None` if the log call has no level.
    pub level: Option<String>,
    /// 0 if a request got no response.
    #[serde(default)]
    pub status: u16,
    /// The type of an exception.
    #[serde(default, rename = "type")]
    pub type_name: String,
    pub trace_id: Option<String>,
    pub producer_trace_id: Option<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum FactKind {
    Source,
    Log,
    Request,
    Visit,
    Job,
    Exception,
    Start,
    Crash,
    Incident,
    Routine,
}

pub fn read() -> Vec<Fact> {
    let bytes = super::unpack("ledger.jsonl.zst");
    serde_json::Deserializer::from_slice(&bytes).into_iter().map(Result::unwrap).collect()
}
