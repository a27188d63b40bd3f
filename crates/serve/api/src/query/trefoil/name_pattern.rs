//! Names in regular expressions.

/// A regular expression that matches exactly the `names`.
pub fn any_of<'a>(names: impl IntoIterator<Item = &'a str>) -> String {
    let escaped = |name: &str| {
        let chars = name.chars().flat_map(|c| [r"\.+*?()|[]{}^$".contains(c).then_some('\\'), Some(c)]);
        chars.flatten().collect::<String>()
    };
    Vec::from_iter(names.into_iter().map(escaped)).join("|")
}
