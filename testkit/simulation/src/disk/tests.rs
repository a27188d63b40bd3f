use super::*;

/// All contents that a power cut can leave in the file `a`; "none" if the file is missing.
fn outcomes(disk: &mut Disk) -> Vec<String> {
    let outcome = |seed| {
        let Image::Directory(entries) = disk.image(Luck::new(Rng::with_seed(seed))).unwrap() else {
            unreachable!()
        };
        match entries.get(&OsString::from("a")) {
            Some(Image::File(bytes, _)) => String::from_utf8(bytes.clone()).unwrap(),
            _ => "none".to_owned(),
        }
    };
    (0..1000).map(outcome).collect::<BTreeSet<_>>().into_iter().collect()
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
fn only_syncs_make_bytes_and_names_durable() {
    let root = tempfile::tempdir().unwrap();
    let disk = &mut Disk::create(root.path(), &Image::EMPTY).unwrap();
    let [a, b] = ["a", "b"].map(|name| root.path().join(name));
    fs::write(&a, "12").unwrap();
    assert_eq!(outcomes(disk), ["", "\0\0", "1", "1\0", "12", "none"]);
    disk.sync(&a).unwrap();
    assert_eq!(outcomes(disk), ["12", "none"]);
    disk.sync(root.path()).unwrap();
    assert_eq!(outcomes(disk), ["12"]);

    fs::write(&b, "3").unwrap();
    fs::rename(&b, &a).unwrap();
    assert_eq!(outcomes(disk), ["", "\0", "12", "3"]);
    disk.sync(&a).unwrap();
    assert_eq!(outcomes(disk), ["12", "3"]);
    disk.sync(root.path()).unwrap();
    fs::remove_file(&a).unwrap();
    assert_eq!(outcomes(disk), ["3", "none"]);
}
