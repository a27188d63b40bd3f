use super::*;

#[test]
fn a_name_matches_whole_or_not_at_all() {
    let people = People::new(["anna", "anna-maria", "carla", "example", "jörg@example.org"].into_iter());
    for (title, expected) in [
        ("anna-maria", "anna-maria"),
        ("On call - Anna Maria.", "anna-maria"),
        ("Anna's week", "anna"),
        ("Anna <anna@example.org>", "anna"),
        ("On call: JÖRG@example.org", "jörg@example.org"),
        ("anna.lee@example.org", ""),
        ("anna-lena, hanna, anna_2", ""),
        ("carla for anna", "anna carla"),
    ] {
        assert_eq!(people.named_in(title).join(" "), expected, "{title}");
    }
    assert_eq!([split_level("[L12] anna"), split_level("[Lead] anna")], [(12, " anna"), (0, "[Lead] anna")]);
}
