//! Commands and links that are printed for the user to copy.

use super::client::base_url;
use crate::args::ConnectionOptions;
use crate::terminal::time_text;

/// Address that commands use by default.
pub const DEFAULT_URL: &str = "http://127.0.0.1:3100";

/// `text` as one word of a shell.
pub fn quoted(text: &str) -> String {
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-_./:=@%+,".contains(&byte);
    if !text.is_empty() && text.bytes().all(is_plain) {
        text.to_owned()
    } else {
        format!("'{}'", text.replace('\'', r"'\''"))
    }
}

/// A query command for `query` that reaches the same server and tenant as this command did. `range` has its start and end.
pub fn query(connection: &ConnectionOptions, query: &str, range: Option<(String, String)>) -> String {
    let mut command = format!("trefoil query {}", quoted(query));
    if let Some((from, to)) = range {
        command.push_str(&format!(" --from {} --to {}", quoted(&from), quoted(&to)));
    }
    // Variables of the environment apply to the printed command, too.
    let is_set = |variable: &str, value: &str| std::env::var(variable).is_ok_and(|set| set == value);
    if connection.addr != DEFAULT_URL && !is_set("LOKI_ADDR", &connection.addr) {
        command.push_str(&format!(" --addr {}", quoted(&connection.addr)));
    }
    if let Some(tenant) = connection.org_id.as_ref().filter(|tenant| !is_set("LOKI_ORG_ID", tenant)) {
        command.push_str(&format!(" --org-id {}", quoted(tenant)));
    }
    command
}

/// The address of the page *Logs* with `query`, on the same server and for the same tenant as this command.
pub fn logs_link(
    connection: &ConnectionOptions,
    query: &str,
    (start_ns, end_ns): (i64, i64),
) -> Option<String> {
    let mut url = reqwest::Url::parse(&format!("{}/ui/logs", base_url(&connection.addr).ok()?)).ok()?;
    // People pass links on.
    url.set_username("").and(url.set_password(None)).ok()?;
    url.query_pairs_mut()
        .extend_pairs([
            ("q", query),
            ("from", time_text(start_ns).as_str()),
            ("to", time_text(end_ns).as_str()),
        ])
        .extend_pairs(connection.org_id.iter().map(|tenant| ("tenant", tenant)));
    Some(url.into())
}

#[cfg(test)]
mod tests;
