//! The files that the systemd units of the package read.

use anyhow::{Context as _, Result};
use base::file::{create_directory, replace_file_with_mode};
use config::tls::TlsConfig;
use std::path::Path;

/// The environment of `trefoil-agent.service`.
pub const AGENT_FILE: &str = "/etc/default/trefoil-agent";

const DROP_IN_DIRECTORY: &str = "/etc/systemd/system/trefoil.service.d";
const CREDENTIALS_DIRECTORY: &str = "/run/credentials/trefoil.service";

/// The files of [`pass_certificate`], as the service sees them.
pub(super) fn passed_certificate() -> TlsConfig {
    TlsConfig {
        cert_file: format!("{CREDENTIALS_DIRECTORY}/certificate"),
        key_file: format!("{CREDENTIALS_DIRECTORY}/key"),
        ..TlsConfig::default()
    }
}

/// Makes systemd copy the files of `tls` for the service at each start.
pub(super) fn pass_certificate(tls: &TlsConfig) -> Result<()> {
    let [certificate, key] = [&tls.cert_file, &tls.key_file].map(|path| path.replace('%', "%%"));
    let text = format!("[Service]\nLoadCredential=certificate:{certificate}\nLoadCredential=key:{key}\n");
    write(&Path::new(DROP_IN_DIRECTORY).join("certificate.conf"), &text, 0o644)
}

/// Writes [`AGENT_FILE`], unless an agent is configured already. Returns whether it did.
///
/// # Errors
/// The file cannot be written.
pub fn configure_agent(url: &str, token: &str, ca_cert: Option<&str>) -> Result<bool> {
    if Path::new(AGENT_FILE).exists() {
        return Ok(false);
    }
    let ca_cert = ca_cert.map(|ca_cert| format!("TREFOIL_CA_CERT={ca_cert}\n")).unwrap_or_default();
    write(Path::new(AGENT_FILE), &format!("TREFOIL_SERVER={url}\nTREFOIL_TOKEN={token}\n{ca_cert}"), 0o600)?;
    Ok(true)
}

fn write(file: &Path, text: &str, mode: u32) -> Result<()> {
    let directory = file.parent().unwrap_or(file);
    create_directory(directory).with_context(|| format!("cannot create {}", directory.display()))?;
    Ok(replace_file_with_mode(file, text.as_bytes(), mode)?)
}
