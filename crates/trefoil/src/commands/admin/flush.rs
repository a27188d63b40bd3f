//! `trefoil flush`, and the flush before a backup.

use super::{accepted, path_with};
use crate::args::ConnectionOptions;
use crate::commands::client::Client;
use crate::commands::profile;
use crate::terminal::while_waiting;
use anyhow::{Context as _, Result, bail};
use base::Clock;
use bucket::Bucket;
use config::Config;
use network::certificate::ServerCertificate;
use reqwest::Method;

const PATH: &str = "/flush";

pub async fn run(client: &Client) -> Result<()> {
    accepted(while_waiting("flushing", client.send(Method::POST, PATH, None)).await?, PATH)?;
    println!("flushed");
    Ok(())
}

/// Flushes the server or cluster that uses `storage`. Returns the time at which the flush began, so all data
/// received earlier is in the storage. Unless `connection` has an address, the local server at the port in
/// `config` is tried first, and then the address of the profile.
pub async fn flush_installation(
    storage: &Bucket,
    connection: &ConnectionOptions,
    config: &Config,
) -> Result<i64> {
    let id = cluster::identity::stored_id(storage).await?;
    let id = id.with_context(|| format!("no server of this release has run on the {}", storage.address()))?;
    let mut failures = Vec::new();
    for connection in candidates(connection, config)? {
        let started_ns = Clock::System.now_ns();
        match flush_at(&connection, &id).await {
            Ok(()) => return Ok(started_ns),
            Err(error) => failures.push(format!("{error:#}")),
        }
    }
    bail!(failures.join("; "))
}

fn candidates(connection: &ConnectionOptions, config: &Config) -> Result<Vec<ConnectionOptions>> {
    if connection.addr.is_some() {
        return Ok(vec![connection.clone()]);
    }
    let certificate = ServerCertificate::read(&config.server.http_tls_config).ok();
    let fingerprint = certificate.and_then(|certificate| certificate.fingerprint_if_self_signed());
    let url = server::local_url(config);
    let ca_cert = connection.ca_cert.clone().or(fingerprint.map(Into::into));
    let of_profile = profile::default_url()?.filter(|other| *other != url).map(|_| connection.clone());
    Ok([ConnectionOptions { addr: Some(url), ca_cert, ..connection.clone() }]
        .into_iter()
        .chain(of_profile)
        .collect())
}

async fn flush_at(connection: &ConnectionOptions, installation: &str) -> Result<()> {
    let client = Client::new(connection)?;
    let path = path_with(PATH, &[], &[("installation", installation)])?;
    let response = while_waiting("flushing", client.send(Method::POST, &path, None)).await?;
    if accepted(response, PATH).context(client.shown_url())?.trim() != "flushed" {
        bail!(
            "{} does not confirm that it uses this storage; is --addr the address of Trefoil?",
            client.shown_url()
        );
    }
    Ok(())
}
