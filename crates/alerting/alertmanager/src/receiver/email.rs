//! Mails: a text and an HTML version in one message.

use super::request::{Receipt, Request};
use super::texts::{Formatter, truncated};
use super::{Delivery, Receiver, named, or_default, or_global, require, secret, settings};
use crate::global::GlobalConfig;
use crate::message::Markup;
use crate::smtp::{self, Credentials, Mail, MailServer};
use base::unit::SECOND_NS;
use base::{Error, Result};
use config::client::TlsClientConfig;
use config::{LocalPath, Secret};
use jiff::Timestamp;
use mail_builder::MessageBuilder;
use mail_builder::headers::{HeaderType, address::Address, raw::Raw, text::Text};
use mail_builder::mime::MimePart;
use mail_parser::HeaderForm;
use model::BoxFuture;
use network::Firewall;
use serde::Deserialize;
use std::collections::BTreeMap;

/// An error quotes at most this many characters from an address list.
const QUOTED_CHARS_MAX: usize = 76;

/// Longest word of a header that is not encoded. A word cannot be folded, and a line may have 998 characters.
const WORD_CHARS_MAX: usize = 900;

/// Headers with addresses. Only the names before the addresses may be encoded.
const ADDRESS_HEADERS: [&str; 5] = ["From", "To", "Cc", "Reply-To", "Sender"];

