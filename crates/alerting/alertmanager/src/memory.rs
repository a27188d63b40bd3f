//! Facts that an integration keeps from one notification to the next.

use std::collections::BTreeMap;

/// Texts that an integration wants to see again at the next notification of the same group.
pub type Memory = BTreeMap<String, String>;
