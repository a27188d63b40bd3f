//! The address under which people reach this server, for links in alerts and notifications.

use config::Config;

/// URL of the server for links, without a slash at the end.
pub fn external_url(config: &Config) -> String {
    let server = &config.server;
    let configured = match config.ruler.external_url.as_str() {
        "" => config.trefoil.sign_in.external_url.as_str(),
        url => url,
    };
    let url = match (configured, server.http_listen_address.as_str()) {
        ("", "" | "0.0.0.0" | "::" | "[::]") => format!("http://localhost:{}", server.http_listen_port),
        ("", address) if address.parse::<std::net::Ipv6Addr>().is_ok() => {
            format!("http://[{address}]:{}", server.http_listen_port)
        }
        ("", address) => format!("http://{}", connect::listen::address(address, server.http_listen_port)),
        (url, _) => return url.trim_end_matches('/').to_owned(),
    };
    format!("{url}{}", server.http_path_prefix.trim_end_matches('/'))
}

#[cfg(test)]
mod tests;
