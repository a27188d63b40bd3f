//! Imitates what real loggers do in their folder. Nothing here knows how the agent reads names.

use rand::RngExt as _;
use rand::rngs::StdRng;
use std::collections::HashMap;
use std::fs::{self, File};
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// Longer than a step of the times of files.
const TICK: Duration = Duration::from_millis(12);

#[derive(Clone, Copy, Debug)]
pub enum Scheme {
    /// winston-daily-rotate-file with `maxSize` renames nothing, and goes on in `app-DATE.log.1`, then `.2`.
    Winston {
        zipped_archive: bool,
        create_symlink: bool,
    },
    /// `java.util.logging` writes to `app.log.0` and shifts the numbers. A second process adds `.1` to each name.
    JavaLogging {
        is_second: bool,
    },
    /// loguru renames `app.log` to `app.TIME.log`, and zips that.
    Loguru,
    Logrotate {
        copytruncate: bool,
        compress: bool,
        delaycompress: bool,
        create: bool,
    },
    /// Python's `RotatingFileHandler`, or its `TimedRotatingFileHandler`.
    Python {
        is_timed: bool,
    },
    /// A program that writes each file under a new name of its own taste.
    OwnNames,
}

impl Scheme {
    pub fn choose(number: u64, random: &mut StdRng) -> Self {
        let [a, b, c, d] = [(); 4].map(|()| random.random_bool(0.5));
        match number % 7 {
            0 => Self::Winston { zipped_archive: a, create_symlink: b },
            1 => Self::Winston { zipped_archive: true, create_symlink: true },
            2 => Self::JavaLogging { is_second: a },
            3 => Self::Loguru,
            4 => Self::Logrotate { copytruncate: a, compress: b, delaycompress: c, create: d },
            5 => Self::Python { is_timed: a },
            _ => Self::OwnNames,
        }
    }
}

/// A program that writes numbered lines.
#[derive(Debug)]
pub struct Program {
    folder: PathBuf,
    name: String,
    pub scheme: Scheme,
    /// The file that gets the next line.
    live: String,
    rotations: usize,
    /// The present name of the file that has each line.
    pub files_of_lines: HashMap<String, String>,
}

impl Program {
    pub fn start(folder: &Path, name: &str, scheme: Scheme) -> Self {
        let folder = folder.to_owned();
        let name = name.to_owned();
        let mut program =
            Self { folder, name, scheme, live: String::new(), rotations: 0, files_of_lines: HashMap::new() };
        program.open();
        if matches!(scheme, Scheme::JavaLogging { .. }) {
            File::create(program.folder.join(format!("{}.lck", program.live))).unwrap();
        }
        program
    }

    /// Appends `count` lines, and returns them.
    pub fn write(&mut self, count: usize) -> Vec<String> {
        let first = self.files_of_lines.len();
        let lines: Vec<_> =
            (first..first + count).map(|at| format!("{} has placed order {at}", self.name)).collect();
        self.append(&(lines.join("\n") + "\n"));
        self.files_of_lines.extend(lines.iter().map(|line| (line.clone(), self.live.clone())));
        std::thread::sleep(TICK);
        lines
    }

    pub fn rotate(&mut self) {
        let old = self.live.clone();
        let name = self.name.clone();
        if !self.folder.join(&old).exists() {
            return;
        }
        self.rotations += 1;
        let count = self.rotations;
        match self.scheme {
            Scheme::Winston { zipped_archive, .. } => {
                self.open();
                if zipped_archive {
                    self.compress(&old, "gz");
                }
            }
            Scheme::JavaLogging { is_second } => {
                self.shift(0, |number| format!("{name}.log.{number}{}", if is_second { ".1" } else { "" }));
                self.open();
            }
            Scheme::Loguru => {
                let rotated = format!("{name}.2026-03-02_10-{count:02}-00_123456.log");
                self.rename(&old, &rotated);
                self.compress(&rotated, "zip");
                self.open();
            }
            Scheme::Logrotate { copytruncate, compress, delaycompress, create } => {
                self.shift(1, |number| format!("{name}.log.{number}.gz"));
                if compress && delaycompress && count > 1 {
                    self.compress(&format!("{old}.1"), "gz");
                    self.rename(&format!("{old}.1.gz"), &format!("{old}.2.gz"));
                }
                self.shift(1, |number| format!("{name}.log.{number}"));
                if copytruncate {
                    self.replace(&old, &format!("{old}.1"), &fs::read(self.folder.join(&old)).unwrap());
                } else {
                    self.rename(&old, &format!("{old}.1"));
                }
                if copytruncate || create {
                    File::create(self.folder.join(&old)).unwrap();
                }
                if compress && !delaycompress {
                    self.compress(&format!("{old}.1"), "gz");
                }
            }
            Scheme::Python { is_timed } => {
                self.shift(1, |number| format!("{name}.log.{number}"));
                self.rename(
                    &old,
                    &if is_timed { format!("{old}.2026-03-{count:02}") } else { format!("{old}.1") },
                );
                self.open();
            }
            Scheme::OwnNames => self.open(),
        }
    }

