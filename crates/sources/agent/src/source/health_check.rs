//! Ports that answer liveness probes, as the Collector's extension `health_check` does.

use super::Source;
use super::job::Job;
use super::plan::{Emits, SourcePlan, numbered_name};
use super::push::{serve_with_tls, tls};
use super::stop::Stop;
use agent_config::{AgentConfig, HealthCheckConfig};
use axum::http::{StatusCode, Uri};
use axum::response::{IntoResponse as _, Response};
use axum::{Json, Router};
use base::{Error, Result};
use jiff::Timestamp;
use model::BoxFuture;
use serde_json::json;
use std::sync::Arc;
use wire::port::cors::AllowedOrigins;

#[derive(Clone)]
struct HealthCheck(HealthCheckConfig);

pub(super) fn plans(config: &AgentConfig) -> Result<Vec<SourcePlan>> {
    let plan = |(at, own): (usize, &HealthCheckConfig)| {
        let HealthCheckConfig { endpoint, path, .. } = own;
        if !path.starts_with('/')
            || endpoint.rsplit_once(':').is_none_or(|(_, port)| port.parse::<u16>().is_err())
        {
            return Err(Error::invalid(format!(
                "a health check needs an endpoint with a port and a path that begins with a slash, not {endpoint:?} and {path:?}"
            )));
        }
        tls::open(&own.tls)?;
        let source = Box::new(HealthCheck(own.clone()));
        Ok(SourcePlan::new(&numbered_name("health_check", at), Emits::Nothing, None, source)
            .depending_on(own.clone()))
    };
    config.health_checks.iter().enumerate().map(plan).collect()
}

impl HealthCheck {
    fn answer(&self, asked: &str, started: Timestamp, now: Timestamp) -> Response {
        let path = self.0.path.as_str();
        let is_own = if path.ends_with('/') { asked.starts_with(path) } else { asked == path };
        match &self.0.response_body {
            _ if !is_own => StatusCode::NOT_FOUND.into_response(),
            Some(body) => body.clone().into_response(),
            None => {
                let uptime = format!("{}s", now.as_second() - started.as_second());
                Json(json!({"status": "Server available", "upSince": started.to_string(), "uptime": uptime}))
                    .into_response()
            }
        }
    }
}

impl Source for HealthCheck {
    fn run(&self, job: Arc<Job>, mut stop: Stop) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            let clock = job.clock.clone();
            let now = move || Timestamp::from_nanosecond(clock.now_ns().into()).unwrap_or_default();
            let check = self.clone();
            let started = now();
            let router = Router::new()
                .fallback(move |uri: Uri| std::future::ready(check.answer(uri.path(), started, now())));
            serve_with_tls(
                &self.0.endpoint,
                tls::open(&self.0.tls)?,
                router,
                AllowedOrigins::default(),
                &job,
                &mut stop,
            )
            .await;
            Ok(())
        })
    }
}
