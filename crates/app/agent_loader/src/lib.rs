//! Loads the agent's configuration: its file, plus the servers and sources given on the command line.

mod data_directory;
pub mod modules;
mod remote;

pub use data_directory::DataDirectory;
pub use remote::RemoteConfig;

use agent::Programs;
use agent::hostname::hostname;
use agent_config::{AgentConfig, LogSourceConfig};
use anyhow::{Context as _, Result};
use kubernetes::OwnCluster;
use migrate::KeyEffect;
use migrate::agent::{AgentFile, AlloyEnvironment, Sources, TranslatedFiles};
use serde_json::{Map, Value, json};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

/// The server that an agent sends to if its options name none.
const DEFAULT_SERVER: &str = "http://127.0.0.1:3100";
/// Folders with the journal of systemd.
const JOURNAL_FOLDERS: [&str; 2] = ["/var/log/journal", "/run/log/journal"];
/// Promtail's default of `positions.filename`.
const PROMTAIL_POSITIONS: &str = "/var/log/positions.yaml";
const POD_FOLDER: &str = "/var/log/pods";
const DOCKER_FOLDER: &str = "/var/lib/docker/containers";
/// Extracts the service from a log path: the first name below `/var/log`, without a date or an extension.
const SERVICE_IN_PATH: &str = r"^/var/log/(?P<service_name>[^/.]+?)(?:[-_][0-9][^/]*)?(?:[/.]|$)";
/// Extracts the service of a log outside `/var/log`: the file name, without a date or an extension.
const SERVICE_IN_FILE_NAME: &str = r"/(?P<service_name>[^/.]+?)(?:[-_][0-9][^/]*)?(?:\.[^/]*)?$";
/// Extracts the service of a file with a generic name such as `access.log`: its directory, or the directory above `logs`.
const SERVICE_IN_FOLDER: &str = r"/(?P<service_name>[^/]+)/(?:logs?/)?(?:access|error|out|stdout|stderr|current|[0-9]+)(?:[-_][0-9][^/]*)?(?:\.[^/]*)?$";
/// Expressions that capture `service_name` in the absolute path of a file that the user has named. The last one that matches counts.
pub const SERVICE_IN_NAMED_PATH: [&str; 3] = [SERVICE_IN_FILE_NAME, SERVICE_IN_FOLDER, SERVICE_IN_PATH];
/// Labels with which a user can name the service of all lines. The server derives `service_name` from them.
const SERVICE_LABELS: [&str; 4] = ["service_name", "service", "app", "job"];

/// The file of an agent's configuration, and the servers, sources and settings that the command line adds.
#[derive(Clone, Debug, Default)]
pub struct ConfigSource {
    /// Files, folders and patterns to follow; `-` is standard input.
    pub paths: Vec<String>,
    /// Encoding of the files among `paths` that have no byte order mark.
    pub encoding: Option<String>,
    /// The servers that receive all data.
    pub server: Vec<String>,
    /// Configuration file, a folder with several, or a URL.
    pub config_file: Option<PathBuf>,
    /// Whether environment variables are replaced in the file.
    pub expand_env: bool,
    /// Labels of all lines, as `name=value`.
    pub label: Vec<String>,
    /// Tenant of `server`, and of a configuration at a URL.
    pub org_id: Option<String>,
    /// Token for `server`, and for a configuration at a URL.
    pub token: Option<String>,
    /// A file with CA certificates, or a certificate fingerprint. It applies to `server` and to a configuration at a URL.
    pub ca_cert: Option<String>,
    /// Data directory, which also has the copies of remote configurations and modules.
    pub data: PathBuf,
    /// Whether standard input is read instead of the sources in the file.
    pub stdin: bool,
    /// Further settings, as `KEY=VALUE`.
    pub set: Vec<String>,
    /// Programs that a remote configuration may run.
    pub allow_program: Vec<String>,
    /// Whether `config_file` is the copy of a configuration at a URL.
    pub is_copy: bool,
}

impl ConfigSource {
    /// Checks the files that `paths` name now.
    ///
    /// # Errors
    /// An invalid pattern, and a configuration among the files.
    pub fn check_paths(&self) -> Result<()> {
        for path in self.paths.iter().filter(|path| *path != "-") {
            let files = agent::dry_run::files_at(&absolute(path))?;
            if let Some(file) = files.iter().find(|file| agent::source::file::is_configuration(file)) {
                anyhow::bail!(
                    "the argument {path:?} would send the configuration {file} as a log, with its credentials; \
                     run it with --config.file={file}, or name only logs, as in 'DIRECTORY/*.log'",
                    file = file.display()
                );
            }
        }
        Ok(())
    }

