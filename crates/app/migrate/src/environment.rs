//! Reads the environment variables that stand for protective settings, such as the cluster secret.

use crate::effect::RefusedKey;
use crate::{Product, review, tree};
use anyhow::Result;
use config::yaml::ToTree as _;
use config::{Config, Secret};

const PREFIX: &str = "TREFOIL_";

/// The variables that are read, with their keys.
const CLUSTER_SECRET: (&str, &str) = ("TREFOIL_CLUSTER_SECRET", "trefoil.cluster_secret");
const PREVIOUS_SECRET: (&str, &str) = ("TREFOIL_PREVIOUS_CLUSTER_SECRET", "trefoil.previous_cluster_secret");

/// Fills in the cluster secrets that `config` lacks from `variables`, and rejects variables that look like a
/// setting but are not read. `file` is the text of the configuration file; a variable that it mentions is
/// never rejected.
///
/// # Errors
/// A [`RefusedKey`] for a variable that looks like a protective setting, while that setting has its default.
pub fn apply(config: &mut Config, variables: &[(String, String)], file: &str) -> Result<()> {
    let own = &mut config.trefoil;
    for (secret, (variable, _)) in
        [(&mut own.cluster_secret, CLUSTER_SECRET), (&mut own.previous_cluster_secret, PREVIOUS_SECRET)]
    {
        if let (true, Some((_, value))) =
            (secret.reveal().is_empty(), variables.iter().find(|(name, _)| name == variable))
        {
            *secret = Secret::new(value.as_str());
        }
    }
    for (name, value) in variables {
        let Some(setting) = name.strip_prefix(PREFIX) else { continue };
        let Some(key) = Product::Trefoil.review().unique_key(setting) else { continue };
        let is_default = tree::at(&config.to_value()?, key) == tree::at(&Config::default_keys(), key);
        if !is_default || review::is_unset(&value.as_str().into()) || file.contains(name) {
            continue;
        }
        let meant =
            match [CLUSTER_SECRET, PREVIOUS_SECRET].iter().find(|(_, of_variable)| *of_variable == key) {
                Some((variable, _)) => format!("`{variable}`"),
                None => format!("the key `{key}` in the configuration file"),
            };
        let reason = format!(
            "unknown environment variable; did you mean {meant}? The server would be less protected than intended; correct or \
             unset the variable"
        );
        return Err(RefusedKey::error(name, reason));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn applied(name: &str, value: &str, file: &str) -> Result<Config, String> {
        let mut config = Config::default();
        let result = apply(&mut config, &[(name.to_owned(), value.to_owned())], file);
        result.map(|()| config).map_err(|error| error.to_string())
    }

    #[test]
    fn variables_that_look_protective_have_an_effect() {
        assert_eq!(
            applied("TREFOIL_CLUSTER_SECRET", "hush", "").unwrap().trefoil.cluster_secret.reveal(),
            "hush"
        );
        let error = applied("TREFOIL_CLUSTER_SECRETS", "hush", "").unwrap_err();
        assert!(
            error.contains("did you mean `TREFOIL_CLUSTER_SECRET`?") && !error.contains("hush"),
            "{error}"
        );
        let error = applied("TREFOIL_REQUIRE_TOKEN", "true", "").unwrap_err();
        assert!(error.contains("`trefoil.require_token`"), "{error}");
        for (name, value, file) in [
            ("TREFOIL_REQUIRE_TOKEN", "false", ""),
            ("TREFOIL_AUDIT_TENANT", "fake", "trefoil: {audit_tenant: ${TREFOIL_AUDIT_TENANT}}"),
            ("TREFOIL_TOKEN", "a", ""),
            // Kubernetes sets this variable for a Service named trefoil-cluster.
            ("TREFOIL_CLUSTER_SERVICE_HOST", "10.0.0.1", ""),
        ] {
            assert!(applied(name, value, file).is_ok(), "{name}");
        }
    }
}
