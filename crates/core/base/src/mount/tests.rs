use super::*;

/// A timeout that no test reaches.
const LONG: Duration = Duration::from_secs(600);

#[test]
fn escape_sequences_are_decoded_once() {
    assert_eq!(unescape(r"/a\040b\011c\012d\134e"), "/a b\tc\nd\\e");
    assert_eq!(unescape(r"/a\134040\134012"), r"/a\040\012");
}

#[test]
fn local_and_other_file_systems_give_their_usage_or_their_error() {
    let dir = tempfile::tempdir().unwrap();
    for fs_type in ["ext4", "nfs"] {
        assert!(usage(dir.path(), fs_type).unwrap().f_frsize > 0);
        let error = usage(&dir.path().join("gone"), fs_type).err().unwrap();
        assert_eq!(error.kind(), io::ErrorKind::NotFound);
    }
}

#[test]
fn a_mount_that_hangs_is_not_asked_again_until_it_answers() {
    let path = Path::new("hung");
    let (resume, resumed) = mpsc::channel::<()>();
    let first = ask(path, Duration::from_millis(10), move |_| resumed.recv().map_err(io::Error::other));
    assert_eq!(first.unwrap_err().kind(), io::ErrorKind::TimedOut);
    assert_eq!(ask(path, LONG, |_| Ok(2)).unwrap_err().kind(), io::ErrorKind::TimedOut);
    assert_eq!(ask(Path::new("beside the hung one"), LONG, |_| Ok(3)).unwrap(), 3);

    let mut asked = ASKED.lock();
    resume.send(()).unwrap();
    ANSWERED.wait_while(&mut asked, |asked| asked.contains_key(path));
    drop(asked);
    assert_eq!(ask(path, LONG, |_| Ok(4)).unwrap(), 4);
}

#[test]
fn a_second_caller_waits_for_an_answer_that_is_not_overdue() {
    let path = Path::new("slow");
    let (start, started) = mpsc::channel();
    let slow = move |_: &Path| {
        start.send(()).unwrap();
        std::thread::sleep(Duration::from_millis(50));
        Ok(1)
    };
    let first = crate::task::spawn_job_thread("first caller", move || ask(path, LONG, slow)).unwrap();
    started.recv().unwrap();
    assert_eq!(ask(path, LONG, |_| Ok(2)).unwrap(), 2);
    assert_eq!(first.join().unwrap().unwrap(), 1);
}
