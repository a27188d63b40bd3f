//! Tokens of Microsoft Entra ID.

use crate::expiring::{Expiring, answer, client, parse_token};
use crate::variable;
use base::{Error, Result};
use futures_util::future::BoxFuture;
use std::time::Duration;

/// Metadata service on every Azure virtual machine.
const METADATA_URL: &str = "http://169.254.169.254/metadata/identity/oauth2/token";
/// Suffix of a scope that requests all permissions.
const ALL_PERMISSIONS: &str = "/.default";

/// An Azure cloud: the public one or a sovereign one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AzureCloud {
    /// `AzurePublicCloud`
    Public,
    /// `AzureUSGovernmentCloud`
    Government,
    /// `AzureChinaCloud`
    China,
}

impl AzureCloud {
    /// Parses a cloud name, in any of the spellings that Azure's tools use.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] for other names.
    pub fn named(name: &str) -> Result<Self> {
        match name.to_ascii_lowercase().as_str() {
            "" | "azurecloud" | "azurepublic" | "azurepubliccloud" | "azuregermancloud" => Ok(Self::Public),
            "azuregovernment" | "azureusgovernment" | "azureusgovernmentcloud" => Ok(Self::Government),
            "azurechina" | "azurechinacloud" => Ok(Self::China),
            _ => Err(Error::invalid(format!(
                "there is no Azure cloud {name:?}; use AzurePublic, AzureGovernment or AzureChina"
            ))),
        }
    }

    /// URL of the authority that issues tokens.
    fn authority(self) -> &'static str {
        match self {
            Self::Public => "https://login.microsoftonline.com",
            Self::Government => "https://login.microsoftonline.us",
            Self::China => "https://login.chinacloudapi.cn",
        }
    }

    /// URL of the resource manager.
    pub fn manager(self) -> &'static str {
        match self {
            Self::Public => "https://management.azure.com",
            Self::Government => "https://management.usgovcloudapi.net",
            Self::China => "https://management.chinacloudapi.cn",
        }
    }

    /// Scope of tokens for writing metrics to Azure Monitor.
    pub fn monitor_scope(self) -> &'static str {
        match self {
            Self::Public => "https://monitor.azure.com//.default",
            Self::Government => "https://monitor.azure.us//.default",
            Self::China => "https://monitor.azure.cn//.default",
        }
    }
}

/// Credential that is exchanged for a token.
#[derive(Clone, Debug, PartialEq)]
pub enum AzureCredential {
    /// Secret of a registered application.
    Secret {
        tenant_id: String,
        /// Id of the application.
        client_id: String,
        secret: config::Secret,
    },
    /// Token of a Kubernetes service account.
    Workload {
        tenant_id: String,
        /// Id of the application.
        client_id: String,
        token_file: String,
    },
    /// The managed identity of the host.
    Machine {
        /// Selects one of the host's managed identities; empty if there is only one.
        client_id: String,
    },
    /// The first of the credentials above that the environment variables configure, or else the identity of the host.
    Environment {
        /// Tenant ID; if it is empty, `AZURE_TENANT_ID` is used.
        tenant_id: String,
    },
}

impl AzureCredential {
    /// The token file of Azure's workload identity, which the environment names.
    pub fn workload_token_file() -> String {
        match variable("AZURE_FEDERATED_TOKEN_FILE") {
            file if file.is_empty() => "/var/run/secrets/azure/tokens/azure-identity-token".to_owned(),
            file => file,
        }
    }

    /// Resolves `Environment` to the credential that the environment variables configure. Other variants are returned unchanged.
    fn resolved(&self) -> Self {
        let Self::Environment { tenant_id } = self else { return self.clone() };
        let client_id = variable("AZURE_CLIENT_ID");
        let tenant_id = if tenant_id.is_empty() { variable("AZURE_TENANT_ID") } else { tenant_id.clone() };
        let secret = variable("AZURE_CLIENT_SECRET");
        if !secret.is_empty() {
            Self::Secret { tenant_id, client_id, secret: config::Secret::new(&secret) }
        } else if !variable("AZURE_FEDERATED_TOKEN_FILE").is_empty() {
            Self::Workload { tenant_id, client_id, token_file: Self::workload_token_file() }
        } else {
            Self::Machine { client_id }
        }
    }
}

/// Gets tokens for one scope.
pub struct AzureIdentity {
    credential: AzureCredential,
    authority: String,
    scope: String,
    client: reqwest::Client,
    token: Expiring<String>,
}

impl AzureIdentity {
    /// Tokens of `cloud` with `scope`. Sends no request.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`] when no HTTP client can be created.
    pub fn new(cloud: AzureCloud, credential: AzureCredential, scope: &str) -> Result<Self> {
        let authority = match variable("AZURE_AUTHORITY_HOST") {
            host if host.is_empty() => cloud.authority().to_owned(),
            host => host.trim_end_matches('/').to_owned(),
        };
        Ok(Self {
            credential,
            authority,
            scope: scope.to_owned(),
            client: client()?,
            token: Expiring::default(),
        })
    }

    /// A valid token.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`] when Azure gives none.
    pub fn token(&self) -> BoxFuture<'_, Result<String>> {
        Box::pin(async move { self.token.get(self.fetch()).await })
    }

    async fn fetch(&self) -> Result<(String, Duration)> {
        let secret;
        let (tenant_id, client_id, proof) = match self.credential.resolved() {
            AzureCredential::Secret { tenant_id, client_id, secret: found } => {
                secret = found.reveal().to_owned();
                (tenant_id, client_id, vec![("client_secret", secret.as_str())])
            }
            AzureCredential::Workload { tenant_id, client_id, token_file } => {
                let text = tokio::fs::read(&token_file).await.and_then(base::text_file::decode);
                let text = text.map_err(|error| {
                    Error::unavailable(format!("cannot read {token_file}")).with_source(error)
                })?;
                secret = text.trim().to_owned();
                const KIND: &str = "urn:ietf:params:oauth:client-assertion-type:jwt-bearer";
                (tenant_id, client_id, vec![("client_assertion_type", KIND), ("client_assertion", &secret)])
            }
            AzureCredential::Machine { client_id } => return self.machine_token(&client_id).await,
            AzureCredential::Environment { .. } => return Err(Error::bug("the environment names itself")),
        };
        let mut form = vec![
            ("grant_type", "client_credentials"),
            ("client_id", client_id.as_str()),
            ("scope", self.scope.as_str()),
        ];
        form.extend(proof);
        let url = format!("{}/{tenant_id}/oauth2/v2.0/token", self.authority);
        parse_token(&answer(self.client.post(url).form(&form)).await?)
    }

    /// Fetches a managed identity token from the instance metadata service, or from the identity endpoint of App Service.
    async fn machine_token(&self, client_id: &str) -> Result<(String, Duration)> {
        let resource = self.scope.strip_suffix(ALL_PERMISSIONS).unwrap_or(&self.scope);
        let mut parameters = vec![("resource", resource)];
        if !client_id.is_empty() {
            parameters.push(("client_id", client_id));
        }
        let endpoint = variable("IDENTITY_ENDPOINT");
        let secret = variable("IDENTITY_HEADER");
        let request = if endpoint.is_empty() {
            self.client.get(METADATA_URL).query(&[("api-version", "2018-02-01")]).header("metadata", "true")
        } else {
            self.client
                .get(endpoint)
                .query(&[("api-version", "2019-08-01")])
                .header("x-identity-header", secret)
        };
        parse_token(&answer(request.query(&parameters)).await?)
    }
}

#[cfg(test)]
mod tests;
