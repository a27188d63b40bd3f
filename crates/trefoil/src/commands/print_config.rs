//! `trefoil config`: prints the effective configuration or a reference of all keys.

use crate::args::ConfigOptions;
use anyhow::Result;

/// Runs `trefoil config`.
pub fn run(options: &ConfigOptions) -> Result<()> {
    if options.reference {
        print!("{}", config::reference_page());
    } else {
        print!("{}", migrate::to_public_yaml(&options.run.source().load()?.config)?);
    }
    Ok(())
}
