//! `ExtractGrokPatterns`: regular expressions with names for their parts, such as `%{IP:client.address}`.
//!
//! `prepare` compiles the pattern when the statement is parsed. `Reader::expand` replaces each reference with
//! its expression, in a capture group named `g0`, `g1` and so on, and keeps the field name and type in a
//! list. For example, `%{INT:size:int}` becomes `(?P<g0>[+-]?[0-9]+)` with the entry `("size", "int")`.
//! `extract` maps the groups of a match back to these fields.

use super::function;
use crate::data::UniquePairs;
use crate::ottl::call::{Argument, Call, Expression, Function};
use crate::ottl::eval_context::EvalContext;
use crate::ottl::value::Value;
use crate::text_budget;
use base::{Error, Result};
use model::go_regex::GoRegex;
use std::collections::HashMap;
use wire::otlp::value::AnyValue;

/// Deepest nesting of patterns.
const DEPTH_MAX: usize = 30;
/// Longest expression that patterns may stand for.
const EXPRESSION_BYTES_MAX: usize = 1 << 20;

pub const FUNCTIONS: &[Function] =
    &[function("ExtractGrokPatterns", "target %pattern named_captures_only? pattern_definitions?", extract)];

/// Known patterns, each with its expression.
const PATTERNS: &str = r#"
USERNAME [a-zA-Z0-9._-]+
USER %{USERNAME}
EMAILLOCALPART [a-zA-Z0-9!#$%&'*+/=?^_`{|}~-]+(?:\.[a-zA-Z0-9!#$%&'*+/=?^_`{|}~-]+)*
EMAILADDRESS %{EMAILLOCALPART}@%{HOSTNAME}
INT [+-]?[0-9]+
BASE10NUM [+-]?(?:[0-9]+(?:\.[0-9]+)?|\.[0-9]+)
NUMBER %{BASE10NUM}
BASE16NUM [+-]?(?:0x)?[0-9A-Fa-f]+
BASE16FLOAT [+-]?(?:0x)?(?:[0-9A-Fa-f]+(?:\.[0-9A-Fa-f]*)?|\.[0-9A-Fa-f]+)
BOOL true|false
POSINT \b[1-9][0-9]*\b
NONNEGINT \b[0-9]+\b
WORD \b\w+\b
NOTSPACE \S+
SPACE \s*
DATA .*?
GREEDYDATA .*
QUOTEDSTRING "(?:\\.|[^\\"])*"|'(?:\\.|[^\\'])*'
QS %{QUOTEDSTRING}
UUID [A-Fa-f0-9]{8}-(?:[A-Fa-f0-9]{4}-){3}[A-Fa-f0-9]{12}
URN urn:[0-9A-Za-z][0-9A-Za-z-]{0,31}:[0-9A-Za-z()+,.:=@;$_!*'/?#%-]+
MAC (?:[A-Fa-f0-9]{2}[:-]){5}[A-Fa-f0-9]{2}|(?:[A-Fa-f0-9]{4}\.){2}[A-Fa-f0-9]{4}
IPV4 (?:(?:25[0-5]|2[0-4][0-9]|1?[0-9]?[0-9])\.){3}(?:25[0-5]|2[0-4][0-9]|1?[0-9]?[0-9])
IPV6 (?:[0-9A-Fa-f]{1,4}:){7}[0-9A-Fa-f]{1,4}|(?:[0-9A-Fa-f]{1,4}(?::[0-9A-Fa-f]{1,4}){0,6})?::(?:[0-9A-Fa-f]{1,4}(?::[0-9A-Fa-f]{1,4}){0,6}|%{IPV4})?
IP %{IPV6}|%{IPV4}
HOSTNAME \b[0-9A-Za-z][0-9A-Za-z-]{0,62}(?:\.[0-9A-Za-z][0-9A-Za-z-]{0,62})*\.?
HOST %{HOSTNAME}
IPORHOST %{IP}|%{HOSTNAME}
HOSTPORT %{IPORHOST}:%{POSINT}
UNIXPATH (?:/[\w_%!$@:.,+~-]*)+
WINPATH (?:[A-Za-z]+:|\\)(?:\\[^\\?*]*)+
PATH %{UNIXPATH}|%{WINPATH}
URIPROTO [A-Za-z][A-Za-z0-9+.-]+
URIHOST %{IPORHOST}(?::%{POSINT})?
URIPATH (?:/[A-Za-z0-9$.+!*'(){},~:;=@#%&_-]*)+
URIQUERY [A-Za-z0-9$.+!*'|(){},~@#%&/=:;_?\[\]<>-]*
URIPARAM \?%{URIQUERY}
URIPATHPARAM %{URIPATH}(?:\?%{URIQUERY})?
URI %{URIPROTO}://(?:%{USER}(?::[^@]*)?@)?(?:%{URIHOST})?(?:%{URIPATH}(?:\?%{URIQUERY})?)?
MONTH \b(?:Jan(?:uary)?|Feb(?:ruary)?|Mar(?:ch)?|Apr(?:il)?|May|June?|July?|Aug(?:ust)?|Sep(?:tember)?|Oct(?:ober)?|Nov(?:ember)?|Dec(?:ember)?)\b
MONTHNUM 1[0-2]|0?[1-9]
MONTHNUM2 0[1-9]|1[0-2]
MONTHDAY 0[1-9]|[12][0-9]|3[01]|[1-9]
DAY Mon(?:day)?|Tue(?:sday)?|Wed(?:nesday)?|Thu(?:rsday)?|Fri(?:day)?|Sat(?:urday)?|Sun(?:day)?
YEAR (?:[0-9][0-9]){1,2}
HOUR 2[0123]|[01]?[0-9]
MINUTE [0-5][0-9]
SECOND (?:[0-5]?[0-9]|60)(?:[:.,][0-9]+)?
TIME %{HOUR}:%{MINUTE}:%{SECOND}
DATE_US %{MONTHNUM}[/-]%{MONTHDAY}[/-]%{YEAR}
DATE_EU %{MONTHDAY}[./-]%{MONTHNUM}[./-]%{YEAR}
DATE %{DATE_US}|%{DATE_EU}
DATESTAMP %{DATE}[- ]%{TIME}
ISO8601_TIMEZONE Z|[+-]%{HOUR}:?%{MINUTE}
TIMESTAMP_ISO8601 %{YEAR}-%{MONTHNUM}-%{MONTHDAY}[T ]%{HOUR}:?%{MINUTE}(?::?%{SECOND})?(?:%{ISO8601_TIMEZONE})?
TZ [APMCE][SD]T|UTC
DATESTAMP_RFC822 %{DAY} %{MONTH} %{MONTHDAY} %{YEAR} %{TIME} %{TZ}
DATESTAMP_RFC2822 %{DAY}, %{MONTHDAY} %{MONTH} %{YEAR} %{TIME} %{ISO8601_TIMEZONE}
DATESTAMP_OTHER %{DAY} %{MONTH} %{MONTHDAY} %{TIME} %{TZ} %{YEAR}
HTTPDATE %{MONTHDAY}/%{MONTH}/%{YEAR}:%{TIME} %{INT}
SYSLOGTIMESTAMP %{MONTH} +%{MONTHDAY} %{TIME}
PROG [\x21-\x5a\x5c\x5e-\x7e]+
SYSLOGHOST %{IPORHOST}
LOGLEVEL (?i:alert|trace|debug|notice|info(?:rmation)?|warn(?:ing)?|err(?:or)?|crit(?:ical)?|fatal|severe|emerg(?:ency)?)
"#;

/// A compiled pattern.
#[derive(Clone, Debug)]
pub struct Grok {
    regex: GoRegex,
    /// The field name and value type for each of the capture groups `g0`, `g1` and so on.
    groups: Vec<(String, String)>,
}

/// Recursively expands pattern names into their regular expressions.
struct Reader<'p> {
    patterns: HashMap<&'p str, &'p str>,
    groups: Vec<(String, String)>,
    names_all: bool,
    bytes: usize,
}

impl Grok {
    fn new(pattern: &str, names_all: bool, definitions: &[String]) -> Result<Self> {
        let known = PATTERNS.lines().filter_map(|line| line.split_once(' '));
        let mut patterns: HashMap<&str, &str> = known.collect();
        for definition in definitions {
            let (name, expression) = definition.split_once('=').ok_or_else(|| {
                Error::invalid(format!("{definition:?} defines no pattern; write NAME=PATTERN"))
            })?;
            if !name.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_') {
                return Err(Error::invalid(format!("{name:?} is no name of a pattern")));
            }
            patterns.insert(name, expression);
        }
        let mut reader = Reader { patterns, groups: Vec::new(), names_all, bytes: 0 };
        let expression = reader.expand(pattern, 0)?;
        let regex = GoRegex::new(&expression)?;
        Ok(Self { regex, groups: reader.groups })
    }
}

impl Reader<'_> {
    fn expand(&mut self, pattern: &str, depth: usize) -> Result<String> {
        self.bytes += pattern.len();
        if depth > DEPTH_MAX || self.bytes > EXPRESSION_BYTES_MAX {
            return Err(Error::invalid("the patterns refer to each other, or are too long"));
        }
        let mut out = String::new();
        let mut rest = pattern;
        while let Some((before, inner)) = rest.split_once("%{") {
            let (reference, behind) =
                inner.split_once('}').ok_or_else(|| Error::invalid("a \"%{\" has no end"))?;
            rest = behind;
            out.push_str(before);
            let mut parts = reference.split(':');
            let name = parts.next().unwrap_or_default();
            let id = parts.next();
            let kind = parts.next();
            let expression = self.patterns.get(name).copied();
            let expression = expression.ok_or_else(|| {
                Error::invalid(format!("the agent does not have the pattern {name:?}; define it"))
            })?;
            let expression = expression.to_owned();
            let id = id.or(self.names_all.then_some(name));
            match id {
                Some(id) => {
                    let number = self.groups.len();
                    self.groups.push((id.to_owned(), kind.unwrap_or_default().to_owned()));
                    out.push_str(&format!("(?P<g{number}>{})", self.expand(&expression, depth + 1)?));
                }
                None => out.push_str(&format!("(?:{})", self.expand(&expression, depth + 1)?)),
            }
        }
        out.push_str(rest);
        Ok(out)
    }
}

/// Compiles the pattern of a call. The pattern, `named_captures_only` and the pattern definitions must be
/// literals.
pub fn prepare(arguments: &mut [Argument]) -> Result<()> {
    let literal = |at: usize| match arguments.get(at) {
        Some(Argument::Value(value)) => value.literal().map(Some),
        _ => Some(None),
    };
    let needed = "the agent needs the patterns themselves, in quotes";
    let Some(Some(AnyValue::String(pattern))) = literal(1) else { return Err(Error::invalid(needed)) };
    let named_only = literal(2).ok_or_else(|| Error::invalid(needed))? == Some(AnyValue::Bool(true));
    let definitions = match literal(3).ok_or_else(|| Error::invalid(needed))? {
        Some(AnyValue::Array(items)) => items,
        _ => Vec::new(),
    };
    let definitions: Vec<String> =
        definitions.iter().map(|item| String::from_utf8_lossy(&item.text()).into_owned()).collect();
    let grok = Grok::new(&String::from_utf8_lossy(&pattern), !named_only, &definitions)?;
    arguments[1] = Argument::Grok(Box::new(grok));
    Ok(())
}

fn extract<'a>(call: &'a Call, ctx: &mut EvalContext<'_, 'a>) -> Result<Value<'a>> {
    let text = call.text(0, ctx)?;
    let Some(Argument::Grok(grok)) = call.arguments.get(1) else {
        return Err(Error::invalid("ExtractGrokPatterns: the pattern is missing"));
    };
    let mut pairs = UniquePairs::default();
    if let Some(captures) = grok.regex.compiled().captures(text.as_bytes()) {
        for (at, name) in grok.regex.group_names().iter().enumerate() {
            let (Some(name), Some(found)) = (name, captures.get(at)) else { continue };
            text_budget::reserve(1, found.len())?;
            let found = String::from_utf8_lossy(found.as_bytes()).into_owned();
            // A named group that the user has written directly in the pattern keeps its name, and its value
            // is a string.
            let own =
                name.strip_prefix('g').and_then(|number| grok.groups.get(number.parse::<usize>().ok()?));
            let (name, kind) = own.map_or((name.as_str(), ""), |(name, kind)| (name, kind));
            if !found.is_empty() {
                pairs.set(name.as_bytes().to_vec().into(), typed(found, kind));
            }
        }
    }
    Ok(Value::Any(AnyValue::Map(pairs.build())))
}

/// Converts `text` to the type `kind`. It stays a string if the type is unknown or the text cannot be parsed.
fn typed(text: String, kind: &str) -> AnyValue<'static> {
    let value = match kind {
        "int" | "long" => text.parse().ok().map(AnyValue::Int),
        "double" | "float" => text.parse().ok().map(AnyValue::Double),
        "bool" | "boolean" => text.parse().ok().map(AnyValue::Bool),
        _ => None,
    };
    value.unwrap_or_else(|| AnyValue::String(text.into_bytes().into()))
}

impl Expression {
    /// The value, if it is a literal.
    fn literal(&self) -> Option<AnyValue<'static>> {
        match self {
            Self::Literal(value) => Some(value.clone()),
            Self::List(items) => items.iter().map(Self::literal).collect::<Option<_>>().map(AnyValue::Array),
            _ => None,
        }
    }
}
