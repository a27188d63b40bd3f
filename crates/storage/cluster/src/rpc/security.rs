//! Protects the connections between nodes.
//!
//! With a shared secret, both sides present the same key ([`secret`]), so there are no certificates to issue
//! or renew. With certificate files, both sides present a certificate from a common CA. With neither,
//! connections are not encrypted.

mod secret;

use base::{Error, ErrorKind, Result};
use config::Config;
use config::cluster::MemberlistConfig;
use model::BoxFuture;
use parking_lot::Mutex;
use rustls::client::WebPkiServerVerifier;
use rustls::crypto::aws_lc_rs as provider;
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName};
use rustls::server::WebPkiClientVerifier;
use rustls::{ClientConfig, RootCertStore, ServerConfig};
use secret::SecretTls;
use std::fmt::Display;
use std::io;
use std::os::fd::AsFd as _;
use std::sync::Arc;
use std::time::{Duration, SystemTime};
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio::time::Instant;
use tokio_rustls::{TlsAcceptor, TlsConnector};

/// Minimum number of characters of a secret. A shorter secret could be guessed from a recorded handshake.
const SECRET_CHARS_MIN: usize = 16;
/// Value of `trefoil.previous_cluster_secret` for nodes that had none.
const NO_SECRET: &str = "none";
/// Time between two checks of the certificate files, so that renewed certificates are used without a restart.
const RELOAD_INTERVAL: Duration = Duration::from_secs(30);
/// Time after which a connection is closed when the other host acknowledges no data, for example after a power failure.
const UNACKNOWLEDGED_MAX: Duration = Duration::from_secs(10);

/// Start of every connection of HTTP/2.
const HTTP2_PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
/// First byte of a TLS alert, with which a protected node answers the HTTP/2 preface. No HTTP response begins
/// with this byte.
const TLS_ALERT: u8 = 0x15;
/// Time for finding out whether a node is protected.
const PROBE_TIMEOUT: Duration = Duration::from_secs(1);

/// A connection, encrypted or not.
pub trait Stream: AsyncRead + AsyncWrite + Unpin + Send {}

impl<S: AsyncRead + AsyncWrite + Unpin + Send> Stream for S {}

/// Opens and accepts connections between nodes. Clones share the keys.
#[derive(Clone)]
pub struct Security(Protection);

#[derive(Clone)]
enum Protection {
    Plain,
    Secret(Arc<SecretTls>),
    Files(Arc<FileTls>),
}

/// The server and client configurations of TLS.
struct Tls {
    server: Arc<ServerConfig>,
    client: Arc<ClientConfig>,
}

/// Certificates from files, read again when these change.
struct FileTls {
    config: MemberlistConfig,
    loaded: Mutex<LoadedFiles>,
}

struct LoadedFiles {
    tls: Arc<Tls>,
    modified: [Option<SystemTime>; 3],
    checked: Instant,
}

impl Security {
    /// Connections without encryption.
    pub fn plain() -> Self {
        Self(Protection::Plain)
    }

    /// The protection that `config` asks for.
    ///
    /// # Errors
    /// [`ErrorKind::Invalid`] for a short secret or unusable files.
    pub fn open(config: &Config) -> Result<Self> {
        let secret = config.trefoil.cluster_secret.reveal();
        let previous = config.trefoil.previous_cluster_secret.reveal();
        match (secret.is_empty(), config.memberlist.tls_enabled) {
            (true, _) if !previous.is_empty() => Err(Error::invalid(
                "trefoil.previous_cluster_secret is set without trefoil.cluster_secret, which must have the new secret",
            )),
            (true, false) => Ok(Self::plain()),
            (false, false) => Self::from_secrets(secret, previous),
            (true, true) => Self::from_files(&config.memberlist),
            (false, true) => Err(Error::invalid(
                "trefoil.cluster_secret and memberlist.tls_enabled are both set; remove one of them",
            )),
        }
    }

    /// Admits nodes that know `secret`.
    ///
    /// # Errors
    /// [`ErrorKind::Invalid`] for a short secret.
    pub fn from_secret(secret: &str) -> Result<Self> {
        Self::from_secrets(secret, "")
    }

    /// Admits nodes that know `secret`, and nodes that know only `previous`. `previous` is empty if there is
    /// no previous secret, and [`NO_SECRET`] to admit nodes without a secret.
    ///
    /// # Errors
    /// [`ErrorKind::Invalid`] for a short secret.
    pub fn from_secrets(secret: &str, previous: &str) -> Result<Self> {
        check_secret("cluster_secret", secret)?;
        let mut secrets = vec![secret];
        if !previous.is_empty() && previous != NO_SECRET {
            check_secret("previous_cluster_secret", previous)?;
            secrets.push(previous);
        }
        let tls = SecretTls::new(&secrets, previous == NO_SECRET);
        let tls = tls.map_err(|e| Error::bug("cannot derive a key").with_source(e))?;
        Ok(Self(Protection::Secret(Arc::new(tls))))
    }

