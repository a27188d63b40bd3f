//! `trefoil login` and `trefoil logout`: a personal token by the device flow (RFC 8628).

use super::client::{Client, refusal};
use super::saved_login;
use crate::args::ConnectionOptions;
use crate::output::visible;
use anyhow::{Context as _, Result, bail};
use reqwest::Method;
use serde::Deserialize;
use serde_json::Value;
use std::time::{Duration, Instant};

const CODE_PATH: &str = "/trefoil/api/v1/device/code";
const TOKEN_PATH: &str = "/trefoil/api/v1/device/token";
const SESSION_PATH: &str = "/trefoil/api/v1/session";

/// The server's response to the start of a login. Times are in seconds.
#[derive(Deserialize)]
struct DeviceAuthorization {
    device_code: String,
    user_code: String,
    verification_uri_complete: String,
    expires_in: u64,
    interval: u64,
}

/// Runs `trefoil login`.
pub async fn login(connection: ConnectionOptions) -> Result<()> {
    let client = Client::new(&connection)?;
    let (url, name) = (client.base_url(), format!("trefoil login on {}", base::platform::host_name()));
    let authorization: DeviceAuthorization = match client
        .post_form(CODE_PATH, &[("client_id", &name)])
        .await?
    {
        (200, text) => {
            serde_json::from_str(&text).with_context(|| format!("{url} does not answer as Trefoil"))?
        }
        (401 | 404, _) => {
            bail!(
                "{url} offers no sign-in, or a proxy blocks {CODE_PATH}; use --token, or configure trefoil.sign_in and the proxy"
            )
        }
        (status, text) => bail!("{}", refusal(status, &text, CODE_PATH)),
    };
    println!("Open {}", visible(&authorization.verification_uri_complete));
    println!("and approve the code {}", visible(&authorization.user_code));
    let token = wait_for_token(&client, &authorization).await?;
    let earlier = saved_login::token(url)?;
    saved_login::set_token(url, Some(&token))?;
    if let Some(earlier) = earlier
        && let Err(error) = revoke(&connection, earlier).await
    {
        client.warn(&format!("the token of the earlier login stays valid: {error}"));
    }
    let session = with_token(&connection, token)?.get(SESSION_PATH, &[]).await?;
    println!("Signed in to {url} as {}.", visible(session["name"].as_str().unwrap_or_default()));
    Ok(())
}

async fn wait_for_token(client: &Client, authorization: &DeviceAuthorization) -> Result<String> {
    let form = [
        ("grant_type", "urn:ietf:params:oauth:grant-type:device_code"),
        ("device_code", &authorization.device_code),
    ];
    let began = Instant::now();
    while began.elapsed().as_secs() < authorization.expires_in {
        tokio::time::sleep(Duration::from_secs(authorization.interval.clamp(1, 60))).await;
        // The request outlives a restart of the server.
        let (status, text) =
            client.post_form(TOKEN_PATH, &form).await.unwrap_or_else(|error| (503, error.to_string()));
        let response: Value = serde_json::from_str(&text).unwrap_or_default();
        match (response["access_token"].as_str(), response["error"].as_str()) {
            (Some(token), _) => return Ok(token.to_owned()),
            (_, Some("authorization_pending")) => {}
            (_, Some("access_denied")) => bail!("the login was denied in the browser"),
            (_, Some("expired_token")) => break,
            _ if status == 429 || status >= 500 => client.warn(text.trim()),
            _ => bail!("{}", refusal(status, &text, TOKEN_PATH)),
        }
    }
    bail!("the code has expired; run `trefoil login` again")
}

/// Runs `trefoil logout`.
pub async fn logout(connection: ConnectionOptions) -> Result<()> {
    let url = Client::new(&connection)?.base_url().to_owned();
    let Some(token) = saved_login::token(&url)? else {
        println!("You are not signed in to {url}.");
        return Ok(());
    };
    saved_login::set_token(&url, None)?;
    revoke(&connection, token)
        .await
        .context("the token was deleted here, but stays valid until you revoke it in the UI")?;
    println!("Signed out of {url}.");
    Ok(())
}

async fn revoke(connection: &ConnectionOptions, token: String) -> Result<()> {
    match with_token(connection, token)?.send(Method::DELETE, SESSION_PATH, None).await? {
        (204, _) => Ok(()),
        (status, text) => bail!("{}", refusal(status, &text, SESSION_PATH)),
    }
}

fn with_token(connection: &ConnectionOptions, token: String) -> Result<Client> {
    Client::new(&ConnectionOptions { token: Some(token), ..connection.clone() })
}
