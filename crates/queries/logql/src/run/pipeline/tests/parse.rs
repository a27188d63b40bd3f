use super::*;

const NGINX: &str =
    r#"192.0.2.1 - - [04/Jan/2027:09:01:45 +0000] "GET /items/7?q=a HTTP/1.1" 502 5 "-" "curl""#;
const PINO: &str = r#"{"req":{"method":"GET","url":"/items/7"},"res":{"statusCode":500},"responseTime":250}"#;
const LOGBACK: &str = "09:10:21.335 [main] WARN  com.shop.App -- slow order=7 app=cart __error__=forged";

#[test]
fn each_line_has_the_fields_of_its_own_format() {
    assert_eq!(
        parsed_labels("| parse", NGINX),
        r#"{bytes="5", client="192.0.2.1", method="GET", path="/items/7?q=a", route="/items/{id}", status="502", user_agent="curl"}"#
    );
    assert_eq!(
        parsed_labels("| parse | drop message", LOGBACK),
        r#"{app_extracted="cart", logger="com.shop.App", order="7", severity="WARN", thread="main"}"#
    );
    assert_eq!(parsed_labels("| parse", "plain words"), "{}");
    assert_eq!(parsed_labels("| parse | status < 500", NGINX), "dropped");
}

#[test]
fn json_and_logfmt_have_the_labels_of_their_parsers() {
    for (parser, line) in [
        ("| json", r#" {"a":{"b c":"M\u00fcller","d":""},"e":[1],"app":"y","1":null}"#),
        ("| json | drop __error__, __error_details__", r#"{"a":1,"b":"cut"#),
        ("| logfmt", r#"a.b="x \"y\"" empty= bad=1=2 word c=3"#),
    ] {
        assert_eq!(parsed_labels("| parse", line), parsed_labels(parser, line), "{line}");
    }
}

#[test]
fn a_request_has_the_same_names_in_every_format() {
    let stages = "| parse | keep method, path, route, status, duration_s";
    let expected = r#"{duration_s="0.25", method="GET", path="/items/7", route="/items/{id}", status="500"}"#;
    for line in [PINO, "method=GET uri=/items/7 code=500 took=250ms"] {
        assert_eq!(parsed_labels(stages, line), expected, "{line}");
    }
    let with_own_status = r#"{"status":"failed","code":500,"path":"/"}"#;
    assert_eq!(parsed_labels("| parse | keep status", with_own_status), r#"{status="failed"}"#);
}

#[test]
fn a_label_is_the_same_when_it_is_the_only_needed_one() {
    let stream = labels(&[("app", "x")]);
    let compile = |output: PipelineOutput<'_>| {
        Pipeline::compile(&stages("| parse"), output).unwrap().for_stream(&stream)
    };
    let mut scratch = Scratch::default();
    for line in [NGINX, PINO, LOGBACK] {
        let row = RowRef { ts_ns: 0, body: line.as_bytes(), metadata: LabelsRef::EMPTY };
        let all = compile(PipelineOutput::Lines).line(&mut scratch, row).unwrap().labels().to_owned();
        for (name, value) in all.iter() {
            let grouping = Grouping { without: false, labels: vec![name.to_owned()] };
            let pipeline =
                compile(PipelineOutput::Samples { value: SampleValue::Count, grouping: Some(&grouping) });
            let sample = pipeline.sample(&mut scratch, row, line.len()).unwrap();
            assert_eq!(sample.labels.get(name), Some(value), "{line}");
        }
    }
}
