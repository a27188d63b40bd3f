use super::*;
use crate::go_regex::GoRegex;
use base::{ByteBudget, ErrorKind};
use futures_util::FutureExt as _;

/// Takes about 5 MB.
const LARGE: &str = r"\pL{100}";

fn count_large(count: usize) -> Result<()> {
    within_total(|| (0..count).try_for_each(|_| count_in_total(LARGE)))
}

#[test]
fn the_estimate_follows_classes_and_repetitions() {
    assert_eq!(estimated_bytes("("), 0);
    assert!(estimated_bytes("api|web.*") < 10_000);
    for text in [LARGE, r"((\pL\\){10}){10}", r"[\pLx]{1,100}", r"\pL{100,}"] {
        let bytes = estimated_bytes(text);
        assert!((3_000_000..10_000_000).contains(&bytes), "{text}: {bytes}");
    }
    assert!(estimated_bytes(&r"\pL|".repeat(200_000)) > TOTAL_BYTES_MAX);
}

#[test]
fn nested_work_shares_a_total_that_ends_with_it() {
    let work = || -> Result<()> {
        (0..30).for_each(|_| drop(count_large(1)));
        assert!(GoRegex::new("a+").is_err());
        Ok(())
    };
    let error = within_total(work).unwrap_err();
    assert!(error.message().contains("the limit is 67108864"), "{error}");
    count_large(5).unwrap();
    (0..30).for_each(|_| count_in_total(LARGE).unwrap());
}

#[test]
fn a_request_leases_large_totals_until_it_ends() {
    let budget = ByteBudget::new("query", 20 << 20);
    let request = async {
        within_total(|| count_in_total("a+")).unwrap();
        assert_eq!(budget.used_bytes(), 0);
        count_large(2).unwrap();
        assert_eq!(budget.used_bytes(), 2 * estimated_bytes(LARGE));
        count_large(6).unwrap_err().kind()
    };
    assert_eq!(leasing(budget.lease(0).unwrap(), request).now_or_never(), Some(ErrorKind::Limit));
    assert_eq!(budget.used_bytes(), 0);
    count_large(6).unwrap();
}

#[test]
fn cached_expressions_count_too() {
    let text = "cached.*";
    let fitting = TOTAL_BYTES_MAX / estimated_bytes(text);
    let compile = |count: u64| within_total(|| (0..count).try_for_each(|_| GoRegex::new(text).map(drop)));
    compile(fitting).unwrap();
    assert!(compile(fitting + 1).is_err());
}
