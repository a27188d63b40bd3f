//! The certificate of this server: creates a self-signed one, and reads what clients must know about it.

use crate::pem::Pem;
use crate::tls::fingerprint;
use base::{Error, Result};
use config::tls::TlsConfig;
use jiff::{Timestamp, ToSpan as _, civil::Date, tz::TimeZone};
use rcgen::{CertificateParams, DistinguishedName, DnType, ExtendedKeyUsagePurpose, KeyPair};
use rustls::client::verify_server_name;
use rustls::pki_types::{CertificateDer, ServerName};
use rustls::server::ParsedCertificate;
use x509_parser::extensions::GeneralName;

const SECTION: &str = "server.http_tls_config";

/// The lifetime is long, because nothing renews a self-signed certificate, and every client would have to be given the new one.
const LIFETIME_YEARS: i64 = 10;

/// A new certificate with its private key, both in PEM.
pub struct CertificateWithKey {
    pub certificate: String,
    pub key: String,
}

/// Creates a self-signed certificate for the host names and addresses in `hosts`. It is not a CA certificate, so trusting it trusts only
/// this server.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] for a name that no certificate can have.
pub fn self_signed(hosts: &[String], now_ns: i64) -> Result<CertificateWithKey> {
    let failed = |error| Error::invalid("cannot create a certificate").with_source(error);
    let now = Timestamp::from_nanosecond(now_ns.into()).unwrap_or_default();
    let today = TimeZone::UTC.to_datetime(now).date();
    let midnight = |date: Date| {
        rcgen::date_time_ymd(date.year().into(), date.month().unsigned_abs(), date.day().unsigned_abs())
    };
    let mut params = CertificateParams::new(hosts).map_err(failed)?;
    // The clocks of clients may be behind.
    params.not_before = midnight(today.saturating_sub(1.day()));
    params.not_after = midnight(today.saturating_add(LIFETIME_YEARS.years()));
    params.distinguished_name = DistinguishedName::new();
    params.distinguished_name.push(DnType::CommonName, "Trefoil");
    params.extended_key_usages.push(ExtendedKeyUsagePurpose::ServerAuth);
    let key = KeyPair::generate().map_err(failed)?;
    let certificate = params.self_signed(&key).map_err(failed)?.pem();
    Ok(CertificateWithKey { certificate, key: key.serialize_pem() })
}

/// Whether `host` is a DNS name or an IP address.
pub fn is_host(host: &str) -> bool {
    ServerName::try_from(host).is_ok()
}

/// The certificate that a server presents.
pub struct ServerCertificate(CertificateDer<'static>);

impl ServerCertificate {
    /// Reads the certificate that `tls` names, but not its key.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] if there is none.
    pub fn read(tls: &TlsConfig) -> Result<Self> {
        let pem = Pem { section: SECTION, key: "cert", text: &tls.cert, file: &tls.cert_file };
        pem.certificates()?.into_iter().next().map(Self).ok_or_else(|| pem.missing())
    }

    /// The fingerprint, if the certificate is self-signed. Other certificates should be trusted through their CA, which survives a renewal.
    pub fn fingerprint_if_self_signed(&self) -> Option<String> {
        let (_, parsed) = x509_parser::parse_x509_certificate(&self.0).ok()?;
        (parsed.issuer() == parsed.subject()).then(|| fingerprint(&self.0))
    }

    /// Its DNS names, which may have wildcards.
    pub fn names(&self) -> Vec<String> {
        let Ok((_, parsed)) = x509_parser::parse_x509_certificate(&self.0) else { return Vec::new() };
        let extension = parsed.subject_alternative_name().ok().flatten();
        let names = extension.iter().flat_map(|extension| &extension.value.general_names);
        names
            .filter_map(
                |name| if let GeneralName::DNSName(name) = name { Some((*name).to_owned()) } else { None },
            )
            .collect()
    }

    /// Whether the certificate is valid for `host`.
    pub fn is_for(&self, host: &str) -> bool {
        let parsed = ParsedCertificate::try_from(&self.0);
        let name = ServerName::try_from(host);
        parsed.is_ok_and(|parsed| name.is_ok_and(|name| verify_server_name(&parsed, &name).is_ok()))
    }
}
