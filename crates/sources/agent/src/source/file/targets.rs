//! Finds the files of a job: those that its settings name, and those of pods and containers on this host.
//!
//! A *target* is a set of labels whose `__path__` is a file, a folder or a glob pattern. `Targets::search`
//! collects the targets from the settings and from discovery (`groups`), relabels them, and expands each
//! `__path__` (`files_of`). `admit` then applies the exclusions, the age limit and the per-file rules. The
//! resulting `Survey` also says why the other files were left out.

use super::containers::{Containers, FileLabels, ID, streams_of};
use super::folders::folder_of;
use super::missing::MissingLogs;
use super::pods::Pods;
use super::position;
use super::survey::{ENTRIES_MAX, Reason, Verdict, survey_folder, verdict_by_content};
use crate::outbox::is_disk_buffer;
use crate::stage::log_receiver::{Filelog, Input};
use agent_config::{LogSourceConfig, StaticLogsConfig};
use base::{Error, Result};
use config::yaml;
use logfile::Encoding;
use model::{Labels, LabelsBuilder};
use parking_lot::Mutex;
use relabel::Relabeling;
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Once};
use std::time::Duration;

/// Label with the path or pattern of files.
pub const PATH: &str = "__path__";
/// Marks a container whose pod the API server has not reported yet.
pub const LABELS_PENDING: &str = "__labels_pending__";
/// Label with a pattern of files that are left out.
pub(super) const PATH_EXCLUDE: &str = "__path_exclude__";
/// Files in deeper folders are not found.
pub(super) const DEPTH_MAX: usize = 8;
/// Maximum number of files in a job. More indicate a mistake, such as a pattern that matches a whole disk.
pub(super) const FILES_MAX: usize = 100_000;
/// Maximum number of pairs of braces in a pattern.
const BRACES_MAX: usize = 64;

/// Finds the files of a job.
pub struct Targets {
    config: LogSourceConfig,
    relabelings: Vec<Relabeling>,
    file_relabelings: Vec<Relabeling>,
    filelog: Option<Box<Filelog>>,
    encoding: Option<Encoding>,
    /// Files that are left out for all targets.
    exclude: Vec<glob::Pattern>,
    pods: Vec<Pods>,
    containers: Vec<Containers>,
    listed: Mutex<ListedGroups>,
    overlap_warning: Once,
}

/// For each file of `file_sd_configs`: its last valid groups, and its current read error, which is empty if
/// there is none.
type ListedGroups = BTreeMap<PathBuf, (Vec<StaticLogsConfig>, String)>;

/// Files with their labels.
pub type FoundFiles = BTreeMap<PathBuf, FileLabels>;

/// The result of a search: all files that a job's patterns cover.
#[derive(Default)]
pub struct Survey {
    /// The logs.
    pub found: FoundFiles,
    /// See [`Verdict::Numbered`].
    pub numbered: FoundFiles,
    pub left_out: BTreeMap<PathBuf, Reason>,
    /// The patterns of `static_configs` and `file_sd_configs` that match no file.
    pub unmatched: BTreeSet<String>,
}

/// The fate of a pod's file that was removed while it waited for labels.
pub enum RemovedFile {
    /// The API server has not reported the pod.
    Unknown,
    /// A relabeling rule drops it.
    Dropped,
    /// The file is read with these labels.
    Kept(Labels),
}

