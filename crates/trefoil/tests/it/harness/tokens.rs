//! A server that requires tokens, with clients for them.

use super::{Server, http_client, now_ns, program, run};
use reqwest::Method;
use serde_json::{Value, json};
use std::process::Command;

/// The holder of a token.
#[derive(Clone)]
pub struct Client {
    http: reqwest::Client,
    pub url: String,
    pub token: String,
}

impl Server {
    /// Configures a single server that requires tokens, and creates that of its administrator. `trefoil` has further keys of that
    /// section, and `sections` further sections.
    pub fn with_tokens(trefoil: &str, sections: &str) -> Self {
        let mut server = Self::unconfigured();
        server.write_config(&format!(
            "server: {{http_listen_address: 127.0.0.1, http_listen_port: {}, grpc_listen_port: 0, otlp_http_port: 0, otlp_grpc_port: 0}}\n\
             common: {{path_prefix: {}}}\ntrefoil: {{require_token: true, {trefoil}}}\n{sections}",
            server.http_port,
            server.data().display()
        ));
        let mut create = Command::new(program());
        create
            .args(["token", "create", "--admin", "--name", "operator", "--config.file"])
            .arg(server.config());
        server.admin = Some(Client::new(server.url(), run(&mut create).out.trim().to_owned()));
        server
    }

    /// The client of the administrator of a server from [`Server::with_tokens`].
    pub fn admin(&self) -> &Client {
        self.admin.as_ref().expect("the server requires no tokens")
    }

    /// Creates the token that `request` describes.
    pub async fn token(&self, request: Value) -> Client {
        let (status, text) =
            self.admin().send(Method::POST, "/trefoil/api/v1/tokens", request.to_string()).await;
        assert_eq!(status, 200, "{text}");
        let token = serde_json::from_str::<Value>(&text).unwrap()["token"].as_str().unwrap().to_owned();
        Client { token, ..self.admin().clone() }
    }

    /// Creates a token called `tenant` that may do everything there.
    pub async fn member_of(&self, tenant: &str) -> Client {
        self.token(json!({"name": tenant, "tenants": [tenant], "permissions": ["read", "write"]})).await
    }
}

impl Client {
    pub fn new(url: String, token: String) -> Self {
        Self { http: http_client(), url, token }
    }

    pub fn request(&self, method: Method, path: &str) -> reqwest::RequestBuilder {
        let request = self.http.request(method, format!("{}{path}", self.url));
        request.bearer_auth(&self.token).header("content-type", "application/json")
    }

    /// Status and text of the answer.
    pub async fn send(&self, method: Method, path: &str, body: String) -> (u16, String) {
        let answer = self.request(method, path).body(body).send().await.unwrap();
        (answer.status().as_u16(), answer.text().await.unwrap())
    }

    /// Pushes `lines` to the stream with `labels`.
    pub async fn push(&self, labels: Value, lines: &[String]) -> (u16, String) {
        let values: Vec<Value> =
            lines.iter().zip(now_ns()..).map(|(line, ns)| json!([ns.to_string(), line])).collect();
        let push = json!({"streams": [{"stream": labels, "values": values}]});
        self.send(Method::POST, "/loki/api/v1/push", push.to_string()).await
    }

    /// The lines of the last hour that match `query`.
    pub async fn lines(&self, query: &str) -> Vec<String> {
        let mut url = reqwest::Url::parse("http://host/loki/api/v1/query_range?limit=5000").unwrap();
        url.query_pairs_mut().append_pair("query", query);
        let path = format!("{}?{}", url.path(), url.query().unwrap());
        let (status, text) = self.send(Method::GET, &path, String::new()).await;
        assert_eq!(status, 200, "{text}");
        let answer: Value = serde_json::from_str(&text).unwrap();
        let streams = answer["data"]["result"].as_array().unwrap().iter();
        let lines = streams.flat_map(|stream| stream["values"].as_array().unwrap());
        lines.map(|line| line[1].as_str().unwrap().to_owned()).collect()
    }
}
