//! Clustering of lines after Drain (He et al., "Drain: An Online Log Parsing Approach with Fixed Depth Tree", 2017).
//!
//! One line represents all lines with the same [shape](shapes). Lines are compared token by token if they have the same token count and
//! first token. Similar lines share a template, in which the differing tokens are placeholders. [`phrases`] then separates distinct
//! messages that ended up in the same template.

use super::shapes::{self, Shape};
use super::tokens::{self, Token};
use super::{LINE_BYTES_MAX, filter, phrases};
use hashbrown::HashMap;
use std::borrow::Cow;
use std::cmp::Reverse;
use std::collections::BTreeMap;

/// Maximum number of templates that a line is compared with. Once a leaf has this many, a line always joins the most similar template.
const LEAF_TEMPLATES_MAX: usize = 100;
/// Minimum fraction of equal words that a line needs to join a template.
const SIMILARITY_MIN: f64 = 0.3;

/// Lines with one pattern.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Cluster<T> {
    /// Text with `<_>` for the parts that differ. As a line filter (`|>`), it matches all members.
    pub pattern: String,
    /// At least one line, in the order in which they were given.
    pub members: Vec<T>,
}

/// Tokens that some lines have in common.
struct Template<'t> {
    tokens: Vec<Token<'t>>,
    /// For each token position, whether any line has a word without digits there.
    has_word: Vec<bool>,
    /// Indexes of the shapes that belong to this template.
    members: Vec<usize>,
}

impl<'t> Template<'t> {
    /// Creates a template that contains only the shape with index `at`.
    fn new(tokens: Vec<Token<'t>>, at: usize) -> Self {
        Self {
            has_word: tokens.iter().map(|token| token.word.is_some()).collect(),
            tokens,
            members: vec![at],
        }
    }

    /// Adds the shape at position `at`, which has as many tokens.
    fn add(&mut self, tokens: Vec<Token<'t>>, at: usize) {
        for ((known, has_word), new) in self.tokens.iter_mut().zip(&mut self.has_word).zip(tokens) {
            *has_word |= new.word.is_some();
            known.merge(new);
        }
        self.members.push(at);
    }

    /// Splits this template into one template for each distinct message among its lines.
    fn by_message(self, shapes: &[Shape<'t>]) -> Vec<Self> {
        // A placeholder where some line has a real word, and not just a number, may cover different messages.
        let has_several_words = |at: &usize| self.has_word[*at] && self.tokens[*at].word.is_none();
        let positions =
            phrases::near_positions(&Vec::from_iter((0..self.tokens.len()).filter(has_several_words)));
        if positions.is_empty() {
            return vec![self];
        }
        // `columns[i][j]` is the word that member `j` has at token position `positions[i]`.
        let mut columns = vec![Vec::with_capacity(self.members.len()); positions.len()];
        for tokens in self.members.iter().map(|at| tokens::split(shapes[*at].text)) {
            columns
                .iter_mut()
                .zip(&positions)
                .for_each(|(column, position)| column.push(tokens[*position].word));
        }
        let line_counts = Vec::from_iter(self.members.iter().map(|at| shapes[*at].lines.len()));
        let parts = phrases::separate(&positions, &columns, &line_counts);
        if parts.len() == 1 {
            return vec![self];
        }
        let template = |part: Vec<usize>| {
            let mut lines = part
                .into_iter()
                .map(|line| self.members[line])
                .map(|at| (tokens::split(shapes[at].text), at));
            let mut template = lines.next().map(|(tokens, at)| Self::new(tokens, at))?;
            lines.for_each(|(tokens, at)| template.add(tokens, at));
            Some(template)
        };
        parts.into_iter().filter_map(template).collect()
    }
}

/// Groups `lines` by the pattern of their `text`, the largest cluster first. Empty lines are in no cluster.
pub fn cluster<'l, T>(
    lines: impl IntoIterator<Item = &'l T>,
    text: impl Fn(&'l T) -> &'l [u8],
) -> Vec<Cluster<&'l T>> {
    let lines: Vec<&T> = lines.into_iter().collect();
    let texts: Vec<Cow<'_, str>> = lines.iter().map(|line| excerpt(text(*line))).collect();
    let cluster = |(pattern, mut members): (String, Vec<usize>)| {
        members.sort_unstable();
        Cluster { pattern, members: members.into_iter().map(|at| lines[at]).collect() }
    };
    let mut clusters: Vec<_> = members_by_pattern(&texts).into_iter().map(cluster).collect();
    clusters.sort_by_key(|cluster| Reverse(cluster.members.len()));
    clusters
}

