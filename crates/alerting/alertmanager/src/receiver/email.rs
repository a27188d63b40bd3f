//! Mails: a text and an HTML version in one message.

use super::request::{Receipt, Request};
use super::texts::{Formatter, truncated};
use super::{Delivery, Receiver, named, or_default, or_global, require, secret, settings};
use crate::global::GlobalConfig;
use crate::message::Markup;
use crate::smtp::{self, Credentials, Mail, MailServer};
use base::{Error, Result};
use base64::prelude::{BASE64_STANDARD, Engine as _};
use config::client::TlsClientConfig;
use config::{LocalPath, Secret};
use connect::Firewall;
use jiff::Timestamp;
use model::BoxFuture;
use serde::Deserialize;
use std::collections::BTreeMap;

const LINE_CHARS_MAX: usize = 76;

/// Longest word of a header that is not encoded. A word cannot be folded, and a line may have 998 characters.
const WORD_CHARS_MAX: usize = 900;

/// Headers with addresses. Only the names before the addresses may be encoded.
const ADDRESS_HEADERS: [&str; 5] = ["From", "To", "Cc", "Reply-To", "Sender"];

/// Part of the built-in `email.default.html`. The setting `html` does not show whether a template file has redefined that name.
const BUILT_IN_HTML_MARK: &str = r#"<html id="trefoil-default">"#;

settings! {
    EmailConfig, resolved: false, {
        to: String = String::new(),
        from: String = String::new(),
        hello: String = String::new(),
        smarthost: String = String::new(),
        auth_username: String = String::new(),
        auth_password: Secret = Secret::default(),
        auth_password_file: LocalPath = LocalPath::default(),
        auth_secret: Secret = Secret::default(),
        auth_secret_file: LocalPath = LocalPath::default(),
        auth_identity: String = String::new(),
        require_tls: Option<bool> = None,
        force_implicit_tls: Option<bool> = None,
        tls_config: Option<TlsClientConfig> = None,
        headers: BTreeMap<String, String> = BTreeMap::new(),
        html: String = named("email.default.html"),
        text: String = String::new(),
        threading: ThreadingConfig = ThreadingConfig::default(),
    }
}

/// Whether mail programs show the mails about a group of alerts together.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct ThreadingConfig {
    pub enabled: bool,
    pub thread_by_date: ThreadDates,
}

/// Which mails of a group are shown together.
#[derive(Clone, Copy, Debug, Default, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum ThreadDates {
    /// A thread has the messages of one day.
    #[default]
    Daily,
    /// A thread has all messages.
    None,
}

impl Receiver for EmailConfig {
    /// Returns the markup of the headers and the text part. The HTML part is formatted with its own markup.
    fn markup(&self) -> Markup {
        Markup::Plain
    }

    fn complete(&mut self, global: &GlobalConfig) -> Result<()> {
        for (own, common) in [
            (&mut self.from, &global.smtp_from),
            (&mut self.hello, &global.smtp_hello),
            (&mut self.smarthost, &global.smtp_smarthost),
            (&mut self.auth_username, &global.smtp_auth_username),
            (&mut self.auth_identity, &global.smtp_auth_identity),
        ] {
            or_default(own, common);
        }
        let inherited = (&global.smtp_auth_password, &global.smtp_auth_password_file);
        or_global(&mut self.auth_password, &mut self.auth_password_file, inherited);
        let inherited = (&global.smtp_auth_secret, &global.smtp_auth_secret_file);
        or_global(&mut self.auth_secret, &mut self.auth_secret_file, inherited);
        self.require_tls.get_or_insert(global.smtp_require_tls);
        self.force_implicit_tls = self.force_implicit_tls.or(global.smtp_force_implicit_tls);
        self.tls_config = self.tls_config.take().or_else(|| global.smtp_tls_config.clone());
        require(!self.to.is_empty(), "missing to address in email config")?;
        require(!self.smarthost.is_empty(), "no global SMTP smarthost set")?;
        if !self.smarthost.contains(':') {
            self.smarthost.push_str(":25");
        }
        require(!self.from.is_empty(), "no global SMTP from set")
    }

    fn check(&self) -> Result<()> {
        // Certificates must be usable now, not only when there is something to tell.
        self.tls_config.as_ref().map_or(Ok(()), connect::check_client_config)
    }

    fn target(&self) -> &str {
        &self.to
    }

    fn as_email(&self) -> Option<&EmailConfig> {
        Some(self)
    }

    /// A mail needs no requests.
    fn requests(&self, _format: &Formatter<'_>) -> Result<Vec<Request>> {
        Ok(Vec::new())
    }

    fn notify<'a>(&'a self, delivery: Delivery<'a>) -> BoxFuture<'a, Result<Receipt>> {
        Box::pin(async move {
            let (server, mail) = mail(self, delivery.format)?;
            let text = smtp::send(delivery.firewall, &server, &mail).await?;
            Ok(Receipt { summary: format!("the mail server answers: {text}"), text })
        })
    }
}

