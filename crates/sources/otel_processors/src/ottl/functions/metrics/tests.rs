use super::points::Buckets;
use super::points::EXPONENTIAL;
use super::*;
use crate::data::{METRIC, POINTS, RESOURCE, ResourceGroup, SCOPE, ScopeGroup, Telemetry, set_attribute};
use crate::steps::{parse, pods::PodTable};
use model::Signal;
use serde_json::json;
use wire::otlp::value::AnyValue;

fn metric(name: &str, kind: u32, points: Vec<Record<'static>>) -> Record<'static> {
    let mut metric = Record::new(&METRIC);
    for (field, text) in [(NAME, name), (DESCRIPTION, "about it"), (UNIT, "s")] {
        metric.set_field(field, Some(FieldContent::Bytes(text.as_bytes().to_vec().into())));
    }
    metric.set_inner_number(kind);
    if [SUM, HISTOGRAM, EXPONENTIAL].contains(&kind) {
        metric.set_inner_field(2, CUMULATIVE);
    }
    metric.put_inner(points, true);
    metric
}

fn point(form: usize, attributes: &[(&str, &str)]) -> Record<'static> {
    let mut point = Record::new(&POINTS[form]);
    for (key, value) in attributes {
        let value = AnyValue::String(value.as_bytes().to_vec().into());
        set_attribute(point.attributes_mut(), key.as_bytes().to_vec().into(), value);
    }
    point.set_field(3, Some(FieldContent::Fixed64(7)));
    point
}

fn number(attributes: &[(&str, &str)], value: Number) -> Record<'static> {
    let mut point = point(0, attributes);
    value.set(&mut point);
    point
}

fn histogram(bounds: &[f64], counts: &[u64]) -> Record<'static> {
    let mut point = point(1, &[]);
    point.set_field(4, Some(FieldContent::Fixed64(counts.iter().sum())));
    set_float(&mut point, 5, 2.5);
    set_fixed_values(&mut point, 6, counts.iter().copied());
    set_fixed_values(&mut point, 7, bounds.iter().map(|bound| bound.to_bits()));
    point
}

fn summary() -> Record<'static> {
    let mut point = point(3, &[("a", "b")]);
    point.set_field(4, Some(FieldContent::Fixed64(9)));
    set_float(&mut point, 5, 2.5);
    for (quantile, value) in [(0.5f64, 1.0f64), (0.99, 2.0)] {
        let mut message = vec![1 << 3 | 1];
        message.extend(quantile.to_bits().to_le_bytes());
        message.push(2 << 3 | 1);
        message.extend(value.to_bits().to_le_bytes());
        point.add_field(6, FieldContent::Bytes(message.into()));
    }
    point
}

/// Metrics after `statement`, each as `NAME UNIT KIND: POINTS`.
fn after(statement: &str, metric: Record<'static>) -> Vec<String> {
    let scope = ScopeGroup { scope: Record::new(&SCOPE), items: vec![metric], others: Vec::new() };
    let group = ResourceGroup { resource: Record::new(&RESOURCE), scopes: vec![scope], others: Vec::new() };
    let data = Telemetry { signal: Signal::Sample, peer: None, resources: vec![group] };
    let settings = json!({"metric_statements": [statement], "error_mode": "propagate"});
    let transform = parse("transform", &settings, &PodTable::default()).unwrap();
    let encoded = transform.process(data, 0).unwrap().encode();
    let mut data = Telemetry::decode(Signal::Sample, &encoded).unwrap();
    data.resources[0].scopes[0].items.iter_mut().map(shown).collect()
}