impl Targets {
    /// Reads the settings of a job.
    ///
    /// # Errors
    /// `base::ErrorKind::Invalid` for an invalid relabelling rule, pattern or encoding, or a target without a path.
    pub fn new(config: &LogSourceConfig) -> Result<Self> {
        let job_name = config.job_name.clone();
        let mut exclude = Vec::new();
        let filelog = if let Some(Input::Files(filelog)) = Input::of(config)? { Some(filelog) } else { None };
        let config = filelog.as_ref().map_or(config, |filelog| &filelog.job);
        for pattern in filelog.iter().flat_map(|filelog| &filelog.exclude) {
            exclude.extend(patterns("exclude", pattern.trim_start_matches("./"))?);
        }
        let has_rules = !config.relabel_configs.is_empty();
        for group in &config.static_configs {
            if !has_rules && !group.labels.0.contains_key(PATH) {
                return Err(Error::invalid(
                    "static_configs: the labels have no __path__, which names the files",
                ));
            }
            let text = |name: &str| group.labels.0.get(name).map(String::as_str).unwrap_or_default();
            patterns(PATH_EXCLUDE, text(PATH_EXCLUDE))?;
            // An existing path is not validated as a pattern, because its name may contain glob characters.
            if !Path::new(text(PATH)).exists() {
                patterns(PATH, text(PATH))?;
            }
        }
        for list in config.file_sd_configs.iter().flat_map(|list| &list.files) {
            patterns("file_sd_configs.files", list)?;
        }
        let encoding = match config.encoding.as_str() {
            "" => None,
            name => Some(name.parse()?),
        };
        Ok(Self {
            config: LogSourceConfig { job_name, ..config.clone() },
            file_relabelings: Relabeling::parse_all(&config.file_relabel_configs)?,
            relabelings: Relabeling::parse_all(&config.relabel_configs)?,
            pods: config.kubernetes_sd_configs.iter().map(Pods::new).collect::<Result<_>>()?,
            containers: config
                .docker_sd_configs
                .iter()
                .map(|docker| Containers::new(docker, &config.relabel_configs))
                .collect::<Result<_>>()?,
            listed: Mutex::default(),
            overlap_warning: Once::new(),
            exclude,
            filelog,
            encoding,
        })
    }

    /// Returns the settings of the job, which may have been derived from its receiver.
    pub fn config(&self) -> &LogSourceConfig {
        &self.config
    }

    /// The encoding that the job sets for its files.
    pub fn encoding(&self) -> Option<Encoding> {
        self.encoding
    }

    /// The receiver of the job, if it reads files.
    pub fn filelog(&self) -> Option<&Filelog> {
        self.filelog.as_deref()
    }

    /// Begins to query the API server for the labels of pods, if there is one.
    pub async fn watch_pods(&mut self) {
        for pods in &mut self.pods {
            if let Err(error) = pods.watch().await {
                tracing::warn!(
                    %error,
                    "cannot query the Kubernetes API; pods have only the labels in their paths"
                );
            }
        }
    }

    /// Whether the last search has seen a new pod without its labels.
    pub fn waits_for_labels(&self) -> bool {
        self.pods.iter().any(Pods::waits_for_labels)
    }

    /// Applies the rules to the removed file of a pod, which a search no longer finds.
    pub(super) fn relabel_removed(&self, path: &Path) -> RemovedFile {
        let Some(mut labels) = self.pods.iter().find_map(|pods| pods.container_of(path)) else {
            return RemovedFile::Unknown;
        };
        if self.relabelings.is_empty() && self.file_relabelings.is_empty() {
            set_usual_labels(&mut labels);
        }
        if !Relabeling::apply_to(&self.relabelings, &mut labels) {
            return RemovedFile::Dropped;
        }
        self.relabel_file(path.to_owned(), labels)
            .map_or(RemovedFile::Dropped, |(_, labels)| RemovedFile::Kept(labels))
    }

    /// Hashes the settings that select the job's files.
    pub fn fingerprint(&self) -> u64 {
        let config = &self.config;
        let directories = config.kubernetes_sd_configs.iter().map(|pods| &pods.directory);
        let mut directories: Vec<_> =
            directories.chain(config.docker_sd_configs.iter().map(|docker| &docker.directory)).collect();
        for filter in config.docker_sd_configs.iter().flat_map(|docker| &docker.filters) {
            directories.push(&filter.name);
            directories.extend(&filter.values);
        }
        let settings =
            (&config.static_configs, &config.file_sd_configs, directories, &config.relabel_configs);
        // Serializing settings that were parsed from a file cannot fail.
        position::hash(&serde_json::to_vec(&settings).unwrap_or_default())
    }

