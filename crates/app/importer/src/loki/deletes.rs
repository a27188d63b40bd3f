//! Reads Loki's delete requests and its retention, so that deleted or expired logs are not imported. If they
//! cannot be read or evaluated, nothing is imported.
//!
//! `DeleteRequests` collects the requests from the bucket, a file or Loki's API. `of_tenant` compiles those
//! of one tenant into `Deletes`, and `Deletes::filters` returns the ones that apply to a chunk.

use super::{DeleteSource, LokiOptions, index};
use crate::loki_files::{DeleteRequest, MAX_DELETE_FILE_BYTES};
use crate::retention::Retention;
use crate::source::{Context, work_id};
use base::unit::Period;
use base::{Clock, Error, Result};
use logql::run::pipeline::{Pipeline, PipelineOutput, StreamPipeline};
use logql_syntax::ast::Expr;
use model::{Labels, Matcher, Signal};
use serde_json::Value;
use std::collections::BTreeSet;
use std::fmt::Display;
use std::io::Read as _;
use std::ops::RangeInclusive;
use std::path::Path;

/// The requests of all tenants.
pub struct DeleteRequests<'a> {
    context: &'a Context,
    options: &'a LokiOptions,
    requests: Vec<DeleteRequest>,
    /// Folders of the bucket whose requests were read.
    folders: BTreeSet<String>,
    /// The content of a JSON file with delete requests. It names no tenant, so it applies to every tenant.
    json: Option<Vec<u8>>,
    /// Loki's per-tenant limits.
    overrides: Value,
}

fn unreadable(place: impl Display, error: impl Display) -> Error {
    Error::invalid(format!(
        "cannot read Loki's delete requests in {place}: {error}. Deleted logs could come back, so nothing is imported; set \
         --delete-requests to the URL of Loki's compactor, to a file, or to none"
    ))
}

/// Whether `other` has a delete request that `current` lacks and that is newer than all requests in `current`. An older request
/// that `current` lacks was cancelled.
fn has_newer_request(other: &[DeleteRequest], current: &[DeleteRequest]) -> bool {
    let newest_ns = current.iter().map(|request| request.created_ns).max();
    let known: BTreeSet<_> = current.iter().map(|request| (&request.tenant, &request.id)).collect();
    other.iter().any(|request| {
        Some(request.created_ns) > newest_ns && !known.contains(&(&request.tenant, &request.id))
    })
}

/// Whether Loki's retention must be applied during the import. That is so if its compactor has retention
/// enabled and `--list-chunks` imports chunks without an index entry.
fn has_retention(context: &Context, options: &LokiOptions) -> bool {
    let enabled = &context.location.file["compactor"]["retention_enabled"];
    options.list_chunks && (*enabled == true || *enabled == "true")
}

impl<'a> DeleteRequests<'a> {
    /// Reads Loki's per-tenant overrides if its retention must be applied. The requests are read later.
    pub fn new(context: &'a Context, options: &'a LokiOptions) -> Result<Self> {
        let file = &context.location.file;
        let mut overrides = Value::Null;
        let paths = file["runtime_config"]["file"]
            .as_str()
            .or(file["limits_config"]["per_tenant_override_config"].as_str());
        for path in paths
            .unwrap_or_default()
            .split(',')
            .filter(|path| !path.is_empty() && has_retention(context, options))
        {
            let file = migrate::read_yaml(Path::new(path), context.options.expand_env).map_err(|error| {
                Error::invalid(format!(
                    "--list-chunks needs the retention in Loki's runtime configuration: {error:#}"
                ))
            })?;
            for (tenant, limits) in file["overrides"].as_object().into_iter().flatten() {
                for (key, value) in limits.as_object().into_iter().flatten() {
                    overrides[tenant][key] = value.clone();
                }
            }
        }
        Ok(Self { context, options, requests: Vec::new(), folders: BTreeSet::new(), json: None, overrides })
    }

