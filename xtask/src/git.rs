//! Questions to git about the checkout.

use crate::{command, source};
use std::collections::BTreeSet;
use std::path::Path;
use std::process::{Command, Stdio};

/// A command of git that runs in `folder`.
pub fn command(folder: &Path, args: &[&str]) -> Command {
    let mut git = Command::new("git");
    git.args(args).current_dir(folder);
    git
}

/// The output of git in `folder`, without the last line break.
pub fn output(folder: &Path, args: &[&str]) -> Result<String, String> {
    Ok(command::output(&mut command(folder, args))?.trim_end_matches('\n').to_owned())
}

/// The output of git in `folder`, or `None` if git fails or prints nothing.
pub fn answer(folder: &Path, args: &[&str]) -> Option<String> {
    let done = command(folder, args).stderr(Stdio::null()).output().ok()?;
    let text = String::from_utf8_lossy(&done.stdout).trim().to_owned();
    (done.status.success() && !text.is_empty()).then_some(text)
}

/// The files and links of the working tree that are tracked or not ignored.
pub fn files(folder: &Path) -> Result<Vec<String>, String> {
    let list = output(folder, &["ls-files", "--cached", "--others", "--exclude-standard", "-z"])?;
    let names: BTreeSet<&str> = list.split_terminator('\0').collect();
    let exists = |name: &&str| folder.join(name).symlink_metadata().is_ok_and(|entry| !entry.is_dir());
    Ok(names.into_iter().filter(exists).map(str::to_owned).collect())
}

/// The files in which the working tree differs from `revision`.
pub fn files_changed_since(folder: &Path, revision: &str) -> Result<BTreeSet<String>, String> {
    // A moved file concerns both of its places.
    let tracked = output(folder, &["diff", "--name-only", "--no-renames", "-z", revision, "--"])?;
    let untracked = output(folder, &["ls-files", "--others", "--exclude-standard", "-z"])?;
    Ok((tracked + &untracked).split_terminator('\0').map(str::to_owned).collect())
}

/// A command that commits the index of `folder`, whatever the user has configured.
pub fn commit_command(folder: &Path, message: &str) -> Command {
    let settings = ["user.name=trefoil", "user.email=trefoil@localhost", "commit.gpgSign=false"];
    let mut git = command(folder, &[]);
    git.args(settings.iter().flat_map(|setting| ["-c", setting]));
    git.args(["commit", "--quiet", "--no-verify", "--allow-empty", "--message", message]);
    git
}

/// The hash that git would give to a file with `text`.
pub fn hash(text: &str) -> Result<String, String> {
    let hash = command::filter(&mut command(&source::root(), &["hash-object", "--stdin"]), text)?;
    Ok(hash.trim().to_owned())
}

/// Prints the first of the changed `files`.
pub fn print_files(files: &BTreeSet<String>) {
    const LISTED_FILES: usize = 12;
    files.iter().take(LISTED_FILES).for_each(|file| println!("  {file}"));
    if files.len() > LISTED_FILES {
        println!("  and {} more", files.len() - LISTED_FILES);
    }
}
