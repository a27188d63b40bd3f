//! `UserAgent`: the common browsers, tools and systems, under the names that the Collector gives them. Others are `Other`.

use super::function;
use crate::data::UniquePairs;
use crate::ottl::call::Function;
use crate::ottl::value::Value;
use wire::otlp::value::AnyValue;

pub const FUNCTIONS: &[Function] = &[function("UserAgent", "value", |call, scene| {
    let text = call.text(0, scene)?;
    let ((name, version), (system, system_version)) = (program(&text), system(&text));
    let mut pairs = UniquePairs::default();
    let mut set = |key: &'static str, value: &str| {
        pairs.set(key.as_bytes().into(), AnyValue::String(value.as_bytes().to_vec().into()));
    };
    set("user_agent.name", name);
    set("user_agent.original", &text);
    set("user_agent.version", &version);
    set("os.name", system);
    if !system_version.is_empty() {
        set("os.version", &system_version);
    }
    Ok(Value::Any(AnyValue::Map(pairs.build())))
})];

const OTHER: &str = "Other";

/// The text before the version, a further one that must occur, and the name. Browsers name those that they resemble, so the first counts.
const PROGRAMS: &[(&str, &str, &str)] = &[
    ("Googlebot/", "", "Googlebot"),
    ("bingbot/", "", "bingbot"),
    ("YandexBot/", "", "YandexBot"),
    ("EdgA/", "", "Edge Mobile"),
    ("EdgiOS/", "", "Edge Mobile"),
    ("Edg/", "", "Edge"),
    ("Edge/", "", "Edge"),
    ("OPR/", "Mobile", "Opera Mobile"),
    ("OPR/", "", "Opera"),
    ("Vivaldi/", "", "Vivaldi"),
    ("YaBrowser/", "", "Yandex Browser"),
    ("SamsungBrowser/", "", "Samsung Internet"),
    ("Electron/", "", "Electron"),
    ("HeadlessChrome/", "", "HeadlessChrome"),
    ("CriOS/", "", "Chrome Mobile iOS"),
    ("FxiOS/", "", "Firefox iOS"),
    ("Chromium/", "", "Chromium"),
    ("Chrome/", "; wv)", "Chrome Mobile WebView"),
    ("Chrome/", "Mobile", "Chrome Mobile"),
    ("Chrome/", "", "Chrome"),
    ("Firefox/", "Mobile", "Firefox Mobile"),
    ("Firefox/", "", "Firefox"),
    ("Version/", "Mobile/", "Mobile Safari"),
    ("Version/", "Safari/", "Safari"),
    ("MSIE ", "", "IE"),
    ("rv:", "Trident/", "IE"),
    ("curl/", "", "curl"),
    ("Wget/", "", "Wget"),
    ("python-requests/", "", "Python Requests"),
    ("Python-urllib/", "", "Python-urllib"),
    ("Go-http-client/", "", "Go-http-client"),
    ("okhttp/", "", "okhttp"),
    ("axios/", "", "axios"),
    ("Apache-HttpClient/", "", "Apache-HttpClient"),
    ("PostmanRuntime/", "", "PostmanRuntime"),
];

/// A text that names a system, the text before its version, and its name.
const SYSTEMS: &[(&str, &str, &str)] = &[
    ("Android", "Android ", "Android"),
    ("iPhone", " OS ", "iOS"),
    ("iPad", " OS ", "iOS"),
    ("Mac OS X", "Mac OS X ", "Mac OS X"),
    ("CrOS", "CrOS x86_64 ", "Chrome OS"),
    ("Ubuntu", "Ubuntu/", "Ubuntu"),
    ("Fedora", "Fedora/", "Fedora"),
    ("FreeBSD", "FreeBSD/", "FreeBSD"),
    ("Linux", "Linux/", "Linux"),
    ("linux", "linux/", "Linux"),
];

/// Versions of Windows by those of its kernel.
const WINDOWS: &[(&str, &str)] =
    &[("10.0", "10"), ("6.3", "8.1"), ("6.2", "8"), ("6.1", "7"), ("6.0", "Vista"), ("5.1", "XP")];

/// The first three numbers of the version behind `before`.
fn version(text: &str, before: &str) -> String {
    let rest = text.split_once(before).map_or("", |(_, rest)| rest);
    let end = rest.find(|letter: char| !letter.is_ascii_digit() && !"._".contains(letter));
    let numbers = rest[..end.unwrap_or(rest.len())].split(['.', '_']).filter(|number| !number.is_empty());
    numbers.take(3).collect::<Vec<_>>().join(".")
}

fn program(text: &str) -> (&'static str, String) {
    let found = PROGRAMS.iter().find(|(before, other, _)| text.contains(before) && text.contains(other));
    found.map_or((OTHER, String::new()), |(before, _, name)| (name, version(text, before)))
}

fn system(text: &str) -> (&'static str, String) {
    if text.contains("Windows") {
        let kernel = version(text, "Windows NT ");
        let known = WINDOWS.iter().find(|(known, _)| *known == kernel);
        return ("Windows", known.map(|(_, name)| (*name).to_owned()).unwrap_or_default());
    }
    let found = SYSTEMS.iter().find(|(sign, ..)| text.contains(sign));
    found.map_or((OTHER, String::new()), |(_, before, name)| (name, version(text, before)))
}
