use super::*;

fn contains(config: &str, time: &str) -> bool {
    let config: TimeIntervalConfig = config::yaml::from_str(config).unwrap();
    TimeInterval::parse(&config).unwrap().contains(model::time::parse_rfc3339(time).unwrap())
}

#[test]
fn conditions_on_times() {
    for (config, time, expected) in [
        ("{}", "2026-03-02T10:00:00Z", true),
        ("{times: [{start_time: '09:00', end_time: '17:00'}]}", "2026-03-02T09:00:00Z", true),
        ("{times: [{start_time: '09:00', end_time: '17:00'}]}", "2026-03-02T17:00:00Z", false),
        ("{times: [{start_time: '23:00', end_time: '24:00'}]}", "2026-03-02T23:59:00Z", true),
        ("{weekdays: ['monday:friday']}", "2026-03-02T10:00:00Z", true),
        ("{weekdays: [saturday, Sunday]}", "2026-03-01T10:00:00Z", true),
        ("{weekdays: ['monday:friday']}", "2026-03-01T10:00:00Z", false),
        ("{days_of_month: ['-3:-1']}", "2026-02-26T10:00:00Z", true),
        ("{days_of_month: ['-3:-1']}", "2026-02-25T10:00:00Z", false),
        ("{days_of_month: ['10:-1']}", "2026-02-12T10:00:00Z", true),
        ("{months: ['november:december', 3]}", "2026-03-01T10:00:00Z", true),
        ("{years: ['2020:2022']}", "2026-03-01T10:00:00Z", false),
        (
            "{location: Australia/Sydney, times: [{start_time: '09:00', end_time: '17:00'}]}",
            "2026-07-01T23:30:00Z",
            true,
        ),
    ] {
        assert_eq!(contains(config, time), expected, "{config} {time}");
    }
}

#[test]
fn invalid_intervals_are_refused() {
    for config in [
        "{times: [{start_time: '9', end_time: '17:00'}]}",
        "{times: [{start_time: '17:00', end_time: '09:00'}]}",
        "{weekdays: [someday]}",
        "{months: ['5:3']}",
        "{location: Nowhere/City}",
    ] {
        let parsed: TimeIntervalConfig = config::yaml::from_str(config).unwrap();
        assert!(TimeInterval::parse(&parsed).is_err(), "{config}");
    }
}
