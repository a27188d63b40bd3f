//! `trefoil cluster raise-format`, and the format version in `trefoil cluster status`.

use crate::args::ConnectionOptions;
use crate::commands::client::{Client, refusal};
use anyhow::{Result, bail};
use api::format_version::{FormatInfo, NodeRelease};
use serde::Deserialize;

const PATH: &str = "/cluster/raise-format";

#[derive(Deserialize)]
struct RaiseResponse {
    version: u32,
}

pub async fn raise(connection: &ConnectionOptions) -> Result<()> {
    match Client::new(connection)?.push(PATH, Vec::new(), false).await? {
        (200..=299, text) => {
            let RaiseResponse { version } = serde_json::from_str(&text)?;
            println!("the cluster has format version {version}; releases that cannot read it are refused");
            Ok(())
        }
        (status, text) => bail!(refusal(status, &text, PATH)),
    }
}

/// Prints nothing unless an upgrade is under way.
pub fn print(format: &FormatInfo) {
    let has_one_release = format.nodes.windows(2).all(|pair| pair[0].release == pair[1].release);
    if has_one_release && format.version == format.newest {
        return;
    }
    println!("format version {}: {}", format.version, format.outlook);
    for NodeRelease { name, release, reads } in &format.nodes {
        println!(
            "  {name} runs {}, which reads version {reads}",
            release.as_deref().unwrap_or("an earlier release")
        );
    }
}
