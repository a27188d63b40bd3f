//! Fills a running server with the reference company.

use anyhow::{Result, ensure};
use base::Clock;
use base::unit::SECOND_NS;
use clap::Parser;
use company::{Company, MINUTE_S, Push, Resolution, SERVICES, Scale, Sender};
use futures_util::{StreamExt as _, stream};
use std::time::Instant;

/// Requests on their way, so that the generator and the server work at the same time.
const CONCURRENT_REQUESTS: usize = 3;

/// Fills a server with the metrics, logs and traces of the reference company, day by day up to the present minute.
///
/// The series and streams of all days count as active during the backfill, so start the server with
/// `--set limits_config.max_global_series_per_user=0 --set limits_config.max_global_streams_per_user=0`.
#[derive(Parser)]
struct Options {
    /// URL of the server, such as `http://127.0.0.1:3100`.
    url: String,
    #[arg(long, default_value_t = Scale::reference().hosts)]
    hosts: usize,
    /// Pods at one time. Each has three containers, and is replaced at midnight.
    #[arg(long, default_value_t = Scale::reference().pods)]
    pods: usize,
    /// Routes of each of the 60 services.
    #[arg(long, default_value_t = Scale::reference().routes)]
    routes: usize,
    /// Whole days before today.
    #[arg(long, default_value_t = 30)]
    days: u16,
    /// Seconds between two samples.
    #[arg(long, default_value_t = 3600)]
    interval: u32,
    /// Minutes at the end that also have a sample each minute, so that windows of five minutes find some.
    #[arg(long, default_value_t = 20)]
    recent_minutes: u32,
    #[arg(long, default_value_t = 120_000)]
    lines_per_day: usize,
    /// A trace has six spans on average.
    #[arg(long, default_value_t = 4800)]
    traces_per_day: usize,
    /// Leave out the metrics that Trefoil's own pages do not read.
    #[arg(long)]
    essential_metrics: bool,
    /// Send no history, but one row of every series, stream and route, as ordinary pushes to which all limits apply.
    #[arg(long)]
    present: bool,
    #[arg(long, default_value_t = 1)]
    seed: u64,
}

impl Options {
    fn scale(&self) -> Result<Scale> {
        ensure!(self.hosts > 0 && self.routes > 0, "--hosts and --routes must be at least 1");
        ensure!(
            self.pods >= SERVICES,
            "--pods is {}, but each of the {SERVICES} services needs one",
            self.pods
        );
        ensure!(self.interval >= 10, "--interval is {}, but must be at least 10 seconds", self.interval);
        Ok(Scale {
            hosts: self.hosts,
            pods: self.pods,
            routes: self.routes,
            days: self.days.into(),
            resolutions: vec![
                Resolution { max_age_s: i64::from(self.recent_minutes) * MINUTE_S, interval_s: MINUTE_S },
                Resolution { max_age_s: i64::MAX, interval_s: self.interval.into() },
            ],
            lines_per_day: self.lines_per_day,
            traces_per_day: self.traces_per_day,
            has_only_essential_metrics: self.essential_metrics,
        })
    }
}

#[tokio::main(worker_threads = 1)]
async fn main() -> Result<()> {
    let options = Options::parse();
    let now_s = Clock::System.now_ns() / SECOND_NS;
    let company = Company::new(options.scale()?, options.seed, now_s - now_s % MINUTE_S);
    let sender = Sender::new(&options.url, !options.present)?;
    println!(
        "{} active series, of which {} are span metrics, and {} streams; the history ends at {}",
        company.active_series(),
        company.span_metric_series(),
        company.active_streams(),
        company.end_s
    );
    if options.present {
        println!("{} rows were accepted", send_all(&sender, company.present(now_s)).await?);
        return Ok(());
    }
    let days = company.days();
    let started = Instant::now();
    let mut rows = 0;
    for (done, day) in (1..).zip(&days) {
        rows += send_all(&sender, company.history(*day)).await?;
        // A server that had lived through these days would have no block with rows of two of them.
        sender.flush().await?;
        println!("day {done} of {}: {rows} rows in {:.0?}", days.len(), started.elapsed());
    }
    Ok(())
}

/// Returns the number of rows.
async fn send_all(sender: &Sender, pushes: impl Iterator<Item = Push>) -> Result<usize> {
    let requests = stream::iter(pushes).map(|push| {
        let sender = sender.clone();
        tokio::spawn(async move { sender.send(push).await })
    });
    let mut responses = requests.buffered(CONCURRENT_REQUESTS);
    let mut rows = 0;
    while let Some(response) = responses.next().await {
        rows += response??;
    }
    Ok(rows)
}
