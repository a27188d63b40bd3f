//! Lets Chromium open the pages of the UI. `ui/tests/company.ts` has the views and their checks.

use super::presets;
use crate::harness::Server;
use company::Company;
use serde_json::json;
use std::process::Command;

const UI: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../ui");

/// Returns the report of the failed views as an error.
pub fn open_all(server: &Server, company: &Company) -> Result<(), String> {
    let names: Vec<_> = presets().iter().map(|preset| preset.name).collect();
    let options = json!({"url": server.url(), "endMs": company.end_s * 1000, "presets": names});
    let mut npm = Command::new("npm");
    let output = npm
        .args(["run", "--silent", "company"])
        .current_dir(UI)
        .env("NO_COLOR", "1")
        .env("COMPANY", options.to_string())
        .output()
        .unwrap();
    let [report, errors] = [&output.stdout, &output.stderr].map(|bytes| String::from_utf8_lossy(bytes));
    if output.status.success() { Ok(()) } else { Err(format!("{report}{errors}")) }
}