    /// The values of `__path__` in `static_configs`.
    pub(super) fn static_patterns(&self) -> impl Iterator<Item = &str> {
        self.config.static_configs.iter().filter_map(|group| Some(group.labels.0.get(PATH)?.as_str()))
    }

    /// Returns the values of `__path__` after relabelling. Pods and containers are left out, because their
    /// runtimes replace a rotated file at once.
    pub(super) fn file_patterns(&self) -> BTreeSet<String> {
        let groups = self.config.static_configs.iter().cloned().chain(self.listed_groups());
        let pattern = |mut labels: LabelsBuilder| {
            Relabeling::apply_to(&self.relabelings, &mut labels)
                .then(|| labels.get(PATH).map(str::to_owned))?
        };
        groups.map(labels_of_group).filter_map(pattern).collect()
    }

    pub(super) fn has_pattern_for(&self, path: &Path) -> bool {
        self.static_patterns().any(|pattern| PathPattern::new(pattern).matches(path))
    }

    /// Returns the containers whose logs can only be read through the Docker daemon, keyed by id. Each has
    /// the labels for stdout and stderr, or `None` for a stream that a rule drops.
    pub(crate) fn find_in_daemon(&self) -> BTreeMap<String, [Option<Labels>; 2]> {
        let mut found = BTreeMap::<String, [Option<Labels>; 2]>::new();
        for mut container in self.containers.iter().flat_map(Containers::find_in_daemon) {
            let id = container.get(ID).unwrap_or_default().to_owned();
            if self.relabelings.is_empty() && self.file_relabelings.is_empty() {
                set_usual_labels(&mut container);
            }
            for (stream, (_, mut labels)) in streams_of(container).into_iter().enumerate() {
                if Relabeling::apply_to(&self.relabelings, &mut labels)
                    && Relabeling::apply_to(&self.file_relabelings, &mut labels)
                {
                    labels.retain(|name| !name.starts_with("__"));
                    found.entry(id.clone()).or_default()[stream] = Some(labels.build());
                }
            }
        }
        found
    }

    /// The files that are there now.
    pub fn find(&self) -> FoundFiles {
        self.search(&MissingLogs::new()).found
    }

    /// Returns the files that exist now. The logs in `missing` that match a target are included as if they
    /// existed.
    pub(super) fn search(&self, missing: &MissingLogs) -> Survey {
        let mut survey = self.matching_files(missing);
        let Survey { found, numbered, left_out, .. } = &mut survey;
        if let Some(ordering) = self.filelog().and_then(|filelog| filelog.ordering.as_ref()) {
            let selected = ordering.select(found.keys().filter(|path| !missing.contains_key(*path)));
            let others =
                found.extract_if(.., |path, _| !selected.contains(path) && !missing.contains_key(path));
            left_out.extend(others.map(|(path, _)| (path, Reason::Excluded)));
        }
        // A file that one target skips may still be read by another.
        numbered.retain(|path, _| !found.contains_key(path));
        left_out.retain(|path, _| !found.contains_key(path) && !numbered.contains_key(path));
        survey
    }

    /// Like `Self::find`, but also warns of unreadable files, and of patterns that match no file. It is meant for a one-off
    /// search.
    pub(crate) fn find_and_warn(&self) -> FoundFiles {
        let survey = self.search(&MissingLogs::new());
        self.warn_of_unmatched(&survey.unmatched);
        let unreadable = survey.left_out.iter().filter(|(_, reason)| **reason == Reason::Unreadable);
        self.warn_of_unreadable(&Vec::from_iter(unreadable.map(|(path, _)| path)));
        survey.found
    }

    pub(super) fn warn_of_unreadable(&self, paths: &[&PathBuf]) {
        if let Some((first, others)) = paths.split_first() {
            tracing::warn!(
                job = %self.config.job_name, file = %first.display(), other_files = others.len(),
                "a file is not read, because it is {}", Reason::Unreadable.text()
            );
        }
    }

    pub(super) fn warn_of_unmatched(&self, patterns: &BTreeSet<String>) {
        for path in patterns {
            tracing::warn!(job = %self.config.job_name, %path, "no log file matches this path yet; check its spelling");
        }
    }

