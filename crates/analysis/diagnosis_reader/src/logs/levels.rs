//! Decides which lines are read: a share of each level, the crashes that a sample would miss, and the access
//! logs of busy services.
//!
//! Two limits apply to each read. The first bounds the lines that are scanned, and `divide` leaves out the
//! services that exceed it. The second bounds the lines that are parsed, and services that exceed it are
//! sampled.
//!
//! Throughout this file, `position` is an index into `LEVELS`: 0 for errors, 1 for warnings and 2 for info.

use super::access::Outcome;
use super::counts::Counts;
use super::meaning::SEVERE_TEXTS;
use super::messages::{self, MessageGroup};
use super::records::Record;
use super::sample::{Lines, Subject};
use super::streams::{LEVELS, LineStreams, affordable, note_services};
use crate::context::{Context, too_many};
use crate::grid;
use base::Result;
use diagnosis::observations::{Level, Name, Series};
use model::go_regex::GoRegex;
use model::{LineFilter, MatchOp, Matcher, Needle, Predicate, TimeRange};
use std::collections::{BTreeMap, BTreeSet};

/// Maximum number of lines that are read for each level, in the order of [`LEVELS`].
const LINES_MAX: [f64; 3] = [60_000.0, 30_000.0, 60_000.0];
/// For each level, the maximum number of lines of any level that are scanned to find the lines of that level.
/// Pages without errors or warnings are skipped.
const SEARCHED_LINES_MAX: [f64; 3] = [20e6, 10e6, 2e6];
/// Maximum number of lines that are searched for crashes, and maximum number of matching lines that are read.
const CRASH_LINES_MAX: (f64, f64) = (5e6, 30_000.0);
/// The corresponding limits for access logs, which apply to services that have too many lines for their other messages to be
/// read.
const REQUEST_LINES_MAX: (f64, f64) = (20e6, 60_000.0);
/// Maximum number of lines that are read to find out which of those busy services log requests.
const PROBED_LINES_MAX: f64 = 10_000.0;
/// Bytes of a message besides its counts.
const MESSAGE_BYTES: usize = 1_000;
/// Maximum number of access log formats whose failures are counted. Each takes a scan.
const FORMATS_MAX: usize = 16;
/// Index of the info level in `LEVELS`.
const INFO: usize = 2;
/// The end of a note whose start names the services, as in "The warnings of cart".
const RARE_ONES: &str = "are so many that rare ones may be missing. Choose a shorter range";

/// Reads the logs of one grid.
pub struct Reads<'a> {
    pub context: &'a Context<'a>,
    pub streams: &'a LineStreams,
    pub counts: &'a Counts,
    /// Factor by which the limits on lines are scaled.
    pub share: f64,
}

