use super::*;
use serde_json::{Value, json};

fn refusal(job: Value) -> String {
    LogReceiver::of(&config::yaml::read(job).unwrap()).err().unwrap().to_string()
}

/// Splits `input`, which arrives in pieces of `step` bytes.
fn bodies(splitter: &Splitter, input: &[u8], step: usize) -> Vec<String> {
    let mut bodies = Vec::new();
    let mut buffer = Vec::new();
    let mut state = SplitState::default();
    for piece in input.chunks(step).chain([&[][..]]) {
        buffer.extend(piece);
        let (tokens, used) = splitter.split(&buffer, splitter.encoding, piece.is_empty(), &mut state);
        bodies.extend(tokens.into_iter().map(|token| String::from_utf8(token.body).unwrap()));
        buffer.drain(..used);
    }
    bodies
}

fn splitter(settings: &Value) -> Splitter {
    Filelog::new(&Keys::new("", settings)).splitter
}

#[test]
fn records_do_not_depend_on_how_the_bytes_arrive() {
    let wide: Vec<u8> =
        "\u{feff}A \u{1f600}\n b\nA \u{10a}".encode_utf16().flat_map(u16::to_le_bytes).collect();
    let cases: [(Value, &[u8], &[&str]); 6] = [
        (json!({}), b" a \r\nb\xff", &["a", "b\u{fffd}"]),
        (json!({"multiline": {"line_end_pattern": ";", "omit_pattern": true}}), b"a\nb;c;", &["a\nb", "c"]),
        (
            json!({"encoding": "utf-16le", "multiline": {"line_start_pattern": "^A"}}),
            &wide,
            &["A \u{1f600}\n b", "A \u{10a}"],
        ),
        (json!({"encoding": "shift_jis"}), b"\x93\xfa\n\x96\x7b\nx", &["\u{65e5}", "\u{672c}", "x"]),
        (json!({"max_log_size": 4}), b"0123456789\nab\n", &["0123", "4567", "89", "ab"]),
        (
            json!({"max_log_size": 4, "max_log_size_behavior": "truncate"}),
            b"0123456789\nab\n",
            &["0123", "ab"],
        ),
    ];
    for (settings, input, expected) in cases {
        for step in 1..=input.len() {
            assert_eq!(bodies(&splitter(&settings), input, step), expected, "{settings} in steps of {step}");
        }
    }
}

proptest::proptest! {
    #[test]
    fn any_bytes_are_split(
        input in proptest::collection::vec(proptest::sample::select(&b"a\n\0\x1b\xef\xbb\xbf\xd8\xff"[..]), 0..60),
        encoding in "utf-8|utf-16be|gbk|iso-2022-jp",
        key in "line_(start|end)_pattern",
        pattern in r"|a|\^|\$|a\*",
        size in 1..9,
    ) {
        bodies(&splitter(&json!({"encoding": encoding, "max_log_size": size, "multiline": {key: pattern}})), &input, 7);
    }
}

#[test]
fn all_unusable_keys_are_named() {
    for (kind, settings, names) in [
        (
            "filelog",
            json!({"exlude": [], "delete_after_read": true, "multiline": {"x": 1}}),
            ["exlude", "delete_after_read", "multiline.x"],
        ),
        (
            "syslog",
            json!({"protocol": "x", "tcp": {"tls": {"x": 1}}}),
            ["protocol", "tcp.listen_address", "tcp.tls.x"],
        ),
        (
            "journald",
            json!({"root_path": "/host", "start_at": "x", "matches": [{"unit": "a"}]}),
            ["root_path", "start_at", "matches[0].unit"],
        ),
    ] {
        let error = refusal(json!({"receiver": {"type": kind, "settings": settings}}));
        assert!(names.iter().all(|name| error.contains(&format!("{name}: "))), "{error}");
    }
    assert!(
        refusal(json!({"receiver": {"type": "journald"}, "pipeline_stages": [{"cri": {}}]}))
            .contains("can only have")
    );
}

#[test]
fn journal_filters_become_arguments() {
    let settings = json!({"units": ["ssh"], "grep": "a b", "dmesg": true, "matches": [{"A": "x y", "B": "1"}, {"C": "2"}]});
    let expected = ["--priority=info", "--unit=ssh", "--grep=a b", "--dmesg", "A=x y", "B=1", "+", "C=2"];
    assert_eq!(Journald::new(&Keys::new("", &settings)).arguments, expected);
}
