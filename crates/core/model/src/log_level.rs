//! The levels of log lines, and the words and numbers by which loggers state them.

use crate::colours;

/// A level of a log line, from the lowest to the highest.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum LogLevel {
    /// Finer than debug.
    Trace,
    /// For developers.
    Debug,
    /// Normal operation, including syslog's `notice`.
    Info,
    /// A warning.
    Warn,
    /// An operation has failed.
    Error,
    /// Worse than an error, including syslog's `alert`.
    Critical,
    /// The program or the system cannot continue.
    Fatal,
}

/// How likely a level word is to mean something other than a level when it occurs in a log line.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Ambiguity {
    /// Many loggers use the word as a level, such as `error`.
    Low,
    /// Few loggers use the word as a level, such as `alert`.
    Medium,
    /// The word, such as `note`, counts as a level only in a level field, or where a known format has its level.
    High,
}

const WORDS: &[(&str, LogLevel, Ambiguity)] = &[
    ("info", LogLevel::Info, Ambiguity::Low),
    ("error", LogLevel::Error, Ambiguity::Low),
    ("warn", LogLevel::Warn, Ambiguity::Low),
    ("debug", LogLevel::Debug, Ambiguity::Low),
    ("warning", LogLevel::Warn, Ambiguity::Low),
    ("trace", LogLevel::Trace, Ambiguity::Low),
    ("fatal", LogLevel::Fatal, Ambiguity::Low),
    ("critical", LogLevel::Critical, Ambiguity::Low),
    ("err", LogLevel::Error, Ambiguity::Low),
    ("inf", LogLevel::Info, Ambiguity::Low),
    ("wrn", LogLevel::Warn, Ambiguity::Low),
    ("dbg", LogLevel::Debug, Ambiguity::Low),
    ("trc", LogLevel::Trace, Ambiguity::Low),
    ("notice", LogLevel::Info, Ambiguity::Low),
    ("severe", LogLevel::Error, Ambiguity::Low),
    ("crit", LogLevel::Critical, Ambiguity::Low),
    ("panic", LogLevel::Fatal, Ambiguity::Low),
    ("information", LogLevel::Info, Ambiguity::Medium),
    ("informational", LogLevel::Info, Ambiguity::Medium),
    ("verbose", LogLevel::Trace, Ambiguity::Medium),
    ("alert", LogLevel::Critical, Ambiguity::Medium),
    ("emerg", LogLevel::Fatal, Ambiguity::Medium),
    ("emergency", LogLevel::Fatal, Ambiguity::Medium),
    ("dpanic", LogLevel::Critical, Ambiguity::High),
    // java.util.logging.
    ("fine", LogLevel::Debug, Ambiguity::Medium),
    ("finer", LogLevel::Trace, Ambiguity::Medium),
    ("finest", LogLevel::Trace, Ambiguity::Medium),
    // Serilog and zerolog.
    ("vrb", LogLevel::Trace, Ambiguity::Low),
    ("ftl", LogLevel::Fatal, Ambiguity::Low),
    ("pnc", LogLevel::Fatal, Ambiguity::Medium),
    // The console of .NET.
    ("trce", LogLevel::Trace, Ambiguity::Low),
    ("dbug", LogLevel::Debug, Ambiguity::Low),
    ("fail", LogLevel::Error, Ambiguity::Medium),
    // The console of logrus.
    ("trac", LogLevel::Trace, Ambiguity::Medium),
    ("debu", LogLevel::Debug, Ambiguity::Medium),
    ("erro", LogLevel::Error, Ambiguity::Medium),
    ("fata", LogLevel::Fatal, Ambiguity::Medium),
    ("pani", LogLevel::Fatal, Ambiguity::Medium),
    // PostgreSQL and NestJS, MySQL, loguru, and PHP.
    ("log", LogLevel::Info, Ambiguity::Medium),
    ("note", LogLevel::Info, Ambiguity::High),
    ("system", LogLevel::Info, Ambiguity::High),
    ("success", LogLevel::Info, Ambiguity::High),
    ("deprecated", LogLevel::Warn, Ambiguity::High),
];

/// For each first letter and length, the [`WORDS`] that have them, with a bit for each. Most other words are ruled out at once.
static SIMILAR_WORDS: [[u64; 16]; 32] = {
    let mut words = [[0; _]; _];
    let mut at = 0;
    while at < WORDS.len() {
        let word = WORDS[at].0.as_bytes();
        words[(word[0] % 32) as usize][word.len()] |= 1 << at;
        at += 1;
    }
    words
};

