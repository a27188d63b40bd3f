//! Escapes text from data for the markup of each notification service. Parts of log lines and labels come
//! from untrusted sources, so they must not turn into mentions, disguised links or formatting.
//!
//! | text | in HTML | in other markups |
//! |---|---|---|
//! | the annotations `evidence`, `affected` and `error_title` | escaped | escaped |
//! | labels | escaped | escaped by `plainText`, which the built-in templates call |
//! | other annotations | escaped | as their author has written them, but label values with mentions or links in them are escaped |

/// An invisible character that breaks up a mention or the scheme of a URL.
const ZERO_WIDTH_SPACE: char = '\u{200b}';

/// Mentions of many people, which some services find even inside a word.
const GROUP_MENTIONS: [&str; 5] = ["all", "channel", "everyone", "group", "here"];

/// Maximum number of label values to search for in an annotation. If there are more, the whole annotation is
/// escaped.
const SEARCHED_VALUES_MAX: usize = 32;

/// The markup language in which a service interprets a text.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Markup {
    /// The text is shown as it is.
    Plain,
    /// HTML, in which all printed values are escaped, as in Alertmanager.
    Html,
    /// Text in which some elements of HTML work.
    Tags,
    /// Slack's mrkdwn.
    Slack,
    /// CommonMark with mentions and the extensions of GitHub.
    Markdown,
    /// Discord's Markdown, which has no entities.
    Discord,
    /// Markdown dialects without reliable escapes. Special characters are replaced with Unicode lookalikes.
    WithoutEscapes,
    /// Jira's wiki markup.
    Jira,
    /// Telegram without a parse mode, which still recognises mentions.
    TelegramPlain,
    TelegramHtml,
    TelegramMarkdown,
    TelegramMarkdownV2,
}

const NAMES: [(Markup, &str); 12] = [
    (Markup::Plain, "plain"),
    (Markup::Html, "html"),
    (Markup::Tags, "tags"),
    (Markup::Slack, "slack"),
    (Markup::Markdown, "markdown"),
    (Markup::Discord, "discord"),
    (Markup::WithoutEscapes, "without escapes"),
    (Markup::Jira, "jira"),
    (Markup::TelegramPlain, "telegram"),
    (Markup::TelegramHtml, "telegram html"),
    (Markup::TelegramMarkdown, "telegram markdown"),
    (Markup::TelegramMarkdownV2, "telegram markdown 2"),
];

/// A character with the text around it.
#[derive(Clone, Copy)]
struct Place<'a> {
    before: &'a str,
    c: char,
    after: &'a str,
}

