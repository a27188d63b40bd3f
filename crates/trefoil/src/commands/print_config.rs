//! `trefoil config`: prints the effective configuration or a reference of all keys.

use crate::args::ConfigOptions;
use anyhow::Result;

/// Runs `trefoil config`.
pub fn run(options: &ConfigOptions) -> Result<()> {
    match options.reference {
        true => print!("{}", config::reference_page()),
        false => print!("{}", migrate::to_public_yaml(&options.run.source().load()?.config)?),
    }
    Ok(())
}
