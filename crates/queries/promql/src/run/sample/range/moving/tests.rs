use super::*;
use crate::run::sample::range::{extrapolated_change, map_floats, max, min, sum_or_mean};
use crate::run::sample::{Samples, Value, Window};

/// Series with gaps, resets, equal neighbours, zeros of both signs and NaN.
fn series(seed: u64) -> Samples {
    let mut state = seed * 2 + 1;
    let mut random = |below: u64| {
        state ^= state << 13;
        state ^= state >> 7;
        state ^= state << 17;
        state % below
    };
    let mut ts_ns = 0;
    let mut value = 0.0;
    let floats = (0..random(60)).map(|_| {
        let is_steady = seed % 3 == 1 || seed.is_multiple_of(3) && random(8) > 0;
        ts_ns += if is_steady {
            1 + seed as i64 % 40
        } else {
            1 + random(30) as i64 * if random(8) == 0 { 20 } else { 1 }
        };
        value = match random(12) {
            0 => -0.0,
            1 if seed % 5 < 3 => f64::NAN,
            2 => value,
            _ if seed.is_multiple_of(2) => value + random(9) as f64 / 7.0,
            _ => random(1000) as f64 - 300.0,
        };
        (ts_ns, value)
    });
    Samples { floats: floats.collect(), ..Samples::default() }
}

/// Bits of a value. All NaN count as equal.
fn bits(value: f64) -> u64 {
    if value.is_nan() { f64::NAN.to_bits() } else { value.to_bits() }
}

type Points = Vec<(u32, u64)>;

/// Results of a moving function.
fn moving(run: impl FnOnce(&mut dyn FnMut(FloatWindow), &mut dyn FnMut(u32, f64))) -> Points {
    let mut points = Vec::new();
    run(&mut |_| {}, &mut |step, value| points.push((step, bits(value))));
    points
}

/// Results of [`MovingWindows::changes`], with the number of samples that were new to any window. Checks the count of each step.
fn changes(windows: MovingWindows<'_>, is_counter: bool, divisor: f64) -> (Points, usize) {
    let mut points = Vec::new();
    let mut counts = vec![0; windows.ends_ns.len()];
    let mut new = 0;
    let count = |window: FloatWindow| {
        for step in window.step..window.step + window.steps {
            counts[step as usize] += window.sample_count();
            new += window.new;
        }
    };
    windows.changes(is_counter, divisor, count, &mut points);
    for (count, end_ns) in counts.into_iter().zip(windows.ends_ns) {
        let is_inside = |sample: &&(i64, f64)| (end_ns - windows.range_ns + 1..=*end_ns).contains(&sample.0);
        assert_eq!(count, windows.samples.iter().filter(is_inside).count());
    }
    (points.iter().map(|(step, value)| (*step, bits(value.float().unwrap()))).collect(), new)
}

#[test]
fn moving_windows_have_the_results_of_single_ones() {
    let mut exact_sums = 0;
    for seed in 0..900 {
        let samples = series(seed);
        let range_ns = 1 + (seed as i64 * 37) % 200;
        let ends_ns: Vec<i64> =
            (0..50).map(|step| step * (1 + seed as i64 % 40) * (1 + seed as i64 / 7 % 3) + 5).collect();
        let windows = MovingWindows { samples: &samples.floats, range_ns, ends_ns: &ends_ns };
        let one_by_one = |function: &dyn Fn(Window<'_>) -> Option<Value>| {
            let points = (0u32..).zip(&ends_ns).filter_map(|(step, end_ns)| {
                let window = samples.window(end_ns - range_ns, *end_ns);
                Some((step, bits(function(window)?.float()?)))
            });
            points.collect::<Points>()
        };
        for is_counter in [true, false] {
            let expected = one_by_one(&|window| extrapolated_change(window, is_counter, &mut |_| {}));
            let (points, new) = changes(windows, is_counter, 1.0);
            assert_eq!(points, expected, "seed {seed}");
            let is_seen = |ts_ns: i64| ends_ns.iter().any(|end| (end - range_ns + 1..=*end).contains(&ts_ns));
            assert_eq!(new, samples.floats.iter().filter(|sample| is_seen(sample.0)).count());
        }
        let expected = one_by_one(&|window| map_floats(window, &mut Vec::new(), &mut |_| {}, |v| max(v)));
        let larger = |value: f64, before: f64| value > before;
        assert_eq!(moving(|count, put| windows.extremes(larger, count, put)), expected, "seed {seed}");
        let expected = one_by_one(&|window| map_floats(window, &mut Vec::new(), &mut |_| {}, |v| min(v)));
        let smaller = |value: f64, before: f64| value < before;
        assert_eq!(moving(|count, put| windows.extremes(smaller, count, put)), expected, "seed {seed}");
        for is_mean in [true, false] {
            let expected = one_by_one(&|window| sum_or_mean(window, is_mean, false, &mut |_| {}));
            let mut is_done = false;
            let points = moving(|count, put| is_done = windows.sums(is_mean, count, put));
            assert_eq!(points, if is_done { expected } else { Vec::new() }, "seed {seed}");
            exact_sums += usize::from(is_done);
        }
        let expected = one_by_one(&|window| window.newest().map(|(_, value)| value));
        let mut points = Vec::new();
        windows.newest(|step, _, value| points.push((step, bits(value))));
        assert_eq!(points, expected, "seed {seed}");
    }
    assert!((300..1500).contains(&exact_sums), "{exact_sums}");
}

/// Scraped series have whole milliseconds and equal distances, so most of their windows repeat the one before.
#[test]
fn repeated_windows_have_the_changes_of_single_ones() {
    const SECOND_NS: i64 = 1_000_000_000;
    for seed in 0..600 {
        let interval_ns = 15 * SECOND_NS;
        let mut samples = series(seed);
        let mut total = 0.0;
        for (at, sample) in (0..).zip(&mut samples.floats) {
            total += if sample.1.is_nan() { 0.0 } else { sample.1.abs() };
            *sample = (7 * SECOND_NS + at * interval_ns, if seed % 3 == 0 { sample.1 } else { total });
        }
        let range_ns = (5 + seed as i64 % 97) * SECOND_NS;
        let step_ns = (1 + seed as i64 % 5) * interval_ns;
        let ends_ns: Vec<i64> = (0..seed as i64 % 41).map(|step| step * step_ns).collect();
        let windows = MovingWindows { samples: &samples.floats, range_ns, ends_ns: &ends_ns };
        for is_counter in [true, false] {
            let expected = (0u32..).zip(&ends_ns).filter_map(|(step, end_ns)| {
                let change =
                    extrapolated_change(samples.window(end_ns - range_ns, *end_ns), is_counter, &mut |_| {});
                Some((step, bits(change?.float()? / 60.0)))
            });
            let (points, new) = changes(windows, is_counter, 60.0);
            assert_eq!(points, expected.collect::<Points>(), "seed {seed}");
            let is_seen = |ts_ns: i64| ends_ns.iter().any(|end| (end - range_ns + 1..=*end).contains(&ts_ns));
            assert_eq!(new, samples.floats.iter().filter(|sample| is_seen(sample.0)).count(), "seed {seed}");
        }
    }
}
