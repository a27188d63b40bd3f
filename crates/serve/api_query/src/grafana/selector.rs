//! `labelSelector` and `fieldSelector` of lists below `/apis`, in the syntax of Kubernetes.

use super::server::NAMESPACE;
use api_common::error::{HttpError, HttpResult};
use api_common::params::Params;
use dashboards::{Entry, Json};

/// Labels with which a client requests the version history of one object, or the deleted objects.
const HISTORY_LABEL: &str = "grafana.app/get-history";
const TRASH_LABEL: &str = "grafana.app/get-trash";

const NAME_FIELD: &str = "metadata.name";
const NAMESPACE_FIELD: &str = "metadata.namespace";

/// Maximum number of requirements of a selector. Each one reads the labels of every object.
const REQUIREMENTS_MAX: usize = 64;

/// One condition, such as `team=shop`, `team notin (a,b)` or `!team`.
struct Requirement {
    key: String,
    /// `None` accepts every value.
    values: Option<Vec<String>>,
    is_negated: bool,
}

impl Requirement {
    fn parse(text: &str) -> Option<Self> {
        let is_word = |c: char| c.is_alphanumeric() || "-_./".contains(c);
        let (is_absent, text) =
            text.strip_prefix('!').map_or((false, text), |rest| (true, rest.trim_start()));
        let (key, rest) = text.split_at(text.find(|c| !is_word(c)).unwrap_or(text.len()));
        let rest = rest.trim_start();
        if key.is_empty() || (is_absent && !rest.is_empty()) {
            return None;
        }
        if rest.is_empty() {
            return Some(Self { key: key.to_owned(), values: None, is_negated: is_absent });
        }
        let operator = ["==", "=", "!=", "in", "notin"].into_iter().find(|one| rest.starts_with(*one))?;
        let mut list = rest.strip_prefix(operator)?.trim_start();
        if operator.ends_with("in") {
            list = list.strip_prefix('(')?.strip_suffix(')')?;
        }
        let values: Vec<String> = list.split(',').map(|value| value.trim().to_owned()).collect();
        let is_valid = values.iter().all(|value| value.chars().all(is_word));
        let is_negated = matches!(operator, "!=" | "notin");
        is_valid.then(|| Self { key: key.to_owned(), values: Some(values), is_negated })
    }

    fn matches(&self, value: Option<&str>) -> bool {
        let is_listed =
            |value: &str| self.values.as_ref().is_none_or(|all| all.iter().any(|one| one == value));
        value.is_some_and(is_listed) != self.is_negated
    }

    /// The only value that meets the requirement, if there is just one.
    fn exact_value(&self) -> Option<&str> {
        match self.values.as_deref() {
            Some([value]) if !self.is_negated => Some(value.as_str()),
            _ => None,
        }
    }
}

/// Parses the selector in the parameter `name`. Commas separate its requirements, except within parentheses.
fn requirements(params: &Params, name: &str) -> HttpResult<Vec<Requirement>> {
    let mut is_in_list = false;
    let parts = params.get(name).split(|c: char| {
        is_in_list = c == '(' || (is_in_list && c != ')');
        c == ',' && !is_in_list
    });
    let mut found = Vec::new();
    for part in parts.map(str::trim).filter(|part| !part.is_empty()) {
        if found.len() == REQUIREMENTS_MAX {
            return Err(HttpError::bad_request(format!(
                "{name} has more than {REQUIREMENTS_MAX} requirements"
            )));
        }
        let forms = "key=value, key!=value, key in (a,b), key notin (a,b), key or !key";
        let invalid = || HttpError::bad_request(format!("{name} has {part:?}, must have {forms}"));
        found.push(Requirement::parse(part).ok_or_else(invalid)?);
    }
    Ok(found)
}

/// The objects that a client wants in a list.
pub struct Selector {
    labels: Vec<Requirement>,
    fields: Vec<Requirement>,
    /// Whether the client requests the versions of the single object that the field selector names.
    pub is_history: bool,
}

impl Selector {
    /// # Errors
    /// 400 for a selector that cannot be honoured, because a client would act on the wrong objects.
    pub fn parse(params: &Params) -> HttpResult<Self> {
        let mut labels = requirements(params, "labelSelector")?;
        let fields = requirements(params, "fieldSelector")?;
        if let Some(field) = fields.iter().find(|one| one.key != NAME_FIELD && one.key != NAMESPACE_FIELD) {
            let text =
                format!("fieldSelector has {:?}, must have {NAME_FIELD} or {NAMESPACE_FIELD}", field.key);
            return Err(HttpError::bad_request(text));
        }
        if labels.iter().any(|one| one.key == TRASH_LABEL) {
            return Err(HttpError::bad_request(format!(
                "deleted objects cannot be listed; remove {TRASH_LABEL}"
            )));
        }
        let count = labels.len();
        labels.retain(|one| one.key != HISTORY_LABEL || one.exact_value() != Some("true"));
        let is_history = labels.len() < count;
        if is_history && !fields.iter().any(|one| one.key == NAME_FIELD && one.exact_value().is_some()) {
            return Err(HttpError::bad_request(format!(
                "{HISTORY_LABEL} needs fieldSelector={NAME_FIELD}=UID"
            )));
        }
        Ok(Self { labels, fields, is_history })
    }

    pub fn matches_fields(&self, entry: &Entry) -> bool {
        self.fields
            .iter()
            .all(|one| one.matches(Some(if one.key == NAME_FIELD { entry.uid() } else { NAMESPACE })))
    }

    /// Tests the labels of a stored document. This reads all of it, so it belongs on a blocking thread.
    pub fn matches_labels(&self, document: Json<'_>) -> bool {
        if self.labels.is_empty() {
            return true;
        }
        let labels = document.get("metadata").get("labels");
        self.labels.iter().all(|one| {
            let value = labels.get(&one.key);
            one.matches(value.is_text().then(|| value.text()).as_deref())
        })
    }
}
