//! The section `exec` of a kubeconfig, by which those of EKS, GKE and AKS get their tokens.

use base::{Error, Result};
use connect::{CredentialPlugin, Identity, json_text};
use serde_json::{Value, json};
use std::path::Path;
use std::sync::{Arc, OnceLock};

/// The only programs that a kubeconfig may run. Unset while all of the configuration is from this host.
static ALLOWED_PROGRAMS: OnceLock<Vec<String>> = OnceLock::new();

/// Lets a kubeconfig run only the `allowed` programs. A remote configuration can name any file as a kubeconfig, also its own copy.
/// This lasts until the process ends, because the sources of such a configuration still run while its successor starts.
pub fn restrict_programs(allowed: &[String]) {
    ALLOWED_PROGRAMS.get_or_init(|| allowed.to_vec());
}

/// The identity that `exec` describes for `cluster`. Both are sections of the kubeconfig `file`.
pub(crate) fn identity(file: &str, exec: &Value, cluster: &Value) -> Result<Identity> {
    let program = allowed_program(file, exec, ALLOWED_PROGRAMS.get().map(Vec::as_slice))?;
    let items = |key: &str| exec[key].as_array().into_iter().flatten();
    let mut request =
        json!({"apiVersion": exec["apiVersion"], "kind": "ExecCredential", "spec": {"interactive": false}});
    if exec["provideClusterInfo"] == true {
        request["spec"]["cluster"] = cluster.clone();
    }
    let variables =
        items("env").map(|variable| (json_text(&variable["name"]), json_text(&variable["value"])));
    let environment = variables.chain([("KUBERNETES_EXEC_INFO".to_owned(), request.to_string())]).collect();
    let plugin = CredentialPlugin::new(program, items("args").map(json_text).collect(), environment);
    Ok(Identity::Plugin(Arc::new(plugin)))
}

/// Resolves a `path` in the kubeconfig `file`.
pub(crate) fn relative_to(file: &str, path: &str) -> String {
    Path::new(file).parent().unwrap_or(Path::new("")).join(path).to_string_lossy().into_owned()
}

fn allowed_program(file: &str, exec: &Value, allowed: Option<&[String]>) -> Result<String> {
    let program = match json_text(&exec["command"]) {
        path if path.contains('/') => relative_to(file, &path),
        name => name,
    };
    let problem = if program.is_empty() {
        "has a section exec without a command".to_owned()
    } else if allowed.is_some_and(|allowed| !allowed.contains(&program)) {
        format!(
            "runs the program {program:?}, which a remote configuration may not; if it should, start the agent with \
             --allow-program {program:?}"
        )
    } else {
        return Ok(program);
    };
    Err(Error::invalid(format!("the kubeconfig_file {file} {problem}")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_relative_program_is_allowed_only_by_its_whole_path() {
        let program = |command: &str, allowed: Option<&[String]>| {
            allowed_program("/etc/kube/config", &json!({"command": command}), allowed).ok()
        };
        let allowed = ["aws", "bin/token", "/etc/kube/bin/login"].map(str::to_owned);
        assert_eq!(program("gcloud", None).unwrap(), "gcloud");
        assert_eq!(program("aws", Some(&allowed)).unwrap(), "aws");
        assert_eq!(program("bin/login", Some(&allowed)).unwrap(), "/etc/kube/bin/login");
        assert_eq!(["gcloud", "bin/token", ""].map(|name| program(name, Some(&allowed))), [None, None, None]);
    }
}
