//! The tree of cgroups, and what its names say about pods and containers.

use std::path::{Path, PathBuf};

/// Maximum number of cgroups that are listed.
const CGROUPS_MAX: usize = 20_000;
/// Digits in the id of a container.
const ID_DIGITS: usize = 64;

/// The cgroups of a host.
pub struct Hierarchy {
    folder: PathBuf,
    /// Whether it has version 2, with one tree. Version 1 has a tree for each controller.
    pub is_unified: bool,
}

/// A cgroup.
#[derive(Debug, PartialEq)]
pub struct Cgroup {
    /// Path in the tree, which is the label `id`.
    pub path: String,
    pub kind: CgroupKind,
}

/// The kind of workload that a cgroup contains.
#[derive(Debug, PartialEq)]
pub enum CgroupKind {
    /// A pod, with the ids of its containers.
    Pod {
        uid: String,
        containers: Vec<String>,
    },
    Container {
        id: String,
        is_in_pod: bool,
    },
    Other,
}

impl Hierarchy {
    /// Detects the cgroup hierarchy that is mounted at `folder`; `None` if there is none.
    pub fn find(folder: &Path) -> Option<Self> {
        let is_unified = folder.join("cgroup.controllers").exists();
        let exists = is_unified || folder.join("cpuacct/cpuacct.usage").exists();
        exists.then(|| Self { folder: folder.to_owned(), is_unified })
    }

    /// The folder with the files of `controller` for the cgroup at `path`.
    pub fn folder(&self, controller: &str, path: &str) -> PathBuf {
        let tree = if self.is_unified { self.folder.clone() } else { self.folder.join(controller) };
        tree.join(path.trim_start_matches('/'))
    }

    /// Lists the cgroups at and below `root`. Cgroups inside a container are not listed, because they count
    /// as part of it.
    pub fn cgroups(&self, root: &str) -> Vec<Cgroup> {
        let mut found = Vec::new();
        let mut waiting = vec![(root.to_owned(), false)];
        while let Some((path, is_in_pod)) = waiting.pop().filter(|_| found.len() < CGROUPS_MAX) {
            let name = path.rsplit('/').next().unwrap_or_default();
            if let Some(id) = container_id(name) {
                found.push(Cgroup { kind: CgroupKind::Container { id: id.to_owned(), is_in_pod }, path });
                continue;
            }
            let children = self.children(&path);
            let uid = pod_uid(name);
            let below = |child| (format!("{}/{child}", path.trim_end_matches('/')), uid.is_some());
            waiting.extend(children.iter().map(below));
            let containers = children.iter().filter_map(|child| container_id(child).map(str::to_owned));
            let kind = uid
                .map_or(CgroupKind::Other, |uid| CgroupKind::Pod { uid, containers: containers.collect() });
            found.push(Cgroup { path, kind });
        }
        found
    }

    fn children(&self, path: &str) -> Vec<String> {
        let entries = std::fs::read_dir(self.folder("cpuacct", path)).into_iter().flatten().flatten();
        let folders = entries.filter(|entry| entry.file_type().is_ok_and(|kind| kind.is_dir()));
        folders.filter_map(|entry| entry.file_name().into_string().ok()).collect()
    }
}

/// The id in a name such as `ID`, `crio-ID` or `cri-containerd-ID.scope`.
pub fn container_id(name: &str) -> Option<&str> {
    let id = name.trim_end_matches(".scope").rsplit(['-', ':']).next()?;
    // `conmon`, the monitor process of CRI-O and Podman, has its own cgroup with the container's id, which
    // must not count.
    (id.len() == ID_DIGITS && id.bytes().all(|byte| byte.is_ascii_hexdigit()) && !name.contains("conmon-"))
        .then_some(id)
}

/// Extracts the UID from a name such as `podUID` or `kubepods-burstable-podUID.slice`. In the second form,
/// systemd has replaced each `-` of the UID with `_`.
fn pod_uid(name: &str) -> Option<String> {
    let (before, uid) = name.trim_end_matches(".slice").rsplit_once("pod")?;
    // A static pod has a hash of 32 hex digits instead of a UID.
    let is_uid = uid.len() >= 32 && uid.bytes().all(|byte| byte.is_ascii_hexdigit() || b"-_".contains(&byte));
    (is_uid && (before.is_empty() || before.ends_with('-'))).then(|| uid.replace('_', "-"))
}
