//! `trefoil setup`: asks for the choices that `server::setup` needs, stores a profile, and prints the next commands.

use super::profile;
use super::shell::quoted;
use crate::args::{ConnectionOptions, SetupOptions, variable};
use crate::greeting::program;
use crate::terminal::{Colors, prompt};
use anyhow::{Context as _, Result, bail};
use base::Clock;
use config::client::TlsClientConfig;
use server::setup::{Choices, Outcome, Runtime, Setup, service};
use std::path::PathBuf;

/// Runs `trefoil setup`.
pub fn run(mut options: SetupOptions) -> Result<()> {
    let setup = Setup::find(options.config_file.clone(), options.data.clone())?;
    let choices = choose(&setup, &mut options)?;
    let ca_file =
        options.ca_cert.map(std::path::absolute).transpose()?.map(|file| file.display().to_string());
    network::check_client_config(&TlsClientConfig::trusting(ca_file.as_deref().unwrap_or_default()))
        .context("cannot use --ca-cert")?;
    let outcome = setup.apply(&choices, Clock::System.now_ns())?;
    let ca_cert = outcome.fingerprint.clone().or(ca_file);

    // The tokens exist now, so no further failure may keep them from being printed.
    let connection = ConnectionOptions {
        token: Some(outcome.admin_token.clone()),
        ca_cert: ca_cert.clone().map(PathBuf::from),
        ..ConnectionOptions::default()
    };
    let has_profile = warn_on_error(profile::remember(&outcome.local_url, &connection)).is_some();
    let has_agent = setup.runtime == Runtime::Service
        && warn_on_error(service::configure_agent(&outcome.url, &outcome.agent_token, ca_cert.as_deref()))
            == Some(true);
    print_files(&setup, &outcome, has_profile);
    print_start(&setup, &choices, &outcome, has_agent);
    print_clients(&outcome, ca_cert.as_deref(), has_agent);
    for name in [variable("TREFOIL_ADDR", "LOKI_ADDR"), "TREFOIL_TOKEN"] {
        if std::env::var_os(name).is_some() {
            warn(&format!("{name} is set, and wins over the new profile; unset it."));
        }
    }
    Ok(())
}

fn choose(setup: &Setup, options: &mut SetupOptions) -> Result<Choices> {
    let certificate = options.tls_cert.clone().zip(options.tls_key.clone());
    let mut choices = Choices { hosts: options.host.clone(), port: options.port, certificate };
    if !choices.hosts.is_empty() {
        return Ok(choices);
    }
    if prompt::can_ask() && choices.certificate.is_none() && !setup.config.server.http_tls_config.is_set() {
        let file = prompt::ask("File with the server's certificate, or nothing for a self-signed one", "")?;
        if !file.is_empty() {
            choices.certificate = Some((file.into(), prompt::ask("File with its private key", "")?.into()));
            let ca = prompt::ask("File with its CA, or nothing if the system trusts it", "")?;
            options.ca_cert = options.ca_cert.take().or((!ca.is_empty()).then(|| ca.into()));
        }
    }
    // Other hosts do not know the name of a container.
    let own_name = || (setup.runtime != Runtime::Container).then(base::platform::host_name);
    let mut names = setup.name_of_certificate(&choices).or_else(own_name).unwrap_or_default();
    if prompt::can_ask() {
        names = prompt::ask("Names or addresses under which other hosts reach this server", &names)?;
    }
    choices.hosts = names.split([',', ' ']).filter(|name| !name.is_empty()).map(str::to_owned).collect();
    if choices.hosts.is_empty() {
        bail!("other hosts need a name or address of this server; add --host NAME");
    }
    Ok(choices)
}

fn print_files(setup: &Setup, outcome: &Outcome, has_profile: bool) {
    println!("{}", Colors::stdout().bold("Trefoil is set up with TLS and tokens."));
    let earlier =
        outcome.earlier_file.as_ref().map(|file| format!(" (the earlier one is {})", file.display()));
    println!("  configuration  {}{}", setup.file.display(), earlier.unwrap_or_default());
    println!("  data           {}", outcome.data.display());
    let kind = if outcome.fingerprint.is_some() { " (self-signed)" } else { "" };
    println!("  certificate    {}{kind}", outcome.certificate_file);
    if let Some(directory) = profile::directory().filter(|_| has_profile) {
        println!("  profile        {} (commands of this user now use this server)", directory.display());
    }
}

fn print_start(setup: &Setup, choices: &Choices, outcome: &Outcome, has_agent: bool) {
    let flags: String = outcome.flags.iter().map(|flag| format!(" {}", quoted(flag))).collect();
    match setup.runtime {
        Runtime::Shell => print_step("Start the server, or restart it:", &format!("{}{flags}", program())),
        Runtime::Container if flags.is_empty() => {
            println!("\nStart a container with this volume, or restart it, and publish its port.");
        }
        Runtime::Container => {
            print_step("Start a container with this volume and these arguments:", flags.trim())
        }
        Runtime::Service => {
            let (what, units) = if has_agent {
                ("the server and this host's agent", "trefoil trefoil-agent")
            } else {
                ("the server", "trefoil")
            };
            // `enable` also reloads the units.
            print_step(
                &format!("Start {what}:"),
                &format!("sudo systemctl enable {units} && sudo systemctl restart {units}"),
            );
        }
    }
    if setup.has_credentials(choices) {
        println!("The service reads the certificate at its start, so restart it after each renewal.");
    }
}

fn print_clients(outcome: &Outcome, ca_cert: Option<&str>, has_agent: bool) {
    let url = quoted(&outcome.url);
    let trust = ca_cert.map(|ca| format!(" --ca-cert {}", quoted(ca))).unwrap_or_default();
    let open = format!(
        "Open {}/ and sign in with the administrator's token. Both tokens are shown only now.",
        outcome.url
    );
    print_step(&open, &outcome.admin_token);
    print_step(
        "Start an agent on each host that you want to monitor:",
        &format!("TREFOIL_TOKEN={} trefoil agent --server {url}{trust}", outcome.agent_token),
    );
    if has_agent {
        println!(
            "On a host with the package, copy {} there, and enable the unit trefoil-agent.",
            service::AGENT_FILE
        );
    }
    print_step("To use the command line on another host:", &format!("trefoil login --addr {url}{trust}"));
    if ca_cert.is_some() && outcome.fingerprint.is_none() {
        println!("Other hosts need a copy of the CA's file.");
    }
}

fn print_step(text: &str, command: &str) {
    println!("\n{text}\n  {}", Colors::stdout().bold(command));
}

fn warn_on_error<T>(result: Result<T>) -> Option<T> {
    result.inspect_err(|error| warn(&format!("{error:#}"))).ok()
}

fn warn(text: &str) {
    eprintln!("{}", Colors::stderr().warning(text));
}
