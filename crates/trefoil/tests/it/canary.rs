//! `trefoil canary` succeeds only if it has written lines and read them back.

use crate::harness::{Server, trefoil};

#[tokio::test]
async fn a_canary_fails_with_the_reason_if_it_cannot_write_or_read() {
    for (limits, is_success, words) in [
        ("", true, "0 missing"),
        ("max_line_size: 10B", false, "the server has accepted no line"),
        ("blocked_queries: [{pattern: '.*', regex: true}]", false, "cannot read the lines back"),
    ] {
        let mut server = Server::with_limits(limits);
        server.start().await;
        let output = trefoil(&["canary", "--addr", &server.url(), "--for", "1s"]).output().unwrap();
        let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        assert!(output.status.success() == is_success && text.contains(words), "{limits}: {text}");
    }
}
