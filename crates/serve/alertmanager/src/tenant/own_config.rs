//! The configuration that a tenant sets, kept as a document in the bucket.

use super::documents::{CHANGE_ATTEMPTS, DocumentState, changes_too_often};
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
                // A text that a token without the permission has read would replace the secrets by their placeholders.
                EditableText::default().restore(&files.alertmanager_config)?;
                own = Some(Arc::new(
                    self.shared.prepare(files, Author::Tenant, ObjectKind::AlertmanagerConfig).await?,
                ));
            }
            self.shared.check_ready()?;
            for _ in 0..CHANGE_ATTEMPTS {
                let version = self.shared.state.lock().own.version;
                if self.shared.replace_config(DocumentState { version, value: own.clone() }).await? {
                    return Ok(());
                }
                self.shared.read_config().await?;
            }
            Err(changes_too_often("the configuration"))
        })
    }
}

impl AlertmanagerState {
    pub(super) fn config_name(&self) -> String {
        format!("{}/config", self.tenant)
    }

    /// Prepares files of the tenant outside of the threads that answer requests, and charges their memory as `kind`.
    pub(super) async fn prepare(
        &self,
        files: ConfigFiles,
        author: Author,
        kind: ObjectKind,
    ) -> Result<Setup> {
        let (quotas, tenant) = (self.environment.quotas.clone(), self.tenant.clone());
        let replaced = self.state.lock().own.value.as_ref().and_then(|own| own.charge.clone());
        let granted_bytes =
            replaced.filter(|_| kind == ObjectKind::AlertmanagerConfig).map_or(0, |charge| charge.bytes());
        let prepare = move || {
            files
                .setup_of_tenant(author, &Allowance { quotas: &quotas, tenant: &tenant, kind, granted_bytes })
        };
        task::run_blocking(prepare).await
    }

    pub(super) async fn read_config(&self) -> Result<()> {
        let Some(document) = self.environment.documents.read(&self.config_name()).await? else {
            return Ok(());
        };
        let text = String::from_utf8_lossy(&document.content).into_owned();
        let mut value = None;
        if !text.is_empty() {
            let files = task::run_blocking(move || ConfigFiles::parse(&text)).await?;
            let setup = self.prepare(files, Author::StoredTenant, ObjectKind::AlertmanagerConfig).await?;
            for problem in setup.problems() {
                tracing::error!(tenant = %self.tenant, problem, "the tenant's configuration of the Alertmanager must be changed");
            }
            value = Some(Arc::new(setup));
        }
        self.apply_config(DocumentState { version: document.version, value });
        Ok(())
    }

    /// Replaces the version of the configuration that `config` names by its value. Returns `false` if another server has replaced it
    /// already.
    pub(super) async fn replace_config(&self, config: DocumentState<Option<Arc<Setup>>>) -> Result<bool> {
        let DocumentState { version, value } = config;
        let content = value.as_ref().map_or(Ok(String::new()), |own| own.files.to_yaml())?;
        let is_replaced =
            self.environment.documents.replace(&self.config_name(), version, content.as_bytes()).await?;
        if is_replaced {
            self.apply_config(DocumentState { version: version + 1, value });
        }
        Ok(is_replaced)
    }

    /// Uses `config`, unless a newer one is in force already.
    fn apply_config(&self, config: DocumentState<Option<Arc<Setup>>>) {
        let mut state = self.state.lock();
        if config.version > state.own.version {
            state.own = config;
            state.reconfigure(self.environment.clock.now_ns());
            self.has_changed.notify_one();
        }
    }
}
