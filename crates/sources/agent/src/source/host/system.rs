//! Facts about the kernel, the operating system and the process of the agent.

use super::{Host, Samples};
use crate::hostname::hostname;
use crate::source::kernel::{number, text};
use rustix::process::{Resource, getrlimit};

/// Keys of `/etc/os-release` that are labels of `node_os_info`.
const RELEASE_KEYS: &str = "build_id id id_like image_id image_version name pretty_name variant variant_id version version_codename version_id";

pub fn kernel(samples: &mut Samples, host: &Host) {
    let uname = rustix::system::uname();
    let text = |text: &std::ffi::CStr| text.to_string_lossy().into_owned();
    let system = text(uname.sysname());
    let release = text(uname.release());
    let version = text(uname.version());
    // A container has its own host name, so that of `uname` would be wrong there.
    let name = if host.paths.is_mounted() { hostname() } else { text(uname.nodename()) };
    let machine = text(uname.machine());
    let domain = host.paths.proc_text("sys/kernel/domainname");
    let labels = [
        ("sysname", system.as_str()),
        ("release", &release),
        ("version", &version),
        ("machine", &machine),
        ("nodename", &name),
        ("domainname", domain.trim()),
    ];
    samples.add("node_uname_info", &labels, 1.0);
}

pub fn release(samples: &mut Samples, host: &Host) {
    let mut texts =
        ["/etc/os-release", "/usr/lib/os-release"].iter().map(|file| text(host.paths.below_root(file)));
    let Some(text) = texts.find(|text| !text.is_empty()) else { return };
    let value = |key: &str| {
        let mut pairs = text.lines().filter_map(|line| line.split_once('='));
        pairs
            .find(|(name, _)| name.eq_ignore_ascii_case(key))
            .map_or("", |(_, value)| value.trim_matches(['"', '\'']))
    };
    let labels: Vec<_> = RELEASE_KEYS.split(' ').map(|key| (key, value(key))).collect();
    samples.add("node_os_info", &labels, 1.0);
    let version = value("version_id").split('.').take(2).collect::<Vec<_>>().join(".");
    samples.add_some(
        "node_os_version",
        &["id", "id_like", "name"].map(|key| (key, value(key))),
        version.parse().ok(),
    );
}

pub fn selinux(samples: &mut Samples, host: &Host) {
    let mode = number(host.paths.sys.join("fs/selinux/enforce"));
    samples.add("node_selinux_enabled", &[], f64::from(mode.is_some()));
    samples.add_some("node_selinux_current_mode", &[], mode);
}

/// Adds the agent's own process metrics in place of node exporter's, which dashboards show.
pub fn own_process(samples: &mut Samples, _: &Host) {
    samples.add(
        "node_exporter_build_info",
        &[("version", concat!("trefoil-", env!("CARGO_PKG_VERSION")))],
        1.0,
    );
    let usage = base::platform::process_usage();
    let limit = |resource| Some(getrlimit(resource).current.unwrap_or(u64::MAX) as f64);
    for (name, value) in [
        ("cpu_seconds_total", usage.cpu_seconds),
        ("start_time_seconds", usage.start_seconds),
        ("virtual_memory_bytes", usage.virtual_bytes.map(|bytes| bytes as f64)),
        ("virtual_memory_max_bytes", limit(Resource::As)),
        ("resident_memory_bytes", usage.resident_bytes.map(|bytes| bytes as f64)),
        ("open_fds", usage.open_files.map(|files| files as f64)),
        ("max_fds", limit(Resource::Nofile)),
    ] {
        samples.add_some(&format!("process_{name}"), &[], value);
    }
}