    fn from_files(config: &MemberlistConfig) -> Result<Self> {
        let modified = modified(config);
        let loaded =
            LoadedFiles { tls: Arc::new(tls_from_files(config)?), modified, checked: Instant::now() };
        Ok(Self(Protection::Files(Arc::new(FileTls { config: config.clone(), loaded: Mutex::new(loaded) }))))
    }

    /// Whether nobody can read or send requests between nodes without the secret or a certificate.
    pub fn is_protected(&self) -> bool {
        match &self.0 {
            Protection::Plain => false,
            Protection::Secret(tls) => !tls.admits_plain(),
            Protection::Files(_) => true,
        }
    }

    /// Names of the keys that this node accepts. Nodes without a common name cannot connect. A name reveals
    /// no more than a handshake.
    pub fn key_names(&self) -> Vec<String> {
        match &self.0 {
            Protection::Plain => vec![NO_SECRET.to_owned()],
            Protection::Secret(tls) => {
                tls.key_names().chain(tls.admits_plain().then(|| NO_SECRET.to_owned())).collect()
            }
            Protection::Files(_) => vec!["certificates".to_owned()],
        }
    }

    /// Whether the node at `address` expects TLS while this node has none configured. `first_byte` is the
    /// first byte that arrived over a connection to that node.
    pub fn is_missing_at<'a>(&'a self, address: &'a str, first_byte: Option<u8>) -> BoxFuture<'a, bool> {
        Box::pin(async move {
            if !matches!(self.0, Protection::Plain) {
                return false;
            }
            match first_byte {
                Some(byte) => byte == TLS_ALERT,
                // The system discards the alert if the other node closes the connection with unread data, so
                // a separate probe is needed.
                None => answers_with_alert(address).await,
            }
        })
    }

    /// Opens a connection to `address` (`host:port`) within `timeout`.
    ///
    /// # Errors
    /// The node is not reached, or does not prove that it belongs to the cluster.
    pub fn connect<'a>(
        &'a self,
        address: &'a str,
        timeout: Duration,
    ) -> BoxFuture<'a, io::Result<Box<dyn Stream>>> {
        Box::pin(async move {
            let connecting = async {
                let (tls, name) = match &self.0 {
                    Protection::Plain => return Ok(Box::new(open_stream(address).await?) as Box<dyn Stream>),
                    Protection::Secret(tls) => return tls.connect(address).await,
                    Protection::Files(files) => (files.current(), files.server_name(address)),
                };
                let name = ServerName::try_from(name.to_owned()).map_err(io::Error::other)?;
                let stream = open_stream(address).await?;
                let stream = TlsConnector::from(tls.client.clone()).connect(name, stream).await;
                let stream = stream.map_err(|error| explain("its certificate was not accepted", &error))?;
                Ok(Box::new(stream) as Box<dyn Stream>)
            };
            tokio::time::timeout(timeout, connecting).await?
        })
    }

    /// Accepts a connection within `timeout`.
    ///
    /// # Errors
    /// The other side does not prove that it belongs to the cluster, or sends nothing.
    pub fn accept(&self, stream: TcpStream, timeout: Duration) -> BoxFuture<'_, io::Result<Box<dyn Stream>>> {
        Box::pin(async move {
            set_options(&stream)?;
            let accepting = async {
                let tls = match &self.0 {
                    Protection::Plain => {
                        stream.readable().await?;
                        return Ok(Box::new(stream) as Box<dyn Stream>);
                    }
                    Protection::Secret(tls) => return tls.accept(stream).await,
                    Protection::Files(files) => files.current(),
                };
                let stream = TlsAcceptor::from(tls.server.clone()).accept(stream).await?;
                Ok(Box::new(stream) as Box<dyn Stream>)
            };
            tokio::time::timeout(timeout, accepting).await?
        })
    }
}

fn check_secret(key: &str, secret: &str) -> Result<()> {
    match secret.chars().count() {
        SECRET_CHARS_MIN.. => Ok(()),
        chars => Err(Error::invalid(format!(
            "trefoil.{key} has {chars} characters, at least {SECRET_CHARS_MIN} are needed; `openssl rand -hex 16` prints a good one"
        ))),
    }
}

/// Returns the `error` of a handshake with the explanation `text` in front.
fn explain(text: &str, error: &io::Error) -> io::Error {
    io::Error::new(error.kind(), format!("{text}: {error}"))
}

async fn open_stream(address: &str) -> io::Result<TcpStream> {
    let stream = TcpStream::connect(address).await?;
    set_options(&stream)?;
    Ok(stream)
}

/// Whether the node at `address` answers the HTTP/2 preface with a TLS alert. Only the preface is sent, so
/// the node leaves no data unread.
async fn answers_with_alert(address: &str) -> bool {
    let probe = async {
        let mut stream = TcpStream::connect(address).await?;
        stream.write_all(HTTP2_PREFACE).await?;
        stream.read_u8().await
    };
    matches!(tokio::time::timeout(PROBE_TIMEOUT, probe).await, Ok(Ok(TLS_ALERT)))
}

