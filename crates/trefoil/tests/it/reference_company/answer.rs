//! A successful response, and what it says.

use serde_json::Value;
use std::collections::BTreeSet;

/// Beginnings of notes that explain a complete answer.
const EXPLANATIONS: [&str; 2] = ["An error is new if", "The time before the range was not read"];

pub struct Answer {
    text: String,
    /// Null if the text is no JSON.
    json: Value,
}

impl Answer {
    pub fn new(text: String) -> Self {
        Self { json: serde_json::from_str(&text).unwrap_or_default(), text }
    }

    /// Sends `request`, and returns an error unless its status is 200.
    pub async fn of(request: reqwest::RequestBuilder) -> Result<Self, String> {
        let response = request.send().await.map_err(|error| error.to_string())?;
        let status = response.status();
        let text = response.text().await.map_err(|error| error.to_string())?;
        if status != 200 {
            return Err(format!("{status}: {:.300}", text.trim()));
        }
        Ok(Self::new(text))
    }

    /// The words in which the response says that it is incomplete, if it does.
    pub fn declared_cut(&self) -> Option<String> {
        let mut texts = ["warnings", "notes"]
            .into_iter()
            .filter_map(|field| self.json[field].as_array())
            .flatten()
            .filter_map(Value::as_str);
        let remark = texts.find(|text| !EXPLANATIONS.iter().any(|start| text.starts_with(start)));
        let partial = self.json["message"].as_str().filter(|_| self.json["status"] == "PARTIAL");
        remark.or(partial).map(str::to_owned)
    }

    /// All words that may be names of services, pods or hosts.
    pub fn words(&self) -> BTreeSet<String> {
        let words = self.text.split(|c: char| !c.is_ascii_alphanumeric() && c != '-');
        words.filter(|word| word.contains('-')).map(str::to_owned).collect()
    }

    /// The texts of two fields, with a space between them, for all objects that have both.
    pub fn pairs(&self, first: &str, second: &str) -> BTreeSet<String> {
        let pair = |object: &Value| Some(format!("{} {}", object[first].as_str()?, object[second].as_str()?));
        self.objects().into_iter().filter_map(pair).collect()
    }

    /// The sum of the fields with this name. A sample counts with its value.
    pub fn sum(&self, field: &str) -> f64 {
        let number = |value: &Value| value.as_f64().or_else(|| value[1].as_str()?.parse().ok());
        self.objects().into_iter().filter_map(|object| number(&object[field])).sum()
    }

    fn objects(&self) -> Vec<&Value> {
        let mut objects = Vec::new();
        let mut unvisited = vec![&self.json];
        while let Some(value) = unvisited.pop() {
            unvisited.extend(value.as_array().into_iter().flatten());
            if let Some(fields) = value.as_object() {
                objects.push(value);
                unvisited.extend(fields.values());
            }
        }
        objects
    }
}
