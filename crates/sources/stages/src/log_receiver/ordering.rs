//! `ordering_criteria` of `filelog`: reads only the first files in an order, such as the newest.

use super::{choice, filled, is_on, regex};
use config::keys::Keys;
use model::go_regex::GoRegex;
use std::collections::{BTreeMap, BTreeSet};
use std::os::unix::ffi::OsStrExt as _;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

/// Selects files by their names or modification times.
pub struct Ordering {
    name: Option<GoRegex>,
    group_by: Option<GoRegex>,
    top_n: usize,
    rules: Vec<Rule>,
}

struct Rule {
    kind: &'static str,
    /// Number of the capture group with the value.
    group: usize,
    layout: String,
    is_ascending: bool,
}

#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum SortKey {
    Number(i64),
    Text(String),
    /// The year, the day of the year, and the month, day, hour, minute and second. Parts that the layout
    /// lacks are `None`.
    Date(Option<i16>, Option<i16>, [Option<i8>; 5]),
    Modified(SystemTime),
}

impl Ordering {
    pub(super) fn new(keys: &Keys) -> Option<Self> {
        let name = regex(keys, "regex", "");
        let group_by = regex(keys, "group_by", "");
        let top_n = keys.read::<usize>("top_n").unwrap_or(1).max(1);
        let rules: Vec<Rule> =
            keys.items("sort_by").iter().map(|rule| Rule::new(rule, name.as_ref())).collect();
        (!rules.is_empty()).then_some(Self { name, group_by, top_n, rules })
    }

    /// Returns the first `top_n` files of each group.
    pub fn select<'p>(&self, paths: impl Iterator<Item = &'p PathBuf>) -> BTreeSet<PathBuf> {
        let mut groups: BTreeMap<&[u8], Vec<(Vec<SortKey>, &PathBuf)>> = BTreeMap::new();
        for path in paths {
            let group = self.group_by.as_ref().map_or(Some(&[][..]), |pattern| capture(pattern, 1, path));
            let keys = self.rules.iter().map(|rule| rule.key(self.name.as_ref(), path)).collect();
            if let (Some(group), Some(keys)) = (group, keys) {
                groups.entry(group).or_default().push((keys, path));
            }
        }
        for files in groups.values_mut() {
            // The last rule takes precedence, as in the Collector.
            for (at, rule) in self.rules.iter().enumerate() {
                files.sort_by(
                    |(a, _), (b, _)| if rule.is_ascending { a[at].cmp(&b[at]) } else { b[at].cmp(&a[at]) },
                );
            }
            files.truncate(self.top_n);
        }
        groups.into_values().flatten().map(|(_, path)| path.clone()).collect()
    }
}

impl Rule {
    fn new(keys: &Keys, name: Option<&GoRegex>) -> Self {
        let kind =
            choice(keys, "sort_type", &["numeric", "alphabetical", "timestamp", "mtime"]).unwrap_or_default();
        if !keys.has("sort_type") {
            keys.refuse("sort_type", "this key is required");
        }
        let wanted = Some(keys.text("regex_key").unwrap_or_default());
        let group = name.and_then(|name| name.group_names().iter().position(|group| *group == wanted));
        if group.is_none() && kind != "mtime" {
            keys.refuse("regex_key", "name a capture group of ordering_criteria.regex");
        }
        let layout = filled(keys, "layout").unwrap_or_default();
        let is_known = |rest: &str| rest.starts_with(|letter| "YymbBdejHMSFT".contains(letter));
        if kind == "timestamp" && (layout.is_empty() || !layout.split('%').skip(1).all(is_known)) {
            keys.refuse(
                "layout",
                "write a layout with %Y, %y, %m, %b, %B, %d, %e, %j, %H, %M, %S, %F and %T",
            );
        }
        keys.allow(&[("location", "a time zone does not change the order")]);
        Self { kind, group: group.unwrap_or(0), layout, is_ascending: is_on(keys, "ascending") }
    }

    fn key(&self, name: Option<&GoRegex>, path: &Path) -> Option<SortKey> {
        if self.kind == "mtime" {
            return path.metadata().ok()?.modified().ok().map(SortKey::Modified);
        }
        let text = str::from_utf8(capture(name?, self.group, path)?).ok()?;
        Some(match self.kind {
            "numeric" => SortKey::Number(text.parse().ok()?),
            "timestamp" => {
                let time = jiff::fmt::strtime::parse(&self.layout, text).ok()?;
                SortKey::Date(
                    time.year(),
                    time.day_of_year(),
                    [time.month(), time.day(), time.hour(), time.minute(), time.second()],
                )
            }
            _ => SortKey::Text(text.to_owned()),
        })
    }
}

fn capture<'p>(pattern: &GoRegex, group: usize, path: &'p Path) -> Option<&'p [u8]> {
    Some(pattern.compiled().captures(path.as_os_str().as_bytes())?.get(group)?.as_bytes())
}
