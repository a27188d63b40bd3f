use super::*;
use std::sync::mpsc;
use std::time::{Duration, Instant};

/// Recurses `levels` times, with a kilobyte of stack in each call.
fn descend(levels: usize) -> usize {
    let frame = std::hint::black_box([1_u8; 1 << 10]);
    if levels == 0 { 0 } else { descend(levels - 1) + usize::from(frame[levels % frame.len()]) }
}

/// A job that runs until the sender of the result is used or dropped.
fn blocking_job(pool: &Pool) -> mpsc::Sender<()> {
    let (release, released) = mpsc::channel::<()>();
    let (started, has_started) = mpsc::channel();
    let _job = pool.run(move || {
        started.send(()).unwrap();
        let _ = released.recv();
    });
    has_started.recv().unwrap();
    release
}

#[test]
fn a_job_may_recurse_deep() {
    let pool = Pool::new(1).unwrap();
    let levels = (STACK_BYTES / 4) >> 10;
    let (sender, receiver) = mpsc::channel();
    let _job = pool.run(move || sender.send(descend(levels)));
    assert_eq!(receiver.recv(), Ok(levels));
}

#[test]
fn jobs_run_in_order_and_no_more_at_a_time_than_allowed() {
    let pool = Pool::new(2).unwrap();
    let blockers = [blocking_job(&pool), blocking_job(&pool)];
    let (sender, receiver) = mpsc::channel();
    let jobs: Vec<_> = (0..100)
        .map(|at| {
            let sender = sender.clone();
            pool.run(move || sender.send(at).unwrap())
        })
        .collect();
    assert!(pool.is_congested());
    assert!(receiver.recv_timeout(Duration::from_millis(20)).is_err(), "both threads are busy");
    // One thread alone keeps the order.
    let [first, second] = blockers;
    drop(first);
    assert_eq!(receiver.iter().take(100).collect::<Vec<_>>(), (0..100).collect::<Vec<_>>());
    assert!(!pool.is_congested());
    drop((jobs, second));
}

#[test]
fn short_work_does_not_wait_for_the_jobs_of_long_work() {
    let pool = Pool::new(1).unwrap();
    let _blocker = blocking_job(&pool.for_work_with(Duration::ZERO));
    let (sender, receiver) = mpsc::channel();
    let job = |name: &'static str| {
        let sender = sender.clone();
        move || {
            std::thread::sleep(Duration::from_millis(2));
            sender.send(name)
        }
    };
    let long = pool.for_work_with(Duration::from_millis(1));
    let short = pool.for_work_with(Duration::from_secs(60));
    let _jobs =
        [long.run(job("long")), long.run(job("long")), short.run(job("short")), short.run(job("short"))];
    assert_eq!(receiver.iter().take(3).collect::<Vec<_>>(), ["long", "short", "short"]);
    assert!(pool.is_congested(), "the second long job waits for the blocker");
}

#[test]
fn siblings_do_not_wait_for_each_other() {
    let pool = Pool::new(1).unwrap();
    let _blocker = blocking_job(&pool);
    let sibling = pool.sibling();
    assert_eq!((sibling.threads(), sibling.is_congested()), (1, false));
    let (sender, receiver) = mpsc::channel();
    let _job = sibling.run(move || sender.send(()));
    assert_eq!(receiver.recv_timeout(Duration::from_secs(10)), Ok(()));
}

#[test]
fn a_job_learns_that_nobody_waits_for_it() {
    let pool = Pool::new(1).unwrap();
    let (started, has_started) = mpsc::channel();
    let (ended, has_ended) = mpsc::channel();
    let job = pool.run(move || {
        started.send(is_cancelled()).unwrap();
        let begun = Instant::now();
        while !is_cancelled() && begun.elapsed() < Duration::from_secs(10) {
            std::thread::yield_now();
        }
        ended.send(check_cancelled().unwrap_err().kind()).unwrap();
    });
    let (unused, never_used) = mpsc::channel();
    let never_run = pool.run(move || unused.send(()));
    assert_eq!(has_started.recv(), Ok(false));
    drop((never_run, job));
    assert_eq!(has_ended.recv(), Ok(ErrorKind::Cancelled));
    let (sender, receiver) = mpsc::channel();
    let _next = pool.run(move || sender.send(is_cancelled()));
    assert_eq!(receiver.recv(), Ok(false), "the flag of one job does not concern the next");
    assert!(never_used.recv().is_err(), "a job that was dropped before its start does not run");
}

#[test]
fn a_panic_ends_only_its_job() {
    let pool = Pool::new(1).unwrap();
    let panicked = pool.run(|| {
        if true {
            panic!("as expected")
        }
    });
    let mut panicked = Box::pin(panicked);
    let (sender, receiver) = mpsc::channel();
    let _next = pool.run(move || sender.send(()));
    assert_eq!(receiver.recv(), Ok(()));
    let mut context = std::task::Context::from_waker(std::task::Waker::noop());
    let std::task::Poll::Ready(result) = panicked.as_mut().poll(&mut context) else { panic!("still runs") };
    assert_eq!(result.unwrap_err().kind(), ErrorKind::Bug);
}
