//! Reports: dashboards that Chromium draws at certain times, and that are sent by mail.

use crate::alerts::{json_response, work_name};
use crate::context::Context;
use crate::error::{HttpError, HttpResult};
use crate::tenant::Tenants;
use alertmanager::silence::repetition::{Repetition, RepetitionConfig};
use alertmanager::tenant::{Attachment, Letter};
use axum::extract::{Path, State};
use base::{Backoff, Error, Result};
use config::reports::ReportConfig;
use config::{Config, Role};
use dashboards::chromium::PageRequest;
use http::StatusCode;
use model::Tenant;
use outbox::{Attempt, retry};
use serde_json::json;
use std::sync::Arc;
use std::time::Duration;

/// Time between two looks at the clock.
const TICK: Duration = Duration::from_secs(10);

/// Attempts to send a report, and the pause between them.
const ATTEMPTS: u32 = 3;
const RETRY_PAUSE: Duration = Duration::from_secs(60);

/// A report with its times.
struct Report {
    config: ReportConfig,
    tenant: Tenant,
    times: Repetition,
}

/// Checks the section `reports`.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] with the key that cannot be used.
pub fn check(config: &Config) -> Result<()> {
    parse(config).map(drop)
}

fn parse(config: &Config) -> Result<Vec<Report>> {
    let settings = &config.reports;
    let report = |own: &ReportConfig| {
        if own.board.is_empty() || own.receiver.is_empty() || own.at.is_empty() {
            return Err(Error::invalid("it needs board, receiver and at"));
        }
        if settings.chromium.is_empty() {
            return Err(Error::invalid("set reports.chromium to the path of Chromium, which draws it"));
        }
        if config.trefoil.require_token
            && settings.token.reveal().is_empty()
            && settings.token_file.is_empty()
        {
            return Err(Error::invalid("set reports.token_file to a file with a token that may read it"));
        }
        let (weekdays, location) = (own.weekdays.clone(), own.location.clone());
        let times =
            RepetitionConfig { weekdays, start_time: own.at.clone(), end_time: own.at.clone(), location };
        Ok(Report { config: own.clone(), tenant: Tenant::new(&own.tenant)?, times: times.try_into()? })
    };
    let named = |own: &ReportConfig| {
        report(own).map_err(|error| Error::invalid(format!("reports: board {:?}: {error}", own.board)))
    };
    settings.boards.iter().map(named).collect()
}

/// Sends the reports at their times, from the node that notifies the receivers of their tenant. `url` is that of this server on its
/// own machine. Must be called inside a tokio runtime.
///
/// # Errors
/// Errors of [`check`].
pub fn start(context: &Context, url: &str) -> Result<()> {
    let prefix = context.config().server.http_path_prefix.trim_end_matches('/');
    context.reports().url.get_or_init(|| format!("{url}{prefix}"));
    for report in parse(context.config())? {
        let (context, report) = (context.clone(), Arc::new(report));
        task::spawn_restarting("report", move || send_on_time(context.clone(), report.clone()));
    }
    Ok(())
}

async fn send_on_time(context: Context, report: Arc<Report>) {
    let mut looked_ns = context.clock().now_ns();
    loop {
        tokio::time::sleep(TICK).await;
        let now_ns = context.clock().now_ns();
        let is_due =
            report.times.next(now_ns).is_some_and(|(start_ns, _)| looked_ns < start_ns && start_ns <= now_ns);
        looked_ns = looked_ns.max(now_ns);
        let cluster = context.cluster();
        if !is_due || !(cluster.is_alone() || cluster.owns(Role::Ruler, &work_name(&report.tenant))) {
            continue;
        }
        let (context, report) = (&context, &report);
        let attempts = retry(Backoff::new(RETRY_PAUSE, RETRY_PAUSE), |attempt| async move {
            let Err(error) = send(context, report).await else { return Attempt::Last(()) };
            tracing::error!(board = report.config.board, attempt, %error, "a board was not sent by mail");
            if attempt < ATTEMPTS { Attempt::Again(None) } else { Attempt::Last(()) }
        });
        attempts.await;
    }
}

