//! An ordinary installation in real time: default settings, many small pushes, and one dashboard.
//!
//! All servers get the same bytes at the same time. Trefoil syncs each push to its disk and computes span metrics; the peers do neither.

mod dashboard;
mod traffic;

use crate::figures::{Figures, Role, median};
use crate::report::Table;
use crate::timing::{check, turns};
use crate::{Run, logs};
use anyhow::{Context as _, Result, bail};
use bench::server::{Kind, Server};
use bench::usage::Usage;
use bytes::Bytes;
use futures_util::future::try_join_all;
use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use model::Signal;
use std::cell::RefCell;
use std::path::Path;
use std::time::Duration;
use tokio::time::{Instant, sleep_until};
use traffic::Schedule;

/// Time at the beginning that is not measured.
const WARM_UP: Duration = Duration::from_secs(20);
/// Pushes of a signal that may be in progress at once.
const SENDERS: usize = 4;
const DASHBOARD_INTERVAL: Duration = Duration::from_secs(15);
const ROWS: [(&str, &str); 3] = [
    ("small pushes", "s CPU"),
    ("small pushes, peak memory", "MB"),
    ("small pushes, written to the disk", "MB"),
];
/// The signals of each installation, and the table of its rows.
const INSTALLATIONS: [(&[Signal], Table); 2] =
    [(&[Signal::Line, Signal::Sample, Signal::Span], Table::AllSignals), (&[Signal::Line], Table::Logs)];

/// Runs all installations side by side, because they mostly sleep.
pub async fn measure(run: &Run) -> Result<()> {
    if !ROWS.iter().any(|(name, _)| run.report.wants(name)) {
        return Ok(());
    }
    let folder = tempfile::tempdir_in(&run.folder)?;
    let mut installations = Vec::new();
    for (number, (signals, _)) in INSTALLATIONS.iter().enumerate() {
        installations.push(Installation::start(run, signals, &folder.path().join(number.to_string())).await?);
    }
    let schedule = Schedule::starting_now(WARM_UP + Duration::from_secs(run.options.seconds.into()));
    let costs = try_join_all(installations.iter().map(|installation| installation.run(&schedule))).await?;
    for ((installation, (_, table)), costs) in installations.iter().zip(INSTALLATIONS).zip(costs) {
        installation.check_answers(&schedule).await?;
        let volumes: Vec<_> = installation.signals.iter().map(|signal| traffic::describe(*signal)).collect();
        let seconds = run.options.seconds;
        let volumes = volumes.join(", ");
        run.report.describe(table, &format!("Small pushes: {seconds} seconds with {volumes}"));
        let mut note = installation.describe_latencies();
        for (at, (name, unit)) in ROWS.iter().enumerate() {
            let roles = installation.members.iter().map(|member| member.role);
            let figures = Figures::of(roles.zip(costs.iter().map(|cost| cost[at])));
            run.report.row(table, name, unit, figures, &std::mem::take(&mut note));
        }
    }
    Ok(())
}

/// Trefoil, the baseline, and a peer for each signal.
struct Installation {
    signals: &'static [Signal],
    members: Vec<Member>,
}

struct Member {
    role: Role,
    server: Server,
    /// The only signal of a peer.
    signal: Option<Signal>,
    /// Wall time of each push of logs.
    latencies_ms: RefCell<Vec<f64>>,
}

impl Installation {
    async fn start(run: &Run, signals: &'static [Signal], folder: &Path) -> Result<Self> {
        let mut launches = Vec::new();
        for program in run.programs() {
            launches.push((program.role, None, program.launch()?));
        }
        let peers = signals
            .iter()
            .map(|signal| Ok(run.peer(peer(*signal))?.map(|launch| (Role::Peer, Some(*signal), launch))));
        // A part of the peers would not be comparable with a Trefoil that gets all signals.
        launches.extend(peers.collect::<Result<Option<Vec<_>>>>()?.unwrap_or_default());
        let mut members = Vec::new();
        for (number, (role, signal, launch)) in launches.into_iter().enumerate() {
            let server = launch.with_defaults().in_folder(folder.join(number.to_string())).start().await?;
            members.push(Member { role, server, signal, latencies_ms: RefCell::default() });
        }
        Ok(Self { signals, members })
    }

