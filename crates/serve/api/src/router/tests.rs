use std::path::Path;
use wire::port::paths;

/// Paths in the table of endpoints, as they are written there.
fn paths() -> Vec<&'static str> {
    let table = include_str!("../router.rs");
    let rows = table.split(".route(").skip(1).map(str::trim_start);
    let queries = rows.filter_map(|row| row.strip_prefix('"')?.split('"').next());
    let pushes = paths::HTTP.iter().chain([&paths::GRPC]).copied().flatten().map(|(path, _)| *path);
    queries.chain(pushes).collect()
}

#[test]
fn every_endpoint_is_in_the_reference() {
    let page = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../docs/reference/http.md");
    let page = std::fs::read_to_string(page).unwrap();
    let paths = paths();
    assert!(paths.len() > 60, "{paths:?}");
    let missing: Vec<_> = paths.into_iter().filter(|path| !page.contains(&format!("{path}`"))).collect();
    assert!(missing.is_empty(), "docs/reference/http.md lacks {missing:?}");
}
