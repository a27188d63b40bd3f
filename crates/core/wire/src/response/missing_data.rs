//! The header of responses that may lack data, and their field `warnings`.

use crate::json_text::put_key;
use crate::response::put_strings;
use http::{HeaderMap, HeaderName, HeaderValue};

/// Header with the reasons why a response may lack data. Complete responses do not have it.
pub const HEADER: HeaderName = HeaderName::from_static("x-trefoil-missing-data");

/// Separates the reasons in the header. Commas and semicolons cannot be used, because reasons contain them.
const SEPARATOR: &str = " | ";

/// Maximum number of bytes of the header's value. By default nginx rejects a response whose headers exceed 4 kB together.
const VALUE_BYTES_MAX: usize = 1500;

/// Value of [`HEADER`]: as many of `reasons` as fit, with `?` for characters that a header cannot hold.
pub fn header_value(reasons: &[String]) -> HeaderValue {
    let printable = |c: char| if c == ' ' || c.is_ascii_graphic() { c } else { '?' };
    let mut value = String::new();
    for reason in reasons {
        let separator = if value.is_empty() { "" } else { SEPARATOR };
        let reason: String = reason.chars().map(printable).take(VALUE_BYTES_MAX).collect();
        if value.len() + separator.len() + reason.len() <= VALUE_BYTES_MAX {
            value.extend([separator, &reason]);
        }
    }
    HeaderValue::try_from(value).unwrap_or(HeaderValue::from_static("data may be missing"))
}

/// The reasons in the `headers` of a response; none if it is complete.
pub fn reasons(headers: &HeaderMap) -> Vec<String> {
    let Some(value) = headers.get(HEADER) else { return Vec::new() };
    String::from_utf8_lossy(value.as_bytes()).split(SEPARATOR).map(str::to_owned).collect()
}

/// Adds the field `warnings` to `object`, the text of a JSON object, unless there are none.
pub fn add_warnings(object: &mut Vec<u8>, warnings: &[String]) {
    if !warnings.is_empty() {
        // Remove the closing brace.
        object.truncate(object.trim_ascii_end().len().saturating_sub(1));
        put_key(object, "warnings");
        put_strings(object, warnings);
        object.push(b'}');
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_header_has_whole_reasons_in_ascii() {
        let through_header =
            |texts: &[String]| reasons(&HeaderMap::from_iter([(HEADER, header_value(texts))]));
        let texts = ["a; b, c".to_owned(), "x".repeat(VALUE_BYTES_MAX), "größe\r\n".to_owned()];
        assert_eq!(through_header(&texts), ["a; b, c", "gr??e??"]);
        assert_eq!(through_header(&["x".repeat(5000)]), ["x".repeat(VALUE_BYTES_MAX)]);
        assert!(reasons(&HeaderMap::new()).is_empty());
    }

    #[test]
    fn warnings_are_added_to_any_object() {
        for (object, expected) in
            [("{}", r#"{"warnings":["w"]}"#), ("{\"a\":{}}\n", r#"{"a":{},"warnings":["w"]}"#)]
        {
            let mut text = object.as_bytes().to_vec();
            add_warnings(&mut text, &[]);
            assert_eq!(text, object.as_bytes());
            add_warnings(&mut text, &["w".to_owned()]);
            assert_eq!(text, expected.as_bytes());
        }
    }
}
