use super::*;

fn change(text: &str) -> Result<String, String> {
    let changes =
        [("server.address", None), ("server.tls.file", Some("a".into())), ("trefoil.on", Some(true.into()))];
    change_keys(text, &changes).map_err(|error| format!("{error:#}"))
}

#[test]
fn other_sections_keep_their_text() {
    let rest = "\n# Limits.\nlimits: {streams: ${STREAMS:3}}  # of a tenant\n";
    for server in ["server: {address: b, port: 1}\n", "server:\n  address: b\n\n# The port.\n  port: 1\n"] {
        let changed = change(&format!("# Ours.\n{server}{rest}")).unwrap();
        assert!(changed.starts_with("# Ours.\nserver:") && changed.contains(rest), "{changed}");
        let keys = parse(&variables::expand(&changed)).unwrap();
        assert_eq!(tree::leaves(&keys).len(), 4, "{changed}");
        assert_eq!(
            (tree::text(&keys, "server.tls.file"), tree::at(&keys, "server.address")),
            (Some("a"), None)
        );
    }
    for text in ["", "# Only a comment", "server:\n", "---\nlimits: {a: 1}"] {
        assert!(tree::is_true(&parse(&change(text).unwrap()).unwrap(), "trefoil.on"), "{text}");
    }
}

#[test]
fn a_file_that_would_change_in_other_ways_is_rejected() {
    for text in [
        "{server: {port: 1}}",
        "server: {port: ${PORT:1}}",
        "server: &s {port: 1}\nother: *s",
        "'server': {port: 1}",
    ] {
        let error = change(text).unwrap_err();
        assert!(error.contains("no server.address, server.tls.file: \"a\""), "{text}: {error}");
    }
}
