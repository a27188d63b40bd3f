//! The configuration that a tenant sets, kept as a document in the bucket.

use super::documents::DocumentState;
use super::setup::Allowance;
use super::{Alertmanager, AlertmanagerState, ConfigFiles, Setup};
use crate::author::Author;
use crate::config::EditableText;
use base::Result;
use model::BoxFuture;
use quota::ObjectKind;
use std::sync::Arc;

impl Alertmanager {
    /// Configuration that the tenant has set.
    ///
    /// # Errors
    /// [`ErrorKind::Unavailable`] before it was read.
    pub fn config_files(&self) -> Result<Option<ConfigFiles>> {
        self.shared.check_ready()?;
        let state = self.shared.state.lock();
        Ok(state.own.value.as_ref().map(|own| own.files.clone()))
    }

    /// Sets the configuration of the tenant; `None` deletes it, so that the fallback is used again.
    ///
    /// # Errors
    /// [`ErrorKind::Invalid`] for invalid files, and errors of the bucket.
    pub fn set_config_files(&self, files: Option<ConfigFiles>) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            let mut own = None;
            if let Some(files) = files {
                // Rejects a text with placeholders, which is what a token without access to secrets reads.
                // Storing it would overwrite the secrets.
                EditableText::default().restore(&files.alertmanager_config)?;
                own = Some(Arc::new(
                    self.shared.prepare(files, Author::Tenant, ObjectKind::AlertmanagerConfig).await?,
                ));
            }
            self.shared.check_ready()?;
            self.shared.store_config(own, None).await.map(drop)
        })
    }
}

impl AlertmanagerState {
    pub(super) fn config_name(&self) -> String {
        format!("{}/config", self.tenant)
    }

    /// Prepares the tenant's files outside the threads that serve requests, and charges their memory as
    /// `kind`.
    pub(super) async fn prepare(
        &self,
        files: ConfigFiles,
        author: Author,
        kind: ObjectKind,
    ) -> Result<Setup> {
        let quotas = self.environment.quotas.clone();
        let tenant = self.tenant.clone();
        let replaced = self.state.lock().own.value.as_ref().and_then(|own| own.charge.clone());
        let granted_bytes =
            replaced.filter(|_| kind == ObjectKind::AlertmanagerConfig).map_or(0, |charge| charge.bytes());
        let prepare = move || {
            files
                .setup_of_tenant(author, &Allowance { quotas: &quotas, tenant: &tenant, kind, granted_bytes })
        };
        base::task::run_blocking(prepare).await
    }

    pub(super) async fn read_config(&self) -> Result<()> {
        let Some(document) = self.environment.documents.read(&self.config_name()).await? else {
            return Ok(());
        };
        let text = String::from_utf8_lossy(&document.content).into_owned();
        let mut value = None;
        if !text.is_empty() {
            let files = base::task::run_blocking(move || ConfigFiles::parse(&text)).await?;
            let setup = self.prepare(files, Author::StoredTenant, ObjectKind::AlertmanagerConfig).await?;
            for problem in setup.problems() {
                tracing::error!(tenant = %self.tenant, problem, "the tenant's configuration of the Alertmanager must be changed");
            }
            value = Some(Arc::new(setup));
        }
        self.apply_config(DocumentState { version: document.version, value });
        Ok(())
    }

    /// Stores `value` as the tenant's configuration. Returns `false` if `expected` is set and differs from
    /// the current version.
    pub(super) async fn store_config(
        &self,
        value: Option<Arc<Setup>>,
        expected: Option<u64>,
    ) -> Result<bool> {
        let content = value.as_ref().map_or(Ok(String::new()), |own| own.files.to_yaml())?;
        let name = self.config_name();
        let value = &value;
        let content = content.as_bytes();
        let stored = self.environment.documents.change(&name, |turn| async move {
            if turn.is_repeated() {
                self.read_config().await?;
            }
            let version = self.state.lock().own.version;
            if expected.is_some_and(|expected| expected != version) {
                return Ok(Some(false));
            }
            if let Some(new) = value {
                self.state.lock().check_renamed_schedules(new, self.environment.clock.now_ns())?;
            }
            if !turn.replace(version, content).await? {
                return Ok(None);
            }
            self.apply_config(DocumentState { version: version + 1, value: value.clone() });
            Ok(Some(true))
        });
        stored.await
    }

    /// Uses `config`, unless a newer one is in force already.
    fn apply_config(&self, config: DocumentState<Option<Arc<Setup>>>) {
        let mut state = self.state.lock();
        if config.version > state.own.version {
            if config.value.is_some() && state.own.value.is_none() && !state.fallback.is_built_in {
                tracing::warn!(
                    tenant = %self.tenant,
                    "the tenant's stored configuration of the Alertmanager is used instead of the server's; to use the server's, \
                     delete it on the page Alerts → Delivery"
                );
            }
            state.own = config;
            state.reconfigure(self.environment.clock.now_ns());
            self.has_changed.notify_one();
        }
    }
}
