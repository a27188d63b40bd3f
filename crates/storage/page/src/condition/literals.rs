//! Extracts the texts that every match of a regular expression must contain: exact literals for searching plain text, and lower-case texts
//! for columns and filters.

use model::go_regex::GoRegex;
use regex_syntax::hir::literal::{Extractor, Seq};
use regex_syntax::hir::{Class, Hir, HirKind, Look};
use std::sync::Arc;

/// Shortest useful literal. Most lines contain shorter ones, and then it is cheaper to test each line.
const LITERAL_BYTES_MIN: usize = 2;
/// Maximum number of literals of an expression, over all alternatives.
const LITERALS_MAX: usize = 64;
/// Maximum number of lower-case texts to search for in columns.
const LOWERCASE_TEXTS_MAX: usize = 8;
/// Shortest useful text in lower case.
const LOWERCASE_BYTES_MIN: usize = 3;
/// At most this many alternatives in an expression are examined for lower-case texts.
const ALTERNATIVES_MAX: usize = 32;
/// Maximum number of positions in a concatenation at which the search for a literal starts.
const STARTS_MAX: usize = 64;

/// Literals that an expression requires: every match contains at least one of them. For `timeout|refused`,
/// these are `timeout` and `refused`.
#[derive(Clone, Debug)]
pub struct Literals {
    all: Vec<Vec<u8>>,
    finder: Finder,
}

#[derive(Clone, Debug)]
enum Finder {
    One(Arc<memchr::memmem::Finder<'static>>),
    /// Alternation of the literals, which the `regex` crate searches with SIMD.
    Any(regex::bytes::Regex),
}

impl Literals {
    /// Literals of `regex`; `None` if it has none that are long and few enough.
    pub fn new(regex: &GoRegex) -> Option<Self> {
        let literals = required(&parse(regex)?)?;
        let finder = match literals.as_slice() {
            [one] => Finder::One(Arc::new(memchr::memmem::Finder::new(one).into_owned())),
            many => {
                let escaped: Vec<String> = many.iter().map(|literal| escape(literal)).collect();
                Finder::Any(regex::bytes::Regex::new(&format!("(?-u){}", escaped.join("|"))).ok()?)
            }
        };
        Some(Self { all: literals, finder })
    }

    pub fn all(&self) -> &[Vec<u8>] {
        &self.all
    }

