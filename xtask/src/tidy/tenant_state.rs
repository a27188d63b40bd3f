//! Finds state of tenants that bypasses the registry of kinds, which deletions and the removal of a tenant would miss.

use crate::source::Source;

const REGISTRY: &str = "crates/storage/tenant_state/src/kind/registry.rs";

/// The layers whose state in memory must name its kind.
const FEATURE_LAYERS: [&str; 7] = [
    "crates/access/",
    "crates/analysis/",
    "crates/alerting/",
    "crates/ingestion/",
    "crates/archive/",
    "crates/serve/",
    "crates/app/",
];

/// The crates that open documents and parts of the bucket. The others get their documents from them.
const BUCKET_OWNERS: [&str; 6] = [
    "crates/storage/bucket/",
    "crates/storage/cluster/",
    "crates/storage/tenant_state/",
    "crates/archive/backup/",
    "crates/app/server/",
    "crates/trefoil/",
];

/// Reports maps of tenants without a kind, and documents that are opened in the wrong crate.
pub fn check(sources: &[Source]) -> Vec<String> {
    let registry = sources.iter().find(|source| source.path.to_str() == Some(REGISTRY));
    let lines = registry.into_iter().flat_map(|registry| registry.text.lines());
    let kinds: Vec<&str> = lines.filter_map(|line| line.trim().strip_suffix(" => Declaration {")).collect();
    let mut findings = Vec::new();
    let is_product =
        |source: &&Source| !source.is_test() && !source.path.to_string_lossy().ends_with("_tests.rs");
    for source in sources.iter().filter(is_product) {
        let path = source.path.to_string_lossy();
        let text = source.product_text();
        let is_in = |starts: &[&str]| starts.iter().any(|start| path.starts_with(start));
        if is_in(&FEATURE_LAYERS) {
            findings.extend(maps_without_kind(text, &kinds).into_iter().map(|number| {
                format!(
                    "{path}:{number}: this is state of tenants; name its \
                     `StateKind::…` of {REGISTRY} in the doc comment"
                )
            }));
        }
        if is_in(&FEATURE_LAYERS) || is_in(&["crates/storage/", "crates/queries/"]) {
            let opening =
                (1..).zip(text.lines()).filter(|(_, line)| !is_in(&BUCKET_OWNERS) && opens_bucket(line));
            findings.extend(opening.map(|(number, _)| {
                format!("{path}:{number}: take the `Documents` of a kind as an argument, and open them in `server`")
            }));
        }
    }
    findings
}

fn opens_bucket(line: &str) -> bool {
    !line.trim_start().starts_with("//")
        && (line.contains("Documents::open(") || line.contains(".with_prefix("))
}

/// A field, a tuple struct, a type alias or a static.
struct Declaration<'a> {
    line_number: usize,
    /// Name of the struct that has the field.
    owner: Option<&'a str>,
    comment: String,
    /// Its lines, joined.
    code: String,
}

/// Line numbers of the maps and caches whose key has a tenant, and whose comment names none of `kinds`.
fn maps_without_kind(text: &str, kinds: &[&str]) -> Vec<usize> {
    let declarations = declarations(text);
    let with_tenant = declarations.iter().filter(|field| words(&field.code).any(|word| word == "Tenant"));
    let key_types: Vec<&str> = with_tenant.filter_map(|field| field.owner).chain(["Tenant"]).collect();
    let names_kind = |comment: &str| {
        let mut names = comment.split("StateKind::").skip(1).filter_map(|rest| words(rest).next());
        names.any(|name| kinds.contains(&name))
    };
    declarations
        .iter()
        .filter(|one| keys(&one.code).flat_map(words).any(|word| key_types.contains(&word)))
        .filter(|one| !names_kind(&one.comment))
        .map(|one| one.line_number)
        .collect()
}

