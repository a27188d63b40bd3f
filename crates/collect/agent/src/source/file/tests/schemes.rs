//! A law over the ways in which loggers rotate: each line that is written while a job exists is read once and in order, wherever the
//! job stops and starts. `TREFOIL_ROTATION_SEEDS=FIRST..END` chooses other seeds.

use super::*;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom as _;
use rand::{RngExt as _, SeedableRng as _};
use std::fs;
use std::time::SystemTime;

const LOG: &str = "a.log";
/// Longer than a step of the times of files.
const TICK: Duration = Duration::from_millis(15);

#[derive(Clone, Copy, Debug)]
enum Naming {
    /// logrotate, Docker, Python's `RotatingFileHandler`
    FallingCounter,
    /// Logback's `FixedWindowRollingPolicy`
    FallingCounterInStem,
    /// Log4j 2
    RisingCounter,
    /// logrotate's `dateext`, the kubelet, Python's `TimedRotatingFileHandler`
    Date,
    /// Logback in Spring Boot
    DateAndCounter,
    /// Log4j 2
    DateAndCounterInStem,
}

const NAMINGS: [Naming; 6] = [
    Naming::FallingCounter,
    Naming::FallingCounterInStem,
    Naming::RisingCounter,
    Naming::Date,
    Naming::DateAndCounter,
    Naming::DateAndCounterInStem,
];

impl Naming {
    /// The name of the file `index` among `count` rotated ones, the oldest first.
    fn name(self, index: usize, count: usize) -> String {
        let (day, counter) = (10 + index / 4, 8 + index % 4);
        match self {
            Self::FallingCounter => format!("a.log.{}", count - index),
            Self::FallingCounterInStem => format!("a.{}.log", count - index),
            Self::RisingCounter => format!("a.log.{}", index + 1),
            Self::Date => format!("a.log.202612{day}-{counter:02}0000"),
            Self::DateAndCounter => format!("a.log.2026-12-{day}.{counter}"),
            Self::DateAndCounterInStem => format!("a-2026-12-{day}-{counter}.log"),
        }
    }
}

#[derive(Debug)]
struct Logger {
    naming: Naming,
    /// Number of the newest rotated files that are not compressed.
    plain_count: usize,
    /// Whether an archive gets the time of its original.
    keeps_times: bool,
    /// Whether the log is copied and truncated instead of renamed.
    copies: bool,
    rotation_count: usize,
    line_count: usize,
}

impl Logger {
    fn new(naming: Naming, random: &mut StdRng) -> Self {
        // Log4j 2 cannot delay the compression.
        let plain_counts: &[usize] =
            if matches!(naming, Naming::RisingCounter) { &[0, usize::MAX] } else { &[0, 1, usize::MAX] };
        Self {
            naming,
            plain_count: *plain_counts.choose(random).unwrap(),
            keeps_times: random.random(),
            copies: random.random_bool(0.25),
            rotation_count: 0,
            line_count: 0,
        }
    }

    fn write(&mut self, logs: &Logs, count: usize) -> Vec<String> {
        let numbers = self.line_count..self.line_count + count;
        let lines: Vec<String> =
            numbers.map(|number| format!("order {number} was placed by a customer")).collect();
        self.line_count += count;
        logs.append(LOG, lines.join("\n") + "\n");
        std::thread::sleep(TICK);
        lines
    }

    fn rotate(&mut self, logs: &Logs) {
        let count = self.rotation_count;
        let path = |index, count, extension| logs.path(&(self.naming.name(index, count) + extension));
        for index in 0..count {
            let extension = if path(index, count, "").exists() { "" } else { ".gz" };
            fs::rename(path(index, count, extension), path(index, count + 1, extension)).unwrap();
        }
        if self.copies {
            fs::copy(logs.path(LOG), path(count, count + 1, "")).unwrap();
        } else {
            fs::rename(logs.path(LOG), path(count, count + 1, "")).unwrap();
        }
        File::create(logs.path(LOG)).unwrap();
        if let Some(index) = count.checked_sub(self.plain_count) {
            self.compress(&path(index, count + 1, ""), &path(index, count + 1, ".gz"));
        }
        self.rotation_count += 1;
    }

    fn compress(&self, original: &Path, archive: &Path) {
        let mut encoder =
            flate2::write::GzEncoder::new(File::create(archive).unwrap(), flate2::Compression::fast());
        encoder.write_all(&fs::read(original).unwrap()).unwrap();
        let archive = encoder.finish().unwrap();
        if self.keeps_times {
            archive.set_modified(fs::metadata(original).unwrap().modified().unwrap()).unwrap();
        }
        fs::remove_file(original).unwrap();
    }
}

/// Moves the times of all files back, so that their text is older than the job.
fn age_files(logs: &Logs) {
    for entry in fs::read_dir(logs.path("")).unwrap() {
        let file = File::options().append(true).open(entry.unwrap().path()).unwrap();
        let modified: SystemTime = file.metadata().unwrap().modified().unwrap();
        file.set_modified(modified - Duration::from_secs(3600)).unwrap();
    }
}

async fn check_history(seed: u64) {
    let (mut logs, mut random) = (Logs::new(), StdRng::seed_from_u64(seed));
    let mut logger = Logger::new(NAMINGS[seed as usize % NAMINGS.len()], &mut random);
    for _ in 0..random.random_range(0..4) {
        logger.write(&logs, 3);
        logger.rotate(&logs);
    }
    age_files(&logs);
    let mut steps = format!("seed {seed}: {logger:?}");
    let mut expected = logger.write(&logs, 2);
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
            logger.rotate(&logs);
        }
        steps += &format!(" {}", logger.line_count);
        // Some files are shorter than the text by which a position recognises them.
        expected.extend(logger.write(&logs, *[1, 3, 40].choose(&mut random).unwrap()));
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