/// A mail with files, which is no notification.
pub struct Letter {
    pub subject: String,
    pub text: String,
    pub attachments: Vec<Attachment>,
}

pub struct Attachment {
    pub name: String,
    pub media_type: &'static str,
    pub content: Vec<u8>,
}

/// Headers of a part of a mail, each with its end, and its content.
type Part<'a> = (String, &'a [u8]);

fn text_part<'a>(media_type: &str, text: &'a str) -> Part<'a> {
    (
        format!("Content-Type: {media_type}; charset=UTF-8\r\nContent-Transfer-Encoding: base64\r\n"),
        text.as_bytes(),
    )
}

/// Sends `letter` to the addresses in `config`, and returns the answer of the server.
pub async fn send_letter(
    firewall: &Firewall,
    config: &EmailConfig,
    format: &Formatter<'_>,
    letter: &Letter,
) -> Result<String> {
    let mut parts = vec![text_part("text/plain", &letter.text)];
    parts.extend(letter.attachments.iter().map(|Attachment { name, media_type, content }| {
        let name = name.replace(|c: char| !c.is_ascii_alphanumeric() && !"-_.".contains(c), "_");
        let disposition = format!("Content-Disposition: attachment; filename=\"{name}\"");
        (
            format!("Content-Type: {media_type}\r\nContent-Transfer-Encoding: base64\r\n{disposition}\r\n"),
            &content[..],
        )
    }));
    let headers = BTreeMap::from([("Subject".to_owned(), letter.subject.clone())]);
    smtp::send(firewall, &mail_server(config)?, &compose(config, format, headers, "mixed", &parts)?).await
}

fn mail_server(config: &EmailConfig) -> Result<MailServer> {
    let credentials = match config.auth_username.as_str() {
        "" => None,
        username => Some(Credentials {
            username: username.to_owned(),
            password: Secret::new(secret(&config.auth_password, &config.auth_password_file)?),
            secret: Secret::new(secret(&config.auth_secret, &config.auth_secret_file)?),
            identity: config.auth_identity.clone(),
        }),
    };
    Ok(MailServer {
        address: config.smarthost.clone(),
        hello: config.hello.clone(),
        requires_tls: config.require_tls.unwrap_or(true),
        has_implicit_tls: config.force_implicit_tls,
        tls: config.tls_config.clone().unwrap_or_default(),
        credentials,
    })
}

pub fn mail(config: &EmailConfig, format: &Formatter<'_>) -> Result<(MailServer, Mail)> {
    let mut headers: BTreeMap<String, String> = BTreeMap::new();
    for (name, text) in &config.headers {
        headers.insert(canonical(name), format.text(text)?);
    }
    let subject = format.text("{{ template \"email.default.subject\" . }}")?;
    headers.entry("Subject".to_owned()).or_insert(subject);
    let now = Timestamp::from_nanosecond(format.message.now_ns.into()).unwrap_or_default();
    if config.threading.enabled {
        let date = match config.threading.thread_by_date {
            ThreadDates::Daily => now.strftime("%Y-%m-%d").to_string(),
            ThreadDates::None => String::new(),
        };
        // No mail has this identity. Mail programs put all that name it below a common entry.
        let root = format!("<alert-{}-{date}@{}>", format.message.group_hash(), config.hello);
        headers.insert("References".to_owned(), root.clone());
        headers.insert("In-Reply-To".to_owned(), root);
    }
    let html = format.with(Markup::Html).text(&config.html)?;
    // The built-in text would tell what the user's HTML leaves out.
    let has_own_html = !config.html.is_empty() && !html.contains(BUILT_IN_HTML_MARK);
    let template = if config.text.is_empty() && !has_own_html { &named("__text") } else { &config.text };
    let text = format.text(template)?;
    let mut parts = Vec::from_iter((!template.is_empty()).then(|| text_part("text/plain", &text)));
    if !config.html.is_empty() {
        parts.push(text_part("text/html", &html));
    }
    Ok((mail_server(config)?, compose(config, format, headers, "alternative", &parts)?))
}

