//! TLS settings for connections to other servers.
//!
//! `ServerVerifier` accepts a server's certificate if it has the pinned fingerprint, if
//! `insecure_skip_verify` is set, or if it chains to a CA of the system or of the settings. It also accepts a
//! CA certificate as the server's own, if the settings list that exact certificate and its name matches.

use crate::der;
use crate::pem::Pem;
use aws_lc_rs::digest::{SHA256, SHA256_OUTPUT_LEN, digest};
use base::{Error, Result, hex};
use config::client::{FINGERPRINT_PREFIX, TlsClientConfig};
use parking_lot::Mutex;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::verify_server_name;
use rustls::crypto::{CryptoProvider, WebPkiSupportedAlgorithms};
use rustls::pki_types::{CertificateDer, ServerName, SubjectPublicKeyInfoDer, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use rustls::{
    CertificateError, ClientConfig, DigitallySignedStruct, OtherError, SignatureScheme,
    SupportedProtocolVersion,
};
use rustls_platform_verifier::Verifier;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// The section name that error messages use.
const SECTION: &str = "tls_config";

/// How long new clients reuse the loaded system CAs. Loading them takes milliseconds and a few hundred kilobytes.
const SYSTEM_CAS_AGE_MAX: Duration = Duration::from_secs(30);

/// RSA key sizes that Go accepts, but whose signatures the cryptography library cannot verify.
const LEGACY_RSA_BITS: std::ops::Range<usize> = 1024..2048;

type Outcome<T> = std::result::Result<T, rustls::Error>;

/// Settings of rustls for `tls`.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] for files and keys that cannot be used.
pub fn client_config(tls: &TlsClientConfig) -> Result<ClientConfig> {
    let failed = |error: rustls::Error| Error::invalid("cannot prepare TLS").with_source(error);
    let [_, cert, key] = pems(tls);
    let provider = Arc::new(rustls::crypto::aws_lc_rs::default_provider());
    let verifier = ServerVerifier::new(tls, provider.clone())?;
    let builder = ClientConfig::builder_with_provider(provider.clone())
        .with_protocol_versions(&versions(SECTION, &tls.min_version, &tls.max_version)?)
        .map_err(failed)?
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(verifier));
    match (cert.is_set(), key.is_set()) {
        (false, false) => Ok(builder.with_no_client_auth()),
        (false, true) => Err(cert.missing()),
        (true, _) => Ok(builder.with_client_cert_resolver(certified_key(cert, key, &provider)?)),
    }
}

/// Loads the certificate and key that this side presents. The certificate may be X.509 version 1, which rustls cannot parse; validating it
/// is left to the peer.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] if either part is unusable, or if they do not belong together.
pub fn certified_key(
    cert: Pem<'_>,
    key: Pem<'_>,
    provider: &CryptoProvider,
) -> Result<Arc<SingleCertAndKey>> {
    let chain = cert.certificates()?;
    let signer = provider.key_provider.load_private_key(key.private_key()?).map_err(|error| {
        key.invalid("the key is not supported; use ECDSA, Ed25519, or RSA with at least 2048 bits")
            .with_source(error)
    })?;
    let certified = chain.first().and_then(|own| der::public_key(own));
    let certified = certified.ok_or_else(|| cert.invalid("there is a broken certificate"))?;
    if signer.public_key().is_some_and(|public| public[..] != *certified) {
        return Err(cert.invalid("it does not belong to the key"));
    }
    Ok(Arc::new(CertifiedKey::new(chain, signer).into()))
}

/// Checks `tls` without reading the CAs of the system.
///
/// # Errors
/// The errors of [`client_config`].
pub fn check_client_config(tls: &TlsClientConfig) -> Result<()> {
    if *tls == TlsClientConfig::default() {
        return Ok(());
    }
    let [ca, ..] = pems(tls);
    for certificate in authorities(ca)?.0.into_iter().filter(|_| !tls.insecure_skip_verify) {
        let added = rustls::RootCertStore::empty().add(certificate);
        added.map_err(|error| ca.invalid("there is an unusable certificate").with_source(error))?;
    }
    client_config(&TlsClientConfig { insecure_skip_verify: true, ..tls.clone() }).map(drop)
}

/// The fingerprint by which a client can trust the certificate `der`.
pub fn fingerprint(der: &[u8]) -> String {
    format!("{FINGERPRINT_PREFIX}{}", hex::encode(digest(&SHA256, der).as_ref()))
}

