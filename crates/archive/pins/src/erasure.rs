//! Applies delete requests to the pins created by alerts, whose services, queries and trace ids were taken from stored data. Pins created
//! by users are left unchanged.

use crate::alert_links::LINK_LEAD_MS_MAX;
use crate::pin::{Pin, Subjects};
use crate::selections::stream_selectors;
use crate::service::PinService;
use crate::store::PinEdit;
use base::Result;
use base::unit::MS_NS;
use model::{BoxFuture, Labels, Tenant};
use query::shared::join::trace_id;
use std::borrow::Cow;
use std::collections::BTreeSet;
use std::sync::Arc;
use tenant_state::{DeletedValues, Erasure, ErasureStage, Holder};

impl Holder for PinService {
    /// Removes the deleted values from the stored pins once the request is due. Until then it can be
    /// cancelled, so the pins stay unchanged and readers use [`without_deleted_values`].
    fn erase<'a>(&'a self, erasure: &'a Erasure) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            if erasure.stage == ErasureStage::Hidden {
                return Ok(());
            }
            let edit = |pin: &Arc<Pin>| match erased(pin, erasure)? {
                rest if rest.subjects.count() == 0 => Some(PinEdit::Remove(rest.id)),
                rest => Some(PinEdit::Set(Arc::new(rest))),
            };
            let erase = |pins: &[Arc<Pin>]| Ok(pins.iter().filter_map(edit).collect());
            self.store.change(erasure.tenant(), self.confirmed_ms(), &erase).await?;
            // Earlier versions of the document are erased even if no pin changed, because they may hold pins
            // that have expired or were removed.
            self.store.erase_history(erasure.tenant()).await
        })
    }

    fn forget_tenant<'a>(&'a self, tenant: &'a Tenant) -> BoxFuture<'a, ()> {
        self.store.forget(tenant);
        Box::pin(std::future::ready(()))
    }
}

/// The `pins` without the values that `erasures` cover. It evaluates their filters, so it belongs on a blocking thread.
pub fn without_deleted_values(mut pins: Vec<Arc<Pin>>, erasures: &[Erasure]) -> Vec<Arc<Pin>> {
    for pin in &mut pins {
        for erasure in erasures {
            if let Some(rest) = erased(pin, erasure) {
                *pin = Arc::new(rest);
            }
        }
    }
    pins
}

/// Returns `pin` without the subjects that `erasure` covers, or `None` if it covers none.
fn erased(pin: &Pin, erasure: &Erasure) -> Option<Pin> {
    // A delete request for an unrelated time must not end the protection of an incident. The day before the pin counts as
    // related, because the rule may have read it.
    let range = erasure.rows.range();
    let may_stem_from_rows = pin.is_of_alert()
        && pin.created_ms <= erasure.created_ns / MS_NS
        && range.start_ns / MS_NS <= pin.end_ms
        && range.end_ns / MS_NS >= pin.start_ms.saturating_sub(LINK_LEAD_MS_MAX);
    let subjects = may_stem_from_rows.then(|| remaining(&pin.subjects, &*erasure.values))?;
    (subjects != pin.subjects).then(|| Pin { subjects, truncated: true, ..pin.clone() })
}

/// Returns `subjects` without those that contain one of the deleted `values`. A LogQL query that contains one
/// is first reduced to its stream selectors, which stay unless they contain one too.
fn remaining(subjects: &Subjects, values: &dyn DeletedValues) -> Subjects {
    let covers_value = |labels: &[&str], value: &str| {
        let covers_label =
            |label: &&str| values.covers_labels(Labels::from_pairs([(*label, value)]).as_ref());
        labels.iter().any(covers_label)
    };
    let without = |texts: &BTreeSet<String>, is_covered: &dyn Fn(&str) -> bool| -> BTreeSet<String> {
        texts.iter().filter(|text| !is_covered(text)).cloned().collect()
    };
    // A pin keeps whole streams, so dropping a query's filters loses no pinned data.
    let without_filters = |query: &String| {
        if covers_query(values, query) { stream_selectors(query) } else { vec![query.clone()] }
    };
    let logs = subjects.logs.iter().flat_map(without_filters).collect();
    let name_labels = Vec::from_iter(rules::failure::name_labels());
    Subjects {
        services: without(&subjects.services, &|name| covers_value(&name_labels, name)),
        logs: without(&logs, &|query| covers_query(values, query)),
        metrics: without(&subjects.metrics, &|query| covers_query(values, query)),
        traces: without(&subjects.traces, &|query| covers_query(values, query)),
        trace_ids: without(&subjects.trace_ids, &|id| covers_value(&trace_id::LABELS, id)),
        places: BTreeSet::new(),
    }
}

/// Whether `query` contains deleted `values`: in a string literal that is not compared with a label, such as
/// a line filter, or in its label matchers, taken singly or together.
fn covers_query(values: &dyn DeletedValues, query: &str) -> bool {
    let strings = strings_of(query);
    // In a regular expression, a value has backslashes before its punctuation.
    let plain = Vec::from_iter(strings.iter().map(|(label, text)| (*label, text.replace('\\', ""))));
    let labels =
        plain.iter().filter(|(label, _)| !label.is_empty()).map(|(label, text)| (*label, text.as_str()));
    let covers_label = |pair| values.covers_labels(Labels::from_pairs([pair]).as_ref());
    let all = Labels::from_pairs(labels.clone());
    let covers_string = || {
        strings.iter().any(|(label, text)| label.is_empty() && values.covers_text(text))
            || plain.iter().any(|(label, text)| label.is_empty() && values.covers_text(text))
    };
    (values.filters_apply_to(all.as_ref()) && covers_string())
        || labels.clone().any(covers_label)
        || values.covers_labels(all.as_ref())
}

/// Extracts the string literals from a query in any language. Each is paired with the label that `=` or `=~`
/// compares it with, or with an empty label if there is none. For example, `{app="web"} |= "bob"` gives
/// `("app", "web")` and `("", "bob")`.
fn strings_of(query: &str) -> Vec<(&str, Cow<'_, str>)> {
    let mut strings = Vec::new();
    let mut rest = query;
    while let Some(start) = rest.find(['"', '\'', '`']) {
        let before = &rest[..start];
        let quote = char::from(rest.as_bytes()[start]);
        let body = &rest[start + 1..];
        let mut is_escaped = false;
        let ends = |c: char| {
            let is_end = c == quote && !is_escaped;
            is_escaped = c == '\\' && quote != '`' && !is_escaped;
            is_end
        };
        let Some((body, after)) = body.split_once(ends) else { break };
        let compared =
            before.trim_end().trim_end_matches('~').strip_suffix('=').unwrap_or_default().trim_end();
        let label = compared.rsplit(|c: char| !c.is_alphanumeric() && c != '_' && c != '.').next();
        let text = template::go::unescape(body, quote).filter(|_| quote != '`');
        strings.push((label.unwrap_or_default(), text.map_or(Cow::Borrowed(body), Cow::Owned)));
        rest = after;
    }
    strings
}
