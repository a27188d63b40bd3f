//! AWS credentials and Signature Version 4.
//!
//! `AmazonIdentity::source` takes the first credentials that it finds: the keys in the settings, then a
//! profile in the AWS CLI's files, then the chain of `search`. If the settings or the profile name a role,
//! `AmazonIdentity::credential` exchanges these credentials for the role's at STS, and caches the result.

mod metadata;
mod profile;
mod provider;
mod role;

use crate::connector::Connector;
use crate::expiring::{Expiring, TIMEOUT, client};
use crate::firewall::Firewall;
use crate::variable;
use aws_lc_rs::digest::{SHA256, digest};
use base::{Error, Result};
use config::client::ClientOptions;
use config::cloud::AmazonIdentityConfig;
use futures_util::future::BoxFuture;
use http::header::{CONTENT_TYPE, HeaderValue};
use object_store::aws::{AmazonS3Builder, AwsAuthorizer, AwsCredential, AwsCredentialProvider};
use object_store::client::HttpRequestBody;
use object_store::{BackoffConfig, RetryConfig};
use profile::Profile;
pub use provider::{AmazonProfile, ProfileCredentials, with_token_service};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::OnceCell;

/// Timeout for finding credentials, including retries.
const SEARCH_TIMEOUT: Duration = Duration::from_secs(10);

/// Signs requests to one service.
pub struct AmazonIdentity {
    config: AmazonIdentityConfig,
    /// Name of the service in signatures, such as `ec2`.
    service: &'static str,
    region: OnceCell<String>,
    /// Credentials of the environment or the host.
    found: OnceCell<AwsCredentialProvider>,
    /// Credentials of the role in the settings or the profile.
    role: Expiring<Arc<AwsCredential>>,
    /// The firewall that STS `AssumeRole` requests must pass.
    firewall: Firewall,
}

impl AmazonIdentity {
    /// The identity in `config`, for requests to `service`. Sends no request.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] for settings that do not belong together.
    pub fn new(config: &AmazonIdentityConfig, service: &'static str) -> Result<Self> {
        if config.access_key.is_empty() != config.secret_key.reveal().is_empty() {
            return Err(Error::invalid("access_key and secret_key must be set together"));
        }
        if config.role_arn.is_empty() && !config.external_id.is_empty() {
            return Err(Error::invalid(
                "external_id has no effect without role_arn; set it, or remove external_id",
            ));
        }
        Ok(Self {
            config: config.clone(),
            service,
            region: OnceCell::new(),
            found: OnceCell::new(),
            role: Expiring::default(),
            firewall: Firewall::default(),
        })
    }

    /// Returns the same identity, with its `AssumeRole` requests subject to `firewall`.
    #[must_use]
    pub fn behind(self, firewall: &Firewall) -> Self {
        Self { firewall: firewall.clone(), ..self }
    }

    /// Whether an identity with `config` looks for anything in the environment, the files or the metadata service of this host.
    pub fn needs_host(config: &AmazonIdentityConfig) -> bool {
        config.access_key.is_empty() || config.region.is_empty() || !config.profile.is_empty()
    }

