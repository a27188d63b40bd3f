mod comparison;

use super::*;
use proptest::prelude::*;
use std::collections::VecDeque;
use tokio::io::AsyncReadExt as _;

/// A connection whose bytes arrive in pieces.
struct Pieces(VecDeque<Vec<u8>>);

impl AsyncRead for Pieces {
    fn poll_read(
        mut self: Pin<&mut Self>,
        _: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let Some(mut piece) = self.0.pop_front() else { return Poll::Ready(Ok(())) };
        let rest = piece.split_off(piece.len().min(buf.remaining()));
        buf.put_slice(&piece);
        if !rest.is_empty() {
            self.0.push_front(rest);
        }
        Poll::Ready(Ok(()))
    }
}

/// Returns what hyper reads when `sent` arrives in pieces of `piece_len` bytes.
fn received(sent: &[u8], piece_len: usize) -> String {
    String::from_utf8(received_bytes(sent, piece_len)).unwrap()
}

fn received_bytes(sent: &[u8], piece_len: usize) -> Vec<u8> {
    let pieces = Pieces(sent.chunks(piece_len).map(<[u8]>::to_vec).collect());
    let mut stream = LongQueryStream::new(pieces, 1 << 20);
    let mut out = Vec::new();
    futures_util::FutureExt::now_or_never(stream.read_to_end(&mut out)).unwrap().unwrap();
    out
}

/// A request and what hyper should read of it.
fn long_get() -> (String, String) {
    let query = format!("query={}", "x%7C".repeat(20_000));
    let sent = format!("GET /a/b?{query} HTTP/1.1\r\nHost: h\r\n\r\n");
    let expected =
        format!("GET /a/b HTTP/1.1\r\n{QUERY_HEADER}: {}{query}\r\nHost: h\r\n\r\n", SECRET.as_str());
    (sent, expected)
}

#[test]
fn long_queries_move_into_a_header() {
    let (sent, expected) = long_get();
    let short = "GET /a?b=c HTTP/1.1\r\nHost: h\r\n\r\n";
    let post = "POST /a HTTP/1.1\r\nhost: h\r\nCONTENT-length: 12\r\n\r\nGET /x?y\r\n\r\n";
    let connection = [short, &sent, post, "\r\n", &sent, short].concat();
    let expected = [short, &expected, post, "\r\n", &expected, short].concat();
    for piece_len in [1, 7, 4096, 1 << 20] {
        assert!(received(connection.as_bytes(), piece_len) == expected, "{piece_len}");
    }
}

#[test]
fn nothing_changes_after_a_body_of_unknown_length() {
    let (sent, _) = long_get();
    for header in [
        "Transfer-Encoding: chunked",
        "Content-Length: 1\r\nContent-Length: 2",
        "Content-Length: +1",
        "Content-Length: 1,1",
        "A: b\r\n Content-Length: 7",
    ] {
        let connection = format!("POST /a HTTP/1.1\r\n{header}\r\n\r\n{sent}");
        assert!(received(connection.as_bytes(), 1000) == connection, "{header}");
    }
    let http2 = format!("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n{sent}");
    assert!(received(http2.as_bytes(), 1000) == http2);
    let no_query = format!("GET /{} HTTP/1.1\r\n\r\n", "x".repeat(70_000));
    assert!(received(no_query.as_bytes(), 1000) == no_query);
    let endless = format!("GET /?{}", "x".repeat(2 << 20));
    assert!(received(endless.as_bytes(), 1 << 16) == endless);
}

#[test]
fn bytes_that_hyper_rejects_are_escaped_only_in_the_query() {
    let sent = b"GET /\"?q={a=\"\xc3\xa9\xff\"}>1<2&b=%22 HTTP/1.1\r\nA: /?\"b\" c\r\n\r\n";
    let expected = "GET /\"?q={a=%22%C3%A9%FF%22}%3E1%3C2&b=%22 HTTP/1.1\r\nA: /?\"b\" c\r\n\r\n";
    assert_eq!(received(sent, 5), expected);
}

#[test]
fn a_query_that_is_long_only_when_escaped_moves_into_a_header() {
    let sent = format!("GET /a?{} HTTP/1.1\r\n\r\n", "\"".repeat(30_000));
    let query = "%22".repeat(30_000);
    let expected = format!("GET /a HTTP/1.1\r\n{QUERY_HEADER}: {}{query}\r\n\r\n", SECRET.as_str());
    assert!(received(sent.as_bytes(), 1000) == expected);
}

