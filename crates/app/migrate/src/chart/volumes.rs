//! Adapts the volumes and mounts of another chart to the pods of Trefoil's chart.

use super::{TranslatedValues, is_in_folder, items, texts};
use crate::tree::{self, joined};
use serde_json::{Value, json};

/// Names of the volumes that Trefoil's chart gives its pods.
const OWN_NAMES: [&str; 6] = ["config", "data", "tmp", "rules", "alertmanager", "boards"];

/// The directories at which Trefoil's chart mounts its own volumes in every pod.
const OWN_FOLDERS: [&str; 2] = ["/data", "/tmp"];

/// Lists of containers, which have mounts of their own.
const CONTAINERS: [&str; 2] = ["initContainers", "extraContainers"];

/// Mounts a volume at `folder` in `pods`. `source` has its keys without the name.
pub fn mount(translated: &mut TranslatedValues, pods: &str, name: &str, mut source: Value, folder: &str) {
    tree::set(&mut source, "name", name.into());
    translated.append(&joined(pods, "extraVolumes"), source);
    translated.append(
        &joined(pods, "extraVolumeMounts"),
        json!({"name": name, "mountPath": folder, "readOnly": true}),
    );
}

/// Whether a mount of `pods` provides the file or folder at `path`.
pub fn provides(values: &Value, pods: &str, path: &str) -> bool {
    items(values, &joined(pods, "extraVolumeMounts")).iter().any(|mount| is_in_folder(path, folder(mount)))
}

/// Gives all servers the files that their configuration names, and avoids the names and folders of the chart's own volumes.
pub fn complete(translated: &mut TranslatedValues) {
    let all: Vec<String> = translated.server_pods().into_iter().chain(["agent".to_owned()]).collect();
    for pods in all.iter().filter(|pods| !pods.is_empty()) {
        share_needed(translated, pods);
    }
    for pods in &all {
        remove_common(&mut translated.values, pods);
        remove_own_folders(translated, pods);
    }
    for pods in &all {
        refuse_unknown_volumes(translated, pods);
    }
    for pods in &all {
        rename_own_names(&mut translated.values, pods);
    }
}

fn folder(mount: &Value) -> &str {
    mount["mountPath"].as_str().unwrap_or("/no folder")
}

/// Copies a mount of `pods` to all servers if the shared configuration or a shared variable names a file in it.
fn share_needed(translated: &mut TranslatedValues, pods: &str) {
    let values = translated.values.clone();
    let named = [texts(&values, "config"), texts(&values, "extraEnv")].concat();
    for mount in items(&values, &joined(pods, "extraVolumeMounts")) {
        if named.iter().any(|(_, path)| is_in_folder(path, folder(mount)))
            && !provides(&translated.values, "", folder(mount))
        {
            translated.append("extraVolumeMounts", mount.clone());
            let volumes = items(&values, &joined(pods, "extraVolumes"));
            for volume in volumes.iter().filter(|volume| volume["name"] == mount["name"]) {
                translated.append("extraVolumes", volume.clone());
            }
        }
    }
}

/// Removes from a role the volumes and mounts that all pods have, because the chart concatenates both lists.
fn remove_common(values: &mut Value, pods: &str) {
    for (list, identity) in [("extraVolumes", "name"), ("extraVolumeMounts", "mountPath")] {
        let common = if pods.starts_with("roles.") { items(values, list).to_vec() } else { Vec::new() };
        retain(values, &joined(pods, list), |item| {
            common.iter().all(|other| other[identity] != item[identity])
        });
    }
}

fn remove_own_folders(translated: &mut TranslatedValues, pods: &str) {
    let list = joined(pods, "extraVolumeMounts");
    let is_own = |mount: &Value| OWN_FOLDERS.contains(&folder(mount).trim_end_matches('/'));
    for mount in items(&translated.values, &list).iter().filter(|mount| is_own(mount)) {
        translated.notes.push(format!(
            "The mount at {} is left out, because Trefoil's chart has a volume there.",
            folder(mount)
        ));
    }
    retain(&mut translated.values, &list, |mount| !is_own(mount));
}

/// Rejects mounts of volumes that only the other chart has.
fn refuse_unknown_volumes(translated: &mut TranslatedValues, pods: &str) {
    let values = translated.values.clone();
    let common = if pods == "agent" { &[] } else { items(&values, "extraVolumes") };
    let volumes = [common, items(&values, &joined(pods, "extraVolumes"))].concat();
    for list in CONTAINERS.into_iter().chain(["extraVolumeMounts"]) {
        let place = joined(pods, list);
        // The suffix matches both `volumeMounts` and `extraVolumeMounts`.
        let is_mount = |path: &str| path.ends_with("olumeMounts.name");
        for (_, name) in texts(&values, &place).into_iter().filter(|(path, _)| is_mount(path)) {
            if volumes.iter().all(|volume| volume["name"] != name) {
                let reason = format!(
                    "it mounts the volume `{name}`, which only the other chart has; remove the mount, or add the volume to extraVolumes"
                );
                translated.refuse(&place, reason);
            }
        }
    }
}

/// Adds the prefix `extra-` to the volumes whose names Trefoil's chart uses itself, and to their mounts.
fn rename_own_names(values: &mut Value, pods: &str) {
    let rename = |list: Option<&mut Value>| {
        for item in list.and_then(Value::as_array_mut).into_iter().flatten() {
            if let Some(name) = item["name"].as_str().filter(|name| OWN_NAMES.contains(name)) {
                item["name"] = format!("extra-{name}").into();
            }
        }
    };
    let pointer = |list: &str| format!("/{}", joined(pods, list).replace('.', "/"));
    rename(values.pointer_mut(&pointer("extraVolumes")));
    rename(values.pointer_mut(&pointer("extraVolumeMounts")));
    for list in CONTAINERS {
        for container in
            values.pointer_mut(&pointer(list)).and_then(Value::as_array_mut).into_iter().flatten()
        {
            rename(container.get_mut("volumeMounts"));
        }
    }
}

/// Keeps the items of the list at `path` that pass `is_kept`, and removes a list that becomes empty.
fn retain(values: &mut Value, path: &str, is_kept: impl Fn(&Value) -> bool) {
    let Some(Value::Array(mut list)) = tree::take(values, path) else { return };
    list.retain(is_kept);
    if !list.is_empty() {
        tree::set(values, path, list.into());
    }
}
