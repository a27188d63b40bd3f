//! Amazon S3 and compatible services.

mod region;

pub use region::REDIRECTED;

use super::checksums::ChecksumUploads;
use super::listing::TruncationConnector;
use super::proxy::ProxyConnector;
use super::{Backend, Conflicts, check_url, client_options, first_non_empty};
use base::{Error, Result};
use config::Config;
use config::storage::{Encryption, EncryptionConfig, S3Config};
use network::{AmazonProfile, ProfileCredentials, service_url, with_token_service};
use object_store::aws::{AmazonS3Builder, AmazonS3ConfigKey, Checksum};
use region::{RegionConnector, RegionalClient, region_of_host};
use std::sync::Arc;

/// Region of the first request when nothing names one.
const DEFAULT_REGION: &str = "us-east-1";

/// Opens the bucket in the section `s3`, if there is one.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] for wrong settings.
pub fn open(config: &Config) -> Result<Option<Backend>> {
    let config = &config.common.storage.s3;
    if config.bucketnames.is_empty() {
        return Ok(None);
    }
    if config.bucketnames.contains(',') {
        return Err(Error::invalid(format!(
            "common.storage.s3.bucketnames is {:?}; only one bucket is supported",
            config.bucketnames
        )));
    }
    let (builder, region) = with_identity(from_environment(config), config)?;
    let endpoint = Endpoint::new(&address(&region, config), config);
    let service = endpoint.url.clone().unwrap_or_else(|| format!("https://s3.{region}.amazonaws.com"));
    let settings = "endpoint (or AWS_ENDPOINT_URL), region or bucketnames in common.storage.s3";
    check_url(&format!("{service}/{}", config.bucketnames), settings)?;
    let (options, retry) = client_options(&config.http_config, endpoint.is_plain_http)?;
    let signed_for = region::Region::new(region.clone(), !config.region.is_empty());
    let mut builder = with_token_service(builder, &region)
        .with_client_options(options)
        .with_retry(retry)
        .with_http_connector(TruncationConnector(RegionConnector(ProxyConnector, signed_for.clone())))
        .with_bucket_name(&config.bucketnames)
        .with_virtual_hosted_style_request(endpoint.is_virtual_hosted)
        // Not all services support bulk deletion, and objects are deleted one at a time anyway.
        .with_disable_bulk_delete(true);
    if let Some(url) = &endpoint.url {
        builder = builder.with_endpoint(url);
    }
    let encryption =
        config.encryption().map_err(|error| Error::invalid(format!("common.storage.s3.{error}")))?;
    if let Some(encryption) = encryption {
        builder = with_encryption(builder, encryption)?;
    }
    let with_checksums = builder.clone().with_checksum_algorithm(Checksum::SHA256);
    let checksums =
        Some(Arc::new(ChecksumUploads::new(RegionalClient::new(with_checksums, signed_for.clone()))));
    let store = RegionalClient::new(builder, signed_for);
    store.current().map_err(|e| Error::invalid("wrong settings in common.storage.s3").with_source(e))?;
    let at = endpoint.url.map_or_else(String::new, |url| format!(" at {url}"));
    let backend = Backend::paginated(store, format!("s3 bucket {}{at}", config.bucketnames));
    // S3 reports an existing object with status 412, so status 409 means that the put should be retried.
    Ok(Some(Backend { conflicts: Conflicts::Repeat, checksums, ..backend }))
}

/// Host of the service, with or without scheme. Empty for `amazonaws.com`.
fn address(region: &str, config: &S3Config) -> String {
    // The builder reads these variables as well, but does not derive TLS and host name from them.
    let variable = |name: &str| std::env::var(name).unwrap_or_default();
    let [s3_url, aws_url, legacy_url] =
        ["AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL", "AWS_ENDPOINT"].map(variable);
    let named = first_non_empty([&config.endpoint, &s3_url, &aws_url, &legacy_url]);
    // China and some other regions have domains of their own.
    let regional = Some(service_url("s3", region)).filter(|url| !url.ends_with(".amazonaws.com/"));
    named.or(regional).unwrap_or_default()
}

/// Applies the access key and region from the configuration, or else from the profile in the AWS config files. If neither has credentials,
/// the builder looks for a web identity, or for the credentials of the container or the host.
fn with_identity(mut builder: AmazonS3Builder, config: &S3Config) -> Result<(AmazonS3Builder, String)> {
    if !config.access_key_id.is_empty() {
        builder = builder.with_access_key_id(&config.access_key_id);
    }
    if !config.secret_access_key.reveal().is_empty() {
        builder = builder.with_secret_access_key(config.secret_access_key.reveal());
    }
    if !config.session_token.reveal().is_empty() {
        builder = builder.with_token(config.session_token.reveal());
    }
    use AmazonS3ConfigKey::{AccessKeyId, Region, WebIdentityTokenFile};
    let known = [AccessKeyId, WebIdentityTokenFile].map(|key| builder.get_config_value(&key));
    let profile =
        if known.iter().flatten().any(|value| !value.is_empty()) { None } else { AmazonProfile::find()? };
    let region = first_non_empty([
        &config.region,
        region_of_host(&config.endpoint).unwrap_or_default(),
        &builder.get_config_value(&Region).unwrap_or_default(),
        profile.as_ref().map_or("", |profile| &profile.region),
        DEFAULT_REGION,
    ]);
    let region = region.unwrap_or_default();
    if profile.is_some_and(|profile| profile.has_credentials) {
        builder = builder.with_credentials(Arc::new(ProfileCredentials::new(&region)?));
    }
    Ok((builder, region))
}