impl Markup {
    pub(super) fn name(self) -> &'static str {
        NAMES.iter().find(|(markup, _)| *markup == self).map_or("", |(_, name)| name)
    }

    pub(super) fn named(name: &str) -> Self {
        NAMES.iter().find(|(_, known)| *known == name).map_or(Self::WithoutEscapes, |(markup, _)| *markup)
    }

    /// Whether templates escape all that they print for HTML, after their functions have seen the original text.
    pub(super) fn is_html(self) -> bool {
        matches!(self, Self::Html | Self::TelegramHtml)
    }

    /// Prepares an annotation for templates. A rule inserts label values into it without knowing the
    /// receiver, so the `label_values` that could form a mention or a link are escaped here. The markup that
    /// the rule's author wrote is kept.
    pub(super) fn of_annotation(self, text: &str, label_values: &[&str]) -> String {
        let values: Vec<_> = label_values
            .iter()
            .filter(|value| value.contains(['<', '@', '[', ']']) && !self.is_mention_by_id(value))
            .collect();
        if self.is_html() || self == Self::Plain || values.is_empty() {
            return text.to_owned();
        }
        if values.len() > SEARCHED_VALUES_MAX {
            return self.escape(text);
        }
        // Mark the bytes that belong to one of the values, then escape only the marked runs.
        let mut is_data = vec![false; text.len()];
        for (at, value) in values.into_iter().flat_map(|value| text.match_indices(*value)) {
            is_data[at..at + value.len()].fill(true);
        }
        if is_data.contains(&true) && is_url(text) && !text.contains(char::is_whitespace) {
            return self.escape(text);
        }
        let mut out = String::with_capacity(text.len());
        let mut start = 0;
        for run in is_data.chunk_by(|a, b| a == b) {
            let range = start..start + run.len();
            start = range.end;
            if run[0] {
                places(text, range).for_each(|place| self.push(place, &mut out));
            } else {
                out.push_str(&text[range]);
            }
        }
        out
    }

    /// Whether `value` is exactly one mention of a person or group by id, such as `<@U123>` in a label that
    /// names an owner. Such a mention is kept, because an outsider can guess a name but not an id.
    fn is_mention_by_id(self, value: &str) -> bool {
        let id =
            ["<!subteam^", "<@&", "<@"].iter().find_map(|start| value.strip_prefix(start)?.strip_suffix('>'));
        matches!(self, Self::Slack | Self::Discord)
            && id.is_some_and(|id| id.chars().all(|c| c.is_ascii_uppercase() || c.is_ascii_digit()))
    }

    /// Escapes `text` so that the service shows it literally. A URL remains a link, with its target visible.
    /// HTML entities are added later, when the template prints the text.
    pub(super) fn escape(self, text: &str) -> String {
        let keeps_urls =
            matches!(self, Self::Slack | Self::Markdown | Self::Discord | Self::WithoutEscapes | Self::Jira);
        let mut out = String::with_capacity(text.len());
        // If the whole text is one URL, percent-encode its unsafe characters, so that the link still works.
        if keeps_urls && is_url(text) && !text.contains(char::is_whitespace) {
            for place in places(text, 0..text.len()) {
                if place.is_safe_in_url() {
                    self.push_in_url(place.c, &mut out);
                } else {
                    out.extend(
                        place.c.encode_utf8(&mut [0; 4]).bytes().map(percent_encoding::percent_encode_byte),
                    );
                }
            }
            return out;
        }
        // Otherwise go word by word. A URL is kept only if all its characters are safe, and is escaped like
        // other text if not.
        let mut start = 0;
        for piece in text.split_inclusive(char::is_whitespace) {
            let word = piece.trim_end();
            let is_kept =
                keeps_urls && is_url(word) && places(word, 0..word.len()).all(Place::is_safe_in_url);
            for place in places(text, start..start + piece.len()) {
                if is_kept { self.push_in_url(place.c, &mut out) } else { self.push(place, &mut out) }
            }
            start += piece.len();
        }
        out
    }

    /// Gives a URL a short name in Slack. The name has the host, because a stranger may have chosen the URL. Other texts are unchanged.
    pub(super) fn short_link(self, url: &str) -> String {
        if self != Self::Slack || !is_url(url) || url.contains(char::is_whitespace) {
            return url.to_owned();
        }
        // The URL may be escaped already.
        let url = self.escape(&url.replace("&amp;", "&"));
        let host = url.split(['/', '?', '#']).nth(2).unwrap_or_default();
        format!("<{url}|Open on {host}>")
    }

    fn push_in_url(self, c: char, out: &mut String) {
        if self == Self::Slack && c == '&' { out.push_str("&amp;") } else { out.push(c) }
    }

    /// Appends the character of `place`, neutralised as the markup requires: replaced, escaped with a
    /// backslash, or separated by a zero-width space.
    fn push(self, place: Place<'_>, out: &mut String) {
        if self.needs_break_before(place) {
            out.push(ZERO_WIDTH_SPACE);
        }
        if let Some(replacement) = self.replacement(place) {
            return out.push_str(replacement);
        }
        if self.needs_backslash(place) {
            out.push('\\');
        }
        out.push(place.c);
        if self.needs_break_after(place) {
            out.push(ZERO_WIDTH_SPACE);
        }
    }

    fn replacement(self, place: Place<'_>) -> Option<&'static str> {
        use Markup::{Jira, Markdown, Slack, Tags, WithoutEscapes};
        Some(match (self, place.c) {
            (Tags | Slack | Markdown, '&') => "&amp;",
            (Tags | Slack | Markdown, '<') => "&lt;",
            (Tags | Slack | Markdown, '>') => "&gt;",
            // Two backslashes are a line break.
            (Jira, '\\') => "&#92;",
            (Slack | WithoutEscapes, '*') => "\u{2217}",
            (Slack | WithoutEscapes, '`') => "\u{2cb}",
            (Slack | WithoutEscapes, '~') => "\u{223c}",
            (Slack | WithoutEscapes, '_') if !place.is_in_word() => "\u{2cd}",
            (WithoutEscapes, '<') => "\u{2039}",
            (WithoutEscapes, '>') => "\u{203a}",
            (WithoutEscapes, '[') => "\u{ff3b}",
            (WithoutEscapes, ']') => "\u{ff3d}",
            _ => return None,
        })
    }

    fn needs_backslash(self, place: Place<'_>) -> bool {
        let c = place.c;
        match self {
            Self::Markdown | Self::Discord => "\\`*[]~|".contains(c) || (c == '_' && !place.is_in_word()),
            Self::Jira => "*^~{}[]!|".contains(c) || ("_-+?#".contains(c) && !place.is_in_word()),
            Self::TelegramMarkdown => "_*`[".contains(c),
            Self::TelegramMarkdownV2 => "\\_*[]()~`>#+-=|{}.!".contains(c),
            _ => false,
        }
    }

    /// Whether a zero-width space must precede the character, because it would begin a heading, list, quote
    /// or indented code. These can begin only at the start of a line.
    fn needs_break_before(self, place: Place<'_>) -> bool {
        let has_blocks =
            matches!(self, Self::Slack | Self::Markdown | Self::Discord | Self::WithoutEscapes | Self::Jira);
        if !has_blocks || !(place.before.is_empty() || place.before.ends_with(['\n', '\r'])) {
            return false;
        }
        let line = place.after;
        match place.c {
            ' ' | '\t' | '#' | '-' | '+' | '=' | '>' => true,
            '0'..='9' => {
                let rest = line.trim_start_matches(|c: char| c.is_ascii_digit()).strip_prefix(['.', ')']);
                rest.is_some_and(|rest| rest.chars().next().is_none_or(char::is_whitespace))
            }
            // Jira's `h1.` headings and `bq.` quotes.
            'h' | 'b' => self == Self::Jira && line.get(1..2) == Some("."),
            _ => false,
        }
    }

    /// Whether a zero-width space must follow the character, to break up a mention or an automatic link
    /// (`://` or `www.`).
    fn needs_break_after(self, place: Place<'_>) -> bool {
        let follows_word = place.before.ends_with(char::is_alphanumeric);
        let has_backslashes = matches!(self, Self::Markdown | Self::Discord | Self::Jira);
        match (self, place.c) {
            (Self::Plain | Self::Html | Self::Tags, _) => false,
            // An `@` inside a word, as in an email address, is left alone unless a group mention such as
            // `all` follows.
            (_, '@') => {
                let is_next = |name: &&str| {
                    place.after.get(..name.len()).is_some_and(|next| next.eq_ignore_ascii_case(name))
                };
                !place.before.ends_with(|c: char| c.is_ascii_alphanumeric())
                    || GROUP_MENTIONS.iter().any(is_next)
            }
            (Self::Slack | Self::WithoutEscapes, '#') => !follows_word,
            (Self::Discord, '<') => true,
            // An automatic link would take in the backslashes that follow it, and leave the characters after them unescaped.
            (_, ':') => has_backslashes && place.after.starts_with("//"),
            (_, 'w' | 'W') => {
                has_backslashes && place.before.ends_with(['w', 'W']) && place.after.starts_with('.')
            }
            _ => false,
        }
    }
}

