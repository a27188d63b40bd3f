//! Amazon's Simple Notification Service.

use super::request::{Failure, Receipt, Request};
use super::texts::Formatter;
use super::{Delivery, Receiver, named, or_default, require, send_all, settings};
use crate::global::GlobalConfig;
use crate::message::Markup;
use base::Result;
use config::cloud::AmazonIdentityConfig;
use model::BoxFuture;
use network::{AmazonIdentity, Identity, service_url};
use std::collections::BTreeMap;

/// Name of the service in URLs and signatures.
const SERVICE: &str = "sns";

const SUBJECT_CHARS_MAX: usize = 99;

/// Longest messages: to a telephone, and to all others with their attributes.
const SHORT_MESSAGE_BYTES_MAX: usize = 1600;
const MESSAGE_BYTES_MAX: usize = 256 << 10;

const ATTRIBUTE_TYPE: &str = "String";

/// Prefixes of the codes that ask for fewer requests. They come with status 400.
const BUSY_CODES: [&str; 2] = ["<Code>Throttl", "<Code>KMSThrottl"];

settings! {
    SnsConfig, resolved: true, {
        /// Empty: that of the region.
        api_url: String = String::new(),
        sigv4: AmazonIdentityConfig = AmazonIdentityConfig::default(),
        topic_arn: String = String::new(),
        phone_number: String = String::new(),
        target_arn: String = String::new(),
        subject: String = named("sns.default.subject"),
        message: String = named("sns.default.message"),
        attributes: BTreeMap<String, String> = BTreeMap::new(),
        /// Chooses between two clients of Alertmanager, which differ only inside.
        use_aws_http_client: bool = false,
    }
}

fn find_failure(_: u16, answer: &str) -> Option<Failure> {
    BUSY_CODES.iter().any(|code| answer.contains(code)).then_some(Failure::Busy)
}

/// A subject as the service takes it: one line of ASCII.
fn subject(text: &str) -> String {
    let ascii = |c: char| match c {
        c if c.is_ascii_graphic() => c,
        c if c.is_whitespace() || c.is_control() => ' ',
        _ => '?',
    };
    let mut subject: String = text.trim().chars().map(ascii).collect();
    if subject.len() > SUBJECT_CHARS_MAX {
        subject.truncate(SUBJECT_CHARS_MAX - 3);
        subject.push_str("...");
    }
    subject
}

impl Receiver for SnsConfig {
    fn markup(&self) -> Markup {
        Markup::Plain
    }

    fn complete(&mut self, _global: &GlobalConfig) -> Result<()> {
        let targets = [&self.topic_arn, &self.phone_number, &self.target_arn];
        let count = targets.into_iter().filter(|target| !target.is_empty()).count();
        require(count == 1, "must provide either a Target ARN, Topic ARN, or Phone Number for SNS config")
    }

    fn target(&self) -> &str {
        &self.topic_arn
    }

    /// The request has no URL where the settings have none.
    fn requests(&self, format: &Formatter<'_>) -> Result<Vec<Request>> {
        let topic = format.text(&self.topic_arn)?;
        let mut message = format.required_text(&self.message)?;
        let attributes =
            self.attributes.iter().map(|(name, text)| Ok((format.text(name)?, format.text(text)?)));
        let attributes = attributes.collect::<Result<Vec<_>>>()?;
        let attributes_bytes: usize =
            attributes.iter().map(|(name, value)| name.len() + ATTRIBUTE_TYPE.len() + value.len()).sum();
        let limit = if self.phone_number.is_empty() {
            MESSAGE_BYTES_MAX.saturating_sub(attributes_bytes)
        } else {
            SHORT_MESSAGE_BYTES_MAX
        };
        message.truncate(message.floor_char_boundary(limit));
        // Topics that keep the order drop a message whose identity they have seen, such as a repeated attempt.
        let group = if topic.ends_with(".fifo") { format.message.group_hash() } else { String::new() };
        let identity =
            if group.is_empty() { String::new() } else { format!("{group}-{}", format.message.now_ns) };
        let mut pairs = vec![
            ("Action", "Publish".to_owned()),
            ("Version", "2010-03-31".to_owned()),
            ("TopicArn", topic),
            ("MessageGroupId", group),
            ("MessageDeduplicationId", identity),
            ("TargetArn", format.text(&self.target_arn)?),
            ("PhoneNumber", format.text(&self.phone_number)?),
            ("Subject", subject(&format.text(&self.subject)?)),
            ("Message", message),
        ];
        let mut names = Vec::new();
        for (at, (name, value)) in (1..).zip(attributes) {
            let entry = format!("MessageAttributes.entry.{at}");
            names.push((format!("{entry}.Name"), name));
            names.push((format!("{entry}.Value.DataType"), ATTRIBUTE_TYPE.to_owned()));
            names.push((format!("{entry}.Value.StringValue"), value));
        }
        pairs.extend(names.iter().map(|(name, value)| (name.as_str(), value.clone())));
        pairs.retain(|(_, value)| !value.is_empty());
        let request = Request::form(format.text(&self.api_url)?, &pairs);
        Ok(vec![Request { find_failure: Some(find_failure), ..request }])
    }

    fn notify<'a>(&'a self, delivery: Delivery<'a>) -> BoxFuture<'a, Result<Receipt>> {
        Box::pin(async move {
            let Delivery { format, client, .. } = delivery;
            let mut requests = self.requests(format)?;
            for request in &mut requests {
                if let (true, Some(Identity::Amazon(identity))) = (request.url.is_empty(), client.identity())
                {
                    request.url = service_url(SERVICE, identity.region().await?);
                }
            }
            send_all(requests, client).await
        })
    }

    fn check(&self) -> Result<()> {
        AmazonIdentity::new(&self.sigv4, SERVICE).map(drop)
    }

    /// Without keys, a request to Amazon has the identity of this host, and without a region it asks the host for one.
    fn restrict_to_tenant(&mut self) -> Result<()> {
        let regions = [&self.topic_arn, &self.target_arn].map(|arn| arn.split(':').nth(3));
        let region = regions.into_iter().flatten().find(|region| !region.contains('{'));
        or_default(&mut self.sigv4.region, region.unwrap_or_default());
        require(
            !AmazonIdentity::needs_host(&self.sigv4),
            "sigv4 of sns_configs needs access_key and secret_key, a region, and no profile, in a configuration that is set over the API",
        )
    }

    fn amazon_identity(&self) -> Option<(&AmazonIdentityConfig, &'static str)> {
        Some((&self.sigv4, SERVICE))
    }
}
