//! Passes the lines of sources through their stages without sending them, so that users can try a configuration.

use crate::entry::Entry;
use crate::graph::{Graph, as_lines};
use crate::source::file::{FileLabels, Targets, read_records};
use crate::stage::{Flush, Pipeline, PredicateCompiler, StageContext};
use agent_config::{AgentConfig, LogSourceConfig, StaticLogsConfig};
use base::{Clock, Error, Result};
use logfile::LogText;
use model::Labels;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;

/// Receives each text of a file.
type TextVisitor<'v> = dyn FnMut(LogText<'_>) -> Result<()> + 'v;

/// Reads the current content of all configured files and of standard input, and calls `visit` with each log
/// line as it would be sent.
///
/// # Errors
/// Settings that cannot be used, and files that cannot be read.
pub fn run(
    config: &AgentConfig,
    predicate_compiler: PredicateCompiler,
    visit: &mut dyn FnMut(Entry),
) -> Result<()> {
    let graph = Graph::new(config, &StageContext::new(predicate_compiler))?;
    for job in &config.scrape_configs {
        run_job(job, &graph, &StageContext::new(predicate_compiler), visit)?;
    }
    Ok(())
}

/// The files that the agent would tail now for `path`, which is a file, a directory or a pattern.
///
/// # Errors
/// An invalid pattern.
pub fn files_at(path: &str) -> Result<Vec<PathBuf>> {
    let mut group = StaticLogsConfig::default();
    group.labels.0.insert("__path__".to_owned(), path.to_owned());
    let job = LogSourceConfig { static_configs: vec![group], ..LogSourceConfig::default() };
    Ok(Targets::new(&job)?.find().into_keys().collect())
}

fn is_present(path: &std::path::Path) -> bool {
    let exists = path.exists();
    if !exists {
        tracing::warn!(file = %path.display(), "the target of a link does not exist");
    }
    exists
}

fn run_receiver(targets: &Targets, mut pipeline: Pipeline, visit: &mut dyn FnMut(Entry)) -> Result<()> {
    let Some(filelog) = targets.filelog() else { return Ok(()) };
    let now_ns = Clock::System.now_ns();
    let mut processed = Vec::new();
    let mut show = |entries: &mut Vec<Entry>| {
        entries
            .drain(..)
            .filter_map(|entry| entry.record)
            .flat_map(|record| as_lines(&record))
            .for_each(&mut *visit);
    };
    for path in targets.find_and_warn().keys().filter(|path| is_present(path)) {
        let read = read_records(filelog, path, now_ns, &mut |record| {
            let entry =
                Entry { record: Some(record), ..Entry::new(now_ns, String::new(), &Labels::default()) };
            pipeline.process(entry, &mut processed);
            show(&mut processed);
        });
        read.map_err(|error| {
            Error::unavailable(format!("cannot read {}", path.display())).with_source(error)
        })?;
        pipeline.flush(Flush::All, &mut processed);
        show(&mut processed);
    }
    Ok(())
}

fn run_job(
    job: &LogSourceConfig,
    graph: &Graph,
    stages: &StageContext,
    visit: &mut dyn FnMut(Entry),
) -> Result<()> {
    let mut pipeline = graph.pipeline_of(job, stages)?;
    if job.receiver.is_some() {
        return run_receiver(&Targets::new(job)?, pipeline, visit);
    }
    let mut processed = Vec::new();
    let encoding = if job.encoding.is_empty() { None } else { Some(job.encoding.parse()?) };
    let mut read = |labels: &FileLabels, open: &dyn Fn(&mut TextVisitor<'_>) -> Result<()>| -> Result<()> {
        open(&mut |mut text: LogText<'_>| {
            while let Some(line) = text.lines.next_line()? {
                let line = String::from_utf8_lossy(line).into_owned();
                let Some(labels) = labels.of(&line) else { continue };
                pipeline.learn(0, &[&line], crate::stage::LineAge::Old);
                let entry = Entry::new(Clock::System.now_ns(), line, labels);
                pipeline.process(entry, &mut processed);
                processed.drain(..).for_each(&mut *visit);
            }
            Ok(())
        })?;
        let mut rest = Vec::new();
        pipeline.flush(Flush::All, &mut rest);
        // The next file may have another format of times.
        pipeline.flush(Flush::Source(0), &mut rest);
        rest.into_iter().for_each(&mut *visit);
        Ok(())
    };
    if let Some(labels) = &job.stdin {
        let open = |visit: &mut TextVisitor<'_>| {
            logfile::open_stream("stdin", encoding, std::io::stdin().lock(), visit).map(drop)
        };
        let mut of_all = FileLabels::default();
        of_all.add(None, Labels::from_pairs(labels.iter()));
        read(&of_all, &open)?;
    }
    for (path, labels) in Targets::new(job)?.find_and_warn().into_iter().filter(|(path, _)| is_present(path))
    {
        let read_bytes = Arc::new(AtomicU64::new(0));
        read(&labels, &|visit| logfile::open(&path, encoding, &read_bytes, visit).map(drop))?;
    }
    Ok(())
}
