use super::*;
use crate::traces::union_length;

/// A seeded generator of numbers in `[0, 1)`.
fn random(mut state: u64) -> impl FnMut() -> f64 {
    move || {
        state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (state >> 11) as f64 / (1_u64 << 53) as f64
    }
}

/// The episodes of 120 steps of 15 requests, which fail with the given chance.
fn episodes(seed: u64, chance: impl Fn(usize) -> f64) -> Vec<Episode> {
    let mut random = random(seed);
    let sums: Vec<f64> =
        (0..120).map(|step| (0..15).filter(|_| random() < chance(step)).count() as f64).collect();
    let test = Test {
        noise: Noise::Binomial,
        sums: &sums,
        weights: &[15.0; 120],
        factor: 3.0,
        difference: 0.01,
        baseline_steps: 12,
        episode_steps: 1,
        unit: 1.0,
    };
    let mut episodes = test.episodes();
    episodes.retain(|episode| episode.significance >= SIGNIFICANCE_STRONG);
    episodes.sort_by_key(|episode| episode.steps.start);
    episodes
}

#[test]
fn a_minute_of_failures_is_found_with_its_bounds() {
    let found = episodes(1, |step| if step >= 116 { 0.7 } else { 0.01 });
    assert_eq!(found.len(), 1);
    assert_eq!((found[0].steps.clone(), found[0].is_recurring), (116..120, false));
}

#[test]
fn a_total_outage_is_found_wherever_it_begins_within_a_step() {
    for failed_at_first in [0.0, 6.0, 60.0, 180.0, 240.0, 300.0, 540.0] {
        let sums: Vec<f64> = [vec![0.0; 220], vec![failed_at_first], vec![600.0; 19]].concat();
        let test = Test {
            noise: Noise::Binomial,
            sums: &sums,
            weights: &[600.0; 240],
            factor: 3.0,
            difference: 0.01,
            baseline_steps: 6,
            episode_steps: 1,
            unit: 1.0,
        };
        let outage = test.episodes().into_iter().find(|episode| episode.steps.end == 240);
        let significance = outage.map_or(0.0, |episode| episode.significance);
        assert!(significance > 1_000.0, "{failed_at_first} failures in the first step: {significance}");
    }
}

#[test]
fn noise_and_improvements_are_no_episodes() {
    for seed in 0..50 {
        assert_eq!(episodes(seed, |_| 0.03), []);
        assert_eq!(episodes(seed, |step| if step < 60 { 0.5 } else { 0.0 }), []);
    }
}

#[test]
fn bursts_recur_and_stay_out_of_the_baseline() {
    let found = episodes(2, |step| if step % 30 >= 25 { 0.9 } else { 0.0 });
    assert_eq!(found.iter().map(|episode| episode.steps.start).collect::<Vec<_>>(), [25, 55, 85, 115]);
    assert!(found.iter().all(|episode| episode.is_recurring));
    assert_eq!(found[1].baseline, [0..25, 30..55]);
}

#[test]
fn the_same_rise_means_less_in_a_series_that_wanders() {
    let significance = |swing: f64| {
        let level = |step: usize| if step >= 110 { 250.0 } else { 100.0 + swing * (step as f64 / 4.0).sin() };
        let sums: Vec<f64> = (0..120).map(level).collect();
        let test = Test {
            noise: Noise::Poisson,
            sums: &sums,
            weights: &[1.0; 120],
            factor: 2.0,
            difference: 0.0,
            baseline_steps: 12,
            episode_steps: 1,
            unit: 1.0,
        };
        test.episodes().iter().map(|episode| episode.significance).fold(0.0, f64::max)
    };
    assert!(significance(0.0) > 500.0);
    assert!(significance(70.0) < SIGNIFICANCE_STRONG);
}

#[test]
fn best_runs_are_as_good_as_the_best_of_all_labellings() {
    let mut random = random(3);
    for _ in 0..100 {
        let gains: Vec<f64> = (0..9).map(|_| 12.0 * random() - 6.0).collect();
        let worth = |runs: Vec<Range<usize>>| -> f64 {
            runs.iter().map(|run| total(&gains, run) - if run.end < gains.len() { 6.0 } else { 3.0 }).sum()
        };
        let labelling = |bits: u32| runs_of(&(0..9).map(|step| bits >> step & 1 == 1).collect::<Vec<bool>>());
        let best = (0..512).map(|bits| worth(labelling(bits))).fold(0.0, f64::max);
        assert!((worth(best_runs(&gains, 3.0)) - best).abs() < 1e-9, "{gains:?}");
    }
}

#[test]
fn a_union_is_as_long_as_the_points_that_it_covers() {
    let mut random = random(4);
    for count in 0..100 {
        let mut point = || (random() * 40.0) as i64;
        let mut intervals: Vec<(i64, i64)> = (0..count % 7).map(|_| (point(), point())).collect();
        let covered =
            (0..40).filter(|at| intervals.iter().any(|(start, end)| (start..end).contains(&at))).count();
        assert_eq!(union_length(&mut intervals), covered as i64);
    }
}

#[test]
fn a_weighted_quantile_is_that_of_as_many_copies() {
    let mut random = random(1);
    for length in 1..60 {
        let mut values: Vec<(f64, f64)> =
            (0..length).map(|_| ((random() * 20.0).floor(), (random() * 3.0).floor() + 1.0)).collect();
        let mut copies: Vec<f64> =
            values.iter().flat_map(|(value, weight)| vec![*value; *weight as usize]).collect();
        for share in [0.0, 0.5, 0.9, 0.95, 1.0] {
            assert_eq!(crate::timeline::weighted_quantile(&mut values, share), quantile(&mut copies, share));
        }
    }
}

#[test]
fn one_sampled_failure_is_no_episode() {
    let sums: Vec<f64> = (0..120).map(|step| if step == 110 { 10.0 } else { 0.0 }).collect();
    let noise = Noise::Binomial;
    let weights = &[150.0; 120];
    let test = |unit| Test {
        noise,
        sums: &sums,
        weights,
        factor: 3.0,
        difference: 0.01,
        baseline_steps: 12,
        episode_steps: 1,
        unit,
    };
    assert_eq!((test(1.0).episodes().len(), test(10.0).episodes().len()), (1, 0));
}
