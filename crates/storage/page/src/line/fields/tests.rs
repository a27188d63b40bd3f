use super::ProjectedLines;
use crate::line::tests::{encode_sections, with_reader};
use model::FieldProjection;
use model::fields::{LineFormat, PatternPiece};
use model::go_regex::GoRegex;
use proptest::prelude::*;

/// The lines with only the fields `names`; `None` if nothing is left out.
fn project(lines: &[String], format: LineFormat, names: &[&str]) -> Option<Vec<String>> {
    let texts: Vec<Vec<u8>> = lines.iter().map(|line| line.clone().into_bytes()).collect();
    let sections = encode_sections(&texts).unwrap();
    let fields = FieldProjection::new(format, names.iter().map(|name| (*name).to_owned()).collect());
    with_reader(&sections, |reader| {
        let all = reader.project_fields(&fields, &[], None).unwrap();
        let to_lines = |ProjectedLines { ids, bytes, ends, numbers }: ProjectedLines| -> Vec<String> {
            let starts = [0].into_iter().chain(ends.iter().copied());
            let texts = starts.zip(&*ends).map(|(start, end)| &bytes[start as usize..*end as usize]);
            let texts: Vec<String> = texts.map(|text| String::from_utf8(text.to_vec()).unwrap()).collect();
            assert!(numbers.is_none());
            ids.ids.iter().map(|number| texts[*number as usize].clone()).collect()
        };
        let all = all.map(to_lines);
        let rows: Vec<u32> = (0..lines.len() as u32).filter(|row| row % 7 == 3).collect();
        let selected = reader.project_fields(&fields, &[], Some(&rows)).unwrap().map(to_lines);
        let expected = all.as_ref().map(|all| rows.iter().map(|row| all[*row as usize].clone()).collect());
        assert_eq!(selected, expected);
        all
    })
}

/// Projects lines that are all `line` with different numbers in place of `~`. Returns the common result with
/// `~` for these numbers.
fn project_template(line: &str, format: LineFormat, names: &[&str]) -> Option<String> {
    let numbers = |n: usize| format!("{n}{}", n * 7919 % 10_000);
    let lines: Vec<String> = (100..200).map(|n| line.replace('~', &numbers(n))).collect();
    let projected = project(&lines, format, names)?;
    let masked = |(line, n): (&String, usize)| line.replace(&numbers(n), "~");
    let first = masked((&projected[0], 100));
    assert!(projected.iter().zip(100..).map(masked).all(|line| line == first), "{projected:?}");
    Some(first)
}

