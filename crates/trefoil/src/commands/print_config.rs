//! `trefoil config`: prints the effective configuration or a reference of all keys.

use crate::args::ConfigOptions;
use anyhow::Result;

/// Runs `trefoil config`.
pub fn run(options: &ConfigOptions) -> Result<()> {
    if options.reference {
        print!("{}", config::reference_page());
    } else {
        let loaded = options.run.source().load()?;
        print!("{}", migrate::to_public_yaml(&loaded.config)?);
        for note in &loaded.notes {
            eprintln!("warning: {note}");
        }
    }
    Ok(())
}
