//! The rules of each of Grafana's data sources.
//!
//! Grafana reads the definitions and the states of a data source's rules separately, and marks a rule that
//! has only a state as being deleted. So below `/loki` and `/mimir` both lists have the same groups, and
//! every group belongs to exactly one of the two data sources. The definitions of groups from files are
//! listed only below these two paths, because `mimirtool rules sync` would try to delete them.

use api_common::context::Context;
use api_common::error::{HttpError, HttpResult};
use axum::extract::FromRequestParts;
use http::request::Parts;
use model::Tenant;
use rules::expression::Syntax;
use rules::group::{Group, Origin};
use std::convert::Infallible;
use std::sync::Arc;

/// The data source whose base URL a request has used.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DataSource {
    Loki,
    Mimir,
}

impl DataSource {
    /// The data source that lists `group`. A group from a file belongs to Loki if all its rules are LogQL.
    fn of(group: &Group) -> Self {
        let is_logql = || group.rules.iter().all(|rule| matches!(rule.expression.syntax, Syntax::LogQl));
        match group.key.origin {
            Origin::LokiApi => Self::Loki,
            Origin::File if is_logql() => Self::Loki,
            Origin::PrometheusApi | Origin::File => Self::Mimir,
        }
    }
}

/// Extractor that says which rule groups a request concerns. A request below a data source's base URL
/// concerns that data source's groups, and any other request concerns all groups.
#[derive(Clone, Copy, Debug, Default)]
pub struct RuleScope(Option<DataSource>);

impl FromRequestParts<Context> for RuleScope {
    type Rejection = Infallible;

    async fn from_request_parts(request: &mut Parts, _: &Context) -> Result<Self, Infallible> {
        Ok(Self(request.extensions.get().copied()))
    }
}

impl RuleScope {
    pub fn is_of_data_source(self) -> bool {
        self.0.is_some()
    }

    pub fn contains(self, group: &Group) -> bool {
        self.0.is_none_or(|source| source == DataSource::of(group))
    }

    /// The groups from files that are listed among the definitions. Only data sources list them, because a tool that synchronizes rules
    /// would try to delete them.
    pub fn file_groups(self, context: &Context, tenant: &Tenant, namespace: Option<&str>) -> Vec<Arc<Group>> {
        let Some(rules) = context.services().rules.as_ref().filter(|_| self.is_of_data_source()) else {
            return Vec::new();
        };
        let mut groups = rules.ruler.groups(tenant);
        groups.retain(|group| {
            group.key.origin == Origin::File
                && namespace.is_none_or(|namespace| namespace == group.key.namespace)
                && self.contains(group)
        });
        groups
    }

    /// Rejects a change in the namespace of a rule file unless it applies to groups stored through the API. Saving or renaming one of the
    /// file's groups would duplicate its rules.
    pub fn check_changeable(
        self,
        context: &Context,
        tenant: &Tenant,
        namespace: &str,
        is_stored: impl FnOnce() -> base::Result<bool>,
    ) -> HttpResult<()> {
        if self.file_groups(context, tenant, Some(namespace)).is_empty() || is_stored()? {
            return Ok(());
        }
        Err(HttpError::bad_request(format!(
            "the rules in {namespace:?} come from a file or a Kubernetes object, and cannot be changed over the API; change them \
             there, or choose another namespace"
        )))
    }
}
