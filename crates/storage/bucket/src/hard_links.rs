//! Checks whether a directory supports hard links, which are used to create its objects atomically.

use crate::create_only::Flaw;
use base::{Error, ErrorReason, Result};
use rustix::io::Errno;
use std::path::Path;
use std::{fs, io};

/// Errors of file systems that lack hard links: SMB, exFAT and FUSE each have their own.
const UNSUPPORTED: [Errno; 6] =
    [Errno::OPNOTSUPP, Errno::NOTSUP, Errno::NOSYS, Errno::PERM, Errno::MLINK, Errno::INVAL];

/// Links an empty file in `directory`, and removes it. Does blocking disk I/O.
///
/// Fails with [`base::ErrorKind::Unavailable`] if files cannot currently be created in the directory.
pub fn find_flaw(directory: &Path) -> Result<Option<Flaw>> {
    // These are names of temporary files, which are never listed, and are cleaned up after a crash.
    let number = rand::random::<u64>();
    let [file, link] = ["file", "link"].map(|name| directory.join(format!("check-{name}#{number}")));
    let created = base::file::create_directory(directory).and_then(|()| fs::write(&file, []));
    let found = created.and_then(|()| judge(|| fs::hard_link(&file, &link)));
    for path in [file, link] {
        let _ = fs::remove_file(path);
    }
    found.map_err(|cause| {
        let is_full = matches!(cause.kind(), io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded);
        let error =
            Error::unavailable(format!("cannot write to the directory {}: {cause}", directory.display()));
        if is_full { error.with_reason(ErrorReason::DiskFull) } else { error }
    })
}

/// Calls `link` twice. The second call must find the name taken.
fn judge(link: impl Fn() -> io::Result<()>) -> io::Result<Option<Flaw>> {
    match link() {
        Err(error) if Errno::from_io_error(&error).is_some_and(|code| UNSUPPORTED.contains(&code)) => {
            return Ok(Some(Flaw::NoHardLinks(error.to_string())));
        }
        linked => linked?,
    }
    match link() {
        Ok(()) => Ok(Some(Flaw::NoHardLinks("a link replaces an existing file".to_owned()))),
        Err(error) if error.kind() == io::ErrorKind::AlreadyExists => Ok(None),
        Err(error) => Err(error),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_lack_of_hard_links_is_a_flaw() {
        for code in [Errno::OPNOTSUPP, Errno::PERM, Errno::NOSYS] {
            let flaw = judge(|| Err(code.into())).unwrap().unwrap();
            assert!(flaw.to_string().contains("hard links"), "{flaw}");
        }
        assert!(judge(|| Ok(())).unwrap().is_some(), "a link that overwrites");
        for code in [Errno::NOSPC, Errno::IO, Errno::ROFS] {
            assert!(judge(|| Err(code.into())).is_err(), "{code}");
        }
    }

    #[test]
    fn the_check_leaves_no_file() {
        let directory = tempfile::tempdir().unwrap();
        assert_eq!(find_flaw(directory.path()).unwrap(), None);
        assert_eq!(fs::read_dir(directory.path()).unwrap().count(), 0);
    }
}