/// Returns the certificates in `ca`, or the pinned digest if `ca` is a fingerprint. Colons may separate the digits, as in OpenSSL's output.
fn authorities(ca: Pem<'_>) -> Result<(Vec<CertificateDer<'static>>, Option<Vec<u8>>)> {
    let Some(digits) = ca.text.strip_prefix(FINGERPRINT_PREFIX) else {
        return Ok((ca.certificates()?, None));
    };
    let pinned = hex::decode(digits.trim().replace(':', "").to_ascii_lowercase().as_bytes());
    let pinned = pinned.filter(|bytes| bytes.len() == SHA256_OUTPUT_LEN).ok_or_else(|| {
        Error::invalid(format!("{SECTION}.ca: the fingerprint {:?} must have 64 hexadecimal digits", ca.text))
    })?;
    Ok((Pem { text: "", ..ca }.certificates()?, Some(pinned)))
}

/// A verifier that trusts the CAs of the system and those in `named`.
fn verifier(named: &[CertificateDer<'static>], provider: Arc<CryptoProvider>) -> Outcome<Arc<Verifier>> {
    static OF_SYSTEM: Mutex<Option<(Instant, Arc<Verifier>)>> = Mutex::new(None);
    let create = || Verifier::new_with_extra_roots(named.to_vec(), provider).map(Arc::new);
    if !named.is_empty() {
        return create();
    }
    let mut shared = OF_SYSTEM.lock();
    if let Some((_, verifier)) = shared.as_ref().filter(|(read, _)| read.elapsed() < SYSTEM_CAS_AGE_MAX) {
        return Ok(verifier.clone());
    }
    Ok(shared.insert((Instant::now(), create()?)).1.clone())
}

/// Files that `tls` names.
pub fn files(tls: &TlsClientConfig) -> [&String; 3] {
    [&*tls.ca_file, &*tls.cert_file, &*tls.key_file]
}

fn pems(tls: &TlsClientConfig) -> [Pem<'_>; 3] {
    [
        ("ca", tls.ca.as_str(), &tls.ca_file),
        ("cert", tls.cert.as_str(), &tls.cert_file),
        ("key", tls.key.reveal(), &tls.key_file),
    ]
    .map(|(key, text, file)| Pem { section: SECTION, key, text, file })
}

/// The TLS versions from `lowest` to `highest`, each of which may be empty. `section` names the settings in error messages.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] for a version that does not exist or is not supported.
pub fn versions(
    section: &str,
    lowest: &str,
    highest: &str,
) -> Result<Vec<&'static SupportedProtocolVersion>> {
    const KNOWN: [(&str, &SupportedProtocolVersion); 2] =
        [("TLS12", &rustls::version::TLS12), ("TLS13", &rustls::version::TLS13)];
    let position = |key: &str, name: &str| {
        KNOWN
            .iter()
            .position(|(known, _)| *known == name)
            .ok_or_else(|| Error::invalid(format!("{section}.{key} is {name:?}; use TLS12 or TLS13")))
    };
    let first = match lowest {
        // TLS 1.0 and 1.1 are not supported, so either of them as the minimum allows all supported versions.
        "" | "TLS10" | "TLS11" => 0,
        lowest => position("min_version", lowest)?,
    };
    let last = if highest.is_empty() { KNOWN.len() - 1 } else { position("max_version", highest)? };
    if first > last {
        return Err(Error::invalid(format!(
            "{section}.min_version {lowest:?} is higher than max_version {highest:?}; no version lies between them"
        )));
    }
    Ok(KNOWN[first..=last].iter().map(|(_, version)| *version).collect())
}

