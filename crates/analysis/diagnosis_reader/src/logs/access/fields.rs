//! Finds the names of the fields that describe a request, which a query needs.
//!
//! `| parse` gives the same names to most requests. It does not to those in structured metadata, to codes of gRPC, and to durations
//! without a unit.

use super::{FailureSign, SECONDS_LABEL, route};
use logline::{Line, Role, role_of};
use model::LabelsRef;
use model::log_fields::{ERROR, LINES, is_named};

/// The characters between a key and its value in JSON and logfmt.
const SEPARATORS: [char; 5] = ['\\', '"', ' ', '=', ':'];

pub struct Field {
    /// Its name in LogQL.
    pub label: String,
    pub value: String,
    is_metadata: bool,
}

/// The first field with each role.
#[derive(Default)]
pub struct Fields {
    pub status: Option<Field>,
    pub grpc_code: Option<Field>,
    pub duration: Option<Field>,
    pub route: Option<Field>,
    pub path: Option<Field>,
    /// Whether `| parse` gives the duration in seconds.
    pub has_seconds: bool,
    /// Whether `| parse` gives the route.
    pub has_route: bool,
    /// Whether a field has the text of an error.
    pub has_error: bool,
}

impl Fields {
    /// The fields of a line whose request has `own_route`.
    pub fn of(line: &Line<'_>, metadata: LabelsRef<'_>, own_route: &[u8]) -> Self {
        let mut fields = Self::default();
        for (name, value) in metadata.iter() {
            fields.add(name, value.as_bytes(), true);
        }
        line.fields(
            |_| true,
            |name, value| {
                let value = value.text();
                fields.has_seconds |= name == SECONDS_LABEL;
                fields.has_route |= name == route::LABEL && *value == *own_route;
                fields.add(name, &value, false);
            },
        );
        fields
    }

    fn add(&mut self, name: &str, value: &[u8], is_metadata: bool) {
        self.has_error |= !value.is_empty() && ERROR.names(LINES).any(|known| is_named(name, known));
        let first = match role_of(b"", name.as_bytes(), value) {
            Some(Role::Status(_)) => &mut self.status,
            Some(Role::GrpcCode) => &mut self.grpc_code,
            Some(Role::Duration(_)) => &mut self.duration,
            Some(Role::Route) => &mut self.route,
            Some(Role::Path | Role::RequestLine) => &mut self.path,
            _ => return,
        };
        first.get_or_insert_with(|| Field {
            label: name.to_owned(),
            value: String::from_utf8_lossy(value).into_owned(),
            is_metadata,
        });
    }
}

impl Field {
    /// The sign of lines that have one of the `failures` where `body` has this status. Any number of a line can look like a status, so
    /// the sign includes the text before it.
    pub fn sign(&self, failures: &str, body: &[u8]) -> FailureSign {
        if self.is_metadata {
            return FailureSign { label: Some(self.label.clone()), expression: failures.to_owned() };
        }
        let text = String::from_utf8_lossy(body);
        let key = self.label.rsplit('_').next().unwrap_or_default();
        let is_value = |behind: &str| behind.trim_start_matches(SEPARATORS).starts_with(self.value.as_str());
        let before = if text.split(key).skip(1).any(is_value) {
            format!(r#"{}[\\" =:]*"#, regex::escape(key))
        } else if text.contains(&format!("\" {}", self.value)) {
            // The end of a request line.
            "\" ".to_owned()
        } else {
            // `m` ends a colour code.
            r"[ m=\[]".to_owned()
        };
        FailureSign { label: None, expression: format!(r"{before}({failures})\b") }
    }
}