    /// Creates the file for the next lines.
    fn open(&mut self) {
        let name = &self.name;
        let count = self.rotations;
        self.live = match self.scheme {
            Scheme::Winston { .. } => match (10 + count / 4, count % 4) {
                (day, 0) => format!("{name}-2026-03-{day}.log"),
                (day, number) => format!("{name}-2026-03-{day}.log.{number}"),
            },
            Scheme::JavaLogging { is_second } => format!("{name}.log.0{}", if is_second { ".1" } else { "" }),
            Scheme::OwnNames => {
                let names = [
                    "N.8080",
                    "N.log.old",
                    "N.log",
                    "N.log.7",
                    "N-1.log",
                    "N.txt.2026-03-02",
                    "N.log.3",
                    "N",
                ];
                names[count % names.len()].replace('N', &format!("{name}{}", "x".repeat(count / names.len())))
            }
            _ => format!("{name}.log"),
        };
        self.append("");
        if let Scheme::Winston { create_symlink: true, .. } = self.scheme {
            // The link has its turn before or after the files.
            let link = self.folder.join(format!("current-{}.log", self.name));
            _ = fs::remove_file(&link);
            std::os::unix::fs::symlink(&self.live, link).unwrap();
        }
    }

    fn append(&self, text: &str) {
        let file = File::options().create(true).append(true).open(self.folder.join(&self.live));
        file.unwrap().write_all(text.as_bytes()).unwrap();
    }

    /// Raises the numbers of the files from `first` on.
    fn shift(&mut self, first: usize, name_of: impl Fn(usize) -> String) {
        for number in (first..self.rotations).rev() {
            if self.folder.join(name_of(number)).exists() {
                self.rename(&name_of(number), &name_of(number + 1));
            }
        }
    }

    fn rename(&mut self, from: &str, to: &str) {
        fs::rename(self.folder.join(from), self.folder.join(to)).unwrap();
        self.note_move(from, to);
    }

    fn note_move(&mut self, from: &str, to: &str) {
        self.files_of_lines.values_mut().filter(|file| *file == from).for_each(|file| to.clone_into(file));
    }

    /// Slowly writes the file `to`, which has the lines of `from`.
    fn replace(&mut self, from: &str, to: &str, bytes: &[u8]) {
        let mut file = File::create(self.folder.join(to)).unwrap();
        for half in bytes.chunks(bytes.len() / 2 + 1) {
            std::thread::sleep(TICK / 2);
            file.write_all(half).unwrap();
        }
        std::thread::sleep(TICK);
        self.note_move(from, to);
    }

    fn compress(&mut self, name: &str, extension: &str) {
        let text = fs::read(self.folder.join(name)).unwrap();
        let packed = if extension == "zip" { zip(name, &text) } else { super::schemes::gzip(&text) };
        self.replace(name, &format!("{name}.{extension}"), &packed);
        fs::remove_file(self.folder.join(name)).unwrap();
    }
}

/// A zip archive with one deflated member.
fn zip(name: &str, text: &[u8]) -> Vec<u8> {
    // Between its header and its checksum, gzip has the same stream.
    let gzip = super::schemes::gzip(text);
    let data = &gzip[10..gzip.len() - 8];
    let checksum = &gzip[gzip.len() - 8..gzip.len() - 4];
    let number = |value: usize| u32::try_from(value).unwrap().to_le_bytes();
    let method = b"\x14\0\0\0\x08\0\0\0\x21\0".as_slice();
    let name = name.as_bytes();
    let facts = [method, checksum, &number(data.len()), &number(text.len()), &number(name.len())].concat();
    let member = [b"PK\x03\x04".as_slice(), &facts, name, data].concat();
    let directory = [b"PK\x01\x02\x14\0".as_slice(), &facts, &[0; 14], name].concat();
    let end = b"PK\x05\x06\0\0\0\0\x01\0\x01\0".as_slice();
    [member.as_slice(), &directory, end, &number(directory.len()), &number(member.len()), &[0; 2]].concat()
}