    /// The region in the settings, the environment or the profile, otherwise that of this host.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`] when none names one.
    pub fn region(&self) -> BoxFuture<'_, Result<&str>> {
        Box::pin(async move {
            let find = || async {
                let known =
                    [self.config.region.clone(), variable("AWS_REGION"), variable("AWS_DEFAULT_REGION")];
                if let Some(region) = known.into_iter().find(|region| !region.is_empty()) {
                    return Ok(region);
                }
                match Profile::read(&self.config.profile)? {
                    Some(profile) if !profile.region.is_empty() => Ok(profile.region),
                    _ => metadata::region(&client()?).await,
                }
            };
            self.region.get_or_try_init(find).await.map(String::as_str)
        })
    }

    /// Adds the headers of a signature.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`] when no credentials are found.
    pub fn sign<'a>(&'a self, request: &'a mut reqwest::Request) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let region = self.region().await?;
            sign(request, &*self.credential(region).await?, self.service, region)
        })
    }

    async fn credential(&self, region: &str) -> Result<Arc<AwsCredential>> {
        let config = &self.config;
        // Keys in the settings take precedence over any profile. Keys in the environment take precedence
        // unless the settings name a profile.
        let profile = match config.access_key.is_empty() {
            true if !config.profile.is_empty() || variable("AWS_ACCESS_KEY_ID").is_empty() => {
                Profile::read(&config.profile)?
            }
            _ => None,
        };
        let role = match (&profile, config.role_arn.is_empty()) {
            (_, false) => Some((config.role_arn.clone(), config.external_id.clone())),
            (Some(profile), true) => profile.role(),
            (None, true) => None,
        };
        let source = self.source(profile, region);
        let Some((role_arn, external_id)) = role else { return source.await };
        let assume = async {
            let role = role::Role { role_arn, external_id, region, has_fips: config.use_fips_sts_endpoint };
            let options = ClientOptions { proxy_from_environment: true, ..ClientOptions::default() };
            let connector = Connector::behind(&self.firewall, &options, Some(TIMEOUT))?;
            role.assume(&connector, &*source.await?).await
        };
        self.role.get(assume).await
    }

    /// Returns the credentials to use before a role is assumed. They come from the settings or the profile, or else from the
    /// environment or the host.
    async fn source(&self, profile: Option<Profile>, region: &str) -> Result<Arc<AwsCredential>> {
        let config = &self.config;
        if !config.access_key.is_empty() {
            return Ok(Arc::new(AwsCredential {
                key_id: config.access_key.clone(),
                secret_key: config.secret_key.reveal().to_owned(),
                token: None,
            }));
        }
        if let Some(credential) = profile.as_ref().map(Profile::credential).transpose()?.flatten() {
            return Ok(Arc::new(credential));
        }
        let found = self.found.get_or_try_init(|| async { search(region) }).await?;
        let credential = found.get_credential().await;
        credential
            .map_err(|error| Error::unavailable("cannot find credentials for Amazon").with_source(error))
    }
}

/// The credential chain of the S3 client: environment, web identity, container and instance metadata.
fn search(region: &str) -> Result<AwsCredentialProvider> {
    let retry =
        RetryConfig { backoff: BackoffConfig::default(), max_retries: 2, retry_timeout: SEARCH_TIMEOUT };
    let builder = AmazonS3Builder::from_env().with_bucket_name("none").with_region(region).with_retry(retry);
    let store = with_token_service(builder, region).build();
    let store =
        store.map_err(|error| Error::invalid("the variables AWS_… cannot be used").with_source(error))?;
    Ok(store.credentials().clone())
}

fn sign(
    request: &mut reqwest::Request,
    credential: &AwsCredential,
    service: &str,
    region: &str,
) -> Result<()> {
    let failed = |error: Box<dyn std::error::Error + Send + Sync>| {
        Error::invalid("a request cannot be signed for Amazon").with_source(error)
    };
    // The authorizer panics on texts that are not valid header values.
    let texts = [credential.key_id.as_str(), region, credential.token.as_deref().unwrap_or_default()];
    for text in texts {
        HeaderValue::from_str(text).map_err(|error| failed(error.into()))?;
    }
    let digest = digest(&SHA256, request.body().and_then(reqwest::Body::as_bytes).unwrap_or_default());
    let mut signed = http::Request::builder().method(request.method()).uri(request.url().as_str());
    if let Some(content_type) = request.headers().get(CONTENT_TYPE) {
        signed = signed.header(CONTENT_TYPE, content_type);
    }
    let mut signed = signed.body(HttpRequestBody::empty()).map_err(|error| failed(error.into()))?;
    let authorizer = AwsAuthorizer::new(credential, service, region);
    authorizer.try_authorize(&mut signed, Some(digest.as_ref())).map_err(|error| failed(error.into()))?;
    for (name, value) in signed.headers() {
        request.headers_mut().insert(name, value.clone());
    }
    Ok(())
}

/// Domains of regions outside of `amazonaws.com`, by the start of the region's name.
const DOMAINS: &[(&str, &str)] = &[
    ("cn-", "amazonaws.com.cn"),
    ("eusc-", "amazonaws.eu"),
    ("us-iso-", "c2s.ic.gov"),
    ("us-isob-", "sc2s.sgov.gov"),
    ("us-isof-", "csp.hci.ic.gov"),
    ("eu-isoe-", "cloud.adc-e.uk"),
];

/// URL of a service of Amazon in `region`.
pub fn service_url(service: &str, region: &str) -> String {
    let own = DOMAINS.iter().find(|(start, _)| region.starts_with(start));
    let domain = own.map_or("amazonaws.com", |(_, domain)| domain);
    format!("https://{service}.{region}.{domain}/")
}

#[cfg(test)]
mod tests;
