//! Walks all types of a configuration, so that a new field cannot hold a path or a secret as an ordinary text.

use super::*;
use config::LocalPath;
use serde::de::value::{Error as Found, MapDeserializer, SeqDeserializer};
use serde::de::{Deserializer, Error as _, IntoDeserializer, Visitor};
use std::iter::once;

/// Goes down along some keys, through options, lists and maps, and fails with the type that is asked for at their end.
#[derive(Clone, Copy)]
struct Probe<'a>(&'a [String]);

type ProbeResult<T> = std::result::Result<T, Found>;

macro_rules! plain {
    ($($method:ident)*) => {$(
        fn $method<V: Visitor<'de>>(self, _: V) -> ProbeResult<V::Value> {
            Err(Found::custom("plain"))
        }
    )*};
}

impl<'de> Deserializer<'de> for Probe<'_> {
    type Error = Found;

    fn deserialize_any<V: Visitor<'de>>(self, _: V) -> ProbeResult<V::Value> {
        Err(Found::custom("untyped"))
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> ProbeResult<V::Value> {
        visitor.visit_some(self)
    }

    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> ProbeResult<V::Value> {
        visitor.visit_seq(SeqDeserializer::new(once(self)))
    }

    fn deserialize_map<V: Visitor<'de>>(self, visitor: V) -> ProbeResult<V::Value> {
        visitor.visit_map(MapDeserializer::new(once(("name", self))))
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(
        self,
        name: &'static str,
        visitor: V,
    ) -> ProbeResult<V::Value> {
        if name.starts_with('$') { Err(Found::custom(name)) } else { visitor.visit_newtype_struct(self) }
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        keys: &'static [&'static str],
        visitor: V,
    ) -> ProbeResult<V::Value> {
        match self.0.split_first() {
            Some((key, rest)) => visitor.visit_map(MapDeserializer::new(once((key.as_str(), Probe(rest))))),
            None => Err(Found::custom(format!("keys {}", keys.join(" ")))),
        }
    }

    plain!(deserialize_bool deserialize_str deserialize_string deserialize_i64 deserialize_u64 deserialize_u32);

    serde::forward_to_deserialize_any! {
        i8 i16 i32 u8 u16 f32 f64 char bytes byte_buf unit unit_struct tuple tuple_struct enum identifier ignored_any
    }
}

impl IntoDeserializer<'_, Found> for Probe<'_> {
    type Deserializer = Self;

    fn into_deserializer(self) -> Self {
        self
    }
}

/// All fields below `path` with their types.
fn fields(path: &[String]) -> Vec<(Vec<String>, String)> {
    let found = ConfigFile::deserialize(Probe(path)).unwrap_err().to_string();
    let Some(keys) = found.strip_prefix("keys ") else { return vec![(path.to_vec(), found)] };
    // Routes have routes.
    let keys = keys.split(' ').filter(|key| *key != "routes");
    let all = keys.flat_map(|key| fields(&[path, &[key.to_owned()]].concat()));
    all.filter(|(_, found)| !found.starts_with("unknown field")).collect()
}

#[test]
fn every_field_that_refers_to_this_host_has_a_type_for_it() {
    let mut local = 0;
    for (path, found) in fields(&[]) {
        let words = ["file", "files", "path", "paths", "profile", "dir", "directory", "socket", "command"];
        let is_local = found == LocalPath::TYPE_NAME;
        assert_eq!(
            path.last().unwrap().split('_').any(|word| words.contains(&word)),
            is_local,
            "{path:?} is {found}"
        );
        local += usize::from(is_local);
    }
    assert!(local > 250, "only {local} fields were found");
}

#[test]
fn every_field_that_names_a_secret_is_one() {
    let public = [
        "token_url",
        "access_key",
        "auth_username",
        "auth_identity",
        "smtp_auth_username",
        "smtp_auth_identity",
    ];
    let secret_urls =
        ["webhook_configs.url", "incidentio_configs.url", "slack_configs.api_url", "global.slack_api_url"];
    for (path, found) in fields(&[]) {
        let key = path.last().unwrap().as_str();
        let place = path.join(".");
        let by_name = base::masked::is_secret(key) && !public.contains(&key) && !key.starts_with("author_");
        let is_url = key.ends_with("webhook_url") || secret_urls.iter().any(|url| place.ends_with(url));
        let is_header =
            place.contains("http_headers") || key == "proxy_connect_header" || key == "endpoint_params";
        if (by_name || is_url || is_header) && found != LocalPath::TYPE_NAME {
            assert_eq!(found, yaml::SECRET_TYPE_NAME, "{place}");
        }
    }
}

