//! The secret of the action `hash`. Without one, anybody could hash guesses and compare them.

use base::{Error, Result};
use config::Config;
use model::Tenant;

pub(crate) const SECRET_BYTES_MIN: usize = 16;

/// Key of hashes. With the default, rules that hash do not compile.
#[derive(Clone, Default)]
pub struct HashKey {
    secret: String,
    tenant: Option<Tenant>,
}

impl HashKey {
    /// Makes the key from a secret.
    pub fn new(secret: &str) -> Self {
        Self { secret: secret.to_owned(), tenant: None }
    }

    /// The key of a server with `config`.
    pub fn of_config(config: &Config) -> Self {
        Self::new(config.distributor.ingest_rules_hash_key.reveal())
    }

    /// A key for checking rules apart from the configuration that has the secret.
    pub fn placeholder() -> Self {
        Self::new(&"0".repeat(SECRET_BYTES_MIN))
    }

    /// Returns the key for `tenant`. One tenant's hashes reveal nothing about another tenant's hashes.
    #[must_use]
    pub fn for_tenant(&self, tenant: &Tenant) -> Self {
        Self { secret: self.secret.clone(), tenant: Some(tenant.clone()) }
    }

    /// The bytes of the key. Hashes are stored, so they must never change.
    pub(crate) fn bytes(&self) -> Result<Vec<u8>> {
        if self.secret.len() < SECRET_BYTES_MIN {
            return Err(Error::invalid(format!(
                "the action hash needs a secret key; set distributor.ingest_rules_hash_key to at least {SECRET_BYTES_MIN} bytes"
            )));
        }
        Ok(format!("{}/{}", self.tenant.as_ref().map_or("", Tenant::as_str), self.secret).into_bytes())
    }
}
