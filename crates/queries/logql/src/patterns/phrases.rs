//! Splits a cluster that contains several different messages.
//!
//! The keys, punctuation and prefix of a log format make all its lines similar, whatever their messages are. Words of a message come in
//! fixed combinations, such as `order … shipped`, while a value, such as a user's name, occurs with any neighbour. A *phrase* is a pair of
//! nearby words of which each hardly occurs without the other.

use hashbrown::HashMap;

/// Largest distance between the words of a phrase, in tokens. The values of two `key=value` pairs are further apart.
const DISTANCE_MAX: usize = 2;
/// Minimum number of lines of a phrase.
const LINES_MIN: usize = 3;
/// Share of the lines with either word that must have the other, in percent.
const TOGETHER_PERCENT_MIN: usize = 90;
/// Maximum number of phrases at one pair of positions. More than that indicates two-word values, such as full names.
const PHRASES_MAX: usize = 32;
/// Maximum number of positions that are examined, which bounds the memory for their words.
const POSITIONS_MAX: usize = 32;

/// The word of each shape of lines at one position; `None` for a word with a digit.
type Column<'t> = Vec<Option<&'t str>>;

/// Keeps the `positions` that are near enough to another one to have a phrase.
pub fn near_positions(positions: &[usize]) -> Vec<usize> {
    let is_near =
        |at: &usize| positions.iter().any(|other| (1..=DISTANCE_MAX).contains(&other.abs_diff(*at)));
    positions.iter().copied().filter(is_near).take(POSITIONS_MAX).collect()
}

/// Divides shapes of lines by their phrases, until no part has any. `columns` has the words at each of the sorted `positions`, and
/// `line_counts` the number of lines of each shape. A part consists of indices into these.
pub fn separate(positions: &[usize], columns: &[Column<'_>], line_counts: &[usize]) -> Vec<Vec<usize>> {
    let mut pairs = Vec::new();
    for (first, position) in positions.iter().enumerate() {
        let seconds =
            (first + 1..positions.len()).filter(|second| positions[*second] - position <= DISTANCE_MAX);
        pairs.extend(seconds.map(|second| (&columns[first], &columns[second])));
    }
    // Each pair is tried once, so the time is linear in the shapes.
    pairs.into_iter().fold(vec![(0..line_counts.len()).collect()], |parts, (first, second)| {
        parts.into_iter().flat_map(|shapes| by_phrase([first, second], line_counts, shapes)).collect()
    })
}

/// Groups `shapes` by the phrase that they have in the two columns. Shapes without a phrase form the last group. No group is empty.
fn by_phrase(
    [first, second]: [&Column<'_>; 2],
    line_counts: &[usize],
    shapes: Vec<usize>,
) -> Vec<Vec<usize>> {
    let mut firsts = HashMap::<_, usize>::new();
    let mut seconds = HashMap::<_, usize>::new();
    let mut by_words = HashMap::<_, Vec<usize>>::new();
    for shape in shapes.iter().copied() {
        *firsts.entry(first[shape]).or_default() += line_counts[shape];
        *seconds.entry(second[shape]).or_default() += line_counts[shape];
        by_words.entry((first[shape], second[shape])).or_default().push(shape);
    }
    let (phrases, others): (Vec<_>, Vec<_>) = by_words.into_iter().partition(|((a, b), own)| {
        let lines: usize = own.iter().map(|shape| line_counts[*shape]).sum();
        let are_together = 100 * lines >= TOGETHER_PERCENT_MIN * firsts[a].max(seconds[b]);
        a.is_some() && b.is_some() && lines >= LINES_MIN && are_together
    });
    if !(1..=PHRASES_MAX).contains(&phrases.len()) {
        return vec![shapes];
    }
    let rest = others.into_iter().flat_map(|(_, own)| own).collect();
    phrases.into_iter().map(|(_, own)| own).chain([rest]).filter(|part| !part.is_empty()).collect()
}
