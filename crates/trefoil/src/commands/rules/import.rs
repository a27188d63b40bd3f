//! `trefoil rules import`: writes Grafana's own rules and contact points as files for this server.

use crate::args::RulesImportOptions;
use crate::terminal::Colors;
use alertmanager::config::Config;
use anyhow::{Context as _, Result, bail};
use rules::file::{parse_file, parse_group, to_yaml};
use serde_json::{Value, json};
use std::io::Write as _;
use std::os::unix::fs::OpenOptionsExt as _;

/// Runs `trefoil rules import`.
pub fn run(options: &RulesImportOptions) -> Result<()> {
    let files =
        options.files.iter().map(|path| migrate::read_yaml(path, false)).collect::<Result<Vec<_>>>()?;
    let check =
        |rule: &Value| parse_group(&json!({"name": "imported", "rules": [rule]}).to_string()).map(drop);
    let mut alerting = migrate::grafana::translate(&files, &check, &|name| std::env::var(name).ok())?;
    // Name, text and permissions of each file. Receivers have secrets.
    let mut outputs = Vec::new();
    let left_out = &mut alerting.report.left_out;
    if !alerting.groups.is_empty() {
        let text = to_yaml(&json!({"groups": alerting.groups}))?;
        left_out
            .extend(parse_file(&text).err().into_iter().flatten().map(|error| format!("rules.yaml:{error}")));
        outputs.push(("rules.yaml", text, 0o644));
    }
    if let Some(config) = &alerting.alertmanager {
        let text = to_yaml(config)?;
        left_out.extend(Config::parse(&text).err().map(|error| format!("alertmanager.yml: {error}")));
        outputs.push(("alertmanager.yml", text, 0o600));
    }
    if let Some((name, ..)) = outputs.iter().find(|(name, ..)| options.to.join(name).exists()) {
        bail!("{} exists already; name another folder with --to", options.to.join(name).display());
    }
    std::fs::create_dir_all(&options.to)
        .with_context(|| format!("cannot create {}", options.to.display()))?;
    for (name, text, mode) in outputs {
        let path = options.to.join(name);
        let file = std::fs::File::options().write(true).create_new(true).mode(mode).open(&path);
        file.and_then(|mut file| file.write_all(text.as_bytes()))
            .with_context(|| format!("cannot write {}", path.display()))?;
        println!("wrote {}", path.display());
    }
    let colors = Colors::stdout();
    let report = &alerting.report;
    report.changed.iter().for_each(|sentence| println!("{}: {sentence}", colors.warning("changed")));
    report.left_out.iter().for_each(|sentence| println!("{}: {sentence}", colors.error("left out")));
    if !report.left_out.is_empty() {
        bail!("the files lack what is named above as left out; add it before Grafana stops alerting");
    }
    Ok(())
}
