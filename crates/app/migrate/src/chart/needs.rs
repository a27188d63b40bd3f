//! Checks that the translated values have everything that they refer to: files, variables, notification templates and the Helm
//! templates of the original chart. The checks read only the result of the translation, so they apply to every chart and table.

use super::{TranslatedValues, is_in_folder, items, texts, volumes};
use crate::tree::joined;
use crate::variables;
use regex::Regex;
use serde_json::Value;
use std::sync::LazyLock;

/// Values that become a program's configuration. Each entry has the value's path, the path to the settings
/// for the pods that read it (empty for the server), and whether variables are expanded in it.
const CONFIGURATIONS: [(&str, &str, bool); 6] = [
    ("config", "", true),
    ("bucket", "", true),
    ("alertmanager", "", false),
    ("agent.config", "agent", true),
    ("agent.scrapeConfigs", "agent", true),
    ("agent.logs", "agent", true),
];

/// Suffixes of the keys that name a file which must exist.
const FILE_KEYS: [&str; 6] = ["_file", "_files", ".files", "ca_path", "cert_path", "key_path"];

/// Folders that a pod has without a mount in the values.
const GIVEN_FOLDERS: [&str; 3] = ["/var/run/secrets", "/run/secrets", "/etc/ssl/certs/ca-certificates.crt"];

/// Variables that a pod has without a definition in the values.
const GIVEN_VARIABLES: [&str; 2] = ["HOSTNAME", "NODE_NAME"];

/// Folder for the notification templates that come with the values.
pub const TEMPLATES_FOLDER: &str = "/etc/alertmanager/config";

/// Matches a Helm template action. Alert and notification templates use none of these words.
static HELM_ACTION: LazyLock<Option<Regex>> = LazyLock::new(|| {
    Regex::new(r"\{\{[^}]*(\.Values\b|\.Release\.|\.Chart\.|\binclude\s+\\?\x22|\btpl\s)").ok()
});

/// An action that needs the values or the named templates of the other chart.
static FOREIGN_ACTION: LazyLock<Option<Regex>> =
    LazyLock::new(|| Regex::new(r"\{\{[^}`]*(\.Values\b|\b(include|template)\s+\\?\x22)").ok());

/// A call or a definition of a template, also inside a JSON text.
static TEMPLATE_NAME: LazyLock<Option<Regex>> =
    LazyLock::new(|| Regex::new(r"(?:\{\{|\}\})-?\s*(template|define|block)\s+\\?\x22([^\x22\\]+)").ok());

/// Rejects each translated value that refers to a file, variable or template that the result does not have.
pub fn judge(translated: &mut TranslatedValues) {
    let values = translated.values.clone();
    let mut faults = helm_actions(&values);
    for (place, pods, is_expanded) in CONFIGURATIONS {
        faults.extend(missing_files(&values, place, pods));
        if is_expanded {
            faults.extend(missing_variables(&values, place, pods));
        }
    }
    faults.extend(missing_templates(&values));
    for (target, reason) in faults {
        translated.refuse(&target, reason);
    }
}

/// Finds Helm template actions that Trefoil's chart cannot expand. Like the other checks, it returns the path
/// of each faulty value with the reason.
fn helm_actions(values: &Value) -> Vec<(String, String)> {
    let has_action = |(path, text): &(String, &str)| {
        let action = if path.starts_with("extraObjects") { &FOREIGN_ACTION } else { &HELM_ACTION };
        // Objects that the translation generates contain only escaped actions.
        action.as_ref().is_some_and(|action| action.is_match(&text.replace("{{`{{`}}", "")))
    };
    let reason = "this is a template of the other chart, which Trefoil's cannot expand; write the value out";
    texts(values, "").into_iter().filter(has_action).map(|(path, _)| (path, reason.to_owned())).collect()
}

/// Finds absolute file paths below `place` that no volume of `pods` provides.
fn missing_files(values: &Value, place: &str, pods: &str) -> Vec<(String, String)> {
    let is_missing = |(key, path): &(String, &str)| {
        path.starts_with('/')
            && FILE_KEYS.iter().any(|end| key.ends_with(end))
            && !GIVEN_FOLDERS.iter().any(|folder| is_in_folder(path, folder))
            && !volumes::provides(values, pods, path)
    };
    let reason = |path| {
        format!(
            "no translated volume has the file {path}; mount it in the original values, or remove the key"
        )
    };
    texts(values, place).into_iter().filter(is_missing).map(|(key, path)| (key, reason(path))).collect()
}

/// Finds the upper-case variables such as `${NAME}` that have neither a definition nor a default. The chart
/// always expands them.
fn missing_variables(values: &Value, place: &str, pods: &str) -> Vec<(String, String)> {
    // `extraEnvFrom` may define any variable, because the keys of its Secrets and ConfigMaps are not known here.
    if !items(values, &joined(pods, "extraEnvFrom")).is_empty() {
        return Vec::new();
    }
    let all = texts(values, place);
    // A named group of a regular expression also counts as a definition.
    let is_defined = |name: &str| {
        GIVEN_VARIABLES.contains(&name)
            || items(values, &joined(pods, "extraEnv")).iter().any(|variable| variable["name"] == name)
            || all.iter().any(|(key, text)| key.ends_with("regex") && text.contains(&format!("<{name}>")))
    };
    let mut faults = Vec::new();
    for (key, text) in &all {
        variables::expand_with(text, |name, _| {
            let is_variable =
                name.bytes().all(|byte| byte.is_ascii_uppercase() || byte.is_ascii_digit() || byte == b'_');
            if is_variable && text.contains(&format!("${{{name}}}")) && !is_defined(name) {
                let reason = format!(
                    "no pod has the variable {name}, so it would be empty; define it in extraEnv, replace it by its value, or write $${{{name}}} if \
                     it is text"
                );
                faults.push((key.clone(), reason));
            }
            None
        });
    }
    faults
}

/// Finds calls to undefined templates. A notification with such a call fails.
fn missing_templates(values: &Value) -> Vec<(String, String)> {
    let is_mounted =
        |pattern: &Value| pattern.as_str().is_some_and(|path| !is_in_folder(path, TEMPLATES_FOLDER));
    // A mounted file may define any template, because its content is not known here.
    if items(values, "alertmanager.templates").iter().any(is_mounted) {
        return Vec::new();
    }
    let names = |text: &str, is_call: bool| -> Vec<String> {
        let found = TEMPLATE_NAME.iter().flat_map(|regex| regex.captures_iter(text));
        found.filter(|found| (&found[1] == "template") == is_call).map(|found| found[2].to_owned()).collect()
    };
    let receivers = texts(values, "alertmanager");
    let files = texts(values, "extraObjects");
    let defined: Vec<String> =
        receivers.iter().chain(&files).flat_map(|(_, text)| names(text, false)).collect();
    let is_built_in = |name: &str| name.starts_with("__") || name.contains(".default.");
    let mut faults = Vec::new();
    for (key, text) in &receivers {
        for name in names(text, true).iter().filter(|name| !is_built_in(name) && !defined.contains(name)) {
            let reason = format!(
                "no file defines the template `{name}`, so notifications would fail; define it, or remove the call"
            );
            faults.push((key.clone(), reason));
        }
    }
    faults
}
