//! The author of a configuration, which decides what it may use, and the readers who may see its secrets.

/// The origin of a configuration.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Author {
    /// A file of the server. Only it may use the files and the cloud identity of this host.
    Operator,
    /// A request of a tenant. Any reference to the files or identity of this host is an error.
    Tenant,
    /// A tenant's configuration in the bucket. It always loads: values that refer to this host are left out, and an integration that
    /// cannot work without them fails alone.
    StoredTenant,
    /// A preview for a tenant's token that may not see secrets. The secrets are replaced by placeholders, so
    /// their values are not validated.
    Reader,
}

/// Whether a client may see the secrets in its tenant's configuration. Secrets in the operator's file are
/// never shown.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SecretAccess {
    /// The client may change the configuration, so it could send the secrets anywhere in any case.
    Granted,
    /// The client may only read the configuration.
    Denied,
}