fn declarations(text: &str) -> Vec<Declaration<'_>> {
    let mut found = Vec::new();
    let mut comment = String::new();
    let mut owner = None;
    let mut lines = (1..).zip(text.lines().map(str::trim));
    while let Some((line_number, line)) = lines.next() {
        if line.starts_with("//") || line.starts_with("#[") {
            comment.extend(line.strip_prefix("///"));
            continue;
        }
        let comment = std::mem::take(&mut comment);
        let mut item = line.split_whitespace().skip_while(|word| word.starts_with("pub"));
        let keyword = item.next().unwrap_or_default();
        if keyword == "struct" && line.ends_with('{') {
            owner = item.next().and_then(|name| words(name).next());
        } else if line == "}" {
            owner = None;
        } else if owner.is_some() || ["struct", "static", "type"].contains(&keyword) {
            let mut code = line.to_owned();
            while (code.ends_with([':', '=']) || !is_balanced(&code))
                && !code.contains('{')
                && let Some((_, next)) = lines.next()
            {
                code += next;
            }
            found.push(Declaration { line_number, owner, comment, code });
        }
    }
    found
}

/// The first type argument of each map and cache in `code`.
fn keys(code: &str) -> impl Iterator<Item = &str> {
    ["Map<", "Cache<"].into_iter().flat_map(|name| code.split(name).skip(1)).map(|arguments| {
        let is_end = |at: &usize| is_balanced(&arguments[..*at]);
        let end = arguments.match_indices([',', '>']).map(|(at, _)| at).find(is_end);
        &arguments[..end.unwrap_or(arguments.len())]
    })
}

/// Whether `code` closes all brackets that it opens.
fn is_balanced(code: &str) -> bool {
    code.matches(['<', '(']).count() + code.matches("->").count() <= code.matches(['>', ')']).count()
}

fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|letter: char| !letter.is_alphanumeric() && letter != '_')
}

#[cfg(test)]
mod tests {
    use super::*;

    fn findings(path: &str, text: &str) -> usize {
        let registry = Source { path: REGISTRY.into(), text: "    Pins => Declaration {".to_owned() };
        check(&[registry, Source { path: format!("crates/{path}").into(), text: text.to_owned() }]).len()
    }

    #[test]
    fn a_map_of_tenants_needs_an_existing_kind() {
        for (text, count) in [
            ("struct A {\n    pub(crate) a: Mutex<HashMap<Tenant, u8>>,\n}", 1),
            ("struct A {\n    a:\n        Mutex<\n BTreeMap<(u8, Option<Tenant>), u8>>,\n}", 1),
            ("pub struct A(Cache<Tenant, u8>);\ntype B = HashMap<Tenant, u8>;", 2),
            ("fn a() {\n    static A: Mutex<BTreeMap<Tenant, u8>> = Mutex::new(BTreeMap::new());\n}", 1),
            ("struct Key {\n    tenants: Vec<Tenant>,\n}\nstruct A(HashMap<Arc<Key>, u8>);", 1),
            ("/// See `StateKind::Pin`.\nstruct A(HashMap<Tenant, u8>);", 1),
            ("struct A {\n    /// `StateKind::Pins`\n    a: u8,\n    b: HashMap<Tenant, u8>,\n}", 1),
            ("/// See `StateKind::Pins`.\n#[derive(Debug)]\nstruct A(HashMap<Tenant, u8>);", 0),
            ("struct A {\n    a: Vec<u8>,\n    b: HashMap<u8, Tenant>,\n    c: HashMap<TenantId, u8>,\n}", 0),
            ("fn a(\n    b: HashMap<Tenant, u8>,\n) {\n    let c: HashMap<Tenant, u8> = b;\n}", 0),
        ] {
            assert_eq!(findings("serve/a/src/lib.rs", text), count, "{text}");
            assert_eq!(findings("serve/a/src/tests.rs", text) + findings("core/a/src/lib.rs", text), 0);
        }
    }

    #[test]
    fn only_the_wiring_opens_documents() {
        let text = "Documents::open(bucket, kind);\nbucket.with_prefix(name);\n// Documents::open(";
        let paths = ["serve/a/src/lib.rs", "queries/deletion/src/lib.rs", "app/server/src/lib.rs"];
        assert_eq!(paths.map(|path| findings(path, text)), [2, 2, 0]);
    }
}
