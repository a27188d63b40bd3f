use super::*;
use hidden_fields::renaming::RECORD;
use proptest::prelude::*;
use wire::WireError;
use wire::series::{MetricMetadata, Series, SeriesVisitor};

const NOW_NS: i64 = 1_700_000_000_000_000_000;

/// Rows as text, with times relative to [`NOW_NS`]: milliseconds for samples, and nanoseconds for log lines.
#[derive(Default)]
struct Rows {
    samples: Vec<String>,
    lines: Vec<String>,
    problem: String,
}

fn pairs<'a>(pairs: impl Iterator<Item = (&'a [u8], &'a [u8])>) -> String {
    let pairs: Vec<_> = pairs.map(|(name, value)| [name, value].join(&b'=')).collect();
    String::from_utf8(pairs.join(&b'|')).unwrap()
}

impl SeriesVisitor for Rows {
    fn visit_series(&mut self, series: &Series<'_>) -> Result<(), WireError> {
        let labels = pairs(series.labels.iter().copied()).replace("__name__=", "");
        let row = |(ts_ms, value): &(i64, f64)| format!("{labels} {value} @{}", ts_ms - NOW_NS / 1_000_000);
        self.samples.extend(series.floats.iter().map(row));
        Ok(())
    }

    fn visit_metadata(&mut self, _: MetricMetadata<'_>) {}
}

fn options() -> Options {
    Options {
        received_ns: NOW_NS,
        metadata_count_max: 3,
        metadata_bytes_max: 100,
        bytes_max: 1 << 20,
        ..Options::default()
    }
}

fn rows(text: &str, options: Options) -> Rows {
    let write = Write::decode(text.as_bytes(), options).unwrap();
    let mut rows = Rows { problem: write.problem().unwrap_or_default(), ..Rows::default() };
    write.visit_samples(&mut rows).unwrap();
    let visited = write.visit_log_lines(text.as_bytes(), &mut |push| {
        for stream in push.streams() {
            let labels = pairs(stream.labels.iter().map(|(name, value)| (name.as_bytes(), value.as_bytes())));
            for entry in push.entries(stream) {
                let metadata = pairs(
                    entry
                        .metadata
                        .iter()
                        .map(|(name, value)| (&**name, &**value))
                        .filter(|(name, _)| *name != RECORD.as_bytes()),
                );
                let line = String::from_utf8_lossy(entry.line);
                rows.lines.push(format!("{labels} [{metadata}] {line} @{}", entry.ts_ns - NOW_NS));
            }
        }
        Ok(())
    });
    visited.unwrap();
    rows.samples.sort();
    rows
}

#[test]
fn numbers_and_booleans_become_samples() {
    let text = "# a=\"comment\r\n\r\n m,z=\"q,e=  a=-1.5e1,b=2i,c=3u,d=T  \r\nn,db=own,path=C:\\x a=false";
    let found = rows(text, Options { database: "d".into(), ..options() });
    let of_m = [("a", -15), ("b", 2), ("c", 3), ("d", 1)]
        .map(|(key, value)| format!("m_{key}|db=d|z=\"q {value} @0"));
    assert_eq!(found.samples[..4], of_m);
    assert_eq!(found.samples[4..], ["n_a|db=own|path=C:\\x 0 @0"]);
    assert_eq!((found.lines.len(), found.problem.as_str()), (0, ""));
}

#[test]
fn the_unit_of_time_is_given_or_detected() {
    for (unit, zeros) in [("s", 0), ("ms", 3), ("u", 6), ("us", 6), ("n", 9), ("ns", 9)] {
        for unit in [unit, ""] {
            let options = Options { precision: Precision::parse(unit).unwrap(), ..options() };
            assert_eq!(
                rows(&format!("m v=1 1700000001{}", "0".repeat(zeros)), options).samples,
                ["m_v 1 @1000"]
            );
        }
    }
    for unit in ["ns", "h"] {
        let options = Options { precision: Precision::parse(unit).unwrap(), ..options() };
        assert!(rows("m v=1 1700000001", options).problem.contains("check the parameter precision"));
    }
    assert!(Precision::parse("d").is_err());
}

#[test]
fn a_record_of_fluent_bit_is_a_message_with_metadata_and_makes_no_series_of_its_own() {
    let found = rows("tail.0,_seq=7,host=a log=\"x \\\"y\\\"\nz\",app=\"shop\",http.status=500", options());
    assert_eq!(found.samples, ["tail.0_http.status|host=a 500 @0"]);
    assert_eq!(
        found.lines,
        ["host=a|measurement=tail.0|service_name=shop [_seq=7|app=shop|http_status=500] x \"y\"\nz @0"]
    );
}

#[test]
fn a_point_is_json_unless_message_and_metadata_can_hold_it() {
    for (point, line) in [
        (r#"m,a=b a="c",n=18446744073709551615u"#, r#"{"a":"b","a_field":"c","n":18446744073709551615}"#),
        (r#"m msg="x",a.b=1,a_b=NaN"#, r#"{"msg":"x","a.b":1,"a_b":"NaN"}"#),
        (r#"m msg="x",%=t"#, r#"{"msg":"x","%":true}"#),
        (r#"m msg="x",a=1,b=2,c=3,d=0.5"#, r#"{"msg":"x","a":1,"b":2,"c":3,"d":0.5}"#),
    ] {
        assert_eq!(rows(point, options()).lines, [format!("measurement=m|service_name=m [] {line} @0")]);
    }
    let options = Options { stream_tags: ["a".to_owned()].into(), ..options() };
    assert_eq!(
        rows("m,a=b,host=h msg=\"x\"", options).lines,
        ["a=b|measurement=m|service_name=m [host=h] x @0"]
    );
}

#[test]
fn an_invalid_line_costs_only_itself() {
    let large = [
        format!("m{} v=1", (0..257).map(|at| format!(",t{at}=a")).collect::<String>()),
        format!("m v=1{}", ",v=1".repeat(10_000)),
        format!("{} v=1", "m".repeat(1025)),
        format!("m,a={} v=1", "b".repeat(65_535)),
    ];
    let small = "m|m,a v=1|,a=b v=1|m,a=1,a=2 v=1|m v=|m v=1,|m v=1.5i|m v=1 x|m v=\"a|m\\|m v=x,s=\"\nforged v=1\n\"";
    for line in small.split('|').chain(large.iter().map(String::as_str)) {
        let found = rows(&format!("a v=1\n{line}\nb v=2"), options());
        assert_eq!(found.samples, ["a_v 1 @0", "b_v 2 @0"], "{line}");
        assert!(found.problem.contains("in line 2: ") && found.problem.ends_with("lines: 1)"), "{line}");
    }
}

#[test]
fn memory_is_limited() {
    for line in ["m v=1\n", "m v=\"\"\n"] {
        let error = Write::decode(line.repeat(100).as_bytes(), Options { bytes_max: 2000, ..options() });
        assert_eq!(error.unwrap_err().kind(), base::ErrorKind::Limit);
    }
}

fn escaped(text: &str, special: &str) -> String {
    text.chars().flat_map(|c| special.contains(c).then_some('\\').into_iter().chain([c])).collect()
}

proptest! {
    #[test]
    fn escaped_texts_come_back(name in r#"[aé ,="\\]{1,6}"#, text in r#"[aé ,="\\\n#]{1,8}"#) {
        let key = escaped(&name, " ,=\\");
        let string = escaped(&text, "\"\\");
        let found = rows(&format!("{key},{key}={key} {key}=1\nm msg=\"{string}\"\n"), options());
        prop_assert_eq!(found.samples, [format!("{name}_{name}|{name}={name} 1 @0")]);
        prop_assert_eq!(found.lines, [format!("measurement=m|service_name=m [] {text} @0")]);
    }

    #[test]
    fn each_point_is_the_last_of_its_millisecond_or_a_log_line(points in prop::collection::vec((0..2, 0..12_i64), 0..30)) {
        let mut text = String::new();
        let mut samples = Vec::new();
        let mut lines = Vec::new();
        for (at, (name, quarter)) in points.iter().enumerate() {
            text += &format!("m{name} v={at} {}\n", NOW_NS + quarter * 250_000);
            let mut rivals = points.iter().enumerate().filter(|(_, other)| (other.0, other.1 / 4) == (*name, quarter / 4));
            if rivals.any(|(other_at, other)| (other.1, other_at) > (*quarter, at)) {
                lines.push(format!("measurement=m{name}|service_name=m{name} [] {{\"v\":{at}}} @{}", quarter * 250_000));
            } else {
                samples.push(format!("m{name}_v {at} @{}", quarter / 4));
            }
        }
        samples.sort();
        let found = rows(&text, options());
        prop_assert_eq!((found.samples, found.lines), (samples, lines));
    }
}
