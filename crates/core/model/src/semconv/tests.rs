use super::*;

#[test]
fn each_name_leads_to_the_others_of_its_row() {
    for (row, name) in RENAMED.iter().flat_map(|row| row.iter().map(move |name| (row, *name))) {
        let names = Vec::from_iter(names_of(name));
        assert_eq!((names[0], names.len()), (name, row.len()));
        assert!(row.iter().all(|other| names.contains(other)), "{name} is in two rows");
        assert_eq!(labels_of(name), names);
        let labels = Vec::from_iter(names.iter().map(|name| name.replace('.', "_")));
        assert_eq!(labels_of(&labels[0]), labels);
    }
    assert_eq!(labels_of("status_code"), ["status_code"]);
    assert_eq!(Vec::from_iter(names_of("server.port")), ["server.port"]);
}
