//! Evidence, causes and new errors for the evaluator of rules, and the alerts of integrations. Alerts are evaluated and sent without
//! this crate.

mod analyzer;
mod computed;
pub mod evidence;
mod explanation;
pub mod integration_alerts;
mod narrowed;
mod new_errors;
mod readers;
pub mod service;
mod statement;

pub use analyzer::Analyzer;

#[cfg(test)]
mod tests;
