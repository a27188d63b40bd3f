//! Stages that set labels, metadata, the tenant and the text of lines: `labels`, `static_labels`, `structured_metadata`,
//! `labeldrop`, `labelallow`, `relabel`, `tenant`, `output` and `pack`.

use super::{Stage, StageContext};
use crate::entry::{Entry, TENANT_LABEL};
use agent_config::{OutputStageConfig, PackStageConfig, TenantStageConfig, TextMap};
use base::{Clock, Error, Result};
use config::alerting::RelabelConfig;
use model::go_regex::GoRegex;
use relabel::Relabeling;

/// Pairs of a name to set and the name of the source value. An empty source in the configuration defaults to
/// the name itself.
struct Mapping(Vec<(String, String)>);

impl Mapping {
    fn new(names: &TextMap) -> Self {
        let source =
            |name: &str, source: &str| if source.is_empty() { name.to_owned() } else { source.to_owned() };
        Self(names.iter().map(|(name, text)| (name.to_owned(), source(name, text))).collect())
    }
}

/// The stage `labels`.
pub struct Labels(Mapping);

impl Labels {
    pub fn new(names: &TextMap) -> Self {
        Self(Mapping::new(names))
    }
}

impl Stage for Labels {
    fn apply(&mut self, mut entry: Entry) -> Option<Entry> {
        for (name, source) in &self.0.0 {
            if let Some(value) = entry.extracted.text(source) {
                entry.labels.set(name, &value);
            }
        }
        Some(entry)
    }
}

/// The stage `labels_from_metadata`.
pub struct MetadataLabels(Mapping);

impl MetadataLabels {
    pub fn new(names: &TextMap) -> Self {
        Self(Mapping::new(names))
    }
}

impl Stage for MetadataLabels {
    fn apply(&mut self, mut entry: Entry) -> Option<Entry> {
        for (name, source) in &self.0.0 {
            if let Some((_, value)) = entry.metadata.iter().find(|(known, _)| known == source) {
                entry.labels.set(name, value);
            }
        }
        Some(entry)
    }
}

/// The stage `structured_metadata_drop`.
pub struct MetadataFilter(pub Vec<String>);

impl Stage for MetadataFilter {
    fn apply(&mut self, mut entry: Entry) -> Option<Entry> {
        entry.metadata.retain(|(name, _)| !self.0.contains(name));
        Some(entry)
    }
}

/// The stage `structured_metadata_regex`.
pub struct MatchingMetadata(pub GoRegex);

impl Stage for MatchingMetadata {
    fn apply(&mut self, mut entry: Entry) -> Option<Entry> {
        let labels = entry.labels.build();
        let all = labels.iter().map(|(name, value)| (name, value.into())).chain(entry.extracted.texts());
        let matching = all.filter(|(name, _)| self.0.is_match(name.as_bytes()));
        let found: Vec<_> = matching.map(|(name, value)| (name.to_owned(), value.into_owned())).collect();
        for (name, value) in found {
            entry.set_metadata(&name, value);
            entry.labels.remove(&name);
        }
        Some(entry)
    }
}

/// The stage `relabel`.
pub struct Relabel {
    rules: Vec<Relabeling>,
    /// Whether a rule sets the tenant label explicitly. If not, the label is removed, because a sender could create it through a `labelmap`
    /// rule.
    sets_tenant: bool,
    /// The previous input labels and their result, cached because most lines of a source have the same
    /// labels. A result of `None` means that the line is dropped.
    last: Option<(model::Labels, Option<model::Labels>)>,
}

impl Relabel {
    pub fn new(rules: &[RelabelConfig]) -> Result<Self> {
        let sets_tenant =
            rules.iter().any(|rule| rule.target_label == TENANT_LABEL || rule.replacement == TENANT_LABEL);
        Ok(Self { rules: Relabeling::parse_all(rules)?, sets_tenant, last: None })
    }
}

impl Stage for Relabel {
    fn apply(&mut self, mut entry: Entry) -> Option<Entry> {
        if !self.sets_tenant {
            entry.take_tenant_label();
        }
        let labels = entry.labels.build();
        if self.last.as_ref().is_none_or(|(last, _)| *last != labels) {
            let changed = Relabeling::apply_all(&self.rules, &labels);
            // Other labels that start with `__` are temporary, and exist only while the rules run.
            let is_lasting =
                |name: &str| (self.sets_tenant && name == TENANT_LABEL) || !name.starts_with("__");
            let lasting = changed
                .map(|labels| model::Labels::from_pairs(labels.iter().filter(|(name, _)| is_lasting(name))));
            self.last = Some((labels, lasting));
        }
        entry.labels.replace(self.last.as_ref()?.1.clone()?);
        entry.take_tenant_label();
        Some(entry)
    }
}