    fn members_for(&self, signal: Signal) -> Vec<&Member> {
        self.members.iter().filter(|member| member.signal.is_none_or(|own| own == signal)).collect()
    }

    /// Sends the traffic, and returns the values of the [`ROWS`] for each member.
    async fn run(&self, schedule: &Schedule) -> Result<Vec<[f64; ROWS.len()]>> {
        let usages_at = async |time: Duration| {
            sleep_until(schedule.start + time).await;
            self.members.iter().map(|member| member.server.usage()).collect::<Result<Vec<Usage>>>()
        };
        let pushes = try_join_all(self.signals.iter().map(|signal| self.push(*signal, schedule)));
        let (before, ..) = tokio::try_join!(usages_at(WARM_UP), pushes, self.watch_dashboard(schedule))?;
        let after = usages_at(schedule.duration).await?;
        let costs = |(after, before): (&Usage, &Usage)| {
            [
                after.cpu_since(before),
                after.peak_memory_mb,
                (after.disk_bytes - before.disk_bytes) as f64 / 1e6,
            ]
        };
        Ok(after.iter().zip(&before).map(costs).collect())
    }

    async fn push(&self, signal: Signal, schedule: &Schedule) -> Result<()> {
        let members = &self.members_for(signal);
        let due = stream::iter(schedule.pushes(signal).enumerate()).then(async |(number, (time, body))| {
            sleep_until(time).await;
            Ok((number, body))
        });
        let send = |(number, body): (usize, Bytes)| async move {
            for member in turns(members.len(), number).map(|at| members[at]) {
                let started = Instant::now();
                member.server.push(signal, body.clone()).await?;
                if signal == Signal::Line {
                    member.latencies_ms.borrow_mut().push(started.elapsed().as_secs_f64() * 1e3);
                }
            }
            Ok(())
        };
        due.try_for_each_concurrent(SENDERS, send).await
    }

    async fn watch_dashboard(&self, schedule: &Schedule) -> Result<()> {
        for time in (1..).map(|turn| DASHBOARD_INTERVAL * turn).take_while(|time| *time < schedule.duration) {
            sleep_until(schedule.start + time).await;
            for signal in self.signals {
                for member in self.members_for(*signal) {
                    dashboard::load(&member.server, *signal).await?;
                }
            }
        }
        Ok(())
    }

    /// Fails unless each server has all lines, and data for each panel.
    async fn check_answers(&self, schedule: &Schedule) -> Result<()> {
        for signal in self.signals {
            for Member { server, role, .. } in self.members_for(*signal) {
                server.flush().await?;
                let panels = dashboard::load(server, *signal).await?;
                if let Some(empty) = panels.iter().position(|results| *results == 0) {
                    bail!("{role:?} has no data for panel {empty} of the {}s", signal.name());
                }
                if *signal == Signal::Line {
                    let found = logs::count_all(server, schedule.range_ns()).await?;
                    check(found, schedule.line_count()).with_context(|| format!("lines of {role:?}"))?;
                }
            }
        }
        Ok(())
    }

    fn describe_latencies(&self) -> String {
        let of_member = |member: &Member| {
            let median_ms = median(member.latencies_ms.borrow().clone()).unwrap_or(f64::NAN);
            format!("{:?} {median_ms:.1} ms", member.role)
        };
        let medians: Vec<_> = self.members_for(Signal::Line).into_iter().map(of_member).collect();
        format!("median wall time of a push of logs: {}", medians.join(", "))
    }
}

fn peer(signal: Signal) -> Kind {
    match signal {
        Signal::Line => Kind::VictoriaLogs,
        Signal::Sample => Kind::VictoriaMetrics,
        Signal::Span => Kind::VictoriaTraces,
    }
}