/// Whether `error` only says that `certificate` is a CA certificate, and the settings list this exact certificate.
///
/// `openssl req -x509` creates such certificates, and many servers use them. OpenSSL and Go accept them if they are trusted
/// explicitly. The validity period is checked before this error is raised.
pub fn is_named_itself(
    error: &rustls::Error,
    certificate: &CertificateDer<'_>,
    named: &[CertificateDer<'_>],
) -> bool {
    let rustls::Error::InvalidCertificate(CertificateError::Other(OtherError(cause))) = error else {
        return false;
    };
    cause.downcast_ref::<webpki::Error>() == Some(&webpki::Error::CaUsedAsEndEntity)
        && named.iter().any(|named| named == certificate)
}

/// Servers that are trusted.
#[derive(Debug)]
enum Trust {
    Anything,
    /// Servers whose certificates come from a CA of the system or of the settings.
    Authorities(Arc<Verifier>),
    Nothing,
}

/// Verifies certificates of servers.
#[derive(Debug)]
struct ServerVerifier {
    trust: Trust,
    /// Certificates in the settings.
    named: Vec<CertificateDer<'static>>,
    /// SHA-256 of a certificate that is trusted whatever its names and dates are, like the host key of SSH.
    pinned: Option<Vec<u8>>,
    /// The name that the certificate must match instead of the host in the URL.
    name: Option<ServerName<'static>>,
    algorithms: WebPkiSupportedAlgorithms,
}

impl ServerVerifier {
    fn new(tls: &TlsClientConfig, provider: Arc<CryptoProvider>) -> Result<Self> {
        let [ca, ..] = pems(tls);
        let (named, pinned) = authorities(ca)?;
        let trust = if tls.insecure_skip_verify {
            Trust::Anything
        } else {
            match verifier(&named, provider.clone()) {
                Ok(verifier) => Trust::Authorities(verifier),
                // A system may have no CAs. That is not an error here, because connections without TLS must still work.
                Err(_) if named.is_empty() => Trust::Nothing,
                Err(error) => return Err(ca.invalid("there is an unusable certificate").with_source(error)),
            }
        };
        let name = match tls.server_name.as_str() {
            "" => None,
            name => Some(ServerName::try_from(name.to_owned()).map_err(|error| {
                Error::invalid(format!("{SECTION}.server_name {name:?} is not valid")).with_source(error)
            })?),
        };
        Ok(Self { trust, named, pinned, name, algorithms: provider.signature_verification_algorithms })
    }

    /// Accepts a handshake with a certificate that rustls cannot use, but only with `insecure_skip_verify`.
    fn verify_legacy_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Option<HandshakeSignatureValid> {
        if !matches!(self.trust, Trust::Anything) {
            return None;
        }
        let key = der::public_key(certificate)?;
        // Skipping the signature check loses nothing here: without verification, an impostor could present its own certificate anyway.
        if der::rsa_bits(key).is_some_and(|bits| LEGACY_RSA_BITS.contains(&bits)) {
            return Some(HandshakeSignatureValid::assertion());
        }
        let key = SubjectPublicKeyInfoDer::from(key);
        let key = webpki::RawPublicKeyEntity::try_from(&key).ok()?;
        let (_, algorithms) =
            self.algorithms.mapping.iter().find(|(scheme, _)| *scheme == signature.scheme)?;
        let is_valid = algorithms
            .iter()
            .any(|algorithm| key.verify_signature(*algorithm, message, signature.signature()).is_ok());
        is_valid.then(HandshakeSignatureValid::assertion)
    }
}

impl ServerCertVerifier for ServerVerifier {
    fn verify_server_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        server_name: &ServerName<'_>,
        ocsp_response: &[u8],
        now: UnixTime,
    ) -> Outcome<ServerCertVerified> {
        if self.pinned.as_deref().is_some_and(|pinned| pinned == digest(&SHA256, end_entity).as_ref()) {
            return Ok(ServerCertVerified::assertion());
        }
        let verifier = match &self.trust {
            Trust::Anything => return Ok(ServerCertVerified::assertion()),
            Trust::Nothing => return Err(CertificateError::UnknownIssuer.into()),
            Trust::Authorities(verifier) => verifier,
        };
        let name = self.name.as_ref().unwrap_or(server_name);
        match verifier.verify_server_cert(end_entity, intermediates, name, ocsp_response, now) {
            Err(error) if is_named_itself(&error, end_entity, &self.named) => {
                verify_server_name(&ParsedCertificate::try_from(end_entity)?, name)?;
                Ok(ServerCertVerified::assertion())
            }
            outcome => outcome,
        }
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Outcome<HandshakeSignatureValid> {
        rustls::crypto::verify_tls12_signature(message, certificate, signature, &self.algorithms)
            .or_else(|error| self.verify_legacy_signature(message, certificate, signature).ok_or(error))
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Outcome<HandshakeSignatureValid> {
        rustls::crypto::verify_tls13_signature(message, certificate, signature, &self.algorithms)
            .or_else(|error| self.verify_legacy_signature(message, certificate, signature).ok_or(error))
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}

#[cfg(test)]
mod tests;