    fn matching_files(&self, missing: &MissingLogs) -> Survey {
        let mut survey = Survey::default();
        // Containers often have no log file, so jobs with containers report no unmatched patterns.
        let expects_files = self.pods.is_empty() && self.containers.is_empty();
        for (stream, mut labels) in self.groups().into_iter().flat_map(streams_of) {
            let are_pending = labels.get(LABELS_PENDING).is_some();
            let display_name = display_name(&labels);
            if !Relabeling::apply_to(&self.relabelings, &mut labels) {
                continue;
            }
            let Some(pattern) = labels.get(PATH).map(str::to_owned) else { continue };
            let exclude = match patterns(PATH_EXCLUDE, labels.get(PATH_EXCLUDE).unwrap_or_default()) {
                Ok(exclude) => Arc::<[glob::Pattern]>::from(exclude),
                Err(error) => {
                    tracing::warn!(job = %self.config.job_name, %pattern, %error, "files are left out");
                    continue;
                }
            };
            let files = self.files_of(&pattern);
            let own = (!missing.is_empty()).then(|| PathPattern::new(&pattern).select(missing));
            let is_unmatched = !files.iter().any(|(_, verdict)| verdict.may_be_log());
            survey.unmatched.extend((expects_files && is_unmatched).then_some(pattern));
            for (path, verdict) in
                files.into_iter().chain(own.into_iter().flatten().map(|path| (path, Verdict::Log)))
            {
                if survey.found.len() >= FILES_MAX {
                    tracing::warn!(job = %self.config.job_name, "there are more than {FILES_MAX} files; the others are left out");
                    return survey;
                }
                let (path, labels) = match self.admit(&path, verdict, &exclude, &labels) {
                    Ok(admitted) => admitted,
                    Err(reason) => {
                        survey
                            .left_out
                            .extend((survey.left_out.len() < ENTRIES_MAX).then_some((path, reason)));
                        continue;
                    }
                };
                let files =
                    if verdict == Verdict::Numbered { &mut survey.numbered } else { &mut survey.found };
                let known = files.entry(path).or_default();
                known.are_pending |= are_pending;
                known.display_name.clone_from(&display_name);
                known.exclusions.extend((!exclude.is_empty()).then(|| exclude.clone()));
                self.add_labels(known, stream, labels);
            }
        }
        survey
    }

    fn add_labels(&self, known: &mut FileLabels, stream: Option<&'static str>, labels: Labels) {
        match stream {
            None if self.config.keep_all_targets => known.add_target(labels),
            None if known.of("").is_some_and(|other| *other != labels) => {
                self.overlap_warning.call_once(|| tracing::warn!(
                    job = %self.config.job_name, %labels,
                    "several targets match one file, and only the last gets its lines; set keep_all_targets: true to send them for each, as Promtail does"
                ));
                known.add(stream, labels);
            }
            _ => known.add(stream, labels),
        }
    }

