//! Warns about alerting rules that select the service `trefoil`, whose logs include the alert history and the
//! notification log.

use crate::group::ParsedRule;
use crate::sources::{Source, sources};
use model::OwnStream;

/// Returns a warning if the alerting `rule` reads the alert history and the notification log without naming
/// their job. These streams are not excluded automatically, because somebody may rely on such a rule to
/// detect failed notifications.
pub(super) fn warning(rule: &ParsedRule) -> Option<String> {
    // Most rules do not name the service, so this check avoids parsing them again.
    if !rule.definition.is_alert() || !rule.expression.text.contains("trefoil") {
        return None;
    }
    sources(&rule.expression).iter().any(has_records).then(|| {
        "the selector also matches the alert history and the notification log, so this alert can fire on its own record; add \
         job!~\"trefoil/.+\" to leave them out, or name their job"
            .to_owned()
    })
}

fn has_records(Source { signal, matchers, .. }: &Source) -> bool {
    let history = OwnStream::AlertHistory.labels();
    signal.has_own_streams()
        && OwnStream::are_named_by(matchers)
        && matchers.iter().all(|one| one.name != OwnStream::LABEL || !one.value.contains("trefoil"))
        && matchers.iter().all(|one| one.matches_labels(history.as_ref()))
}