/// Headers that the setting `headers` cannot replace.
const GENERATED_HEADERS: [&str; 3] = ["Content-Type", "Date", "Mime-Version"];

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
        self.tls_config.as_ref().map_or(Ok(()), network::check_client_config)
    }

    fn check_recipients(&self) -> Result<()> {
        let mut entries = Mailbox::parse_list(&self.to);
        entries.retain(|entry| entry.name.is_some() || !entry.address.is_empty());
        let is_template = self.to.contains("{{");
        // Without any address, each delivery fails and says why.
        let skips_some =
            entries.iter().any(Mailbox::has_address) && !entries.iter().all(Mailbox::has_address);
        if skips_some && !is_template {
            let to = truncated(self.to.clone(), QUOTED_CHARS_MAX);
            return Err(Error::invalid(format!(
                "to: {to:?} has an entry without an email address; write each as name@example.org, and quote a name that has a comma"
            )));
        }
        Ok(())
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
            let text = smtp::send(delivery.client.firewall(), &server, &mail).await?;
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

/// Sends `letter` to the addresses in `config`, and returns the answer of the server.
pub async fn send_letter(
    firewall: &Firewall,
    config: &EmailConfig,
    format: &Formatter<'_>,
    letter: &Letter,
) -> Result<String> {
    let mut parts = vec![MimePart::new("text/plain", &letter.text)];
    parts.extend(letter.attachments.iter().map(|Attachment { name, media_type, content }| {
        let name = name.replace(|c: char| !c.is_ascii_alphanumeric() && !"-_.".contains(c), "_");
        MimePart::new(*media_type, &content[..]).attachment(name)
    }));
    let headers = BTreeMap::from([("Subject".to_owned(), letter.subject.clone())]);
    let mail = compose(config, format, headers, MimePart::new("multipart/mixed", parts))?;
    smtp::send(firewall, &mail_server(config)?, &mail).await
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
    let mut parts = Vec::from_iter((!template.is_empty()).then(|| MimePart::new("text/plain", &text)));
    if !config.html.is_empty() {
        parts.push(MimePart::new("text/html", &html));
    }
    Ok((
        mail_server(config)?,
        compose(config, format, headers, MimePart::new("multipart/alternative", parts))?,
    ))
}

/// Encodes a mail, and adds the headers that each mail needs.
fn compose(
    config: &EmailConfig,
    format: &Formatter<'_>,
    mut headers: BTreeMap<String, String>,
    body: MimePart<'_>,
) -> Result<Mail> {
    let from = format.text(&config.from)?;
    let to = format.text(&config.to)?;
    let id = format!("<{}.{:016x}@{}>", format.message.now_ns, rand::random::<u64>(), config.hello);
    for (name, text) in [("From", from.clone()), ("To", to.clone()), ("Message-Id", id)] {
        headers.entry(name.to_owned()).or_insert(text);
    }
    let mut builder = MessageBuilder::new().date(format.message.now_ns / SECOND_NS).body(body);
    for (name, text) in headers.iter().filter(|(name, _)| !GENERATED_HEADERS.contains(&name.as_str())) {
        builder = builder.header(name, header_value(name, text));
    }
    let content =
        builder.write_to_string().map_err(|error| Error::bug("cannot encode a mail").with_source(error))?;
    Ok(Mail { from: sender(&from), to: recipients(&to)?, content })
}

/// Returns the addresses in the list `to`. An entry that is no address does not keep the mail from the others.
fn recipients(to: &str) -> Result<Vec<String>> {
    let (mailboxes, others): (Vec<_>, Vec<_>) =
        Mailbox::parse_list(to).into_iter().partition(Mailbox::has_address);
    if mailboxes.is_empty() {
        let to = truncated(to.to_owned(), QUOTED_CHARS_MAX);
        return Err(Error::invalid(format!("to: {to:?} has no email address; write it as name@example.org")));
    }
    let skipped = others.len();
    if skipped > 0 {
        tracing::warn!(skipped, "entries in `to` of an email are skipped; write each as name@example.org");
    }
    Ok(mailboxes.into_iter().map(|mailbox| mailbox.address).collect())
}

/// Returns the address in `from`. Unlike that of a recipient, it may be a local name such as `root`, or the empty `<>`.
fn sender(from: &str) -> String {
    let in_brackets = from.rsplit_once('<').and_then(|(_, rest)| rest.split_once('>'));
    without_spaces(in_brackets.map_or(from, |(address, _)| address))
}

/// An entry of a list of addresses.
struct Mailbox {
    name: Option<String>,
    address: String,
}

impl Mailbox {
    /// Parses an address list of RFC 5322. Groups are replaced by their members.
    fn parse_list(list: &str) -> Vec<Self> {
        let line = single_line(list) + "\n";
        let parsed = HeaderForm::Addresses.parse(line.as_bytes());
        parsed.value().as_address().into_iter().flat_map(|list| list.mailboxes()).map(Self::new).collect()
    }

    fn new(entry: mail_parser::Mailbox<'_>) -> Self {
        let (name, address) = match (entry.name(), entry.address().unwrap_or_default()) {
            // The parser takes the quoted part of `"a,b"@example.org` for a name.
            (Some(local), domain) if domain.starts_with('@') => (None, format!("{local:?}{domain}")),
            (name, address) => (name.map(single_line), address.to_owned()),
        };
        Self { name, address: without_spaces(&address) }
    }

    fn has_address(&self) -> bool {
        self.address.contains('@')
    }
}

/// Removes the characters that would end an address or a command in SMTP.
fn without_spaces(address: &str) -> String {
    address.replace(|c: char| c.is_whitespace() || c.is_control(), "")
}

/// Joins the words of `text` with spaces. A line break would begin another header.
fn single_line(text: &str) -> String {
    text.replace(char::is_control, " ").split_ascii_whitespace().collect::<Vec<_>>().join(" ")
}

/// `subject` as `Subject`, so that a header cannot occur twice.
fn canonical(name: &str) -> String {
    let words = name.split('-').map(template::strings::lower).map(|word| template::strings::title(&word));
    words.collect::<Vec<_>>().join("-")
}

/// Chooses the encoding of the header `name`.
fn header_value(name: &str, text: &str) -> HeaderType<'static> {
    if ADDRESS_HEADERS.contains(&name) {
        let mailboxes = Mailbox::parse_list(text).into_iter().filter(Mailbox::has_address);
        let list: Vec<_> = mailboxes.map(|one| Address::new_address(one.name, one.address)).collect();
        // A header without addresses, such as `undisclosed-recipients:;`, is kept as text.
        if !list.is_empty() {
            return Address::new_list(list).into();
        }
    }
    let text = single_line(text);
    // `Text` encodes every word that is longer than a line, which would break message ids and URLs.
    if text.is_ascii() && text.split(' ').all(|word| word.len() <= WORD_CHARS_MAX) {
        Raw::new(text).into()
    } else {
        Text::new(text).into()
    }
}
