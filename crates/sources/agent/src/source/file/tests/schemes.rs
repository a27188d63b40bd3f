//! A law over the ways in which loggers rotate: each line that is written while a job exists is read once and in order, wherever the
//! job stops and starts. `TREFOIL_ROTATION_SEEDS=FIRST..END` chooses other seeds.

use super::*;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom as _;
use rand::{RngExt as _, SeedableRng as _};
use testkit::rotation::Logger;

pub(super) fn gzip(text: &[u8]) -> Vec<u8> {
    let mut encoder = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
    encoder.write_all(text).unwrap();
    encoder.finish().unwrap()
}

async fn check_history(seed: u64) {
    let mut logs = Logs::new();
    let mut random = StdRng::seed_from_u64(seed);
    let mut logger =
        Logger::new(&logs.path(""), seed as usize, &mut |count| random.random_range(0..count), gzip).unwrap();
    let mut steps = format!("seed {seed}: {logger:?}");
    let mut expected = logger.write(2).unwrap();
    let pattern = logger.pattern().display().to_string();
    logs.closes_files = random.random_bool(0.5);
    logs.start(&pattern);
    let mut found = logs.lines(expected.len()).await;
    for _ in 0..12 {
        if random.random_bool(0.3) {
            if logs.running.is_some() {
                steps += " stop";
                logs.stop().await;
            } else {
                steps += " start";
                logs.start(&pattern);
            }
        }
        if random.random_bool(0.6) {
            steps += " rotate";
            logger.rotate().unwrap();
        }
        if logs.running.is_none() && random.random_bool(0.2) {
            steps += " copy";
            logger.copy_rotated().unwrap();
        }
        steps += &format!(" {}", expected.len());
        // Some files are shorter than the text by which a position recognises them.
        expected.extend(logger.write(*[1, 3, 40].choose(&mut random).unwrap()).unwrap());
    }
    if random.random_bool(0.5) {
        steps += " rotate";
        logger.rotate().unwrap();
    }
    println!("{steps}, closes files: {}", logs.closes_files);
    if logs.running.is_none() {
        logs.start(&pattern);
    }
    // No further line may be needed to get the earlier ones. Repeated lines would come before a further one.
    found.extend(logs.lines(expected.len().saturating_sub(found.len())).await);
    expected.extend(logger.write(1).unwrap());
    while !found.contains(expected.last().unwrap()) {
        found.extend(logs.lines(1).await);
    }
    logs.stop().await;
    assert_eq!(logger.first_difference(&found, &expected), None, "{steps}");
}

#[tokio::test(flavor = "multi_thread")]
async fn each_line_is_read_once_in_every_scheme_of_rotation() {
    let seeds = std::env::var("TREFOIL_ROTATION_SEEDS").unwrap_or("0..28".to_owned());
    let (first, end) = seeds.split_once("..").unwrap();
    for seed in first.parse().unwrap()..end.parse().unwrap() {
        check_history(seed).await;
    }
}