/// Asks for `encryption` with each object that is created.
fn with_encryption(mut builder: AmazonS3Builder, encryption: Encryption<'_>) -> Result<AmazonS3Builder> {
    let (method, key_id) = match encryption {
        Encryption::StoreKeys => ("AES256", ""),
        Encryption::KmsKey(id) => ("aws:kms", id),
    };
    for (name, value) in [("aws_server_side_encryption", method), ("aws_sse_kms_key_id", key_id)] {
        if !value.is_empty() {
            let key = name.parse().map_err(|e| Error::bug("object_store lacks a key").with_source(e))?;
            builder = builder.with_config(key, value);
        }
    }
    Ok(builder)
}

/// Applies the `AWS_…` environment variables, except those that the configuration overrides: the endpoint, the encryption if it is
/// configured, and all credentials if a key is configured. A session token from the environment would belong to a different key.
fn from_environment(config: &S3Config) -> AmazonS3Builder {
    const ENDPOINTS: [&str; 3] = ["AWS_ENDPOINT", "AWS_ENDPOINT_URL", "AWS_ENDPOINT_URL_S3"];
    const CREDENTIALS: [&str; 3] = ["AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN"];
    const ENCRYPTION: [&str; 2] = ["AWS_SERVER_SIDE_ENCRYPTION", "AWS_SSE_"];
    let has_key = !config.access_key_id.is_empty();
    let has_encryption = config.sse_encryption || config.sse != EncryptionConfig::default();
    let mut builder = AmazonS3Builder::new();
    for (name, value) in std::env::vars_os() {
        let (Some(name), Some(value)) = (name.to_str(), value.to_str()) else { continue };
        let is_decided = ENDPOINTS.contains(&name)
            || has_key && CREDENTIALS.contains(&name)
            || has_encryption && ENCRYPTION.iter().any(|prefix| name.starts_with(prefix));
        if name.starts_with("AWS_")
            && !is_decided
            && let Ok(key) = name.to_ascii_lowercase().parse()
        {
            builder = builder.with_config(key, value);
        }
    }
    builder
}

/// URL of an S3 service and the way to address a bucket there.
#[derive(Debug, PartialEq)]
struct Endpoint {
    /// URL of the service. `None` for Amazon S3.
    url: Option<String>,
    /// Whether the bucket is part of the host name instead of the path.
    is_virtual_hosted: bool,
    /// Whether requests are sent without TLS.
    is_plain_http: bool,
}

impl Endpoint {
    /// The endpoint for `address`, a host with or without scheme, and the other settings in `config`.
    fn new(address: &str, config: &S3Config) -> Self {
        let address = address.trim_end_matches('/');
        let (is_plain_http, host) = match (address.strip_prefix("http://"), address.strip_prefix("https://"))
        {
            (Some(host), _) => (true, host),
            (_, Some(host)) => (false, host),
            _ => (config.insecure, address),
        };
        if host.is_empty() {
            // Amazon's wildcard certificate covers only one subdomain level, so a bucket name with dots must go in the path.
            let is_virtual_hosted = !config.s3forcepathstyle && !config.bucketnames.contains('.');
            return Self { url: None, is_virtual_hosted, is_plain_http: false };
        }
        let scheme = if is_plain_http { "http" } else { "https" };
        let bucket = &config.bucketnames;
        // With TLS, a bucket name with dots goes in the path too, for the same reason as above.
        let is_in_path =
            config.s3forcepathstyle || bucket.is_empty() || bucket.contains('.') && !is_plain_http;
        let is_virtual_hosted = !is_in_path && can_have_subdomain(host);
        let url = match is_virtual_hosted {
            true if host.starts_with(&format!("{bucket}.")) => format!("{scheme}://{host}"),
            true => format!("{scheme}://{bucket}.{host}"),
            false => format!("{scheme}://{host}"),
        };
        Self { url: Some(url), is_virtual_hosted, is_plain_http }
    }
}

/// Whether a bucket can be a subdomain of `host`. It cannot when the host is an IP address or a name without a
/// dot.
fn can_have_subdomain(host: &str) -> bool {
    let name = host.rsplit_once(':').map_or(host, |(name, _)| name);
    let is_address = name.trim_matches(['[', ']']).parse::<std::net::IpAddr>().is_ok();
    !is_address && name.contains('.')
}

#[cfg(test)]
mod tests;
