use super::*;
use crate::testing::certificate;
use rustls::pki_types::pem::PemObject as _;
use std::time::Duration;

/// Errors of a verifier with `tls`, for the certificate in the file `shown`, after so many years.
fn verify(tls: &TlsClientConfig, shown: &str, name: &str, years: u64) -> String {
    let verifier = ServerVerifier::new(tls, Arc::new(rustls::crypto::aws_lc_rs::default_provider())).unwrap();
    let shown = CertificateDer::from_pem_file(certificate(shown)).unwrap();
    let now = Duration::from_secs(UnixTime::now().as_secs() + years * 365 * 24 * 3600);
    let name = ServerName::try_from(name).unwrap();
    let outcome = verifier.verify_server_cert(&shown, &[], &name, &[], UnixTime::since_unix_epoch(now));
    outcome.map_or_else(|error| format!("{error:?}"), |_| String::new())
}

#[test]
fn a_certificate_that_signs_itself_is_trusted_where_it_is_named() {
    let named =
        TlsClientConfig { ca_file: certificate("self-signed.pem").into(), ..TlsClientConfig::default() };
    assert_eq!(verify(&named, "self-signed.pem", "127.0.0.1", 0), "");
    assert_eq!(verify(&named, "self-signed.pem", "shop.example", 0), "");
    assert!(verify(&named, "self-signed.pem", "other.example", 0).contains("NotValidForName"));
    assert!(verify(&named, "self-signed.pem", "shop.example", 200).contains("Expired"));
    assert!(verify(&named, "server.pem", "127.0.0.1", 0).contains("UnknownIssuer"));
    let other =
        TlsClientConfig { ca_file: certificate("authority.pem").into(), ..TlsClientConfig::default() };
    assert_eq!(verify(&other, "server.pem", "127.0.0.1", 0), "");
    assert!(!verify(&other, "self-signed.pem", "127.0.0.1", 0).is_empty());
    assert!(!verify(&TlsClientConfig::default(), "self-signed.pem", "127.0.0.1", 0).is_empty());
    let renamed = TlsClientConfig { server_name: "shop.example".to_owned(), ..named };
    assert_eq!(verify(&renamed, "self-signed.pem", "192.0.2.1", 0), "");
}

#[test]
fn mistakes_are_named() {
    let error = |change: fn(&mut TlsClientConfig)| {
        let mut tls = TlsClientConfig::default();
        change(&mut tls);
        client_config(&tls).unwrap_err().to_string()
    };
    for (text, words) in [
        (
            error(|tls| tls.ca_file = "/nonexistent".to_owned().into()),
            "tls_config.ca_file: cannot use the file \"/nonexistent\"",
        ),
        (error(|tls| tls.ca = "x".to_owned()), "tls_config.ca: there is no certificate"),
        (error(|tls| tls.cert_file = certificate("server.pem").into()), "tls_config.key_file is missing"),
        (error(|tls| tls.key_file = certificate("server.key").into()), "tls_config.cert_file is missing"),
        (error(|tls| (tls.ca, tls.ca_file) = ("a".to_owned(), "b".to_owned().into())), "exclude each other"),
        (error(|tls| tls.min_version = "TLS9".to_owned()), "tls_config.min_version is \"TLS9\""),
        (error(|tls| tls.max_version = "TLS11".to_owned()), "tls_config.max_version is \"TLS11\""),
        (
            error(|tls| (tls.min_version, tls.max_version) = ("TLS13".to_owned(), "TLS12".to_owned())),
            "is higher than",
        ),
        (error(|tls| tls.server_name = "a b".to_owned()), "tls_config.server_name \"a b\""),
    ] {
        assert!(text.contains(words), "{text}");
    }
    let other_key = TlsClientConfig {
        cert_file: certificate("server.pem").into(),
        key_file: certificate("client.key").into(),
        ..TlsClientConfig::default()
    };
    assert!(client_config(&other_key).is_err());
}

/// Connects to a server that shows the certificate `shown` and signs with the key `key`.
async fn handshake(tls: &TlsClientConfig, shown: &str, key: &str) -> std::io::Result<()> {
    let provider = Arc::new(rustls::crypto::aws_lc_rs::default_provider());
    let key = rustls::pki_types::PrivateKeyDer::from_pem_file(certificate(key)).unwrap();
    let chain = vec![CertificateDer::from_pem_file(certificate(shown)).unwrap()];
    let identity = CertifiedKey::new(chain, provider.key_provider.load_private_key(key).unwrap());
    let server =
        rustls::ServerConfig::builder_with_provider(provider).with_safe_default_protocol_versions().unwrap();
    let server = server.with_no_client_auth().with_cert_resolver(Arc::new(SingleCertAndKey::from(identity)));
    let (near, far) = tokio::io::duplex(1 << 16);
    let client = tokio_rustls::TlsConnector::from(Arc::new(client_config(tls).unwrap()));
    let connecting = client.connect(ServerName::try_from("127.0.0.1").unwrap(), near);
    let (connected, _) =
        tokio::join!(connecting, tokio_rustls::TlsAcceptor::from(Arc::new(server)).accept(far));
    connected.map(drop).map_err(crate::explain_tls)
}

#[tokio::test]
async fn old_certificates_pass_only_without_verification() {
    for version in ["TLS12", "TLS13"] {
        let strict = TlsClientConfig { max_version: version.to_owned(), ..TlsClientConfig::default() };
        let lax = TlsClientConfig { insecure_skip_verify: true, ..strict.clone() };
        for (shown, advice) in [("version-1.pem", "X.509 version 1"), ("rsa-1024.pem", "Signature")] {
            handshake(&lax, shown, "client.key").await.unwrap();
            let named = TlsClientConfig { ca_file: certificate(shown).into(), ..strict.clone() };
            let error = handshake(&named, shown, "client.key").await.unwrap_err().to_string();
            assert!(error.contains(advice), "{error}");
        }
        for shown in ["version-1.pem", "client.pem"] {
            assert!(
                handshake(&lax, shown, "server.key").await.is_err(),
                "the server lacks the key of {shown}"
            );
        }
    }
}

#[tokio::test]
async fn a_fingerprint_trusts_only_the_holder_of_that_certificate() {
    let of = |file| fingerprint(&CertificateDer::from_pem_file(certificate(file)).unwrap());
    let pinned = TlsClientConfig::trusting(&of("self-signed.pem"));
    handshake(&pinned, "self-signed.pem", "self-signed.key").await.unwrap();
    assert!(handshake(&pinned, "self-signed.pem", "server.key").await.is_err());
    assert!(handshake(&pinned, "server.pem", "server.key").await.is_err());
    assert_eq!(verify(&pinned, "self-signed.pem", "other.example", 200), "");
    let error = check_client_config(&TlsClientConfig::trusting("sha256:12ab")).unwrap_err().to_string();
    assert!(error.contains("64 hexadecimal digits"), "{error}");
}

#[test]
fn a_client_certificate_may_have_version_1() {
    let with_key = |key: &str| {
        let cert_file = certificate("version-1.pem").into();
        let key_file = certificate(key).into();
        check_client_config(&TlsClientConfig { cert_file, key_file, ..TlsClientConfig::default() })
    };
    with_key("client.key").unwrap();
    assert!(with_key("server.key").unwrap_err().to_string().contains("does not belong to the key"));
}
