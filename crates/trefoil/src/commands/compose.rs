//! `trefoil compose`: writes the configuration and the service that replace the servers of a Compose project.

use crate::args::ComposeOptions;
use crate::output::visible;
use crate::terminal::Colors;
use alertmanager::tenant::ConfigFiles;
use anyhow::{Context as _, Result, bail};
use migrate::compose::{self, COMPOSE_FILE, CONFIG_FILE, LocalCopy, Migration, Setup};
use server::{ConfigSource, error_text};
use std::io::Write as _;
use std::path::{Path, PathBuf};
use tempfile::NamedTempFile;

/// A file from an earlier run is recognised by this many leading bytes, which belong to its first comment.
const HEADER_BYTES: usize = 24;

/// Runs `trefoil compose`.
pub fn run(options: &ComposeOptions) -> Result<()> {
    let text = |text: std::ffi::OsString| text.to_string_lossy().into_owned();
    let environment = std::env::vars_os().map(|(name, value)| (text(name), text(value))).collect();
    let files = if options.files.is_empty() {
        compose::default_files(Path::new(""), &environment)?
    } else {
        options.files.clone()
    };
    if files.is_empty() {
        bail!("this directory has no compose.yaml or docker-compose.yml; name the file");
    }
    let setup = Setup { files, keep: options.keep.clone(), image: options.image.clone(), environment };
    let mut migration = compose::translate(&setup)?;
    if migration.notes.refusals.is_empty() {
        migration.notes.refusals = start_errors(&migration.local);
    }
    let notes = &migration.notes;
    let colors = Colors::stdout();
    if !notes.refusals.is_empty() {
        print_list(&colors.error("Refused:"), &notes.refusals);
        print_list(&colors.warning("Also needs attention:"), &notes.attention);
        bail!("the services cannot be replaced as they are, so nothing was written");
    }
    write_files(&migration, options.force)?;
    notes.summary.iter().for_each(|line| println!("{}", visible(line)));
    println!("Rule files checked: {}.\n", migration.local.rule_files.len());
    print_list(&colors.warning("Needs attention:"), &notes.attention);
    if options.verbose {
        print_list("Harmless:", &notes.harmless);
    } else if !notes.harmless.is_empty() {
        println!("Harmless changes: {}; --verbose lists them.\n", notes.harmless.len());
    }
    print_next_steps(&migration, &setup.files);
    Ok(())
}

/// Returns the errors with which the new server would not start.
fn start_errors(local: &LocalCopy) -> Vec<String> {
    let save = |keys: &serde_json::Value| {
        let mut file = NamedTempFile::new().context("cannot create a temporary file")?;
        file.write_all(migrate::to_yaml(keys)?.as_bytes())?;
        anyhow::Ok(file)
    };
    let settings = save(&local.settings).and_then(|file| {
        ConfigSource { config_file: Some(file.path().to_owned()), ..ConfigSource::default() }
            .verify()
            .map(drop)
    });
    let alertmanager = local.alertmanager.iter().map(|keys| {
        let file = save(keys)?;
        ConfigFiles::read(file.path()).and_then(|files| files.setup()).context("the file of Alertmanager")?;
        Ok(())
    });
    let rule_files = local.rule_files.iter().map(|path| {
        let text = base::text_file::read(path).with_context(|| format!("cannot read {}", path.display()))?;
        match rules::file::parse_file(&text).err().unwrap_or_default().first() {
            Some(error) => bail!("{}:{error}", path.display()),
            None => Ok(()),
        }
    });
    let errors = std::iter::once(settings).chain(alertmanager).chain(rule_files).filter_map(Result::err);
    errors.map(|error| format!("the server would not start: {}", error_text::with_causes(&error))).collect()
}

fn write_files(migration: &Migration, overwrites: bool) -> Result<()> {
    let files = [(CONFIG_FILE, Some(&migration.config)), (COMPOSE_FILE, migration.compose.as_ref())];
    let files: Vec<_> =
        files.into_iter().filter_map(|(name, text)| Some((migration.directory.join(name), text?))).collect();
    for (path, text) in files.iter().filter(|(path, _)| path.exists()) {
        let start = text.get(..HEADER_BYTES).unwrap_or(text);
        if !base::text_file::read(path).is_ok_and(|old| old.starts_with(start)) {
            bail!("{} exists, and this command has not written it; move it away first", path.display());
        } else if !overwrites {
            bail!("{} exists; add --force to overwrite it", path.display());
        }
    }
    for (path, text) in files {
        std::fs::write(&path, text).with_context(|| format!("cannot write {}", path.display()))?;
        println!("Wrote {}", path.display());
    }
    println!();
    Ok(())
}

fn print_list(heading: &str, notes: &[String]) {
    if !notes.is_empty() {
        println!("{heading}");
        notes.iter().for_each(|note| println!("- {}", visible(note)));
        println!();
    }
}

fn print_next_steps(migration: &Migration, files: &[PathBuf]) {
    if migration.compose.is_some() {
        let added = files.first().map(|first| first.with_file_name(COMPOSE_FILE));
        let files: Vec<_> = files.iter().chain(&added).map(|file| file.display().to_string()).collect();
        println!("Switch with:\nexport COMPOSE_FILE={}", files.join(":"));
        println!("docker compose up --detach --remove-orphans\n");
    } else {
        let expand = if migration.has_variables { " -config.expand-env=true" } else { "" };
        println!(
            "Flags are not in these files. Add those that you need, such as --storage.tsdb.retention.time, to:"
        );
        println!("trefoil -config.file={CONFIG_FILE}{expand}\n");
    }
    if !migration.notes.imports.is_empty() {
        println!("Old data appears only after you import it:");
        migration.notes.imports.iter().for_each(|line| println!("{}", visible(line)));
    }
}
