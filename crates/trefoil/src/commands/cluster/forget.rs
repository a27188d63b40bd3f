//! `trefoil cluster forget`: stops expecting a node that is gone for good.

use crate::args::ConnectionOptions;
use crate::commands::client::{Client, refusal};
use anyhow::{Result, bail};

const PATH: &str = "/cluster/forget";

pub async fn run(connection: &ConnectionOptions, node: &str) -> Result<()> {
    match Client::new(connection)?.post_form(PATH, &[("node", node)]).await? {
        (200..=299, _) => {
            println!("forgot {node}; it rejoins if it is started again");
            Ok(())
        }
        (status, text) => bail!(refusal(status, &text, PATH)),
    }
}
