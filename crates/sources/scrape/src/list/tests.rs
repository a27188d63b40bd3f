use super::*;

#[test]
fn a_job_is_empty_only_if_no_agent_has_a_target() {
    let list = |up, dropped, reason: &str| TargetList {
        pools: vec![ScrapePool { up, dropped, empty_reason: reason.to_owned(), ..ScrapePool::default() }],
        ..TargetList::default()
    };
    let none = list(0, 0, "selector");
    let dropped = list(0, 2, "port");
    let some = list(1, 0, "");
    for (a, b, reason) in [(&none, &none, "selector"), (&none, &dropped, "port"), (&dropped, &some, "")] {
        for lists in [[a, b], [b, a]] {
            assert_eq!(merge(lists, &TargetFilter::default()).pools[0].empty_reason, reason);
        }
    }
}

#[test]
fn a_list_that_is_cut_keeps_the_targets_that_are_down() {
    let target = |at| {
        let health = if at == 99 { "down" } else { "up" }.to_owned();
        Arc::new(ListedTarget { url: format!("{at:02}"), health, ..ListedTarget::default() })
    };
    for (targets_max, bytes_max) in [(2, 10_000), (100, 350)] {
        let mut list = TargetList { targets: (0..100).map(target).collect(), ..TargetList::default() };
        assert_eq!(truncate(&mut list, targets_max, bytes_max), 98);
        assert_eq!([&list.targets[0].url, &list.targets[1].url], ["00", "99"]);
    }
}
