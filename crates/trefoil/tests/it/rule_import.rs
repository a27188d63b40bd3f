//! Rules that are imported from Grafana fire with the labels and values that Grafana gives them.

use std::process::Command;

#[test]
fn imported_rules_fire_as_in_grafana() {
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("export.yaml"), include_str!("rule_import/export.yaml")).unwrap();
    std::fs::write(folder.path().join("test.yaml"), include_str!("rule_import/test.yaml")).unwrap();
    for args in [["rules", "import", "export.yaml"], ["rules", "test", "test.yaml"]] {
        let output =
            Command::new(env!("CARGO_BIN_EXE_trefoil")).args(args).current_dir(&folder).output().unwrap();
        assert!(
            output.status.success(),
            "{}",
            String::from_utf8_lossy(&[output.stdout, output.stderr].concat())
        );
    }
}
