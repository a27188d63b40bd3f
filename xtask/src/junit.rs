//! Reads the JUnit reports of pytest and vitest.

/// A test that has run.
#[derive(Debug, PartialEq)]
pub struct TestCase {
    /// Its file.
    pub class: String,
    pub name: String,
    pub seconds: f64,
}

/// The tests of `report` that were not skipped.
pub fn test_cases(report: &str) -> Vec<TestCase> {
    let parse = |element: &str| {
        let attribute = |name: &str| {
            let (value, _) = element.split_once(&format!(" {name}=\""))?.1.split_once('"')?;
            Some(unescape(value))
        };
        let seconds = attribute("time")?.parse().ok()?;
        Some(TestCase { class: attribute("classname")?, name: attribute("name")?, seconds })
    };
    report
        .split("<testcase")
        .skip(1)
        .filter(|element| !element.contains("<skipped"))
        .filter_map(parse)
        .collect()
}

fn unescape(text: &str) -> String {
    let entities = [("&lt;", "<"), ("&gt;", ">"), ("&quot;", "\""), ("&apos;", "'"), ("&amp;", "&")];
    entities.iter().fold(text.to_owned(), |text, (entity, character)| text.replace(entity, character))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn skipped_tests_have_not_run() {
        let report = r#"<testsuite name="all" time="9">
            <testcase classname="a.ts" name="b &gt; c" time="1.5"/>
            <testcase name="d" classname="e" time="0"><skipped/></testcase></testsuite>"#;
        let expected = TestCase { class: "a.ts".to_owned(), name: "b > c".to_owned(), seconds: 1.5 };
        assert_eq!(test_cases(report), [expected]);
    }
}