    /// Start of the first literal in `text`.
    pub fn find(&self, text: &[u8]) -> Option<usize> {
        match &self.finder {
            Finder::One(finder) => finder.find(text),
            Finder::Any(regex) => regex.find(text).map(|found| found.start()),
        }
    }
}

/// Parses the compiled expression, which is already translated from Go syntax. Returns `None` if a text can match without containing the
/// expression's literals.
fn parse(regex: &GoRegex) -> Option<Hir> {
    if !regex.requires_literals() {
        return None;
    }
    let mut parser = regex_syntax::ParserBuilder::new().utf8(false).build();
    parser.parse(regex.compiled().as_str()).ok()
}

fn escape(literal: &[u8]) -> String {
    literal.iter().map(|byte| format!("\\x{byte:02X}")).collect()
}

/// Returns the best set of literals such that every match contains at least one of them.
///
/// The candidates are the prefixes of the expression, and the literals of its required parts. In a
/// concatenation, the prefixes of each suffix are candidates too, so that `\d+ms` gives `ms`. `better`
/// chooses among them.
fn required(hir: &Hir) -> Option<Vec<Vec<u8>>> {
    let own = prefixes(hir);
    let inner = match hir.kind() {
        HirKind::Capture(capture) => required(&capture.sub),
        HirKind::Repetition(repetition) if repetition.min > 0 => required(&repetition.sub),
        HirKind::Concat(subs) => {
            let starts = 1..subs.len().min(STARTS_MAX);
            let suffixes = starts.filter_map(|at| prefixes(&Hir::concat(subs[at..].to_vec())));
            suffixes.chain(subs.iter().filter_map(required)).reduce(better)
        }
        HirKind::Alternation(subs) => {
            let all: Option<Vec<_>> = subs.iter().map(required).collect();
            all.map(|sets| sets.concat()).filter(|union| union.len() <= LITERALS_MAX)
        }
        _ => None,
    };
    match (own, inner) {
        (Some(own), Some(inner)) => Some(better(own, inner)),
        (own, inner) => own.or(inner),
    }
}

/// Returns literals such that every match starts with one of them; `None` if they are too many or too short to be useful.
fn prefixes(hir: &Hir) -> Option<Vec<Vec<u8>>> {
    let mut seq: Seq = Extractor::new().extract(hir);
    seq.optimize_for_prefix_by_preference();
    let literals = seq.literals()?;
    let is_useful = !literals.is_empty()
        && literals.len() <= LITERALS_MAX
        && literals.iter().all(|literal| literal.len() >= LITERAL_BYTES_MIN);
    is_useful.then(|| literals.iter().map(|literal| literal.as_bytes().to_vec()).collect())
}

/// Returns the set whose shortest literal is longer, or on a tie the set with fewer literals.
fn better(a: Vec<Vec<u8>>, b: Vec<Vec<u8>>) -> Vec<Vec<u8>> {
    let rank = |set: &[Vec<u8>]| {
        let shortest = set.iter().map(Vec::len).min().unwrap_or(0);
        // Beyond eight bytes, fewer literals are better than longer ones.
        (shortest.min(8), usize::MAX - set.len())
    };
    if rank(&b) > rank(&a) { b } else { a }
}

/// Whether matches do not depend on the text around them.
pub fn is_unanchored(regex: &GoRegex) -> bool {
    parse(regex).is_some_and(|hir| hir.properties().look_set().is_empty())
}

/// The ASCII letters with which each match begins. `None` if there are none, or if matches depend on the text around them.
pub fn first_word(regex: &GoRegex) -> Option<Vec<u8>> {
    let hir = parse(regex).filter(|hir| hir.properties().look_set().is_empty())?;
    let prefixes = Extractor::new().extract(&hir);
    let letters = prefixes.longest_common_prefix()?.iter().copied().take_while(u8::is_ascii_alphabetic);
    Some(Vec::from_iter(letters)).filter(|word| !word.is_empty())
}

/// Returns the longest piece of each alternative, in lower case. Every match contains at least one of them, ignoring case. Returns `None`
/// if they are too short or too many.
pub fn lowercase_texts(regex: &GoRegex) -> Option<Vec<Vec<u8>>> {
    let longest = |pieces: Vec<Vec<u8>>| pieces.into_iter().max_by_key(Vec::len);
    let texts = lowercase_pieces(regex).into_iter().map(longest);
    let mut texts = texts.collect::<Option<Vec<Vec<u8>>>>()?;
    texts.sort_unstable();
    texts.dedup();
    let is_useful =
        texts.len() <= LOWERCASE_TEXTS_MAX && texts.iter().all(|text| text.len() >= LOWERCASE_BYTES_MIN);
    is_useful.then_some(texts)
}

/// Returns, for each alternative of the expression, lower-case pieces of text that all occur in every match
/// of that alternative, ignoring case. For example, `Foo.*bar|baz` gives `[["foo", "bar"], ["baz"]]`. An
/// empty list of pieces means that nothing is known.
pub fn lowercase_pieces(regex: &GoRegex) -> Vec<Vec<Vec<u8>>> {
    pieces_of_alternatives(regex, None)
}

/// Like [`lowercase_pieces`], but inserts the byte `boundary` wherever a word must begin or end, as at `\b`.
pub fn pieces_of_alternatives(regex: &GoRegex, boundary: Option<u8>) -> Vec<Vec<Vec<u8>>> {
    let Some(hir) = parse(regex) else { return vec![Vec::new()] };
    let alternatives = alternatives(without_groups(&hir));
    if alternatives.len() > ALTERNATIVES_MAX {
        return vec![Vec::new()];
    }
    alternatives.iter().map(|hir| pieces(hir, boundary)).collect()
}

/// The expression without the capture groups around it.
fn without_groups(mut hir: &Hir) -> &Hir {
    while let HirKind::Capture(capture) = hir.kind() {
        hir = &capture.sub;
    }
    hir
}

/// Splits an expression into its alternatives, such as `foo|bar` into `foo` and `bar`. Whatever matches the
/// expression matches at least one alternative.
fn alternatives(hir: &Hir) -> Vec<Hir> {
    match hir.kind() {
        HirKind::Alternation(branches) => {
            branches.iter().flat_map(|branch| split_alternation(without_groups(branch))).collect()
        }
        _ => split_alternation(hir),
    }
}

/// Branches of the first alternation in a concatenation, each with the expressions around it.
fn split_alternation(hir: &Hir) -> Vec<Hir> {
    let HirKind::Concat(subs) = hir.kind() else { return vec![hir.clone()] };
    let branches = subs.iter().enumerate().find_map(|(at, sub)| match without_groups(sub).kind() {
        HirKind::Alternation(branches) => Some((at, branches)),
        _ => None,
    });
    let Some((at, branches)) = branches.filter(|(_, all)| all.len() <= ALTERNATIVES_MAX) else {
        return vec![hir.clone()];
    };
    let with_context =
        |branch: &Hir| Hir::concat([&subs[..at], std::slice::from_ref(branch), &subs[at + 1..]].concat());
    branches.iter().map(with_context).collect()
}

fn pieces(hir: &Hir, boundary: Option<u8>) -> Vec<Vec<u8>> {
    let mut collector = PieceCollector { boundary, ..PieceCollector::default() };
    collector.visit(hir);
    collector.finish_piece();
    collector.pieces
}

/// Collects sequences of bytes that each match contains, in lower case.
#[derive(Default)]
struct PieceCollector {
    boundary: Option<u8>,
    current: Vec<u8>,
    pieces: Vec<Vec<u8>>,
}

impl PieceCollector {
    fn finish_piece(&mut self) {
        if !self.current.is_empty() {
            self.pieces.push(std::mem::take(&mut self.current));
        }
    }