    /// Programs that `file`, which was loaded from this source, may run.
    pub fn programs(&self, file: &AgentFile) -> Programs {
        self.programs_of(self.is_copy || file.has_remote_parts)
    }

    fn programs_of(&self, is_remote: bool) -> Programs {
        if is_remote { Programs::Only(self.allow_program.clone()) } else { Programs::Any }
    }
}

/// Warns if `url` uses plain HTTP, because anybody on the network path could then change the configuration.
fn warn_of_plain_http(url: &str) {
    if url.starts_with("http://") {
        tracing::warn!(
            url = base::masked::urls(url),
            "the configuration is loaded over plain HTTP, so anybody on the network path can make the agent send this host's files; \
             use https"
        );
    }
}

/// Loads the configuration that `options` name, and reads the values that it refers to from Kubernetes.
///
/// # Errors
/// The errors of [`load`], and objects of Kubernetes that cannot be read.
pub async fn load_in_cluster(options: &ConfigSource) -> Result<AgentFile> {
    modules::refresh(options).await?;
    let translated = translate(options)?;
    translated.modules.iter().for_each(|module| warn_of_plain_http(modules::origin(module)));
    let keys = migrate::agent::kubernetes_values(&translated.settings);
    if keys.is_empty() {
        return load(options);
    }
    let cluster = OwnCluster::new().context("the configuration has values of Kubernetes")?;
    load_with(options, cluster.values(&keys).await?)
}

/// Loads the configuration that `options` name. Kubernetes values are not read, and their names stand in for them.
///
/// # Errors
/// Files that cannot be read, settings of the wrong type, and programs that a remote configuration may not run.
pub fn load(options: &ConfigSource) -> Result<AgentFile> {
    load_with(options, BTreeMap::new())
}

/// Translates the file in `options` into the agent's settings.
///
/// # Errors
/// Files that cannot be read.
pub fn translate(options: &ConfigSource) -> Result<TranslatedFiles> {
    let Some(path) = &options.config_file else { return Ok(TranslatedFiles::default()) };
    let alloy_environment = AlloyEnvironment { hostname: &hostname(), modules: &modules::folder(options) };
    migrate::agent::translate(path, options.expand_env, alloy_environment)
}

fn load_with(options: &ConfigSource, kubernetes: BTreeMap<String, String>) -> Result<AgentFile> {
    let mut file = migrate::agent::load(Sources {
        file: options.config_file.as_deref(),
        expand_env: options.expand_env,
        alloy_environment: AlloyEnvironment { hostname: &hostname(), modules: &modules::folder(options) },
        command_line: settings(options)?,
        set: &options.set,
        kubernetes,
    })?;
    if file.is_translated && agent::source::plan::is_empty(&file.config) {
        anyhow::bail!(
            "the agent finds nothing to collect in this file; `trefoil check` shows what becomes of each component"
        );
    }
    if options.config_file.is_some() {
        add_external_labels(&mut file.config, &named_labels(options)?);
    }
    // Notes the variables that are expanded differently than in Promtail.
    if let Some(path) = options.config_file.as_ref().filter(|_| options.expand_env && !file.is_translated) {
        let in_folder = std::fs::read_dir(path).into_iter().flatten().flatten().map(|entry| entry.path());
        let is_yaml =
            |path: &PathBuf| path.extension().is_some_and(|ending| ending == "yaml" || ending == "yml");
        for text in
            in_folder.filter(is_yaml).chain([path.clone()]).flat_map(|path| base::text_file::read(&path))
        {
            let reason = "the agent lacks Promtail's lengths, substrings, anchored replacements and nested variables; use a plain variable";
            file.effects.extend(
                unsupported_variables(&text)
                    .map(|name| (format!("${{{name}…}}"), KeyEffect::Ignored(reason.into()))),
            );
        }
    }
    // A file that sets the disk buffer directory, as the Helm chart's does, was not written for Promtail. Taking over the positions of an
    // unrelated Promtail on the host would make the agent skip lines.
    let may_be_of_promtail = !file.is_translated && file.config.disk_buffer.directory.is_empty();
    let positions = &mut file.config.positions;
    let names_no_positions = positions.filename.is_empty() && positions.take_over.is_empty();
    if options.config_file.is_some()
        && may_be_of_promtail
        && names_no_positions
        && Path::new(PROMTAIL_POSITIONS).is_file()
    {
        // Setting `filename` instead would move the disk buffer of an existing agent.
        positions.take_over.push(PROMTAIL_POSITIONS.to_owned());
    }
    if options.stdin {
        read_stdin_only(&mut file.config);
    }
    options.programs(&file).check(&file.config)?;
    Ok(file)
}

