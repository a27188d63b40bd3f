//! The section that encrypts a port, as Loki's `server.http_tls_config` and `server.grpc_tls_config` have it.

use crate::storage::Secret;
use base::setting::settings;

settings! {
    /// TLS of a port.
    pub struct TlsConfig {
        /// PEM file with the certificate of the server, followed by intermediate certificates. Empty: no TLS.
        cert_file: String = String::new(),
        /// The certificate itself, instead of `cert_file`.
        cert: String = String::new(),
        /// PEM file with the private key of the certificate.
        key_file: String = String::new(),
        /// The private key itself, instead of `key_file`.
        key: Secret = Secret::default(),
        /// Certificates of clients: `NoClientCert` asks for none, `VerifyClientCertIfGiven` verifies one that is sent, and
        /// `RequireAndVerifyClientCert` answers nobody without a valid one.
        client_auth_type: String = String::new(),
        /// PEM file with the authorities that sign certificates of clients.
        client_ca_file: String = String::new(),
        /// The authorities themselves, instead of `client_ca_file`.
        client_ca: String = String::new(),
        /// Lowest version that clients may speak: `TLS12` or `TLS13`. Older ones are never accepted.
        min_version: String = String::new(),
        /// Highest version: `TLS12` or `TLS13`.
        max_version: String = String::new(),
    }
}

impl TlsConfig {
    /// Whether any key is set.
    pub fn is_set(&self) -> bool {
        *self != Self::default()
    }
}
