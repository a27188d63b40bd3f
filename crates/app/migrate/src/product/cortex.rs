//! Keys of Cortex and Mimir in a file that is read as Trefoil's own, because it has `auth_enabled` or the section `trefoil`.

use super::stored_objects::CONFIGURATIONS_NOT_READ;
use crate::effect::{KeyEffect, ignored, not_needed, used_as};
use crate::walk::Table;

const NOT_NEEDED: KeyEffect = not_needed("Trefoil's nodes do not need it");

/// Effect of each key.
pub const KEYS: &Table<'_> = &[
    ("limits.alertmanager_", used_as("limits_config.alertmanager_")),
    ("limits.ruler_", used_as("limits_config.ruler_")),
    ("limits.s3_sse_", used_as("limits_config.s3_sse_")),
    ("limits.disabled_rule_groups", used_as("limits_config.disabled_rule_groups")),
    ("limits.drop_labels", used_as("limits_config.drop_labels")),
    ("limits.metric_relabel_configs", used_as("limits_config.metric_relabel_configs")),
    ("limits.metric_relabeling_enabled", used_as("limits_config.metric_relabeling_enabled")),
    (
        "blocks_storage",
        ignored(
            "it is read only in a file of Mimir without auth_enabled and the section trefoil; set common.storage",
        ),
    ),
    ("store_gateway|parquet_converter", NOT_NEEDED),
    ("alertmanager_storage", CONFIGURATIONS_NOT_READ),
];
