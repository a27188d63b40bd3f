//! The keys of Grafana's files. The translation sees only the keys that are taken here. All others are either harmless or reported.

use config::keys::{Harmless, Keys};
use serde_json::Value;

/// The keys of one kind of section.
pub struct Fields {
    /// Keys whose values are taken whole, separated by spaces.
    values: &'static str,
    /// Keys with a section, or with a list of sections.
    sections: &'static [(&'static str, &'static Fields)],
    harmless: Harmless,
}

const ID: &str = "it identifies the object within Grafana";
const EDITOR: &str = "only Grafana's editor and panels use it";
const DELETION: &str = "an import starts from nothing, so there is nothing to delete";

const fn plain(values: &'static str, harmless: Harmless) -> Fields {
    Fields { values, sections: &[], harmless }
}

pub static FILE: Fields = Fields {
    values: "apiVersion templates",
    sections: &[
        ("groups", &GROUP),
        ("contactPoints", &CONTACT_POINT),
        ("policies", &POLICY),
        ("muteTimes", &plain("name time_intervals", &[("orgId", ID)])),
    ],
    harmless: &[
        ("deleteRules", DELETION),
        ("deleteContactPoints", DELETION),
        ("deleteMuteTimes", DELETION),
        ("deleteTemplates", DELETION),
        ("resetPolicies", DELETION),
    ],
};

static GROUP: Fields =
    Fields { values: "orgId name folder interval", sections: &[("rules", &RULE)], harmless: &[] };

static RULE: Fields = Fields {
    values: "title condition for keepFiringFor keep_firing_for labels annotations isPaused noDataState execErrState",
    sections: &[("data", &QUERY), ("record", &plain("metric from", &[])), ("notification_settings", &POLICY)],
    harmless: &[("uid", ID), ("dashboardUid", ID), ("panelId", ID)],
};

static QUERY: Fields = Fields {
    values: "refId datasourceUid queryType",
    sections: &[("relativeTimeRange", &plain("from to", &[])), ("model", &MODEL)],
    harmless: &[],
};

static MODEL: Fields = Fields {
    values: "type expr expression reducer instant range queryType intervalMs maxDataPoints interval intervalFactor step resolution",
    sections: &[
        ("datasource", &plain("type", &[("uid", ID), ("name", ID)])),
        ("settings", &plain("mode replaceWithValue", &[])),
        ("conditions", &CONDITION),
    ],
    harmless: &[
        ("refId", ID),
        ("editorMode", EDITOR),
        ("legendFormat", EDITOR),
        ("hide", EDITOR),
        ("exemplar", EDITOR),
        ("disableTextWrap", EDITOR),
        ("fullMetaSearch", EDITOR),
        ("includeNullMetadata", EDITOR),
        ("useBackend", EDITOR),
    ],
};

static CONDITION: Fields = Fields {
    values: "unloadEvaluator",
    sections: &[
        ("evaluator", &plain("type params", &[])),
        ("operator", &plain("type", &[])),
        ("query", &plain("params", &[])),
        ("reducer", &plain("type", &[("params", "no reducer has parameters")])),
    ],
    harmless: &[("type", "it is always `query`")],
};

static CONTACT_POINT: Fields = Fields {
    values: "orgId name",
    // The settings are taken whole here. The translation of each integration reports those that it does not
    // use.
    sections: &[("receivers", &plain("type disableResolveMessage settings secureSettings", &[("uid", ID)]))],
    harmless: &[],
};

static POLICY: Fields = Fields {
    values: "orgId receiver group_by match match_re matchers object_matchers continue group_wait group_interval \
             repeat_interval mute_time_intervals active_time_intervals",
    sections: &[("routes", &POLICY)],
    harmless: &[],
};

impl Fields {
    /// Removes from `keys` the keys that belong to this kind of section, and returns them.
    pub fn take(&self, keys: &Keys) -> Value {
        let mut taken = keys.renamed(&self.values.split(' ').collect::<Vec<_>>());
        for (key, fields) in self.sections {
            let mut items = keys.items(key).into_iter().map(|item| fields.take(&item));
            let value = if keys.peek()[key].is_array() { Some(items.collect()) } else { items.next() };
            taken.extend(value.map(|value| ((*key).to_owned(), value)));
        }
        keys.allow(self.harmless);
        taken.into()
    }
}
