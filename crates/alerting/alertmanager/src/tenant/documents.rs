//! Helpers that are common to all of a tenant's documents in the bucket.

use super::acknowledgements::ACKNOWLEDGEMENTS;
use super::on_call::OVERRIDES;
use super::silences::SILENCES;
use super::startup::Readiness;
use super::{Alertmanager, AlertmanagerState};
use base::{Error, ErrorKind, Result};
use model::BoxFuture;
use std::collections::BTreeMap;
use std::sync::Arc;
use tenant_state::Documents;

/// Returns the Alertmanagers that run in this process. They share their [`Documents`], and therefore the time
/// of the last check for changes.
pub(crate) type Siblings = Box<dyn Fn() -> Vec<Arc<Alertmanager>> + Send + Sync>;

/// Content of a document.
#[derive(Clone, Debug, Default)]
pub struct DocumentState<T> {
    /// Version of the document; 0 before the first.
    pub version: u64,
    /// Content.
    pub value: T,
}

impl Alertmanager {
    /// Reads what other servers have changed. `versions` are the newest versions of all documents by name.
    ///
    /// # Errors
    /// Errors of the bucket, and damaged documents.
    pub fn refresh<'a>(&'a self, versions: &'a BTreeMap<String, u64>) -> BoxFuture<'a, Result<()>> {
        Box::pin(self.shared.refresh(versions))
    }
}

/// Reads what other servers have changed for `alertmanagers`. Returns a transient error if there was one, and
/// logs other errors.
pub(crate) async fn refresh_all(documents: &Documents, alertmanagers: Vec<Arc<Alertmanager>>) -> Result<()> {
    let versions = documents.watched_versions("").await?;
    let mut result = Ok(());
    for alertmanager in alertmanagers {
        match alertmanager.refresh(&versions).await {
            Ok(()) => {}
            Err(error) if matches!(error.kind(), ErrorKind::Unavailable | ErrorKind::Busy) => {
                result = Err(error);
            }
            Err(error) => {
                tracing::error!(%error, "cannot read a changed configuration or silence of the Alertmanager");
            }
        }
    }
    result
}

/// Generates a random id in the form of a version 4 UUID.
pub fn new_id() -> String {
    let bits = (rand::random::<u128>() & !(0xf << 76) & !(0x3 << 62)) | (0x4 << 76) | (0x2 << 62);
    let text = format!("{bits:032x}");
    format!("{}-{}-{}-{}-{}", &text[..8], &text[8..12], &text[12..16], &text[16..20], &text[20..])
}

impl AlertmanagerState {
    async fn refresh(&self, versions: &BTreeMap<String, u64>) -> Result<()> {
        self.refresh_list(&OVERRIDES, versions).await?;
        self.refresh_list(&ACKNOWLEDGEMENTS, versions).await?;
        // New routes send the waiting alerts at once, so the silences are read first. Damaged silences must not keep the routes
        // from being read.
        let mut silences = Ok(());
        for list in &SILENCES {
            silences = silences.and(self.refresh_list(list, versions).await);
        }
        let known = self.state.lock().own.version;
        if versions.get(&self.config_name()).is_some_and(|version| *version > known) {
            self.read_config().await?;
        }
        silences
    }

    /// Reads the changes of other servers if the last check was long ago, for example after the process was
    /// paused.
    pub(super) async fn refresh_if_old(&self) {
        let documents = &self.environment.documents;
        let refresh = async {
            // This tenant comes first, because the time may not suffice for all.
            let own = self.refresh(&documents.watched_versions("").await?).await;
            refresh_all(documents, (self.siblings)()).await.and(own)
        };
        if self.check_ready().is_ok() {
            documents.refresh_if_old(|| Box::pin(refresh)).await;
        }
    }

    pub(super) fn check_ready(&self) -> Result<()> {
        match &*self.readiness.borrow() {
            Readiness::Ready => Ok(()),
            Readiness::Reading => Err(Error::unavailable("the Alertmanager is still reading its state")),
            Readiness::Failed(cause) => Err(Error::unavailable(format!(
                "the Alertmanager cannot read its routes and silences: {cause}"
            ))),
        }
    }
}
