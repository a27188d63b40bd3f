//! `/trefoil/api/v1/integrations`: the integrations with their alerts, which become ordinary rules when they are enabled.

use super::manage::writer;
use alert_analysis::integration_alerts::{AlertState, ExistingRules, NAMESPACE, group_key, rule};
use alertmanager::tenant::ReceiverAccess;
use api_common::context::Context;
use api_common::error::{HttpError, HttpResult};
use api_common::integrations::{in_time, recogniser};
use api_common::missing_data::MissingData;
use api_common::ownership::{may_see_group, policy_of, with_hidden_fields};
use api_common::params::Params;
use api_common::response::json_of;
use api_common::tenant::Tenants;
use auth::audit::Change;
use axum::Extension;
use axum::extract::{Path, RawQuery, State};
use axum::response::IntoResponse as _;
use bytes::Bytes;
use http::{HeaderMap, StatusCode};
use integrations::file::Alert;
use integrations::{Integration, StoredNames};
use label_access::Policy;
use rules::file::Rule;
use rules::owner::Caller;
use rules::store::RuleEdit;
use serde::Deserialize;
use serde_json::{Value, json};

/// The label with which a rule names its receiver, as in the UI's rule form.
const RECEIVER_LABEL: &str = "notify";

/// Body of a request that enables alerts.
#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
struct EnableRequest {
    alerts: Vec<ChosenAlert>,
    /// Receiver for the alerts' `notify` label. `None` keeps the label of an enabled alert, and an empty name
    /// removes it.
    receiver: Option<String>,
    /// Replaces the expression of an enabled alert even if it was edited.
    #[serde(default)]
    even_if_covered: bool,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct ChosenAlert {
    name: String,
    /// `None` keeps the threshold of an enabled alert.
    threshold: Option<f64>,
}

/// Lists the integrations that have a dashboard or alerts.
pub async fn list(State(context): State<Context>, tenants: Tenants, missing: MissingData) -> HttpResult {
    let catalog = context.services().integrations.clone();
    let recogniser = recogniser(&context, &tenants, &missing)?;
    let mut recognised = Vec::new();
    for integration in in_time(recogniser.recognised(&catalog)).await? {
        recognised.push((integration.name.clone(), in_time(recogniser.stored_names(integration)).await?));
    }
    let describe = move |existing: &ExistingRules<'_>| {
        let shown = catalog.iter().filter(|one| one.dashboard.is_some() || !one.alerts.is_empty());
        let described = shown.map(|integration| {
            let names = recognised.iter().find(|(name, _)| *name == integration.name).map(|(_, names)| names);
            describe_integration(integration, names, existing)
        });
        Ok(described.collect::<Value>())
    };
    let mut answer =
        json!({"integrations": with_existing(&context, &tenants, policy_of(&tenants)?, describe).await?});
    let warnings = missing.tell();
    if !warnings.is_empty() {
        answer["warnings"] = warnings.into();
    }
    json_of(&answer)
}

/// Returns an alert as it would be with the parameter `threshold`.
pub async fn preview(
    State(context): State<Context>,
    tenants: Tenants,
    Path((name, alert)): Path<(String, String)>,
    RawQuery(query): RawQuery,
) -> HttpResult {
    let integration = find_integration(&context, &name)?.clone();
    let alert = find_alert(&integration, &alert)?.clone();
    let threshold = match Params::parse(&query.unwrap_or_default())?.get("threshold") {
        "" => None,
        text => Some(text.parse().ok().filter(|value: &f64| value.is_finite()).ok_or_else(|| {
            HttpError::bad_request(format!(
                "the threshold {text:?} is no finite number; write one such as 0.9"
            ))
        })?),
    };
    check_threshold(&alert, threshold)?;
    let names = stored_names(&context, &tenants, &integration).await?;
    let describe = move |existing: &ExistingRules<'_>| {
        Ok(describe_alert(&integration, &alert, existing, threshold, &names))
    };
    json_of(&with_existing(&context, &tenants, policy_of(&tenants)?, describe).await?)
}

