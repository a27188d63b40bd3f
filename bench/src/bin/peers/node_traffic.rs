//! Bytes between the three nodes of a cluster with replication factor 3, while logs and spans are pushed to all nodes in turn.

use crate::counting_proxy::CountingProxy;
use crate::figures::Figures;
use crate::report::Table;
use crate::timing::check;
use crate::{Program, Run, logs};
use anyhow::{Result, bail, ensure};
use base::unit::HOUR_NS;
use bench::corpus;
use bench::queries::traces::trace_size;
use bench::server::Server;
use bench::shop::Traces;
use bytes::Bytes;
use futures_util::future::try_join_all;
use model::Signal;
use std::path::Path;
use std::time::Duration;
use testkit::free_ports;

const ROW: &str = "bytes between three nodes, per byte pushed";
const NODES: usize = 3;
const LOG_BYTES: usize = 30_000_000;
const STREAMS: usize = 200;
/// Traces whose pushes have about 30 MB.
const TRACES: usize = 6_000;
/// The nodes count as quiet when they send fewer bytes than this in a [`QUIET_TIME`]. Their gossip never stops.
const QUIET_BYTES: u64 = 10_000;
const QUIET_TIME: Duration = Duration::from_millis(300);

pub async fn measure(run: &Run) -> Result<()> {
    if !run.report.wants(ROW) {
        return Ok(());
    }
    let corpus =
        corpus::generate_with(run.scaled(LOG_BYTES), STREAMS, run.end_ns, bench::line::generate_long);
    let mut traces = Traces::wide(run.end_ns - HOUR_NS, run.end_ns, run.scaled(TRACES));
    let lines = logs::bodies(&corpus);
    let spans = traces.bodies.drain(..).map(Bytes::from).collect::<Vec<_>>();
    // Only pushes of logs are compressed, so their size before the compression counts.
    let line_bytes = lines.iter().map(|body| snap::raw::decompress_len(body)).sum::<Result<usize, _>>()?;
    let span_bytes = spans.iter().map(Bytes::len).sum();
    let mut traffic = Vec::new();
    for program in run.programs() {
        let folder = tempfile::tempdir_in(&run.folder)?;
        let cluster = Cluster::start(&program, folder.path()).await?;
        traffic.push((
            program.role,
            [cluster.push(Signal::Line, &lines).await?, cluster.push(Signal::Span, &spans).await?],
        ));
        check(logs::count_all(&cluster.nodes[0], corpus.range_ns).await?, corpus.line_count())?;
        for at in [0, traces.ids.len() - 1] {
            check(trace_size(&cluster.nodes[0], &traces.ids[at]).await?, traces.sizes[at])?;
        }
    }
    for (at, (table, pushed_bytes)) in
        [(Table::Logs, line_bytes), (Table::Traces, span_bytes)].into_iter().enumerate()
    {
        let figures =
            Figures::of(traffic.iter().map(|(role, bytes)| (*role, bytes[at] as f64 / pushed_bytes as f64)));
        let note = format!("{:.1} MB of uncompressed pushes", pushed_bytes as f64 / 1e6);
        run.report.row(table, ROW, "bytes", figures, &note);
    }
    Ok(())
}

/// Nodes that reach each other only through proxies.
struct Cluster {
    nodes: Vec<Server>,
    proxies: Vec<CountingProxy>,
}

impl Cluster {
    async fn start(program: &Program<'_>, folder: &Path) -> Result<Self> {
        let ports = free_ports::<NODES>()?;
        let proxies = try_join_all(ports.map(CountingProxy::start)).await?;
        let members: Vec<_> = proxies.iter().map(|proxy| format!("127.0.0.1:{}", proxy.port)).collect();
        let start_node = async |number: usize| {
            let name = format!("node-{number}");
            let launch = program
                .launch_without_limits()?
                .in_folder(folder.join(&name))
                .set("server.grpc_listen_port", ports[number])
                .set("common.replication_factor", NODES)
                .set(
                    "common.storage.filesystem.chunks_directory",
                    folder.join("bucket").display().to_string(),
                )
                .set("common.ring.instance_id", name)
                .set("common.ring.instance_addr", "127.0.0.1")
                .set("common.ring.instance_port", proxies[number].port)
                .set("memberlist.bind_port", 0)
                .set("memberlist.join_members", members.clone());
            launch.start().await
        };
        let nodes = try_join_all((0..NODES).map(start_node)).await?;
        for node in &nodes {
            let status = node.get_json("cluster/status", &[("wait", "30".to_owned())]).await?;
            ensure!(status["healthy"] == true, "the cluster is not healthy after its start: {status}");
        }
        Ok(Self { nodes, proxies })
    }

    /// Pushes `bodies` one after the other, and returns the bytes that the nodes have exchanged meanwhile.
    async fn push(&self, signal: Signal, bodies: &[Bytes]) -> Result<u64> {
        let before = self.bytes_when_quiet().await?;
        for (body, node) in bodies.iter().zip(self.nodes.iter().cycle()) {
            node.push(signal, body.clone()).await?;
        }
        Ok(self.bytes_when_quiet().await? - before)
    }

    /// Returns all bytes so far. It waits first, because a push is acknowledged before its last copy is sent.
    async fn bytes_when_quiet(&self) -> Result<u64> {
        let bytes = || self.proxies.iter().map(CountingProxy::bytes).sum::<u64>();
        for _ in 0..100 {
            let before = bytes();
            tokio::time::sleep(QUIET_TIME).await;
            if bytes() - before < QUIET_BYTES {
                return Ok(bytes());
            }
        }
        bail!("the nodes still exchange data {:?} after the last push", 100 * QUIET_TIME)
    }
}
