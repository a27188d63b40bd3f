use super::*;
use tokio::io::{AsyncBufReadExt as _, BufReader};
use tokio::net::TcpListener;

fn proxies(proxy_url: &str, no_proxy: &str) -> Result<Proxies> {
    let options = serde_json::json!({"proxy_url": proxy_url, "no_proxy": no_proxy});
    Proxies::new(&serde_json::from_value(options).unwrap())
}

fn proxy_of(proxies: &Proxies, url: &str) -> String {
    proxies.of(&url.parse().unwrap()).map(Url::to_string).unwrap_or_default()
}

#[test]
fn no_proxy_agrees_with_the_recorded_answers_of_go() {
    let mut lines = include_str!("httpproxy.txt").lines().filter(|line| !line.starts_with('#'));
    let urls: Vec<&str> = lines.next().unwrap().split(' ').collect();
    for line in lines {
        let (answers, list) = line.split_once(' ').unwrap();
        assert_eq!(answers.len(), urls.len());
        let proxies = proxies("proxy:3128", list).unwrap();
        for (url, answer) in urls.iter().zip(answers.chars()) {
            assert_eq!(proxy_of(&proxies, url).is_empty(), answer == 'D', "{url} with {list:?}");
        }
    }
}

#[test]
fn a_proxy_url_without_exceptions_gets_loopback_requests() {
    for (written, used) in [
        ("proxy:3128", "http://proxy:3128/"),
        ("HTTPS://proxy", "https://proxy/"),
        ("socks5://a:b@proxy", "socks5h://a:b@proxy:1080"),
        ("socks5h://0x7f.1:80", "socks5h://127.0.0.1:80"),
    ] {
        assert_eq!(proxy_of(&proxies(written, "").unwrap(), "http://localhost"), used);
    }
    for wrong in ["ftp://a:secret@proxy", "socks5://", "http://a b"] {
        let error = proxies(wrong, "").err().unwrap().to_string();
        assert!(error.contains("invalid proxy_url") && !error.contains("secret"), "{error}");
    }
}

#[test]
fn upper_case_variables_win_and_loopback_is_direct() {
    let proxies = Proxies::from_variables(&|name| {
        let set =
            [("HTTP_PROXY", "upper"), ("http_proxy", "lower"), ("all_proxy", "all"), ("no_proxy", "b:81")];
        set.iter().find(|(key, _)| *key == name).map_or("", |(_, value)| *value).to_owned()
    });
    let found = ["http://b", "https://b", "http://b:81", "http://[::1]"].map(|url| proxy_of(&proxies, url));
    assert_eq!(found, ["http://upper/", "http://all/", "", ""]);
}

#[tokio::test]
async fn server_name_changes_neither_the_target_nor_its_proxy() {
    // One listener is both the target and the proxy. The first bytes tell which of them is meant.
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    let tunnel = format!("CONNECT {address} ");
    let handshake = "\x16";
    for (no_proxy, expected) in [("", tunnel.as_str()), ("127.0.0.0/8", handshake)] {
        let tls = serde_json::json!({"server_name": "Shop.invalid"});
        let options =
            serde_json::json!({"proxy_url": address.to_string(), "no_proxy": no_proxy, "tls_config": tls});
        let options: ClientOptions = serde_json::from_value(options).unwrap();
        let client = crate::HttpClient::new(&options, None).unwrap();
        let request = client.request(reqwest::Method::GET, &format!("https://{address}")).unwrap();
        let receiving = async {
            let mut stream = BufReader::new(listener.accept().await.unwrap().0);
            String::from_utf8_lossy(stream.fill_buf().await.unwrap()).into_owned()
        };
        tokio::select! {
            received = receiving => assert!(received.starts_with(expected), "{received:?}"),
            answer = client.send(request) => panic!("nothing was sent: {answer:?}"),
        }
    }
}
