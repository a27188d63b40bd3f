use super::*;
use std::path::Path;

#[test]
fn the_page_in_docs_is_up_to_date() {
    let file = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../docs/reference/configuration.md");
    if std::env::var_os("TREFOIL_UPDATE").is_some() {
        std::fs::write(&file, reference_page()).unwrap();
    }
    let written = std::fs::read_to_string(&file).unwrap_or_default();
    assert!(
        written == reference_page(),
        "docs/reference/configuration.md differs from the declarations; update it with TREFOIL_UPDATE=1 cargo test -p config"
    );
}

/// Paths of all keys in `section`, but not of the keys in lists and maps.
fn paths(prefix: &str, section: &Value) -> Vec<String> {
    let mut found = Vec::new();
    for (key, value) in section.as_object().into_iter().flatten() {
        let path = if prefix.is_empty() { key.clone() } else { format!("{prefix}.{key}") };
        found.extend(paths(&path, value));
        found.push(path);
    }
    found
}

#[test]
fn every_key_is_on_the_page() {
    let page = reference_page();
    let paths = paths("", &serde_json::to_value(Config::default()).unwrap());
    assert!(paths.len() > 150, "{} keys", paths.len());
    for path in paths {
        let key = path.rsplit('.').next().unwrap();
        assert!(page.contains(&format!("\n| `{key}` |")), "{path} is missing");
    }
}