    /// Reads the requests in the bucket or in the user's file.
    pub async fn read_stored(&mut self) -> Result<()> {
        if let DeleteSource::File(path) = &self.options.deletes {
            let mut bytes = Vec::new();
            let read = std::fs::File::open(path)
                .and_then(|file| file.take(MAX_DELETE_FILE_BYTES as u64 + 1).read_to_end(&mut bytes));
            read.map_err(|error| unreadable(path.display(), error))?;
            if bytes.trim_ascii_start().starts_with(b"[") {
                self.json = Some(bytes);
            } else {
                self.requests = crate::loki_files::read_delete_requests(&bytes)
                    .map_err(|error| unreadable(path.display(), error))?;
            }
        }
        let file = &self.context.location.file;
        let setting = |keys: [&str; 2]| {
            keys.iter().find_map(|key| file["compactor"][key].as_str().filter(|text| !text.is_empty()))
        };
        // Fails if Loki keeps its delete requests in a store that no schema period uses.
        let mut periods = file["schema_config"]["configs"].as_array().into_iter().flatten();
        let is_s3 = |name: &str| ["s3", "aws"].contains(&name);
        if let (DeleteSource::Bucket, Some(store)) =
            (&self.options.deletes, setting(["delete_request_store", "shared_store"]))
            && !periods.any(|period| {
                period["object_store"]
                    .as_str()
                    .is_some_and(|name| name == store || is_s3(name) && is_s3(store))
            })
        {
            return Err(unreadable(format!("the store {store:?}"), "it is not a store of schema_config"));
        }
        let mut prefixes = index::prefixes(self.context, self.options);
        let own = setting(["delete_request_store_key_prefix", "shared_store_key_prefix"]).unwrap_or("index");
        prefixes.insert(own.trim_matches('/').to_owned());
        for prefix in prefixes {
            self.read_folder(format!("{prefix}/delete_requests").trim_start_matches('/')).await?;
        }
        Ok(())
    }

    /// Reads the requests in a folder of the buckets, unless this was done before.
    pub async fn read_folder(&mut self, folder: &str) -> Result<()> {
        if !matches!(self.options.deletes, DeleteSource::Bucket) || self.folders.contains(folder) {
            return Ok(());
        }
        for bucket in &self.context.location.buckets {
            let mut objects = bucket.list(folder).await?;
            objects.retain(|object| {
                matches!(
                    crate::loki_files::Object::parse(&object.name),
                    crate::loki_files::Object::DeleteRequests
                )
            });
            // If there is a SQLite file, the BoltDB file is outdated or a copy, unless Loki has switched back to BoltDB.
            objects.sort_by_key(|object| !object.name.contains(".sqlite"));
            let mut current: Option<Vec<DeleteRequest>> = None;
            for object in &objects {
                if object.bytes > MAX_DELETE_FILE_BYTES as u64 {
                    return Err(unreadable(
                        &object.name,
                        format!("it has more than {MAX_DELETE_FILE_BYTES} bytes"),
                    ));
                }
                let requests = bucket
                    .get(&object.name)
                    .await
                    .and_then(|bytes| crate::loki_files::read_delete_requests(&bytes));
                let requests = requests.map_err(|error| unreadable(&object.name, error))?;
                match &current {
                    None => current = Some(requests),
                    Some(current) if has_newer_request(&requests, current) => {
                        return Err(unreadable(
                            folder,
                            "the BoltDB file has a newer request than the SQLite file",
                        ));
                    }
                    Some(_) => {}
                }
            }
            if let Some(requests) = current {
                self.requests.extend(requests);
                self.folders.insert(folder.to_owned());
            }
        }
        Ok(())
    }

    /// Reads the requests of `tenant` from Loki's API, or from a saved response of it.
    pub async fn ask_loki(&mut self, tenant: &str) -> Result<()> {
        let requests = match (&self.options.deletes, &self.json) {
            (DeleteSource::File(path), Some(json)) => crate::loki_files::parse_delete_requests(tenant, json)
                .map_err(|error| unreadable(path.display(), error))?,
            (DeleteSource::Api(loki), _) => {
                let requests =
                    loki.request(tenant, "/loki/api/v1/delete", None).await.and_then(|(status, text)| {
                        match status {
                            200 => crate::loki_files::parse_delete_requests(tenant, text.as_bytes()),
                            _ => Err(Error::invalid(format!(
                                "status {status} for the tenant {tenant:?}: {}",
                                text.trim()
                            ))),
                        }
                    });
                requests.map_err(|error| unreadable(loki.address(), error))?
            }
            _ => Vec::new(),
        };
        self.requests.extend(requests);
        Ok(())
    }