fn shown(metric: &mut Record<'_>) -> String {
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    let name = text(&metric.text(NAME));
    let unit = text(&metric.text(UNIT));
    let kind = metric.inner_number();
    let points = metric.take_inner().into_iter().map(|mut point| {
        let attributes = point
            .attributes()
            .iter()
            .map(|pair| format!("{}={} ", text(&pair.key), text(&pair.value.text())));
        let attributes: String = attributes.collect();
        match kind {
            GAUGE | SUM => format!("{attributes}{:?}", Number::of(&mut point).unwrap()),
            HISTOGRAM => {
                let bounds: Vec<f64> = fixed_values(&mut point, 7).into_iter().map(f64::from_bits).collect();
                format!("{attributes}{:?} {:?}", bounds, fixed_values(&mut point, 6))
            }
            _ => format!("{attributes}{} {:?}", point.number(4), float(&mut point, 5)),
        }
    });
    format!("{name} {unit} {kind}: {}", points.collect::<Vec<_>>().join(", "))
}

#[test]
fn metrics_are_copied_and_scaled() {
    let gauge = || metric("a", GAUGE, vec![number(&[], Number::Int(7)), number(&[], Number::Float(1.5))]);
    let expected = ["a s 5: Int(7), Float(1.5)", "b kWh 5: Int(7), Float(1.5)"];
    assert_eq!(after("copy_metric(name=\"b\", unit=\"kWh\") where metric.name == \"a\"", gauge()), expected);
    assert_eq!(after("copy_metric(desc=\"new\") where metric.description == \"about it\"", gauge()).len(), 2);
    assert_eq!(after("scale_metric(10.0, \"kWh\")", gauge()), ["a kWh 5: Int(70), Float(15.0)"]);
    let histogram = metric("h", HISTOGRAM, vec![histogram(&[1.0, 5.0], &[1, 2, 3])]);
    assert_eq!(after("scale_metric(0.5)", histogram), ["h s 9: [0.5, 2.5] [1, 2, 3]"]);
    assert_eq!(after("scale_metric(2)", metric("s", SUMMARY, vec![summary()])), ["s s 11: a=b 9 Some(5.0)"]);
}

#[test]
fn copies_of_copies_end() {
    let settings = json!({"metric_statements": ["copy_metric()"], "error_mode": "propagate"});
    let transform = parse("transform", &settings, &PodTable::default()).unwrap();
    let items = vec![metric("a", GAUGE, vec![number(&[], Number::Int(7))])];
    let scope = ScopeGroup { scope: Record::new(&SCOPE), items, others: Vec::new() };
    let group = ResourceGroup { resource: Record::new(&RESOURCE), scopes: vec![scope], others: Vec::new() };
    let data = Telemetry { signal: Signal::Sample, peer: None, resources: vec![group] };
    assert!(transform.process(data, 0).unwrap_err().to_string().contains("where"));
}

#[test]
fn parts_of_histograms_and_summaries_become_metrics() {
    let own = "s s 11: a=b 9 Some(2.5)";
    let summary = || metric("s", SUMMARY, vec![summary()]);
    for (statement, expected) in [
        ("extract_count_metric(true, \".count\") where metric.name == \"s\"", "s.count 1 7: a=b Int(9)"),
        ("extract_sum_metric(true) where metric.name == \"s\"", "s_sum s 7: a=b Float(2.5)"),
        ("convert_summary_count_val_to_sum(\"delta\", true, \".count\")", "s.count s 7: a=b Int(9)"),
        ("convert_summary_sum_val_to_sum(\"delta\", true)", "s_sum s 7: a=b Float(2.5)"),
        (
            "convert_summary_quantile_val_to_gauge(\"q\")",
            "s.quantiles s 5: a=b q=0.50 Float(1.0), a=b q=0.99 Float(2.0)",
        ),
    ] {
        assert_eq!(after(statement, summary()), [own, expected], "{statement}");
    }
    let bounds = [1.0, 2.0, 4.0];
    let histogram = metric("h", HISTOGRAM, vec![histogram(&bounds, &[0, 10, 10, 0])]);
    let found = after("extract_percentile_metric(75.0)", histogram);
    assert_eq!(found[1], "h_p75 s 5: Float(3.0)");
}

