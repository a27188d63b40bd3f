use super::*;

const END_S: i64 = 20_000 * DAY_S + 13 * HOUR_S;

fn small(seed: u64) -> Company {
    let resolutions = vec![
        Resolution { max_age_s: 2 * MINUTE_S, interval_s: MINUTE_S },
        Resolution { max_age_s: i64::MAX, interval_s: 2 * DAY_S },
    ];
    let scale = Scale {
        hosts: 1,
        pods: 60,
        routes: 1,
        days: 4,
        resolutions,
        lines_per_day: 200,
        traces_per_day: 60,
        ..Scale::reference()
    };
    Company::new(scale, seed, END_S)
}

#[test]
fn the_reference_has_its_documented_size() {
    let company = Company::new(Scale::reference(), 1, END_S);
    assert!((297_000..=303_000).contains(&company.active_series()), "{}", company.active_series());
    assert_eq!((company.active_streams(), connections().count()), (6000, 150));
    let sample = Company::new(Scale { lines_per_day: 33_000, ..Scale::reference() }, 1, END_S);
    let errors = sample.lines(sample.day(1)).filter(|line| line.exception().is_some()).count();
    assert!((280..380).contains(&errors), "{errors}");
    let gigabytes = sample.line_bytes_per_day() * (Scale::reference().lines_per_day / 33_000) / 1_000_000_000;
    assert!((48..52).contains(&gigabytes), "{gigabytes}");
}

#[test]
fn only_days_with_a_scrape_have_rows() {
    let company = small(1);
    assert_eq!(company.days().iter().map(|day| day.age).collect::<Vec<_>>(), [4, 2, 0]);
    assert_eq!(company.scrape_times(company.day(0)), [20_000 * DAY_S, END_S - 120, END_S - 60, END_S]);
}

#[test]
fn the_seed_decides_all_rows() {
    let pushes = |seed| {
        let company = small(seed);
        company.history(company.day(0)).collect::<Vec<_>>()
    };
    let first = pushes(1);
    assert!(first == pushes(1) && first != pushes(2));
}
