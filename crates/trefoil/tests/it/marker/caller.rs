//! Requests, and the callers that send them.

use crate::harness::{Server, http_client};
use reqwest::header::{HeaderMap, HeaderName};
use reqwest::{Method, RequestBuilder, Url};
use serde_json::{Value, json};

/// The header in which a proxy names a person.
const PERSON_HEADER: &str = "x-webauth-user";

/// A request that can be sent to any server.
pub struct Call {
    method: Method,
    path: String,
    parameters: Vec<(String, String)>,
    content_type: &'static str,
    body: Vec<u8>,
}

impl Call {
    pub fn new(method: Method, path: &str) -> Self {
        let path = path.to_owned();
        let content_type = "application/json";
        Self { method, path, parameters: Vec::new(), content_type, body: Vec::new() }
    }

    pub fn get(path: &str) -> Self {
        Self::new(Method::GET, path)
    }

    pub fn post(path: &str, body: &Value) -> Self {
        Self::new(Method::POST, path).with_body("application/json", body.to_string())
    }

    pub fn put(path: &str, body: &Value) -> Self {
        Self { method: Method::PUT, ..Self::post(path, body) }
    }

    pub fn with(mut self, parameter: &str, value: &str) -> Self {
        self.parameters.push((parameter.to_owned(), value.to_owned()));
        self
    }

    pub fn with_body(self, content_type: &'static str, body: impl Into<Vec<u8>>) -> Self {
        Self { content_type, body: body.into(), ..self }
    }
}

/// A person or the holder of a token, in one tenant of one server.
#[derive(Clone)]
pub struct Caller {
    http: reqwest::Client,
    base_url: String,
    pub headers: HeaderMap,
}

impl Caller {
    /// Adds the settings to a configuration under which [`Caller::administrator`] and the person `deputy` may do everything.
    pub fn admit(config: &mut Value) {
        config["auth_enabled"] = true.into();
        config["trefoil"]["sign_in"] = json!({"proxy": {"trusted_networks": "127.0.0.1/32"}});
        config["trefoil"]["role_bindings"] =
            json!([{"role": "admin", "users": ["proxy:operator", "proxy:deputy"], "tenants": ["*"]}]);
    }

    /// The administrator of the server, who outlives any tenant.
    pub fn administrator(server: &Server, tenant: &str) -> Self {
        let headers =
            HeaderMap::from_iter([(HeaderName::from_static("x-scope-orgid"), tenant.parse().unwrap())]);
        Self { http: http_client(), base_url: server.url(), headers }.as_person("operator")
    }

    pub fn as_person(&self, name: &str) -> Self {
        let mut person = self.clone();
        person.headers.insert(PERSON_HEADER, name.parse().unwrap());
        person
    }

    /// Creates the token that `request` describes, and returns its holder.
    pub async fn create_token(&self, request: &Value) -> Self {
        let answer = self.json(&Call::post("/trefoil/api/v1/tokens", request)).await;
        let mut holder = self.clone();
        holder.headers.remove(PERSON_HEADER);
        let credentials = format!("Bearer {}", answer["token"].as_str().unwrap());
        holder.headers.insert("authorization", credentials.parse().unwrap());
        holder
    }

    pub fn url(&self, call: &Call) -> Url {
        let mut url = Url::parse(&format!("{}{}", self.base_url, call.path)).unwrap();
        if !call.parameters.is_empty() {
            url.query_pairs_mut().extend_pairs(&call.parameters);
        }
        url
    }

    fn request(&self, call: &Call) -> RequestBuilder {
        let request = self.http.request(call.method.clone(), self.url(call)).headers(self.headers.clone());
        request.header("content-type", call.content_type).body(call.body.clone())
    }

    /// Status and body of the response.
    pub async fn send(&self, call: &Call) -> (u16, Vec<u8>) {
        let response = self.request(call).send().await.unwrap();
        (response.status().as_u16(), response.bytes().await.unwrap().into())
    }

    /// The text of a successful response, or else the request with its error.
    pub async fn try_text(&self, call: &Call) -> Result<String, String> {
        let (status, body) = self.send(call).await;
        let text = String::from_utf8_lossy(&body).into_owned();
        if status >= 300 {
            return Err(format!("{} {}: {status} {:.300}", call.method, call.path, text.trim()));
        }
        Ok(text)
    }

    /// The text of a response that must be successful.
    pub async fn text(&self, call: &Call) -> String {
        self.try_text(call).await.unwrap()
    }

    pub async fn json(&self, call: &Call) -> Value {
        serde_json::from_str(&self.text(call).await).unwrap()
    }

    /// Sends requests that must succeed, one after the other.
    pub async fn send_all(&self, calls: impl IntoIterator<Item = Call>) {
        for call in calls {
            self.text(&call).await;
        }
    }
}
