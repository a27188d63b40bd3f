//! Names of fields and options whose values are secret. Texts, labels, attributes and documents all use this one list.

/// The kind of secret that a field name indicates.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Secrecy {
    /// The value is secret, however plain it looks.
    Always,
    /// The value is an authorization scheme followed by credentials.
    Authorization,
    /// The value is a list of `name=value` pairs, separated by semicolons.
    Cookie,
    /// The name also has harmless meanings, so the value must look like a credential.
    Possible,
    /// The name is a plural. The items of a list or map under it are secret, but a single value is just a count or a message.
    Collection,
}

/// Suffixes of secret names, compared without `_`, `-`, `.` and spaces. The first match wins. Each suffix contains a keyword of the rule
/// `secret-field`.
const ENDINGS: &[(&str, Secrecy)] = &[
    ("password", Secrecy::Always),
    ("passwordconfirmation", Secrecy::Always),
    ("passwd", Secrecy::Always),
    ("passphrase", Secrecy::Always),
    ("pwd", Secrecy::Always),
    ("secret", Secrecy::Always),
    ("authorization", Secrecy::Authorization),
    ("cookie", Secrecy::Cookie),
    ("cookies", Secrecy::Cookie),
    ("apikey", Secrecy::Always),
    ("secretkey", Secrecy::Always),
    ("secretaccesskey", Secrecy::Always),
    ("privatekey", Secrecy::Always),
    ("accountkey", Secrecy::Always),
    ("sharedaccesskey", Secrecy::Always),
    ("httpheadervalue", Secrecy::Always),
    ("accesstoken", Secrecy::Always),
    ("refreshtoken", Secrecy::Always),
    ("authtoken", Secrecy::Always),
    ("validtoken", Secrecy::Possible),
    ("idtoken", Secrecy::Always),
    ("apitoken", Secrecy::Always),
    ("bearertoken", Secrecy::Always),
    ("privatetoken", Secrecy::Always),
    ("secrettoken", Secrecy::Always),
    ("securitytoken", Secrecy::Always),
    ("sessiontoken", Secrecy::Always),
    ("token", Secrecy::Possible),
    ("dbpass", Secrecy::Always),
    ("smtppass", Secrecy::Always),
    ("redispass", Secrecy::Always),
    (VARIABLE_ENDING, Secrecy::Always),
    ("secretkeybase", Secrecy::Always),
    ("passwords", Secrecy::Collection),
    ("secrets", Secrecy::Collection),
];

/// This suffix only matches as `_PASS`, as in environment variables, because `bypass`, `proxy_pass` and `pass=3` are not secrets.
const VARIABLE_ENDING: &str = "pass";

/// First words of names such as `has_password`, whose values only say yes or no.
const FLAG_WORDS: [&str; 10] =
    ["has", "is", "use", "uses", "needs", "require", "requires", "enable", "disable", "forgot"];

/// Kubernetes kinds whose objects are logged as `namespace/name`.
const OBJECT_KINDS: [&str; 3] = ["secret", "sealedsecret", "externalsecret"];

/// Fields of an object that identify a secret without containing it.
const REFERENCES: [&str; 8] = ["name", "namespace", "secretName", "kind", "type", "id", "uid", "optional"];

/// Minimum length at which the value of an ambiguous name such as `token` counts as a credential.
const CREDENTIAL_BYTES_MIN: usize = 8;

/// The kind of secret that `name` indicates; `None` for an ordinary name.
pub fn secrecy(name: &[u8]) -> Option<Secrecy> {
    // Digits at the end do not count, so that `password2` is found.
    let last = name.iter().rposition(|byte| !byte.is_ascii_digit())?;
    let last_letter = name[last].to_ascii_lowercase();
    let ends_with = |ending: &str| {
        let mut letters = name[..=last].iter().rev().filter(|byte| !b"_-. ".contains(byte));
        ending.bytes().rev().all(|own| letters.next().is_some_and(|byte| byte.eq_ignore_ascii_case(&own)))
    };
    let mut endings = ENDINGS.iter().filter(|(ending, _)| ending.as_bytes().last() == Some(&last_letter));
    let (ending, secrecy) = endings.find(|(ending, _)| ends_with(ending))?;
    match secrecy {
        // A command-line option such as `--token` is always followed by a secret.
        Secrecy::Possible if name.starts_with(b"-") => Some(Secrecy::Always),
        Secrecy::Possible => Some(Secrecy::Possible),
        _ if *ending == VARIABLE_ENDING && !name[..=last].ends_with(b"_PASS") => None,
        _ if is_flag(name, ending) => None,
        other => Some(*other),
    }
}

