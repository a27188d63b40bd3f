//! Removes from a backup's documents the values that delete requests have erased since. Each function returns `None` if it finds none.
//!
//! A request that can still be cancelled does not erase values here if the service that owns the document
//! hides them itself, and erases them when the request is due.

use alertmanager::tenant::Acknowledgement;
use anyhow::Result;
use model::Labels;
use pins::Pin;
use std::sync::Arc;
use tenant_state::{Erasure, ErasureStage};

fn processed(erasures: &[Erasure]) -> Vec<Erasure> {
    erasures.iter().filter(|erasure| erasure.stage == ErasureStage::Due).cloned().collect()
}

pub fn from_acknowledgements(_: &str, content: &[u8], erasures: &[Erasure]) -> Result<Option<Vec<u8>>> {
    let saved: Vec<Acknowledgement> = serde_json::from_slice(content)?;
    let erasures = processed(erasures);
    let is_covered = |labels: &Labels| erasures.iter().any(|one| one.values.covers_labels(labels.as_ref()));
    let mut rest = saved.clone();
    for acknowledgement in &mut rest {
        acknowledgement.labels.take_if(|labels| is_covered(labels));
    }
    Ok((rest != saved).then(|| serde_json::to_vec(&rest)).transpose()?)
}

pub fn from_pins(_: &str, content: &[u8], erasures: &[Erasure]) -> Result<Option<Vec<u8>>> {
    let saved: Vec<Arc<Pin>> = serde_json::from_slice(content)?;
    let mut rest = pins::without_deleted_values(saved.clone(), &processed(erasures));
    rest.retain(|pin| pin.subjects != pins::Subjects::default());
    Ok((rest != saved).then(|| serde_json::to_vec(&rest)).transpose()?)
}

/// A server removes series from its groups without waiting for the cancel period, so all requests count.
pub fn from_push_groups(_: &str, content: &[u8], erasures: &[Erasure]) -> Result<Option<Vec<u8>>> {
    Ok(pushgateway::document_without(content, erasures)?)
}

pub fn from_usage(name: &str, content: &[u8], erasures: &[Erasure]) -> Result<Option<Vec<u8>>> {
    Ok(usage::document_without(name, content, &processed(erasures))?)
}