/// Returns the part of a line that is clustered. It ends at the first byte that is not UTF-8, or after
/// [`LINE_BYTES_MAX`]. A `0` is appended to a truncated line, which turns its last token into a placeholder.
fn excerpt(line: &[u8]) -> Cow<'_, str> {
    let start = &line[..line.len().min(LINE_BYTES_MAX)];
    let text = str::from_utf8(start)
        .unwrap_or_else(|_| start.utf8_chunks().next().map_or("", |chunk| chunk.valid()));
    if text.len() == line.len() { text.into() } else { format!("{text}0").into() }
}

/// Returns the indexes of `texts`, grouped by pattern. Shapes with the same token count and first word form a
/// leaf of Drain's tree, and only shapes of one leaf can share a template.
fn members_by_pattern(texts: &[Cow<'_, str>]) -> BTreeMap<String, Vec<usize>> {
    let shapes = shapes::group(texts.iter().map(|text| &**text));
    let mut leaves = HashMap::<(usize, Option<&str>), Vec<usize>>::new();
    for (at, shape) in shapes.iter().enumerate() {
        let tokens = tokens::split(shape.text);
        if let Some(first) = tokens.first() {
            leaves.entry((tokens.len(), first.word)).or_default().push(at);
        }
    }
    // A template takes many times the memory of its line, so only those of one leaf exist at a time.
    let templates = leaves.into_values().flat_map(|members| {
        let mut leaf = Vec::new();
        members.into_iter().for_each(|at| add(&mut leaf, tokens::split(shapes[at].text), at));
        leaf
    });
    let mut patterns = BTreeMap::<String, Vec<usize>>::new();
    for Template { tokens, members, .. } in templates.flat_map(|one| one.by_message(&shapes)) {
        let template = tokens::join(&tokens);
        let members = members.iter().map(|at| &shapes[*at]);
        let lines = members.clone().flat_map(|shape| &shape.lines);
        let mut filter = filter::matching_all(&template, members.map(|shape| shape.text).collect());
        if !filter.matches_shapes {
            filter = filter::matching_all(&template, lines.clone().map(|at| &*texts[*at]).collect());
        }
        patterns.entry(filter.pattern).or_default().extend(lines);
    }
    patterns
}

/// Adds the shape at position `at` to the most similar template of its leaf, or to a new one.
fn add<'t>(leaf: &mut Vec<Template<'t>>, tokens: Vec<Token<'t>>, at: usize) {
    let is_full = leaf.len() >= LEAF_TEMPLATES_MAX;
    let scored = leaf.iter_mut().map(|template| (similarity(&template.tokens, &tokens), template));
    match scored.max_by(|a, b| a.0.total_cmp(&b.0)) {
        Some((similarity, template)) if similarity >= SIMILARITY_MIN || is_full => template.add(tokens, at),
        _ => leaf.push(Template::new(tokens, at)),
    }
}

/// Returns the fraction of tokens that are equal words. Matching placeholders do not count, so that the fixed
/// words decide. Identical token lists have the similarity 1.
fn similarity(template: &[Token<'_>], line: &[Token<'_>]) -> f64 {
    if template == line {
        return 1.0;
    }
    let equal = template.iter().zip(line).filter(|(known, new)| known.word.is_some() && known == new);
    equal.count() as f64 / line.len() as f64
}