/// Whether the last dotted part of `name` is just one of [`FLAG_WORDS`] followed by `ending`. A name with more words, such as
/// `IS_DB_PASSWORD`, may hold a secret.
fn is_flag(name: &[u8], ending: &str) -> bool {
    let part = name.rsplit(|byte| *byte == b'.').next().unwrap_or(name);
    let letters = || part.iter().filter(|byte| !b"_-".contains(byte)).map(u8::to_ascii_lowercase);
    FLAG_WORDS.iter().any(|word| letters().eq(word.bytes().chain(ending.bytes())))
}

/// Whether the field's value is the name of a Kubernetes object, as in `secret=ingress/shop-tls`.
pub fn is_object_name(name: &[u8], value: &[u8]) -> bool {
    let is_label = |part: &[u8]| {
        part.first().is_some_and(u8::is_ascii_lowercase)
            && part.iter().all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-' | b'.'))
    };
    let parts = || value.split(|byte| *byte == b'/');
    is_among(&OBJECT_KINDS, name) && parts().count() == 2 && parts().all(is_label)
}

/// Whether `word` is one of `words`, in any case.
pub fn is_among(words: &[&str], word: &[u8]) -> bool {
    words.iter().any(|known| known.as_bytes().eq_ignore_ascii_case(word))
}

/// A regular expression for the end of any secret name. It is a prefilter that rules out most texts faster than the scanner can.
pub fn pattern() -> String {
    let spelled =
        |(ending, _): &(&str, Secrecy)| ending.chars().map(String::from).collect::<Vec<_>>().join("[_. -]*");
    format!("(?i:{})[0-9]*[^A-Za-z0-9_-]", ENDINGS.iter().map(spelled).collect::<Vec<_>>().join("|"))
}

/// Whether `name` is an option of a command that is followed by a secret, such as `--password`.
pub fn is_secret_option(name: &[u8]) -> bool {
    let is_switch = [&b"--no-"[..], b"--ask-", b"--show-"].iter().any(|start| name.starts_with(start));
    name.starts_with(b"-")
        && !is_switch
        && name.iter().all(|byte| is_part(*byte))
        && secrecy(name).is_some_and(|secrecy| secrecy != Secrecy::Collection)
}

/// Whether the list item that follows `item` is a secret, as in command-line arguments or a flat list of header names and values.
pub fn precedes_secret(item: &[u8]) -> bool {
    let is_header = matches!(secrecy(item), Some(Secrecy::Authorization | Secrecy::Cookie));
    is_secret_option(item) || is_header && item.iter().all(|byte| is_part(*byte))
}

/// Whether the field `name` of the secret object `parent` only refers to the secret.
pub fn is_reference(parent: &[u8], name: &[u8]) -> bool {
    // In Kubernetes, `key` selects an entry of a secret. Under `api_key` it is the key itself.
    let is_selector =
        || parent[parent.len().saturating_sub("secret".len())..].eq_ignore_ascii_case(b"secret");
    is_among(&REFERENCES, name) || name.eq_ignore_ascii_case(b"key") && is_selector()
}

/// Whether `byte` can be part of a name.
pub fn is_part(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || matches!(byte, b'_' | b'-' | b'.')
}

impl Secrecy {
    /// Whether any value of such a name is secret, even a plain word or a number.
    pub fn is_certain(self) -> bool {
        !matches!(self, Self::Possible | Self::Collection)
    }

    /// Whether `value` is secret when it belongs to such a name.
    pub fn covers(self, value: &[u8]) -> bool {
        match self {
            Self::Possible => {
                // Exclude durations such as `12.345678ms`, which also mix digits and letters.
                let unit = value.iter().skip_while(|byte| byte.is_ascii_digit() || **byte == b'.');
                value.len() >= CREDENTIAL_BYTES_MIN
                    && value.iter().any(u8::is_ascii_digit)
                    && value.iter().any(u8::is_ascii_alphabetic)
                    && unit.count() > 2
                    // Allow one space after a scheme, as in `Bearer x`. A value with more spaces is probably a sentence.
                    && value.split(|byte| *byte == b' ').count() <= 2
            }
            Self::Collection => false,
            _ => !value.is_empty(),
        }
    }
}
