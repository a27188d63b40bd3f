//! Code shared by Elasticsearch's `_bulk`, JSON lines and Splunk HEC. It stores documents and determines which were rejected.

use crate::upload::Upload;
use crate::{TenantsResult, options};
use api_common::context::Context;
use api_common::error::HttpError;
use api_common::params::Params;
use axum::extract::Request;
use axum::response::{IntoResponse as _, Response};
use config::Role;
use http::{StatusCode, header};
use limits::Limits;
use log_protocols::{Arrival, Documents, DocumentsBuilder, FieldMapping, PendingLines, Rejections};
use model::Signal;
use push_admission::lines::{LineAdmission, LineRejectReason, LineTotals, Repeats, count_discarded};
use push_pipeline::lines;
use std::sync::Arc;
use wire::WireError;
use wire::port::PushError;

/// A decoded request.
pub struct DocumentPush {
    pub upload: Upload,
    pub documents: Arc<Documents>,
    /// The handler acknowledges the lines unless the sender will repeat them.
    pub lines: PendingLines,
}

impl DocumentPush {
    /// Reads `request` with `decode`. `repeats_body` says that a retry of this sender has exactly the same body.
    ///
    /// # Errors
    /// The errors of authorization, of [`Upload::read`] and of `decode`; 400 for invalid parameters.
    pub async fn read<T: Send + 'static>(
        context: &Context,
        tenants: TenantsResult,
        request: Request,
        repeats_body: bool,
        decode: impl FnOnce(&[u8], &Params, &mut DocumentsBuilder<'_>) -> Result<T, WireError> + Send + 'static,
    ) -> Result<(Self, T), PushError> {
        let tenant = tenants?.single()?.clone();
        let (parts, body) = request.into_parts();
        let mut upload = Upload::read(context, &tenant, &parts, body).await?;
        let params = Params::parse(parts.uri.query().unwrap_or_default())?;
        let mapping = FieldMapping::new(&upload.limits, &|name| options::get(&params, &parts.headers, name))?
            .received_at(upload.received_ns, &upload.limits);
        let repeats = context.repeats().clone();
        let node = context.cluster().position(Role::Distributor);
        let now_ns = upload.received_ns;
        let bytes_max = upload.decoded_bytes_max() as usize;
        let work = move |message: &[u8]| -> Result<(Documents, PendingLines, T), WireError> {
            let mut builder = DocumentsBuilder::new(&mapping, bytes_max);
            let decoded = decode(message, &params, &mut builder)?;
            let mut documents = builder.build();
            let repeated_body: &[u8] = if repeats_body { message } else { &[] };
            let lines = repeats
                .assign_times(&mut documents, Arrival { tenant: &tenant, now_ns, node, repeated_body });
            Ok((documents, lines, decoded))
        };
        let (documents, lines, decoded) = upload.compute(work).await??;
        upload.reserve(documents.memory_bytes as u64)?;
        Ok((Self { upload, documents: Arc::new(documents), lines }, decoded))
    }

    /// Stores the lines, and returns the items that were rejected permanently.
    ///
    /// # Errors
    /// The request is too large, or the sender must retry all of it. Some lines may already be stored; a retry gives them the same
    /// timestamps.
    pub async fn store(&self, context: &Context) -> Result<Rejections, PushError> {
        let invalid = self.documents.rejections.count();
        if invalid > 0 {
            let totals = LineTotals { lines: invalid as u64, bytes: 0 };
            count_discarded(
                context.registry(),
                &self.upload.tenant,
                "",
                LineRejectReason::InvalidDocument,
                totals,
            );
            let first = self.documents.rejections.errors().next();
            let reason = LineRejectReason::InvalidDocument;
            let example = first.map_or("", |(_, one)| &one.reason);
            let push = self.upload.push(Signal::Line).await?;
            push.note_discard(context.pushes(), Signal::Line, reason.as_str(), totals.lines, example);
        }
        if self.documents.streams.is_empty() {
            return Ok(self.documents.rejections.clone());
        }
        let documents = self.documents.clone();
        let (outcome, rejections) =
            self.upload.store_lines(move |_, admission| Ok(admit(&documents, admission))).await?;
        lines::check_burst(&outcome)?;
        if let Some(error) = outcome.error.filter(|error| is_temporary(error.status)) {
            return Err(error);
        }
        if let Some((_, blocked)) =
            rejections.errors().find(|(_, rejection)| is_temporary(status(rejection.status)))
        {
            return Err(PushError::new(status(blocked.status), blocked.reason.as_bytes()));
        }
        // More lines were rejected than admission has reported, so ingest rules rejected the rest.
        if outcome.rejected > (rejections.count() - invalid) as u64 {
            return self.add_rejections_of_rules(context, rejections).await;
        }
        Ok(rejections)
    }

    /// Adds the lines that ingest rules rejected to `rejections`. The rules only report a count, but they are stateless, so running them
    /// again on each line alone identifies those lines.
    async fn add_rejections_of_rules(
        &self,
        context: &Context,
        mut rejections: Rejections,
    ) -> Result<Rejections, PushError> {
        let push = self.upload.push(Signal::Line).await?;
        let intake = push.intake.clone();
        let Some(rules) = intake.rules() else { return Ok(rejections) };
        let context_of_job = context.clone();
        let documents = self.documents.clone();
        let find = move || -> base::Result<Rejections> {
            for stream in &documents.streams {
                for line in &stream.lines {
                    let mut admission = lines::admission(context_of_job.pushes(), &push, 0);
                    admission.add(&documents.push(stream, std::slice::from_ref(line)), None);
                    let admitted = push.admit(&admission.finish())?;
                    let rejected = &admitted.outcome().rejected;
                    if rejected.rows > 0 {
                        rejections.add(line.item, StatusCode::BAD_REQUEST.as_u16(), &rejected.reason);
                    }
                }
            }
            Ok(rejections)
        };
        let found = rules.pool(context.pool()).run(find).await;
        found.flatten().map_err(|error| HttpError::from(error).into())
    }
}

/// Validates the `document_*` limits. An invalid value would make every push of documents fail.
///
/// # Errors
/// [`base::ErrorKind::Invalid`], which names the entry.
pub fn check_document_fields(limits: &Limits) -> base::Result<()> {
    FieldMapping::new(limits, &|_| "").map(drop).map_err(|error| base::Error::invalid(error.to_string()))
}

fn admit(documents: &Documents, admission: &mut LineAdmission<'_>) -> Rejections {
    // The `RepeatTracker` has moved equal documents apart, except those with one `_id`.
    admission.set_repeats(Repeats::Copies);
    let mut rejections = documents.rejections.clone();
    for stream in &documents.streams {
        let push = documents.push(stream, &stream.lines);
        admission.add_reporting(&push, None, &mut |positions, status, reason| {
            stream.lines[positions]
                .iter()
                .for_each(|line| rejections.add(line.item, status.as_u16(), reason));
        });
    }
    rejections
}

/// Whether a retry can succeed after `status`.
pub fn is_temporary(status: StatusCode) -> bool {
    status == StatusCode::TOO_MANY_REQUESTS || status.is_server_error()
}

/// The status of a rejected item.
pub fn status(code: u16) -> StatusCode {
    StatusCode::from_u16(code).unwrap_or(StatusCode::BAD_REQUEST)
}

pub fn json_response(status: StatusCode, body: impl Into<Vec<u8>>) -> Response {
    let body: Vec<u8> = body.into();
    super::upload::with_retry_after(
        (status, [(header::CONTENT_TYPE, "application/json")], body).into_response(),
    )
}
