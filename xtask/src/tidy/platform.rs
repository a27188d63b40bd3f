//! Keeps the differences between operating systems in `base::platform`. `.ci/lints` checks most crates only for macOS, so it would not
//! see code for Linux alone there.

use crate::source::Source;

const PLATFORM: &str = "crates/core/base/src/platform";

/// The places that `.ci/lints` checks for both systems.
const CHECKED_FOR_BOTH: &[&str] = &[PLATFORM, "testkit/src/", "testkit/simulation/", "xtask/"];

/// Words in a condition that make it depend on the system.
const SYSTEM_CONDITIONS: &[&str] =
    &["target_os", "target_env", "target_vendor", "target_family", "unix", "windows"];

/// Product code that may name `/proc` or `/sys`. Each must still need it.
const KERNEL_PATH_USERS: &[&str] = &[
    PLATFORM,
    // Recognises paths in messages.
    "crates/analysis/exceptions/src/pattern.rs",
    // Compares the configured place of the host's `/proc` with the usual one.
    "crates/sources/agent/src/source/kernel.rs",
];

/// Reports conditional compilation for a system and paths of the kernel outside their places, and exemptions that nothing needs.
pub fn check(sources: &[Source]) -> Vec<String> {
    let mut findings: Vec<String> = sources.iter().flat_map(conditions).collect();
    findings.extend(kernel_paths(sources, KERNEL_PATH_USERS));
    findings
}

fn conditions(source: &Source) -> Vec<String> {
    let path = source.path.to_string_lossy();
    let text = &source.text;
    if CHECKED_FOR_BOTH.iter().any(|start| path.starts_with(start)) {
        return Vec::new();
    }
    // `cfg!` and `cfg_attr` hide no code from the compiler.
    let starts = ["#[cfg(", "#![cfg(", "cfg_select!"].into_iter().flat_map(|start| text.match_indices(start));
    let depends_on_system = |(at, start): &(usize, &str)| {
        let condition = text[*at..].split(if start.starts_with('#') { ")]" } else { "=>" }).next();
        let mut words = condition.unwrap_or_default().split(|c: char| !c.is_alphanumeric() && c != '_');
        words.any(|word| SYSTEM_CONDITIONS.contains(&word))
    };
    let report = |(at, _)| {
        let number = text[..at].matches('\n').count() + 1;
        format!(
            "{path}:{number}: move code for one system to base::platform, or mark a test with \
             #[cfg_attr(not(target_os = \"linux\"), ignore = \"needs Linux\")]"
        )
    };
    starts.filter(depends_on_system).map(report).collect()
}

fn kernel_paths(sources: &[Source], exempt: &[&str]) -> Vec<String> {
    let mut findings = Vec::new();
    let mut unused = exempt.to_vec();
    for source in sources.iter().filter(|source| source.path.starts_with("crates") && !source.is_test()) {
        let path = source.path.to_string_lossy();
        for (number, _) in
            (1..).zip(source.product_text().lines()).filter(|(_, line)| names_kernel_path(line))
        {
            match exempt.iter().find(|start| path.starts_with(**start)) {
                Some(start) => unused.retain(|other| other != start),
                None => findings
                    .push(format!("{path}:{number}: only Linux has this path; read it in base::platform")),
            }
        }
    }
    let remove = |start| format!("xtask/src/tidy/platform.rs: {start} needs no exemption; remove it");
    findings.extend(unused.into_iter().map(remove));
    findings
}

fn names_kernel_path(line: &str) -> bool {
    !line.trim_start().starts_with("//")
        && ["\"/proc/", "\"/proc\"", "\"/sys/", "\"/sys\""].iter().any(|start| line.contains(start))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::source;

    #[test]
    fn code_for_one_system_is_reported_where_only_one_is_linted() {
        for (path, text, count) in [
            ("crates/core/wal/src/a.rs", "#[cfg(target_os = \"linux\")]\nfn a() {}\n#[cfg(not(unix))]", 2),
            ("crates/trefoil/tests/it/a.rs", "#![cfg(all(\n    test,\n    target_env = \"gnu\"\n))]", 1),
            ("bench/src/a.rs", "cfg_select! { unix => {} }", 1),
            ("crates/core/base/src/clock.rs", "#[cfg(target_os = \"linux\")]", 1),
            ("crates/core/base/src/platform/linux.rs", "#[cfg(target_env = \"gnu\")]", 0),
            ("crates/core/wal/src/a.rs", "#[cfg(test)]\nuse std::os::unix::fs::FileExt;", 0),
            ("crates/core/wal/src/a.rs", "#[cfg_attr(not(target_os = \"linux\"), ignore)] cfg!(unix)", 0),
        ] {
            assert_eq!(conditions(&source(path, text)).len(), count, "{path}: {text}");
        }
    }

    #[test]
    fn paths_of_the_kernel_are_reported_in_product_code() {
        for (path, text, count) in [
            ("crates/core/wal/src/a.rs", "read(\"/proc/stat\")\nPath::new(\"/sys\")", 2),
            ("crates/core/wal/src/a.rs", "// \"/proc/stat\"\nget(\"/processes\")", 0),
            ("crates/core/wal/src/tests.rs", "read(\"/proc/stat\")", 0),
        ] {
            assert_eq!(kernel_paths(&[source(path, text)], &[]).len(), count, "{path}: {text}");
        }
    }

    #[test]
    fn an_exemption_holds_only_while_it_is_needed() {
        let findings = |text| kernel_paths(&[source("crates/a/src/lib.rs", text)], &["crates/a/"]);
        assert_eq!(findings("read(\"/proc/stat\")"), [""; 0]);
        assert!(findings("")[0].contains("crates/a/ needs no exemption"));
    }
}
