use super::*;
use crate::source::kernel::write_files;
use serde_json::{Value, json};
use std::path::Path;

const UID: &str = "0a1b2c3d-0000-4000-8000-123456789abc";
const NET_DEV: &str = "Inter-| Receive\n face |bytes\n lo: 1 1 0 0 0 0 0 0 1 1 0 0 0 0 0 0\n \
    eth0: 100 2 3 4 0 0 0 0 200 5 6 7 0 0 0 0\nveth1: 9 9 0 0 0 0 0 0 9 9 0 0 0 0 0 0\n";

fn id(digit: char) -> String {
    digit.to_string().repeat(64)
}

fn pod_with(annotations: &Value) -> Arc<Pod> {
    let status =
        json!({"name": "nginx", "image": "nginx:1", "containerID": format!("containerd://{}", id('a'))});
    let metadata = json!({"namespace": "shop", "name": "web-1", "uid": UID, "annotations": annotations});
    Arc::new(Pod::new(
        &json!({"metadata": metadata, "status": {"containerStatuses": [{"name": "waits"}, status]}}),
    ))
}

fn sampler(root: &Path) -> ContainerSampler {
    let machine = [
        ("proc/stat", "cpu 1\ncpu0 1\ncpu1 1\nctxt 1\n"),
        ("proc/meminfo", "MemTotal: 1000 kB\nMemFree: 400 kB\n"),
        ("proc/diskstats", " 8 0 sda 1\n"),
    ];
    write_files(root, &machine);
    let root_path = root.to_string_lossy().into_owned();
    let docker_labels = "com.docker.*".to_owned();
    ContainerSampler::new(&ContainerMetricsConfig { root_path, docker_labels, ..Default::default() }).unwrap()
}

fn label<'g>(group: &'g SampleGroup, name: &str) -> &'g str {
    group.labels.iter().find(|(known, _)| known == name).map_or("", |(_, value)| value)
}

fn group<'r>(round: &'r Round, id: &str) -> &'r SampleGroup {
    round.groups.iter().find(|group| label(group, "id") == id).expect(id)
}

/// The numbers of the container in both versions.
fn check_container(group: &SampleGroup) {
    for (name, expected) in [
        ("cpu_usage_seconds_total", 2.5),
        ("cpu_user_seconds_total", 2.0),
        ("cpu_system_seconds_total", 0.5),
        ("cpu_cfs_periods_total", 40.0),
        ("cpu_cfs_throttled_periods_total", 10.0),
        ("cpu_cfs_throttled_seconds_total", 0.25),
        ("spec_cpu_quota", 50_000.0),
        ("spec_cpu_period", 100_000.0),
        ("spec_cpu_shares", 237.0),
        ("memory_usage_bytes", 9000.0),
        ("memory_working_set_bytes", 8000.0),
        ("memory_rss", 5000.0),
        ("memory_cache", 3000.0),
        ("memory_swap", 70.0),
        ("oom_events_total", 2.0),
        ("spec_memory_limit_bytes", 16_384.0),
        ("spec_memory_swap_limit_bytes", 0.0),
        ("fs_reads_bytes_total", 4096.0),
        ("fs_writes_total", 3.0),
        ("threads", 4.0),
    ] {
        assert_eq!(group.samples.value(&format!("container_{name}"), &[]), Some(expected), "{name}");
    }
    assert_eq!(group.samples.value("container_fs_reads_total", &[("device", "/dev/sda")]), Some(1.0));
    let labels =
        ["namespace", "pod", "container", "image", "job", "metrics_path"].map(|name| label(group, name));
    assert_eq!(labels, ["shop", "web-1", "nginx", "nginx:1", "kubelet", "/metrics/cadvisor"]);
}