impl Reads<'_> {
    /// Adds a note about today's lines. The day before is only supplementary and has lower limits, so its sampling gets no note.
    fn note(&self, what: &str, services: &BTreeSet<Name>, reason: &str) {
        if !self.context.is_earlier {
            note_services(self.context, what, services, reason);
        }
    }

    /// Divides the candidates that have lines of a level into two groups: those whose lines of all levels fit into the search
    /// budget, and the rest.
    fn divide(
        &self,
        position: usize,
        is_candidate: impl Fn(&Name) -> bool,
        lines_max: f64,
    ) -> (BTreeSet<Name>, BTreeSet<Name>) {
        let present =
            self.counts.iter().filter(|(name, own)| grid::total(&own[position]) > 0.0 && is_candidate(name));
        let cost = |own: &[Series; 3]| own.iter().map(|series| grid::total(series)).sum();
        affordable(present.map(|(name, own)| (name.clone(), cost(own))).collect(), self.share * lines_max)
    }

    /// Returns the number of stored lines per step that each of `services` has at one level.
    fn stored(&self, position: usize, services: &BTreeSet<Name>) -> BTreeMap<Name, Series> {
        let own = self.counts.iter().filter(|(name, _)| services.contains(*name));
        own.map(|(name, own)| (name.clone(), own[position].clone())).collect()
    }

    /// Reads the message groups of all levels, and the lines that log requests. Lines below the warning level are read only for
    /// the services for which `has_others` returns true.
    pub async fn messages(
        &self,
        has_others: &(dyn Fn(&Name) -> bool + Sync),
    ) -> Result<(Vec<MessageGroup>, Vec<Lines>)> {
        let reads = (0..LEVELS.len()).map(|position| Box::pin(self.level(position, has_others)));
        let mut groups = Vec::new();
        let mut levels = Vec::new();
        for read in futures_util::future::join_all(reads).await {
            let Some((own, lines)) = self.context.optional("Some log messages", read)? else { continue };
            groups.push((lines.level, own));
            levels.push(lines);
        }
        // Crashes are searched for in the services whose info lines were not all read. A crash that the
        // search finds replaces the same message from the info sample.
        let others = levels.iter().find(|lines| lines.level == Level::Info);
        let complete = others.map(|lines| lines.names(false)).unwrap_or_default();
        let crashes = Box::pin(self.crashes(|name| has_others(name) && !complete.contains(name))).await;
        let crashes = self.context.optional("Some crashes", crashes)?.unwrap_or_default();
        let keys: BTreeSet<_> = crashes.iter().filter_map(|group| messages::key(&group.message)).collect();
        for (_, own) in groups.iter_mut().filter(|(level, _)| *level == Level::Info) {
            own.retain(|group| messages::key(&group.message).is_none_or(|key| !keys.contains(&key)));
        }
        let all = groups.into_iter().flat_map(|(_, own)| own).chain(crashes);
        Ok((messages::merge_equal(all.collect()), levels))
    }

    async fn level(
        &self,
        position: usize,
        has_others: &(dyn Fn(&Name) -> bool + Sync),
    ) -> Result<(Vec<MessageGroup>, Lines)> {
        let what = ["The error logs of", "The warnings of", "The info logs of"][position];
        let (chosen, omitted) =
            self.divide(position, |name| position != INFO || has_others(name), SEARCHED_LINES_MAX[position]);
        let reason = "were only counted, because they are too many. Choose a shorter range";
        if position != INFO || !self.context.is_earlier {
            note_services(self.context, what, &omitted, reason);
        }
        let lines = Lines::new(self, LEVELS[position], Subject::Both)?;
        let stored = self.stored(position, &chosen);
        let lines_max = self.share * LINES_MAX[position];
        let lines = lines.read(self, stored, lines_max).await?;
        // An incomplete sample of info lines needs no note: a rare one causes no finding unless it is a crash, and crashes are
        // searched separately.
        if position != INFO {
            self.note(what, &lines.names(true), RARE_ONES);
        }
        self.group(lines, what).await
    }

    async fn group(&self, mut lines: Lines, what: &str) -> Result<(Vec<MessageGroup>, Lines)> {
        let context = self.context;
        let is_earlier = self.context.is_earlier;
        let job = move || {
            let grouped = messages::group(&lines, is_earlier);
            lines.keep_only_requests();
            grouped.map(|grouped| (grouped, lines))
        };
        let ((groups, cut), lines) = context.reader.pool.run(job).await??;
        self.note(what, &cut, RARE_ONES);
        let series: usize = groups.iter().map(|group| 1 + group.message.wordings.len()).sum();
        let bytes = series * (context.grid.steps * size_of::<f64>() + MESSAGE_BYTES);
        context.hold(bytes)?;
        Ok((groups, lines))
    }

    /// Finds crashes among the lines that were stored with a level below warning. A crash happens once, so a sample would miss it.
    async fn crashes(&self, is_candidate: impl Fn(&Name) -> bool) -> Result<Vec<MessageGroup>> {
        let (chosen, omitted) = self.divide(INFO, is_candidate, CRASH_LINES_MAX.0);
        self.note("Crashes of", &omitted, "may be missing among their many logs. Choose a shorter range");
        let texts = exceptions::CRASH_TEXTS.iter().chain(&SEVERE_TEXTS);
        let filter =
            LineFilter { negated: false, any: texts.map(|text| Needle::text(text.as_bytes())).collect() };
        let part = (self.context.range, Some(Predicate::Line(filter)));
        let lines_max = self.share * CRASH_LINES_MAX.1;
        let lines = Lines::new(self, Level::Info, Subject::Messages)?;
        let lines = lines.read_first(self, &chosen, part, lines_max).await?;
        let (mut groups, _) = self.group(lines, "The crashes of").await?;
        groups.retain(|group| group.message.level == Level::Error);
        Ok(groups)
    }

    /// Counts the failed requests of the `wanted` services in all lines from which `sample` was drawn, and
    /// adds them to `found`. The same failures in `sample` become successes, so that they are not counted
    /// twice.
    pub async fn failures(
        &self,
        sample: &mut Lines,
        wanted: &BTreeSet<Name>,
        found: &mut Vec<Lines>,
    ) -> Result<()> {
        // Groups the sampled services by the prefilter that finds their failures, so that each prefilter
        // takes one scan.
        let mut signs = BTreeMap::<_, BTreeSet<Name>>::new();
        for name in sample.names(true).intersection(wanted) {
            let own =
                sample.services[name].requests.layouts.iter().filter_map(|one| one.failure_sign.clone());
            own.for_each(|sign| signs.entry(sign).or_default().extend([name.clone()]));
        }
        let count = signs.len();
        let lines_max = self.share * REQUEST_LINES_MAX.1;
        for (sign, services) in signs.into_iter().take(FORMATS_MAX) {
            let any = vec![Needle::Regex(GoRegex::new(&sign.expression)?.into())];
            let filter = match &sign.label {
                Some(label) => Predicate::Metadata(Matcher::new(label, MatchOp::Regex, &sign.expression)?),
                None => Predicate::Line(LineFilter { negated: false, any }),
            };
            let lines = Lines::new(self, Level::Info, Subject::Requests)?;
            let mut lines = lines.read_matching(self, &services, filter, lines_max / count as f64).await?;
            let is_counted = |one: &Record| {
                one.outcome == Outcome::Failure && one.layout.failure_sign.as_ref() == Some(&sign)
            };
            for (name, own) in &mut lines.services {
                own.has_only_failures = true;
                own.requests.all.retain(is_counted);
                let sampled = sample.services.get_mut(name).into_iter().flat_map(|own| &mut own.requests.all);
                sampled.filter(|one| is_counted(one)).for_each(|one| one.outcome = Outcome::Success);
            }
            found.push(lines);
        }
        if count > FORMATS_MAX { Err(too_many(FORMATS_MAX, "formats of access logs")) } else { Ok(()) }
    }

    /// Reads the requests among the lines of each level, from a sample if there are many.
    pub async fn requests_of_all_levels(&self) -> Result<Vec<Lines>> {
        let mut levels = Vec::new();
        for (position, level) in LEVELS.into_iter().enumerate() {
            let (chosen, omitted) = self.divide(position, |_| true, REQUEST_LINES_MAX.0 / self.share);
            if !omitted.is_empty() {
                return Err(too_many(REQUEST_LINES_MAX.0 as usize, "log lines"));
            }
            let lines = Lines::new(self, level, Subject::Requests)?;
            levels.push(
                lines.read(self, self.stored(position, &chosen), self.share * REQUEST_LINES_MAX.1).await?,
            );
        }
        Ok(levels)
    }

    /// Reads the requests that the candidates log below the warning level. It first probes one step to learn which candidates log
    /// requests.
    pub async fn requests(&self, is_candidate: impl Fn(&Name) -> bool) -> Result<Lines> {
        let context = self.context;
        let (candidates, _) = self.divide(INFO, is_candidate, f64::INFINITY);
        let stored = self.stored(INFO, &candidates);
        let writers = |step: &usize| stored.values().filter(|own| own[*step] > 0.0).count();
        // The earliest step with the most logging services is chosen. It lies in the baseline, when the services still worked.
        let step = (0..context.grid.steps).rev().max_by_key(writers).unwrap_or_default();
        let range = TimeRange::new(context.grid.start_of(step), context.grid.start_of(step + 1));
        let new = || Lines::new(self, Level::Info, Subject::Requests);
        let probe = new()?.read_first(self, &candidates, (range, None), PROBED_LINES_MAX).await?;
        let has_requests =
            |name: &Name| probe.services.get(name).is_some_and(|own| !own.requests.all.is_empty());
        let (chosen, omitted) = self.divide(INFO, has_requests, REQUEST_LINES_MAX.0);
        let reason = "were not counted, because there are too many lines for this range";
        note_services(context, "The requests in the logs of", &omitted, reason);
        new()?.read(self, self.stored(INFO, &chosen), self.share * REQUEST_LINES_MAX.1).await
    }
}