#[test]
fn json_fields_are_projected() {
    let project = |line, names: &[&str]| project_template(line, LineFormat::Json, names);
    let line = r#"{"a": ~, "b":{"c":"x~", "d" :{"a":null,"e":true}},"f":["~",{"a":~}],"a":"~" } "#;
    for (names, expected) in [
        (&["a"][..], r#"{"a": ~,"a":"~"}"#),
        (&["b_c"], r#"{"b":{"c":"x~"}}"#),
        (&["a", "b_d_e"], r#"{"a": ~,"b":{"d" :{"e":true}},"a":"~"}"#),
        (&["b_d_a", "f"], r#"{"b":{"d" :{"a":null}},"f":["~",{"a":~}]}"#),
        (&["c", "b_d"], r#"{"b":{"d" :{"a":null,"e":true}}}"#),
        (&["c"], "{}"),
    ] {
        assert_eq!(project(line, names).as_deref(), Some(expected), "{names:?}");
    }
    assert_eq!(project(r#"{"1 é":-~,"x":"\u00e9 \"~"}"#, &["_1__"]).as_deref(), Some(r#"{"1 é":-~}"#));
    assert_eq!(project(r#"{"y":~,"x":"\u00e9 \"~"}"#, &["x"]).as_deref(), Some(r#"{"x":"\u00e9 \"~"}"#));
    for other in ["~ no object", r#"x~ ~ {"a":1}"#, r#"<~> {"a":~}"#] {
        assert_eq!(project(other, &["a"]).as_deref(), Some("-"), "{other}");
    }
    for wrong in [
        "[~] array",
        r#""~" string"#,
        r#"{"a":~"#,
        r#" {"a":~}"#,
        r#"{"a":~},"#,
        r#"{"a":~,}"#,
        r#"{"a":x~}"#,
        r#"{"a":{"b":~,"c":[}]}"#,
        r#"{"a" ~}"#,
        r#"{"a":~"b":1}"#,
        r#"{"a\n":~}"#,
        r#"{"a":"~}"#,
    ] {
        assert_eq!(project(wrong, &["a"]), None, "{wrong}");
    }
}

#[test]
fn logfmt_fields_are_projected() {
    let project = |line, names: &[&str]| project_template(line, LineFormat::Logfmt, names);
    let line = r#"~T10 a=~ b="x \" ~" c d=a=~ =~ e"b f=x"y a.b=~ms a="~""#;
    for (names, expected) in [
        (&["a"][..], r#"a=~ a="~""#),
        (&["b", "c"], r#"b="x \" ~" c"#),
        (&["d", "e", "a_b"], r#"d=a=~ e"b a.b=~ms"#),
        (&["x", "f"], r#"f=x"y"#),
    ] {
        assert_eq!(project(line, names).as_deref(), Some(expected), "{names:?}");
    }
    assert_eq!(project("~T10 a=~", &["a", "_1"]), None);
    for wrong in [r#"a="~"b=1"#, r#"a="~"#, "é=1 a=~", r#"a=~"b"#, "x~=1 a=1"] {
        assert_eq!(project(wrong, &["a"]), None, "{wrong}");
    }
}

/// Parses a pattern such as `<a> text <_>`.
fn pattern(expression: &str) -> LineFormat {
    let mut pieces = Vec::new();
    for part in expression.split_inclusive('>') {
        let (text, name) = part.split_once('<').map_or((part, None), |(text, name)| (text, Some(name)));
        if !text.is_empty() {
            pieces.push(PatternPiece::Text(text.as_bytes().into()));
        }
        let name = name.and_then(|name| name.strip_suffix('>'));
        pieces.extend(name.map(|name| PatternPiece::Capture((name != "_").then(|| name.into()))));
    }
    LineFormat::Pattern(pieces.into())
}

/// Captures of `line` with these names, as `| pattern` finds them.
fn captures<'t>(pattern: &LineFormat, line: &'t str, names: &[&str]) -> Vec<(String, &'t str)> {
    let LineFormat::Pattern(pieces) = pattern else { return Vec::new() };
    let mut rest = line;
    let mut found = Vec::new();
    let mut pieces = pieces.iter().peekable();
    if let Some(PatternPiece::Text(text)) = pieces.peek() {
        let Some(tail) = rest.strip_prefix(std::str::from_utf8(text).unwrap()) else { return found };
        (rest, _) = (tail, pieces.next());
    }
    while let Some(PatternPiece::Capture(name)) = pieces.next() {
        let end = match pieces.next() {
            Some(PatternPiece::Text(text)) => rest.split_once(std::str::from_utf8(text).unwrap()),
            _ => None,
        };
        let value = end.map_or(rest, |(value, _)| value);
        found.extend(
            name.iter().filter(|name| names.contains(&&***name)).map(|name| (name.to_string(), value)),
        );
        let Some((_, tail)) = end else { break };
        rest = tail;
    }
    found
}

#[test]
fn pattern_captures_are_projected() {
    let line = r#"10.0.0.~ - - [~] GET /a/~ HTTP/1.1 200 ~ "-" "curl ~""#;
    let full = r#"<ip> - <user> [<_>] <method> <path> <_> <status> <size> <_>"#;
    for (expression, names, expected) in [
        (full, &["status"][..], " -  []    200 "),
        (full, &["ip", "size"], "10.0.0.~ -  []     ~ "),
        (full, &["method", "path"], " -  [] GET /a/~ "),
        (full, &["nothing"], ""),
        ("<_>] <rest>", &["rest"], r#"] GET /a/~ HTTP/1.1 200 ~ "-" "curl ~""#),
        ("<_>GET <path> <_>", &["path"], "GET /a/~ "),
        ("<a>- [<_>", &["a"], "10.0.0.~ - - ["),
        ("11<a> <_>", &["a"], ""),
        ("<_>curl <a> <_>", &["a"], r#"curl ~""#),
        ("<_> \"<a>\" <_>", &["a"], r#" "-" "#),
    ] {
        assert_eq!(
            project_template(line, pattern(expression), names).as_deref(),
            Some(expected),
            "{expression}"
        );
    }
    // Texts that some values contain, that lie across the end of a value, and that only some lines start
    // with.
    for expression in ["<a>7<b>", "10.0.0.1<a> <_>", "<a>7 - <_>"] {
        assert_eq!(project_template(line, pattern(expression), &["a", "b"]), None, "{expression}");
    }
}

/// Access log of a web server.
fn requests() -> Vec<String> {
    (0..600)
        .map(|n| {
            let method = ["GET", "POST"][n % 2];
            let path = ["/", "/items?page", "/cart/a"][n / 2 % 3];
            let user = ["-", "ann", "bob-1"][n % 3];
            let status = [200, 404, 500][n * 7 % 3];
            let agent = ["curl/8.5", "Mozilla/5.0 (X11; Linux) K/1"][n % 2];
            format!(
                r#"10.0.{}.{} - {user} [22/Nov/2026:04:{:02}:{:02} +0000] "{method} {path}/{n} HTTP/1.1" {status} {} "-" "{agent}""#,
                n % 7, n * 31 % 250, n % 60, n * 7 % 60, n * 104_729 % 70_000
            )
        })
        .collect()
}

/// A quoted request is a value whose column is a nested table.
#[test]
fn captures_within_values_are_projected() {
    let lines = requests();
    let full = pattern(r#"<ip> - <user> [<_>] "<method> <path> <_>" <status> <size> "<_>" "<agent>""#);
    for (names, most) in [
        (&["status"][..], 3),
        (&["user", "status"], 9),
        (&["size"], 600),
        (&["method"], 600),
        (&["agent", "status"], 6),
    ] {
        let projected = project(&lines, full.clone(), names).unwrap();
        for (line, projected) in lines.iter().zip(&projected) {
            assert_eq!(
                captures(&full, line, names),
                captures(&full, projected, names),
                "{line} as {projected}"
            );
        }
        let distinct: std::collections::BTreeSet<_> = projected.iter().collect();
        assert!(distinct.len() <= most, "{names:?}: {} like {:?}", distinct.len(), projected.first());
    }
    let projected = project(&lines, full, &["status"]).unwrap();
    assert_eq!(projected[0], r#" -  [] "  " 200 "#);
}

/// Groups of an expression in `line` with these names.
fn groups<'t>(regex: &GoRegex, line: &'t str, names: &[&str]) -> Option<Vec<(String, &'t str)>> {
    let captures = regex.compiled().captures(line.as_bytes())?;
    let named = regex.group_names().iter().enumerate().filter_map(|(at, name)| Some((at, name.as_deref()?)));
    let value = |at: usize| captures.get(at).map_or("", |group| &line[group.range()]);
    Some(
        named
            .filter(|(_, name)| names.contains(name))
            .map(|(at, name)| (name.to_owned(), value(at)))
            .collect(),
    )
}

const REQUEST: [&str; 11] = [
    r"^(?P<ip>\S+)",
    r" - (?P<user>[^ ]+)",
    r" \[(?P<time>[^\]]*)\]",
    r#" "(?P<method>[A-Z]+)"#,
    r" (?P<path>/[^ ?]*)",
    r#"(?P<more>[^"]+)"#,
    r#"""#,
    r" (?P<status>\d+)",
    r" (?P<size>[0-9]+)",
    r#" "[^"]*""#,
    r#" "(?P<agent>[^"]*)"$"#,
];

#[test]
fn the_front_of_a_line_is_left_out_where_the_rest_is_not_proven() {
    let words = ["a b", "b", "c d e", "f"];
    let line = |n: usize| {
        format!("{} job {n} \"GET {} v{}\" status: {} took {n}", 1000 + n, words[n % 4], n % 7, 200 + n % 3)
    };
    let lines: Vec<String> = (0..600).map(line).collect();
    let regexp = |expression: &str| LineFormat::Regexp(GoRegex::new(expression).unwrap().pieces().unwrap());
    for (format, expected) in [
        (pattern(r#"<_>"<_> <_> v1" status: <status> <_>"#), r#""GET b v1" status: 201 took 1"#),
        (regexp(r"status: (?P<status>\d+)"), " status: 201"),
        (regexp(r"absent (?P<status>\d+)"), " "),
    ] {
        assert_eq!(project(&lines, format, &["status"]).unwrap()[1], expected);
    }
}

#[test]
fn regexp_captures_are_projected() {
    let lines = requests();
    let regex = GoRegex::new(&REQUEST.concat()).unwrap();
    let format = LineFormat::Regexp(regex.pieces().unwrap());
    for (names, most, first) in [
        (&["status"][..], 3, r#"0 - 0 [] "A / " 200 0 "" """#),
        (&["user", "status"], 9, r#"0 - - [] "A / " 200 0 "" """#),
        (&["agent"], 2, r#"0 - 0 [] "A / " 0 0 "" "curl/8.5""#),
        (&["none"], 1, r#"0 - 0 [] "A / " 0 0 "" """#),
    ] {
        let projected = project(&lines, format.clone(), names).unwrap();
        assert_eq!(projected[0], first);
        let distinct: std::collections::BTreeSet<_> = projected.iter().collect();
        assert!(distinct.len() <= most, "{names:?}: {}", distinct.len());
    }
    for other in [
        r"(?P<a>\S+)(x|yy)",
        r"(?P<a>.*?)x",
        r"(?P<a>\d{3})",
        r"\S+(?P<a>\d*)",
        "a?(?P<b>b)",
        "é(?P<a>a+)",
        "a$(?P<a>b)",
        "(?i)é+",
    ] {
        assert!(GoRegex::new(other).unwrap().pieces().is_none(), "{other}");
    }
    // Runs that must give back bytes.
    for expression in [r"(?P<ip>\S+)\d - (?P<user>\S+)", r"(?P<ip>[^ ]+)- "] {
        let pieces = GoRegex::new(expression).unwrap().pieces().unwrap();
        assert_eq!(project(&lines, LineFormat::Regexp(pieces), &["user"]), None, "{expression}");
    }
}

proptest! {
    // Each reads a page of 600 lines.
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn projected_lines_have_the_same_groups(
        from in prop::sample::select(vec![0usize, 0, 1, 2, 3]),
        start in prop::sample::select(vec!["", "", "^"]),
        to in 4usize..=11,
        other in prop::option::of((0usize..11, prop::sample::select(vec![
            r#"[^"]+"#, r"[^ ]+", r"\S+", r"\d+", r"\w+", r".*", r"[a-z/]*", r"\D+", r"[A-Z0-9]+",
        ]))),
        wanted in prop::collection::vec(0usize..9, 0..3),
    ) {
        let lines = requests();
        let mut pieces: Vec<String> = REQUEST[..to].iter().map(|piece| (*piece).to_owned()).collect();
        if let Some((at, class)) = other && let Some(piece) = pieces.get_mut(at) {
            *piece = format!("{}(?P<other>{class})", piece.split("(?P").next().unwrap_or(""));
        }
        let regex = GoRegex::new(&format!("{start}{}", pieces[from..].concat().trim_start_matches('^'))).unwrap();
        let all = ["ip", "user", "time", "method", "path", "more", "status", "size", "other"];
        let names: Vec<&str> = wanted.iter().map(|at| all[*at]).collect();
        if let Some(pieces) = regex.pieces() {
            for (line, projected) in lines.iter().zip(project(&lines, LineFormat::Regexp(pieces), &names).unwrap_or_default()) {
                let whole = groups(&regex, line, &names);
                let found = groups(&regex, &projected, &names);
                prop_assert_eq!(whole, found, "{:?}: {} as {}", regex, line, projected);
            }
        }
    }
}

proptest! {
    // Each reads a page of 600 lines.
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn projected_requests_have_the_same_captures(
        of in 0usize..600,
        cuts in prop::collection::vec((0usize..110, 1usize..4), 1..7),
        wanted in prop::collection::vec(0usize..7, 0..3),
    ) {
        let lines = requests();
        let mut cuts = cuts;
        let mut expression = String::new();
        let mut at = 0;
        let mut names = Vec::new();
        cuts.sort_unstable();
        for (from, len) in cuts {
            if let Some(text) = lines[of].get(from..from + len).filter(|text| from > at && !text.contains(['<', '>'])) {
                let name = format!("x{}", names.len());
                expression.push_str(&format!("<{name}>{text}"));
                names.push(name);
                at = from + len;
            }
        }
        expression.push_str("<rest>");
        names.push("rest".to_owned());
        let pattern = pattern(&expression);
        let names: Vec<&str> = wanted.iter().filter_map(|at| names.get(*at)).map(String::as_str).collect();
        for (line, projected) in lines.iter().zip(project(&lines, pattern.clone(), &names).unwrap_or_default()) {
            let whole = captures(&pattern, line, &names);
            let found = captures(&pattern, &projected, &names);
            prop_assert_eq!(whole, found, "{}: {} as {}", expression, line, projected);
        }
    }

    #[test]
    fn projected_lines_have_the_same_captures(
        template in "[a ~][a ~=\"-]{0,12}",
        values in prop::collection::vec("[a=\" -]{1,3}|[0-9a]{1,4}|\"[a0 =]{1,6}\"", 1..6),
        expression in "[a =]{0,2}<x>[a =\"-]{1,2}<_>[ =\"]{1,2}(<y>( <_>)?)?",
        names in prop::sample::subsequence(vec!["x", "y"], 0..=2),
    ) {
        let line = |n: usize| {
            let mut numbered = 0;
            template.chars().fold(String::new(), |mut line, c| {
                match c {
                    '~' => {
                        numbered += 1;
                        line.push_str(&values[(n * numbered) % values.len()]);
                    }
                    other => line.push(other),
                }
                line
            })
        };
        let lines: Vec<String> = (0..80).map(line).collect();
        let pattern = pattern(&expression);
        if let Some(Some(projected)) = (encode_sections(&lines.iter().map(|line| line.clone().into_bytes()).collect::<Vec<_>>()).is_some())
            .then(|| project(&lines, pattern.clone(), &names))
        {
            for (line, projected) in lines.iter().zip(&projected) {
                prop_assert_eq!(captures(&pattern, line, &names), captures(&pattern, projected, &names), "{} as {}", line, projected);
            }
        }
    }
}

#[test]
fn values_that_end_strings_keep_lines_whole() {
    let lines = |values: [&str; 2]| -> Vec<String> {
        (0..100).map(|n| format!(r#"{{"msg":"{}","a":{n}}}"#, values[usize::from(n % 10 == 9)])).collect()
    };
    let project_msg = |values| project(&lines(values), LineFormat::Json, &["a"]);
    assert_eq!(
        project_msg([r#"say \"x\""#, "y 1"]).map(|projected| projected[1].clone()).as_deref(),
        Some(r#"{"a":1}"#)
    );
    // The first quote ends the string, so what follows is another template.
    let projected = project_msg(["x 1", r#"","a":"0"#]).unwrap();
    assert_eq!((projected[1].as_str(), projected[9].as_str()), (r#"{"a":1}"#, r#"{"a":"0","a":9}"#));
    let projected = project_msg(["x 1", r#"x","a":"#]).unwrap();
    assert_eq!(
        (projected[1].as_str(), projected[9].as_str()),
        (r#"{"a":1}"#, lines(["", r#"x","a":"#])[9].as_str())
    );
}

/// Number of distinct lines with the fields `names`.
fn count_distinct(lines: &[String], format: LineFormat, names: &[&str]) -> usize {
    let texts: Vec<Vec<u8>> = lines.iter().map(|line| line.clone().into_bytes()).collect();
    let fields = FieldProjection::new(format, names.iter().map(|name| (*name).to_owned()).collect());
    with_reader(&encode_sections(&texts).unwrap(), |reader| {
        reader.project_fields(&fields, &[], None).unwrap().unwrap().ends.len()
    })
}

#[test]
fn equal_lines_are_given_once() {
    let line = |n: usize| {
        let status = [200, 404, 500][n % 3];
        let path = ["/a/1", "/b/2/c", "/"][n / 3 % 3];
        let user = if n.is_multiple_of(2) { format!(r#","user":"u{}""#, n / 2 % 5) } else { String::new() };
        let ms = format!("{}.{}", n * n % 7, n % 4);
        format!(
            r#"{{"id":"{n:08x}","status":{status},"path":"{path}","ms":{ms},"ip":"10.0.{}.7"{user}}}"#,
            n % 9
        )
    };
    let lines: Vec<String> = (0..2000).map(line).collect();
    for (names, expected) in [
        (&["status"][..], 3),
        (&["status", "path"], 9),
        (&["user"], 6),
        (&["status", "user"], 18),
        (&["ip"], 9),
        (&["ms"], 16),
        (&["none"], 1),
        (&["id"], 2000),
        (&["id", "status"], 2000),
    ] {
        assert_eq!(count_distinct(&lines, LineFormat::Json, names), expected, "{names:?}");
    }
    let pair = |n: usize| format!("level=info id={n:08x} status={} took={}ms wait={}s", n % 3, n % 10, n % 7);
    let lines: Vec<String> = (0..2000).map(pair).collect();
    for (names, expected) in [(&["status"][..], 3), (&["took"], 10), (&["took", "wait"], 70), (&["id"], 2000)]
    {
        assert_eq!(count_distinct(&lines, LineFormat::Logfmt, names), expected, "{names:?}");
    }
}

/// Lines as services write them, with few distinct values in most fields.
#[test]
fn few_distinct_fields_give_few_lines() {
    let hex = |n: u64, digits: usize| {
        format!("{:032x}", u128::from(n).wrapping_mul(0x9e37_79b9_7f4a_7c15_f39c_c060_5ced_c835))[..digits]
            .to_owned()
    };
    let line = |n: u64| {
        let pick = |of: &[&str], by: u64| of[(n.wrapping_mul(by) >> 7) as usize % of.len()].to_owned();
        format!(
            r#"{{"level":"{}","msg":"{}","trace_id":"{}","span_id":"{}","status":{},"latency_ms":{},"bytes":{},"http":{{"path":"{}"}}}}"#,
            pick(&["info", "warn", "error"], 31),
            pick(&["done", "cache miss", "connection refused"], 71),
            hex(n, 32),
            hex(n + 7, 16),
            pick(&["200", "201", "404", "500", "502", "503"], 97),
            n * 7919 % 2000,
            n * 104_729 % 70_000,
            pick(&["/api/v1/items", "/healthz", "/login"], 51),
        )
    };
    let lines: Vec<String> = (0..3000).map(line).collect();
    for (name, most) in [("status", 6), ("latency_ms", 2000), ("http_path", 3), ("level", 3)] {
        let mut projected = project(&lines, LineFormat::Json, &[name]).unwrap();
        projected.sort();
        projected.dedup();
        assert!(projected.len() <= most, "{name}: {} {:?}", projected.len(), projected.first());
    }
}

/// Lines that differ only in the projected number are given as numbers, unless these have leading zeros.
#[test]
fn numbers_are_given_as_numbers() {
    let read_numbers = |line: &dyn Fn(usize) -> String| {
        let texts: Vec<Vec<u8>> = (0..3000).map(|n| line(n * 7919 % 2000).into_bytes()).collect();
        let fields = FieldProjection::new(LineFormat::Json, vec!["ms".to_owned()]);
        let fields = FieldProjection { number: Some("ms".to_owned()), ..fields };
        with_reader(&encode_sections(&texts).unwrap(), |reader| {
            let all = reader.project_fields(&fields, &[], None).unwrap()?;
            let numbers = all.numbers?;
            assert!(numbers.numbers.len() == 2000 && all.ends.is_empty() && numbers.templates.len() == 1);
            Some((
                all.ids.ids.iter().map(|number| numbers.numbers[*number as usize] as u64).collect(),
                numbers.templates[0].clone(),
            ))
        })
    };
    let (numbers, template): (Vec<u64>, _) =
        read_numbers(&|n| format!("{{\"id\":\"{:x}\",\"ms\":{n}}}", n * n)).unwrap();
    assert!(numbers.iter().copied().eq((0..3000).map(|n| n * 7919 % 2000)));
    assert_eq!(template.with(12.0), b"{\"ms\":12}");
    assert_eq!(read_numbers(&|n| format!("{{\"id\":\"{:x}\",\"ms\":{n:04}}}", n * n)), None);
    assert_eq!(read_numbers(&|n| format!("{{\"id\":\"{:x}\",\"ms\":{}.{}}}", n * n, n, n % 3)), None);
}
