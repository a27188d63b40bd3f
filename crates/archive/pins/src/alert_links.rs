//! The links in the message of an alert, and the data that they open.

use crate::pin::{Pin, Subjects};
use alert_analysis::evidence::{EVIDENCE, EVIDENCE_URL};
use alert_analysis::service::{Mention, name_in_label};
use base::unit::{DAY_NS, MS_NS};
use label_access::Policy;
use model::Labels;
use model::service::ServiceId;
use query::logql::parse::ast::Expr;
use query::shared::join::trace_id;
use rules::alert::AlertMessage;
use rules::expand::{ALERT_NAME, application_page};
use rules::expression::Ambiguous;
use rules::failure::{ServiceFailure, name_labels};
use template::strings::url_decode;

/// Maximum time before an alert by which its link can extend the pin.
pub const LINK_LEAD_MS_MAX: i64 = DAY_NS / MS_NS;

/// Maximum number of traces that are taken from the evidence of an alert.
const CITED_TRACES_MAX: usize = 10;

/// The link to the graph of a rule's expression, without a time range; `None` for an alert without an expression.
pub fn rule_link(generator_url: &str, ambiguous: Ambiguous) -> Option<String> {
    let (external_url, _) = generator_url.rsplit_once("/graph?")?;
    Some(format!("{external_url}/{}", application_page(&parameter(generator_url, "g0.expr")?, ambiguous)))
}

/// Gives `alert` a link with an absolute time range, unless it already has one. A link without such a range would show the current time
/// when opened later.
pub fn add_absolute_link(alert: &mut AlertMessage, rule_link: &str, window_ms: i64) {
    let link = match annotation(alert, EVIDENCE_URL) {
        None => rule_link,
        Some(link) if page(link) == "errors" && parameter(link, "from").is_none() => link,
        Some(_) => return,
    };
    let fired_ms = alert.starts_ns / MS_NS;
    let link = format!("{link}&from={}&to={}", fired_ms - window_ms, fired_ms + window_ms);
    let others = alert.texts.annotations.iter().filter(|(name, _)| name != EVIDENCE_URL).cloned();
    alert.texts.annotations = others.chain([(EVIDENCE_URL.to_owned(), link)]).collect();
}

/// Builds the pin for `alert`. It covers the alert's services, the data that its rule reads, and the data that its links open.
pub fn pin_of(alert: &AlertMessage, rule_link: &str, window_ms: i64) -> Pin {
    let fired_ms = alert.starts_ns / MS_NS;
    let labels = &alert.texts.labels;
    let mut subjects = Subjects::default();
    subjects.places.extend(alert.failure.iter().flat_map(ServiceFailure::services));
    let name = name_labels().find_map(|label| Some(name_in_label(label, labels.get(label)?)));
    add_service(&mut subjects, name.map(str::to_owned), labels);
    subjects.places.extend(alert.causes.iter().cloned());
    // A rule may define its own annotation with this name, which can link anywhere.
    let is_own = |link: &&str| link.split("/ui/").next() == rule_link.split("/ui/").next();
    let link = annotation(alert, EVIDENCE_URL).filter(is_own).unwrap_or("");
    for link in [rule_link, link] {
        match page(link) {
            "logs" => subjects.logs.extend(parameter(link, "q").map(without_filters)),
            "metrics" => subjects.metrics.extend(parameter(link, "q")),
            "traces" => subjects.traces.extend(parameter(link, "q")),
            "errors" => add_service(&mut subjects, parameter(link, "service"), labels),
            _ => {}
        }
    }
    subjects.places.retain(|service| !service.name.is_empty());
    subjects.services.extend(subjects.places.iter().map(|service| service.name.clone()));
    let words = annotation(alert, EVIDENCE).unwrap_or("").split(|c: char| !c.is_ascii_alphanumeric());
    let ids = words.filter(|word| word.len() == 32 && trace_id::is_id(word));
    subjects.trace_ids.extend(ids.take(CITED_TRACES_MAX).map(str::to_owned));
    let from_ms = parameter(link, "from").and_then(|text| text.parse().ok()).unwrap_or(fired_ms);
    // Begin where the link begins, but at most `LINK_LEAD_MS_MAX` before the alert. The window is always
    // covered.
    let start_ms = from_ms.max(fired_ms - LINK_LEAD_MS_MAX).min(fired_ms - window_ms);
    let policy = alert.provenance.as_ref().map_or_else(Policy::unrestricted, |rule| rule.policy.clone());
    Pin {
        alert: labels.get(ALERT_NAME).unwrap_or(ALERT_NAME).to_owned(),
        created_ms: fired_ms,
        ..Pin::new(start_ms, fired_ms + window_ms, subjects, policy)
    }
}

/// Adds the service `name`, located by the alert's `labels`, unless the ruler has already identified that service.
fn add_service(subjects: &mut Subjects, name: Option<String>, labels: &Labels) {
    if let Some(name) = name.filter(|name| subjects.places.iter().all(|known| known.name != *name)) {
        subjects.places.insert(ServiceId { name, place: Mention::new(labels, None).place });
    }
}

/// Reduces a log query to its stream selector. A pin keeps whole streams, and the filters in evidence links quote log messages.
fn without_filters(query: String) -> String {
    let Ok(Expr::Log(log)) = query::logql::parse(&query) else { return query };
    format!("{{{}}}", Vec::from_iter(log.matchers.iter().map(ToString::to_string)).join(", "))
}

fn annotation<'a>(alert: &'a AlertMessage, name: &str) -> Option<&'a str> {
    alert.texts.annotations.iter().rfind(|(key, _)| key == name).map(|(_, text)| text.as_str())
}

fn page(link: &str) -> &str {
    link.split_once('?').and_then(|(path, _)| path.rsplit_once("/ui/")).map_or("", |(_, page)| page)
}

fn parameter(link: &str, name: &str) -> Option<String> {
    let mut pairs = link.split_once('?')?.1.split('&');
    url_decode(pairs.find_map(|pair| pair.strip_prefix(name)?.strip_prefix('='))?).ok()
}
