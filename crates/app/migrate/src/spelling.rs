//! Comparison of keys by their spelling. Case, hyphens and underscores make no difference.

/// A dotted path, normalised for comparison.
#[derive(Clone, Debug)]
pub struct Spelling {
    /// The letters and digits of each name in the path, in lower case.
    names: Vec<String>,
    /// All names concatenated without separators.
    letters: String,
    /// The offsets in `letters` at which the last name, the last two names and the last three names begin.
    ends: [usize; 3],
}

impl Spelling {
    pub fn of(path: &str) -> Self {
        let letters = |name: &str| name.to_lowercase().chars().filter(|c| c.is_alphanumeric()).collect();
        let names: Vec<String> = path.split('.').map(letters).collect();
        let start = |count: usize| names[..names.len().saturating_sub(count)].iter().map(String::len).sum();
        Self { letters: names.concat(), ends: [1, 2, 3].map(start), names }
    }

    /// The letters of the last `count` names, from one to three.
    pub fn end(&self, count: usize) -> &str {
        &self.letters[self.ends[count - 1]..]
    }

    /// Whether this path equals `other` except for a few typos. Each name has its own allowance of at least
    /// one error. With one allowance for a long path, `cos` would match `aws`.
    ///
    /// Paths with different numbers of names are compared as one word.
    pub fn is_near(&self, other: &Self) -> bool {
        if self.names.len() != other.names.len() {
            return is_near(&self.letters, &other.letters);
        }
        let mut names = self.names.iter().zip(&other.names);
        is_within(&self.letters, &other.letters, 1) && other.letters.len() > SHORT_NAME
            || names.all(|(name, other)| is_within(name, other, allowance(other).max(1)))
    }

    /// Returns a sort key for `other` as a correction of this key; lower is better. Near keys come first,
    /// then those that share the most leading names, and then those with the fewest differences in the whole
    /// path and in the last name.
    pub fn rank(&self, other: &Self) -> (bool, usize, usize, usize) {
        let shared = self.names.iter().zip(&other.names).take_while(|(name, other)| name == other).count();
        (
            !self.is_near(other),
            usize::MAX - shared,
            errors(&self.letters, &other.letters),
            errors(self.end(1), other.end(1)),
        )
    }
}

/// Maximum number of errors in one name.
const ERRORS_MAX: usize = 2;

/// Longest name that gets no allowance for errors, because any difference may make it another word.
/// `Spelling::is_near` still allows one error in each name of a path.
const SHORT_NAME: usize = 4;

/// Longest name that may have only one error.
const MEDIUM_NAME: usize = 9;

/// Number of errors with which `name` is still recognised.
fn allowance(name: &str) -> usize {
    usize::from(name.len() > SHORT_NAME) + usize::from(name.len() > MEDIUM_NAME)
}

/// Whether `written` spells `name` with only a few errors.
pub fn is_near(written: &str, name: &str) -> bool {
    is_within(written, name, allowance(name))
}

/// Whether `written` differs from `name` by at most `errors` edits, or is its singular, as `policy` is of
/// `policies`.
fn is_within(written: &str, name: &str, errors: usize) -> bool {
    let is_singular = || written.strip_suffix('y').is_some_and(|stem| name.strip_suffix("ies") == Some(stem));
    written.len().abs_diff(name.len()) <= ERRORS_MAX
        && (differs_by(written.as_bytes(), name.as_bytes(), errors) || is_singular())
}

/// Returns the entry of `paths` of which `path` is a misspelling.
pub fn nearest<'a>(path: &str, paths: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    let written = Spelling::of(path);
    let others = paths.into_iter().filter(|other| *other != path).map(|other| (other, Spelling::of(other)));
    let near = others.filter(|(_, spelling)| written.is_near(spelling));
    near.min_by_key(|(_, spelling)| written.rank(spelling)).map(|(other, _)| other)
}

/// Whether at most `errors` letters are missing, added, replaced or swapped with their neighbour.
fn differs_by(mut a: &[u8], mut b: &[u8], errors: usize) -> bool {
    if a.len().abs_diff(b.len()) > errors {
        return false;
    }
    while let ([first, rest @ ..], [other, others @ ..]) = (a, b) {
        if first != other {
            let is_swapped = || rest.first() == Some(other) && others.first() == Some(first);
            return errors > 0
                && (differs_by(rest, others, errors - 1)
                    || differs_by(rest, b, errors - 1)
                    || differs_by(a, others, errors - 1)
                    || is_swapped() && differs_by(&rest[1..], &others[1..], errors - 1));
        }
        (a, b) = (rest, others);
    }
    true
}

/// Returns the edit distance between `a` and `b`, or `usize::MAX` if it exceeds [`ERRORS_MAX`].
fn errors(a: &str, b: &str) -> usize {
    (0..=ERRORS_MAX).find(|errors| differs_by(a.as_bytes(), b.as_bytes(), *errors)).unwrap_or(usize::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_kind_of_error_counts_once() {
        for (a, b, expected) in [
            ("token", "token", 0),
            ("toekn", "token", 1),
            ("tokn", "token", 1),
            ("", "ab", 2),
            ("kitten", "sitting", usize::MAX),
        ] {
            assert_eq!((errors(a, b), errors(b, a)), (expected, expected), "{a} {b}");
        }
    }

    #[test]
    fn the_nearest_path_is_found() {
        let paths = ["server.http_listen_port", "storage_config.aws.region", "auth_enabled"];
        for (path, expected) in [
            ("server.httpListenProt", Some(paths[0])),
            ("auth.enable", Some(paths[2])),
            ("storage_config.cos.region", None),
            ("server.grpc_listen_port", None),
            ("größe..", None),
        ] {
            assert_eq!(nearest(path, paths), expected, "{path}");
        }
    }
}