    /// The parser's nesting limit bounds the recursion.
    fn visit(&mut self, hir: &Hir) {
        match hir.kind() {
            HirKind::Literal(literal) => self.current.extend(literal.0.iter().map(u8::to_ascii_lowercase)),
            HirKind::Class(class) => match lowercase_byte(class) {
                Some(byte) => self.current.push(byte),
                None => self.finish_piece(),
            },
            HirKind::Look(Look::WordAscii | Look::WordUnicode | Look::Start | Look::End) => {
                self.current.extend(self.boundary);
            }
            // These match no bytes, so the text around them is contiguous.
            HirKind::Empty | HirKind::Look(_) => {}
            HirKind::Capture(capture) => self.visit(&capture.sub),
            HirKind::Concat(subs) => subs.iter().for_each(|sub| self.visit(sub)),
            HirKind::Repetition(repetition) => {
                self.finish_piece();
                if repetition.min > 0 {
                    self.visit(&repetition.sub);
                    self.finish_piece();
                }
            }
            HirKind::Alternation(_) => self.finish_piece(),
        }
    }
}

/// If all members of `class` are the same byte in lower case, returns that byte, such as `a` for the `[Aa]` that `(?i)a` produces.
/// `[Kk\u{212A}]` gives `None`: the Kelvin sign is not ASCII, so a match need not contain a `k`.
fn lowercase_byte(class: &Class) -> Option<u8> {
    let bytes = match class {
        Class::Bytes(bytes) => bytes.clone(),
        Class::Unicode(unicode) if unicode.is_ascii() => unicode.to_byte_class()?,
        Class::Unicode(_) => return None,
    };
    let mut members = bytes.iter().flat_map(|range| range.start()..=range.end());
    let first = members.next()?.to_ascii_lowercase();
    members.all(|member| member.to_ascii_lowercase() == first).then_some(first)
}
