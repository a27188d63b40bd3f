//! Programs that print a token for Kubernetes, as the section `exec` of a kubeconfig names them.

use crate::expiring::{ANSWER_BYTES_MAX, Expiring, TIMEOUT};
use base::{Error, Result};
use serde_json::Value;
use std::process::Stdio;
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncReadExt as _};
use tokio::process::Command;

/// Part of the program's complaint that an error contains.
const ERROR_CHARS_MAX: usize = 300;

/// A program whose token is used until it expires.
pub struct CredentialPlugin {
    program: String,
    arguments: Vec<String>,
    /// Variables in addition to those of this process.
    environment: Vec<(String, String)>,
    token: Expiring<String>,
}

impl CredentialPlugin {
    /// Runs nothing before the first request. The caller checks that `program` is allowed.
    pub fn new(program: String, arguments: Vec<String>, environment: Vec<(String, String)>) -> Self {
        Self { program, arguments, environment, token: Expiring::default() }
    }

    pub(crate) async fn token(&self) -> Result<String> {
        let fetch = async {
            let output = tokio::time::timeout(TIMEOUT, self.run()).await;
            let output = output.map_err(|_| self.error(&format!("has not ended within {TIMEOUT:?}")))??;
            // The error does not quote the output, which may be a secret.
            parse_credential(&output).ok_or_else(|| {
                self.error("prints no ExecCredential with status.token; client certificates from programs are not supported")
            })
        };
        self.token.get(fetch).await
    }

    /// Notes that a server has rejected the token.
    pub(crate) async fn note_refusal(&self) {
        self.token.clear_if_old().await;
    }

    fn error(&self, problem: &str) -> Error {
        Error::unavailable(format!("the program {:?} of the kubeconfig {problem}", self.program))
    }

    /// Returns what the program prints.
    async fn run(&self) -> Result<Vec<u8>> {
        let failed = |error: std::io::Error| self.error(&format!("cannot be run: {error}"));
        let mut command = Command::new(&self.program);
        command.args(&self.arguments).envs(self.environment.iter().cloned()).kill_on_drop(true);
        command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
        let mut child = command.spawn().map_err(failed)?;
        let (output, complaint) = tokio::join!(read(child.stdout.take()), read(child.stderr.take()));
        let status = child.wait().await.map_err(failed)?;
        if status.success() {
            return output.map_err(failed);
        }
        let complaint = complaint.unwrap_or_default();
        let complaint = String::from_utf8_lossy(&complaint);
        Err(self.error(&format!("has failed ({status}): {:.ERROR_CHARS_MAX$}", complaint.trim())))
    }
}

async fn read(pipe: Option<impl AsyncRead + Unpin>) -> std::io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    if let Some(pipe) = pipe {
        pipe.take(ANSWER_BYTES_MAX as u64).read_to_end(&mut bytes).await?;
    }
    Ok(bytes)
}

/// The token in an `ExecCredential`, and its lifetime.
fn parse_credential(output: &[u8]) -> Option<(String, Duration)> {
    let credential: Value = serde_json::from_slice(output).ok()?;
    let status = &credential["status"];
    let token = status["token"].as_str().filter(|token| !token.is_empty())?;
    let expiry = status["expirationTimestamp"].as_str().and_then(|text| text.parse::<jiff::Timestamp>().ok());
    let lifetime = expiry.map_or(Duration::MAX, |expiry| {
        expiry.duration_since(jiff::Timestamp::now()).try_into().unwrap_or_default()
    });
    Some((token.to_owned(), lifetime))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn script(text: &str) -> CredentialPlugin {
        CredentialPlugin::new("sh".to_owned(), vec!["-c".to_owned(), text.to_owned()], Vec::new())
    }

    #[tokio::test]
    async fn a_token_is_used_until_it_expires() {
        for (expiry, is_kept) in [("2999-01-01T00:00:00Z", true), ("2001-01-01T00:00:00Z", false)] {
            let plugin = script(&format!(
                r#"echo '{{"status": {{"token": "'$$'", "expirationTimestamp": "{expiry}"}}}}'"#
            ));
            assert_eq!(plugin.token().await.unwrap() == plugin.token().await.unwrap(), is_kept);
        }
    }

    #[tokio::test]
    async fn a_failure_names_its_cause_and_no_output() {
        for (text, expected) in [
            ("echo secret; echo the session has expired >&2; exit 3", "3): the session has expired"),
            (r#"echo '{"status": {"clientKeyData": "secret"}}'"#, "client certificates"),
            ("yes secret", "has failed"),
        ] {
            let error = script(text).token().await.unwrap_err().to_string();
            assert!(error.contains(expected) && !error.contains("secret"), "{error}");
        }
    }
}
