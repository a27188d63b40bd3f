use super::*;

#[test]
fn numbers() {
    let cases = [
        (0.0, "0"),
        (1.0, "1"),
        (1_234_567.0, "1.235M"),
        (-999.0, "-999"),
        (0.12, "120m"),
        (0.000_001_5, "1.5u"),
        (f64::INFINITY, "+Inf"),
        (f64::NAN, "NaN"),
    ];
    for (value, text) in cases {
        assert_eq!(number(value), text);
    }
    let cases = [(0.5, "0.5"), (1024.0, "1ki"), (1_048_576.0, "1Mi"), (1e12, "931.3Gi")];
    for (value, text) in cases {
        assert_eq!(binary_number(value), text);
    }
    assert_eq!((percentage(0.123_45), percentage(-1.0)), ("12.35%".to_owned(), "-100%".to_owned()));
}

#[test]
fn durations() {
    let cases = [
        (0.0, "0s"),
        (0.001, "1ms"),
        (59.0, "59s"),
        (1.234_567, "1.235s"),
        (60.0, "1m 0s"),
        (-3600.0, "-1h 0m 0s"),
        (93_784.0, "1d 2h 3m 4s"),
        (f64::NEG_INFINITY, "-Inf"),
    ];
    for (value, text) in cases {
        assert_eq!(duration(value), text);
    }
}