/// Draws and sends a report. Returns the answer of the mail server.
async fn send(context: &Context, report: &Report) -> Result<String> {
    let (config, own) = (context.config(), &report.config);
    let service = context
        .services()
        .alertmanager
        .as_ref()
        .ok_or_else(|| Error::invalid("this process has no Alertmanager"))?;
    let alertmanager = service.for_tenant(&report.tenant);
    alertmanager.ready().await;
    let url =
        context.reports().url.get().ok_or_else(|| Error::unavailable("the server is still starting"))?;
    let tenant = if config.auth_enabled { format!("&tenant={}", report.tenant) } else { String::new() };
    let request = PageRequest {
        program: config.reports.chromium.clone().into(),
        profile: std::path::Path::new(&config.common.path_prefix).join("chromium"),
        url: format!("{url}/ui/boards?mode=print&board={}{tenant}&{}", own.board, own.parameters),
        token: connect::secret(config.reports.token.reveal(), &config.reports.token_file)?,
        zone: if own.location.is_empty() { "UTC".to_owned() } else { own.location.clone() },
    };
    let drawing = context.reports().drawing.lock().await;
    let page = task::spawn_blocking_job("report_render", move || dashboards::chromium::draw(&request)).await;
    drop(drawing);
    let page = page.map_err(|error| Error::bug("drawing a board panicked").with_source(error))??;
    let file = |end: &str, media_type, content| Attachment {
        name: format!("{}.{end}", own.board),
        media_type,
        content,
    };
    let letter = Letter {
        text: format!("The board {} is attached, as a picture and as PDF.\r\n", page.title),
        subject: page.title,
        attachments: vec![file("png", "image/png", page.png), file("pdf", "application/pdf", page.pdf)],
    };
    alertmanager.send_letter(&own.receiver, &letter).await
}

/// `POST /trefoil/api/v1/reports/{board}`: sends the reports of a dashboard now.
pub(crate) async fn send_now(
    State(context): State<Context>,
    tenants: Tenants,
    Path(board): Path<String>,
) -> HttpResult {
    let tenant = tenants.single()?;
    let mut reports = parse(context.config())?;
    reports.retain(|report| report.tenant == *tenant && report.config.board == board);
    if reports.is_empty() {
        return Err(HttpError::new(
            StatusCode::NOT_FOUND,
            format!("reports.boards has no entry for the board {board:?}"),
        ));
    }
    // A client that goes away must not release the lock while Chromium still runs.
    let sending = task::spawn_job("report_now", async move {
        let mut answers = Vec::new();
        for report in &reports {
            answers
                .push(json!({"receiver": report.config.receiver, "answer": send(&context, report).await?}));
        }
        Ok::<_, Error>(answers)
    });
    let answers =
        sending.await.map_err(|error| Error::bug("sending a board panicked").with_source(error))??;
    Ok(json_response(&answers.into()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reports_that_could_never_be_sent_are_refused() {
        let error = |change: fn(&mut Config)| {
            let mut config = Config::for_tests();
            config.reports.chromium = "chromium".to_owned();
            let (board, receiver, at) = ("shop".to_owned(), "anna".to_owned(), "08:00".to_owned());
            config.reports.boards.push(ReportConfig { board, receiver, at, ..ReportConfig::default() });
            change(&mut config);
            check(&config).err().map(|error| error.to_string()).unwrap_or_default()
        };
        assert_eq!(error(|_| {}), "");
        assert!(
            error(|config| config.reports.chromium.clear()).contains("board \"shop\": set reports.chromium")
        );
        assert!(error(|config| config.trefoil.require_token = true).contains("reports.token_file"));
        assert!(error(|config| config.reports.boards[0].at = "noon".to_owned()).contains("noon"));
    }
}
