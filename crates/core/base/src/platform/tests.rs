//! These tests hold on both systems.

use super::*;
use rustix::process::{Resource, getrlimit};
use std::fs::{self, File};
use std::io::ErrorKind;
use std::net::{TcpListener, TcpStream};
use std::os::fd::AsFd as _;
use std::sync::mpsc;
use std::time::{Duration, Instant};

#[test]
fn the_host_has_a_name_a_boot_and_memory() {
    assert!(!host_name().is_empty() && !host_name().ends_with('\n'));
    assert_eq!(boot_id().unwrap().len(), 36);
    assert!(memory_limit().unwrap().bytes > 64 << 20);
}

#[test]
fn the_usage_of_the_process_has_plausible_units() {
    let _files: Vec<File> = (0..50).map(|_| tempfile::tempfile().unwrap()).collect();
    let _memory = std::hint::black_box(vec![1_u8; 32 << 20]);
    let usage = process_usage();
    let now_seconds = crate::Clock::System.now_ns() as f64 / 1e9;
    assert!((0.0..3600.0).contains(&usage.cpu_seconds.unwrap()), "{usage:?}");
    assert!((usage.start_seconds.unwrap() - now_seconds).abs() < 3600.0, "{usage:?}");
    assert!(usage.open_files.unwrap() >= 50, "{usage:?}");
    for bytes in [usage.resident_bytes, anonymous_memory_bytes()] {
        assert!((32 << 20..usage.virtual_bytes.unwrap()).contains(&bytes.unwrap()), "{bytes:?} {usage:?}");
    }
}

#[test]
fn the_limit_of_open_files_rises_above_that_of_shells() {
    let mut limit = getrlimit(Resource::Nofile);
    limit.current = Some(256);
    rustix::process::setrlimit(Resource::Nofile, limit).unwrap();
    raise_open_files_limit().unwrap();
    assert!(getrlimit(Resource::Nofile).current.unwrap() > 256);
}

#[test]
fn a_thread_is_seen_to_sleep_and_to_have_woken() {
    let (wake, woken) = mpsc::channel::<()>();
    let thread = std::thread::Builder::new().name("sleeper".to_owned());
    let thread = thread.spawn(move || woken.iter().count()).unwrap();
    let sleeps_after = |activity: Option<u64>| {
        let started = Instant::now();
        loop {
            let mut states = thread_ids().into_iter().filter_map(thread_state);
            match states.find(|state| state.name == "sleeper") {
                Some(state) if state.is_sleeping && Some(state.activity) > activity => return state.activity,
                state => assert!(started.elapsed() < Duration::from_secs(60), "{state:?}"),
            }
            std::thread::sleep(Duration::from_millis(1));
        }
    };
    let before = sleeps_after(None);
    wake.send(()).unwrap();
    sleeps_after(Some(before));
    drop(wake);
    thread.join().unwrap();
}

#[test]
fn only_tcp_takes_a_timeout_for_acknowledgements() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let stream = TcpStream::connect(listener.local_addr().unwrap()).unwrap();
    set_unacknowledged_timeout(stream.as_fd(), Duration::from_secs(10)).unwrap();
    let datagrams = std::net::UdpSocket::bind("127.0.0.1:0").unwrap();
    assert!(set_unacknowledged_timeout(datagrams.as_fd(), Duration::from_secs(10)).is_err());
}

#[test]
fn a_port_of_the_loopback_address_cannot_be_taken_for_all_addresses() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let all = ([0, 0, 0, 0], listener.local_addr().unwrap().port()).into();
    let second = check_port_is_free(all).and_then(|()| TcpListener::bind(all));
    assert_eq!(second.unwrap_err().kind(), ErrorKind::AddrInUse);
}

/// Set `TMPDIR` to run it on the other kind of file system.
#[test]
fn names_are_compared_as_the_file_system_does() {
    let root = tempfile::tempdir().unwrap();
    // The name of the second directory has no letters, so its entries must tell.
    for directory in ["data", "1"].map(|name| root.path().join(name)) {
        fs::create_dir_all(directory.join("Team")).unwrap();
        let ignores_case = fs::create_dir(directory.join("team")).is_err();
        assert!(!has_other_case(&directory, "Team").unwrap());
        assert!(!has_other_case(&directory, "other").unwrap());
        assert_eq!(has_other_case(&directory, "team").unwrap(), ignores_case);
        assert_eq!(has_other_case(&directory, "TEAM").unwrap(), ignores_case);
        assert_eq!(may_ignore_case(&directory), ignores_case);
    }
}
