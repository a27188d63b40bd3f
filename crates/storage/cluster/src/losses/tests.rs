use super::*;

fn with_blocks(missing: u64) -> Losses {
    let bucket = Bucket::memory();
    let names = vec!["logs/1970-01-01/ab.block".to_owned()];
    bucket.set_lost_blocks("logs", Some(LostBlocks { missing, names, ..LostBlocks::default() }));
    let sent = serde_json::to_string(&Losses::of(&"a".into(), &bucket)).unwrap();
    serde_json::from_str(&sent).unwrap()
}

#[test]
fn blocks_that_several_nodes_have_found_count_once() {
    let mut losses = Losses::default();
    [1, 3, 2].into_iter().for_each(|missing| losses.add(with_blocks(missing)));
    assert_eq!(losses.counts(), [0, 3, 0]);
    let [text] = &losses.problems()[..] else { panic!("one sentence") };
    assert!(text.starts_with("3 blocks of logs") && text.contains("ab.block and 2 more"), "{text}");
}

#[test]
fn a_directory_that_another_node_still_has_is_not_lost() {
    let losses = Losses { directories: [("a".into(), "/mnt".to_owned())].into(), ..Losses::default() };
    losses.check_directory_is_lost(["a".into()].into_iter()).unwrap();
    let error = losses.check_directory_is_lost(["a".into(), "b".into()].into_iter()).unwrap_err();
    assert!(error.to_string().contains("empty on a, but not known to be empty on b"), "{error}");
}
