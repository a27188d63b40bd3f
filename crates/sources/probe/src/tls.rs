//! TLS of a probe, and the metrics about the certificates of its target.

use crate::address::{Stream, without_brackets};
use crate::certificate::Certificate;
use crate::{Report, failed};
use base::{Error, Result};
use config::client::TlsClientConfig;
use network::{CertificateRequest, tls_advice};
use parking_lot::Mutex;
use rustls::client::{ResolvesClientCert, Resumption};
use rustls::pki_types::{CertificateDer, ServerName};
use rustls::sign::CertifiedKey;
use rustls::{ClientConfig, ProtocolVersion, SignatureScheme};
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio_rustls::TlsConnector;

/// How long loaded certificate files are cached. Reading the system's CA certificates costs more than a
/// probe.
const FILES_AGE_MAX: Duration = Duration::from_secs(300);

/// The TLS of a module.
pub struct Tls {
    /// The settings without the server name, which no longer applies after a redirect.
    config: TlsClientConfig,
    server_name: String,
    protocols: &'static [&'static str],
    loaded: Mutex<Option<(Instant, Arc<ClientConfig>)>>,
}

/// The outcome of a handshake.
pub struct Session {
    version: Option<ProtocolVersion>,
    cipher: String,
    chain: Vec<CertificateDer<'static>>,
    /// Whether both sides have agreed on HTTP/2.
    pub has_http2: bool,
}

impl Tls {
    /// Creates the TLS settings of a module. `protocols` are offered by ALPN, such as `h2`.
    pub fn new(config: &TlsClientConfig, protocols: &'static [&'static str]) -> Result<Self> {
        if *config != TlsClientConfig::default() {
            network::client_config(config)?;
        }
        let server_name = config.server_name.clone();
        let loaded = Mutex::default();
        Ok(Self {
            config: TlsClientConfig { server_name: String::new(), ..config.clone() },
            server_name,
            protocols,
            loaded,
        })
    }

    /// The name that the certificate of the target `host` must have.
    pub fn name_of<'a>(&'a self, host: &'a str) -> &'a str {
        if self.server_name.is_empty() { host } else { &self.server_name }
    }

    fn client_config(&self) -> Result<Arc<ClientConfig>> {
        let mut loaded = self.loaded.lock();
        if let Some((_, config)) = loaded.as_ref().filter(|(time, _)| time.elapsed() < FILES_AGE_MAX) {
            return Ok(config.clone());
        }
        let mut config = network::client_config(&self.config)?;
        // A resumed session would show the certificates of an earlier one.
        config.resumption = Resumption::disabled();
        config.alpn_protocols = self.protocols.iter().map(|name| name.as_bytes().to_vec()).collect();
        Ok(loaded.insert((Instant::now(), Arc::new(config))).1.clone())
    }

    /// Encrypts `stream` to the server `name`.
    pub async fn handshake(&self, stream: Stream, name: &str) -> Result<(Stream, Session)> {
        let name = ServerName::try_from(without_brackets(name).to_owned()).map_err(failed("TLS"))?;
        let mut config = ClientConfig::clone(&*self.client_config().map_err(failed("TLS"))?);
        let certificate = Arc::new(ClientCertificate {
            resolver: config.client_auth_cert_resolver.clone(),
            request: Mutex::new(CertificateRequest::NotReceived),
        });
        config.client_auth_cert_resolver = certificate.clone();
        let stream = TlsConnector::from(Arc::new(config)).connect(name, stream).await.map_err(|error| {
            let advice = tls_advice(&error, *certificate.request.lock()).map(|advice| format!("; {advice}"));
            Error::unavailable(format!("TLS: {error}{}", advice.unwrap_or_default()))
        })?;
        let connection = stream.get_ref().1;
        let cipher = connection.negotiated_cipher_suite().and_then(|suite| suite.suite().as_str());
        let session = Session {
            version: connection.protocol_version(),
            cipher: cipher.unwrap_or_default().replace("TLS13_", "TLS_"),
            chain: connection.peer_certificates().unwrap_or_default().to_vec(),
            has_http2: connection.alpn_protocol() == Some(b"h2"),
        };
        Ok((Box::new(stream), session))
    }
}

/// Wraps a module's client certificate, and records whether the server asked for it during one handshake.
#[derive(Debug)]
struct ClientCertificate {
    resolver: Arc<dyn ResolvesClientCert>,
    request: Mutex<CertificateRequest>,
}

impl ResolvesClientCert for ClientCertificate {
    fn resolve(&self, issuers: &[&[u8]], schemes: &[SignatureScheme]) -> Option<Arc<CertifiedKey>> {
        *self.request.lock() = CertificateRequest::Received;
        self.resolver.resolve(issuers, schemes)
    }

    fn has_certs(&self) -> bool {
        self.resolver.has_certs()
    }
}

impl Session {
    /// Adds the metrics about TLS and the certificates.
    pub fn add_to(&self, report: &mut Report) {
        let version = if self.version == Some(ProtocolVersion::TLSv1_3) { "TLS 1.3" } else { "TLS 1.2" };
        report.set("probe_tls_version_info", &[("version", version)], 1.0);
        report.set("probe_tls_cipher_info", &[("cipher", &self.cipher)], 1.0);
        let certificates: Vec<Certificate> =
            self.chain.iter().map_while(|bytes| Certificate::parse(bytes)).collect();
        let (Some(own), Some(bytes)) = (certificates.first(), self.chain.first()) else { return };
        let earliest = certificates.iter().map(|certificate| certificate.expiry_seconds).min();
        report.set("probe_ssl_earliest_cert_expiry", &[], earliest.unwrap_or_default() as f64);
        report.set(
            "probe_ssl_last_chain_expiry_timestamp_seconds",
            &[],
            chain_expiry(own, &certificates) as f64,
        );
        let fingerprint =
            base::hex::encode(aws_lc_rs::digest::digest(&aws_lc_rs::digest::SHA256, bytes).as_ref());
        let labels = [
            ("fingerprint_sha256", fingerprint.as_str()),
            ("issuer", &own.issuer),
            ("serialnumber", &own.serial_number),
            ("subject", &own.subject),
            ("subjectalternative", &own.host_names.join(",")),
        ];
        report.set("probe_ssl_last_chain_info", &labels, 1.0);
    }
}

/// The earliest expiry in the chain from `own` through its longest-lived issuers in `sent`. Certificates outside that chain are ignored.
fn chain_expiry(own: &Certificate, sent: &[Certificate]) -> i64 {
    let chain = std::iter::successors(Some(own), |signed| {
        let issuers =
            sent.iter().filter(|other| other.subject == signed.issuer && signed.subject != signed.issuer);
        issuers.max_by_key(|issuer| issuer.expiry_seconds)
    });
    // The length is limited because certificates can sign each other in a cycle.
    chain.take(sent.len()).map(|certificate| certificate.expiry_seconds).min().unwrap_or_default()
}
