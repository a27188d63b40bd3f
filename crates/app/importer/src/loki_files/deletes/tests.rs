use super::*;

fn request(id: &str, start_ms: i64, end_ms: i64, processed: bool) -> DeleteRequest {
    let tenant = "t".to_owned();
    let id = id.to_owned();
    let query = "q".to_owned();
    DeleteRequest {
        tenant,
        id,
        query,
        start_ns: to_ns(start_ms),
        end_ns: to_ns(end_ms),
        created_ns: to_ns(255),
        processed,
    }
}

fn from_pairs(pairs: &[(&str, &str)]) -> Option<Vec<DeleteRequest>> {
    let pairs: Vec<_> = pairs.iter().map(|(key, value)| (key.as_bytes(), value.as_bytes())).collect();
    let mut requests = Vec::new();
    read_bolt(&pairs, 4096, &mut requests).map(|()| merge_shards(requests))
}

#[test]
fn adjacent_shards_are_one_request_that_is_pending_until_all_are_processed() {
    let pairs = [
        ("1\0t:a", "processed"),
        ("1\0t:a:1", "received"),
        ("1\0t:a:3", "processed"),
        ("2:t:a\0ff:0:9", "q"),
        ("2:t:a:1\0ff:a:13", "q"),
        ("2:t:a:3\0ff:1e:27", "q"),
        ("2:t:cancelled\0ff:0:9", "q"),
        ("3:t\0", "17"),
    ];
    assert_eq!(from_pairs(&pairs).unwrap(), [request("a", 0, 19, false), request("a", 30, 39, true)]);
    assert_eq!(from_pairs(&pairs[..5]), None, "a shard lacks its query");
}

#[test]
fn times_of_the_api_keep_their_milliseconds() {
    let json = br#"[{"request_id":"a","query":"q","start_time":1700000000.001,"end_time":1700000001,
        "created_at":0.255,"status":"50% Complete"}]"#;
    assert_eq!(
        parse_delete_requests("t", json).unwrap(),
        [request("a", 1_700_000_000_001, 1_700_000_001_000, false)]
    );
    assert_eq!(parse_delete_requests("t", b"null").unwrap(), []);
}

#[test]
fn other_content_is_not_taken_for_an_empty_list() {
    for content in [&b""[..], b"{}", b"[{}]", b"<html>", &GZIP_START, sqlite::FILE_START, &[0; 8192]] {
        assert!(parse_delete_requests("t", content).is_err());
        assert!(read_delete_requests(content).is_err());
    }
}
