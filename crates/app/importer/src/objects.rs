//! Imports the rule groups that clients have stored in Loki or Mimir, and Mimir's Alertmanager configurations and silences. They go
//! through the server's ordinary API, and never replace an object that the server has.
//!
//! | object of the bucket | content |
//! |---|---|
//! | `rules/TENANT/NAMESPACE/GROUP`, with both names in Base64 | a rule group |
//! | `alerts/TENANT` | the routes, receivers and templates |
//! | `alertmanager/TENANT/fullstate` | the silences, beside the log of notifications |

mod decode;

pub use decode::decode_untrusted;

use crate::location::{self, Location};
use crate::source::Context;
use crate::{Options, Product, Progress, Server};
use base::{Error, Result};
use bucket::ReadOnlyBucket;
use futures_util::future::LocalBoxFuture;
use model::time::parse_rfc3339;
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

/// Maximum total size of the objects that one import reads from the bucket.
const BYTES_MAX: u64 = 512 << 20;

/// Maximum number of attempts of a request while the server is busy or rate-limits changes, and the pause between attempts.
const ATTEMPTS_MAX: u32 = 60;
const ATTEMPT_PAUSE: Duration = Duration::from_secs(1);

const SILENCES: &str = "/alertmanager/api/v2/silences";
const CONFIGURATION: &str = "/api/v1/alerts";

/// The kinds of object, in upload order. Silences and receivers must exist before the first rule can fire.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Kind {
    Silence,
    Configuration,
    RuleGroup,
}

/// An object in the form of the API.
#[derive(Debug)]
struct Object {
    kind: Kind,
    /// Tenant on the server.
    tenant: String,
    /// Empty except for a rule group.
    namespace: String,
    body: Value,
}

/// The objects that a bucket has for the selected tenants.
pub struct StoredObjects {
    objects: Vec<Object>,
    /// Objects that cannot be read.
    pub problems: Vec<String>,
    server: Arc<dyn Server>,
    rules_path: &'static str,
}

/// The result of the upload of one object.
#[derive(Debug, PartialEq, Eq)]
pub enum Upload {
    Added,
    /// The server had the same object.
    Unchanged,
    /// The server has a different object with that name, and keeps it.
    Differs,
    Failed(String),
}

impl StoredObjects {
    /// Reads the objects at the location of `options`, without the silences that have ended at `now_ns`.
    ///
    /// # Errors
    /// A bucket or the server cannot be used, or tenants would be merged.
    pub fn read(
        options: Options,
        server: Arc<dyn Server>,
        now_ns: i64,
    ) -> LocalBoxFuture<'static, Result<Self>> {
        Box::pin(async move {
            let location = Location::open(&options)?;
            let buckets = buckets(&location, &options)?;
            let progress = Arc::new(Progress::new(Box::new(|_| ())));
            Self::read_in(&Context::new(options, location, server, progress)?, &buckets, now_ns).await
        })
    }

    async fn read_in(context: &Context, buckets: &[ReadOnlyBucket], now_ns: i64) -> Result<Self> {
        let is_mimir = matches!(context.options.product, Product::Mimir);
        let rules_path = if is_mimir { "/prometheus/config/v1/rules" } else { "/loki/api/v1/rules" };
        let mut all =
            Self { objects: Vec::new(), problems: Vec::new(), server: context.server.clone(), rules_path };
        let mut found = Vec::new();
        for bucket in buckets {
            for folder in if is_mimir { &["rules", "alerts", "alertmanager"][..] } else { &["rules"] } {
                let listed = bucket.list(folder).await?.into_iter();
                found.extend(
                    listed.filter_map(|object| Some((kind_and_tenant(&object.name)?, bucket, object))),
                );
            }
        }
        if found.is_empty() {
            return Ok(all);
        }
        // A tenant whose data is imported need not have objects.
        let chosen = context.options.tenants.iter().map(|choice| choice.source.clone());
        let tenants = found.iter().map(|((_, tenant), ..)| tenant.clone()).chain(chosen).collect();
        let targets = context.select_tenants(tenants).await?;
        let mut total_bytes = 0_u64;
        for ((kind, source), bucket, object) in found {
            let Some(target) = targets.iter().find(|target| target.source == source) else { continue };
            total_bytes = total_bytes.saturating_add(object.bytes);
            if total_bytes > BYTES_MAX {
                return Err(Error::limit(
                    "the stored rules and silences have more than 512 MiB; choose fewer tenants with --tenant",
                ));
            }
            let decoded = bucket.get(&object.name).await.and_then(|bytes| match kind {
                Kind::RuleGroup => Ok(vec![decode::rule_group(&bytes)?]),
                Kind::Configuration => {
                    Ok(Vec::from_iter(decode::configuration(&bytes)?.map(|body| (String::new(), body))))
                }
                Kind::Silence => {
                    let silences = decode::silences(&bytes, now_ns)?;
                    Ok(silences.into_iter().map(|body| (String::new(), body)).collect())
                }
            });
            let new = |(namespace, body)| Object { kind, tenant: target.name.clone(), namespace, body };
            match decoded {
                Ok(decoded) => all.objects.extend(decoded.into_iter().map(new)),
                Err(error) => all.problems.push(format!("cannot read {}: {error}", object.name)),
            }
        }
        all.objects.sort_by_key(|object| object.kind);
        Ok(all)
    }

    /// Describes each object, in the order of the uploads.
    pub fn names(&self) -> Vec<String> {
        self.objects.iter().map(Object::name).collect()
    }

    /// Uploads the objects that the server lacks, and passes the name and the result of each to `report`.
    pub fn upload<'a>(&'a self, report: &'a mut dyn FnMut(String, Upload)) -> LocalBoxFuture<'a, ()> {
        Box::pin(async move {
            let mut silences = BTreeMap::new();
            for object in &self.objects {
                let result = self.upload_one(object, &mut silences).await;
                report(object.name(), result.unwrap_or_else(|error| Upload::Failed(error.to_string())));
            }
        })
    }

    /// Uploads one object. `silences` caches the silences that each tenant had before the import.
    async fn upload_one(
        &self,
        object: &Object,
        silences: &mut BTreeMap<String, Vec<Value>>,
    ) -> Result<Upload> {
        let Object { kind, tenant, namespace, body } = object;
        // `is_same` is `None` if the server lacks the object. Otherwise it says whether the server's version
        // is equal.
        let (path, is_same) = match kind {
            Kind::RuleGroup => {
                let path = format!("{}/{}", self.rules_path, escaped(namespace));
                let own = rules::file::parse_group(&body.to_string())?;
                let known = self.send(tenant, &format!("{path}/{}", escaped(&own.name)), None).await?;
                (path, known.map(|text| rules::file::parse_group(&text).is_ok_and(|known| known == own)))
            }
            Kind::Configuration => {
                let known = self.send(tenant, CONFIGURATION, None).await?;
                (
                    CONFIGURATION.to_owned(),
                    known.map(|text| config::yaml::parse(&text).is_ok_and(|known| known == *body)),
                )
            }
            Kind::Silence => {
                if !silences.contains_key(tenant) {
                    let text = self.send(tenant, SILENCES, None).await?.unwrap_or_default();
                    let invalid = |_| Error::invalid("the server does not list its silences");
                    silences.insert(tenant.clone(), serde_json::from_str(&text).map_err(invalid)?);
                }
                // A silence that somebody has changed or ended on the server must not come back.
                let known = silences
                    .get(tenant)
                    .into_iter()
                    .flatten()
                    .filter(|known| subject(known) == subject(body));
                let end_ns = |silence: &Value| parse_rfc3339(silence["endsAt"].as_str()?).ok();
                (SILENCES.to_owned(), known.map(|known| end_ns(known) == end_ns(body)).max())
            }
        };
        Ok(match is_same {
            Some(true) => Upload::Unchanged,
            Some(false) => Upload::Differs,
            None => self.send(tenant, &path, Some(body)).await.map(|_| Upload::Added)?,
        })
    }

    /// Returns the text of the response; `None` if a request without a body finds nothing.
    async fn send(&self, tenant: &str, path: &str, body: Option<&Value>) -> Result<Option<String>> {
        let mut attempts = 1;
        loop {
            match self.server.request(tenant, path, body.map(|body| body.to_string().into())).await? {
                (200..300, text) => return Ok(Some(text)),
                (404, _) if body.is_none() => return Ok(None),
                (429, _) if attempts < ATTEMPTS_MAX => attempts += 1,
                (status, text) => return Err(Error::invalid(format!("{} (status {status})", text.trim()))),
            }
            tokio::time::sleep(ATTEMPT_PAUSE).await;
        }
    }
}

