use super::*;

/// Files as a container sees them, and the memory that follows.
fn available(files: &[(&str, &str)]) -> Option<u64> {
    let root = tempfile::tempdir().unwrap();
    for (path, text) in files {
        let path = root.path().join(path);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }
    limit_below(root.path())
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
