//! Generates typical series of scrape targets: counters, gauges, constants, histograms, durations and ratios.

use crate::Series;

/// Number of scrape targets.
const TARGETS: i64 = 12;
/// Samples per series.
const ROWS: i64 = 1440;
const INTERVAL_NS: i64 = 15_000_000_000;
/// Upper bounds of the histogram's buckets in seconds.
const BUCKET_BOUNDS: [f64; 12] =
    [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 5.0, 10.0, f64::INFINITY];

/// Pseudo-random numbers of the generator xorshift64*, the same in each run.
struct Random(u64);

impl Random {
    /// The next number from 0 to 1, without 1.
    fn next(&mut self) -> f64 {
        self.0 ^= self.0 >> 12;
        self.0 ^= self.0 << 25;
        self.0 ^= self.0 >> 27;
        (self.0.wrapping_mul(0x2545_f491_4f6c_dd1d) >> 11) as f64 / (1u64 << 53) as f64
    }

    /// A number from approximately the standard normal distribution.
    fn normal(&mut self) -> f64 {
        (0..12).map(|_| self.next()).sum::<f64>() - 6.0
    }
}

fn rounded(value: f64, digits: i32) -> f64 {
    let power = 10f64.powi(digits);
    (value * power).round() / power
}

/// Generates all series. Those of one metric are next to each other, as in a block.
pub fn series() -> Vec<Series> {
    let mut random = Random(0x9e37_79b9_7f4a_7c15);
    let mut metrics: Vec<Vec<Series>> = Vec::new();
    for target in 0..TARGETS {
        let values = target_values(&mut random);
        metrics.resize_with(values.len(), Vec::new);
        for (metric, values) in metrics.iter_mut().zip(values) {
            let times = (0..ROWS).map(|n| {
                // One scrape in 50 is late by 3 to 7 milliseconds, for all series of the target.
                let delay_ns = if (n * 7 + target) % 50 == 0 { (n % 5 + 3) * 1_000_000 } else { 0 };
                1_795_275_005_256_000_000 + target * 1_237_000_000 + n * INTERVAL_NS + delay_ns
            });
            metric.push(times.zip(values).collect());
        }
    }
    metrics.into_iter().flatten().collect()
}

/// Values of all series of one target.
fn target_values(random: &mut Random) -> Vec<Vec<f64>> {
    let mut out: Vec<Vec<f64>> = Vec::new();
    let mut add = |value: &mut dyn FnMut(i64) -> f64| out.push((0..ROWS).map(value).collect());
    for rate in [4500.0, 45.0, 0.7] {
        let mut count = (random.next() * 1e7).floor();
        add(&mut |n| {
            let mean: f64 = rate * (1.0 + 0.5 * (n as f64 / 240.0).sin());
            count += (mean + mean.sqrt() * random.normal()).round().max(0.0);
            count
        });
    }
    for _ in 0..4 {
        let mut degrees = 20.0 + 40.0 * random.next();
        let mut idle = 1e6 * random.next();
        add(&mut |_| {
            degrees += 0.3 * random.normal();
            rounded(degrees, 2)
        });
        add(&mut |_| {
            idle += 15.0 * (1.0 - random.next() * random.next());
            rounded(idle, 2)
        });
    }
    let mut memory = 2e9;
    add(&mut |_| {
        memory += 2e6 * random.normal();
        (memory / 4096.0).floor() * 4096.0
    });
    add(&mut |_| rounded(0.0067 * (0.3 * random.normal()).exp(), 9));
    add(&mut |_| random.next());
    add(&mut |_| 300.0 + 20.0 * random.normal());
    add(&mut |n| f64::from(3 + i32::from(n % 200 == 0)));
    for n in 0..21 {
        add(&mut |_| f64::from(n % 3));
    }
    out.extend(histogram(random));
    out
}

/// Values of a histogram's buckets, its sum and its count, with up to 11 observations per scrape.
fn histogram(random: &mut Random) -> Vec<Vec<f64>> {
    let mut counts = [0.0; BUCKET_BOUNDS.len()];
    let mut sum = 0.0;
    let mut out = vec![Vec::new(); BUCKET_BOUNDS.len() + 2];
    for _ in 0..ROWS {
        for _ in 0..(random.next() * 12.0) as u32 {
            let seconds = (random.normal() - 4.0).exp();
            sum += seconds;
            for (count, bound) in counts.iter_mut().zip(BUCKET_BOUNDS) {
                *count += f64::from(u8::from(seconds <= bound));
            }
        }
        let total = counts[BUCKET_BOUNDS.len() - 1];
        for (series, value) in out.iter_mut().zip(counts.into_iter().chain([sum, total])) {
            series.push(value);
        }
    }
    out
}
