//! `trefoil cluster create-secret`: the cluster secret, or the tokens of a Helm release, as Kubernetes Secrets. Tools that only render
//! the chart cannot keep a random value, so a job of the chart creates it once.

use anyhow::{Context, Result, anyhow, bail, ensure};
use aws_lc_rs::{digest, rand};
use base::hex;
use base::secret::{RANDOM_BYTES, SecretKind};
use kubernetes::OwnCluster;
use reqwest::Method;
use serde_json::{Value, json};

const CLUSTER_KEY: &str = "cluster-secret";
const TOKEN_KEY: &str = "token";
const TOKEN_FILE_KEY: &str = "tokens.json";

/// Shortest token that an operator may supply. Its hash has no salt, so it must be too long to guess.
const TOKEN_CHARS_MIN: usize = 32;

/// Action to take if the Secret already has a value.
#[derive(Clone, Copy, PartialEq)]
enum Existing {
    Keep,
    Replace,
}

/// Creates the Secret `name` in the namespace of this pod, with the cluster secret or with the token file `tokens`.
pub async fn create(name: &str, tokens: Option<&str>) -> Result<()> {
    let cluster = OwnCluster::new().context("this command runs only in a Kubernetes pod")?;
    let Some(tokens) = tokens else {
        return write(&cluster, name, CLUSTER_KEY, &new_secret(SecretKind::ClusterSecret)?, Existing::Keep)
            .await
            .map(drop);
    };
    let mut file: Value = serde_json::from_str(tokens).context("--tokens is not JSON")?;
    let entries = file.get_mut("tokens").and_then(Value::as_array_mut);
    for entry in entries.context("--tokens has no list `tokens`")? {
        complete_token(&cluster, entry).await?;
    }
    write(&cluster, name, TOKEN_FILE_KEY, &file.to_string(), Existing::Replace).await.map(drop)
}

/// Creates the Secret of a token unless it exists, and adds its hash and time of creation to `entry`.
async fn complete_token(cluster: &OwnCluster, entry: &mut Value) -> Result<()> {
    let name = entry["name"].as_str().context("--tokens has a token without a name")?.to_owned();
    let object =
        write(cluster, &name, TOKEN_KEY, &new_secret(SecretKind::ServiceToken)?, Existing::Keep).await?;
    let key = format!("secret/{}/{name}/{TOKEN_KEY}", cluster.namespace);
    let values = cluster.values(&[key].into()).await?;
    // Clients do not send the line break at the end of a file.
    let token = values.values().next().map_or("", |token| token.trim());
    ensure!(
        token.len() >= TOKEN_CHARS_MIN,
        "the token in the Secret {name} has {} characters and needs {TOKEN_CHARS_MIN}; delete the Secret to get a random token",
        token.len()
    );
    entry["sha256"] = hex::encode(digest::digest(&digest::SHA256, token.as_bytes()).as_ref()).into();
    entry["created"] = object["metadata"]["creationTimestamp"].as_str().unwrap_or_default().into();
    // A server would not start with an invalid entry.
    serde_json::from_value::<auth::token::Token>(entry.clone())
        .with_context(|| format!("--tokens has an invalid entry for {name}"))?;
    Ok(())
}

/// Sets `key` in the Secret `name`, which is created if necessary, and returns the object. An existing Secret
/// also gets the annotations, because Argo CD would otherwise delete a Secret that the chart does not render.
async fn write(
    cluster: &OwnCluster,
    name: &str,
    key: &str,
    value: &str,
    existing: Existing,
) -> Result<Value> {
    let list = format!("/api/v1/namespaces/{}/secrets", cluster.namespace);
    let object = format!("{list}/{name}");
    let Some(found) = cluster.send(Method::GET, &object, None).await? else {
        let body = json!({
            "apiVersion": "v1",
            "kind": "Secret",
            "type": "Opaque",
            "metadata": {"name": name, "annotations": annotations()},
            "stringData": {key: value},
        });
        let Some(created) = cluster.send(Method::POST, &list, Some(&body)).await? else {
            bail!("the namespace {} does not exist", cluster.namespace);
        };
        println!("created the Secret {name}");
        return Ok(created);
    };
    let metadata = &found["metadata"];
    let is_kept =
        existing == Existing::Keep && found["data"][key].as_str().is_some_and(|value| !value.is_empty());
    let is_marked = annotations()
        .as_object()
        .into_iter()
        .flatten()
        .all(|(key, value)| metadata["annotations"][key] == *value);
    if is_kept && is_marked {
        println!("the Secret {name} exists");
        return Ok(found);
    }
    // Send the version that was read, so that a concurrent change is not overwritten.
    let mut change =
        json!({"metadata": {"annotations": annotations(), "resourceVersion": metadata["resourceVersion"]}});
    if !is_kept {
        change["stringData"] = json!({key: value});
    }
    let Some(changed) = cluster.send(Method::PATCH, &object, Some(&change)).await? else {
        bail!("the Secret {name} was deleted at the same time");
    };
    println!("updated the Secret {name}");
    Ok(changed)
}

/// Annotations that stop Argo CD from deleting the object or reporting it as drift, and make Helm keep it.
fn annotations() -> Value {
    json!({
        "argocd.argoproj.io/compare-options": "IgnoreExtraneous",
        "argocd.argoproj.io/sync-options": "Prune=false,Delete=false",
        "helm.sh/resource-policy": "keep",
    })
}

fn new_secret(kind: SecretKind) -> Result<String> {
    let mut bytes = [0; RANDOM_BYTES];
    rand::fill(&mut bytes).map_err(|_| anyhow!("the operating system gives no random bytes"))?;
    Ok(kind.secret(&bytes))
}
