use super::*;
use crate::file::parse_group;
use crate::group::{GroupDefaults, GroupKey, Origin};
use base::unit::{MINUTE_NS, SECOND_NS};
use model::Tenant;

fn schedule(name: &str, extra: &str) -> Schedule {
    let definition = parse_group(&format!("name: {name}\n{extra}rules: []\n")).unwrap();
    let key = GroupKey {
        tenant: Tenant::single(),
        origin: Origin::File,
        namespace: "rules.yaml".to_owned(),
        name: name.to_owned(),
    };
    let group = Group::new(key, definition, GroupDefaults::every(MINUTE_NS)).unwrap();
    Schedule::new(&group, group.interval_ns)
}

#[test]
fn groups_are_spread_over_the_interval() {
    let now_ns = 1_700_000_000 * SECOND_NS;
    let mut quarters = [0; 4];
    for at in 0..400 {
        let schedule = schedule(&format!("g{at}"), "");
        let last_ns = schedule.last_before_ns(now_ns);
        let next_ns = schedule.next_after_ns(now_ns);
        assert!(last_ns <= now_ns && now_ns < next_ns && next_ns - last_ns == MINUTE_NS);
        assert_eq!(schedule.last_before_ns(last_ns), last_ns);
        assert_eq!(last_ns % 1_000_000, 0, "whole milliseconds");
        quarters[((next_ns - now_ns - 1) / (15 * SECOND_NS)) as usize] += 1;
    }
    assert!(quarters.iter().all(|count| (70..130).contains(count)), "{quarters:?}");
}

#[test]
fn groups_can_be_aligned() {
    let schedule = schedule("g", "interval: 30s\nalign_evaluation_time_on_interval: true\n");
    assert_eq!(schedule.next_after_ns(61 * SECOND_NS), 90 * SECOND_NS);
}

proptest::proptest! {
    /// Each step is the time by which the clock has moved when the timer fires.
    #[test]
    fn no_evaluation_is_early_or_left_out_however_timers_and_the_clock_differ(
        steps_s in proptest::collection::vec(-90..150_i64, 1..40),
    ) {
        let schedule = schedule("g", "");
        let mut now_ns = 1_700_000_000 * SECOND_NS;
        let mut next_ns = schedule.next_after_ns(now_ns);
        for step_s in steps_s {
            now_ns += step_s * SECOND_NS;
            if let Some(due_ns) = schedule.due_ns(next_ns, now_ns) {
                proptest::prop_assert!(due_ns <= now_ns && due_ns != next_ns - MINUTE_NS);
                next_ns = due_ns + MINUTE_NS;
            }
            proptest::prop_assert_eq!(next_ns, schedule.next_after_ns(now_ns));
        }
    }
}
