use super::*;
use crate::packages;

#[test]
fn the_profile_tells_tests_from_the_server() {
    let message = |test: bool, executable: &str| {
        format!(
            r#"{{"manifest_path":"/a/Cargo.toml","target":{{"test":true}},"profile":{{"test":{test}}},"executable":{executable}}}"#
        )
    };
    for has_tests in [true, false] {
        let expected = Program { path: "/t/b".into(), package: "/a".into(), has_tests };
        assert_eq!(parse_program(&message(has_tests, r#""/t/b""#)), Some(expected));
    }
    assert_eq!(parse_program(&message(false, "null")), None);
}

fn cargo(args: &[&str]) -> String {
    command::output(Command::new("cargo").args(args).arg("--locked").current_dir(source::root())).unwrap()
}

#[test]
fn a_package_selects_its_own_targets_and_none_of_the_program() {
    let packages = packages::all();
    let options = |name: &str| selection(&[packages.iter().find(|package| package.name == name).unwrap()]);
    assert_eq!(options("model").unwrap(), ["--lib", "--package=model", "--package=trefoil"]);
    assert_eq!(options("trefoil").unwrap(), ["--bin=trefoil", "--package=trefoil", "--test=process"]);
    assert_eq!(options("fuzz").unwrap_err(), "there are no tests in fuzz");
}

#[test]
fn the_targets_of_each_package_are_those_that_cargo_tests() {
    let metadata = cargo(&["metadata", "--no-deps", "--format-version=1"]);
    let targets = metadata.split(r#"{"kind":[""#).skip(1).filter_map(|target| target.split('}').next());
    let tested: Vec<&str> = targets
        .filter(|target| target.contains(r#""test":true"#) && !target.contains("required-features"))
        .collect();
    let packages = packages::all();
    let root = format!("{}/", source::root().display());
    let mut expected = BTreeSet::new();
    for target in tested {
        let field =
            |name: &str| target.split(&format!(r#""{name}":""#)).nth(1).unwrap().split('"').next().unwrap();
        let package =
            packages::containing(&packages, field("src_path").strip_prefix(&root).unwrap()).unwrap();
        let option = match target.split('"').next().unwrap() {
            "lib" => "--lib".to_owned(),
            kind => format!("--{kind}={}", field("name")),
        };
        expected.insert((&package.name, option));
    }
    let found = packages
        .iter()
        .flat_map(|package| test_targets(package).into_iter().map(|option| (&package.name, option)));
    assert_eq!(found.collect::<BTreeSet<_>>(), expected);
}

#[test]
fn the_program_asks_for_every_feature_that_the_workspace_uses() {
    let libraries = |packages: &str| -> BTreeSet<String> {
        let tree = cargo(&["tree", packages, "--prefix=none", "--format={p} {f}"]);
        tree.lines().map(|line| line.trim_end_matches(" (*)").to_owned()).collect()
    };
    let of_program = libraries("--package=trefoil");
    let of_workspace = libraries("--workspace");
    let different: Vec<&String> = of_program.difference(&of_workspace).collect();
    assert!(
        different.is_empty(),
        "add the missing features to the program's dev-dependencies: {different:#?}"
    );
}