#[test]
fn version_2_with_systemd() {
    let dir = tempfile::tempdir().unwrap();
    let folder = |path: &str| dir.path().join(format!("sys/fs/cgroup{path}"));
    let pod = format!(
        "/kubepods.slice/kubepods-burstable.slice/kubepods-burstable-pod{}.slice",
        UID.replace('-', "_")
    );
    let [container, sandbox] = ['a', 'b'].map(|digit| format!("{pod}/cri-containerd-{}.scope", id(digit)));
    let monitor = format!("{pod}/crio-conmon-{}.scope", id('a'));
    let inner = format!("{container}/{}", id('c'));
    for path in ["/", "/kubepods.slice", "/user.slice", &pod, &sandbox, &monitor, &inner] {
        write_files(
            &folder(path),
            &[
                ("cgroup.controllers", ""),
                ("cpu.stat", "usage_usec 1\nnr_periods 0"),
                ("cpu.max", "max 100000"),
            ],
        );
    }
    let files = [
        (
            "cpu.stat",
            "usage_usec 2500000\nuser_usec 2000000\nsystem_usec 500000\nnr_periods 40\nnr_throttled 10\nthrottled_usec 250000",
        ),
        ("cpu.max", "50000 100000\n"),
        ("cpu.weight", "10\n"),
        ("cpu.pressure", "some avg10=0.00 total=1500000\nfull avg10=0.00 total=500000\n"),
        ("memory.current", "9000\n"),
        ("memory.stat", "anon_thp 1\nanon 5000\nfile_mapped 2\nfile 3000\ninactive_file 1000\n"),
        ("memory.events", "max 5\noom 3\noom_kill 2\n"),
        ("memory.max", "16384\n"),
        ("memory.swap.current", "70\n"),
        ("memory.swap.max", "max\n"),
        ("io.stat", "8:0 rbytes=4096 wbytes=1 rios=1 wios=3 dbytes=0 dios=0\n"),
        ("pids.current", "4\n"),
    ];
    write_files(&folder(&container), &files);
    // The path is as a reader in another namespace of cgroups sees it.
    let membership = format!("0::/../../other.slice/cri-containerd-{}.scope\n", id('b'));
    write_files(dir.path(), &[("proc/77/cgroup", &membership), ("proc/77/net/dev", NET_DEV)]);
    let mut sampler = sampler(dir.path());
    let pods = [pod_with(&Value::Null)];
    let first = sampler.sample(Some(&pods), 4.0);
    assert_eq!(group(&first, &pod).samples.value("container_network_transmit_bytes_total", &[]), None);
    let round = sampler.sample(Some(&pods), 5.0);
    let mut ids: Vec<&str> = round.groups.iter().map(|group| label(group, "id")).collect();
    ids.sort_unstable();
    assert_eq!(ids, ["", "/", "/kubepods.slice", &pod, &container]);
    check_container(group(&round, &container));
    assert_eq!(
        group(&round, &container).samples.value("container_pressure_cpu_waiting_seconds_total", &[]),
        Some(1.5)
    );
    assert_eq!(group(&round, "/").samples.value("container_memory_usage_bytes", &[]), Some(600.0 * 1024.0));
    assert_eq!(group(&round, "").samples.value("machine_cpu_cores", &[]), Some(2.0));
    let of_pod = group(&round, &pod);
    assert_eq!(["pod", "container", "image"].map(|name| label(of_pod, name)), ["web-1", "", ""]);
    assert_eq!(of_pod.samples.value("container_cpu_cfs_periods_total", &[]), None);
    let sent = |round: &Round, device| {
        group(round, &pod).samples.value("container_network_transmit_bytes_total", &[("interface", device)])
    };
    assert_eq!(["eth0", "lo", "veth1"].map(|device| sent(&round, device)), [Some(200.0), None, None]);

    write_files(dir.path(), &[("proc/77/cgroup", "0::/user.slice\n")]);
    assert_eq!(sent(&sampler.sample(Some(&pods), 6.0), "eth0"), None, "another process has the number now");
    let unknown = sampler.sample(Some(&[]), 7.0);
    assert!(unknown.groups.len() == 3 && unknown.problem.unwrap().contains("NODE_NAME"));
}

#[test]
fn version_1_with_a_static_pod_and_docker() {
    let dir = tempfile::tempdir().unwrap();
    let hash = "f".repeat(32);
    let cgroups = dir.path().join("sys/fs/cgroup");
    let pod = format!("/kubepods/pod{hash}");
    let docker = format!("/docker/{}", id('d'));
    let container = format!("{pod}/{}", id('a'));
    for path in ["", &pod, &docker] {
        write_files(&cgroups.join(format!("cpuacct{path}")), &[("cpuacct.usage", "1")]);
    }
    for (file, text) in [
        ("cpuacct.usage", "2500000000\n"),
        ("cpuacct.stat", "user 200\nsystem 50\n"),
        ("cpu.stat", "nr_periods 40\nnr_throttled 10\nthrottled_time 250000000\n"),
        ("cpu.cfs_quota_us", "50000\n"),
        ("cpu.cfs_period_us", "100000\n"),
        ("cpu.shares", "237\n"),
        ("memory.usage_in_bytes", "9000\n"),
        (
            "memory.stat",
            "rss 1\ntotal_rss_huge 2\ntotal_rss 5000\ntotal_cache 3000\ntotal_swap 70\ntotal_inactive_file 1000\n",
        ),
        ("memory.oom_control", "oom_kill_disable 0\nunder_oom 0\noom_kill 2\n"),
        ("memory.limit_in_bytes", "16384\n"),
        ("memory.memsw.limit_in_bytes", "9223372036854771712\n"),
        (
            "blkio.throttle.io_service_bytes_recursive",
            "8:0 Read 4096\n8:0 Write 1\n8:0 Total 4097\nTotal 4097\n",
        ),
        ("blkio.throttle.io_serviced", "8:0 Read 1\n8:0 Write 3\n"),
        ("pids.current", "4\n"),
    ] {
        write_files(
            &cgroups.join(format!("{}{container}", file.split('.').next().unwrap())),
            &[(file, text)],
        );
    }
    let described = r#"{"Name": "/db", "Config": {"Image": "postgres", "Labels": {"com.docker.compose.service": "db", "other": "x"}}}"#;
    write_files(dir.path(), &[(&format!("var/lib/docker/containers/{}/config.v2.json", id('d')), described)]);
    let pods = [pod_with(&json!({"kubernetes.io/config.mirror": hash}))];
    let round = sampler(dir.path()).sample(Some(&pods), 5.0);
    check_container(group(&round, &container));
    assert_eq!(label(group(&round, &pod), "pod"), "web-1");
    let names = ["name", "image", "container_label_com_docker_compose_service", "container_label_other"];
    assert_eq!(names.map(|name| label(group(&round, &docker), name)), ["db", "postgres", "db", ""]);
}

#[test]
fn a_missing_mount_is_named() {
    let dir = tempfile::tempdir().unwrap();
    let round = sampler(dir.path()).sample(None, 0.0);
    assert_eq!(round.groups[0].samples.value("up", &[]), Some(0.0));
    assert!(round.problem.unwrap().contains("sys_path"));
}