    /// Whether `path` matches an exclusion of the job, or one of the `patterns` of its target.
    pub(super) fn is_excluded<'a>(
        &self,
        path: &Path,
        patterns: impl IntoIterator<Item = &'a glob::Pattern>,
    ) -> bool {
        let options = glob::MatchOptions { require_literal_separator: true, ..glob::MatchOptions::new() };
        let plain = path.strip_prefix(".").unwrap_or(path);
        patterns.into_iter().any(|pattern| pattern.matches_path(path))
            || self.exclude.iter().any(|pattern| pattern.matches_path_with(plain, options))
    }

    /// Returns the path and the labels with which a file of a target is read, or why it is not.
    fn admit(
        &self,
        path: &Path,
        verdict: Verdict,
        exclude: &[glob::Pattern],
        labels: &LabelsBuilder,
    ) -> std::result::Result<(PathBuf, Labels), Reason> {
        let relabel = |path: &Path| {
            (!self.is_excluded(path, exclude)).then(|| self.relabel_file(path.to_owned(), labels.clone()))?
        };
        let age_max = self.config.ignore_older_than.duration();
        match verdict {
            // The agent warns of unreadable files, unless the user has excluded them.
            Verdict::LeftOut(Reason::Unreadable) if relabel(path).is_none() => Err(Reason::Excluded),
            Verdict::LeftOut(reason) => Err(reason),
            // The rotated files of an excluded log contain its text, so they are excluded too.
            Verdict::Numbered if relabel(&path.with_extension("")).is_none() => Err(Reason::Excluded),
            _ if !age_max.is_zero() && rests_for(path, age_max) => Err(Reason::TooOld),
            _ => relabel(path).ok_or(Reason::Excluded),
        }
    }

    /// Applies the rules for single files, which can also change the path. `None` if they drop the file.
    fn relabel_file(&self, mut path: PathBuf, mut labels: LabelsBuilder) -> Option<(PathBuf, Labels)> {
        if !self.file_relabelings.is_empty() {
            labels.set(PATH, &path.to_string_lossy());
            if !Relabeling::apply_to(&self.file_relabelings, &mut labels) {
                return None;
            }
            if labels.get(PATH)? != path.to_string_lossy() {
                path = labels.get(PATH)?.into();
            }
        }
        labels.retain(|name| !name.starts_with("__"));
        labels.set("filename", &path.to_string_lossy());
        Some((path, labels.build()))
    }

    /// Returns the folders in which new files are likely to appear: the folders of the `found` files, and the configured folders.
    pub fn folders(&self, found: &FoundFiles) -> BTreeSet<PathBuf> {
        let config = &self.config;
        let mut folders: BTreeSet<PathBuf> = self.static_patterns().map(folder_of).collect();
        folders.extend(config.kubernetes_sd_configs.iter().map(|pods| PathBuf::from(&pods.directory)));
        folders
            .extend(config.docker_sd_configs.iter().map(|containers| PathBuf::from(&containers.directory)));
        folders.extend(self.pods.iter().flat_map(Pods::folders));
        folders.extend(found.keys().filter_map(|path| Some(path.parent()?.to_owned())));
        folders
    }

    /// Labels of all targets before relabelling.
    fn groups(&self) -> Vec<LabelsBuilder> {
        let groups = self.config.static_configs.iter().cloned().chain(self.listed_groups());
        let mut groups: Vec<_> = groups.map(labels_of_group).collect();
        groups.extend(self.pods.iter().flat_map(Pods::containers));
        groups.extend(self.containers.iter().flat_map(Containers::find));
        if self.relabelings.is_empty() && self.file_relabelings.is_empty() {
            groups.iter_mut().for_each(set_usual_labels);
        }
        groups
    }

    /// Returns the groups in the `file_sd_configs` files. A file that cannot be read keeps its previous
    /// groups.
    fn listed_groups(&self) -> Vec<StaticLogsConfig> {
        let patterns = self.config.file_sd_configs.iter().flat_map(|list| &list.files);
        let patterns = patterns.flat_map(|pattern| alternatives(pattern));
        let paths: BTreeSet<PathBuf> =
            patterns.flat_map(|pattern| glob::glob(&pattern)).flatten().flatten().collect();
        let mut listed = self.listed.lock();
        listed.retain(|path, _| paths.contains(path));
        for path in paths {
            let (groups, failure) = listed.entry(path.clone()).or_default();
            match read_groups(&path).map_err(|error| error.to_string()) {
                Ok(read) => (*groups, *failure) = (read, String::new()),
                Err(error) if *failure != error => {
                    tracing::warn!(
                        file = %path.display(), %error,
                        "a list of sources cannot be read; its previous sources are kept"
                    );
                    *failure = error;
                }
                Err(_) => {}
            }
        }
        listed.values().flat_map(|(groups, _)| groups.iter().cloned()).collect()
    }

    /// Returns the files that `pattern` matches or, if it names a folder, all files below it.
    fn files_of(&self, pattern: &str) -> Vec<(PathBuf, Verdict)> {
        let mut files = Vec::new();
        let path = Path::new(pattern);
        if path.is_dir() {
            survey_folder(path, 0, self.encoding, &mut files);
            return files;
        }
        let has_ordering = self.filelog().is_some_and(|filelog| filelog.ordering.is_some());
        let decompression = &self.config.decompression;
        let mut buffers = HashMap::new();
        // A disk buffer is only two levels deep, so only the folder and its parent need checking.
        let mut is_in_buffer = |folder: &Path| {
            *buffers
                .entry(folder.to_owned())
                .or_insert_with(|| folder.ancestors().take(2).any(is_disk_buffer))
        };
        for path in alternatives(pattern).iter().flat_map(|pattern| glob::glob(pattern)).flatten().flatten() {
            let unpacks =
                || decompression.enabled && rests_for(&path, decompression.initial_delay.duration());
            let verdict = if path.parent().is_some_and(&mut is_in_buffer) {
                Some(Verdict::LeftOut(Reason::DiskBuffer))
            } else if path.is_file() {
                verdict_by_content(&path, self.encoding, unpacks)
            } else {
                // A dangling link counts, so that the user is warned, unless it could displace a file in an ordering.
                (!has_ordering && path.is_symlink() && !path.exists()).then_some(Verdict::Log)
            };
            files.extend(verdict.map(|verdict| (path, verdict)));
        }
        files
    }
}

