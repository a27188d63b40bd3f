//! Reports the keys without effect in the Loki sections from which `crate::storage` chooses the object store.

use crate::effect::{Effects, KeyEffect, ignored};
use config::keys::{Harmless, Keys, Verdict};
use serde_json::Value;

const OWN_FORMAT: &str = "blocks have one format, and contain their index";
const PERIOD: Harmless = &[
    ("from", "the store of the last period has all data"),
    ("store", OWN_FORMAT),
    ("schema", OWN_FORMAT),
    ("index", OWN_FORMAT),
    ("chunks", OWN_FORMAT),
    ("row_shards", OWN_FORMAT),
];

const NO_STORE_KEY: KeyEffect =
    ignored("Trefoil does not read this key of a store; see common.storage in `trefoil config --reference`");

/// Adds an effect for each key in these sections that is not read. `schema` has Trefoil's keys.
pub fn name_unread(file: &Value, schema: &Value, effects: &mut Effects) {
    let section = |path: &str| Keys::new(path, crate::tree::at(file, path).unwrap_or(&Value::Null));
    let mut name = |keys: &Keys, effect: KeyEffect| {
        for finding in
            keys.findings().into_iter().filter(|finding| !matches!(finding.verdict, Verdict::Harmless(_)))
        {
            effects.retain(|(path, known)| *path != finding.path || *known != KeyEffect::Used);
            effects.push((finding.path, effect.clone()));
        }
    };
    let periods = section("schema_config");
    for period in periods.items("configs") {
        period.take("object_store");
        period.allow(PERIOD);
    }
    name(&periods, super::UNKNOWN);
    let stores = &schema["common"]["storage"];
    let named = section("storage_config.named_stores");
    for (kind, own, more) in
        [("aws", "s3", &["s3"][..]), ("azure", "azure", &["environment"]), ("gcs", "gcs", &[])]
    {
        for (_, store) in named.section(kind).entries() {
            take_declared(&store, &stores[own]);
            store.renamed(more);
        }
    }
    name(&named, NO_STORE_KEY);
    for thanos in ["storage_config.object_store", "common.storage.object_store"].map(section) {
        take_declared(&thanos, &stores["object_store"]);
        ["s3", "azure", "gcs"].iter().for_each(|kind| take_declared(&thanos.section(kind), &stores[kind]));
        thanos.section("s3").renamed(&["bucket_name", "bucket_lookup_type"]);
        thanos.section("s3").section("http").renamed(&["insecure_skip_verify", "tls_ca_path"]);
        thanos.section("filesystem").take("dir");
        name(&thanos, NO_STORE_KEY);
    }
}

/// Marks every key that `schema` declares as taken, at any depth.
fn take_declared(keys: &Keys, schema: &Value) {
    for (key, below) in schema.as_object().into_iter().flatten() {
        if crate::tree::is_section(below) {
            take_declared(&keys.section(key), below);
        } else {
            keys.take(key);
        }
    }
}
