use super::*;
use axum::body::Body;

const BROWSER: (&str, &str) = ("user-agent", "Mozilla/5.0");

fn is_refused(method: &str, client: &str, headers: &[(&str, &str)]) -> bool {
    is_refused_at(Guard::default(), method, client, headers)
}

fn is_refused_at(guard: Guard, method: &str, client: &str, headers: &[(&str, &str)]) -> bool {
    let mut request = Request::builder().method(method).extension(guard);
    for (name, value) in headers {
        request = request.header(*name, *value);
    }
    let mut request = request.body(Body::empty()).unwrap();
    request.extensions_mut().insert(ClientAddress(client.parse().unwrap()));
    let hosts = Arc::new(["logs.example".to_owned()]);
    check(&request, &BrowserRules { hosts, ..BrowserRules::default() }).is_err()
}

#[test]
fn pages_of_other_sites_change_nothing() {
    let host = ("host", "localhost:3100");
    let remote = "10.0.0.7:4000";
    assert!(is_refused("POST", remote, &[host, ("sec-fetch-site", "cross-site")]));
    assert!(is_refused("POST", remote, &[host, ("origin", "http://evil.example")]));
    assert!(is_refused("DELETE", remote, &[host, ("origin", "null")]));
    assert!(!is_refused("POST", remote, &[host, ("origin", "http://localhost:3100")]));
    assert!(!is_refused("POST", remote, &[host, ("sec-fetch-site", "same-origin")]));
    assert!(!is_refused("POST", remote, &[host]), "agents send no origin");
    let proxied =
        [("host", "trefoil:3100"), ("origin", "https://logs.example"), ("x-forwarded-host", "logs.example")];
    assert!(!is_refused("POST", remote, &proxied));
}

#[test]
fn images_of_other_sites_flush_nothing() {
    let get = |guard, headers: &[(&str, &str)]| is_refused_at(guard, "GET", "10.0.0.7:4000", headers);
    let flush = Guard { operates: true, ..Guard::default() };
    let host = ("host", "10.0.0.5:3100");
    assert!(get(flush, &[host, ("sec-fetch-site", "cross-site")]));
    assert!(get(flush, &[host, ("referer", "http://evil.example/page")]));
    assert!(!get(flush, &[host, ("referer", "http://10.0.0.5:3100/ui/logs")]));
    assert!(!get(flush, &[host]), "scripts send no referer");
    assert!(!get(Guard::default(), &[host, ("sec-fetch-site", "cross-site")]), "links lead here");
}

#[test]
fn pages_of_other_sites_open_no_websocket() {
    let upgrade = [("host", "localhost:3100"), ("upgrade", "websocket")];
    let with = |origin| [upgrade[0], upgrade[1], ("origin", origin)];
    assert!(is_refused("GET", "127.0.0.1:4000", &with("http://evil.example")));
    assert!(!is_refused("GET", "127.0.0.1:4000", &with("http://localhost:3100")));
    assert!(!is_refused("GET", "127.0.0.1:4000", &upgrade));
}

#[test]
fn a_foreign_name_for_this_machine_reads_nothing() {
    let get = |client, host| is_refused("GET", client, &[("host", host), BROWSER]);
    assert!(get("127.0.0.1:4000", "evil.example:3100"));
    for host in ["localhost:3100", "127.0.0.1:3100", "[::1]:3100", "app.localhost", "LOGS.example:3100"] {
        assert!(!get("127.0.0.1:4000", host), "{host}");
    }
    assert!(!get("10.0.0.7:4000", "logs.corp:3100"), "over the network any name may be meant");
    assert!(!is_refused("GET", "127.0.0.1:4000", &[("host", "logs.corp:3100"), ("user-agent", "curl/8.5")]));
}
