//! The scrapers `disk` and `filesystem`.

use super::files::{Host, numbers, path_in, ratio, read, unreadable};
use super::{Measure, Scrape};
use crate::metrics::{Catalog, Resource, Table, counter, gauge, sum};
use crate::settings::Filter;
use base::Result;
use config::keys::Keys;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

pub const DISK: Table = &[
    ("system.disk.io", counter("By").by(&["device", "direction"])),
    ("system.disk.merged", counter("{operations}").by(&["device", "direction"])),
    ("system.disk.operation_time", counter("s").by(&["device", "direction"])),
    ("system.disk.operations", counter("{operations}").by(&["device", "direction"])),
    ("system.disk.io_time", counter("s").by(&["device"])),
    ("system.disk.pending_operations", sum("{operations}").by(&["device"])),
    ("system.disk.weighted_io_time", counter("s").by(&["device"])),
];
const MOUNT_STATE: &[&str] = &["device", "mode", "mountpoint", "type", "state"];
pub const FILESYSTEM: Table = &[
    ("system.filesystem.usage", sum("By").by(MOUNT_STATE)),
    ("system.filesystem.inodes.usage", sum("{inodes}").by(MOUNT_STATE)),
    ("system.filesystem.utilization", gauge("1").by(&["device", "mode", "mountpoint", "type"]).off()),
];
const SECTOR_BYTES: i64 = 512;

pub fn disk(keys: &Keys, _: &mut Catalog) -> Measure {
    let filter = Filter::read(keys, "", "devices");
    Box::new(move |host, Scrape { system, .. }| {
        for line in host.read("diskstats")?.lines() {
            // After the device's numbers and name, `diskstats` has four counters for reads and four for
            // writes (operations, merges, sectors, milliseconds). They are followed by the pending
            // operations, the busy time and the weighted time.
            let device = line.split_ascii_whitespace().nth(2).unwrap_or_default();
            let [_, _, _, counts @ ..] = numbers::<14>(line);
            if counts == [0; 11] || !filter.accepts(device) {
                continue;
            }
            for (direction, counts) in [("read", &counts[..4]), ("write", &counts[4..])] {
                system.int("system.disk.operations", &[device, direction], counts[0]);
                system.int("system.disk.merged", &[device, direction], counts[1]);
                system.int("system.disk.io", &[device, direction], counts[2].saturating_mul(SECTOR_BYTES));
                system.double("system.disk.operation_time", &[device, direction], counts[3] as f64 / 1e3);
            }
            system.int("system.disk.pending_operations", &[device], counts[8]);
            system.double("system.disk.io_time", &[device], counts[9] as f64 / 1e3);
            system.double("system.disk.weighted_io_time", &[device], counts[10] as f64 / 1e3);
        }
        Ok(())
    })
}

pub fn filesystem(keys: &Keys, _: &mut Catalog) -> Measure {
    let [devices, types, points] =
        ["devices", "fs_types", "mount_points"].map(|list| Filter::read(keys, &format!("_{list}"), list));
    let wants_all = keys.flag("include_virtual_filesystems").unwrap_or(false);
    let own_table = path_in("HOST_PROC_MOUNTINFO");
    Box::new(move |host, scrape| {
        let table = match &own_table {
            Some(path) => read(path)?,
            None => host.read("1/mountinfo").or_else(|_| host.read("self/mountinfo"))?,
        };
        let kinds = host.read("filesystems")?;
        // The lines of virtual file systems begin with `nodev`.
        let is_physical = |kind: &str| kind == "zfs" || kinds.lines().any(|line| line.trim() == kind);
        // `names` caches the device name for each device number. `seen` removes duplicate mounts.
        let mut names = BTreeMap::new();
        let mut seen = BTreeSet::new();
        let mut result = Ok(());
        for mount in
            table.lines().filter_map(Mount::parse).filter(|mount| wants_all || is_physical(mount.kind))
        {
            let device: &String = names.entry(mount.number).or_insert_with(|| mount.device(host));
            let is_selected =
                devices.accepts(device) && types.accepts(mount.kind) && points.accepts(&mount.point);
            if is_selected
                && (wants_all || !mount.is_bind)
                && seen.insert((device.clone(), mount.point.clone()))
            {
                let is_own_path = own_table.is_some() || Path::new(&mount.point).starts_with(&host.root);
                let path = if is_own_path {
                    mount.point.clone().into()
                } else {
                    host.root.join(mount.point.trim_start_matches('/'))
                };
                result = result.and(mount.measure(device, &path, &mut scrape.system));
            }
        }
        result
    })
}

/// A line of `mountinfo`.
struct Mount<'t> {
    /// Major and minor number of the device.
    number: &'t str,
    source: &'t str,
    point: String,
    kind: &'t str,
    mode: &'static str,
    is_bind: bool,
}

impl<'t> Mount<'t> {
    fn parse(line: &'t str) -> Option<Self> {
        let (mount, filesystem) = line.split_once(" - ")?;
        let [_, _, number, root, point, options, ..] = mount.split(' ').collect::<Vec<_>>()[..] else {
            return None;
        };
        let [kind, source, more_options, ..] = filesystem.split(' ').collect::<Vec<_>>()[..] else {
            return None;
        };
        let mut options = options.split(',').chain(more_options.split(','));
        // A mount whose root is neither `/` nor its subvolume shows only a part of the file system.
        let is_whole =
            root == "/" || options.clone().any(|option| option.strip_prefix("subvol=") == Some(root));
        Some(Self {
            number,
            source: if source.starts_with('/') || root == "/" { source } else { root },
            point: base::mount::unescape(point),
            kind,
            mode: if options.any(|option| option == "ro") { "ro" } else { "rw" },
            is_bind: source.starts_with('/') && !is_whole,
        })
    }

    /// The name of the device, with aliases resolved.
    fn device(&self, host: &Host) -> String {
        let resolved = match self.source.strip_prefix("/dev/") {
            Some("root") => {
                let link = host.sys.join("dev/block").join(self.number).read_link().ok();
                link.and_then(|link| Some(Path::new("/dev").join(link.file_name()?)))
            }
            Some(name) if name.starts_with("mapper/") => host.dev.join(name).canonicalize().ok(),
            _ => None,
        };
        resolved.map_or_else(|| self.source.to_owned(), |path| path.to_string_lossy().into_owned())
    }

    fn measure(&self, device: &str, path: &Path, system: &mut Resource) -> Result<()> {
        let stat = base::mount::usage(path, self.kind).map_err(|error| unreadable(path, &error))?;
        let blocks = [
            stat.f_blocks.saturating_sub(stat.f_bfree),
            stat.f_bavail,
            stat.f_bfree.saturating_sub(stat.f_bavail),
        ];
        let [used, free, reserved] = blocks.map(|blocks| blocks.saturating_mul(stat.f_frsize) as i64);
        let attributes = |state| [device, self.mode, &self.point, self.kind, state];
        for (state, bytes) in [("used", used), ("free", free), ("reserved", reserved)] {
            system.int("system.filesystem.usage", &attributes(state), bytes);
        }
        for (state, inodes) in [("used", stat.f_files.saturating_sub(stat.f_ffree)), ("free", stat.f_ffree)] {
            system.int("system.filesystem.inodes.usage", &attributes(state), inodes as i64);
        }
        system.double(
            "system.filesystem.utilization",
            &attributes("")[..4],
            ratio(used, used.saturating_add(free)),
        );
        Ok(())
    }
}