#[test]
fn frames_of_a_websocket_pass_unchanged() {
    let head = b"GET /tail HTTP/1.1\r\nUpgrade: websocket\r\n\r\n";
    // Continuation, text, binary, close, ping and pong, each as a last frame or not.
    for first in [0_u8, 1, 2, 8, 9, 10].into_iter().flat_map(|opcode| [opcode, opcode | 0x80]) {
        let sent = [&head[..], &[first][..], &b"\x9a\0\0\0\0\n\nGET /?\" HTTP/1.1\r\n\r\n?\""[..]].concat();
        assert_eq!(received_bytes(&sent, 3), sent);
    }
}

#[test]
fn a_line_feed_does_not_end_the_trailers() {
    let head = "POST /a HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n";
    for trailer in ["\n", "a: b\n\r\n"] {
        let sent = format!("{head}{trailer}GET /?\" HTTP/1.1\r\n\r\n");
        assert_eq!(received(sent.as_bytes(), 7), sent);
    }
}

#[test]
fn only_this_process_can_set_the_header() {
    let uri = Uri::from_static("/a?b=c");
    let mut headers = HeaderMap::new();
    assert_eq!(query_of(&uri, &headers), b"b=c");
    headers.insert(QUERY_HEADER, http::HeaderValue::from_static("0:b=d"));
    assert_eq!(query_of(&uri, &headers), b"b=c");
    headers.insert(QUERY_HEADER, format!("{}b=d", SECRET.as_str()).parse().unwrap());
    assert_eq!(query_of(&uri, &headers), b"b=d");
}

/// The headers and the body of a valid request. Its body looks like requests and chunks.
fn rest_of_request() -> impl Strategy<Value = String> {
    let chunks = prop::collection::vec("(GET /a\\?\"<é> HTTP/1\\.1\r\n|\r\n|0\r\n|x){1,5}", 0..4);
    let upgrade = "(Upgrade: (h2c|websocket)\r\n)?";
    (chunks, upgrade, "(;a=b)?", "(Sum: \\?\" 1\r\n)?", 0..3_u8).prop_map(
        |(chunks, upgrade, extension, trailer, kind)| {
            let body = chunks.concat();
            let length = format!("Content-Length: {}\r\n", body.len());
            match kind {
                0 => format!("{upgrade}{length}\r\n{body}"),
                1 => format!("{length}{upgrade}{length}\r\n{body}"),
                _ => {
                    let framed = |chunk: &String| format!("{:x}{extension}\r\n{chunk}\r\n", chunk.len());
                    let body: String = chunks.iter().map(framed).collect();
                    format!("{upgrade}Transfer-Encoding: chunked\r\n\r\n{body}0\r\n{trailer}\r\n")
                }
            }
        },
    )
}

/// A query of the bytes that Go accepts, except for `#`, which begins the fragment.
fn raw_query() -> impl Strategy<Value = Vec<u8>> {
    prop::collection::vec(prop_oneof![b'!'..=b'"', b'$'..=b'~', b'<'..=b'>', 0x80..=0xff_u8], 0..12)
}

proptest! {
    #[test]
    fn every_query_of_a_connection_is_escaped_and_nothing_else(
        requests in prop::collection::vec((raw_query(), rest_of_request()), 1..6),
        piece_len in 1usize..200,
    ) {
        let mut sent = Vec::<u8>::new();
        let mut expected = Vec::<u8>::new();
        for (query, rest) in &requests {
            let request = |query: &[u8]| [&b"POST /a?"[..], query, &b" HTTP/1.1\r\n"[..], rest.as_bytes()].concat();
            sent.extend(request(query));
            expected.extend(request(comparison::escaped(query).as_bytes()));
        }
        prop_assert_eq!(&received_bytes(&sent, piece_len), &expected);
        // hyper drops a request if the connection ends directly after it.
        for connection in [&mut sent, &mut expected] {
            connection.extend_from_slice(b"GET /last HTTP/1.1\r\n\r\n");
        }
        let (plain, moved) = comparison::read_both_ways(&expected, &sent);
        prop_assert!(moved.len() >= requests.len(), "{:?}", moved);
        prop_assert_eq!(&moved[..requests.len()], &plain[..requests.len()]);
    }

    #[test]
    fn short_requests_pass_unchanged(
        connection in "((GET|POST) /a?b|[A-Za-z-]{0,3}: ?[0-9]{0,2}|Content-Length: [0-9]{1,2}|\r?\n|x){0,40}",
        piece_len in 1usize..50,
    ) {
        prop_assert_eq!(received(connection.as_bytes(), piece_len), connection);
    }
}