/// A parsed value of `__path__`, which can be matched against paths that need not exist.
pub struct PathPattern {
    /// All matches begin with this.
    prefix: PathBuf,
    /// `None` for a folder.
    globs: Option<Vec<glob::Pattern>>,
}

impl PathPattern {
    pub fn new(text: &str) -> Self {
        if Path::new(text).is_dir() {
            return Self { prefix: text.into(), globs: None };
        }
        // A search returns paths without `./` and without repeated slashes.
        let plain: PathBuf = Path::new(text.trim_start_matches("./")).components().collect();
        let plain = plain.to_string_lossy();
        Self { prefix: folder_of(&plain), globs: Some(patterns(PATH, &plain).unwrap_or_default()) }
    }

    pub fn matches(&self, path: &Path) -> bool {
        let options = glob::MatchOptions { require_literal_separator: true, ..glob::MatchOptions::new() };
        let matches =
            |globs: &Vec<glob::Pattern>| globs.iter().any(|glob| glob.matches_path_with(path, options));
        path.starts_with(&self.prefix) && self.globs.as_ref().is_none_or(matches)
    }

    /// Returns the paths in `logs` that match. The map is sorted, so only the range under `prefix` is
    /// scanned.
    fn select(&self, logs: &MissingLogs) -> Vec<PathBuf> {
        let paths = logs.range(self.prefix.clone()..).map(|(path, _)| path);
        paths
            .take_while(|path| path.starts_with(&self.prefix))
            .filter(|path| self.matches(path))
            .cloned()
            .collect()
    }
}

/// Labels of a group, which is one target: all its files are on this host.
fn labels_of_group(group: StaticLogsConfig) -> LabelsBuilder {
    let mut labels = LabelsBuilder::default();
    for (name, value) in group.labels.iter() {
        labels.set(name, value);
    }
    labels.set(discovery::ADDRESS, group.targets.first().map_or("localhost", String::as_str));
    labels
}

/// Returns the name of a container for display, from its labels before relabelling.
fn display_name(labels: &LabelsBuilder) -> Option<String> {
    if let Some(name) = labels.get("__meta_docker_container_name") {
        return Some(name.trim_start_matches('/').to_owned());
    }
    let [namespace, pod, container] =
        ["__meta_kubernetes_namespace", "__meta_kubernetes_pod_name", "__meta_kubernetes_pod_container_name"]
            .map(|name| labels.get(name));
    Some(format!("{}/{}/{}", namespace?, pod?, container?))
}

/// Sets the labels `namespace`, `pod` and `container`, for jobs without relabeling rules.
fn set_usual_labels(labels: &mut LabelsBuilder) {
    for (name, found) in [
        ("namespace", "__meta_kubernetes_namespace"),
        ("pod", "__meta_kubernetes_pod_name"),
        ("container", "__meta_kubernetes_pod_container_name"),
        ("container", "__meta_docker_container_name"),
    ] {
        if let Some(value) = labels.get(found).map(|value| value.trim_start_matches('/').to_owned()) {
            labels.set(name, &value);
        }
    }
}

