//! Prepares a single server for a team: TLS, the first tokens, and a configuration that requires both.
//!
//! Everything is checked before the first write, and the configuration is changed only after the files that
//! it names exist. A failed setup can therefore be repeated.

pub mod service;

use crate::ConfigSource;
use crate::external_url::{external_url, local_url};
use crate::installation::setup_certificate::{CERTIFICATE_FILE, KEY_FILE};
use crate::installation::{Installation, SERVICE_FILE, default_file, setup_link};
use anyhow::{Context as _, Result, bail, ensure};
use auth::Tenancy;
use auth::token::{Permission, Permissions, Token, TokenFile, TokenRequest};
use base::file::{create_directory, replace_file, replace_file_with_mode};
use config::Config;
use config::tls::TlsConfig;
use migrate::Product;
use migrate::edit::{KeyChange, change_keys};
use network::certificate::{self, ServerCertificate};
use network::{PortTls, listen};
use serde_json::json;
use std::net::IpAddr;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf, absolute};

const FILE_NAME: &str = "trefoil.yaml";
const NEW_FILE: &str =
    "# `trefoil config --reference` explains every key, and `trefoil check` validates this file.\n";

/// How the server is run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Runtime {
    Shell,
    /// The systemd unit of the package.
    Service,
    Container,
}

/// A new or existing server that lacks tokens or TLS.
pub struct Setup {
    pub runtime: Runtime,
    /// The configuration file, which may not exist yet.
    pub file: PathBuf,
    /// The settings before the setup.
    pub config: Config,
    /// The text of the file; `None` if it does not exist.
    text: Option<String>,
    data: PathBuf,
    /// Whether the data directory must be written into the file.
    sets_data: bool,
}

/// The decisions of the operator.
#[derive(Default)]
pub struct Choices {
    /// Host names and addresses at which other hosts reach the server. Printed URLs use the first one.
    pub hosts: Vec<String>,
    pub port: Option<u16>,
    /// The files of an existing certificate and its key.
    pub certificate: Option<(PathBuf, PathBuf)>,
}

/// The result of a setup: the URLs, certificate and tokens that clients need.
pub struct Outcome {
    pub url: String,
    /// The URL for commands on the server's host, which may not know its own public name.
    pub local_url: String,
    pub certificate_file: String,
    /// The fingerprint of a self-signed certificate.
    pub fingerprint: Option<String>,
    pub admin_token: String,
    pub agent_token: String,
    pub data: PathBuf,
    /// The copy of the earlier configuration file.
    pub earlier_file: Option<PathBuf>,
    /// The flags that the server needs in this working directory.
    pub flags: Vec<String>,
}

impl Setup {
    /// Finds the server that `file` and `data` identify. If neither is given, it is the server in the working
    /// directory or, for root, the service installed by the package.
    ///
    /// # Errors
    /// An invalid configuration, and a server that this command cannot set up.
    pub fn find(file: Option<PathBuf>, data: Option<PathBuf>) -> Result<Self> {
        let is_local =
            data.is_some() || Path::new(FILE_NAME).exists() || Product::Trefoil.default_directory().exists();
        let has_service =
            !is_local && rustix::process::geteuid().is_root() && Path::new(SERVICE_FILE).exists();
        let is_named = file.is_some();
        let file = match (file, default_file()) {
            (Some(file), _) => file,
            (None, Some(mounted))
                if !setup_link::names_only_directory(&migrate::read_yaml(&mounted, true)?) =>
            {
                mounted
            }
            (None, None) if has_service => SERVICE_FILE.into(),
            (None, _) => FILE_NAME.into(),
        };
        let file = absolute(file)?;
        let runtime = match default_file() {
            Some(_) => Runtime::Container,
            None if file == Path::new(SERVICE_FILE) => Runtime::Service,
            None => Runtime::Shell,
        };
        let text = file.exists().then(|| base::text_file::read(&file)).transpose();
        let text = text.with_context(|| format!("cannot read {}", file.display()))?;
        let sets_data = text.is_none() || data.is_some();
        let config_file = text.is_some().then(|| file.clone());
        let installation = Installation::find(ConfigSource {
            config_file,
            data,
            expand_env: true,
            ..ConfigSource::default()
        })?;
        if let Some(earlier) = installation.last_file()
            && (text.is_none() || !is_named)
            && earlier != file
            && Some(earlier) != default_file().as_deref()
        {
            bail!(
                "this server has last run with another file than {}; add -config.file={}",
                file.display(),
                earlier.display()
            );
        }
        let config = installation.load()?.config;
        check_kind(&config, installation.product())?;
        let data = absolute(&config.common.path_prefix)?;
        Ok(Self { runtime, file, config, text, data, sets_data })
    }

