//! Keys of Alertmanager. Its file can be used beside a file of Trefoil.

use crate::effect::{KeyEffect, not_needed};
use crate::walk::Table;

const STAYS: KeyEffect = not_needed(
    "Alertmanager keeps using it, or Trefoil does if alertmanager.fallback_config_file names this file",
);

/// Effect of each key.
pub const KEYS: &Table<'_> = &[(
    "global|route|receivers|inhibit_rules|templates|time_intervals|mute_time_intervals|tracing|event_recorder",
    STAYS,
)];