/// The groups in the file at `path`, in YAML or JSON.
fn read_groups(path: &Path) -> Result<Vec<StaticLogsConfig>> {
    let text = base::text_file::read(path).map_err(|error| Error::invalid(error.to_string()))?;
    if text.trim().is_empty() {
        return Ok(Vec::new());
    }
    let groups = yaml::parse(&text).map_err(|error| Error::invalid(error.to_string()))?;
    let mut groups: Vec<StaticLogsConfig> =
        yaml::read(groups).map_err(|error| Error::invalid(error.to_string()))?;
    for group in &mut groups {
        group.labels.0.insert("__meta_filepath".to_owned(), path.to_string_lossy().into_owned());
    }
    Ok(groups)
}

/// The patterns in `text`, which is the value of `key`.
fn patterns(key: &str, text: &str) -> Result<Vec<glob::Pattern>> {
    let parse = |pattern: &String| {
        let parsed = glob::Pattern::new(pattern);
        parsed.map_err(|error| Error::invalid(format!("{key}: {pattern:?} is no pattern: {error}")))
    };
    let all = alternatives(text);
    if all.is_empty() {
        return Err(Error::invalid(format!(
            "{key}: a pattern may have {BRACES_MAX} pairs of braces and {FILES_MAX} alternatives; divide it"
        )));
    }
    all.iter().map(parse).collect()
}

/// Expands braces: `/a/{b,c}/*.log` gives `/a/b/*.log` and `/a/c/*.log`. Returns an empty list if the pattern
/// exceeds the limits.
pub(super) fn alternatives(pattern: &str) -> Vec<String> {
    let mut pending = vec![pattern.to_owned()];
    let mut found = Vec::new();
    while let Some(pattern) = pending.pop() {
        if found.len() == FILES_MAX || pattern.matches('{').count() > BRACES_MAX {
            return Vec::new();
        }
        match pattern.split_once('{').and_then(|(before, rest)| Some((before, split_choices(rest)?))) {
            Some((before, (names, after))) => {
                pending.extend(names.iter().rev().map(|name| format!("{before}{name}{after}")))
            }
            None => found.push(as_glob(&pattern)),
        }
    }
    found
}

/// Splits the text after an opening brace into its choices and the text after the closing brace. Choices may
/// contain braces: `a,{b,c}}.log` gives the choices `a` and `{b,c}`, and the rest `.log`.
fn split_choices(text: &str) -> Option<(Vec<&str>, &str)> {
    let mut choices = Vec::new();
    let mut start = 0;
    let mut depth = 0_usize;
    for (at, letter) in text.char_indices() {
        match letter {
            '{' => depth += 1,
            '}' if depth > 0 => depth -= 1,
            ',' | '}' if depth == 0 => {
                choices.push(&text[start..at]);
                start = at + 1;
                if letter == '}' {
                    return Some((choices, &text[start..]));
                }
            }
            _ => {}
        }
    }
    None
}

/// Converts a Promtail pattern to the syntax of the `glob` crate. `[^a]` becomes `[!a]`, `**` next to other
/// characters becomes `*`, and a final `**` becomes `**/*`.
fn as_glob(pattern: &str) -> String {
    let part = |part: &str| {
        let mut part = part.replace("[^", "[!");
        while part.len() > 2 && part.contains("**") {
            part = part.replace("**", "*");
        }
        part
    };
    let mut parts: Vec<String> = pattern.split('/').map(part).collect();
    if parts.last().is_some_and(|last| last == "**") {
        parts.push("*".to_owned());
    }
    parts.join("/")
}

/// Whether the file at `path` has not changed for this long.
fn rests_for(path: &Path, time: Duration) -> bool {
    let modified = fs::metadata(path).and_then(|metadata| metadata.modified());
    time.is_zero() || modified.is_ok_and(|modified| modified.elapsed().is_ok_and(|age| age >= time))
}

#[cfg(test)]
mod tests;