/// Returns the names of the variables in `text` whose operators give a different value than in Promtail:
/// lengths (`${#A}`), substrings (`${A:1:2}`), anchored replacements (`${A/#x/y}`) and nested variables.
fn unsupported_variables(text: &str) -> impl Iterator<Item = &str> {
    text.split("$$").flat_map(|part| part.split("${").skip(1)).filter_map(|rest| {
        // The text was split at each `${`, so the outer one of two nested variables has no closing brace.
        let (reference, is_closed) = rest.split_once('}').map_or((rest, false), |(inner, _)| (inner, true));
        let named = reference.trim_start_matches('#');
        let operation = named.trim_start_matches(|c: char| c.is_ascii_alphanumeric() || c == '_');
        let is_substring = operation.strip_prefix(':').is_some_and(|numbers| {
            !numbers.starts_with('-') && numbers.split(':').all(|number| number.parse::<i64>().is_ok())
        });
        let is_anchored = operation.starts_with("/#") || operation.starts_with("/%");
        (!is_closed || named != reference || is_substring || is_anchored)
            .then(|| &named[..named.len() - operation.len()])
    })
}

/// Parses the pairs of `--label`.
fn named_labels(options: &ConfigSource) -> Result<BTreeMap<String, String>> {
    let mut labels = BTreeMap::new();
    for pair in &options.label {
        let (name, value) = pair
            .split_once('=')
            .with_context(|| format!("--label {pair:?} must have the form name=value"))?;
        labels.insert(name.to_owned(), value.to_owned());
    }
    Ok(labels)
}

/// Adds `labels` to the lines of all clients, as Promtail does with `-client.external-labels`. The labels of a client win.
fn add_external_labels(config: &mut AgentConfig, labels: &BTreeMap<String, String>) {
    for client in config.clients.iter_mut().chain(&mut config.client) {
        for (name, value) in labels {
            client.external_labels.0.entry(name.clone()).or_insert_with(|| value.clone());
        }
    }
}

/// Replaces all sources with standard input, which gets the labels and stages of the first source.
fn read_stdin_only(config: &mut AgentConfig) {
    let old = std::mem::take(config);
    let job = old.scrape_configs.into_iter().next().unwrap_or_default();
    let mut labels = job.static_configs.first().map(|group| group.labels.clone()).unwrap_or_default();
    labels.0.retain(|name, _| !name.starts_with("__"));
    labels.0.entry("job".to_owned()).or_insert("stdin".to_owned());
    *config = AgentConfig {
        scrape_configs: vec![LogSourceConfig {
            job_name: "stdin".to_owned(),
            stdin: Some(labels),
            pipeline_stages: job.pipeline_stages,
            find_times: job.find_times,
            send_to: job.send_to,
            ..LogSourceConfig::default()
        }],
        server: old.server,
        clients: old.clients,
        client: old.client,
        positions: old.positions,
        disk_buffer: old.disk_buffer,
        detail: old.detail,
        processors: old.processors,
        limits_config: old.limits_config,
        ..AgentConfig::default()
    };
}

/// Returns the settings that the command line in `options` adds. Without a configuration file and without
/// paths, everything on this host is collected.
fn settings(options: &ConfigSource) -> Result<Value> {
    let has_file = options.config_file.is_some();
    let mut settings = Map::new();
    let default = [DEFAULT_SERVER.to_owned()];
    let servers = if options.server.is_empty() && !has_file { &default[..] } else { &options.server };
    if !servers.is_empty() {
        let client = |server: &String| {
            let mut client = json!({
                "url": server,
                "tenant_id": options.org_id.clone().unwrap_or_default(),
                "bearer_token": options.token.clone().unwrap_or_default(),
            });
            if let Some(ca_cert) = &options.ca_cert {
                let key = if config::client::is_fingerprint(ca_cert) { "ca" } else { "ca_file" };
                client["tls_config"] = json!({key: ca_cert});
            }
            client
        };
        settings.insert("clients".to_owned(), servers.iter().map(client).collect());
    }
    let mut labels = Map::new();
    labels.insert("host".to_owned(), hostname().into());
    labels.extend(named_labels(options)?.into_iter().map(|(name, value)| (name, Value::from(value))));
    if !options.paths.is_empty() {
        settings.insert("scrape_configs".to_owned(), named_sources(options, &labels).into());
    } else if !has_file {
        settings.insert("scrape_configs".to_owned(), found_sources(&labels).into());
        settings.insert("host_metrics".to_owned(), json!({"enabled": true}));
        if Path::new(DOCKER_FOLDER).is_dir() {
            // By default, these metrics have a kubelet's labels.
            let labels = json!({"job": "cadvisor", "metrics_path": "", "node": ""});
            settings.insert("container_metrics".to_owned(), json!({"enabled": true, "labels": labels}));
        }
    }
    Ok(Value::Object(settings))
}