    /// Returns the first host name in the certificate that the server will present, if that certificate
    /// already exists.
    pub fn name_of_certificate(&self, choices: &Choices) -> Option<String> {
        let certificate = ServerCertificate::read(&self.existing_tls(choices).ok()??).ok()?;
        certificate.names().into_iter().find(|name| certificate::is_host(name))
    }

    /// Writes the certificate, the tokens and the configuration.
    ///
    /// # Errors
    /// Invalid `choices`, and files that cannot be written.
    pub fn apply(&self, choices: &Choices, now_ns: i64) -> Result<Outcome> {
        let host = choices.hosts.first().context("the server needs a name; add --host NAME")?;
        let existing = self.existing_tls(choices)?;
        check_hosts(&choices.hosts, existing.as_ref())?;
        let mut config = self.config.clone();
        config.server.http_listen_port = choices.port.unwrap_or(config.server.http_listen_port);
        let address = listen::address(host, config.server.http_listen_port);
        let url = format!("https://{address}{}", config.server.http_path_prefix.trim_end_matches('/'));
        let tls = existing
            .clone()
            .unwrap_or_else(|| tls_config(&self.data.join(CERTIFICATE_FILE), &self.data.join(KEY_FILE)));
        let text = change_keys(self.text.as_deref().unwrap_or(NEW_FILE), &self.changes(choices, &tls, &url))
            .with_context(|| format!("cannot change {}", self.file.display()))?;

        let earlier_file = self.keep_earlier_file()?;
        create_directory(&self.data).with_context(|| format!("cannot create {}", self.data.display()))?;
        if existing.is_none() {
            self.write_self_signed(&choices.hosts, &tls, now_ns)?;
        }
        if self.has_credentials(choices) {
            service::pass_certificate(&tls)?;
        }
        let admin_token =
            self.add_token("admin", [Permission::Admin, Permission::Read, Permission::Write].into(), now_ns)?;
        let agent_token = self.add_token("agents", [Permission::Push].into(), now_ns)?;
        // The file may be a link into a repository.
        replace_file(
            &std::fs::canonicalize(&self.file).unwrap_or_else(|_| self.file.clone()),
            text.as_bytes(),
        )?;
        setup_link::create(&self.data, &self.file)?;

        let fingerprint = ServerCertificate::read(&tls)?.fingerprint_if_self_signed();
        config.server.http_tls_config = tls.clone();
        if api::is_loopback(&config.server.http_listen_address) {
            config.server.http_listen_address.clear();
        }
        Ok(Outcome {
            local_url: if fingerprint.is_some() { local_url(&config) } else { url.clone() },
            url,
            certificate_file: tls.cert_file,
            fingerprint,
            admin_token,
            agent_token,
            data: self.data.clone(),
            earlier_file,
            flags: self.flags(&text),
        })
    }

    /// The certificate of `choices` or of the configuration; `None` if one must be created.
    fn existing_tls(&self, choices: &Choices) -> Result<Option<TlsConfig>> {
        Ok(match &choices.certificate {
            Some((certificate, key)) => Some(tls_config(&absolute(certificate)?, &absolute(key)?)),
            None => Some(self.config.server.http_tls_config.clone()).filter(TlsConfig::is_set),
        })
    }

    /// Whether systemd must pass the certificate to the service, whose dynamic user cannot read a private key.
    pub fn has_credentials(&self, choices: &Choices) -> bool {
        self.runtime == Runtime::Service && choices.certificate.is_some()
    }

    fn changes(&self, choices: &Choices, tls: &TlsConfig, url: &str) -> Vec<KeyChange> {
        let config = &self.config;
        let mut changes = Vec::new();
        if self.sets_data {
            changes.push(("common.path_prefix", Some(json!(self.data.to_string_lossy()))));
        }
        if api::is_loopback(&config.server.http_listen_address) {
            changes.push(("server.http_listen_address", None));
        }
        changes.extend(choices.port.map(|port| ("server.http_listen_port", Some(json!(port)))));
        if *tls != config.server.http_tls_config {
            let tls = if self.has_credentials(choices) { &service::passed_certificate() } else { tls };
            changes.extend([
                ("server.http_tls_config.cert", None),
                ("server.http_tls_config.key", None),
                ("server.http_tls_config.cert_file", Some(json!(tls.cert_file))),
                ("server.http_tls_config.key_file", Some(json!(tls.key_file))),
            ]);
        }
        if sessions::settings::external_url(config).is_empty() {
            changes.push(("ruler.external_url", Some(json!(url))));
        }
        changes.push(("trefoil.require_token", Some(json!(true))));
        // A browser on the server's own host reaches these names over the loopback interface.
        let known = &config.trefoil.allowed_hosts;
        let is_new =
            |host: &&String| host.parse::<IpAddr>().is_err() && *host != "localhost" && !known.contains(host);
        let hosts: Vec<&String> = known.iter().chain(choices.hosts.iter().filter(is_new)).collect();
        changes.extend((hosts.len() > known.len()).then(|| ("trefoil.allowed_hosts", Some(json!(hosts)))));
        changes
    }