    /// Compiles the requests of `tenant`.
    pub fn of_tenant(&self, tenant: &str) -> Result<Deletes> {
        let retention = self.retention(tenant)?;
        let mut deletes = Deletes { filters: Vec::new(), digest: retention.oldest_ns() as u64, retention };
        let applies = |request: &&DeleteRequest| {
            request.tenant == tenant && (!request.processed || self.options.list_chunks)
        };
        for request in self.requests.iter().filter(applies) {
            let DeleteRequest { id, query, start_ns, end_ns, processed, .. } = request;
            deletes.filters.push(Filter::compile(request).map_err(|error| {
                Error::invalid(format!(
                    "cannot apply the delete request {id} of the tenant {tenant:?}, {query}: {error}. Nothing is imported; wait until \
                     Loki has processed the request, or pass an equivalent one with --delete-requests FILE"
                ))
            })?);
            deletes.digest = deletes
                .digest
                .wrapping_add(work_id(&[format!("{start_ns} {end_ns} {processed} {query}").as_bytes()]));
        }
        Ok(deletes)
    }

    fn retention(&self, tenant: &str) -> Result<Retention> {
        if !has_retention(self.context, self.options) {
            return Ok(Retention::default());
        }
        let sections = [&self.overrides[tenant], &self.context.location.file["limits_config"]];
        let limit = |key: &str| {
            sections.iter().find_map(|limits| limits.get(key).filter(|value| !value.is_null())).cloned()
        };
        let invalid =
            |error| Error::invalid(format!("cannot read Loki's retention of the tenant {tenant:?}: {error}"));
        let period =
            limit("retention_period").map_or(Ok(Period(0)), serde_json::from_value).map_err(invalid)?;
        let rules =
            limit("retention_stream").map_or(Ok(Vec::new()), serde_json::from_value).map_err(invalid)?;
        Retention::new(Signal::Line, period, rules, Clock::System.now_ns())
    }

    /// Returns the notes of a plan that applies `count` requests.
    pub fn notes(&self, count: usize) -> Vec<String> {
        let mut notes = vec![match self.options.deletes {
            DeleteSource::None => "Delete requests are ignored.".to_owned(),
            DeleteSource::Bucket if self.folders.is_empty() => {
                "The bucket has no delete requests. If Loki keeps them elsewhere, set --delete-requests."
                    .to_owned()
            }
            _ => format!("Delete requests that are applied: {count}."),
        }];
        if has_retention(self.context, self.options) {
            notes.push("Loki's retention applies to chunks without an index entry.".to_owned());
        } else if self.options.list_chunks {
            notes.push(
                "No retention of Loki is known, so expired logs can come back; --from leaves them out."
                    .to_owned(),
            );
        }
        notes
    }
}

/// The delete requests and the retention of one tenant in Loki.
pub struct Deletes {
    filters: Vec<Filter>,
    /// A hash that changes whenever the requests or the start of the retention change.
    pub digest: u64,
    /// Loki's retention, for chunks without an index entry.
    pub retention: Retention,
}

struct Filter {
    times_ns: RangeInclusive<i64>,
    matchers: Vec<Matcher>,
    pipeline: Pipeline,
    is_processed: bool,
}

impl Filter {
    fn compile(request: &DeleteRequest) -> Result<Self> {
        let Expr::Log(log) = logql_syntax::parse(&request.query)? else {
            return Err(Error::invalid("it is not a log query"));
        };
        let pipeline = Pipeline::compile(&log.stages, PipelineOutput::Lines)?;
        Ok(Self {
            times_ns: request.start_ns..=request.end_ns,
            matchers: log.matchers,
            pipeline,
            is_processed: request.processed,
        })
    }
}

/// A line is deleted if its timestamp is in this range and it passes this pipeline. As in Loki, that includes lines with a parser error.
pub type LineFilter = (RangeInclusive<i64>, StreamPipeline);

impl Deletes {
    pub fn count(&self) -> usize {
        self.filters.len()
    }

    /// Returns the filters for a chunk. Processed delete requests do not apply to indexed chunks: Loki has already rewritten
    /// these chunks, so a matching line arrived after the deletion, and Loki returns it.
    pub fn filters(
        &self,
        labels: &Labels,
        times_ns: &RangeInclusive<i64>,
        is_indexed: bool,
    ) -> Vec<LineFilter> {
        let applies = |filter: &&Filter| {
            !(filter.is_processed && is_indexed)
                && filter.times_ns.start() <= times_ns.end()
                && times_ns.start() <= filter.times_ns.end()
                && filter.matchers.iter().all(|matcher| matcher.matches_labels(labels.as_ref()))
        };
        self.filters
            .iter()
            .filter(applies)
            .map(|filter| (filter.times_ns.clone(), filter.pipeline.for_stream(labels)))
            .collect()
    }
}

#[cfg(test)]
mod tests;