/// The level that a field states.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StatedLevel {
    /// The level.
    pub level: LogLevel,
    /// Whether the level was given as a number. Loggers disagree about numbers (40 is a warning in pino and
    /// an error in Python), so a word in any other field takes precedence.
    pub is_number: bool,
}

impl LogLevel {
    /// The value of `detected_level`.
    pub fn name(self) -> &'static str {
        match self {
            Self::Trace => "trace",
            Self::Debug => "debug",
            Self::Info => "info",
            Self::Warn => "warn",
            Self::Error => "error",
            Self::Critical => "critical",
            Self::Fatal => "fatal",
        }
    }

    /// Returns the level that `word` names, ignoring case. Returns `None` if the word is unknown or more
    /// ambiguous than `ambiguity_max`.
    #[inline]
    pub fn of_word(word: &[u8], ambiguity_max: Ambiguity) -> Option<Self> {
        let first = word.first()?;
        let mut similar = *SIMILAR_WORDS[usize::from(first % 32)].get(word.len())?;
        while similar != 0 {
            let (name, level, ambiguity) = WORDS[similar.trailing_zeros() as usize];
            // The names have only small letters, so this bit is all that the case changes.
            if word.iter().zip(name.bytes()).all(|(byte, letter)| byte | 0x20 == letter) {
                return (ambiguity <= ambiguity_max).then_some(level);
            }
            similar &= similar - 1;
        }
        None
    }

    /// The level that klog, Android or MongoDB abbreviate to `letter`.
    pub fn of_letter(letter: u8) -> Option<Self> {
        Some(match letter {
            b'V' => Self::Trace,
            b'D' => Self::Debug,
            b'I' => Self::Info,
            b'W' => Self::Warn,
            b'E' => Self::Error,
            b'F' => Self::Fatal,
            _ => return None,
        })
    }

    /// The level of a request with the HTTP `status`. Envoy logs 0 if the client has disconnected.
    pub fn of_status(status: u16) -> Self {
        match status {
            500.. => Self::Error,
            0 | 400.. => Self::Warn,
            _ => Self::Info,
        }
    }

    /// Parses the word in a level field. The word may have ANSI colours, or a digit as in OpenTelemetry's
    /// `ERROR2`.
    pub fn of_value(value: &[u8]) -> Option<Self> {
        Self::of_word(value, Ambiguity::High)
            .or_else(|| Self::of_word(without_number(&colours::remove(value)), Ambiguity::High))
    }

    /// The level that the field `name` states with `value`, as a word or as a number.
    pub fn of_field(name: &[u8], value: &[u8]) -> Option<StatedLevel> {
        let is_number = is_number(value);
        let level = if is_number { Self::of_number(name, value) } else { Self::of_value(value) }?;
        Some(StatedLevel { level, is_number })
    }

    /// Reads the numbers of pino, Bunyan and Monolog in `level`, of Python in `levelno`, and of journald in `PRIORITY`.
    fn of_number(name: &[u8], digits: &[u8]) -> Option<Self> {
        Some(match (name, std::str::from_utf8(digits).ok()?.parse::<u16>().ok()?) {
            (b"level", 10) => Self::Trace,
            (b"level", 20 | 100) | (b"levelno", 10) | (b"PRIORITY", 7) => Self::Debug,
            (b"level", 30 | 200 | 250) | (b"levelno", 20) | (b"PRIORITY", 5 | 6) => Self::Info,
            (b"level", 40 | 300) | (b"levelno", 30) | (b"PRIORITY", 4) => Self::Warn,
            (b"level", 50 | 400) | (b"levelno", 40) | (b"PRIORITY", 3) => Self::Error,
            (b"level", 500 | 550) | (b"levelno", 50) | (b"PRIORITY", 1 | 2) => Self::Critical,
            (b"level", 60 | 600) | (b"PRIORITY", 0) => Self::Fatal,
            _ => return None,
        })
    }
}

/// Whether `value` has only digits, and at least one.
pub fn is_number(value: &[u8]) -> bool {
    !value.is_empty() && value.iter().all(u8::is_ascii_digit)
}

/// Removes the digit of OpenTelemetry's `DEBUG2`, `ERROR4` and the like.
pub fn without_number(level: &[u8]) -> &[u8] {
    if let [word @ .., b'2'..=b'4'] = level { word } else { level }
}
