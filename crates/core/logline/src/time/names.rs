//! Month names and AM/PM markers, in the languages in which programs write them.

use std::sync::LazyLock;

/// Names of the months, one language in each row, in the form that is used in dates.
const MONTHS: &[&str] = &[
    "january february march april may june july august september october november december",
    "januar februar märz april mai juni juli august september oktober november dezember",
    "janvier février mars avril mai juin juillet août septembre octobre novembre décembre",
    "enero febrero marzo abril mayo junio julio agosto septiembre octubre noviembre diciembre",
    "gennaio febbraio marzo aprile maggio giugno luglio agosto settembre ottobre novembre dicembre",
    "januari februari maart april mei juni juli augustus september oktober november december",
    "janeiro fevereiro março abril maio junho julho agosto setembro outubro novembro dezembro",
    "gener febrer març abril maig juny juliol agost setembre octubre novembre desembre",
    "januari februari mars april maj juni juli augusti september oktober november december",
    "januar februar marts april maj juni juli august september oktober november december",
    "januar februar mars april mai juni juli august september oktober november desember",
    "tammikuuta helmikuuta maaliskuuta huhtikuuta toukokuuta kesäkuuta heinäkuuta elokuuta syyskuuta lokakuuta marraskuuta joulukuuta",
    "jaanuar veebruar märts aprill mai juuni juuli august september oktoober november detsember",
    "janvāris februāris marts aprīlis maijs jūnijs jūlijs augusts septembris oktobris novembris decembris",
    "sausio vasario kovo balandžio gegužės birželio liepos rugpjūčio rugsėjo spalio lapkričio gruodžio",
    "stycznia lutego marca kwietnia maja czerwca lipca sierpnia września października listopada grudnia",
    "ledna února března dubna května června července srpna září října listopadu prosince",
    "januára februára marca apríla mája júna júla augusta septembra októbra novembra decembra",
    "január február március április május június július augusztus szeptember október november december",
    "januar februar marec april maj junij julij avgust september oktober november december",
    "ianuarie februarie martie aprilie mai iunie iulie august septembrie octombrie noiembrie decembrie",
    "ocak şubat mart nisan mayıs haziran temmuz ağustos eylül ekim kasım aralık",
    "januari februari maret april mei juni juli agustus september oktober november desember",
    "января февраля марта апреля мая июня июля августа сентября октября ноября декабря",
    "січня лютого березня квітня травня червня липня серпня вересня жовтня листопада грудня",
    "януари февруари март април май юни юли август септември октомври ноември декември",
    "јануар фебруар март април мај јун јул август септембар октобар новембар децембар",
    "ιανουαρίου φεβρουαρίου μαρτίου απριλίου μαΐου ιουνίου ιουλίου αυγούστου σεπτεμβρίου οκτωβρίου νοεμβρίου δεκεμβρίου",
];

/// Abbreviations that are not the start of a name.
const ABBREVIATIONS: &[(&str, u8)] = &[
    ("mrz", 3),
    ("mrt", 3),
    ("čvn", 6),
    ("čen", 6),
    ("čvc", 7),
    ("čec", 7),
    ("agt", 8),
    ("май", 5),
    ("июн", 6),
    ("июл", 7),
    ("μάρ", 3),
    ("μάι", 5),
    ("ιούν", 6),
    ("ιούλ", 7),
    ("αύγ", 8),
    ("οκτ", 10),
    ("νοέ", 11),
];

/// Abbreviations that mean one month earlier in Croatian than in Polish and Czech.
const SHIFTED: &[&str] = &["lip", "srp", "lis"];

/// Shortest abbreviation, in letters.
const LETTERS_MIN: usize = 3;

/// All names with the numbers of their months, sorted by name.
static SORTED: LazyLock<Vec<(&str, u8)>> = LazyLock::new(|| {
    let names = MONTHS.iter().flat_map(|language| language.split(' ').zip(1..));
    let mut sorted: Vec<_> = names.chain(ABBREVIATIONS.iter().copied()).collect();
    sorted.sort_unstable();
    sorted
});