fn names_service(labels: &Map<String, Value>) -> bool {
    SERVICE_LABELS.iter().any(|name| labels.contains_key(*name))
}

/// Stages that take `service_name` from the path of a file, by the last of `expressions` that matches.
fn service_stages(expressions: &[&str]) -> Vec<Value> {
    let stages = expressions.iter().map(|one| json!({"regex": {"source": "filename", "expression": one}}));
    stages.chain([json!({"labels": {"service_name": ""}})]).collect()
}

/// Returns the scrape configurations for the paths on the command line.
fn named_sources(options: &ConfigSource, labels: &Map<String, Value>) -> Vec<Value> {
    // The clients of a configuration may have labels that name the service.
    let stages = if names_service(labels) || options.config_file.is_some() {
        Vec::new()
    } else {
        service_stages(&SERVICE_IN_NAMED_PATH)
    };
    let paths = &options.paths;
    let mut labels = labels.clone();
    labels.entry("job").or_insert("logs".into());
    let mut jobs = Vec::new();
    let files: Vec<Value> =
        paths.iter().filter(|path| *path != "-").map(|path| file_group(&absolute(path), &labels)).collect();
    if !files.is_empty() {
        let mut job = json!({"job_name": "files", "static_configs": files, "find_times": true, "pipeline_stages": stages});
        if let Some(encoding) = &options.encoding {
            job["encoding"] = encoding.as_str().into();
        }
        jobs.push(job);
    }
    if paths.iter().any(|path| path == "-") {
        jobs.push(json!({"job_name": "stdin", "stdin": labels, "find_times": true}));
    }
    jobs
}

/// Makes `path` absolute. Read positions are keyed by path, so paths must not depend on the working directory.
fn absolute(path: &str) -> String {
    std::path::absolute(path).map_or_else(|_| path.to_owned(), |path| path.to_string_lossy().into_owned())
}

fn file_group(path: &str, labels: &Map<String, Value>) -> Value {
    let mut labels = labels.clone();
    labels.insert("__path__".to_owned(), path.into());
    json!({"labels": labels})
}