impl Place<'_> {
    fn is_in_word(self) -> bool {
        let is_letter = |c: char| c.is_ascii_alphanumeric();
        self.before.ends_with(is_letter) && self.after.starts_with(is_letter)
    }

    fn is_safe_in_url(self) -> bool {
        let c = self.c;
        !c.is_ascii()
            || c.is_ascii_alphanumeric()
            || ":/?&=%.+#,-".contains(c)
            || (c == '_' && self.is_in_word())
    }
}

fn places(text: &str, range: std::ops::Range<usize>) -> impl Iterator<Item = Place<'_>> {
    let start = range.start;
    text[range].char_indices().map(move |(at, c)| Place {
        before: &text[..start + at],
        c,
        after: &text[start + at + c.len_utf8()..],
    })
}

fn is_url(text: &str) -> bool {
    text.starts_with("http://") || text.starts_with("https://")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_short_link_names_its_host() {
        let url = "http://t:1/?a=|b>&c";
        assert_eq!(Markup::Slack.short_link(url), "<http://t:1/?a=%7Cb%3E&amp;c|Open on t:1>");
        assert_eq!(Markup::Slack.short_link("!channel"), "!channel");
        assert_eq!(Markup::Markdown.short_link(url), url);
    }

    #[test]
    fn labels_in_an_annotation_stay_text_and_its_own_markup_works() {
        let user = "<!channel> [Ack](x)";
        let text = format!("*Login* of {user} failed, ask <@U1>");
        let shown = |markup: Markup| markup.of_annotation(&text, &["Login", user]);
        assert_eq!(shown(Markup::Slack), "*Login* of &lt;!channel&gt; [Ack](x) failed, ask <@U1>");
        assert_eq!(shown(Markup::Markdown), "*Login* of &lt;!channel&gt; \\[Ack\\](x) failed, ask <@U1>");
        assert_eq!(shown(Markup::Plain), text);
        assert_eq!(
            Markup::Slack.of_annotation("https://a.example/?u=<!here>", &["<!here>"]),
            "https://a.example/?u=%3C%21here%3E"
        );
        assert_eq!(Markup::Discord.of_annotation("für @everyone", &["@"]), "für @\u{200b}everyone");
    }
}
