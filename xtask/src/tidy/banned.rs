//! Finds code that bypasses a part that all crates share.

use crate::source::Source;

/// A rule: texts that product code must not contain, the crates that may, and what to use instead.
struct Ban {
    texts: &'static [&'static str],
    except: &'static [&'static str],
    advice: &'static str,
}

const BANS: &[Ban] = &[
    Ban {
        texts: &[
            "tokio::spawn",
            "tokio::task::spawn",
            "spawn_blocking(",
            "JoinSet",
            "thread::spawn",
            "thread::Builder",
        ],
        // The compute pool of `base` passes a panic on to the caller of the job.
        except: &["base"],
        advice: "start background work with `base::task`, which reports its panics",
    },
    Ban {
        texts: &["serde_saphyr"],
        except: &["config"],
        advice: "use `config::yaml`; each further deserializer is compiled again for every type",
    },
    Ban {
        texts: &[
            "trefoil/audit",
            "trefoil/alerts",
            "trefoil/notifications",
            "trefoil/failed-notifications",
            "trefoil/held-notifications",
        ],
        except: &["model"],
        advice: "name the server's own streams with `model::OwnStream`, which also writes them",
    },
    Ban {
        texts: &["config.auth_enabled", "config().auth_enabled"],
        except: &["config", "auth"],
        advice: "tokens and role bindings name tenants too; ask `auth::Tenancy` whether there are several, and \
                 `Config::tenant_source` what names the tenant of a request",
    },
];

/// Reports banned texts, and errors that are plain strings.
pub fn check(sources: &[Source]) -> Vec<String> {
    let mut findings = Vec::new();
    for source in sources.iter().filter(|source| source.path.starts_with("crates") && !source.is_test()) {
        let lines = (1..).zip(source.product_text().lines());
        for (number, line) in lines.filter(|(_, line)| !line.trim_start().starts_with("//")) {
            let place = || format!("{}:{number}", source.path.display());
            let bans = BANS.iter().filter(|ban| !ban.except.contains(&source.crate_name()));
            let broken = bans.filter(|ban| ban.texts.iter().any(|text| line.contains(text)));
            findings.extend(broken.map(|ban| format!("{}: {}", place(), ban.advice)));
            if has_string_error(line) {
                findings.push(format!("{}: return `base::Error` instead of `String`", place()));
            }
        }
    }
    findings
}

/// Whether `line` names a `Result` whose last argument is `String`.
fn has_string_error(line: &str) -> bool {
    line.match_indices("Result<").any(|(at, start)| {
        let arguments = &line[at + start.len()..];
        let mut depth = 1;
        let end = arguments.find(|c| {
            depth += i32::from(c == '<') - i32::from(c == '>');
            depth == 0
        });
        end.is_some_and(|end| arguments[..end].ends_with(", String"))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_product_code_outside_the_shared_part_is_reported() {
        for (path, text, count) in [
            ("crates/storage/store/src/a.rs", "tokio::spawn(run());", 1),
            ("crates/trefoil/src/a.rs", "let set = JoinSet::new();\nserde_saphyr::from_str(text)", 2),
            ("crates/storage/store/src/a.rs", "fn a() -> Result<Vec<u8>, String> {", 1),
            ("crates/storage/store/src/a.rs", "fn a() -> Result<BTreeMap<String, String>> {", 0),
            (
                "crates/storage/store/src/a.rs",
                "// tokio::spawn\n#[cfg(test)]\nmod tests {\ntokio::spawn(a);",
                0,
            ),
            ("crates/storage/store/src/a/tests.rs", "tokio::spawn(run());", 0),
            ("crates/core/base/src/task.rs", "tokio::spawn(run());", 0),
            ("crates/alerting/rules/src/a.rs", r#"const JOB: &str = "trefoil/alerts";"#, 1),
            ("crates/core/model/src/own_stream.rs", r#"Self::Audit => "trefoil/audit","#, 0),
        ] {
            let findings = check(&[Source { path: path.into(), text: text.to_owned() }]);
            assert_eq!(findings.len(), count, "{path}: {text}: {findings:?}");
        }
    }
}