/// Parts of connections that are easily misread.
const PARTS: &[&str] = &[
    "GET /a?b=c&d=%7B HTTP/1.1\r\n",
    "POST /a?b=c HTTP/1.1\r\n",
    "POST /a?b=c HTTP/1.0\r\n",
    "GET /abcdefghijklmnop HTTP/1.1\r\n",
    "GET /a?b#c=defghij HTTP/1.1\r\n",
    "GET /a?b c=defghij HTTP/1.1\r\n",
    "GET  /a?b=defghijk HTTP/1.1\r\n",
    "GET /a?b=é&defghij HTTP/1.1\r\n",
    "GET /a?b=c&d=e%7B HTTP/1.1\n",
    "GET /a?b={c=\"d\"}>1 HTTP/1.1\r\n",
    "POST /a HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n",
    "1b;x\r\nGET /a?b=c&d=%7B HTTP/1.1\r\n\r\n",
    "0\r\n",
    "GET http://h/a?b=c HTTP/1.1\r\n",
    "OPTIONS * HTTP/1.1\r\n",
    "CONNECT h:1 HTTP/1.1\r\n",
    "PRI * HTTP/2.0\r\n",
    "Host: h\r\n",
    "Content-Length: 5\r\n",
    "Content-Length: 31\r\n",
    "Content-Length: 0\r\n",
    "content-length:\t 5 \r\n",
    "Content-Length: +5\r\n",
    "Content-Length: 5, 5\r\n",
    "Content-Length : 5\r\n",
    "Transfer-Encoding: chunked\r\n",
    "Transfer-Encoding: identity\r\n",
    "Upgrade: websocket\r\n",
    "Connection: close\r\n",
    " folded: 5\r\n",
    "5\r\nabcde\r\n0\r\n\r\n",
    "0\r\n\r\n",
    "abcde",
    "\r\n",
    "\r\n",
    "\r\n",
    "\n",
    "\r",
    "\0",
];

#[test]
fn a_length_behind_many_zeros_is_not_taken_for_zero() {
    let body = "GET /a?b=c&d=%7B HTTP/1.1\r\n\r\n";
    let zeros = "0".repeat(300);
    let head = format!("POST /a?b=c HTTP/1.1\r\nContent-Length: {zeros}{}\r\n\r\n", body.len());
    comparison::assert_same_requests((head + body).as_bytes());
}

#[test]
fn a_target_does_not_become_valid_without_its_query() {
    for target in ["x?/a", "host:80?a=b", "*?a=b", "http://host?a=b"] {
        comparison::assert_same_requests(format!("POST {target} HTTP/1.1\r\n\r\n").as_bytes());
    }
}

#[test]
fn a_fragment_does_not_become_a_query() {
    comparison::assert_same_requests(b"GET /a#b?c=d HTTP/1.1\r\n\r\n");
}

#[test]
fn hyper_reads_the_same_requests_as_without_help() {
    let mut random = 1_u64;
    for _ in 0..4000 {
        let mut next = |below: usize| {
            random = random.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
            (random >> 33) as usize % below
        };
        let parts = 1 + next(14);
        let connection: String = (0..parts).map(|_| PARTS[next(PARTS.len())]).collect();
        comparison::assert_same_requests(connection.as_bytes());
    }
}

#[test]
fn long_heads_need_memory_until_their_connection_ends() {
    let memory = ByteBudget::new("header", 150_000);
    let connect = |sent: &str| {
        let mut stream =
            LongQueryStream::new(Pieces([sent.as_bytes().to_vec()].into()), 1 << 20).with_memory(&memory);
        let read = futures_util::FutureExt::now_or_never(stream.read_to_end(&mut Vec::new())).unwrap();
        read.map(|_| stream)
    };
    let long = "x".repeat(100_000);
    let unfinished = format!("GET / HTTP/1.1\r\nCookie: {long}");
    let first = connect(&unfinished).unwrap();
    assert_eq!(memory.used_bytes(), unfinished.len() as u64);
    for sent in [unfinished.clone(), format!("GET /?{long}"), "\r\n".repeat(50_000)] {
        assert!(connect(&sent).is_err(), "{sent:.20}");
    }
    let _rest = memory.lease(memory.limit_bytes() - memory.used_bytes()).unwrap();
    let post = format!("POST / HTTP/1.1\r\nContent-Length: 100000\r\n\r\n{long}");
    assert!(connect(&format!("{post}{}", "GET / HTTP/1.1\r\n\r\n".repeat(5000))).is_ok());
    drop(first);
    assert!(connect(&unfinished).is_ok());
}
