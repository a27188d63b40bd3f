//! Server-side TLS for a port, with client certificates if the settings require them.

use crate::pem::Pem;
use crate::renewal::Renewal;
use crate::tls::{certified_key, is_named_itself, versions};
use crate::tls_failure::rejected_client_advice;
use base::{Error, Result};
use config::tls::TlsConfig;
use futures_util::future::BoxFuture;
use parking_lot::Mutex;
use rustls::crypto::{CryptoProvider, WebPkiSupportedAlgorithms, aws_lc_rs};
use rustls::pki_types::{CertificateDer, UnixTime};
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::server::{NoClientAuth, WebPkiClientVerifier};
use rustls::{DistinguishedName, RootCertStore, ServerConfig};
use std::sync::Arc;
use std::time::Duration;
use tokio::net::TcpStream;
use tokio::time::Instant;
use tokio_rustls::TlsAcceptor;
use tokio_rustls::server::TlsStream;

/// Time that a client may take for the handshake.
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(10);

/// Rejected client certificates are logged at most once in this time, because clients retry, and anybody can send one.
const WARNING_INTERVAL: Duration = Duration::from_secs(60);

type Outcome<T> = std::result::Result<T, rustls::Error>;

/// Encrypts the connections of a port. Clones share the certificate, which is read again when its files change.
#[derive(Clone)]
pub struct PortTls {
    section: &'static str,
    config: Arc<TlsConfig>,
    protocols: &'static [&'static str],
    current: Arc<Renewal<Arc<ServerConfig>>>,
    last_warning: Arc<Mutex<Option<Instant>>>,
}

impl PortTls {
    /// Reads the certificates that the section called `section` names; `None` when it is not set. `protocols` are the ALPN protocols to
    /// offer, and may be empty if the port has only one.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`], naming key and file, for anything that would leave the port less protected than the section says.
    pub fn open(
        section: &'static str,
        config: &TlsConfig,
        protocols: &'static [&'static str],
    ) -> Result<Option<Self>> {
        if !config.is_set() {
            return Ok(None);
        }
        let files = [&config.cert_file, &config.key_file, &config.client_ca_file];
        let current = Renewal::new(files, || load(section, config, protocols))?;
        let config = Arc::new(config.clone());
        let current = Arc::new(current);
        Ok(Some(Self { section, config, protocols, current, last_warning: Arc::default() }))
    }

    /// Encrypts a new connection. Logs why a client's certificate is rejected, because TLS cannot tell the client the reason.
    ///
    /// # Errors
    /// The client speaks no TLS, shows no acceptable certificate, or takes too long.
    pub fn accept(&self, stream: TcpStream) -> BoxFuture<'_, std::io::Result<TlsStream<TcpStream>>> {
        Box::pin(async move {
            let config = self.current.get(|| load(self.section, &self.config, self.protocols));
            let client = stream.peer_addr().ok().map(crate::listen::canonical);
            let handshake = TlsAcceptor::from(config).accept(stream);
            tokio::time::timeout(HANDSHAKE_TIMEOUT, handshake).await?.inspect_err(|error| {
                if let Some(advice) = self.due_warning(error) {
                    let client = client.map(tracing::field::display);
                    tracing::warn!(
                        client,
                        settings = self.section,
                        %error,
                        "a client certificate was rejected: {advice} (logged at most once a minute)"
                    );
                }
            })
        })
    }

    /// The advice to log for the `error` of a handshake. `None` if the error is not about a rejected client certificate, or if one was
    /// logged recently.
    fn due_warning(&self, error: &std::io::Error) -> Option<&'static str> {
        let advice = rejected_client_advice(error)?;
        let mut last_warning = self.last_warning.lock();
        if last_warning.is_some_and(|at| at.elapsed() < WARNING_INTERVAL) {
            return None;
        }
        *last_warning = Some(Instant::now());
        Some(advice)
    }
}