/// Returns the number (1 to 12) of the month that `word` names or abbreviates. Each known name that begins
/// with `word` votes for its month, and the month with the most votes wins.
pub fn month(word: &[u8]) -> Option<i32> {
    let lower = std::str::from_utf8(word).ok()?.to_lowercase();
    if lower.chars().take(LETTERS_MIN).count() < LETTERS_MIN {
        return None;
    }
    let first = SORTED.partition_point(|(name, _)| *name < lower.as_str());
    let mut votes = [0u32; 13];
    for (_, month) in SORTED[first..].iter().take_while(|(name, _)| name.starts_with(&lower)) {
        votes[usize::from(*month)] += 1;
    }
    let most = votes.iter().copied().max().filter(|most| *most > 0)?;
    // A tie gives no month. For example, `jui` is both June and July in French.
    let mut months = (0..).zip(votes).filter(|(_, count)| *count == most).map(|(month, _)| month);
    months.next().filter(|_| months.next().is_none())
}

/// Whether `word` is a month in Polish or Czech, and another one in Croatian.
pub fn is_shifted_in_croatian(word: &[u8]) -> bool {
    word.is_ascii() && SHIFTED.iter().any(|name| word.eq_ignore_ascii_case(name.as_bytes()))
}

/// Words for the halves of a day. Those before noon come first.
const HALVES: [&[&str]; 2] = [
    &["am", "a.m.", "a. m.", "a.\u{a0}m.", "上午", "午前", "오전", "π.μ.", "пр.об.", "öö", "ÖÖ", "ص", "ق.ظ."],
    &["pm", "p.m.", "p. m.", "p.\u{a0}m.", "下午", "午後", "오후", "μ.μ.", "сл.об.", "ös", "ÖS", "م", "ب.ظ."],
];

/// Parses an AM/PM marker at the start of `text`. Returns whether it means PM, and its length.
pub fn half_of_day(text: &[u8]) -> Option<(bool, usize)> {
    let begins = |word: &&&str| {
        text.get(..word.len()).is_some_and(|start| start.eq_ignore_ascii_case(word.as_bytes()))
    };
    // Returns the length of the longest marker in `words` with which the text begins.
    let find = |words: &[&str]| words.iter().filter(begins).map(|word| word.len()).max();
    match (find(HALVES[0]), find(HALVES[1])) {
        (Some(length), _) => Some((false, length)),
        (None, Some(length)) => Some((true, length)),
        (None, None) => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn months_are_known_in_full_and_by_their_first_letters() {
        for (words, number) in [
            ("Jan Januar janv gen ene led sty січ", 1),
            ("Feb févr FEBRUARY Úno şub", 2),
            ("Mar Mär Mrz mars marzo mrt bře бер", 3),
            ("May Mai mag mei maj kvě мая", 5),
            ("Jun juin giu czerwca čvn июн", 6),
            ("Jul juil lug lip čvc Ιούλ", 7),
            ("Aug août ago sie srp Ağu", 8),
            ("Sep Sept set wrz zář", 9),
            ("Oct Okt ott out paź říj Eki Οκτ", 10),
            ("Nov lis kas marras", 11),
            ("Dec Dez déc dic gru pro joulu дек", 12),
        ] {
            for word in words.split(' ') {
                assert_eq!(month(word.as_bytes()), Some(number), "{word}");
            }
        }
        for word in ["", "ja", "jui", "marble", "port", "sun", "é", "---"] {
            assert_eq!(month(word.as_bytes()), None, "{word}");
        }
        assert_eq!(month(b"M\xe4r"), None);
    }

    #[test]
    fn halves_of_the_day_are_known() {
        for (text, expected) in [
            ("PM x", Some((true, 2))),
            ("a. m.", Some((false, 5))),
            ("p.m.", Some((true, 4))),
            ("下午 1:55", Some((true, 6))),
            ("오전", Some((false, 6))),
            ("px", None),
            ("", None),
        ] {
            assert_eq!(half_of_day(text.as_bytes()), expected, "{text}");
        }
    }
}
