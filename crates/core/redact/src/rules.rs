//! Rules that find secrets, in the format of Gitleaks.

use crate::{names, scanner};
use aho_corasick::AhoCorasick;
use base::{Error, Result};
use model::go_regex::GoRegex;
use serde::Deserialize;
use std::ops::Range;
use std::sync::{Arc, OnceLock};

/// The built-in rules.
const DEFAULT_RULES: &str = include_str!("rules.toml");

/// The expression that replaces `<start>` in the built-in rules. It matches what may precede a word: a word
/// boundary, an underscore, an escape such as `%20` or `\u0020`, or the end of a colour code.
const WORD_START: &str = r"(?:\b|_|\\[nrt]|\\u00[0-9a-fA-F]{2}|%(?:25)?[0-9a-fA-F]{2}|\[[0-9;]{0,24}m)";

/// The ID of the rule that has no regular expression, because the scanner finds its secrets.
const FIELD_RULE: &str = "secret-field";

#[derive(Default, Deserialize)]
#[serde(default)]
struct RuleFile {
    extend: Extension,
    rules: Vec<RuleText>,
    allowlist: Option<AllowlistText>,
    allowlists: Vec<AllowlistText>,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Extension {
    use_default: bool,
    path: String,
    disabled_rules: Vec<String>,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct RuleText {
    id: String,
    regex: String,
    secret_group: usize,
    entropy: f64,
    keywords: Vec<String>,
    path: String,
    allowlist: Option<AllowlistText>,
    allowlists: Vec<AllowlistText>,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct AllowlistText {
    condition: String,
    regex_target: String,
    regexes: Vec<String>,
    stopwords: Vec<String>,
    paths: Vec<String>,
    commits: Vec<String>,
    target_rules: Vec<String>,
}

/// A set of redaction rules. A rule runs only on lines that contain one of its keywords.
pub struct Rules {
    rules: Vec<Rule>,
    allowlists: Vec<Allowlist>,
    keywords: AhoCorasick,
    /// For each keyword, the index of its rule.
    owners: Vec<usize>,
}

struct Rule {
    text: RuleText,
    /// For [`FIELD_RULE`], this is only a prefilter that tells whether the scanner must run.
    regex: GoRegex,
    allowlists: Vec<Allowlist>,
}

struct Allowlist {
    text: AllowlistText,
    regexes: Vec<GoRegex>,
}

impl Rules {
    /// Loads the rules from the file at `path`, or the built-in rules if `path` is empty.
    pub fn load(path: &str) -> Result<Arc<Self>> {
        static DEFAULT: OnceLock<Arc<Rules>> = OnceLock::new();
        if path.is_empty() {
            let rules =
                DEFAULT.get().cloned().map_or_else(|| Self::new(default_rules()?).map(Arc::new), Ok)?;
            return Ok(DEFAULT.get_or_init(|| rules).clone());
        }
        let wrong = |error: String| Error::invalid(format!("gitleaks_config {path}: {error}"));
        let text = base::text_file::read(path).map_err(|error| wrong(error.to_string()))?;
        parse(&text).and_then(Self::new).map(Arc::new).map_err(|error| wrong(error.to_string()))
    }

    fn new(mut file: RuleFile) -> Result<Self> {
        if !file.extend.path.is_empty() {
            return Err(Error::invalid("extend.path is not followed; put all rules into one file"));
        }
        if file.extend.use_default {
            for default in default_rules()?.rules {
                match file.rules.iter_mut().find(|own| own.id == default.id) {
                    _ if file.extend.disabled_rules.contains(&default.id) => {}
                    // A rule without an expression only adds allowlists to the built-in rule with the same id.
                    Some(own) if own.regex.is_empty() => {
                        own.allowlists.extend(default.allowlists);
                        (own.regex, own.keywords, own.entropy) =
                            (default.regex, default.keywords, default.entropy);
                    }
                    Some(_) => {}
                    None => file.rules.push(default),
                }
            }
        }
        let mut rules = Vec::new();
        let mut keywords = Vec::new();
        let mut owners = Vec::new();
        // Log lines have no file path, so rules with a `path` are skipped.
        let is_usable =
            |rule: &RuleText| rule.path.is_empty() && (!rule.regex.is_empty() || rule.id == FIELD_RULE);
        for mut text in file.rules.into_iter().filter(is_usable) {
            let regex =
                GoRegex::new(&if text.regex.is_empty() { names::pattern() } else { text.regex.clone() })
                    .map_err(|error| Error::invalid(format!("rule {}: {error}", text.id)))?;
            owners.extend(text.keywords.iter().map(|_| rules.len()));
            keywords.extend(text.keywords.iter().cloned());
            let allowlists = allowlists(text.allowlist.take(), std::mem::take(&mut text.allowlists))?;
            rules.push(Rule { text, regex, allowlists });
        }
        let keywords = AhoCorasick::builder().ascii_case_insensitive(true).build(keywords);
        let keywords = keywords.map_err(|error| Error::invalid(format!("keywords: {error}")))?;
        Ok(Self { rules, allowlists: allowlists(file.allowlist, file.allowlists)?, keywords, owners })
    }

    /// Returns the ranges of the secrets in `line` with the names of the rules that found them, in the order of the rules.
    pub fn find(&self, line: &str) -> Vec<(&str, Range<usize>)> {
        // For each rule, whether it must run: it has no keywords, or one of them occurs in the line.
        let mut is_named: Vec<bool> = self.rules.iter().map(|rule| rule.text.keywords.is_empty()).collect();
        for keyword in self.keywords.find_overlapping_iter(line) {
            is_named[self.owners[keyword.pattern().as_usize()]] = true;
        }
        let mut found = Vec::new();
        for (rule, _) in self.rules.iter().zip(is_named).filter(|(_, is_named)| *is_named) {
            for (whole, place) in rule.matches(line.as_bytes()) {
                let place = line.floor_char_boundary(place.start)..line.ceil_char_boundary(place.end);
                let secret = &line[place.clone()];
                let is_random = rule.text.entropy == 0.0 || entropy(secret) > rule.text.entropy;
                let mut lists = self.allowlists.iter().chain(&rule.allowlists);
                let allows = |list: &Allowlist| {
                    list.allows(&rule.text.id, line, &line.as_bytes()[whole.clone()], secret)
                };
                if !secret.is_empty() && is_random && !lists.any(allows) {
                    found.push((rule.text.id.as_str(), place));
                }
            }
        }
        found
    }
}

impl Rule {
    /// Returns two byte ranges for each match in `line`: the whole match, and the secret within it.
    fn matches(&self, line: &[u8]) -> Vec<(Range<usize>, Range<usize>)> {
        let regex = self.regex.compiled();
        // Most lines with a keyword have no secret, and this test allocates nothing.
        if !regex.is_match(line) {
            return Vec::new();
        }
        if self.text.regex.is_empty() {
            return scanner::find(line).into_iter().map(|place| (place.clone(), place)).collect();
        }
        let places = regex.captures_iter(line).map(|groups| {
            let whole = groups.get_match();
            // Without a `secretGroup`, the secret is the first non-empty group, or else the whole match.
            let group = match self.text.secret_group {
                0 => groups.iter().skip(1).flatten().find(|group| !group.is_empty()),
                number => groups.get(number),
            };
            (whole.range(), group.unwrap_or(whole).range())
        });
        places.collect()
    }
}

fn default_rules() -> Result<RuleFile> {
    parse(&DEFAULT_RULES.replace("<start>", WORD_START))
}

fn parse(text: &str) -> Result<RuleFile> {
    toml::from_str(text).map_err(|error| Error::invalid(error.to_string()))
}

fn allowlists(first: Option<AllowlistText>, others: Vec<AllowlistText>) -> Result<Vec<Allowlist>> {
    let compiled = |text: AllowlistText| {
        let regexes = text.regexes.iter().map(|regex| GoRegex::new(regex)).collect::<Result<_>>()?;
        Ok(Allowlist { text, regexes })
    };
    first.into_iter().chain(others).map(compiled).collect()
}

impl Allowlist {
    /// Whether this list exempts the `secret` that `rule` found in `line`. `whole` is the whole match.
    fn allows(&self, rule: &str, line: &str, whole: &[u8], secret: &str) -> bool {
        let AllowlistText { condition, regex_target, stopwords, paths, commits, target_rules, .. } =
            &self.text;
        if !target_rules.is_empty() && !target_rules.iter().any(|name| name == rule) {
            return false;
        }
        let target = match regex_target.as_str() {
            "line" => line.as_bytes(),
            "match" => whole,
            _ => secret.as_bytes(),
        };
        let lower = secret.to_lowercase();
        // For each kind of condition that the list has, whether it holds. Conditions on paths and commits
        // never hold for a log line.
        let mut results = [
            (!self.regexes.is_empty()).then(|| self.regexes.iter().any(|regex| regex.is_match(target))),
            (!stopwords.is_empty())
                .then(|| stopwords.iter().any(|word| lower.contains(&word.to_lowercase()))),
            (!paths.is_empty() || !commits.is_empty()).then_some(false),
        ]
        .into_iter()
        .flatten()
        .peekable();
        if condition.eq_ignore_ascii_case("and") {
            results.peek().is_some() && results.all(|holds| holds)
        } else {
            results.any(|holds| holds)
        }
    }
}

/// Shannon entropy of `text`, in bits per byte.
fn entropy(text: &str) -> f64 {
    let mut counts = [0u32; 256];
    text.bytes().for_each(|byte| counts[usize::from(byte)] += 1);
    let shares =
        counts.into_iter().filter(|count| *count > 0).map(|count| f64::from(count) / text.len() as f64);
    shares.map(|share| -share * share.log2()).sum()
}
