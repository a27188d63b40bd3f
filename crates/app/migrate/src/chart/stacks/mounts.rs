//! Files that kube-prometheus-stack mounts for Prometheus and Alertmanager. They keep their paths, because jobs, monitors and receivers
//! name them.

use crate::chart::needs::TEMPLATES_FOLDER;
use crate::chart::{TranslatedValues, is_in_folder, items, objects, volumes};
use crate::effect::{KeyEffect, used_as};
use crate::tree::{joined, take};
use serde_json::{Value, json};

/// Each entry has a program, the section that configures its pods, and the pods in Trefoil's chart that replace them.
const PROGRAMS: [(&str, &str, &str); 2] = [
    ("prometheus", "prometheus.prometheusSpec", "agent"),
    ("alertmanager", "alertmanager.alertmanagerSpec", ""),
];

/// Moves Secrets, `ConfigMap`s, volumes and the templates of notifications from `file` into `own`.
pub fn take_all(file: &mut Value, own: &mut TranslatedValues) {
    for (program, spec, pods) in PROGRAMS {
        for key in ["secrets", "configMaps", "volumes", "volumeMounts"] {
            let path = joined(spec, key);
            let list = items(file, &path).to_vec();
            if list.is_empty() {
                continue;
            }
            take(file, &path);
            let target =
                joined(pods, if key == "volumeMounts" { "extraVolumeMounts" } else { "extraVolumes" });
            for (number, item) in (1..).zip(list) {
                let (kind, source) = match key {
                    "secrets" => ("secrets", json!({"secret": {"secretName": item}})),
                    "configMaps" => ("configmaps", json!({"configMap": {"name": item}})),
                    _ => {
                        own.append(&target, item);
                        continue;
                    }
                };
                let folder = format!("/etc/{program}/{kind}/{}", item.as_str().unwrap_or_default());
                volumes::mount(own, pods, &format!("{program}-{kind}-{number}"), source, &folder);
            }
            own.report(path, KeyEffect::UsedAs(target.into()));
        }
    }
    take_templates(file, own);
}

/// Moves the template files into a Secret, as the stack does. A template pattern is kept only if it can match
/// a file in a mounted folder.
fn take_templates(file: &mut Value, own: &mut TranslatedValues) {
    const NAME: &str = "alertmanager-templates";
    const PATTERNS: &str = "alertmanager.config.templates";
    let mut patterns = items(file, PATTERNS).to_vec();
    if take(file, PATTERNS).is_some() {
        own.report(PATTERNS, used_as("alertmanager.templates"));
    }
    if let Some(files) = take(file, "alertmanager.templateFiles") {
        let secret =
            json!({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": NAME}, "stringData": files});
        own.append("extraObjects", objects::template(secret));
        volumes::mount(own, "", NAME, json!({"secret": {"secretName": NAME}}), TEMPLATES_FOLDER);
        own.report("alertmanager.templateFiles", used_as("extraObjects"));
        if patterns.is_empty() {
            patterns.push(format!("{TEMPLATES_FOLDER}/*.tmpl").into());
        }
    }
    let mounts = items(&own.values, "extraVolumeMounts").to_vec();
    let folders: Vec<&str> = mounts.iter().filter_map(|mount| mount["mountPath"].as_str()).collect();
    for pattern in patterns.iter().filter_map(Value::as_str) {
        let pattern = if pattern.starts_with('/') {
            pattern.to_owned()
        } else {
            format!("{TEMPLATES_FOLDER}/{pattern}")
        };
        let start = pattern.split('*').next().unwrap_or_default();
        if folders.iter().any(|folder| is_in_folder(&pattern, folder) || folder.starts_with(start)) {
            own.append("alertmanager.templates", pattern.into());
        }
    }
}
