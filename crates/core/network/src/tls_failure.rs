//! Explanations for failed handshakes, above all with peers whose TLS or certificates are older than rustls allows.

use rustls::AlertDescription::{CertificateUnknown, HandshakeFailure, InsufficientSecurity, ProtocolVersion};
use rustls::Error::{AlertReceived, InvalidCertificate, PeerIncompatible};
use rustls::{CertificateError, OtherError};
use std::error::Error;
use std::io;

const SUPPORTED: &str = "Trefoil supports TLS 1.3, and TLS 1.2 with ECDHE and AES-GCM or ChaCha20, but no CBC ciphers and no RSA or \
                         DHE key exchange";

/// Whether a server has asked for a client certificate. In TLS 1.2, a missing certificate and a missing cipher cause the same alert.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CertificateRequest {
    Received,
    NotReceived,
    Unknown,
}

/// Iterates over the error and its causes. An I/O error needs `get_ref`, because its `source` skips the error
/// that it wraps.
fn causes<'a>(error: &'a (dyn Error + 'static)) -> impl Iterator<Item = &'a (dyn Error + 'static)> {
    std::iter::successors(Some(error), |&error| match error.downcast_ref::<io::Error>() {
        Some(error) => error.get_ref().map(|inner| inner as &(dyn Error + 'static)),
        None => error.source(),
    })
}

/// Whether `error` says that the peer has closed the connection without ending TLS first.
pub fn lacks_close_notify(error: &(dyn Error + 'static)) -> bool {
    let mut errors = causes(error).filter_map(|cause| cause.downcast_ref::<io::Error>());
    errors.any(|error| error.kind() == io::ErrorKind::UnexpectedEof)
}

/// Returns an explanation of `error` for the user, if a restriction of rustls may have caused it.
pub fn tls_advice(error: &(dyn Error + 'static), request: CertificateRequest) -> Option<String> {
    let no_cipher = "the server accepts none of the offered cipher suites for this server name";
    Some(match causes(error).find_map(|cause| cause.downcast_ref::<rustls::Error>())? {
        AlertReceived(HandshakeFailure | InsufficientSecurity) => match request {
            CertificateRequest::Received => "the server requires a client certificate that it trusts".to_owned(),
            CertificateRequest::NotReceived => format!("{no_cipher}; {SUPPORTED}"),
            CertificateRequest::Unknown => format!("{no_cipher}, or requires a client certificate; {SUPPORTED}"),
        },
        AlertReceived(CertificateUnknown) => {
            "the server has rejected the client certificate, perhaps because it has X.509 version 1; see the server's log".to_owned()
        }
        AlertReceived(ProtocolVersion) | PeerIncompatible(rustls::PeerIncompatible::ServerDoesNotSupportTls12Or13) => {
            "the server accepts none of the offered TLS versions; Trefoil does not support TLS 1.0 and 1.1".to_owned()
        }
        InvalidCertificate(CertificateError::BadSignature) => {
            "a signature is wrong, or is made with an RSA key of less than 2048 bits, which Trefoil cannot verify".to_owned()
        }
        InvalidCertificate(CertificateError::Other(OtherError(cause))) => match cause.downcast_ref::<webpki::Error>()? {
            webpki::Error::UnsupportedCertVersion => "an X.509 version 1 certificate cannot be verified; issue a new one with a subjectAltName".to_owned(),
            webpki::Error::CaUsedAsEndEntity => "the server's certificate has CA:true; add this very certificate to ca_file, or issue one with CA:false".to_owned(),
            _ => return None,
        },
        _ => return None,
    })
}

/// Returns the cause and the remedy if `error`, of a port's handshake, says that the client's certificate was rejected.
pub fn rejected_client_advice(error: &io::Error) -> Option<&'static str> {
    let InvalidCertificate(reason) = error.get_ref()?.downcast_ref::<rustls::Error>()? else { return None };
    let detail = match reason {
        CertificateError::Other(OtherError(cause)) => cause.downcast_ref::<webpki::Error>(),
        _ => None,
    };
    Some(match (reason, detail) {
        (_, Some(webpki::Error::UnsupportedCertVersion)) => {
            "it has X.509 version 1, and only version 3 can be verified; sign it again with an extension, for example by \
             `openssl x509 -req -extfile FILE` with the line extendedKeyUsage=clientAuth in FILE"
        }
        (_, Some(webpki::Error::CaUsedAsEndEntity)) => {
            "it has CA:true; add this very certificate to client_ca_file, or issue one with CA:false"
        }
        (CertificateError::UnknownIssuer, _) => "no CA in client_ca_file has signed it; add its CA there",
        _ => {
            "give the client a currently valid certificate for client authentication from a CA in client_ca_file"
        }
    })
}

/// Adds [`tls_advice`] to the error of a handshake.
pub fn explain_tls(error: io::Error) -> io::Error {
    match tls_advice(&error, CertificateRequest::Unknown) {
        Some(advice) => io::Error::new(error.kind(), format!("{error}; {advice}")),
        None => error,
    }
}
