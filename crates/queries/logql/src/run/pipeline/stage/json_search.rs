//! Search for values at given paths in JSON. It is as lenient as the Go package `jsonparser`: the text is
//! read token by token, and errors where no path leads are ignored.

use super::json_scan::{
    JsonError, Kind, Stop, Value, block_end, for_each_field, next_token, string_end, unescape, value,
};
use super::path_expression::Segment;
use std::borrow::Cow;

/// Calls `on_result` with the position of each path that leads to a value, and the value or its error. An
/// error of the text itself comes with `None` and ends the search. If a path occurs twice in the text, the
/// first value counts.
pub fn search<'t>(
    text: &'t str,
    paths: &[&[Segment]],
    on_result: impl FnMut(Option<usize>, Result<Value<'t>, JsonError>),
) {
    let is_found = vec![false; paths.len()];
    let mut search = Search { text, paths, on_result, is_found, keys: Vec::new(), level: 0, position: 0 };
    // `None` only says that the search ended before the end of the text.
    let _ = search.run();
}

struct Search<'t, 'p, F> {
    text: &'t str,
    paths: &'p [&'p [Segment]],
    on_result: F,
    /// Whether each path was found.
    is_found: Vec<bool>,
    /// Keys of the objects around the current position, from the outermost.
    keys: Vec<Cow<'t, str>>,
    /// Number of objects and arrays around the current position. Invalid JSON can make it negative.
    level: i64,
    position: usize,
}

/// The methods return `None` to end the search.
impl<'t, F: FnMut(Option<usize>, Result<Value<'t>, JsonError>)> Search<'t, '_, F> {
    fn run(&mut self) -> Option<()> {
        while let Some(c) = self.text.as_bytes().get(self.position) {
            match c {
                b'"' => self.read_string()?,
                b'[' => self.read_array()?,
                b'{' => {
                    self.level += 1;
                    self.position += 1;
                }
                b'}' | b']' => {
                    self.level -= 1;
                    self.position += 1;
                }
                _ => self.position += 1,
            }
        }
        Some(())
    }

    /// Marks a path as found. The search ends after the last one.
    fn mark_found(&mut self, path: usize) -> Option<()> {
        self.is_found[path] = true;
        (!self.is_found.iter().all(|is_found| *is_found)).then_some(())
    }

    /// Reads a string. If a colon follows, it is a key, and a path may end here.
    fn read_string(&mut self) -> Option<()> {
        let start = self.position + 1;
        let (end, has_escapes) = string_end(self.text, start)?;
        self.position = next_token(self.text, end)?;
        if self.text.as_bytes()[self.position] != b':' {
            return Some(());
        }
        self.position += 1;
        let key = self.text.get(start..end - 1)?;
        let key = if has_escapes { unescape(key)? } else { Cow::Borrowed(key) };
        let deepest = self.paths.iter().map(|path| path.len()).max().unwrap_or(0);
        let Ok(level) = usize::try_from(self.level) else { return self.report_malformed() };
        if level > deepest {
            return Some(());
        }
        if level == 0 {
            return self.report_malformed();
        }
        self.keys.resize(level, Cow::Borrowed(""));
        self.keys[level - 1] = key;
        for at in 0..self.paths.len() {
            if self.paths[at].len() == level && !self.is_found[at] && self.leads_here(at, level) {
                (self.on_result)(Some(at), value(self.text, self.position));
                self.mark_found(at)?;
            }
        }
        Some(())
    }

    fn report_malformed(&mut self) -> Option<()> {
        (self.on_result)(None, Err(JsonError::Malformed));
        None
    }

    /// Skips an array, after searching it for the paths that name an element of it.
    fn read_array(&mut self) -> Option<()> {
        let Ok(level) = usize::try_from(self.level) else { return self.report_malformed() };
        let end = block_end(self.text, self.position, b'[', b']');
        let mut was_searched = false;
        for at in 0..self.paths.len() {
            let path = self.paths[at];
            let Some(Segment::Index(index)) = path.get(level) else { continue };
            if self.is_found[at] || !self.leads_here(at, level) {
                continue;
            }
            was_searched = true;
            if let Some(element) = element(self.text.get(self.position..)?, *index) {
                if let Some(result) = find(element, path.get(level + 1..)?) {
                    (self.on_result)(Some(at), result);
                }
                self.mark_found(at)?;
            }
        }
        if end.is_none() && was_searched {
            // The array has no end, so nothing can follow it.
            self.position = self.text.len();
            return Some(());
        }
        self.position = end?;
        Some(())
    }

    /// Whether the first `level` segments of a path are the current keys.
    fn leads_here(&self, path: usize, level: usize) -> bool {
        let mut segments = self.paths[path].iter().take(level).zip(&self.keys);
        self.keys.len() >= level.min(self.paths[path].len())
            && segments.all(|(segment, key)| matches!(segment, Segment::Field(name) if **name == **key))
    }
}

/// Appends the values at `path` inside `outer` as JSON, separated by commas. A segment `[*]` stands for each
/// element.
pub fn collect(outer: Value<'_>, path: &[Segment], out: &mut String) {
    let Some(every) = path.iter().position(|segment| *segment == Segment::Every) else {
        let Some(Ok(value)) = find(outer, path) else { return };
        if !out.is_empty() {
            out.push(',');
        }
        match value.kind {
            Kind::String => out.extend(["\"", value.text, "\""]),
            _ => out.push_str(value.text),
        }
        return;
    };
    let Some(Ok(array)) = find(outer, &path[..every]) else { return };
    if array.kind != Kind::Array {
        return;
    }
    let mut at = 1;
    let mut has_next = true;
    while has_next && let Ok(element) = value(array.text, at) {
        at = element.end;
        collect(element, &path[every + 1..], out);
        has_next = match next_token(array.text, at) {
            Some(comma) if array.text.as_bytes()[comma] == b',' => {
                at = comma + 1;
                true
            }
            _ => false,
        };
    }
}

/// Value at `path` inside `outer`.
fn find<'t>(outer: Value<'t>, path: &[Segment]) -> Option<Result<Value<'t>, JsonError>> {
    let Some((first, rest)) = path.split_first() else { return Some(Ok(outer)) };
    let inner =
        match (first, outer.kind) {
            (Segment::Index(index), Kind::Array) => element(outer.text, *index)?,
            (Segment::Field(name), Kind::Object) => {
                let result = for_each_field(outer.text, |key, value| {
                    if key == &**name { Err(Stop::Requested(value)) } else { Ok(()) }
                });
                match result {
                    Err(Stop::Requested(value)) => value,
                    Err(Stop::Error(error)) => return Some(Err(error)),
                    Ok(()) => return None,
                }
            }
            _ => return None,
        };
    find(inner, rest)
}

/// Element of the array that `text` begins with.
fn element(text: &str, index: usize) -> Option<Value<'_>> {
    let mut at = 1;
    for _ in 0..index {
        let end = value(text, at).ok()?.end;
        at = next_token(text, end).filter(|at| text.as_bytes()[*at] == b',')? + 1;
    }
    value(text, at).ok()
}
