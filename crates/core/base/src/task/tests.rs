use super::*;
use crate::metrics::Registry;
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, LazyLock};

/// The value of the counter of `task`.
fn panics(task: &str) -> Option<u32> {
    static REGISTRY: LazyLock<Registry> = LazyLock::new(Registry::default);
    count_panics_in(&REGISTRY);
    let start = format!("trefoil_task_panics_total{{task=\"{task}\"}} ");
    REGISTRY.render().lines().find_map(|line| line.strip_prefix(&start)?.parse().ok())
}

#[tokio::test(start_paused = true)]
async fn a_restarting_task_runs_until_it_ends_without_a_panic() {
    assert_eq!(panics("flaky"), None);
    let runs = Arc::new(AtomicU32::new(0));
    let started = Instant::now();
    let counted = runs.clone();
    let handle = spawn_restarting("flaky", move || {
        let run = counted.fetch_add(1, Ordering::Relaxed);
        assert!(run != 1, "a panic while the future is made");
        async move { assert!(run >= 3) }
    });
    assert_eq!(panics("flaky"), Some(0));
    handle.await.unwrap();
    assert_eq!((runs.load(Ordering::Relaxed), panics("flaky")), (4, Some(3)));
    assert!(started.elapsed() >= 5 * RESTART_PAUSE_MIN, "{:?}", started.elapsed());
}

/// One test has all steps, because the failure of the process cannot be taken back.
#[tokio::test]
async fn only_the_panic_of_a_needed_task_fails_the_process() {
    assert_eq!(panics("job"), None);
    assert!(spawn_job("job", async { panic!("in a job") }).await.unwrap_err().is_panic());
    assert!(spawn_job_thread("job", || panic!("in a thread")).unwrap().join().is_err());
    let mut group = Group::<()>::new();
    group.spawn_job("job", async { panic!("in a group") });
    assert!(group.join_next().await.unwrap().unwrap_err().is_panic());
    assert!(spawn_blocking_job("job", || panic!("in a blocking job")).await.unwrap_err().is_panic());
    assert!(spawn_job("job", run_blocking(|| panic!("in a step"))).await.unwrap_err().is_panic());
    assert_eq!(panics("job"), Some(5));

    assert_eq!(spawn("finite", async { 7 }).await.unwrap(), 7);
    let aborted = spawn("aborted", std::future::pending::<()>());
    aborted.abort();
    assert!(aborted.await.unwrap_err().is_cancelled());
    assert!(check().is_ok() && failed().now_or_never().is_none());

    let number = 7;
    spawn("flush", async move { panic!("number {number}") });
    let error = failed().await.to_string();
    assert!(error.starts_with("the task \"flush\" panicked: number 7;"), "{error}");
    assert!(spawn_thread("later", || panic!("a consequence")).unwrap().join().is_err());
    assert_eq!(run_main(async { panic!("another consequence") }).await, None::<()>);
    assert_eq!(check().unwrap_err().to_string(), error);
    assert_eq!(["flush", "later", "main"].map(panics), [Some(1); 3]);
}
