//! Tenants: users whose data are kept apart.

use base::{Error, Result};
use serde::{Deserialize, Serialize};
use std::fmt;
use std::sync::Arc;

/// Id of a tenant, as in the header `X-Scope-OrgID`. Cheap to clone.
///
/// It has 1 to 150 letters, digits and characters of `!-_.*'()`, and is neither `.` nor `..`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(try_from = "String")]
pub struct Tenant(Arc<str>);

/// Tenant of all requests while `auth_enabled` is off. Loki uses the same id.
pub const SINGLE_TENANT: &str = "fake";

/// Maximum length of a tenant id.
const TENANT_BYTES_MAX: usize = 150;

impl Tenant {
    /// Checks `id`.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] when `id` is not a valid tenant id.
    pub fn new(id: &str) -> Result<Self> {
        if id.is_empty() {
            return Err(Error::invalid("no org id"));
        }
        if id.len() > TENANT_BYTES_MAX {
            return Err(Error::invalid(format!("tenant ID is too long: max {TENANT_BYTES_MAX} characters")));
        }
        if let Some(other) = id.chars().find(|c| !c.is_ascii_alphanumeric() && !"!-_.*'()".contains(*c)) {
            return Err(Error::invalid(format!("tenant ID '{id}' contains unsupported character '{other}'")));
        }
        if id == "." || id == ".." {
            return Err(Error::invalid("tenant ID is '.' or '..'"));
        }
        Ok(Self(id.into()))
    }

    /// Tenant of all requests while `auth_enabled` is off.
    pub fn single() -> Self {
        Self(SINGLE_TENANT.into())
    }

    /// The id as text.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl fmt::Display for Tenant {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl TryFrom<String> for Tenant {
    type Error = Error;

    fn try_from(id: String) -> Result<Self> {
        Self::new(&id)
    }
}
