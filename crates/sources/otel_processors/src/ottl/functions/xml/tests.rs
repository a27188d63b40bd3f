use super::*;
use crate::data::{LOG, RESOURCE, Record};
use crate::ottl::{Context, Statement};

/// The value of a function of the document `xml`, whose further arguments are `rest`.
fn value(function: &str, xml: &str, rest: &str) -> base::Result<String> {
    let quoted =
        |text: &str| format!("\"{}\"", text.replace('\\', "\\\\").replace('"', "\\\"").replace('\n', "\\n"));
    let statement = format!("set(attributes[\"out\"], {function}({}{rest}))", quoted(xml));
    let statement = Statement::parse(&statement, Context::Log)?;
    let mut resource = Record::new(&RESOURCE);
    let mut log = Record::new(&LOG);
    let mut ctx = EvalContext { item: Some(&mut log), ..EvalContext::new(&mut resource, 0) };
    statement.run(&mut ctx)?;
    let out = log.attributes().first().map(|pair| pair.value.text().into_owned());
    Ok(String::from_utf8(out.unwrap_or_default()).unwrap())
}

#[test]
fn documents_become_maps() {
    let log = r#"<?xml version="1.0" encoding="UTF-8" ?>
<Log>
  <User>
    <ID>00001</ID>
    <Name type="first">Joe</Name>
  </User>
  <Text>User fired alert A</Text>
</Log>"#;
    let expected = r#"{"children":[{"children":[{"content":"00001","tag":"ID"},{"attributes":{"type":"first"},"content":"Joe","tag":"Name"}],"tag":"User"},{"content":"User fired alert A","tag":"Text"}],"tag":"Log"}"#;
    assert_eq!(value("ParseXML", log, "").unwrap(), expected);
    for (xml, expected) in [
        (
            "<event>\n <id>1</id>\n <details>\n  <cause>unknown</cause>\n </details>\n</event>",
            r#"{"event":{"details":{"cause":"unknown"},"id":"1"}}"#,
        ),
        ("<x><y>1</y><z>2</z></x>", r#"{"x":{"y":"1","z":"2"}}"#),
        ("<a><b>1</b><b><![CDATA[2]]></b></a>", r#"{"a":{"b":["1","2"]}}"#),
        ("<a> <b>1</b> <b/> </a>", r#"{"a":{"b":["1"]}}"#),
        ("<foo>bar &amp; &#65;</foo>", r#"{"foo":"bar & A"}"#),
    ] {
        assert_eq!(
            value("ParseSimplifiedXML", xml, "").map_err(|error| error.to_string()).as_deref(),
            Ok(expected),
            "{xml}"
        );
    }
    for wrong in ["", "text", "<a>", "<a></b>", "<a>&other;</a>"] {
        assert!(value("ParseXML", wrong, "").is_err(), "{wrong}");
    }
    assert!(value("ParseXML", &"<a>".repeat(300), "").unwrap_err().to_string().contains("nested"));
}

#[test]
fn parts_are_found_removed_and_added() {
    let records = r#"<Log><Record><ID>1</ID><Name type="archive"></Name></Record><Record><ID>2</ID><Name type="user"></Name></Record></Log>"#;
    for (function, xml, rest, expected) in [
        ("GetXML", "<a>foo</a>", ", \"/a\"", "<a>foo</a>"),
        ("GetXML", "<a><b><a>1</a></b></a>", ", \"//b/a\"", "<a>1</a>"),
        ("GetXML", "<x><a>1</a><a>2</a></x>", ", \"/x/a[1]\"", "<a>1</a>"),
        ("GetXML", "<x><a b=\"c\">1</a><a>2</a></x>", ", \"//a[@b='c']\"", "<a b=\"c\">1</a>"),
        ("GetXML", "<a>foo</a>", ", \"/a/text()\"", "foo"),
        ("GetXML", "<a><![CDATA[hello]]></a>", ", \"/a/text()\"", "hello"),
        ("GetXML", "<a foo=\"bar\"/>", ", \"/a/@foo\"", "bar"),
        (
            "RemoveXML",
            records,
            ", \"/Log/Record[./Name/@type=\\\"archive\\\"]\"",
            "<Log><Record><ID>2</ID><Name type=\"user\"></Name></Record></Log>",
        ),
        ("RemoveXML", "<a foo=\"1\" b=\"2\"></a>", ", \"/a/@foo\"", "<a b=\"2\"></a>"),
        ("RemoveXML", "<a><b foo=\"bar\">1</b><b>2</b></a>", ", \"/a/b[@foo='bar']\"", "<a><b>2</b></a>"),
        ("RemoveXML", "<a>1<!-- x --></a>", ", \"//comment()\"", "<a>1</a>"),
        (
            "RemoveXML",
            "<a><b>is sensitive</b><b>2</b></a>",
            ", \"//*[contains(text(), 'sensitive')]\"",
            "<a><b>2</b></a>",
        ),
        ("InsertXML", "<a></a>", ", \"/\", \"<foo/>\"", "<a></a><foo></foo>"),
        ("InsertXML", "<a><foo></foo></a>", ", \"//foo\", \"<bar/>\"", "<a><foo><bar></bar></foo></a>"),
        (
            "ConvertAttributesToElementsXML",
            "<a foo=\"bar\"><b>baz</b></a>",
            "",
            "<a><b>baz</b><foo>bar</foo></a>",
        ),
        (
            "ConvertAttributesToElementsXML",
            "<Log x=\"1\"><Record id=\"2\"></Record></Log>",
            ", \"/Log/Record\"",
            "<Log x=\"1\"><Record><id>2</id></Record></Log>",
        ),
        ("ConvertTextToElementsXML", "<a><b>foo</b>bar</a>", "", "<a><b>foo</b><value>bar</value></a>"),
        (
            "ConvertTextToElementsXML",
            "<a><b>foo</b>bar</a>",
            ", elementName = \"custom\"",
            "<a><b>foo</b><custom>bar</custom></a>",
        ),
    ] {
        assert_eq!(
            value(function, xml, rest).map_err(|error| error.to_string()).as_deref(),
            Ok(expected),
            "{function} {xml} {rest}"
        );
    }
    for path in ["/a[last()]", "/child::a", "/a/..", "/a[//b]"] {
        assert!(value("GetXML", "<a/>", &format!(", \"{path}\"")).is_err(), "{path}");
    }
}
