use super::*;

#[test]
fn more_work_fails_and_a_slower_processor_does_not() {
    let budget = Budget::parse("# a comment\nbudget_seconds = 1000\ncalibration_seconds = 0.5\n").unwrap();
    for (cpu_seconds, calibration_seconds, passes) in [
        (1190.0, 0.5, true),
        (1210.0, 0.5, false),
        (2000.0, 1.0, true),
        (2500.0, 1.0, false),
        (700.0, 0.25, false),
    ] {
        assert_eq!(budget.check(cpu_seconds, calibration_seconds).is_ok(), passes, "{cpu_seconds}");
    }
}

#[test]
fn the_file_must_have_both_figures() {
    Budget::read().unwrap();
    assert!(Budget::parse("budget_seconds = 1000\n").unwrap_err().contains("calibration_seconds"));
    assert!(Budget::parse("budget_seconds = 1000\ncalibration_seconds = 0\n").is_err());
}

#[test]
fn one_disturbed_measurement_does_not_move_the_calibration() {
    assert_eq!(median(vec![9.0, 0.7, 0.6]), Ok(0.7));
    assert!(median(Vec::new()).is_err());
}
