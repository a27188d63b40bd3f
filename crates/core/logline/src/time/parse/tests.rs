use super::*;
use proptest::prelude::*;

/// The parsed time as text, and the rest of `text`.
fn read(text: &str) -> Option<(String, &str)> {
    let (time, length) = parse(text.as_bytes())?;
    let WrittenTime { layout, date: [a, b, c], ns, zone, .. } = time;
    let seconds = ns.div_euclid(SECOND_NS);
    let rest_ns = ns.rem_euclid(SECOND_NS);
    let clock = match layout {
        DateLayout::Unix => seconds.to_string(),
        _ => format!("{a}/{b}/{c} {:02}:{:02}:{:02}", seconds / 3600, seconds / 60 % 60, seconds % 60),
    };
    let fraction = if rest_ns == 0 { String::new() } else { format!(".{rest_ns:09}") };
    let zone = match (layout, zone) {
        (DateLayout::Unix, _) | (_, None) => String::new(),
        (_, Some(WrittenZone::Offset(offset_s) | WrittenZone::Hours(offset_s))) => format!(" {offset_s}"),
        (_, Some(WrittenZone::Abbreviation(zone))) => format!(" {}", zone.offset_s()),
        (_, Some(WrittenZone::Region(region))) => format!(" {}", region.name()),
    };
    Some((format!("{layout:?} {clock}{fraction}{zone}"), &text[length..]))
}

#[test]
fn common_spellings_are_read() {
    for (text, expected, rest) in [
        ("2026-12-20T07:06:33.123456789Z x", "Complete 2026/12/20 07:06:33.123456789 0", " x"),
        ("2026-12-20 07:06:33,123 INFO", "Complete 2026/12/20 07:06:33.123000000", " INFO"),
        ("2026-12-20 07:06:33 +0100 x", "Complete 2026/12/20 07:06:33 3600", " x"),
        ("2026-12-20 07:06:33.5 CET [1]", "Complete 2026/12/20 07:06:33.500000000 3600", " [1]"),
        ("2026/12/20 07:06:33 [error]", "Complete 2026/12/20 07:06:33", " [error]"),
        ("2026-12-20  07:06", "Complete 2026/12/20 07:06:00", ""),
        ("20261220T070633Z", "Complete 2026/12/20 07:06:33 0", ""),
        ("20261220070633 x", "Complete 2026/12/20 07:06:33", " x"),
        ("20171224-1:2:35:9|Step", "Complete 2017/12/24 01:02:35.009000000", "|Step"),
        ("081109 203615 148 INFO", "Complete 2008/11/9 20:36:15", " 148 INFO"),
        ("2005-06-03-15.42.50.675872 R02", "Complete 2005/6/3 15:42:50.675872000", " R02"),
        ("10/Oct/2000:13:55:36 -0700] \"GET", "Complete 2000/10/10 13:55:36 -25200", "] \"GET"),
        ("20 Dec 2026 07:06:33.123 *", "Complete 2026/12/20 07:06:33.123000000", " *"),
        ("20-Dec-2026 07:06:33.123 INFO", "Complete 2026/12/20 07:06:33.123000000", " INFO"),
        ("Sun, 06 Nov 1994 08:49:37 GMT", "Complete 1994/11/6 08:49:37 0", ""),
        ("Sunday, 06-Nov-94 08:49:37 GMT", "Complete 1994/11/6 08:49:37 0", ""),
        ("Sun Dec 04 04:47:44 2005] [notice]", "Complete 2005/12/4 04:47:44", "] [notice]"),
        ("Sun Dec  4 04:47:44.25 2005]", "Complete 2005/12/4 04:47:44.250000000", "]"),
        ("Sun Dec 20 07:06:33 UTC 2026", "Complete 2026/12/20 07:06:33 0", ""),
        ("Dec 20, 2026 7:06:33 PM org.x", "Complete 2026/12/20 19:06:33", " org.x"),
        ("Dec 20 2026 12:06:33 AM: x", "Complete 2026/12/20 00:06:33", ": x"),
        ("I20261220 07:06:33.5 1 a.cc:1]", "Complete 2026/12/20 07:06:33.500000000", " 1 a.cc:1]"),
        ("Jul  1 09:00:55 host kernel[0]", "NoYear 0/7/1 09:00:55", " host kernel[0]"),
        ("Dec 10 06:55:46 2024 x", "NoYear 0/12/10 06:55:46", " 2024 x"),
        ("E1220 07:06:33.5 1 a.go:1]", "NoYear 0/12/20 07:06:33.500000000", " 1 a.go:1]"),
        ("12/20/2026 7:06:33 AM x", "YearLast 12/20/2026 07:06:33", " x"),
        ("20.12.2026 07:06:33 x", "YearLast 20/12/2026 07:06:33", " x"),
        ("17/06/09 20:10:40 INFO", "ShortYear 17/6/9 20:10:40", " INFO"),
        ("03-17 16:13:38.811  1702", "TwoNumbers 3/17/0 16:13:38.811000000", "  1702"),
        ("10.30 16:49:06] chrome", "TwoNumbers 10/30/0 16:49:06", "] chrome"),
        ("07:06:33.123 [main]", "NoDate 0/0/0 07:06:33.123000000", " [main]"),
        ("1117838570 2005.06.03", "Unix 1117838570", " 2005.06.03"),
        ("1364481363.243:24287)", "Unix 1364481363.243000000", ":24287)"),
        ("1766214393123,x", "Unix 1766214393.123000000", ",x"),
        ("1766214393123456789", "Unix 1766214393.123456789", ""),
    ] {
        assert_eq!(read(text), Some((expected.to_owned(), rest)), "{text}");
    }
}