fn load(section: &str, config: &TlsConfig, protocols: &[&str]) -> Result<Arc<ServerConfig>> {
    let cert = Pem { section, key: "cert", text: &config.cert, file: &config.cert_file };
    let key = Pem { section, key: "key", text: config.key.reveal(), file: &config.key_file };
    for pem in [cert, key] {
        if !pem.is_set() {
            return Err(pem.missing());
        }
    }
    let provider = Arc::new(aws_lc_rs::default_provider());
    let verifier = client_verifier(section, config, &provider)?;
    let identity = certified_key(cert, key, &provider)?;
    let builder = ServerConfig::builder_with_provider(provider)
        .with_protocol_versions(&versions(section, &config.min_version, &config.max_version)?)
        .map_err(|error| Error::bug("the versions of TLS do not fit").with_source(error))?;
    let mut server = builder.with_client_cert_verifier(verifier).with_cert_resolver(identity);
    server.alpn_protocols = protocols.iter().map(|name| name.as_bytes().to_vec()).collect();
    Ok(Arc::new(server))
}

/// The verifier that `client_auth_type` selects. The setting uses the names from Go's `crypto/tls`.
fn client_verifier(
    section: &str,
    config: &TlsConfig,
    provider: &Arc<CryptoProvider>,
) -> Result<Arc<dyn ClientCertVerifier>> {
    let authorities =
        Pem { section, key: "client_ca", text: &config.client_ca, file: &config.client_ca_file };
    let is_required = match config.client_auth_type.as_str() {
        "" | "NoClientCert" if !authorities.is_set() => return Ok(Arc::new(NoClientAuth)),
        "RequireAndVerifyClientCert" => true,
        "VerifyClientCertIfGiven" => false,
        "" | "NoClientCert" => {
            return Err(Error::invalid(format!(
                "{section}.client_ca_file has no effect without client_auth_type; set it to \
                 RequireAndVerifyClientCert, or remove client_ca_file"
            )));
        }
        other => {
            return Err(Error::invalid(format!(
                "{section}.client_auth_type is {other:?}, which lets anybody in or does not exist; use \
                 RequireAndVerifyClientCert, VerifyClientCertIfGiven or NoClientCert"
            )));
        }
    };
    if !authorities.is_set() {
        return Err(authorities.missing());
    }
    let named = authorities.certificates()?;
    let mut roots = RootCertStore::empty();
    for certificate in &named {
        let added = roots.add(certificate.clone());
        added.map_err(|error| authorities.invalid("there is an unusable certificate").with_source(error))?;
    }
    let verifier = WebPkiClientVerifier::builder_with_provider(Arc::new(roots), provider.clone());
    let verifier = if is_required { verifier } else { verifier.allow_unauthenticated() };
    let verifier =
        verifier.build().map_err(|error| authorities.invalid("it cannot be used").with_source(error))?;
    Ok(Arc::new(ClientVerifier { verifier, named, algorithms: provider.signature_verification_algorithms }))
}

/// Verifies client certificates. A certificate that the settings list is accepted even if it is a CA certificate.
#[derive(Debug)]
struct ClientVerifier {
    verifier: Arc<dyn ClientCertVerifier>,
    named: Vec<CertificateDer<'static>>,
    algorithms: WebPkiSupportedAlgorithms,
}

impl ClientCertVerifier for ClientVerifier {
    fn client_auth_mandatory(&self) -> bool {
        self.verifier.client_auth_mandatory()
    }

    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        self.verifier.root_hint_subjects()
    }

    fn verify_client_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Outcome<ClientCertVerified> {
        match self.verifier.verify_client_cert(end_entity, intermediates, now) {
            Err(error) if is_named_itself(&error, end_entity, &self.named) => {
                Ok(ClientCertVerified::assertion())
            }
            outcome => outcome,
        }
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &rustls::pki_types::CertificateDer<'_>,
        signature: &rustls::DigitallySignedStruct,
    ) -> std::result::Result<rustls::client::danger::HandshakeSignatureValid, rustls::Error> {
        rustls::crypto::verify_tls12_signature(message, certificate, signature, &self.algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &rustls::pki_types::CertificateDer<'_>,
        signature: &rustls::DigitallySignedStruct,
    ) -> std::result::Result<rustls::client::danger::HandshakeSignatureValid, rustls::Error> {
        rustls::crypto::verify_tls13_signature(message, certificate, signature, &self.algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<rustls::SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}

#[cfg(test)]
mod tests;