impl Object {
    fn name(&self) -> String {
        let what = match self.kind {
            Kind::RuleGroup => format!("the rule group {} in {:?}", self.body["name"], self.namespace),
            Kind::Configuration => "the Alertmanager configuration".to_owned(),
            Kind::Silence => format!("the silence {}", self.body["comment"]),
        };
        format!("{what} of the tenant {}", self.tenant)
    }
}

/// Returns the buckets that may have objects. Unless Loki's configuration file names a store for rules, the
/// rules are in the same buckets as the chunks.
fn buckets(location: &Location, options: &Options) -> Result<Vec<ReadOnlyBucket>> {
    if matches!(options.product, Product::Loki(_)) {
        let invalid = |error| Error::invalid(format!("cannot use the store of Loki's ruler: {error:#}"));
        if let Some(store) = migrate::source_stores::of_loki_rules(&location.file).map_err(invalid)? {
            return Ok(vec![location::open(store, options)?]);
        }
    }
    Ok(location.buckets.clone())
}

fn kind_and_tenant(name: &str) -> Option<(Kind, String)> {
    let is_base64 = |part: &str| {
        part.len().is_multiple_of(4)
            && part.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_=".contains(&byte))
    };
    // The server may share the bucket. Its own documents lie in the same folders, and their names end with a version.
    let is_version = |part: &str| part.bytes().all(|byte| byte.is_ascii_digit());
    let (kind, tenant) = match name.split('/').collect::<Vec<_>>()[..] {
        ["rules", tenant, namespace, group]
            if is_base64(namespace) && is_base64(group) && !is_version(group) =>
        {
            (Kind::RuleGroup, tenant)
        }
        ["alerts", tenant] => (Kind::Configuration, tenant),
        ["alertmanager", tenant, "fullstate"] => (Kind::Silence, tenant),
        _ => return None,
    };
    Some((kind, tenant.to_owned()))
}

/// Returns the matchers and comment, which identify a silence. The server gives it a new id, and may change its author and start time.
fn subject(silence: &Value) -> (BTreeSet<[String; 4]>, &Value) {
    let fields =
        |matcher: &Value| ["name", "value", "isRegex", "isEqual"].map(|field| matcher[field].to_string());
    (silence["matchers"].as_array().into_iter().flatten().map(fields).collect(), &silence["comment"])
}

/// `name` as one segment of a path.
fn escaped(name: &str) -> String {
    let escape = |byte: u8| {
        if byte.is_ascii_alphanumeric() { char::from(byte).to_string() } else { format!("%{byte:02X}") }
    };
    name.bytes().map(escape).collect()
}
