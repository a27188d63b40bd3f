//! Operators of the receiver `filelog` as statements of OTTL.

use serde_json::Value;

/// Keys that choose the lines for an operator or the next operator, or that drop lines on which it fails.
const WAYS: [&str; 2] = ["if", "output"];
/// Beginnings of the names of levels, with their severity numbers.
const LEVELS: [(&str, u8); 6] =
    [("trace", 1), ("debug", 5), ("info", 9), ("warn", 13), ("err", 17), ("fatal", 21)];

/// A field of an entry: a part of a log record, and keys in it.
struct Field {
    root: &'static str,
    keys: Vec<String>,
}

impl Field {
    /// Reads `body`, `attributes.a.b` or `resource["a.b"]`.
    fn parse(text: &str) -> Option<Self> {
        const ROOTS: [(&str, &str); 3] =
            [("body", "log.body"), ("attributes", "log.attributes"), ("resource", "resource.attributes")];
        let (mut rest, root) =
            ROOTS.iter().find_map(|(name, root)| Some((text.strip_prefix(name)?, *root)))?;
        let mut keys = Vec::new();
        while !rest.is_empty() {
            let (key, behind) = match rest.strip_prefix('.') {
                Some(plain) => plain.split_at(plain.find(['.', '[']).unwrap_or(plain.len())),
                None => rest.strip_prefix('[')?.split_once(']')?,
            };
            keys.push(quoted(key.trim_matches(['"', '\''])));
            rest = behind;
        }
        Some(Self { root, keys })
    }

    /// The path in OTTL with the first `keys`.
    fn up_to(&self, keys: usize) -> String {
        self.keys[..keys].iter().fold(self.root.to_owned(), |path, key| format!("{path}[{key}]"))
    }

    fn path(&self) -> String {
        self.up_to(self.keys.len())
    }

    fn set(&self, value: &str) -> String {
        match self.keys.is_empty() && self.root != "log.body" {
            true => format!("merge_maps({}, {value}, \"upsert\")", self.root),
            false => format!("set({}, {value})", self.path()),
        }
    }

    fn remove(&self) -> String {
        match self.keys.last() {
            Some(key) => format!("delete_key({}, {key})", self.up_to(self.keys.len() - 1)),
            None if self.root == "log.body" => "set(log.body, \"\")".to_owned(),
            None => format!("keep_keys({}, [])", self.root),
        }
    }
}

fn quoted(text: &str) -> String {
    Value::from(text).to_string()
}

/// The statements of an operator; `None` if they would do something else.
pub fn statements(operator: &Value) -> Option<Vec<String>> {
    let drops = operator["on_error"].as_str().is_some_and(|mode| mode.starts_with("drop"));
    if drops || WAYS.iter().any(|key| operator.get(key).is_some()) {
        return None;
    }
    let field = |key: &str, default: &str| Field::parse(operator[key].as_str().unwrap_or(default));
    let text = |key: &str, default: &str| quoted(operator[key].as_str().unwrap_or(default));
    let source = || Some(field("parse_from", "body")?.path());
    let parsed = match operator["type"].as_str()? {
        "json_parser" => format!("ParseJSON({})", source()?),
        "regex_parser" => format!("ExtractPatterns({}, {})", source()?, text("regex", "")),
        "key_value_parser" => {
            format!(
                "ParseKeyValue({}, {}, {})",
                source()?,
                text("delimiter", "="),
                text("pair_delimiter", " ")
            )
        }
        "time_parser" => return time(operator).map(|statement| vec![statement]),
        "severity_parser" => return severity(operator),
        "add" if !operator["value"].to_string().contains("EXPR(") => {
            return Some(vec![field("field", "")?.set(&operator["value"].to_string())]);
        }
        "copy" => return Some(vec![field("to", "")?.set(&field("from", "")?.path())]),
        "move" => {
            let (from, to) = (field("from", "")?, field("to", "")?);
            // The target may be around the source.
            let keep = format!("set(log.cache[\"moved\"], {})", from.path());
            let only = |statement: String| format!("{statement} where log.cache[\"moved\"] != nil");
            let forget = "delete_key(log.cache, \"moved\")".to_owned();
            return Some(vec![keep, only(from.remove()), only(to.set("log.cache[\"moved\"]")), forget]);
        }
        "remove" => return Some(vec![field("field", "")?.remove()]),
        _ => return None,
    };
    let mut all = vec![field("parse_to", "attributes")?.set(&parsed)];
    all.extend(time(&operator["timestamp"]));
    all.extend(severity(&operator["severity"]).unwrap_or_default());
    Some(all)
}

fn time(settings: &Value) -> Option<String> {
    let source = Field::parse(settings["parse_from"].as_str()?)?.path();
    let layout = settings["layout"]
        .as_str()
        .filter(|_| settings["layout_type"].as_str().is_none_or(|kind| kind == "strptime"))?;
    let zone = settings["location"].as_str().map(|zone| format!(", {}", quoted(zone))).unwrap_or_default();
    Some(format!("set(log.time, Time({source}, {}{zone}))", quoted(layout)))
}

fn severity(settings: &Value) -> Option<Vec<String>> {
    let source =
        Field::parse(settings["parse_from"].as_str().filter(|_| settings["mapping"].is_null())?)?.path();
    let number = |(name, number): (&str, u8)| {
        format!("set(log.severity_number, {number}) where IsMatch(log.severity_text, \"(?i)^{name}\")")
    };
    Some(std::iter::once(format!("set(log.severity_text, {source})")).chain(LEVELS.map(number)).collect())
}

#[cfg(test)]
mod tests {
    use super::super::translate;
    use agent::stage::{Pipeline, StageContext};

    #[test]
    fn operators_parse_and_move_fields() {
        let file = r#"
receivers:
  filelog:
    include: [/a]
    operators:
      - {type: regex_parser, regex: '^(?P<time>\S+) (?P<level>\w+) (?P<rest>.*)', severity: {parse_from: attributes.level},
         timestamp: {parse_from: attributes.time, layout: '%Y-%m-%d', location: UTC}}
      - {type: json_parser, parse_from: attributes.rest}
      - {type: move, from: attributes.msg, to: body}
      - {type: move, from: attributes.app, to: 'resource["service.name"]'}
      - {type: add, field: attributes.zone, value: a}
      - {type: remove, field: attributes.rest}
      - {type: remove, field: attributes.password}
exporters: {otlphttp: {endpoint: 'http://a'}}
service: {pipelines: {logs: {receivers: [filelog], exporters: [otlphttp]}}}
"#;
        let settings = translate(&config::yaml::parse(file).unwrap()).settings;
        let stages = settings["scrape_configs"][0]["pipeline_stages"].as_array().unwrap();
        let line = r#"1970-01-02 WARN {"msg":"late","app":"shop","password":"x"}"#.to_owned();
        let entry = agent::entry::Entry::new(1, line, &model::Labels::from_pairs([("job", "a")]));
        let mut entry = Pipeline::parse(stages, &StageContext::default()).unwrap().apply(entry).unwrap();
        assert_eq!((entry.line.as_str(), entry.ts_ns), ("late", 86_400_000_000_000));
        assert_eq!(entry.labels.build().to_string(), r#"{job="a", service_name="shop"}"#);
        let mut metadata: Vec<_> =
            entry.metadata.iter().map(|(name, value)| format!("{name}={value}")).collect();
        metadata.sort();
        assert_eq!(metadata, ["level=WARN", "severity_text=WARN", "time=1970-01-02", "zone=a"]);
    }
}