/// A type that buffers its value, such as an untagged enum, would hide a path or a secret in it from the reader and from these tests.
#[test]
fn only_known_fields_are_read_without_a_type() {
    let untyped = fields(&[]).into_iter().filter(|(_, found)| found == "untyped");
    let keys: BTreeSet<_> = untyped.map(|(mut path, _)| path.pop().unwrap()).collect();
    let json_and_templates = "actions description details fields payload summary thread_by_date";
    let periods = "after expire group_interval group_wait reopen_duration repeat_interval resolve_timeout retry shift timeout ttl";
    let known: BTreeSet<_> =
        [json_and_templates, periods].iter().flat_map(|keys| keys.split(' ')).map(str::to_owned).collect();
    assert_eq!(keys.difference(&known).collect::<Vec<_>>(), Vec::<&String>::new());
}

fn parse(receiver: &str, author: Author) -> Result<Config> {
    Config::parse_as(
        &format!("route: {{receiver: r}}\nreceivers: [{{name: r, {receiver}}}]"),
        author,
        &mut |_| Ok(()),
    )
}

#[test]
fn a_tenant_cannot_refer_to_this_host() {
    let http = |options: &str| format!("webhook_configs: [{{url: u, http_config: {options}}}]");
    for (receiver, words) in [
        (
            http("{http_headers: {details: {files: [/a]}}}"),
            "receivers[0].webhook_configs[0].http_config.http_headers.details.files[0] is not",
        ),
        (http("{bearer_token_file: 123}"), "bearer_token_file is not allowed"),
        (http("{<<: {bearer_token_file: false}}"), "bearer_token_file is not allowed"),
        ("sns_configs: [{topic_arn: t, sigv4: {profile: p}}]".to_owned(), "profile is not allowed"),
        ("sns_configs: [{topic_arn: t, sigv4: {region: r}}]".to_owned(), "needs access_key"),
        ("sns_configs: [{topic_arn: t, sigv4: {access_key: a, secret_key: s}}]".to_owned(), "a region"),
    ] {
        parse(&receiver, Author::Operator).unwrap();
        for author in [Author::Tenant, Author::Reader] {
            let error = parse(&receiver, author).unwrap_err().to_string();
            assert!(error.contains(words), "{receiver}: {error}");
        }
    }
    parse(&http("{bearer_token_file: '', proxy_from_environment: true}"), Author::Tenant).unwrap();
    parse("pagerduty_configs: [{routing_key: k, details: {log_file: /a}}]", Author::Tenant).unwrap();
    let sns = parse(
        "sns_configs: [{topic_arn: 'arn:aws:sns:eu-west-1:1:t', sigv4: {access_key: a, secret_key: s}}]",
        Author::Tenant,
    );
    assert_eq!(sns.unwrap().receivers["r"].sns_configs[0].sigv4.region, "eu-west-1");
}

#[test]
fn secrets_are_hidden_wherever_they_are_written() {
    let text = "tracing: {headers: {x: hidden1}}\nroute: {receiver: r, labels: {a: &key hidden2}}\nreceivers:\n- name: r\n  \
        pagerduty_configs: [{routing_key: *key, details: {api_token: hidden3, team: shown}}]\n  \
        incidentio_configs: [{url: 'http://a/hidden4', alert_source_token: 987654, http_config: {proxy_url: 'me:hidden5@proxy:1', \
        http_headers: {X-Key: {values: [hidden6]}}, oauth2: {endpoint_params: {p: hidden7}}}}]";
    let config = Config::parse(text).unwrap();
    for shown in [&config.masked_text, &EditableText::new(text, true).text] {
        assert!(!shown.contains("hidden") && !shown.contains("987654") && shown.contains("shown"), "{shown}");
    }
    let answer = config
        .secrets
        .remove_from("Cannot POST /hidden4 with hidden6 and Basic dTpw; Bearer token is missing");
    assert_eq!(answer, "Cannot POST <secret> with <secret> and Basic <secret>; Bearer token is missing");
}
