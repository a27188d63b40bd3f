use super::*;

const FILES: &[(&str, &str)] = &[
    ("Cargo.lock", ""),
    ("crates/core/base/src/lib.rs", ""),
    ("crates/core/base/src/tests.rs", r#"include_str!("../../../../docs/reference/base.md")"#),
    ("crates/core/wal/src/golden/a.bin", ""),
    ("crates/core/wal/src/lib.rs", ""),
    ("crates/storage/store/src/lib.rs", ""),
    ("crates/storage/store/tests/it/main.rs", r#"format!("{}/../../../tests/clients/{name}.py", root)"#),
    ("crates/serve/api/src/tests.rs", r#"include_bytes!("../../../core/wal/src/golden/a.bin")"#),
    ("crates/serve/mcp/src/tests.rs", r#"Path::new(ROOT).join("../..")"#),
    ("docs/guide/a.md", ""),
    ("docs/reference/base.md", ""),
    ("tests/harness/ports.py", ""),
    ("xtask/src/main.rs", ""),
];

/// The packages whose tests depend on `changed`.
fn dependants(changed: &str) -> String {
    let inputs = |changed: &str| {
        let manifests = [
            ("crates/core/base", ""),
            ("crates/core/wal", "[dependencies]\nbase.workspace = true"),
            ("crates/storage/store", "[dev-dependencies]\nwal.workspace = true"),
            ("crates/storage/cluster", "[dependencies]\nstore.workspace = true"),
            ("crates/serve/api", ""),
            ("crates/serve/mcp", ""),
            ("xtask", ""),
        ];
        let packages = manifests.map(|(folder, manifest)| Package::parse(folder, manifest)).into();
        let hashes = FILES.iter().map(|(path, _)| (*path, if *path == changed { "new" } else { "old" }));
        let source = |(path, text): &(&str, &str)| Source { path: path.into(), text: (*text).to_owned() };
        Inputs::new(packages, hashes, &Vec::from_iter(FILES.iter().map(source)))
    };
    let before = inputs("");
    let after = inputs(changed);
    let changed =
        before.packages.iter().filter(|package| before.of_tests(package) != after.of_tests(package));
    Vec::from_iter(changed.map(|package| package.name.as_str())).join(" ")
}

#[test]
fn tests_depend_on_their_imports_but_not_on_the_tests_of_those() {
    assert_eq!(dependants("crates/core/base/src/lib.rs"), "base wal store mcp xtask");
    assert_eq!(dependants("crates/core/base/src/tests.rs"), "base mcp xtask");
    assert_eq!(dependants("crates/storage/store/src/lib.rs"), "store cluster mcp xtask");
    assert_eq!(dependants("Cargo.lock"), "base wal store cluster api mcp xtask");
}

#[test]
fn tests_depend_on_the_files_that_they_name() {
    assert_eq!(dependants("docs/guide/a.md"), "xtask");
    assert_eq!(dependants("docs/reference/base.md"), "base xtask");
    assert_eq!(dependants("tests/harness/ports.py"), "store xtask");
    assert_eq!(dependants("crates/core/wal/src/golden/a.bin"), "wal store api mcp xtask");
}

/// The compiler lists the files that it has read for each program, which is an oracle for [`outside_paths`].
#[test]
#[ignore = "needs git"]
fn every_file_that_the_compiler_reads_for_a_package_is_an_input() {
    let inputs = Inputs::read().unwrap();
    let root = source::root().canonicalize().unwrap();
    let listed: BTreeMap<&str, String> =
        inputs.packages.iter().map(|package| (package.name.as_str(), inputs.of_tests(package))).collect();
    // Cargo writes each program and its list of files to `build/PACKAGE/HASH/out`.
    let builds = std::env::current_exe().unwrap().ancestors().nth(4).unwrap().to_owned();
    let children =
        |folder| std::fs::read_dir(folder).into_iter().flatten().map(|entry| entry.unwrap().path());
    let mut compared = BTreeSet::new();
    for path in children(builds).flat_map(children).flat_map(|build| children(build.join("out"))) {
        if path.extension().is_none_or(|extension| extension != "d") {
            continue;
        }
        let rules = std::fs::read_to_string(&path).unwrap();
        let files: Vec<&str> = rules.lines().filter_map(|line| line.strip_suffix(':')).collect();
        let Some(package) = files.first().and_then(|main| packages::containing(&inputs.packages, main))
        else {
            continue;
        };
        let paths: BTreeSet<&str> =
            listed[package.name.as_str()].lines().filter_map(|line| line.split(' ').nth(1)).collect();
        // The folder also has the lists of earlier builds, whose files may have been removed or changed.
        let is_current = |file: &&str| {
            let written =
                |path: &std::path::Path| path.metadata().and_then(|metadata| metadata.modified()).ok();
            written(&root.join(file)).is_some_and(|time| Some(time) <= written(&path))
        };
        for file in files.iter().filter(|_| files.iter().all(is_current)) {
            let file = root.join(file).canonicalize().unwrap();
            let Some(file) = file.strip_prefix(&root).ok().and_then(|file| file.to_str()) else { continue };
            let is_tracked = inputs.files.iter().any(|input| input.path == file);
            // The embedded pages are no inputs by design, so that an edit of a page does not repeat all process tests.
            let is_embedded_page = package.name == "manual" && file.starts_with("docs/");
            assert!(
                paths.contains(file) || !is_tracked || is_embedded_page,
                "{} is compiled from {file}",
                package.name
            );
            compared.insert(&package.name);
        }
    }
    assert!(compared.len() > 1, "{compared:?}");
}