/// Returns the log sources that exist on this host.
fn found_sources(labels: &Map<String, Value>) -> Vec<Value> {
    let with_job = |job: &str| {
        let mut labels = labels.clone();
        labels.entry("job").or_insert(job.into());
        labels
    };
    let mut files = with_job("varlogs");
    files.insert("__path__".to_owned(), "/var/log".into());
    files.insert("__path_exclude__".to_owned(), "/var/log/{pods,containers,journal}/**".into());
    let finds_services = !names_service(labels);
    let stages = if finds_services { service_stages(&[SERVICE_IN_PATH]) } else { Vec::new() };
    let groups = json!([{"labels": files}]);
    let mut jobs = vec![
        json!({"job_name": "files", "static_configs": groups, "find_times": true, "pipeline_stages": stages}),
    ];
    let is_there = |folder: &&str| Path::new(folder).is_dir();
    if JOURNAL_FOLDERS.iter().any(is_there) {
        let rule = |field: &str, label: &str| json!({"source_labels": [format!("__journal_{field}")], "target_label": label});
        let service = |field: &str, regex: &str| json!({"source_labels": [format!("__journal_{field}")], "regex": regex, "target_label": "service_name"});
        let mut rules = vec![
            rule("_systemd_unit", "unit"),
            rule("syslog_identifier", "program"),
            rule("priority_keyword", "level"),
        ];
        if finds_services {
            // The unit name, without its instance, takes precedence. Kernel and session lines have only a program name.
            rules.extend([
                service("syslog_identifier", "(.+)"),
                service("_systemd_unit", r"([^@]+)(?:@.*)?\.service"),
            ]);
        }
        jobs.push(json!({"job_name": "journal", "journal": {"labels": with_job("journal")}, "relabel_configs": rules}));
    }
    if is_there(&POD_FOLDER) {
        let stages = json!([{"cri": {"docker_fallback": true}}, {"static_labels": with_job("pods")}]);
        jobs.push(json!({"job_name": "pods", "kubernetes_sd_configs": [{}], "find_times": true, "pipeline_stages": stages}));
    }
    if is_there(&DOCKER_FOLDER) {
        let stages = json!([{"static_labels": with_job("docker")}]);
        jobs.push(json!({"job_name": "docker", "docker_sd_configs": [{}], "find_times": true, "pipeline_stages": stages}));
    }
    jobs
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn variables_that_promtail_reads_differently_are_named() {
        let text = "${#A} ${B:1:2} ${C/#a/b} ${D/%a/b} ${E:-${X}} ${F:3} ${X:-3} ${X:host} ${X#a} ${X/a/b} $${#X} ${1}";
        assert_eq!(unsupported_variables(text).collect::<String>(), "ABCDEF");
    }

    #[test]
    fn a_folder_and_the_command_line_add_to_each_other() {
        let dir = tempfile::tempdir().unwrap();
        std::fs::write(dir.path().join("1.yaml"), "clients: [{url: a}]\nscrape_configs: [{job_name: one}]")
            .unwrap();
        std::fs::write(
            dir.path().join("2.yml"),
            "scrape_configs: [{job_name: two}]\nserver: {log_level: debug}",
        )
        .unwrap();
        let options = ConfigSource {
            config_file: Some(dir.path().to_owned()),
            server: vec!["b".to_owned()],
            paths: vec!["/z.log".to_owned()],
            set: vec!["server.http_listen_port=1".to_owned()],
            ..ConfigSource::default()
        };
        let config = load(&options).unwrap().config;
        let urls: Vec<_> = config.clients.iter().map(|client| client.url.as_str()).collect();
        let jobs: Vec<_> = config.scrape_configs.iter().map(|job| job.job_name.as_str()).collect();
        assert_eq!((urls, jobs), (vec!["a", "b"], vec!["one", "two", "files"]));
        assert_eq!((config.server.http_listen_port, config.server.log_level.as_str()), (1, "debug"));
    }

    #[test]
    fn labels_of_the_command_line_reach_the_clients_of_a_file() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("promtail.yaml");
        std::fs::write(&path, "clients: [{url: a, external_labels: {zone: file}}]\nclient: {url: b}")
            .unwrap();
        let options = ConfigSource {
            config_file: Some(path),
            server: vec!["c".to_owned()],
            label: vec!["zone=flag".to_owned()],
            ..ConfigSource::default()
        };
        let config = load(&options).unwrap().config;
        let clients = config.clients.iter().chain(&config.client);
        let zones: Vec<_> = clients.map(|client| client.external_labels.0["zone"].as_str()).collect();
        assert_eq!(zones, ["file", "flag", "flag"]);
    }

    #[test]
    fn without_a_file_everything_on_this_machine_is_collected() {
        let config = load(&ConfigSource::default()).unwrap().config;
        assert_eq!(config.clients[0].url, "http://127.0.0.1:3100");
        assert!(config.scrape_configs[0].find_times && config.host_metrics.enabled);
        agent::runtime::check(&config, agent::stage::reject_filters).unwrap();
    }

    #[test]
    fn each_named_file_has_the_service_in_its_path() {
        let dir = tempfile::tempdir().unwrap();
        let services = |file: &str, label: &[&str]| {
            let path = dir.path().join(file);
            base::file::create_directory(path.parent().unwrap()).unwrap();
            std::fs::write(&path, "a\n").unwrap();
            let label = label.iter().map(|pair| (*pair).to_owned()).collect();
            let options =
                ConfigSource { paths: vec![path.display().to_string()], label, ..ConfigSource::default() };
            let mut found = Vec::new();
            agent::dry_run::run(
                &load(&options).unwrap().config,
                agent::stage::reject_filters,
                &mut |entry| found.extend(entry.labels.get("service_name").map(|name| name.to_string())),
            )
            .unwrap();
            found
        };
        for (file, service) in [
            ("app.log", "app"),
            ("logs/mail-worker-2027-01-05.log", "mail-worker"),
            ("nginx/access.log", "nginx"),
            ("shop/logs/error.log", "shop"),
        ] {
            assert_eq!(services(file, &[]), [service]);
        }
        assert_eq!(services("app.log", &["app=shop"]), [""; 0]);
    }

    #[test]
    fn the_service_of_a_log_is_in_its_path_unless_the_user_names_one() {
        let stages = |label: &[&str]| {
            let label = label.iter().map(|pair| (*pair).to_owned()).collect();
            load(&ConfigSource { label, ..ConfigSource::default() }).unwrap().config.scrape_configs[0]
                .pipeline_stages
                .len()
        };
        assert_eq!((stages(&["site=eu"]), stages(&["app=shop"])), (2, 0));
    }
}