/// A mail with `parts`, of the type `multipart/{subtype}`. Adds the headers that each mail needs.
fn compose(
    config: &EmailConfig,
    format: &Formatter<'_>,
    mut headers: BTreeMap<String, String>,
    subtype: &str,
    parts: &[Part<'_>],
) -> Result<Mail> {
    let (from, to) = (format.text(&config.from)?, format.text(&config.to)?);
    let id = format!("<{}.{:016x}@{}>", format.message.now_ns, rand::random::<u64>(), config.hello);
    for (name, text) in [("From", from.clone()), ("To", to.clone()), ("Message-Id", id)] {
        headers.entry(name.to_owned()).or_insert(text);
    }
    let now = Timestamp::from_nanosecond(format.message.now_ns.into()).unwrap_or_default();
    headers.insert("Date".to_owned(), now.strftime("%a, %d %b %Y %H:%M:%S +0000").to_string());
    headers.insert("MIME-Version".to_owned(), "1.0".to_owned());
    // No part can contain it, because base64 has no hyphen.
    let boundary = "trefoil-part";
    headers.insert("Content-Type".to_owned(), format!("multipart/{subtype}; boundary=\"{boundary}\""));
    let mut content: String =
        headers.iter().map(|(name, value)| format!("{name}: {}\r\n", header_value(name, value))).collect();
    for (headers, bytes) in parts {
        content
            .push_str(&format!("\r\n--{boundary}\r\n{headers}\r\n{}", lines(&BASE64_STANDARD.encode(bytes))));
    }
    content.push_str(&format!("\r\n--{boundary}--\r\n"));
    Ok(Mail { from: address(&from), to: recipients(&to)?, content })
}

/// Returns the addresses in the list `to`. An entry that is no address does not keep the mail from the others.
fn recipients(to: &str) -> Result<Vec<String>> {
    let (addresses, others): (Vec<_>, Vec<_>) = mailboxes(to).map(address).partition(|one| one.contains('@'));
    if addresses.is_empty() {
        let to = truncated(to.to_owned(), LINE_CHARS_MAX);
        return Err(Error::invalid(format!("to: {to:?} has no email address; write it as name@example.org")));
    }
    let skipped = others.iter().filter(|other| !other.is_empty()).count();
    if skipped > 0 {
        tracing::warn!(skipped, "entries in `to` of an email are skipped; write each as name@example.org");
    }
    Ok(addresses)
}

/// The entries of a list of addresses. A quoted name, such as `"Lee, Anna"`, may have a comma.
fn mailboxes(list: &str) -> impl Iterator<Item = &str> {
    let (mut is_quoted, mut is_escaped) = (false, false);
    list.split(move |c| {
        is_quoted ^= c == '"' && !is_escaped;
        is_escaped = c == '\\' && !is_escaped;
        c == ',' && !is_quoted
    })
}

/// The address in `Name <address>`.
fn address(text: &str) -> String {
    let address = text.rsplit_once('<').and_then(|(_, rest)| rest.split_once('>')).map_or(text, |(a, _)| a);
    address.chars().filter(|c| !c.is_whitespace() && !c.is_control()).collect()
}

/// `subject` as `Subject`, so that a header cannot occur twice.
fn canonical(name: &str) -> String {
    let words = name.split('-').map(template::strings::lower).map(|word| template::strings::title(&word));
    words.collect::<Vec<_>>().join("-")
}

/// Value of a header. Line breaks would begin another one; other characters than ASCII are encoded.
fn header_value(name: &str, text: &str) -> String {
    let text: String = text.chars().map(|c| if c.is_control() { ' ' } else { c }).collect();
    if !ADDRESS_HEADERS.contains(&name) {
        return encoded_words(&text);
    }
    let addresses = mailboxes(&text).map(|part| match part.rsplit_once('<') {
        Some((name, address)) if name.is_ascii() => format!("{} <{address}", encoded_words(name.trim())),
        // Quotes inside an encoded word would be a part of the name.
        Some((name, address)) => format!("{} <{address}", encoded_words(name.trim().trim_matches('"'))),
        None => part.trim().to_owned(),
    });
    let separator = if text.len() > LINE_CHARS_MAX { ",\r\n " } else { ", " };
    addresses.collect::<Vec<_>>().join(separator)
}

/// Breaks a text between words. Many servers reject mails with lines of more than 998 characters.
fn folded(text: &str) -> String {
    let (mut out, mut column) = (String::with_capacity(text.len() + 64), 0);
    for word in text.split_whitespace() {
        if column > 0 {
            let fits = column + word.len() < LINE_CHARS_MAX;
            out.push_str(if fits { " " } else { "\r\n " });
            column = if fits { column + 1 } else { 1 };
        }
        out.push_str(word);
        column += word.len();
    }
    out
}

fn encoded_words(text: &str) -> String {
    if text.is_ascii() && text.split(' ').all(|word| word.len() <= WORD_CHARS_MAX) {
        return folded(text);
    }
    // An encoded word may have 75 characters.
    let mut words = vec![String::new()];
    for c in text.chars() {
        match words.last_mut() {
            Some(word) if word.len() + c.len_utf8() <= 42 => word.push(c),
            _ => words.push(c.to_string()),
        }
    }
    let words = words.iter().map(|word| format!("=?utf-8?B?{}?=", BASE64_STANDARD.encode(word)));
    words.collect::<Vec<_>>().join("\r\n ")
}

fn lines(encoded: &str) -> String {
    encoded.as_bytes().chunks(LINE_CHARS_MAX).map(String::from_utf8_lossy).collect::<Vec<_>>().join("\r\n")
}
