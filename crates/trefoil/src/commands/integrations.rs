//! `trefoil integrations`: validates files of integrations, and runs their tests.

use crate::args::IntegrationsCommand;
use crate::terminal::Colors;
use anyhow::{Result, bail};
use base::Pool;
use integrations::Integration;
use std::path::Path;

/// Runs `trefoil integrations`.
pub async fn run(IntegrationsCommand::Check(options): IntegrationsCommand) -> Result<()> {
    let pool = Pool::new(0)?;
    let mut failed = 0;
    for path in &options.files {
        println!("Checking {}", path.display());
        match check(path, &pool).await {
            Ok(summary) => println!("  {}: {summary}", Colors::stdout().success("SUCCESS")),
            Err(error) => {
                failed += 1;
                println!("  {}:\n{error}", Colors::stdout().error("FAILED"));
            }
        }
    }
    if failed > 0 {
        bail!("{failed} of {} files are invalid or have failed tests", options.files.len());
    }
    Ok(())
}

/// Checks one integration file and runs its tests. Returns a summary of its content.
async fn check(path: &Path, pool: &Pool) -> Result<String> {
    let integration = Integration::read(path)?;
    let failures = alert_analysis::integration_alerts::run_tests(&integration, pool).await?;
    if !failures.is_empty() {
        bail!(failures.join("\n"));
    }
    let panels = integration.dashboard.as_ref().map_or(0, |dashboard| dashboard.panels.len());
    Ok(format!("panels: {panels}, alerts: {}, tests: {}", integration.alerts.len(), integration.tests.len()))
}