/// Enables alerts or changes their thresholds, and leaves the other rules of their group alone.
pub async fn enable(
    State(context): State<Context>,
    tenants: Tenants,
    Path(name): Path<String>,
    headers: HeaderMap,
    body: Bytes,
) -> HttpResult {
    let (_, policy) = writer(&context, &tenants, NAMESPACE, &headers)?;
    let integration = find_integration(&context, &name)?;
    let request: EnableRequest = serde_json::from_slice(&body).map_err(|error| {
        HttpError::bad_request(format!(r#"the body must be like {{"alerts": [{{"name": "…"}}]}}: {error}"#))
    })?;
    let mut chosen: Vec<(Alert, Option<f64>)> = Vec::new();
    for ChosenAlert { name, threshold } in &request.alerts {
        let alert = find_alert(integration, name)?;
        check_threshold(alert, *threshold)?;
        if chosen.iter().any(|(earlier, _)| earlier.name == *name) {
            return Err(HttpError::bad_request(format!(
                "the request names the alert {name} twice; name it once"
            )));
        }
        chosen.push((alert.clone(), *threshold));
    }
    if let Some(receiver) = request.receiver.as_deref().filter(|name| !name.is_empty()) {
        check_receiver(&context, &tenants, receiver).await?;
    }
    let own_integration = integration.clone();
    let own_chosen = chosen.clone();
    let check = move |existing: &ExistingRules<'_>| {
        own_chosen.iter().try_for_each(|(alert, _)| check_unedited(&existing.state(&own_integration, alert)))
    };
    if !request.even_if_covered {
        with_existing(&context, &tenants, &policy, check).await?;
    }
    let names = stored_names(&context, &tenants, integration).await?;
    let edit = |rules: &mut Vec<Rule>| {
        for (alert, threshold) in &chosen {
            let at = rules.iter().position(|rule| rule.alert == alert.name);
            let mut rule = adjusted(alert, at.map(|at| &rules[at]), *threshold, &names);
            match request.receiver.as_deref() {
                None => {}
                Some("") => drop(rule.labels.remove(RECEIVER_LABEL)),
                Some(receiver) => drop(rule.labels.insert(RECEIVER_LABEL.to_owned(), receiver.to_owned())),
            }
            match at {
                Some(at) => rules[at] = rule,
                None => rules.push(rule),
            }
        }
        Ok(())
    };
    edit_rules(&context, &tenants, integration, &policy, &edit).await?;
    let alerts: Vec<_> = chosen.iter().map(|(alert, _)| alert.name.as_str()).collect();
    let change = Change(format!("enabled the alerts {} of the integration {name}", alerts.join(", ")));
    Ok((Extension(change), StatusCode::NO_CONTENT).into_response())
}

/// Deletes the rule of an alert, if there is one.
pub async fn disable(
    State(context): State<Context>,
    tenants: Tenants,
    Path((name, alert)): Path<(String, String)>,
    headers: HeaderMap,
) -> HttpResult {
    let (_, policy) = writer(&context, &tenants, NAMESPACE, &headers)?;
    let integration = find_integration(&context, &name)?;
    let own_integration = integration.clone();
    let own_alert = find_alert(integration, &alert)?.clone();
    let check = move |existing: &ExistingRules<'_>| match existing.state(&own_integration, &own_alert) {
        AlertState::EnabledBySetting(_) => {
            let text = format!(
                "the setting integrations.enable_alerts enables the alert {}; silence it, or remove {} from the setting",
                own_alert.name, own_integration.name
            );
            Err(HttpError::new(StatusCode::CONFLICT, text))
        }
        _ => Ok(()),
    };
    with_existing(&context, &tenants, &policy, check).await?;
    let edit = |rules: &mut Vec<Rule>| {
        rules.retain(|rule| rule.alert != alert);
        Ok(())
    };
    edit_rules(&context, &tenants, integration, &policy, &edit).await?;
    Ok(StatusCode::NO_CONTENT.into_response())
}