/// The stage `static_labels`.
pub struct StaticLabels(pub TextMap);

impl Stage for StaticLabels {
    fn apply(&mut self, mut entry: Entry) -> Option<Entry> {
        self.0.iter().for_each(|(name, value)| entry.labels.set(name, value));
        Some(entry)
    }
}

/// The stage `structured_metadata`.
pub struct Metadata(Mapping);

impl Metadata {
    pub fn new(names: &TextMap) -> Self {
        Self(Mapping::new(names))
    }
}

impl Stage for Metadata {
    fn apply(&mut self, mut entry: Entry) -> Option<Entry> {
        for (name, source) in &self.0.0 {
            let value = entry.extracted.text(source).map(|value| value.into_owned());
            if let Some(value) = value.or_else(|| entry.labels.get(source).map(str::to_owned)) {
                entry.set_metadata(name, value);
                // The label is removed, so that a value with high cardinality does not create streams.
                entry.labels.remove(source);
            }
        }
        Some(entry)
    }
}

/// The stages `labeldrop` and `labelallow`.
pub struct LabelFilter {
    names: Vec<String>,
    /// `true` keeps only the listed labels (`labelallow`), and `false` removes them (`labeldrop`).
    keeps: bool,
}

impl LabelFilter {
    pub fn new(names: Vec<String>, keeps: bool) -> Self {
        Self { names, keeps }
    }
}

impl Stage for LabelFilter {
    fn apply(&mut self, mut entry: Entry) -> Option<Entry> {
        entry.labels.retain(|name| self.names.iter().any(|known| known == name) == self.keeps);
        Some(entry)
    }
}

/// The stage `tenant`.
pub struct Tenant(TenantStageConfig);

impl Tenant {
    pub fn new(config: TenantStageConfig) -> Result<Self> {
        let keys = [&config.label, &config.source, &config.value];
        if keys.iter().filter(|key| !key.is_empty()).count() != 1 {
            return Err(Error::invalid("set one of label, source and value"));
        }
        Ok(Self(config))
    }
}

impl Stage for Tenant {
    fn apply(&mut self, mut entry: Entry) -> Option<Entry> {
        let config = &self.0;
        let name = if !config.value.is_empty() {
            Some(config.value.as_str().into())
        } else if !config.label.is_empty() {
            entry.labels.get(&config.label).map(Into::into)
        } else {
            entry.extracted.text(&config.source)
        };
        // If the name is not a valid tenant, the line goes to the client's tenant.
        if let Some(tenant) = name.and_then(|name| model::Tenant::new(&name).ok()) {
            entry.tenant = Some(tenant);
            // The label of an earlier stage must not override this choice.
            entry.labels.remove(TENANT_LABEL);
        }
        Some(entry)
    }
}

/// The stage `output`.
pub struct Output(pub OutputStageConfig);

impl Stage for Output {
    fn apply(&mut self, mut entry: Entry) -> Option<Entry> {
        if let Some(text) = entry.extracted.text(&self.0.source).map(|text| text.into_owned()) {
            entry.line = text;
        }
        Some(entry)
    }
}

/// The stage `pack`.
pub struct Pack {
    config: PackStageConfig,
    clock: Clock,
}

impl Pack {
    pub fn new(config: PackStageConfig, context: &StageContext) -> Self {
        Self { config, clock: context.clock.clone() }
    }
}

impl Stage for Pack {
    fn apply(&mut self, mut entry: Entry) -> Option<Entry> {
        let mut packed = serde_json::Map::new();
        for name in &self.config.labels {
            let label = entry.labels.get(name).map(Into::into);
            if let Some(value) = label.or_else(|| entry.extracted.text(name)) {
                packed.insert(name.clone(), value.into());
            }
            entry.labels.remove(name);
        }
        packed.insert("_entry".to_owned(), std::mem::take(&mut entry.line).into());
        entry.line = serde_json::Value::Object(packed).to_string();
        if self.config.ingest_timestamp {
            entry.ts_ns = self.clock.now_ns();
        }
        Some(entry)
    }
}
