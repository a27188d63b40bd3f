//! Address of the client of a request.

use http::request::Parts;
use http::{Extensions, HeaderMap, HeaderName, HeaderValue};
use std::net::SocketAddr;

/// Address of the client, which the server adds to each request.
#[derive(Clone, Copy, Debug)]
pub struct ClientAddress(pub SocketAddr);

/// Address of the client of a request that another node has passed on. Only nodes send requests without a [`ClientAddress`].
const FIRST_CLIENT: HeaderName = HeaderName::from_static("trefoil-client");

/// Tells the node to which a request is passed on who has sent it.
pub fn pass_on(extensions: &Extensions, headers: &mut HeaderMap) {
    if let Some(address) = extensions.get::<ClientAddress>()
        && let Ok(value) = HeaderValue::from_str(&address.0.ip().to_string())
    {
        headers.insert(FIRST_CLIENT, value);
    }
}

/// IP address of the client of `request`; empty if it is not known.
pub fn client_of(request: &Parts) -> String {
    ip_text(&request.extensions, &request.headers)
}

/// IP address of the client of a request with these parts; empty if it is not known.
pub fn ip_text(extensions: &Extensions, headers: &HeaderMap) -> String {
    match extensions.get::<ClientAddress>() {
        Some(address) => address.0.ip().to_canonical().to_string(),
        None => {
            headers.get(FIRST_CLIENT).and_then(|value| value.to_str().ok()).unwrap_or_default().to_owned()
        }
    }
}