fn find_integration<'a>(context: &'a Context, name: &str) -> HttpResult<&'a Integration> {
    context.services().integrations.get(name).ok_or_else(|| {
        let text = format!("there is no integration {name:?}; /trefoil/api/v1/integrations lists them");
        HttpError::new(StatusCode::NOT_FOUND, text)
    })
}

fn find_alert<'a>(integration: &'a Integration, name: &str) -> HttpResult<&'a Alert> {
    integration.alerts.iter().find(|alert| alert.name == name).ok_or_else(|| {
        let known: Vec<_> = integration.alerts.iter().map(|alert| alert.name.as_str()).collect();
        let text =
            format!("the integration {} has no alert {name:?}; its alerts are {known:?}", integration.name);
        HttpError::new(StatusCode::NOT_FOUND, text)
    })
}

/// Rejects a receiver that the caller's alerts cannot reach. The receivers of other nodes and of external Alertmanagers are not
/// known here, so any name is accepted with those.
async fn check_receiver(context: &Context, tenants: &Tenants, name: &str) -> HttpResult<()> {
    let config = context.config();
    let has_external = !config.ruler.alertmanager_url.is_empty() || !config.alerting.alertmanagers.is_empty();
    if has_external || !context.cluster().is_alone() || context.services().alertmanager.is_none() {
        return Ok(());
    }
    let setup = crate::alerts::alertmanager(context, tenants).await?.setup();
    if setup.config.receivers.contains_key(name)
        && ReceiverAccess::new(&setup, policy_of(tenants)?).may_see(name)
    {
        return Ok(());
    }
    Err(HttpError::bad_request(format!(
        "there is no receiver {name:?} for your alerts; add it first, or choose one from /alertmanager/api/v2/receivers"
    )))
}

fn check_threshold(alert: &Alert, threshold: Option<f64>) -> HttpResult<()> {
    if threshold.is_some() && alert.threshold.is_none() {
        return Err(HttpError::bad_request(format!(
            "the alert {} has no threshold; leave it out",
            alert.name
        )));
    }
    // A ratio whose default is 1 or more can exceed 1.
    let is_share =
        alert.threshold.as_ref().is_some_and(|known| known.unit == "percentunit" && known.default < 1.0);
    match threshold.filter(|value| is_share && !(0.0..=1.0).contains(value)) {
        None => Ok(()),
        Some(value) => Err(HttpError::bad_request(format!(
            "the threshold of the alert {} is a share from 0 to 1 (100 %), but it is {value}",
            alert.name
        ))),
    }
}

fn check_unedited(state: &AlertState<'_>) -> HttpResult<()> {
    let AlertState::Edited(rule) = state else { return Ok(()) };
    let text = format!(
        "the enabled rule {} has another expression than the integration; set evenIfCovered to replace it",
        rule.alert
    );
    Err(HttpError::new(StatusCode::CONFLICT, text))
}

/// Reads the names under which an integration's data is stored. Fails if data may be missing, because a rule with a wrong name would match
/// nothing.
async fn stored_names(
    context: &Context,
    tenants: &Tenants,
    integration: &Integration,
) -> HttpResult<StoredNames> {
    Ok(in_time(recogniser(context, tenants, &MissingData::REJECTED)?.stored_names(integration)).await?)
}

/// Runs `read` on a blocking thread with the rules that the caller may see, as they apply to the data of `policy`.
async fn with_existing<T: Send + 'static>(
    context: &Context,
    tenants: &Tenants,
    policy: &Policy,
    read: impl FnOnce(&ExistingRules<'_>) -> HttpResult<T> + Send + 'static,
) -> HttpResult<T> {
    let services = context.services().rules.as_ref();
    let tenant = tenants.single()?;
    let policy = policy.clone();
    if services.and_then(|rules| rules.store.as_ref()).is_some_and(|store| !store.is_read()) {
        return Err(HttpError::new(StatusCode::SERVICE_UNAVAILABLE, "the rules are not read yet"));
    }
    let mut groups = services.map(|rules| rules.ruler.groups(tenant)).unwrap_or_default();
    // The groups of `integrations.enable_alerts` count for every caller: they watch the data of all teams, and reveal nothing but
    // the defaults.
    groups.retain(|group| may_see_group(group, tenants) || group.key.is_of_integration_setting());
    base::task::run_blocking(move || read(&ExistingRules::new(&groups, &policy))).await
}

