//! Configuration as people read and change it: without its secrets, which stay when it is changed.

use super::documents::DocumentState;
use super::{Alertmanager, ConfigFiles, Setup};
use crate::config::EditableText;
use base::{Error, ErrorKind, Result};
use model::BoxFuture;
use std::sync::Arc;

/// Configuration in force, for people who may change it.
#[derive(Clone, Debug)]
pub struct EditableConfig {
    /// Whether the tenant has set it; otherwise it is that of the server.
    pub is_own: bool,
    /// Version that a change replaces.
    pub version: u64,
    /// Files with placeholders for all secrets.
    pub files: ConfigFiles,
    /// The same configuration as it is used.
    pub setup: Arc<Setup>,
}

impl Alertmanager {
    /// Configuration in force.
    ///
    /// # Errors
    /// [`ErrorKind::Unavailable`] before it was read.
    pub fn editable_config(&self) -> Result<EditableConfig> {
        self.shared.check_ready()?;
        let state = self.shared.state.lock();
        let (is_own, version, setup) = (state.own.value.is_some(), state.own.version, state.setup().clone());
        drop(state);
        let alertmanager_config = editable_text(&setup, is_own).text;
        let files = ConfigFiles { alertmanager_config, template_files: setup.files.template_files.clone() };
        Ok(EditableConfig { is_own, version, files, setup })
    }

    /// Prepares `files`, a changed form of [`EditableConfig::files`] in this `version`, without using it.
    ///
    /// # Errors
    /// [`ErrorKind::Conflict`] if there is a newer version, [`ErrorKind::Invalid`] for a configuration that a tenant cannot set.
    pub fn check_config(&self, files: ConfigFiles, version: u64) -> Result<Setup> {
        self.shared.check_ready()?;
        let state = self.shared.state.lock();
        if state.own.version != version {
            return Err(changed_meanwhile());
        }
        let own = state.own.value.clone();
        drop(state);
        // Secrets of the server are not for tenants, who could send them anywhere.
        let secrets = own.map(|own| editable_text(&own, true)).unwrap_or_default();
        let alertmanager_config = secrets.restore(&files.alertmanager_config)?;
        ConfigFiles { alertmanager_config, ..files }.setup_without_files()
    }

    /// Sets the configuration of the tenant to `files`, a changed form of [`EditableConfig::files`] in this `version`.
    ///
    /// # Errors
    /// Errors of [`Alertmanager::check_config`] and of the bucket.
    pub fn change_config(&self, files: ConfigFiles, version: u64) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            let value = Some(Arc::new(self.check_config(files, version)?));
            match self.shared.replace_config(DocumentState { version, value }).await? {
                true => Ok(()),
                false => {
                    self.shared.read_config().await?;
                    Err(changed_meanwhile())
                }
            }
        })
    }
}

fn editable_text(setup: &Setup, is_own: bool) -> EditableText {
    EditableText::new(&setup.files.alertmanager_config, is_own)
}

fn changed_meanwhile() -> Error {
    Error::new(ErrorKind::Conflict, "somebody else has changed the configuration meanwhile; read it again")
}
