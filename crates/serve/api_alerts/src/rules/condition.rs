//! `/trefoil/api/v1/rule_condition`: splits a rule's expression into its values, its threshold and its no-data behaviour, and rebuilds it
//! with changed parts. The UI's forms use it, so that they always interpret a rule as the ruler does.

mod inputs;
mod page_query;
mod quantity;
mod rule;
mod tree;

use api_common::error::{HttpError, HttpResult};
use api_common::params::Params;
use api_common::response::json_response;
use query::join::Language;
use rule::{Comparison, SplitRule};
use rules::expression::{Ambiguous, Expression};
use serde_json::Value;

/// Returns the parts of `query`, after the changes that the other parameters ask for.
pub async fn split(params: Params) -> HttpResult {
    Ok(json_response(base::task::run_blocking(move || answer(&params)).await?.to_string()))
}

/// The parts of a stored rule that lists show.
pub(crate) fn of_expression(expression: &Expression) -> Value {
    let ambiguous = Ambiguous::preferring(expression.language() == Language::PromQl);
    SplitRule::parse(&expression.text, ambiguous).map_or(Value::Null, |rule| rule.summary())
}

fn answer(params: &Params) -> HttpResult<Value> {
    let language = one_of(params, "language", &["promql", "logql", "traceql"])?.and_then(Language::from_text);
    let ambiguous = Ambiguous::preferring(language == Some(Language::PromQl));
    let is_from_page = flag(params, "from_page")? == Some(true);
    let text = match language {
        Some(language) if is_from_page => page_query::values_of(params.get("query"), language)?,
        None if is_from_page => return Err(HttpError::bad_request("from_page needs a language")),
        _ => params.get("query").to_owned(),
    };
    let rule = SplitRule::parse(&text, ambiguous)?;
    let choice = flag(params, "fires_without_data")?;
    let implied = rule.proposed_comparison().filter(|_| is_from_page || choice.is_some());
    match comparison(params)?.or(implied) {
        Some(comparison) => Ok(rule.with_comparison(comparison, choice)?.form()),
        None if choice.is_some() => Ok(rule.with_choice(choice)?.form()),
        None => Ok(rule.form()),
    }
}

fn comparison(params: &Params) -> HttpResult<Option<Comparison>> {
    let operator = one_of(params, "operator", &tree::COMPARISONS)?.unwrap_or(">");
    let text = params.get("threshold");
    match text.parse::<f64>() {
        Ok(threshold) if threshold.is_finite() => Ok(Some(Comparison { operator, threshold })),
        _ if text.is_empty() => Ok(None),
        _ => Err(HttpError::bad_request(format!("threshold is {text:?}; it must be a finite number"))),
    }
}

fn flag(params: &Params, name: &str) -> HttpResult<Option<bool>> {
    Ok(one_of(params, name, &["true", "false"])?.map(|text| text == "true"))
}

fn one_of(params: &Params, name: &str, allowed: &[&'static str]) -> HttpResult<Option<&'static str>> {
    let text = params.get(name);
    let found = allowed.iter().copied().find(|one| *one == text);
    if found.is_none() && !text.is_empty() {
        return Err(HttpError::bad_request(format!("{name} is {text:?}; use one of {}", allowed.join(", "))));
    }
    Ok(found)
}

#[cfg(test)]
mod tests;
