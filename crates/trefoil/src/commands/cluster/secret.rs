//! `trefoil cluster create-secret`: the secret of `trefoil.cluster_secret` as an object of Kubernetes. Tools that only render the
//! chart cannot keep a random value, so a job of the chart makes it once.

use anyhow::{Context, Result, anyhow, bail};
use aws_lc_rs::rand;
use kubernetes::OwnCluster;
use reqwest::Method;
use serde_json::{Value, json};
use std::fmt::Write as _;

/// Key in the object.
const KEY: &str = "cluster-secret";
const SECRET_BYTES: usize = 24;

/// Makes the secret `name` in the namespace of this pod. One that is there keeps its value.
pub async fn create(name: &str) -> Result<()> {
    let cluster = OwnCluster::new().context("the secret is made by a pod of Kubernetes")?;
    let list = format!("/api/v1/namespaces/{}/secrets", cluster.namespace);
    let object = format!("{list}/{name}");
    if let Some(found) = cluster.send(Method::GET, &object, None).await? {
        return keep(&cluster, &object, name, &found).await;
    }
    let body = json!({
        "apiVersion": "v1",
        "kind": "Secret",
        "type": "Opaque",
        "metadata": {"name": name, "annotations": annotations()},
        "stringData": {KEY: random()?},
    });
    match cluster.send(Method::POST, &list, Some(&body)).await? {
        Some(_) => println!("made the secret {name}"),
        None => bail!("the namespace {} is not there", cluster.namespace),
    }
    Ok(())
}

/// Gives an object its key if it has none, and its annotations. Releases that Argo CD installed with an earlier chart have a
/// secret that it would delete, because the chart does not render it any more.
async fn keep(cluster: &OwnCluster, object: &str, name: &str, found: &Value) -> Result<()> {
    let metadata = &found["metadata"];
    let has_key = found["data"][KEY].as_str().is_some_and(|value| !value.is_empty());
    let is_marked = annotations()
        .as_object()
        .into_iter()
        .flatten()
        .all(|(key, value)| metadata["annotations"][key] == *value);
    if has_key && is_marked {
        println!("the secret {name} is there");
        return Ok(());
    }
    // With the version of what was read, nobody else's change is lost.
    let mut change =
        json!({"metadata": {"annotations": annotations(), "resourceVersion": metadata["resourceVersion"]}});
    if !has_key {
        change["stringData"] = json!({KEY: random()?});
    }
    match cluster.send(Method::PATCH, object, Some(&change)).await? {
        Some(_) => println!("the secret {name} is there, and stays"),
        None => bail!("the secret {name} was deleted at the same time"),
    }
    Ok(())
}

/// Argo CD neither deletes the object nor counts it as a difference, and Helm keeps it.
fn annotations() -> Value {
    json!({
        "argocd.argoproj.io/compare-options": "IgnoreExtraneous",
        "argocd.argoproj.io/sync-options": "Prune=false,Delete=false",
        "helm.sh/resource-policy": "keep",
    })
}

fn random() -> Result<String> {
    let mut bytes = [0; SECRET_BYTES];
    rand::fill(&mut bytes).map_err(|_| anyhow!("the operating system gives no random bytes"))?;
    Ok(bytes.iter().fold(String::new(), |mut text, byte| {
        let _ = write!(text, "{byte:02x}");
        text
    }))
}
