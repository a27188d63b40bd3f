//! Content of a notification, and the templates that format it.

mod excerpt;
mod functions;
mod html;
mod markup;
mod route_labels;
mod values;

use crate::alert::Alert;
use crate::notification_log::Reason;
use aws_lc_rs::digest::{SHA256, digest};
use base::{Clock, Result};
pub use excerpt::OmittedAlerts;
use excerpt::common;
use html::HtmlEscaper;
pub use markup::Markup;
use model::Labels;
use route_labels::KnownLabels;
use std::collections::BTreeMap;
use template::{Context, FunctionTable, Host, Regexes, Template};

/// Annotation with the address of the page on which the alerts of a message are acknowledged.
pub(crate) const ACKNOWLEDGE_URL: &str = "acknowledge_url";

/// Templates that the settings of receivers use by default.
const DEFAULT_TEMPLATES: &str = include_str!("message/default.tmpl");

const FUNCTIONS: FunctionTable =
    &[functions::FUNCTIONS, template::BUILTIN_FUNCTIONS, template::PRINT_FUNCTIONS];

/// Notification about a group of alerts.
#[derive(Clone, Debug)]
pub struct Message {
    pub receiver: String,
    pub group_key: String,
    /// Identity of the incident, if it is not the hash of `group_key`.
    pub original_hash: Option<String>,
    pub group_labels: Labels,
    /// Labels of the route, formatted for the group.
    pub route_labels: Labels,
    pub reason: Reason,
    /// Alerts, sorted by labels.
    pub alerts: Vec<Alert>,
    /// Further alerts of the group, for which the notification has no room.
    pub omitted: Option<OmittedAlerts>,
    /// URL under which users reach this Alertmanager.
    pub external_url: String,
    /// Time of the notification, Unix nanoseconds.
    pub now_ns: i64,
}

impl Message {
    pub fn is_firing(&self) -> bool {
        self.omitted.as_ref().is_some_and(|omitted| omitted.firing > 0)
            || self.alerts.iter().any(|alert| !alert.is_resolved(self.now_ns))
    }

    /// Number of alerts, with those that are omitted.
    pub fn alerts_count(&self) -> usize {
        self.alerts.len() + self.omitted.as_ref().map_or(0, |omitted| omitted.count)
    }

    /// Number of alerts that fire, with those that are omitted.
    pub fn firing_count(&self) -> usize {
        let listed = self.alerts.iter().filter(|alert| !alert.is_resolved(self.now_ns)).count();
        listed + self.omitted.as_ref().map_or(0, |omitted| omitted.firing)
    }

    /// `firing` or `resolved`.
    pub fn status(&self) -> &'static str {
        if self.is_firing() { "firing" } else { "resolved" }
    }

    /// Labels that all alerts have with the same value.
    pub fn common_labels(&self) -> Labels {
        let omitted = self.omitted.iter().map(|omitted| &omitted.labels);
        common(self.alerts.iter().map(|alert| &alert.labels).chain(omitted))
    }

    /// Annotations that all alerts have with the same value.
    pub fn common_annotations(&self) -> Labels {
        let omitted = self.omitted.iter().map(|omitted| &omitted.annotations);
        common(self.alerts.iter().map(|alert| &alert.annotations).chain(omitted))
    }

    /// Identity of the incident, for services that limit the length of identities. By default it is Alertmanager's: the SHA-256 of the
    /// group's key in hexadecimal digits.
    pub fn group_hash(&self) -> String {
        self.original_hash.clone().unwrap_or_else(|| sha256_hex(&self.group_key))
    }
}

/// The identity of a new incident, with `hash` as the hash function. It depends on a `person` if one is given. The people of a
/// schedule can share an account of a service that merges incidents with equal keys, so one person's page would be dropped, or
/// closed by the message to another.
pub(crate) fn incident_key(group_key: &str, person: Option<&str>, hash: fn(&str) -> String) -> String {
    let of_group = hash(group_key);
    person.map(|person| hash(&format!("{of_group}/{person}"))).unwrap_or(of_group)
}

pub(crate) fn sha256_hex(text: &str) -> String {
    base::hex::encode(digest(&SHA256, text.as_bytes()).as_ref())
}

/// The hash in the incident keys of releases that do not store them.
pub(crate) fn xxh3_hex(text: &str) -> String {
    format!("{:032x}", xxhash_rust::xxh3::xxh3_128(text.as_bytes()))
}

/// Named templates that texts can use.
#[derive(Clone, Debug)]
pub struct Templates(Template);

impl Templates {
    /// Parses the default templates and the ones in `files`, which maps file names to texts. If a template
    /// name is defined twice, the last definition counts.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] with the position of the error.
    pub fn parse(files: &BTreeMap<String, String>) -> Result<Self> {
        let parse = |name: &str, text: &str| Template::parse(name, text, FUNCTIONS);
        let mut all = parse("", "")?;
        for (name, text) in files.iter().rev() {
            all.add_definitions(&parse(name, text)?);
        }
        all.add_definitions(&parse("default.tmpl", DEFAULT_TEMPLATES)?);
        Ok(Self(all))
    }

    /// Formats `message` with the template `text`.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] with the error of the template.
    pub fn format(&self, text: &str, message: &Message, markup: Markup) -> Result<String> {
        self.format_with(text, message, markup, &mut KnownLabels { labels: &message.route_labels })
    }

    /// Formats `message`. `route_labels` answers the function `routeLabels`.
    fn format_with(
        &self,
        text: &str,
        message: &Message,
        markup: Markup,
        route_labels: &mut dyn Host,
    ) -> Result<String> {
        if !text.contains("{{") {
            return Ok(text.to_owned());
        }
        let mut template = Template::parse("", text, FUNCTIONS)?;
        template.add_definitions(&self.0);
        let clock = Clock::manual(message.now_ns);
        let mut regexes = Regexes::default();
        let mut out = String::new();
        let context = Context {
            // A notification has no log line, so this field is reused to tell template functions the markup.
            line: markup.name(),
            ts_ns: message.now_ns,
            clock: &clock,
            regexes: &mut regexes,
            host: Some(route_labels),
        };
        let data = values::data(message, markup);
        if markup.is_html() {
            template.execute_escaped(data, context, &mut out, &mut HtmlEscaper::default())?;
        } else {
            template.execute(data, context, &mut out)?;
        }
        Ok(out)
    }
}

#[cfg(test)]
pub(crate) mod tests;
