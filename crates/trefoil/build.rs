//! Passes the git revision, its branch, the compiler version, the profile and the names of the project's crates to the program. Reads git's
//! files directly, so that a build does not need git.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    let (revision, branch) = given_revision().or_else(revision_and_branch).unwrap_or_default();
    println!("cargo::rustc-env=TREFOIL_SHORT_REVISION={}", revision.get(..12).unwrap_or("unknown"));
    println!("cargo::rustc-env=TREFOIL_REVISION={revision}");
    println!("cargo::rustc-env=TREFOIL_BRANCH={branch}");
    println!("cargo::rustc-env=TREFOIL_COMPILER={}", compiler_version().unwrap_or_default());
    println!("cargo::rustc-env=TREFOIL_PROFILE={}", std::env::var("PROFILE").unwrap_or_default());
    println!("cargo::rustc-env=TREFOIL_CRATES={}", own_crates().join(","));
}

/// The crates whose log level the operator sets. They come from the manifest of the workspace, so that a new one cannot be forgotten.
fn own_crates() -> Vec<String> {
    let manifest = read_watched(&Path::new(env!("CARGO_MANIFEST_DIR")).join("../../Cargo.toml"));
    let manifest = manifest.expect("the manifest of the workspace");
    let names = manifest.lines().filter_map(|line| Some(line.split_once(" = { path = \"crates/")?.0));
    names.chain(["trefoil"]).map(str::to_owned).collect()
}

/// The revision in `SOURCE_COMMIT`, without a branch. Image builds and source archives may have no git directory.
fn given_revision() -> Option<(String, String)> {
    println!("cargo::rerun-if-env-changed=SOURCE_COMMIT");
    let revision = std::env::var("SOURCE_COMMIT").ok().filter(|revision| !revision.is_empty())?;
    if !is_revision(&revision) {
        println!("cargo::warning=SOURCE_COMMIT is ignored, because {revision:?} is not a full commit hash");
        return None;
    }
    Some((revision, String::new()))
}

/// The checked-out revision and its branch. The branch is empty when HEAD is detached.
fn revision_and_branch() -> Option<(String, String)> {
    let git = git_directory(Path::new(env!("CARGO_MANIFEST_DIR")))?;
    let head = read_watched(&git.join("HEAD"))?;
    let Some(reference) = head.strip_prefix("ref: ") else {
        return is_revision(&head).then_some((head, String::new()));
    };
    // A linked worktree has its own HEAD, but its branches are in the directory of the main worktree.
    let common = match fs::read_to_string(git.join("commondir")) {
        Ok(path) => git.join(path.trim()),
        Err(_) => git,
    };
    let revision = read_watched(&common.join(reference)).or_else(|| packed_revision(&common, reference))?;
    let branch = reference.strip_prefix("refs/heads/").unwrap_or(reference);
    is_revision(&revision).then(|| (revision, branch.to_owned()))
}

/// The git directory of the checkout that contains `path`.
fn git_directory(path: &Path) -> Option<PathBuf> {
    let git = path.ancestors().map(|directory| directory.join(".git")).find(|git| git.exists())?;
    if git.is_dir() {
        return Some(git);
    }
    // In a linked worktree `.git` is a file with the path of the directory.
    let text = fs::read_to_string(&git).ok()?;
    Some(git.parent()?.join(text.strip_prefix("gitdir: ")?.trim()))
}

/// The revision of `reference` in `packed-refs`, where git moves rarely changed references.
fn packed_revision(git: &Path, reference: &str) -> Option<String> {
    let text = read_watched(&git.join("packed-refs"))?;
    let mut lines = text.lines().filter_map(|line| line.split_once(' '));
    lines.find(|(_, name)| *name == reference).map(|(revision, _)| revision.to_owned())
}

/// Reads a file and rebuilds the program when it changes.
fn read_watched(file: &Path) -> Option<String> {
    let text = fs::read_to_string(file).ok()?;
    println!("cargo::rerun-if-changed={}", file.display());
    Some(text.trim().to_owned())
}

fn is_revision(text: &str) -> bool {
    text.len() >= 40 && text.bytes().all(|byte| byte.is_ascii_hexdigit())
}

/// Name and version of the compiler.
fn compiler_version() -> Option<String> {
    let output = Command::new(std::env::var_os("RUSTC")?).arg("--version").output().ok()?;
    Some(String::from_utf8(output.stdout).ok()?.trim().to_owned())
}
