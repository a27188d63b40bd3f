//! The command line of a replaced container, and the defaults of its image.

use super::project::{self, text};
use super::variables::Variables;
use crate::flags;
use crate::product::Product;
use anyhow::{Result, bail};
use serde_json::Value;

/// Facts about the official image of a product.
pub struct Image {
    pub product: Product,
    /// Name of the image and of its program.
    pub name: &'static str,
    /// Arguments if the service has no `command`.
    command: &'static str,
    /// The directory against which relative paths are resolved.
    pub working_directory: &'static str,
    /// Configuration file in the image, and the settings of that file that matter here.
    pub config: (&'static str, &'static str),
    /// Default of the HTTP port.
    pub port: u16,
}

/// The official images. The new server gets the HTTP port of the first image in this list that the project
/// uses, because agents push to these ports.
pub const IMAGES: [Image; 5] = [
    Image {
        product: Product::Loki,
        name: "loki",
        command: "-config.file=/etc/loki/local-config.yaml",
        working_directory: "/",
        config: ("/etc/loki/local-config.yaml", "{auth_enabled: false, common: {path_prefix: /loki}}"),
        port: 3100,
    },
    Image {
        product: Product::Mimir,
        name: "mimir",
        command: "",
        working_directory: "/",
        config: ("", ""),
        port: 8080,
    },
    Image {
        product: Product::Prometheus,
        name: "prometheus",
        command: "--config.file=/etc/prometheus/prometheus.yml --storage.tsdb.path=/prometheus",
        working_directory: "/prometheus",
        config: (
            "/etc/prometheus/prometheus.yml",
            "{global: {scrape_interval: 15s, evaluation_interval: 15s}}",
        ),
        port: 9090,
    },
    Image {
        product: Product::Tempo,
        name: "tempo",
        command: "",
        working_directory: "/",
        config: ("", ""),
        port: 3200,
    },
    Image {
        product: Product::Alertmanager,
        name: "alertmanager",
        command: "--config.file=/etc/alertmanager/alertmanager.yml --storage.path=/alertmanager",
        working_directory: "/alertmanager",
        config: ("/etc/alertmanager/alertmanager.yml", "{}"),
        port: 9093,
    },
];

/// Prefixes of the flags whose values affect the translation. Variables in these flags are expanded.
const DECIDING_FLAGS: [&str; 7] =
    ["auth.", "config.", "multitenancy.", "server.", "storage.tsdb.path", "target", "web."];

/// The name of `image` without registry, owner and version.
pub fn image_name(image: &str) -> &str {
    let image = image.split('@').next().unwrap_or_default();
    image.rsplit('/').next().unwrap_or_default().split(':').next().unwrap_or_default()
}

/// A parsed command line.
#[derive(Default)]
pub struct CommandLine {
    pub config_file: Option<String>,
    pub expands_env: bool,
    /// The `KEY=VALUE` pairs that the flags translate to.
    pub pairs: Vec<String>,
}

impl CommandLine {
    pub fn of_service(name: &str, service: &Value, image: &Image, variables: &mut Variables) -> Result<Self> {
        let mut words = |key: &str| match &service[key] {
            Value::String(line) => split_words(&variables.keep_of_compose(name, line)),
            list => {
                project::items(list).iter().map(|word| variables.keep_of_compose(name, &text(word))).collect()
            }
        };
        let entrypoint = words("entrypoint");
        let command = words("command");
        let mut args = match entrypoint.split_first() {
            None if command.is_empty() => split_words(image.command),
            None => command,
            Some((program, rest)) if image_name(program) == image.name => [rest, &command].concat(),
            Some((program, _)) => bail!(
                "its entrypoint is {program}, so its flags and configuration are not known; name the final configuration files \
                 instead of the Compose file"
            ),
        };
        // Some commands repeat the program name as the first argument, which the servers ignore.
        if args.first().is_some_and(|first| !first.starts_with('-') && image_name(first) == image.name) {
            args.remove(0);
        }
        for arg in &mut args {
            if DECIDING_FLAGS.iter().any(|start| arg.trim_start_matches('-').starts_with(start)) {
                *arg = variables.resolve(arg);
            }
            if arg.starts_with("--enable-feature") && arg.split(['=', ',']).any(|feature| feature == "agent")
            {
                bail!("it runs in agent mode and stores nothing; add `--keep {name}`");
            }
        }
        Self::parse(args)
    }

    fn parse(args: Vec<String>) -> Result<Self> {
        let mut line = Self::default();
        let mut args = flags::server_arguments(args).into_iter().peekable();
        while let Some(arg) = args.next() {
            let (flag, value) =
                arg.split_once('=').map_or((arg.as_str(), None), |(flag, value)| (flag, Some(value)));
            let value = value.map(str::to_owned).or_else(|| args.next_if(|next| !next.starts_with('-')));
            match (flag, value) {
                ("--config.file", value) => line.config_file = value,
                ("--config.expand-env", value) => {
                    line.expands_env = value.is_none_or(|value| value != "false");
                }
                ("--target", Some(target)) => line.pairs.push(format!("target={target}")),
                ("--loki-flag", Some(pair)) => line.pairs.push(pair),
                ("--print-config-stderr", _) => {}
                _ => bail!(
                    "the argument {flag} is not supported; remove it, or leave the service as it is with --keep"
                ),
            }
        }
        Ok(line)
    }

    /// Removes the pairs whose keys begin with one of `starts`, and returns them.
    pub fn take(&mut self, starts: &[&str]) -> Vec<String> {
        self.pairs.extract_if(.., |pair| starts.iter().any(|start| pair.starts_with(start))).collect()
    }
}

/// Splits a command at the spaces outside of quotes.
fn split_words(line: &str) -> Vec<String> {
    let mut words = Vec::new();
    let mut word = String::new();
    let mut quote = None;
    for c in line.replace("\\\n", " ").chars().chain([' ']) {
        match (c, quote) {
            ('"' | '\'', None) => quote = Some(c),
            (_, Some(open)) if c == open => quote = None,
            (_, None) if c.is_whitespace() => {
                words.extend((!word.is_empty()).then(|| std::mem::take(&mut word)));
            }
            _ => word.push(c),
        }
    }
    words
}
