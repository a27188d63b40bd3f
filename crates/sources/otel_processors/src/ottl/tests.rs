use super::*;
use crate::data::{FieldContent, LOG, POINTS, RESOURCE, Record, SCOPE, SPAN, attribute};
use wire::otlp::value::{AnyValue, KeyValue};

const NOW_NS: i64 = 1_700_000_000_123_456_789;

fn text(text: &str) -> AnyValue<'static> {
    AnyValue::String(text.as_bytes().to_vec().into())
}

fn map(pairs: &[(&str, AnyValue<'static>)]) -> AnyValue<'static> {
    let pair = |(key, value): &(&str, AnyValue<'static>)| KeyValue {
        key: key.as_bytes().to_vec().into(),
        value: value.clone(),
    };
    AnyValue::Map(pairs.iter().map(pair).collect())
}

/// The value of an expression as text, with its type where that could be another one. The log record has some attributes.
fn value(expression: &str) -> base::Result<String> {
    let statement = Statement::parse(&format!("set(attributes[\"out\"], {expression})"), Context::Log)?;
    let mut resource = Record::new(&RESOURCE);
    let mut scope = Record::new(&SCOPE);
    let mut log = Record::new(&LOG);
    let things = [
        map(&[("name", text("foo")), ("value", AnyValue::Int(2))]),
        map(&[("name", text("bar")), ("value", AnyValue::Int(5))]),
    ];
    for (key, value) in [
        ("tags", AnyValue::Array(vec![text("prod"), text("error")])),
        ("counts", AnyValue::Array(vec![AnyValue::Int(3), AnyValue::Int(1), AnyValue::Int(2)])),
        ("things", AnyValue::Array(things.to_vec())),
        ("nested", map(&[("key", text("k1"))])),
        ("k1", text("found")),
        ("path", text("/user/7/list/3")),
    ] {
        crate::data::set_attribute(log.attributes_mut(), key.as_bytes().into(), value);
    }
    let mut body = Vec::new();
    crate::data::put_value(&mut body, &text("the body"));
    log.set_field(5, Some(FieldContent::Bytes(body.into())));
    log.set_field(1, Some(FieldContent::Fixed64(90_500_000_000)));
    let mut ctx = EvalContext {
        scope: Some(&mut scope),
        item: Some(&mut log),
        ..EvalContext::new(&mut resource, NOW_NS)
    };
    statement.run(&mut ctx)?;
    Ok(match attribute(log.attributes(), b"out") {
        None => "nil".to_owned(),
        Some(AnyValue::String(text)) => String::from_utf8_lossy(text).into_owned(),
        Some(AnyValue::Bytes(bytes)) => format!("0x{}", base::hex::encode(bytes)),
        Some(AnyValue::Double(number)) => format!("{number:?}"),
        Some(other) => String::from_utf8_lossy(&other.text()).into_owned(),
    })
}

#[test]
fn the_examples_of_converters_have_their_values() {
    for (expression, expected) in [
        ("Base64Decode(\"aGVsbG8gd29ybGQ=\")", "hello world"),
        ("Base64Encode(\"test string\")", "dGVzdCBzdHJpbmc="),
        ("Base64Encode(\"a>?\", \"base64-raw-url\")", "YT4_"),
        (
            "UserAgent(\"curl/7.81.0\")",
            r#"{"os.name":"Other","user_agent.name":"curl","user_agent.original":"curl/7.81.0","user_agent.version":"7.81.0"}"#,
        ),
        (
            "UserAgent(\"Mozilla/5.0 (X11; Linux x86_64; rv:126.0) Gecko/20100101 Firefox/126.0\")[\"os.name\"]",
            "Linux",
        ),
        (
            "UserAgent(\"(Windows NT 10.0) Chrome/91.0.4472.124 Safari/537.36 Edg/91.0.864.59\")[\"user_agent.version\"]",
            "91.0.864",
        ),
        ("Bool(\"true\")", "true"),
        ("Bool(\"0\")", "false"),
        ("Bool(\"maybe\")", "nil"),
        ("Decode(\"aGVsbG8gd29ybGQ=\", \"base64\")", "hello world"),
        ("Decode(\"plain\", \"us-ascii\")", "plain"),
        ("Coalesce([attributes[\"missing\"], nil, \"unknown\"])", "unknown"),
        ("Concat([\"HTTP method is: \", attributes[\"k1\"]], \"\")", "HTTP method is: found"),
        ("Concat([\"a\", 1, attributes[\"counts\"]], \" \")", "a 1 [3,1,2]"),
        ("IsInCIDR(\"no address\", [\"10.0.0.0/8\"])", "false"),
        ("ContainsValue([1, 2, 3, 4, 5], 3)", "true"),
        ("ContainsValue([1.1, 2.2, 3.3, 4.4], 4.4)", "true"),
        ("ContainsValue([\"GET\", \"PUT\", \"POST\"], \"get\")", "false"),
        ("ConvertCase(\"myMetric\", \"snake\")", "my_metric"),
        ("ConvertCase(\"my_metric\", \"camel\")", "MyMetric"),
        ("ToSnakeCase(\"MyMetricName\")", "my_metric_name"),
        ("ToCamelCase(\"my_metric_name\")", "MyMetricName"),
        ("ToLowerCase(\"MyMetricName\")", "mymetricname"),
        ("ToUpperCase(\"MyMetricName\")", "MYMETRICNAME"),
        ("Double(\"2.0\")", "2.0"),
        ("Seconds(Duration(\"333ms\"))", "0.333"),
        ("Hours(Duration(\"1h\"))", "1.0"),
        ("Minutes(Duration(\"1h\"))", "60.0"),
        ("Milliseconds(Duration(\"1h\"))", "3600000"),
        ("Microseconds(Duration(\"3s\"))", "3000000"),
        ("Nanoseconds(Duration(\"3s\"))", "3000000000"),
        ("ExtractPatterns(\"GIT_SHA=abc123 x\", \"GIT_SHA=(?P<git_sha>\\w+)\")", "{\"git_sha\":\"abc123\"}"),
        ("Filter(attributes[\"tags\"], (_, v) => v == \"prod\")", "[\"prod\"]"),
        ("Find(attributes[\"nested\"], (_, v) => v == \"k1\", (k, _) => k)", "key"),
        ("All(attributes[\"tags\"], (_, v) => v == \"prod\")", "false"),
        ("Any(attributes[\"tags\"], (_, v) => v == \"prod\")", "true"),
        ("MapEach(attributes[\"counts\"], (_, v) => Int(v) * 2)", "[6,2,4]"),
        ("MapKeys(attributes[\"nested\"], (k, _) => Concat([\"http.\", k], \"\"))", "{\"http.key\":\"k1\"}"),
        ("Reduce(attributes[\"counts\"], 0, (acc, _, v) => acc + Int(v))", "6"),
        ("When(() => IsMap(attributes), \"map\", \"not map\")", "map"),
        ("FNV(\"hello world\")", "8618312879776256743"),
        ("Format(\"%04d-%02d-%02d\", [Year(Now()), Month(Now()), Day(Now())])", "2023-11-14"),
        ("FormatTime(Time(\"02/04/2023\", \"%m/%d/%Y\"), \"%A %h %e %Y\")", "Saturday Feb  4 2023"),
        ("UnixSeconds(Time(\"Feb 15, 2023\", \"%b %d, %Y\"))", "1676419200"),
        (
            "UnixMilli(Time(\"2023-05-26 12:34:56\", \"%Y-%m-%d %H:%M:%S\", \"America/New_York\"))",
            "1685118896000",
        ),
        ("HasPrefix(\"ingest_service\", \"ingest_\")", "true"),
        ("HasSuffix(\"ingest_service\", \"_service\")", "true"),
        ("Hex(2.0)", "4000000000000000"),
        ("Hex(12)", "000000000000000c"),
        ("Hex(\"1\")", "31"),
        ("Index(\"hello world\", \"world\")", "6"),
        ("Index(attributes[\"tags\"], \"error\")", "1"),
        ("Int(\"12\")", "12"),
        ("Int(2.9)", "2"),
        ("IsBool(false)", "true"),
        ("IsBool(42)", "false"),
        ("IsDouble(1.5)", "true"),
        ("IsEmpty(\"\")", "true"),
        ("IsInCIDR(\"192.168.7.1\", [\"10.0.0.0/8\", \"192.168.0.0/16\"])", "true"),
        ("IsInCIDR(\"192.169.7.1\", [\"192.168.0.0/16\"])", "false"),
        ("IsMatch(\"string\", \".*ring\")", "true"),
        ("IsMatch(attributes[\"missing\"], \".*\")", "false"),
        ("IsList(attributes[\"tags\"])", "true"),
        ("IsValidLuhn(\"17893729974\")", "true"),
        ("Keys({\"k1\":\"v1\", \"k2\": \"v2\"})", "[\"k1\",\"k2\"]"),
        ("Values({\"key1\": \"value1\", \"key2\": 5})", "[\"value1\",5]"),
        ("Len(body)", "8"),
        ("Log(1)", "0.0"),
        ("MD5(\"name\")", "b068931cc450442b63f5b3d276ea4297"),
        ("SHA1(\"name\")", "6ae999552a0d2dca14d62e2bc8b764d377b1dd6c"),
        ("SHA256(\"name\")", "82a3537ff0dbce7eec35d69edc3a189ee6f17d82f353a553f9aa96cb0be3ce89"),
        (
            "ParseCSV(\"999-999-9999,Joe Smith,joe.smith@example.com\", \"phone,name,email\")",
            "{\"email\":\"joe.smith@example.com\",\"name\":\"Joe Smith\",\"phone\":\"999-999-9999\"}",
        ),
        (
            "ParseCSV(\"\\\"555-555-5556,Joe Smith\\\",joe.smith@example.com\", \"phone,name,email\", mode=\"ignoreQuotes\")",
            "{\"email\":\"joe.smith@example.com\",\"name\":\"Joe Smith\\\"\",\"phone\":\"\\\"555-555-5556\"}",
        ),
        ("ParseInt(\"12345\", 10)", "12345"),
        ("ParseInt(\"0xAA\", 0)", "170"),
        ("ParseInt(\"AA\", 16)", "170"),
        ("ParseInt(\"-20\", 8)", "-16"),
        ("ParseJSON(\"{\\\"attr\\\":true}\")[\"attr\"]", "true"),
        ("ParseJSON(\"[\\\"attr1\\\",\\\"attr2\\\"]\")[1]", "attr2"),
        ("ParseKeyValue(\"k1=v1 k2=v2 k3=v3\")", "{\"k1\":\"v1\",\"k2\":\"v2\",\"k3\":\"v3\"}"),
        ("ParseKeyValue(\"k1!v1_k2!v2_k3!v3\", \"!\", \"_\")", "{\"k1\":\"v1\",\"k2\":\"v2\",\"k3\":\"v3\"}"),
        (
            "ParseSeverity(204, {\"info\":[{\"equals\": [\"inf\"]}, {\"range\":{\"min\":200, \"max\":299}}]})",
            "info",
        ),
        ("ParseSeverity(404, {\"info\":[{\"range\":\"2xx\"}], \"error\":[{\"range\":\"4xx\"}]})", "error"),
        ("ParseSeverity(\"inf\", {\"info\":[{\"equals\": [\"inf\"]}]})", "info"),
        ("SliceToMap(attributes[\"things\"], [\"name\"], [\"value\"])", "{\"bar\":5,\"foo\":2}"),
        ("SliceToMap(attributes[\"things\"], [\"name\"])[\"foo\"][\"value\"]", "2"),
        ("SliceToMap(attributes[\"things\"])[\"1\"][\"name\"]", "bar"),
        ("Sort(attributes[\"counts\"])", "[1,2,3]"),
        ("Sort(attributes[\"tags\"], \"desc\")", "[\"prod\",\"error\"]"),
        ("SpanID(\"0102030405060708\")", "0x0102030405060708"),
        ("Split(\"a,b,c\", \",\")[1]", "b"),
        ("String([1,2,3])", "[1,2,3]"),
        ("String(false)", "false"),
        ("Substring(\"123456789\", 0, 3)", "123"),
        ("Substring(\"一二三\", 0, 4, true)", "一"),
        (
            "ToKeyValueString({\"k1\":\"v1\",\"k2\":\"v=2\",\"k3\":\"\\\"v=3\\\"\"}, \"=\", \" \", true)",
            "k1=v1 k2=\"v=2\" k3=\"\\\"v=3\\\"\"",
        ),
        ("TraceID(\"a389023abaa839283293ed323892389d\")", "0xa389023abaa839283293ed323892389d"),
        ("Trim(\" this is a test \", \" \")", "this is a test"),
        ("Trim(\"!!this is a test!!\", \"!!\")", "this is a test"),
        ("TrimPrefix(\"ingest_service\", \"ingest_\")", "service"),
        ("TrimSuffix(\"ingest_service\", \"_service\")", "ingest"),
        ("UnixNano(TruncateTime(time, Duration(\"1s\")))", "90000000000"),
        ("UnixSeconds(Unix(1672527600))", "1672527600"),
        ("URL(\"http://u:p@www.example.com:80/foo.gif?k=v#f\")[\"url.port\"]", "80"),
        ("URL(\"http://u:p@www.example.com:80/foo.gif?k=v#f\")[\"url.extension\"]", "gif"),
        ("Weekday(Time(\"02/04/2023\", \"%m/%d/%Y\"))", "6"),
        ("Len(UUID())", "36"),
        ("Substring(UUIDv7(), 14, 1)", "7"),
        ("Murmur3Hash(\"Hello World\")", "ce837619"),
        ("Murmur3Hash(\"\")", "00000000"),
        ("Murmur3Hash128(\"hello\")", "029bbd41b3a7d8cb191dae486a901e5b"),
        ("CommunityID(\"1.2.3.4\", 12345, \"5.6.7.8\", 80)", "1:0by3b/tE95hcOzccyt6d4kjgbZc="),
        ("CommunityID(\"5.6.7.8\", 80, \"1.2.3.4\", 12345, \"TCP\")", "1:0by3b/tE95hcOzccyt6d4kjgbZc="),
        (
            "CommunityID(\"2001:db8::1\", 8080, \"10.1.1.1\", 443, \"TCP\", 0)",
            "1:T1e3va6jTSWaSKkG3k4dnZq5VM8=",
        ),
        (
            "ExtractGrokPatterns(\"2024-06-18 12:34:56 UTC johndoe 12345 67890\", \"%{DATESTAMP:timestamp} %{TZ:event.timezone} %{DATA:user.name} %{GREEDYDATA:id} %{POSINT:process.pid:int}\", true)",
            "{\"event.timezone\":\"UTC\",\"id\":\"12345\",\"process.pid\":67890,\"timestamp\":\"24-06-18 12:34:56\",\"user.name\":\"johndoe\"}",
        ),
        (
            "ExtractGrokPatterns(\"smith:pass123:1001:1000:J Smith\", \"%{USERNAME:user.name}:%{PASSWORD:user.password}:%{USERINFO}\", true, [\"PASSWORD=%{WORD}\", \"USERINFO=%{GREEDYDATA}\"])",
            "{\"user.name\":\"smith\",\"user.password\":\"pass123\"}",
        ),
        (
            "ExtractGrokPatterns(\"http://user:password@example.com:80/path?query=string\", \"%{URI}\")[\"URIHOST\"]",
            "example.com:80",
        ),
        (
            "ExtractGrokPatterns(\"a=b c=d\", \"^a=(?P<a>\\w+)\\s+c=(?P<c>\\w+)$\")",
            "{\"a\":\"b\",\"c\":\"d\"}",
        ),
        (
            "ParseCEF(\"CEF:0|Security|threatmanager|1.0|100|worm successfully stopped|10|src=10.0.0.1 msg=a b spt=1232\")[\"cef.extensions\"]",
            "{\"msg\":\"a b\",\"spt\":\"1232\",\"src\":\"10.0.0.1\"}",
        ),
        (
            "ParseLEEF(\"LEEF:2.0|Lancope|StealthWatch|1.0|41|^|src=10.0.1.8^dst=10.0.0.5^sev=5\")[\"leef.attributes\"]",
            "{\"dst\":\"10.0.0.5\",\"sev\":\"5\",\"src\":\"10.0.1.8\"}",
        ),
        (
            "ParseLEEF(\"<30>x LEEF:1.0|Microsoft|MSExchange|4.0 SP1|15345|src=10.50.1.1\\tsev=5\")",
            "{\"leef.attributes\":{\"sev\":\"5\",\"src\":\"10.50.1.1\"},\"leef.event.id\":\"15345\",\"leef.product.name\":\"MSExchange\",\"leef.product.version\":\"4.0 SP1\",\"leef.vendor\":\"Microsoft\",\"leef.version\":\"1.0\"}",
        ),
        (
            "ParseELF(\"#Version: 1.0\\n#Fields: time cs-method cs-uri\\n00:34:23 GET /foo/bar.html\")[\"elf.entries\"]",
            "[{\"cs-method\":\"GET\",\"cs-uri\":\"/foo/bar.html\",\"time\":\"00:34:23\"}]",
        ),
        (
            "ParseCLF(\"127.0.0.1 - frank [10/Oct/2000:13:55:36 -0700] \\\"GET /apache_pb.gif HTTP/1.0\\\" 200 2326\")",
            "{\"clf.auth_user\":\"frank\",\"clf.bytes\":2326,\"clf.method\":\"GET\",\"clf.protocol\":\"HTTP/1.0\",\"clf.remote_host\":\"127.0.0.1\",\"clf.request\":\"GET /apache_pb.gif HTTP/1.0\",\"clf.request_uri\":\"/apache_pb.gif\",\"clf.rfc931\":\"-\",\"clf.status\":200,\"clf.timestamp\":\"10/Oct/2000:13:55:36 -0700\"}",
        ),
        ("1 + 2 * 3 - 4 / 2", "5"),
        ("(1 + 2) * 3", "9"),
        ("attributes[attributes[\"nested\"][\"key\"]]", "found"),
        ("SEVERITY_NUMBER_WARN2", "14"),
    ] {
        assert_eq!(
            value(expression).map_err(|error| error.to_string()).as_deref(),
            Ok(expected),
            "{expression}"
        );
    }
    for wrong in [
        "ParseJSON(body)",
        "1 / 0",
        "1 + 1.5",
        "Time(\"x\", \"%Y\")",
        "HasPrefix(1, \"a\")",
        "Split(\"a\", \",\")[4]",
    ] {
        assert!(value(wrong).is_err(), "{wrong}");
    }
}

/// Attributes of a span after `statement`, as JSON.
fn after(statement: &str) -> String {
    let statement = Statement::parse(statement, Context::Span).unwrap();
    let mut resource = Record::new(&RESOURCE);
    let mut scope = Record::new(&SCOPE);
    let mut span = Record::new(&SPAN);
    let AnyValue::Map(pairs) = map(&[
        ("http.target", text("/user/7/list/3")),
        ("kube_pod", text("password=secret x")),
        ("tags", AnyValue::Array(vec![text("a"), text("b")])),
        ("address", map(&[("street", text("first")), ("house", AnyValue::Int(1234))])),
    ]) else {
        unreachable!()
    };
    *span.attributes_mut() = pairs;
    let mut ctx = EvalContext {
        scope: Some(&mut scope),
        item: Some(&mut span),
        ..EvalContext::new(&mut resource, NOW_NS)
    };
    statement.run(&mut ctx).unwrap();
    String::from_utf8(AnyValue::Map(span.attributes().clone()).text().into_owned()).unwrap()
}

#[test]
fn editors_change_fields() {
    let rest = r#""http.target":"/user/7/list/3","kube_pod":"password=secret x","tags":["a","b"]"#;
    let address = r#""address":{"house":1234,"street":"first"}"#;
    for (statement, expected) in [
        (r#"keep_keys(attributes, ["tags"])"#, r#"{"tags":["a","b"]}"#.to_owned()),
        (r#"delete_key(attributes, "address")"#, format!("{{{rest}}}")),
        (r#"delete_matching_keys(attributes, "(?i)ADDR.*")"#, format!("{{{rest}}}")),
        (r#"keep_matching_keys(attributes, "^t")"#, r#"{"tags":["a","b"]}"#.to_owned()),
        (
            r#"append(span.attributes["tags"], values = ["c", "d"])"#,
            format!("{{{address},{}}}", rest.replace(r#""b"]"#, r#""b","c","d"]"#)),
        ),
        (
            r#"delete_index(attributes["tags"], Len(attributes["tags"]) - 1)"#,
            format!("{{{address},{}}}", rest.replace(r#","b"]"#, "]")),
        ),
        (
            r#"replace_match(span.attributes["http.target"], "/user/*/list/*", "/user/{userId}/list/{listId}")"#,
            format!("{{{address},{}}}", rest.replace("/user/7/list/3", "/user/{userId}/list/{listId}")),
        ),
        (
            r#"replace_pattern(attributes["kube_pod"], "password\\=[^\\s]*(\\s?)", "password=***$1")"#,
            format!("{{{address},{}}}", rest.replace("password=secret", "password=***")),
        ),
        (
            r#"replace_all_patterns(attributes, "key", "^kube_([0-9A-Za-z]+)", "k8s.$1")"#,
            format!("{{{address},{}}}", rest.replace("kube_pod", "k8s.pod")),
        ),
        (
            r#"replace_all_matches(attributes, "/user/*/list/*", "x", SHA256, "/user/%s")"#,
            format!(
                "{{{address},{}}}",
                rest.replace(
                    "/user/7/list/3",
                    "/user/2d711642b726b04401627ca9fbac32f5c8530fb1903cc4db02258717921a4881"
                )
            ),
        ),
        (r#"limit(attributes, 1, ["tags"])"#, r#"{"tags":["a","b"]}"#.to_owned()),
        (
            r#"merge_maps(attributes, {"tags": 1, "new": 2}, "insert") where name == """#,
            format!("{{{address},{}}}", rest.replace("\"tags\"", "\"new\":2,\"tags\"")),
        ),
        (
            r#"set(attributes["address"]["house"], 1) where attributes["missing"] == nil"#,
            format!("{{{},{rest}}}", address.replace("1234", "1")),
        ),
        (r#"set(attributes["address"], attributes["missing"])"#, format!("{{{address},{rest}}}")),
        (
            r#"set(attributes["address"], 1) where attributes["tags"][0] == "b""#,
            format!("{{{address},{rest}}}"),
        ),
    ] {
        assert_eq!(after(statement), expected, "{statement}");
    }
    assert_eq!(after(r#"keep_keys(attributes, ["address"]) where true"#), format!("{{{address}}}"));
    assert!(after("flatten(attributes, \"app\")").contains(r#""app.address.house":1234"#));
    assert!(after("flatten(attributes)").contains(r#""tags.1":"b""#));
    assert!(after("flatten(attributes, depth=0)").contains(address));
    assert!(
        after("truncate_all(attributes, 8, truncation_marker = \"...\")")
            .contains(r#""http.target":"/user...""#)
    );
    assert!(after("stringify_all(attributes)").contains(r#""tags":"[\"a\",\"b\"]""#));
}

#[test]
fn fields_of_spans_and_points_can_be_set() {
    let mut resource = Record::new(&RESOURCE);
    let mut scope = Record::new(&SCOPE);
    let mut span = Record::new(&SPAN);
    span.set_field(5, Some(FieldContent::Bytes(b"GET /api/v1/users/123".into())));
    span.set_field(6, Some(FieldContent::Varint(2)));
    for (key, value) in [("http.method", "GET"), ("http.route", "/api/v1/users/{id}")] {
        crate::data::set_attribute(span.attributes_mut(), key.as_bytes().into(), text(value));
    }
    let statements = [
        r#"set_semconv_span_name("1.37.0", "original_span_name")"#,
        r#"set(status.code, STATUS_CODE_ERROR) where IsRootSpan()"#,
        r#"set(span.trace_state["svc"], "example")"#,
        r#"set(end_time, Now())"#,
        r#"set(trace_id, TraceID("a389023abaa839283293ed323892389d"))"#,
        r#"set(resource.attributes["trace"], trace_id.string)"#,
    ];
    let statements = statements.map(|text| Statement::parse(text, Context::Span).unwrap());
    let condition = Condition::parse(
        r#"name == "GET /api/v1/users/{id}" and status.code == 2 and trace_state["svc"] == "example" and end_time_unix_nano > 0
           and attributes["original_span_name"] == "GET /api/v1/users/123" and kind == SPAN_KIND_SERVER
           and resource.attributes["trace"] == "a389023abaa839283293ed323892389d" and not (parent_span_id != SpanID(0x0000000000000000))"#,
        Context::Span,
    );
    let condition = condition.unwrap();
    let mut ctx = EvalContext {
        scope: Some(&mut scope),
        item: Some(&mut span),
        ..EvalContext::new(&mut resource, NOW_NS)
    };
    statements.iter().for_each(|statement| statement.run(&mut ctx).unwrap());
    assert!(condition.holds(&mut ctx).unwrap());

    let mut point = Record::new(&POINTS[0]);
    point.set_field(6, Some(FieldContent::Fixed64(7)));
    let statement =
        Statement::parse("set(value_double, Double(value_int) * 2.5)", Context::DataPoint).unwrap();
    let mut resource = Record::new(&RESOURCE);
    let mut scope = Record::new(&SCOPE);
    let mut ctx = EvalContext {
        scope: Some(&mut scope),
        inner: Some(&mut point),
        ..EvalContext::new(&mut resource, NOW_NS)
    };
    statement.run(&mut ctx).unwrap();
    assert_eq!((point.number(4), point.number(6)), (17.5f64.to_bits(), 0));
}

#[test]
fn a_statement_changes_only_the_field_that_it_sets() {
    let records = [(Context::Log, &LOG), (Context::Span, &SPAN)];
    for (context, kind) in records.into_iter().chain(POINTS.iter().map(|kind| (Context::DataPoint, kind))) {
        let paths = context.own_place().1.iter().map(|(path, _)| path);
        for (path, value) in paths.flat_map(|path| ["2", "2.5", "\"a\""].map(|value| (path, value))) {
            let Ok(statement) = Statement::parse(&format!("set({path}, {value})"), context) else { continue };
            let mut resource = Record::new(&RESOURCE);
            let mut scope = Record::new(&SCOPE);
            let mut record = Record::new(kind);
            let numbers = 1..=16;
            let marker = FieldContent::Fixed32(77);
            numbers.clone().for_each(|number| record.set_field(number, Some(marker.clone())));
            let mut ctx = EvalContext { scope: Some(&mut scope), ..EvalContext::new(&mut resource, NOW_NS) };
            *(if context == Context::DataPoint { &mut ctx.inner } else { &mut ctx.item }) = Some(&mut record);
            let changes_max = match statement.run(&mut ctx) {
                Err(_) => 0,
                // One form of a point's value replaces the other.
                Ok(_) if path.starts_with("value_") => 2,
                Ok(_) => 1,
            };
            let changed = Vec::from_iter(numbers.filter(|number| record.field(*number) != Some(&marker)));
            assert!(changed.len() <= changes_max, "set({path}, {value}) changes the fields {changed:?}");
        }
    }
}

#[test]
fn the_kind_of_a_span_is_a_number_and_has_two_names() {
    let statements = [
        r#"set(span.kind.string, "Client") where span.kind.string == "Unspecified""#,
        r#"set(kind.deprecated_string, "SPAN_KIND_PRODUCER") where kind == SPAN_KIND_CLIENT"#,
        r#"set(name, kind.string) where kind.deprecated_string == "SPAN_KIND_PRODUCER""#,
    ]
    .map(|text| Statement::parse(text, Context::Span).unwrap());
    let mut resource = Record::new(&RESOURCE);
    let mut scope = Record::new(&SCOPE);
    let mut span = Record::new(&SPAN);
    let mut ctx = EvalContext {
        scope: Some(&mut scope),
        item: Some(&mut span),
        ..EvalContext::new(&mut resource, NOW_NS)
    };
    statements.iter().for_each(|statement| statement.run(&mut ctx).unwrap());
    assert_eq!((span.number(6), &*span.text(5)), (4, &b"Producer"[..]));
}

#[test]
fn wrong_statements_are_refused_with_their_text() {
    for (text, context, reason) in [
        ("drop()", Context::Log, "\"drop\""),
        ("set(attributes[\"a\"])", Context::Log, "needs the argument \"value\""),
        ("set(attributes[\"a\"], 1, 2)", Context::Log, "at most 2"),
        ("set(span.name, \"x\")", Context::Log, "span.name"),
        ("set(\"a\", 1)", Context::Log, "a field is expected"),
        ("set(attributes[\"a\"], Unknown(body))", Context::Log, "\"Unknown\""),
        ("copy_metric()", Context::DataPoint, "group of its own"),
        ("set(attributes[\"a\"], ExtractGrokPatterns(body, \"%{NONE:a}\"))", Context::Log, "\"NONE\""),
        ("set(attributes[\"a\"], 1) where not not not not", Context::Log, "a value is expected"),
        ("delete_matching_keys(attributes, \"(\")", Context::Log, "missing closing"),
        ("set(attributes[\"a\"], 1) when true", Context::Log, "unexpected"),
        ("set(data_points, 1)", Context::Metric, "data_points"),
    ] {
        let error = Statement::parse(text, context).unwrap_err().to_string();
        assert!(error.contains(reason), "{text}: {error}");
    }
    let deep = format!("set(attributes[\"a\"], 1) where {} true", "not ".repeat(1000));
    assert!(Statement::parse(&deep, Context::Log).is_err());
    let deep = format!("set(attributes[\"a\"], {}1{})", "(".repeat(1000), ")".repeat(1000));
    assert!(Statement::parse(&deep, Context::Log).is_err());
    assert_eq!(
        named_contexts("set(metric.unit, \"span.x\") where datapoint.attributes[\"a\"] == 1"),
        [Context::Metric, Context::DataPoint]
    );
}
