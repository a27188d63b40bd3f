use super::*;

/// Files as a container sees them, and the limit that follows.
fn limit(files: &[(&str, &str)]) -> Option<MemoryLimit> {
    let root = tempfile::tempdir().unwrap();
    for (path, text) in files {
        let path = root.path().join(path);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }
    limit_below(root.path())
}

fn available(files: &[(&str, &str)]) -> Option<u64> {
    limit(files).map(|limit| limit.bytes)
}

#[test]
fn each_kind_of_limit_is_found_and_named() {
    let host = ("proc/meminfo", "MemTotal: 8192 kB\n");
    let groups = ("proc/self/cgroup", "4:memory:/ecs/task/app\n0::/system.slice/trefoil.service\n");
    let unlimited = ("sys/fs/cgroup/memory/memory.limit_in_bytes", "9223372036854771712\n");
    for file in [
        ("sys/fs/cgroup/system.slice/trefoil.service/memory.high", "5000\n"),
        ("sys/fs/cgroup/system.slice/memory.max", "5000\n"),
        (
            "sys/fs/cgroup/memory/memory.stat",
            "rss 1\nhierarchical_memory_limit 5000\nhierarchical_memsw_limit 9\n",
        ),
    ] {
        let found = limit(&[host, groups, unlimited, file]).unwrap();
        assert!(found.bytes == 5000 && found.source.ends_with(file.0), "{found:?}");
    }
}

#[test]
fn the_smallest_limit_counts() {
    let machine = ("proc/meminfo", "MemTotal:        8192 kB\nMemFree:         1 kB\n");
    assert_eq!(available(&[]), None);
    assert_eq!(available(&[machine]), Some(8192 << 10));
    let version_2 = ("proc/self/cgroup", "0::/box\n");
    let unlimited = ("sys/fs/cgroup/box/memory.max", "max\n");
    assert_eq!(available(&[machine, version_2, unlimited]), Some(8192 << 10));
    let limited = ("sys/fs/cgroup/memory.max", "4096\n");
    assert_eq!(available(&[machine, version_2, unlimited, limited]), Some(4096));
    let version_1 = ("proc/self/cgroup", "5:cpu:/\n4:memory:/docker/a1\n");
    let as_seen_inside = ("sys/fs/cgroup/memory/memory.limit_in_bytes", "5000\n");
    assert_eq!(available(&[machine, version_1, as_seen_inside]), Some(5000));
}
