//! Translates the settings of a receiver that `receiver_creator` starts into an agent configuration.

use agent_config::AgentConfig;
use base::{Error, Result};
use config::keys::Keys;
use kubernetes::SERVICE_ACCOUNT;
use otel_receivers::creator::Instance;
use serde_json::{Value, json};

/// A configuration whose only source is `instance`.
pub fn agent_config(name: &str, instance: &Instance) -> Result<AgentConfig> {
    let keys = Keys::new("", &instance.settings);
    let config = match instance.kind {
        "filelog" => {
            let mut resource = keys.section("resource").take_rest();
            for (key, value) in &instance.resource {
                // The value comes from a pod, so `EXPR(` is defused: `filelog` would otherwise evaluate it.
                resource.entry(key).or_insert_with(|| value.replace("EXPR(", "EXPR (").into());
            }
            let mut settings = keys.take_rest();
            settings.insert("resource".to_owned(), resource.into());
            json!({"scrape_configs": [{"job_name": name, "receiver": {"type": "filelog", "settings": settings}}]})
        }
        "prometheus" => json!({"prometheus": keys.section("config").renamed(&["global", "scrape_configs"])}),
        "prometheus_simple" => json!({"prometheus": {"scrape_configs": [simple_job(&keys)]}}),
        kind => json!({"sources": [{"name": name, "type": kind, "settings": keys.take_all()}]}),
    };
    keys.finish()?;
    config::yaml::read(config).map_err(|error| Error::invalid(error.to_string()))
}

fn simple_job(keys: &Keys) -> Value {
    let endpoint = keys.text("endpoint").unwrap_or_default();
    let tls = keys.section("tls");
    let interval = keys.take("collection_interval").unwrap_or_else(|| "10s".into());
    let mut job = Value::from(keys.renamed(&["metrics_path", "params", "follow_redirects"]));
    job["job_name"] = keys.text("job_name").unwrap_or_else(|| format!("prometheus_simple/{endpoint}")).into();
    job["static_configs"] = json!([{"targets": [endpoint], "labels": keys.section("labels").take_rest()}]);
    job["scrape_timeout"] = interval.clone();
    job["scrape_interval"] = interval;
    if tls.flag("insecure") == Some(false) || tls.has("ca_file") {
        job["scheme"] = "https".into();
    }
    job["tls_config"] = tls.renamed(&["ca_file", "cert_file", "key_file", "insecure_skip_verify"]).into();
    if keys.flag("use_service_account") == Some(true) {
        job["authorization"] = json!({"credentials_file": format!("{SERVICE_ACCOUNT}/token")});
    }
    job
}
