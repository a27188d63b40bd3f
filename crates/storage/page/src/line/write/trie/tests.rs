use super::super::tokenizer::tokenize;
use super::*;
use proptest::prelude::*;
use std::collections::HashMap;

/// A line of one of a few shapes, so that lines share templates.
fn any_line() -> impl Strategy<Value = String> {
    let number = "[0-9]{1,4}";
    prop_oneof![
        (number, "[a-c]{0,2}").prop_map(|(n, w)| format!("GET /a?id={n} took {n}ms {w}")),
        (number, "[a-c0-9\\\\ ]{0,4}")
            .prop_map(|(n, v)| format!("{{\"id\":{n},\"v\":\"{v}\",\"w\":\"{v}\"}}")),
        (number, "[.:-]{0,2}").prop_map(|(n, d)| format!("at 10:{n}{d} -- x{d}{n}")),
        (number, "[\":=]{0,3}").prop_map(|(n, q)| format!("open {q}a{n}\" b=\" c={n}")),
        "[a0\"=:. \\\\-]{0,14}",
        "10[.]0[.][0-9]{1,3}[.][0-9]{1,9}-web-[a0-9]{0,4}-[0-9]{0,10}",
    ]
}

proptest! {
    /// Texts before it never change how a text is tokenized, and texts share a last node exactly if they
    /// share all literals.
    #[test]
    fn trie_agrees_with_the_tokenizer(
        mut lines in prop::collection::vec(any_line(), 1..40),
        many in 0..3usize,
        mode in prop_oneof![Just(TokenizerMode::Words), Just(TokenizerMode::Digits), Just(TokenizerMode::NameParts)],
    ) {
        lines.push("x1 ".repeat(many * 100));
        let text = lines.concat();
        let all = text.as_bytes();
        let hasher = RandomState::default();
        let mut trie = Trie::default();
        let mut literals_by_node: HashMap<u32, Vec<Vec<u8>>> = HashMap::new();
        let mut start = 0;
        for line in lines.iter().chain(&lines) {
            let at = start % text.len().max(1);
            let row = Span::new(at..at + line.len());
            start += line.len();
            let mut expected = Vec::new();
            tokenize(all, row, mode, &mut expected);
            let mut cursor = Cursor::new(all, row, mode);
            let mut values = Vec::new();
            let last_node = loop {
                let step = trie.step(all, &mut cursor, &hasher);
                match step.value {
                    Some(value) => values.push(value),
                    None => break step.reached.node,
                }
            };
            prop_assert_eq!(&values, &expected, "{:?} of {:?}", line, lines);
            let mut literals: Vec<Vec<u8>> =
                trie.path_up(last_node).map(|node| node.literal.bytes_in(all).to_vec()).collect();
            literals.reverse();
            let mut expected_literals = Vec::new();
            let mut end = row.start;
            for value in &expected {
                expected_literals.push(Span { start: end, len: value.start - end }.bytes_in(all).to_vec());
                end = value.start + value.len;
            }
            expected_literals.push(all[end as usize..row.range().end].to_vec());
            prop_assert_eq!(&literals, &expected_literals);
            prop_assert_eq!(literals_by_node.entry(last_node).or_insert(expected_literals), &literals);
        }
    }
}
