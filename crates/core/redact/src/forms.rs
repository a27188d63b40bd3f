//! Test data for every user of this crate: texts with secrets in their various forms, and ordinary lines that must not be redacted.

use base::secret::{RANDOM_BYTES, SecretKind};

/// A text with secrets.
pub struct Form {
    pub text: String,
    /// The text with `*` in place of each secret.
    pub expected: String,
}

/// Texts as programs print them. In the source file, `«…»` marks a secret, and `‹…›` marks a secret whose
/// replacement must be quoted.
pub fn secrets() -> Vec<Form> {
    let form = |line: String| {
        let parts = || line.split(['«', '»', '‹', '›']);
        let expected =
            parts().enumerate().map(|(at, part)| if at % 2 == 1 { "*" } else { part }).collect::<String>();
        let expected = if line.contains('‹') { expected.replace('*', "\"*\"") } else { expected };
        Form { text: parts().collect(), expected }
    };
    // These secrets follow no field name or option, so only the rule for their prefix can find them.
    let issued = SecretKind::ALL
        .iter()
        .map(|kind| format!("+ ./report.sh «{}» weekly", kind.secret(&[0x5a; RANDOM_BYTES])));
    lines(include_str!("forms/secrets.txt")).chain(issued).map(form).collect()
}

/// Lines that look similar, and must stay as they are.
pub fn ordinary() -> Vec<String> {
    lines(include_str!("forms/ordinary.txt")).collect()
}

/// Tokens are assembled here instead of being stored in the files, so that secret scanners do not report the repository.
fn lines(table: &'static str) -> impl Iterator<Item = String> {
    table.lines().filter(|line| !line.is_empty() && !line.starts_with("# ")).map(|line| {
        line.replace('␛', "\x1b")
            .replace('␤', "\n")
            .replace("WORD", "summer26")
            .replace("PASSW_", "PASSWORD")
            .replace("GITHUB", &format!("ghp_{}", "a1B2c3D4e5F6".repeat(3)))
            .replace("AMAZON", &["AKIA", "Z7Q3MXW2K4PLRT6B"].concat())
            .replace("TREFOIL", &format!("trefoil_{}", "0123456789abcdef".repeat(4)))
            .replace("RANDOM", &["q7Zp1Lm2X", "w9Rt4Vb8Nc1Ks"].concat())
    })
}
