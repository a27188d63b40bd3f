use super::*;

#[test]
fn times_are_read_as_go_reads_them() {
    let differs = |case: &&str| {
        let fields: Vec<&str> = case.split(" | ").collect();
        let time = parse(fields[0], fields[1], &TimeZone::get(fields[2]).unwrap());
        time.map(|time| time.timestamp()) != fields[3].parse().ok()
    };
    let cases = include_str!("times.txt").lines().filter(|line| !line.starts_with('#'));
    assert_eq!(cases.filter(differs).collect::<Vec<_>>(), [""; 0]);
}
