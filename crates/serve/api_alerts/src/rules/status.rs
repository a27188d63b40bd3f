//! `/rules` and `/alerts` of Prometheus' API: the groups in the request's scope with their newest results.

use super::data_source::RuleScope;
use super::listing::{ListedGroup, Listing, Parts};
use super::manage;
use crate::alerts;
use api_common::context::Context;
use api_common::error::{HttpError, HttpResult};
use api_common::missing_data::MissingData;
use api_common::params::Params;
use api_common::tenant::Tenants;
use axum::Extension;
use axum::extract::{OriginalUri, State};
use axum::response::{IntoResponse as _, Redirect, Response};
use http::{HeaderMap, header};
use model::stream::fingerprint;
use model::{Labels, Matcher};
use rules::expand::application_page;
use rules::expression::Ambiguous;
use rules::group::{Group, Origin, ParsedRule};
use serde_json::{Value, json};

/// Returns the rules, filtered by `type`, `file`, `rule_group`, `rule_name` and `match[]`. With `--use-legacy-routes`, Mimir's
/// tools ask at the same path for the groups that they manage.
pub async fn rules(
    State(context): State<Context>,
    tenants: Tenants,
    scope: RuleScope,
    missing: MissingData,
    headers: HeaderMap,
    params: Params,
) -> HttpResult {
    if alerts::config::is_wanted(&headers) && !scope.is_of_data_source() {
        return manage::all(State(context), Extension(Origin::PrometheusApi), scope, tenants).await;
    }
    let filter = RuleFilter::new(&params)?;
    let mut listing = Listing::gather(&context, &tenants, &missing).await?;
    let groups = &mut listing.groups;
    groups.retain(|listed| scope.contains(&listed.group) && filter.accepts_group(&listed.group));
    let limit = match params.get("group_limit") {
        "" => usize::MAX,
        text => text.parse().map_err(|_| invalid("group_limit", text))?,
    };
    let token = params.get("group_next_token");
    let from = match token {
        "" => Some(0),
        _ => groups.iter().position(|listed| page_token(&listed.group) == token),
    };
    groups.drain(..from.ok_or_else(|| invalid("group_next_token", token))?);
    let next =
        groups.get(limit).map(|listed| format!(r#""groupNextToken":"{}","#, page_token(&listed.group)));
    groups.truncate(limit);
    let items = Box::new(move |listed| group_items(listed, &filter, ""));
    listing.reply(&context, &tenants, ("groups", next.unwrap_or_default()), items).await
}

/// Returns all groups as `/rules` does, and adds each group's source and definition so that the UI can edit it.
pub async fn definitions(
    State(context): State<Context>,
    tenants: Tenants,
    missing: MissingData,
) -> HttpResult {
    let filter = RuleFilter::new(&Params::default())?;
    let items = Box::new(move |listed: ListedGroup| {
        let source = source_name(listed.group.key.origin);
        let definition = json!(listed.group.definition);
        let owner = listed.owner_field();
        group_items(
            listed.with_conditions(),
            &filter,
            &format!(r#""source":"{source}",{owner}"definition":{definition},"#),
        )
    });
    Listing::gather(&context, &tenants, &missing)
        .await?
        .reply(&context, &tenants, ("groups", String::new()), items)
        .await
}

/// Returns the value of the `source` field, which tells the UI where groups of this origin are edited.
fn source_name(origin: Origin) -> &'static str {
    match origin {
        Origin::File => "file",
        Origin::LokiApi => "loki",
        Origin::PrometheusApi => "prometheus",
    }
}

/// Returns the pending and firing alerts. Mimir's tools and Grafana ask at the same path for the configuration of
/// the Alertmanager.
pub async fn alerts(
    State(context): State<Context>,
    tenants: Tenants,
    scope: RuleScope,
    missing: MissingData,
    OriginalUri(uri): OriginalUri,
    secrets: alerts::config::Secrets,
    headers: HeaderMap,
) -> HttpResult {
    // Grafana asks for alerts only below the URL of a data source for metrics or logs.
    let is_grafana = alerts::config::is_grafana(&headers) && !uri.path().contains("/prometheus/");
    if (is_grafana || alerts::config::is_wanted(&headers)) && !scope.is_of_data_source() {
        return alerts::config::get(State(context), tenants, secrets, headers).await;
    }
    Listing::reply_alerts(&context, &tenants, scope, &missing).await
}

/// Returns the Alertmanagers that get the alerts.
pub async fn alertmanagers(State(context): State<Context>, _: Tenants) -> Response {
    let notifier = context.services().rules.as_ref().and_then(|rules| rules.notifier.as_ref());
    let urls = notifier.map(|notifier| notifier.urls()).unwrap_or_default();
    let active: Vec<_> = urls.iter().map(|url| json!({ "url": url })).collect();
    success(&json!({"activeAlertmanagers": active, "droppedAlertmanagers": []}))
}

/// `GET /graph`: redirects Prometheus-style expression links to the matching UI page.
pub async fn graph(State(context): State<Context>, params: Params) -> Redirect {
    let ambiguous = Ambiguous::preferring(context.config().ruler.prefer_promql);
    Redirect::temporary(&application_page(params.get("g0.expr"), ambiguous))
}

fn invalid(name: &str, value: &str) -> HttpError {
    HttpError::bad_request(format!("invalid parameter {name:?}: {value:?}"))
}

/// Token of the page that begins with `group`.
fn page_token(group: &Group) -> String {
    format!("{:016x}", fingerprint(format!("{:?};{}", group.key.origin, group.key).as_bytes()))
}

/// Conditions on groups and rules. An empty list accepts all.
struct RuleFilter {
    /// Whether alerting or recording rules are wanted; `None` for both.
    alerts: Option<bool>,
    files: Vec<String>,
    groups: Vec<String>,
    names: Vec<String>,
    /// Alternative selectors. A rule passes if its labels match all matchers of at least one selector.
    selectors: Vec<Vec<Matcher>>,
    exclude_alerts: bool,
}

impl RuleFilter {
    fn new(params: &Params) -> HttpResult<Self> {
        let alerts = match params.get("type") {
            "" => None,
            "alert" => Some(true),
            "record" => Some(false),
            other => return Err(HttpError::bad_request(format!("not supported value {other:?}"))),
        };
        // Loki's clients send the names with and without brackets.
        let all = |name: &str| {
            let bracketed = format!("{name}[]");
            params.all(name).chain(params.all(&bracketed)).map(str::to_owned).collect::<Vec<_>>()
        };
        let parse = |text: &str| {
            query::promql::parse_selector(text)
                .map_err(|error| HttpError::bad_request(format!("invalid parameter \"match[]\": {error}")))
        };
        let exclude_alerts = match params.get("exclude_alerts") {
            "" | "false" => false,
            "true" => true,
            other => return Err(invalid("exclude_alerts", other)),
        };
        Ok(Self {
            alerts,
            files: all("file"),
            groups: all("rule_group"),
            names: all("rule_name"),
            selectors: model::go_regex::within_total(|| {
                params.all("match[]").map(parse).collect::<HttpResult<_>>()
            })?,
            exclude_alerts,
        })
    }

    fn accepts_group(&self, group: &Group) -> bool {
        let accepts =
            |names: &[String], name: &str| names.is_empty() || names.iter().any(|known| known == name);
        accepts(&self.files, &group.key.namespace) && accepts(&self.groups, &group.key.name)
    }

    fn accepts_rule(&self, rule: &ParsedRule) -> bool {
        let labels = &rule.definition.labels;
        let labels = Labels::from_pairs(labels.iter().map(|(name, value)| (name.as_str(), value.as_str())));
        let matches = |selector: &Vec<Matcher>| selector.iter().all(|m| m.matches_labels(labels.as_ref()));
        self.alerts.is_none_or(|alerts| alerts == rule.definition.is_alert())
            && (self.names.is_empty() || self.names.iter().any(|name| name == rule.definition.name()))
            && (self.selectors.is_empty() || self.selectors.iter().any(matches))
    }
}

/// Serializes the group with the rules that pass `filter`, plus the fields in `more`. Yields nothing if the group has rules but none
/// passes.
fn group_items(
    listed: ListedGroup,
    filter: &RuleFilter,
    more: &str,
) -> Box<dyn Iterator<Item = Parts> + Send> {
    let rules = listed.group.rules.iter().enumerate().filter(|(_, rule)| filter.accepts_rule(rule));
    let rules: Vec<usize> = rules.map(|(at, _)| at).collect();
    let is_listed = !rules.is_empty() || listed.group.rules.is_empty();
    Box::new(is_listed.then(|| listed.parts(rules, !filter.exclude_alerts, more)).into_iter())
}

/// Wraps `data` in the response envelope of the Loki and Mimir rulers, which includes all fields of Prometheus' envelope.
fn success(data: &Value) -> Response {
    let body = format!(r#"{{"status":"success","data":{data},"errorType":"","error":""}}"#);
    ([(header::CONTENT_TYPE, "application/json")], body).into_response()
}
