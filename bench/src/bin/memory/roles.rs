//! A cluster with one process for each role, each in a container of the size that the guide names.

use crate::container::Container;
use crate::load::{Client, Rates};
use anyhow::{Result, bail, ensure};
use bench::server::Server;
use futures_util::future::{select_all, try_join_all};
use std::path::Path;
use std::time::Duration;
use testkit::free_ports;

/// Role and megabytes of each process. The ruler is last.
const PROCESSES: [(&str, u64); 8] = [
    ("distributor", 256),
    ("query-frontend", 256),
    ("ingester", 512),
    ("ingester", 512),
    ("ingester", 512),
    ("querier", 256),
    ("compactor", 256),
    ("ruler", 256),
];

/// Panel that reads every sample of the last hour.
const ALL_SERIES: &str = r#"sum by (job) ({job=~".+"})"#;

/// Rules over all series.
const RULES: &str = r#"
name: all
interval: 15s
rules:
  - {record: "job:series:count", expr: 'count by (job) ({cluster=~".+"})'}
  - {record: "job:series:max5m", expr: 'max by (job) (last_over_time({cluster=~".+"}[5m]))'}
  - {record: "job:requests:rate5m", expr: 'sum by (job, code) (rate(http_requests_total[5m]))'}
  - {alert: NoSeries, expr: 'absent({cluster=~".+"})', for: 1m}
"#;

/// Sends the load for `duration`, after samples for the `history_minutes` before. Fails if a process ends, or a query, an evaluation or a
/// push fails.
pub async fn run(
    program: &Path,
    settings: &[String],
    rates: Rates,
    history_minutes: usize,
    duration: Duration,
) -> Result<()> {
    println!("one process for each role, {rates:?}");
    let bucket = tempfile::tempdir()?;
    // A container can only be removed after its process, so these are dropped last.
    let containers = PROCESSES.iter().map(|(_, megabytes)| Container::create(megabytes << 20));
    let containers = containers.collect::<Result<Vec<_>>>()?;
    let mut servers = start(program, settings, bucket.path(), &containers).await?;
    let sender = Client::new(servers[0].url(), "usual");
    let reader = Client::new(servers[1].url(), "usual");
    sender.send_history(rates.series, history_minutes).await?;
    reader.store_rules(RULES).await?;
    let ends = select_all(servers.iter_mut().map(|server| Box::pin(server.end())));
    tokio::select! {
        sent = sender.send(rates) => sent?,
        asked = reader.look_at_dashboards(&[ALL_SERIES]) => asked?,
        (status, number, _) = ends => bail!("the {} ended with {}", PROCESSES[number].0, status?),
        () = tokio::time::sleep(duration) => {}
    }
    println!("{:<16}{:>10}{:>10}{:>10}", "", "limit, MB", "peak, MB", "cores");
    for ((role, megabytes), server) in PROCESSES.iter().zip(&servers) {
        let usage = server.usage()?;
        let cores = usage.cpu_seconds / duration.as_secs_f64();
        println!("{role:<16}{megabytes:>10}{:>10.0}{cores:>10.2}", usage.peak_memory_mb);
    }
    let pushes = sender.take_counts();
    let queries = reader.take_counts();
    let ruler = &servers[PROCESSES.len() - 1];
    let evaluations = ruler.metric("cortex_prometheus_rule_evaluations_total").await?;
    let failures = ruler.metric("cortex_prometheus_rule_evaluation_failures_total").await?;
    println!(
        "{} of {} pushes rejected, {} of {} queries failed, {failures} of {evaluations} evaluations failed",
        pushes.refused, pushes.pushes, queries.failed, queries.queries
    );
    sender.check_lines().await?;
    ensure!(evaluations > 0.0, "no rule was evaluated");
    ensure!(pushes.refused + queries.failed == 0 && failures == 0.0, "the sizes do not bear this load");
    Ok(())
}

/// Starts all processes together, because some are ready only when there is an ingester.
async fn start(
    program: &Path,
    settings: &[String],
    bucket: &Path,
    containers: &[Container],
) -> Result<Vec<Server>> {
    let ports = free_ports::<{ PROCESSES.len() }>()?;
    let members: Vec<_> = ports.iter().map(|port| format!("\"127.0.0.1:{port}\"")).collect();
    let members = members.join(",");
    let start_one = async |(number, ((role, _), port)): (usize, (&(&str, u64), &u16))| {
        let own = [
            format!("target={role}"),
            format!("common.ring.instance_id={role}-{number}"),
            format!("server.grpc_listen_port={port}"),
            format!("memberlist.bind_port={}", free_ports::<1>()?[0]),
            format!("memberlist.join_members=[{members}]"),
            format!("common.storage.filesystem.chunks_directory={}", bucket.display()),
            "ruler.poll_interval=5s".to_owned(),
        ];
        crate::start(containers[number].command(program), &[&own, settings].concat()).await
    };
    try_join_all(PROCESSES.iter().zip(&ports).enumerate().map(start_one)).await
}
