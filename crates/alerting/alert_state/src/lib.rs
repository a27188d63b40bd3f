//! The state of alerts, in the one form in which rulers report it and Alertmanagers hold, exchange and store it.
//! `docs/internals/design/alerts.md` has the design.

mod built_in;
mod group;
mod message;

pub use built_in::BuiltIn;
pub use group::{AlertId, Change, ENDED_RETENTION_NS, GroupState, Header, Record, RuleId, RuleState, Turns};
pub use message::{PostedAlert, ServiceFailure};