#[test]
fn names_of_months_and_halves_of_the_day_are_read_in_other_languages() {
    for (text, expected, rest) in [
        ("Okt 10 13:55:36 web1 x", "NoYear 0/10/10 13:55:36", " web1 x"),
        ("Mär 03 13:55:36 web1", "NoYear 0/3/3 13:55:36", " web1"),
        ("févr. 10 13:55:36 web1", "NoYear 0/2/10 13:55:36", " web1"),
        ("10月 20 13:55:36 web1", "NoYear 0/10/20 13:55:36", " web1"),
        ("Okt. 10, 2025 1:55:36 PM org.x", "Complete 2025/10/10 13:55:36", " org.x"),
        ("Oct 10, 2025 1:55:36\u{202f}PM org.x", "Complete 2025/10/10 13:55:36", " org.x"),
        ("oct. 10, 2025 1:55:36 P.\u{a0}M. org.x", "Complete 2025/10/10 13:55:36", " org.x"),
        ("10月 10, 2025 1:55:36 下午 org.x", "Complete 2025/10/10 13:55:36", " org.x"),
        ("2025年10月10日 13:55:36 x", "Complete 2025/10/10 13:55:36", " x"),
        ("2025/10/10 下午 1:55:36 x", "Complete 2025/10/10 13:55:36", " x"),
        ("2025. 10. 10. 오후 1:55:36 x", "Complete 2025/10/10 13:55:36", " x"),
        ("10. Okt 13:55:36 CEST 2025", "Complete 2025/10/10 13:55:36 7200", ""),
        ("10 oct. 2025 13:55:36 CEST", "Complete 2025/10/10 13:55:36 7200", ""),
        ("20 de diciembre de 2026, 1:55:36 a. m.", "Complete 2026/12/20 01:55:36", ""),
        ("10 октября 2025 г. в 13:55:36 x", "Complete 2025/10/10 13:55:36", " x"),
        ("October 10, 2025 at 12:55:36 AM x", "Complete 2025/10/10 00:55:36", " x"),
        ("2025-10-10 13:55:36 PM x", "Complete 2025/10/10 13:55:36", " x"),
        ("10. 10. 2025 13:55:36 x", "YearLast 10/10/2025 13:55:36", " x"),
        ("20.12. 13:55:36 x", "TwoNumbers 20/12/0 13:55:36", " x"),
    ] {
        assert_eq!(read(text), Some((expected.to_owned(), rest)), "{text}");
    }
}

