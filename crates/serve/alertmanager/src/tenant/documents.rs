//! Shared parts of the documents of a tenant in the bucket.

use super::acknowledgements::ACKNOWLEDGEMENTS;
use super::on_call::OVERRIDES;
use super::silences::SILENCES;
use super::startup::Readiness;
use super::{Alertmanager, AlertmanagerState, Environment};
use base::{Error, ErrorKind, Result};
use model::BoxFuture;
use std::collections::BTreeMap;

/// Attempts to change a document while another server changes it, too.
pub const CHANGE_ATTEMPTS: usize = 10;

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

pub fn changes_too_often(subject: &str) -> Error {
    Error::new(ErrorKind::Conflict, format!("{subject} of the Alertmanager keeps changing; try again"))
}

/// Random identity of a silence, in the form of a UUID.
pub fn new_id() -> String {
    let bits = (rand::random::<u128>() & !(0xf << 76) & !(0x3 << 62)) | (0x4 << 76) | (0x2 << 62);
    let text = format!("{bits:032x}");
    format!("{}-{}-{}-{}-{}", &text[..8], &text[8..12], &text[12..16], &text[16..20], &text[20..])
}

impl AlertmanagerState {
    async fn refresh(&self, versions: &BTreeMap<String, u64>) -> Result<()> {
        let began_ns = self.environment.clock.now_ns();
        self.refresh_list(&OVERRIDES, versions).await?;
        self.refresh_list(&ACKNOWLEDGEMENTS, versions).await?;
        // New routes send the alerts that have waited at once, so the silences come first. Damaged ones must not hold the routes back.
        let mut silences = Ok(());
        for list in &SILENCES {
            silences = silences.and(self.refresh_list(list, versions).await);
        }
        let known = self.state.lock().own.version;
        if versions.get(&self.config_name()).is_some_and(|version| *version > known) {
            self.read_config().await?;
        }
        silences?;
        self.freshness.note(began_ns);
        Ok(())
    }

    /// Reads the changes of other servers if the last look is long ago, as after a pause of the process.
    pub(super) async fn refresh_if_old(&self) {
        let Environment { clock, documents, .. } = &*self.environment;
        if self.check_ready().is_ok() && self.freshness.is_old(clock) {
            let refresh = async { self.refresh(&documents.watched_versions("").await?).await };
            self.freshness.ensure(clock, Box::pin(refresh)).await;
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
