//! The mapping files of statsd_exporter: rules that give a StatsD name its metric name, labels and options.

mod options;

pub use options::Options;

use crate::line::{MetricType, escape};
use base::Result;
use base::unit::Period;
use config::TextMap;
use config::keys::Keys;
use model::go_regex::GoRegex;
use options::choice;
use std::collections::HashMap;
use std::sync::Arc;

/// Maximum number of bytes of a StatsD name, and of all labels of a series.
pub const SERIES_BYTES_MAX: usize = 4096;
/// The cache is emptied at this size.
const CACHE_BYTES_MAX: usize = 8 << 20;

const MATCH_TYPES: &[(&str, bool)] = &[("glob", false), ("regex", true)];
const METRIC_TYPES: &[(&str, MetricType)] = &[
    ("counter", MetricType::Counter),
    ("gauge", MetricType::Gauge),
    ("observer", MetricType::Observer),
    ("timer", MetricType::Observer),
    ("set", MetricType::Set),
];

/// The result of the rules for one StatsD name and type.
#[derive(Debug, PartialEq)]
pub struct Target {
    /// The StatsD name, before mapping.
    pub source: String,
    pub kind: MetricType,
    pub name: String,
    pub labels: Vec<(String, String)>,
    pub options: Arc<Options>,
}

impl Target {
    pub fn bytes(&self) -> usize {
        let labels = self.labels.iter().map(|pair| size_of_val(pair) + pair.0.len() + pair.1.len());
        size_of::<Self>() + self.source.len() + self.name.len() + labels.sum::<usize>()
    }
}

#[derive(Clone)]
struct Rule {
    pattern: GoRegex,
    /// For each part of a glob, whether it is `*`; `None` for a regular expression.
    wildcards: Option<Vec<bool>>,
    kind: Option<MetricType>,
    name: String,
    labels: TextMap,
    options: Arc<Options>,
}

impl Rule {
    /// Reads one item of `mappings`. Problems are recorded in `keys`. Returns `None` if the pattern is
    /// invalid.
    fn read(keys: &Keys, defaults: &Options, is_regex: bool) -> Option<Self> {
        let mut options = defaults.overridden_by(keys);
        options.drops = choice(keys, "action", &[("map", false), ("drop", true)]).unwrap_or(false);
        options.honors_labels = keys.flag("honor_labels").unwrap_or(false);
        options.scale = keys.read("scale").unwrap_or(1.0);
        keys.allow(&[("help", "the agent sends no metric metadata")]);
        let [text, name] = ["match", "name"].map(|key| keys.text(key).unwrap_or_default());
        if name.is_empty() && !options.drops {
            keys.refuse("name", "a mapping needs the name of its metric");
        }
        let labels: TextMap = keys.read("labels").unwrap_or_default();
        if labels
            .iter()
            .any(|(name, _)| name.is_empty() || name.starts_with("__") || escape(name) != name[..])
        {
            keys.refuse(
                "labels",
                "a label name has only letters, digits and _, and does not begin with a digit or __",
            );
        }
        let kind = choice(keys, "match_metric_type", METRIC_TYPES);
        let is_regex = choice(keys, "match_type", MATCH_TYPES).unwrap_or(is_regex);
        let wildcards = (!is_regex).then(|| text.split('.').map(|part| part == "*").collect());
        let pattern =
            pattern(&text, is_regex).map_err(|error| keys.refuse("match", &error.to_string())).ok()?;
        Some(Self { pattern, wildcards, kind, name, labels, options: Arc::new(options) })
    }

    fn apply(&self, source: &str, kind: MetricType) -> Option<Target> {
        if self.kind.is_some_and(|own| own != kind) || !self.pattern.is_match(source.as_bytes()) {
            return None;
        }
        let captures = self.pattern.compiled().captures(source.as_bytes())?;
        let expand = |template: &str| {
            let mut text = Vec::new();
            self.pattern.expand_within(template.as_bytes(), &captures, SERIES_BYTES_MAX, &mut text);
            String::from_utf8_lossy(&text).into_owned()
        };
        Some(Target {
            source: source.to_owned(),
            kind,
            name: escape(&expand(&self.name)).into_owned(),
            labels: self.labels.iter().map(|(name, value)| (name.to_owned(), expand(value))).collect(),
            options: self.options.clone(),
        })
    }
}

/// Compiles a rule's pattern. In a glob, `*` captures one dot-separated part: `a.*` becomes `^a\.([^.]*)$`.
fn pattern(text: &str, is_regex: bool) -> Result<GoRegex> {
    let is_word = |part: &str| part.chars().all(|c| c.is_alphanumeric() || c == '_' || c == '-');
    if text.is_empty() {
        Err(base::Error::invalid("a mapping needs a pattern"))
    } else if is_regex {
        GoRegex::new(text)
    } else if text.split('.').all(|part| part == "*" || is_word(part)) {
        GoRegex::new(&format!("^{}$", text.replace('.', "\\.").replace('*', "([^.]*)")))
    } else {
        Err(base::Error::invalid(format!(
            "each part of the glob {text:?} must be a word or *; use match_type: regex"
        )))
    }
}

/// Applies the first rule that matches a name.
#[derive(Clone)]
pub struct Mapper {
    rules: Vec<Rule>,
    defaults: Arc<Options>,
    /// Targets by [`MetricType`] and name.
    cache: [HashMap<String, Arc<Target>>; 4],
    cache_bytes: usize,
}

impl Mapper {
    /// Reads the content of a mapping file. `path` names it in errors, and `ttl` applies unless the file has its own.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] with all unknown and invalid keys.
    pub fn new(path: &str, file: &serde_json::Value, ttl: Period) -> Result<Self> {
        let keys = Keys::new(path, file);
        let section = keys.section("defaults");
        let defaults = Options::new(ttl).overridden_by(&section);
        let is_regex = choice(&section, "match_type", MATCH_TYPES).unwrap_or(false);
        let mut rules: Vec<Rule> =
            keys.items("mappings").iter().filter_map(|keys| Rule::read(keys, &defaults, is_regex)).collect();
        // All globs come before all regular expressions. With `glob_disable_ordering`, globs are sorted so
        // that a literal part beats a `*` in the same position. Otherwise they keep the order of the file.
        let is_unordered = section.flag("glob_disable_ordering").unwrap_or(false);
        rules.sort_by_cached_key(|rule| {
            (rule.wildcards.is_none(), rule.wildcards.clone().filter(|_| is_unordered))
        });
        keys.finish()?;
        Ok(Self { rules, defaults: Arc::new(defaults), cache: Default::default(), cache_bytes: 0 })
    }

    pub(crate) fn map(&mut self, source: &str, kind: MetricType) -> Arc<Target> {
        if let Some(target) = self.cache[kind as usize].get(source) {
            return target.clone();
        }
        let target =
            Arc::new(self.rules.iter().find_map(|rule| rule.apply(source, kind)).unwrap_or_else(|| Target {
                source: source.to_owned(),
                kind,
                name: escape(source).into_owned(),
                labels: Vec::new(),
                options: self.defaults.clone(),
            }));
        if self.cache_bytes > CACHE_BYTES_MAX {
            (self.cache, self.cache_bytes) = Default::default();
        }
        self.cache_bytes += target.bytes() + source.len();
        self.cache[kind as usize].insert(source.to_owned(), target.clone());
        target
    }
}