async fn edit_rules(
    context: &Context,
    tenants: &Tenants,
    integration: &Integration,
    policy: &Policy,
    edit: RuleEdit<'_>,
) -> HttpResult<()> {
    let store =
        context.services().rules.as_ref().and_then(|rules| rules.store.as_deref()).ok_or_else(|| {
            HttpError::bad_request(
                "this server stores no rules; set ruler.enable_api, or integrations.enable_alerts",
            )
        })?;
    let masking = with_hidden_fields(tenants, tenants.single()?, policy.clone())?;
    let caller = Caller {
        name: tenants.principal().map_or("", |principal| principal.name()),
        policy: masking,
        may_federate: &|_| false,
    };
    Ok(store.edit_group(&group_key(tenants.single()?, integration, policy), &caller, edit).await?)
}

/// The rule of `alert` with `threshold`. It keeps what a user has changed in the `enabled` rule, such as its duration or labels.
fn adjusted(alert: &Alert, enabled: Option<&Rule>, threshold: Option<f64>, names: &StoredNames) -> Rule {
    let Some(enabled) = enabled else { return rule(alert, threshold, names) };
    let old_threshold = alert.threshold_in(&enabled.expr);
    let old = rule(alert, old_threshold, names);
    let new = rule(alert, threshold.or(old_threshold), names);
    let mut adjusted = Rule { expr: new.expr, ..enabled.clone() };
    // Update an annotation only if it still has the text that the old threshold generated.
    let is_unedited =
        |(name, _): &(String, String)| enabled.annotations.get(name) == old.annotations.get(name);
    adjusted.annotations.extend(new.annotations.into_iter().filter(is_unedited));
    adjusted
}

/// Describes an integration and its alerts as JSON. `names` is `None` if the integration was not recognised
/// in the stored data.
fn describe_integration(
    integration: &Integration,
    names: Option<&StoredNames>,
    existing: &ExistingRules<'_>,
) -> Value {
    let written = StoredNames::default();
    let alerts = integration
        .alerts
        .iter()
        .map(|alert| describe_alert(integration, alert, existing, None, names.unwrap_or(&written)));
    json!({
        "name": integration.name,
        "title": integration.title,
        "description": integration.description,
        "isRecognised": names.is_some(),
        "isForAllServices": integration.for_all_services,
        "dashboard": integration.dashboard_name(),
        "alerts": alerts.collect::<Value>(),
    })
}

/// Describes an alert and its rule as JSON. Without a `threshold`, the threshold of the enabled rule applies,
/// or else the default.
fn describe_alert(
    integration: &Integration,
    alert: &Alert,
    existing: &ExistingRules<'_>,
    threshold: Option<f64>,
    names: &StoredNames,
) -> Value {
    let (state, enabled, covered_by) = match existing.state(integration, alert) {
        AlertState::Offered => ("offered", None, None),
        AlertState::Enabled(rule) | AlertState::EnabledBySetting(rule) => ("enabled", Some(rule), None),
        AlertState::Edited(rule) => ("covered", None, Some(&rule.alert)),
    };
    let value = threshold.or_else(|| alert.threshold_in(&enabled?.expr));
    let rule = adjusted(alert, enabled, threshold, names);
    json!({
        "name": alert.name,
        "title": alert.title,
        "severity": alert.severity,
        "threshold": alert.threshold.as_ref().map(|known| json!({
            "title": known.title,
            "unit": known.unit,
            "default": known.default,
            "value": value.unwrap_or(known.default),
        })),
        "state": state,
        "coveredBy": covered_by,
        "similarRule": existing.similar_rule(alert).map(|rule| &rule.alert),
        "rule": {
            "alert": rule.alert,
            "expr": rule.expr,
            "for": rule.hold.prometheus_text(),
            "labels": rule.labels,
            "annotations": rule.annotations,
        },
    })
}
