//! The events that end a process in order.

/// Returns after Ctrl-C or SIGTERM, or after the panic of a task that the process needs.
pub async fn stop_signal() {
    tokio::select! {
        () = os_signal() => {}
        _ = task::failed() => {}
    }
}

/// Returns after Ctrl-C or SIGTERM.
pub(crate) async fn os_signal() {
    use tokio::signal::unix::{SignalKind, signal};
    let Ok(mut terminate) = signal(SignalKind::terminate()) else {
        // Without a handler SIGTERM kills the process, which loses no acknowledged rows.
        let _ = tokio::signal::ctrl_c().await;
        return;
    };
    tokio::select! {
        _ = tokio::signal::ctrl_c() => {}
        _ = terminate.recv() => {}
    }
}