#[test]
fn exponential_histograms_get_bounds_and_percentiles() {
    let exponential = || {
        let mut point = point(2, &[]);
        point.set_field(4, Some(FieldContent::Fixed64(11)));
        point.set_field(7, Some(FieldContent::Fixed64(1)));
        // Scale 0: observations between 8 and 16.
        Buckets { offset: 3, counts: vec![10] }.set(&mut point, 8);
        metric("e", EXPONENTIAL, vec![point])
    };
    for (distribution, expected) in [("upper", "[1, 0, 0, 10, 0]"), ("midpoint", "[1, 0, 10, 0, 0]")] {
        let statement = format!(
            "convert_exponential_histogram_to_histogram(\"{distribution}\", [0.0, 10.0, 12.0, 20.0])"
        );
        assert_eq!(after(&statement, exponential()), [format!("e s 9: [0.0, 10.0, 12.0, 20.0] {expected}")]);
    }
    // The remainder goes to the first of the three bounds between 8 and 16.
    let uniform = "convert_exponential_histogram_to_histogram(\"uniform\", [5.0, 10.0, 15.0, 20.0, 25.0])";
    assert_eq!(after(uniform, exponential()), ["e s 9: [5.0, 10.0, 15.0, 20.0, 25.0] [0, 4, 3, 3, 0, 0]"]);
    let found = after("extract_percentile_metric(99.9)", exponential());
    assert!(found[1].starts_with("e_p99.9 s 5: Float(16") || found[1].contains("Float(15.9"), "{found:?}");
}

#[test]
fn points_are_added_up() {
    let points = || {
        let point = |a: &str, b: &str, value| number(&[("a", a), ("b", b)], Number::Int(value));
        vec![point("1", "x", 1), point("1", "y", 5), point("2", "x", 3)]
    };
    for (statement, expected) in [
        ("aggregate_on_attributes(\"sum\", [\"a\"])", "a=1 Int(6), a=2 Int(3)"),
        ("aggregate_on_attributes(\"max\", [])", "Int(5)"),
        ("aggregate_on_attributes(\"median\", [])", "Int(3)"),
        ("aggregate_on_attributes(\"mean\", [])", "Int(3)"),
        ("aggregate_on_attributes(\"count\", [])", "Int(3)"),
        ("aggregate_on_attributes(\"min\")", "a=1 b=x Int(1), a=1 b=y Int(5), a=2 b=x Int(3)"),
        (
            "aggregate_on_attribute_value(\"sum\", \"b\", [\"x\", \"y\"], \"z\")",
            "a=1 b=z Int(6), a=2 b=z Int(3)",
        ),
    ] {
        assert_eq!(
            after(statement, metric("m", GAUGE, points())),
            [format!("m s 5: {expected}")],
            "{statement}"
        );
    }
    let points = vec![histogram(&[1.0], &[1, 2]), histogram(&[1.0], &[3, 4])];
    assert_eq!(
        after("aggregate_on_attributes(\"sum\", [])", metric("h", HISTOGRAM, points)),
        ["h s 9: [1.0] [4, 6]"]
    );
}

#[test]
fn buckets_are_merged() {
    let bounds = [0.1, 0.2, 0.5, 1.0, 2.5, 5.0, 10.0, 30.0];
    let counts = [80, 4, 6, 120, 3, 2, 40, 10, 1];
    let large = || metric("h", HISTOGRAM, vec![histogram(&bounds, &counts)]);
    let small = metric("h", HISTOGRAM, vec![histogram(&[0.1, 0.5, 1.0], &[5, 8, 3, 1])]);
    assert_eq!(after("merge_histogram_buckets(0.5)", small), ["h s 9: [0.1, 1.0] [5, 11, 1]"]);
    assert_eq!(
        after("merge_histogram_buckets(5, method=\"limit_buckets\") where metric.name == \"h\"", large()),
        ["h s 9: [0.2, 1.0, 5.0, 30.0] [84, 126, 5, 50, 1]"]
    );
}
