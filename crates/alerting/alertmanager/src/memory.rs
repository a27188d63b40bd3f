//! Facts that an integration keeps from one notification to the next.

use std::collections::BTreeMap;

/// Key-value pairs that an integration stores with a notification, and gets back at the next notification of
/// the same group.
pub type Memory = BTreeMap<String, String>;
