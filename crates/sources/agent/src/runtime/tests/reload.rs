//! Reloads and readiness.

use super::*;

fn syslog(name: &str, address: &str) -> serde_json::Value {
    json!({"job_name": name, "syslog": {"listen_address": address}})
}

#[tokio::test(flavor = "multi_thread")]
async fn a_source_that_cannot_be_prepared_leaves_everything_as_it_was() {
    let dir = tempfile::tempdir().unwrap();
    let file = |name: &str| json!({"clients": [{"name": name, "url": "http://127.0.0.1:9"}], "scrape_configs": [syslog(name, "127.0.0.1:0")]});
    let agent = Agent::start(config(file("old")), options(dir.path())).await.unwrap();
    wait(&agent, |status| !status.sources.is_empty()).await;
    let mut new = file("new");
    new["prometheus_operator"] = json!({"enabled": true, "kubeconfig_file": dir.path().join("missing")});
    check(&config(new.clone()), crate::stage::reject_filters).unwrap();
    agent.apply(config(new)).await.unwrap_err();
    let status = agent.status();
    assert!(status.sources.iter().map(|source| &source.job).eq(["old"]), "{status:?}");
    assert!(status.clients.iter().map(|client| &client.name).eq(["old"]), "{status:?}");
    assert!(!agent.has_ended().await);
    agent.stop(Duration::ZERO).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_agent_is_not_ready_while_its_port_is_taken() {
    let dir = tempfile::tempdir().unwrap();
    let taken = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let address = taken.local_addr().unwrap().to_string();
    let agent = Agent::start(config(json!({"scrape_configs": [syslog("a", &address)]})), options(dir.path()))
        .await
        .unwrap();
    wait(&agent, |_| agent.check_ready().is_err_and(|error| error.to_string().contains(&address))).await;
    drop(taken);
    wait(&agent, |_| agent.check_ready().is_ok()).await;
    std::net::TcpStream::connect(&address).unwrap();
    agent.stop(Duration::ZERO).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_running_scraper_gets_the_new_jobs() {
    let dir = tempfile::tempdir().unwrap();
    let (url, requests) = server().await;
    let scraping = |path: &str| {
        let targets = json!([{"targets": [url.trim_start_matches("http://")]}]);
        let job = json!({"job_name": "a", "scrape_interval": "1s", "metrics_path": path, "static_configs": targets});
        config(json!({"prometheus": {"scrape_configs": [job]}}))
    };
    let agent = Agent::start(scraping("/old"), options(dir.path())).await.unwrap();
    wait(&agent, |_| requests.lock().contains_key("/old")).await;
    agent.apply(scraping("/new")).await.unwrap();
    wait(&agent, |_| requests.lock().contains_key("/new")).await;
    agent.stop(Duration::ZERO).await;
}

#[test]
fn the_check_names_all_wrong_sources() {
    let file = json!({"scrape_configs": [{"command": {"run": []}}], "sources": [{"type": "mysql"}]});
    let error = check(&config(file), crate::stage::reject_filters).unwrap_err().to_string();
    assert!(error.contains("command.run") && error.contains("there is no type \"mysql\""), "{error}");
}
