//! A law over the ways in which loggers rotate: each line that is written while a job exists is read once and in order, wherever the
//! job stops and starts. `TREFOIL_ROTATION_SEEDS=FIRST..END` chooses other seeds.

use super::*;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom as _;
use rand::{RngExt as _, SeedableRng as _};
use testkit::rotation::Logger;

const LOG: &str = "a.log";

fn gzip(text: &[u8]) -> Vec<u8> {
    let mut encoder = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
    encoder.write_all(text).unwrap();
    encoder.finish().unwrap()
}

async fn check_history(seed: u64) {
    let (mut logs, mut random) = (Logs::new(), StdRng::seed_from_u64(seed));
    let mut logger =
        Logger::new(&logs.path(""), seed as usize, &mut |count| random.random_range(0..count), gzip).unwrap();
    let mut steps = format!("seed {seed}: {logger:?}");
    let mut expected = logger.write(2).unwrap();
    logs.start(LOG);
    let mut found = logs.lines(expected.len()).await;
    for _ in 0..12 {
        if random.random_bool(0.3) {
            if logs.running.is_some() {
                steps += " stop";
                logs.stop().await;
            } else {
                steps += " start";
                logs.start(LOG);
            }
        }
        if random.random_bool(0.6) {
            steps += " rotate";
            logger.rotate().unwrap();
        }
        steps += &format!(" {}", expected.len());
        // Some files are shorter than the text by which a position recognises them.
        expected.extend(logger.write(*[1, 3, 40].choose(&mut random).unwrap()).unwrap());
    }
    if logs.running.is_none() {
        logs.start(LOG);
    }
    while !found.contains(expected.last().unwrap()) {
        found.extend(logs.lines(1).await);
    }
    logs.stop().await;
    let equal_count = found.iter().zip(&expected).take_while(|(found, expected)| found == expected).count();
    assert_eq!(found.get(equal_count), expected.get(equal_count), "{steps}");
}

#[tokio::test(flavor = "multi_thread")]
async fn each_line_is_read_once_in_every_scheme_of_rotation() {
    let seeds = std::env::var("TREFOIL_ROTATION_SEEDS").unwrap_or("0..24".to_owned());
    let (first, end) = seeds.split_once("..").unwrap();
    for seed in first.parse().unwrap()..end.parse().unwrap() {
        check_history(seed).await;
    }
}