    /// Backs up an existing configuration file, because the sections that change lose their comments. Returns
    /// the path of the copy, or `None` if there was no file.
    fn keep_earlier_file(&self) -> Result<Option<PathBuf>> {
        if self.text.is_none() {
            let directory = self.file.parent().unwrap_or(&self.file);
            create_directory(directory).with_context(|| format!("cannot create {}", directory.display()))?;
            return Ok(None);
        }
        let copy = self.file.with_added_extension("bak");
        std::fs::copy(&self.file, &copy).with_context(|| format!("cannot write {}", copy.display()))?;
        Ok(Some(copy))
    }

    fn write_self_signed(&self, hosts: &[String], tls: &TlsConfig, now_ns: i64) -> Result<()> {
        let local = ["localhost", "127.0.0.1", "::1"]
            .map(str::to_owned)
            .into_iter()
            .filter(|name| !hosts.contains(name));
        let new = certificate::self_signed(&hosts.iter().cloned().chain(local).collect::<Vec<_>>(), now_ns)?;
        replace_file_with_mode(Path::new(&tls.cert_file), new.certificate.as_bytes(), 0o644)?;
        replace_file_with_mode(Path::new(&tls.key_file), new.key.as_bytes(), 0o600)?;
        // When root runs the setup, the key must belong to the server's user, who owns the data directory.
        if rustix::process::geteuid().is_root() {
            let owner = std::fs::metadata(&self.data)?;
            std::os::unix::fs::lchown(&tls.key_file, Some(owner.uid()), Some(owner.gid()))
                .with_context(|| format!("cannot give {} to the owner of its directory", tls.key_file))?;
        }
        Ok(())
    }

    /// Creates a token and returns its secret. If `name` is taken, a number is appended to it.
    fn add_token(&self, name: &str, permissions: Permissions, now_ns: i64) -> Result<String> {
        let file = TokenFile::new(self.config.token_file());
        let known = file.read()?;
        let numbered = (2..known.len() + 2).map(|number| format!("{name}-{number}"));
        let name = std::iter::once(name.to_owned())
            .chain(numbered)
            .find(|name| known.iter().all(|token| token.name != *name));
        let mut request =
            TokenRequest { name: name.unwrap_or_default(), permissions, ..TokenRequest::default() };
        Tenancy::with_tokens_required(&self.config).add_only_tenant(&mut request)?;
        let (secret, token) = Token::create(request, now_ns)?;
        file.add(token)?;
        Ok(secret)
    }

    /// Returns the flags that the server needs to start with the configuration `text` from this working
    /// directory.
    fn flags(&self, text: &str) -> Vec<String> {
        let found = Installation::find(ConfigSource { expand_env: true, ..ConfigSource::default() });
        let is_found = found.is_ok_and(|found| found.config_file() == Some(&self.file));
        let file = (!is_found).then(|| format!("-config.file={}", self.file.display()));
        file.into_iter().chain(text.contains("${").then(|| "-config.expand-env".to_owned())).collect()
    }
}

fn tls_config(certificate: &Path, key: &Path) -> TlsConfig {
    let cert_file = certificate.display().to_string();
    let key_file = key.display().to_string();
    TlsConfig { cert_file, key_file, ..TlsConfig::default() }
}

fn check_kind(config: &Config, product: Product) -> Result<()> {
    let by_hand =
        "set trefoil.require_token and server.http_tls_config yourself, and run `trefoil token create`";
    ensure!(product == Product::Trefoil, "this is a configuration of {product}; {by_hand}");
    ensure!(!config.joins_cluster(), "this is a node of a cluster; {by_hand}");
    ensure!(
        !Tenancy::with_tokens_required(config).has_several(),
        "this server has several tenants; {by_hand}"
    );
    ensure!(
        !(config.trefoil.require_token && config.server.http_tls_config.is_set()),
        "the server at {} already has tokens and TLS; `trefoil token create` adds a token, and `trefoil login` a profile. For a new \
         certificate, remove server.http_tls_config first",
        external_url(config)
    );
    Ok(())
}

/// Checks that the server would start with an `existing` certificate, and that clients would accept it for `hosts`.
fn check_hosts(hosts: &[String], existing: Option<&TlsConfig>) -> Result<()> {
    if let Some(host) = hosts.iter().find(|host| !certificate::is_host(host)) {
        bail!("{host:?} is neither a DNS name nor an IP address; an example is --host logs.example.org");
    }
    let Some(tls) = existing else { return Ok(()) };
    PortTls::open("server.http_tls_config", tls, &[])?;
    let certificate = ServerCertificate::read(tls)?;
    if let Some(host) = hosts.iter().find(|host| !certificate.is_for(host)) {
        bail!(
            "the certificate is not made for {host}; its DNS names are {:?}, so change --host",
            certificate.names()
        );
    }
    Ok(())
}
