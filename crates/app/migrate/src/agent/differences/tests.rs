use super::*;
use crate::agent::{Sources, load};
use serde_json::Value;
use std::fmt::Write as _;
use std::path::{Path, PathBuf};

/// The lines of the page between which the rows stand.
const START: &str = "<!-- Generated from crates/app/migrate/src/agent/differences.rs -->\n";
const END: &str = "\n<!-- End of the generated part -->\n";

fn path(relative: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join(relative)
}

fn examples() -> Value {
    crate::read_yaml(&path("src/agent/differences/examples.yaml"), false).unwrap()
}

fn name(original: Collector) -> &'static str {
    match original {
        Collector::Agent => "Promtail",
        Collector::Alloy => "Alloy",
        Collector::OpenTelemetry => "Collector",
    }
}

/// The notes for `text` inside the frame with this name, or the reason for which the agent does not start with that file.
fn notes(examples: &Value, frame: &str, text: &str) -> Result<Vec<Note>, String> {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join(if frame.starts_with("Alloy") { "a.alloy" } else { "a.yaml" });
    let word = text.split([' ', ':']).next().unwrap();
    let mut text = examples["frames"][frame].as_str().unwrap().replace('^', word).replace('@', text);
    if frame.starts_with("Alloy") {
        text = text.replace("; ", "\n");
    }
    std::fs::write(&file, text).unwrap();
    let sources =
        Sources { file: Some(&file), expand_env: frame.ends_with("expanded"), ..Sources::default() };
    let file = load(sources).map_err(|error| format!("{error:#}"))?;
    agent::runtime::check(&file.config, agent::stage::reject_filters).map_err(|error| error.to_string())?;
    Ok(file.differences)
}

#[test]
fn each_difference_is_reported_for_the_file_that_meets_it_and_not_for_its_twin() {
    let examples = examples();
    let mut shown = BTreeSet::new();
    let mut failures = Vec::new();
    for (title, pairs) in examples["pairs"].as_object().unwrap() {
        for pair in pairs.as_array().unwrap() {
            let [frame, text, differing, equal] = [0, 1, 2, 3].map(|at| pair[at].as_str().unwrap());
            let found = [differing, equal].map(|choice| {
                let notes = notes(&examples, frame, &text.replace('%', choice));
                notes.map(|notes| notes.iter().any(|note| note.title == title))
            });
            if found != [Ok(true), Ok(false)] {
                failures.push(format!("{title}, {frame}: {found:?}"));
            }
            shown.insert((title.as_str(), frame.split(' ').next().unwrap()));
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
    let rows = TOPICS.iter().flat_map(|(_, rows)| *rows);
    let needed = Vec::from_iter(rows.flat_map(|row| row.originals.iter().map(|one| (row.title, name(*one)))));
    let missing = Vec::from_iter(needed.iter().filter(|row| !shown.contains(*row)));
    assert!(missing.is_empty(), "examples.yaml lacks {missing:?}");
    assert_eq!(needed.len(), shown.len(), "two differences have the same title");
}

#[test]
fn plain_files_have_only_minor_differences() {
    let examples = examples();
    for (frame, text) in [
        ("Promtail stage", "{json: {expressions: {level: level}}}, {labels: {level: }}"),
        (
            "Alloy stage",
            "stage.json { expressions = {level = \"\"} }; stage.labels { values = {level = \"\"} }",
        ),
        ("Collector filelog", "start_at: beginning"),
        ("Collector processor", "batch: {}"),
    ] {
        let notes = notes(&examples, frame, text).unwrap();
        assert!(notes.iter().all(|note| note.is_minor) && notes.len() <= 4, "{frame}: {notes:?}");
    }
}

#[test]
fn a_note_names_all_its_places_in_plain_text() {
    let jobs = "scrape_configs: [{job_name: a, pipeline_stages: &s [{template: {template: '{{ keys . }}'}}]}, {job_name: b, pipeline_stages: *s}]";
    let notes = find(&config::yaml::from_str(jobs).unwrap(), PROMTAIL, Vec::new());
    assert_eq!(
        Vec::from_iter(notes.iter().map(Note::to_string)),
        [
            "job \"a\", job \"b\": In templates, keys and values are sorted by key, and urlParse does not fail on a malformed URL."
        ]
    );
}

fn generated_part() -> String {
    let mut page = String::new();
    for (topic, rows) in TOPICS {
        write!(page, "\n## {topic}\n\n").unwrap();
        for Difference { title, originals, text, is_minor, .. } in rows {
            let names = Vec::from_iter(originals.iter().map(|one| name(*one))).join(", ");
            writeln!(page, "- **{title}** ({names}{}). {text}", if *is_minor { "; minor" } else { "" })
                .unwrap();
        }
    }
    page
}

#[test]
fn the_page_lists_exactly_the_differences_that_have_a_detector() {
    let file = path("../../../docs/reference/collectors/differences.md");
    let page = std::fs::read_to_string(&file).unwrap();
    let before = page.split_once(START).unwrap().0;
    let after = page.split_once(END).unwrap().1;
    let expected = format!("{before}{START}{}{END}{after}", generated_part());
    if std::env::var_os("TREFOIL_UPDATE").is_some() {
        std::fs::write(&file, &expected).unwrap();
    }
    assert!(
        std::fs::read_to_string(&file).unwrap() == expected,
        "differences.md differs from the rows; add a row with a detector, and run this test with TREFOIL_UPDATE=1"
    );
}

#[test]
fn no_other_page_has_a_list_of_differences() {
    let pages = std::fs::read_dir(path("../../../docs/reference/collectors")).unwrap();
    // The translations of charts and Compose projects are about the server.
    let is_other = |page: &PathBuf| !page.ends_with("differences.md") && !page.ends_with("translations.md");
    for page in pages.map(|page| page.unwrap().path()).filter(is_other) {
        let text = std::fs::read_to_string(&page).unwrap();
        let heading =
            text.lines().find(|line| line.starts_with('#') && line.to_lowercase().contains("difference"));
        assert_eq!(heading, None, "{}: make these differences rows with detectors", page.display());
    }
}