fn set_options(stream: &TcpStream) -> io::Result<()> {
    // Disables Nagle's algorithm, which would make small requests wait for the acknowledgement of the
    // previous ones.
    stream.set_nodelay(true)?;
    base::platform::set_unacknowledged_timeout(stream.as_fd(), UNACKNOWLEDGED_MAX)
}

impl FileTls {
    /// The certificates, loaded again if a file has changed. While the new ones are unusable, the previous ones stay.
    fn current(&self) -> Arc<Tls> {
        let mut loaded = self.loaded.lock();
        if loaded.checked.elapsed() >= RELOAD_INTERVAL {
            loaded.checked = Instant::now();
            let modified = modified(&self.config);
            if modified != loaded.modified {
                loaded.modified = modified;
                match tls_from_files(&self.config) {
                    Ok(tls) => loaded.tls = Arc::new(tls),
                    Err(error) => tracing::warn!(%error, "keeping the previous certificate for other nodes"),
                }
            }
        }
        loaded.tls.clone()
    }

    /// The name that the certificate of the node at `address` must have.
    fn server_name<'a>(&'a self, address: &'a str) -> &'a str {
        if !self.config.tls_server_name.is_empty() {
            return &self.config.tls_server_name;
        }
        let host = address.rsplit_once(':').map_or(address, |(host, _)| host);
        host.trim_start_matches('[').trim_end_matches(']')
    }
}

fn files(config: &MemberlistConfig) -> [(&'static str, &str); 3] {
    [
        ("memberlist.tls_cert_path", &config.tls_cert_path),
        ("memberlist.tls_key_path", &config.tls_key_path),
        ("memberlist.tls_ca_path", &config.tls_ca_path),
    ]
}

fn modified(config: &MemberlistConfig) -> [Option<SystemTime>; 3] {
    files(config).map(|(_, file)| std::fs::metadata(file).and_then(|metadata| metadata.modified()).ok())
}

fn tls_from_files(config: &MemberlistConfig) -> Result<Tls> {
    if let Some((key, _)) = files(config).iter().find(|(_, file)| file.is_empty()) {
        return Err(Error::invalid(format!(
            "{key} is missing: with memberlist.tls_enabled nodes need a certificate, its key and the CA that signs them"
        )));
    }
    let unusable = |key: &str, file: &str, error: &dyn Display| {
        Error::invalid(format!("memberlist.{key}: cannot use the file {file:?}: {error}"))
    };
    let certificates = read_certificates(&config.tls_cert_path)
        .map_err(|e| unusable("tls_cert_path", &config.tls_cert_path, &e))?;
    let read_key = || {
        PrivateKeyDer::from_pem_file(&config.tls_key_path)
            .map_err(|e| unusable("tls_key_path", &config.tls_key_path, &e))
    };
    let mut roots = RootCertStore::empty();
    let authority_error = |error: &dyn Display| unusable("tls_ca_path", &config.tls_ca_path, error);
    for certificate in read_certificates(&config.tls_ca_path).map_err(|e| authority_error(&e))? {
        roots.add(certificate).map_err(|e| authority_error(&e))?;
    }
    let roots = Arc::new(roots);
    let provider = Arc::new(provider::default_provider());
    let mismatch = |error: rustls::Error| unusable("tls_cert_path", &config.tls_cert_path, &error);
    let client_verifier =
        WebPkiClientVerifier::builder_with_provider(roots.clone(), provider.clone()).build();
    let server = versions(ServerConfig::builder_with_provider(provider.clone()))?
        .with_client_cert_verifier(client_verifier.map_err(|e| authority_error(&e))?)
        .with_single_cert(certificates.clone(), read_key()?)
        .map_err(mismatch)?;
    let server_verifier = WebPkiServerVerifier::builder_with_provider(roots, provider.clone()).build();
    let client = versions(ClientConfig::builder_with_provider(provider))?
        .with_webpki_verifier(server_verifier.map_err(|e| authority_error(&e))?)
        .with_client_auth_cert(certificates, read_key()?)
        .map_err(mismatch)?;
    Ok(Tls { server: Arc::new(server), client: Arc::new(client) })
}

fn versions<S: rustls::ConfigSide>(
    builder: rustls::ConfigBuilder<S, rustls::WantsVersions>,
) -> Result<rustls::ConfigBuilder<S, rustls::WantsVerifier>> {
    let builder = builder.with_protocol_versions(&[&rustls::version::TLS13]);
    builder.map_err(|e| Error::new(ErrorKind::Bug, "TLS 1.3 is missing").with_source(e))
}

fn read_certificates(file: &str) -> Result<Vec<CertificateDer<'static>>> {
    let certificates = CertificateDer::pem_file_iter(file).map_err(|e| Error::invalid(e.to_string()))?;
    let certificates = certificates
        .collect::<std::result::Result<Vec<_>, _>>()
        .map_err(|e| Error::invalid(e.to_string()))?;
    if certificates.is_empty() { Err(Error::invalid("it holds no certificate")) } else { Ok(certificates) }
}
