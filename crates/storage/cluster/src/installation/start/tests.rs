use super::Refusal::{Elsewhere, Emptied, OtherLabel, OtherThanDisk, OtherThanMembers};
use super::Standing::{Guest, Owner};
use super::Start::{Adopt, First, FollowRestore, Join, PutBack, Refuse};
use super::*;

/// The facts of a single server with a new disk and a bucket with blocks, changed by `words`.
fn facts(words: &str) -> Facts {
    let disk = DiskFacts { is_new: true, owned: Some(Vec::new()) };
    let mut facts = Facts { disk, ..Facts::default() };
    for word in words.split_whitespace() {
        let (name, id) = word.split_once('=').unwrap_or((word, ""));
        let id = id.to_owned();
        match name {
            "node" => facts.is_node = true,
            "stored" => facts.stored_id = Some(id),
            "other-label" => facts.has_other_label = true,
            "empty" => facts.content = Content::Empty,
            "no-blocks" => facts.content = Content::NoBlocks,
            "known" => facts.known_id = Some(id),
            "home" => facts.home_id = Some(id),
            "restored" => facts.is_restored_home = true,
            "other-place" => facts.may_be_other_place = true,
            "owns" => facts.disk = DiskFacts { is_new: false, owned: Some(vec![id]) },
            "guest" => facts.disk.is_new = false,
            "unnoted" => facts.disk = DiskFacts { is_new: false, owned: None },
            _ => panic!("{word} is no fact"),
        }
    }
    facts
}

/// The number of the case, an example, its facts and its outcome.
const CASES: &[(u8, &str, &str, Start)] = &[
    (1, "a node of another cluster", "node stored=a other-label", Refuse(OtherLabel)),
    (2, "a node is given a used bucket", "node stored=a home=b owns=b", Refuse(OtherThanDisk)),
    (3, "a new node has the wrong bucket", "node stored=a known=b", Refuse(OtherThanMembers)),
    (4, "a server restarts", "stored=a known=a owns=a", Join(Owner)),
    (4, "a node restarts", "node stored=a known=a home=a owns=a", Join(Owner)),
    (4, "a disk has no note", "stored=a unnoted", Join(Owner)),
    (4, "the second node of a new cluster", "node stored=a no-blocks", First),
    (4, "a first start was interrupted", "stored=a no-blocks", First),
    (4, "a server restarts before its first block", "stored=a guest no-blocks", Join(Owner)),
    (4, "a staging server, or a stateless pod", "stored=a", Join(Guest)),
    (4, "that server restarts", "stored=a known=a guest", Join(Guest)),
    (4, "a node is added", "node stored=a known=a", Join(Guest)),
    (4, "a server is given a used bucket", "stored=a known=b owns=b", Join(Guest)),
    (4, "a server follows a stopped cluster", "stored=a other-label", Join(Guest)),
    (5, "a restore into a new bucket", "node home=a owns=a restored", FollowRestore(Owner)),
    (6, "a volume is not mounted", "node home=a known=a owns=a other-place empty", Refuse(Emptied)),
    (7, "a node is given a new bucket", "node home=a owns=a empty", Refuse(Elsewhere)),
    (7, "and joins another cluster", "node home=a known=b owns=a empty", Refuse(Elsewhere)),
    (8, "a directory has lost the id", "node home=a known=a owns=a other-place", PutBack(Owner)),
    (8, "a bucket has lost everything", "node home=a known=a owns=a empty", PutBack(Owner)),
    (8, "a server's bucket has lost the id", "known=a owns=a", PutBack(Owner)),
    (8, "a guest finds that loss", "known=a guest", PutBack(Guest)),
    (9, "a first start", "empty", First),
    (9, "the first node has stored its secret", "node no-blocks", First),
    (10, "a restore on a new host", "", Adopt),
    (10, "a server is given a new bucket", "owns=a empty", Adopt),
];

#[test]
fn each_case_of_the_table_has_its_outcome() {
    for (number, example, words, expected) in CASES {
        assert_eq!(decide(&facts(words)), *expected, "case {number}: {example}");
    }
}

#[test]
fn no_combination_of_facts_gives_the_blocks_of_an_installation_to_another_disk() {
    let words = [
        "node",
        "other-label",
        "known=a",
        "known=b",
        "home=a",
        "home=b",
        "restored",
        "other-place",
        "guest",
        "owns=b",
    ];
    for choice in 0..1_u32 << words.len() {
        let chosen = words.iter().enumerate().filter(|(index, _)| choice & (1 << index) != 0);
        let chosen: Vec<&str> = chosen.map(|(_, word)| *word).collect();
        let start = decide(&facts(&format!("stored=a {}", chosen.join(" "))));
        assert!(matches!(start, Refuse(_) | Join(Guest)), "{chosen:?}: {start:?}");
    }
}