#[test]
fn zones_are_read_as_programs_write_them() {
    for (text, expected, rest) in [
        ("10-Oct-2025 13:55:36 Europe/Berlin] x", "Complete 2025/10/10 13:55:36 Europe/Berlin", "] x"),
        ("2025-10-10 13:55:36.5 -03 [8]", "Complete 2025/10/10 13:55:36.500000000 -10800", " [8]"),
        ("2025-10-10 13:55:36 +07 [8]", "Complete 2025/10/10 13:55:36 25200", " [8]"),
        ("2025-10-10 13:55:36 GMT+8 x", "Complete 2025/10/10 13:55:36 28800", " x"),
        ("2025-10-10 13:55:36 UTC-3: x", "Complete 2025/10/10 13:55:36 -10800", ": x"),
        ("2025-10-10-13.55.36.678222+120 I1", "Complete 2025/10/10 13:55:36.678222000 7200", " I1"),
        ("2025-10-10t13:55:36z x", "Complete 2025/10/10 13:55:36 0", " x"),
        ("2025-10-10 13:55:36 HTTP/1.1", "Complete 2025/10/10 13:55:36", " HTTP/1.1"),
    ] {
        assert_eq!(read(text), Some((expected.to_owned(), rest)), "{text}");
    }
}

#[test]
fn numbers_beside_a_date_are_told_apart() {
    for (text, expected) in [
        ("7 Dec 5 10:00:00 x", "NoYear 0/12/5 10:00:00"),
        ("7 Dec 20 10:00:00 x", "NameBetween 7/12/20 10:00:00"),
        ("45 Dec 20 10:00:00 x", "NameBetween 45/12/20 10:00:00"),
        ("20-Dec-26 10:00:00 x", "Complete 2026/12/20 10:00:00"),
    ] {
        assert_eq!(read(text), Some((expected.to_owned(), " x")), "{text}");
    }
}

#[test]
fn other_numbers_and_words_are_no_times() {
    for text in [
        "",
        "127.0.0.1 - -",
        "10.251.73.220:50010 is added",
        "10.11.10.1 \"GET",
        "1.2.3 started",
        "3.14 10",
        "134681 node-246",
        "2026-12-20 3.14 kg",
        "2026-12-20",
        "2026-13-20 10:00:00",
        "2026-12-32 10:00:00",
        "31/31/2026 10:00:00",
        "16:9 screen",
        "25:00:00 x",
        "1702  2395 D Window",
        "0123456789 x",
        "9999999999 x",
        "1766214393abc",
        "May we 10:00",
        "Marble 3 10:00:00",
        "Sun",
        "Idle 10:00:00",
        "E12 07:06:33",
        "99999999999999999999999 x",
    ] {
        assert_eq!(read(text), None, "{text}");
    }
}

#[test]
fn words_behind_a_time_are_no_zones() {
    assert_eq!(read("Dec 20 07:06:33 est-1 x"), Some(("NoYear 0/12/20 07:06:33".to_owned(), " est-1 x")));
    assert_eq!(read("Dec 20 07:06:33 PST-1 x"), Some(("NoYear 0/12/20 07:06:33".to_owned(), " PST-1 x")));
    assert_eq!(read("Dec 20 07:06:33 pm-1 x"), Some(("NoYear 0/12/20 07:06:33".to_owned(), " pm-1 x")));
    assert_eq!(
        read("2026-12-20 07:06:33 -12 x"),
        Some(("Complete 2026/12/20 07:06:33".to_owned(), " -12 x"))
    );
}

proptest! {
    #[test]
    fn any_bytes_are_safe(text in proptest::collection::vec(any::<u8>(), 0..60)) {
        let _ = parse(&text);
    }

    #[test]
    fn words_like_months_are_safe(text in "(10|7|2025)?[. ]?(Okt|déc|月|年|오후|下午|de| |г)[. ]{0,2}[0-9]{0,4}[., :]{0,2}[0-9:.]{0,9}(de |PM|p\\.m\\.|Europe/|\u{202f})?") {
        if let Some((_, length)) = parse(text.as_bytes()) {
            prop_assert!(length <= text.len());
        }
    }

    #[test]
    fn texts_like_times_are_safe(text in "[0-9]{1,10}[-/. :A-Z]{0,2}[0-9A-Za-z]{0,4}[-/. :,]{0,2}[0-9:.]{0,14}[ +A-Z0-9-]{0,6}") {
        if let Some((_, length)) = parse(text.as_bytes()) {
            prop_assert!(length <= text.len());
        }
    }
}
