//! The steps of a move, which are numbered objects in the previous bucket. `docs/internals/format/cluster.md` has the format.

use super::{FOLDER, names_in, read_text, target};
use crate::Bucket;
use crate::create_only::Flaw;
use base::{Error, Result};
use bytes::Bytes;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// A step of a move, which says how all processes use the buckets from now on.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "step", rename_all = "lowercase")]
pub enum Step {
    /// The processes use the previous bucket.
    #[default]
    Run,
    /// The processes only read the previous bucket, while the process with the key `copier` copies the last objects.
    Pause { copier: String },
    /// The processes use the bucket whose claim has the id `claim`. `to` is that bucket's name for messages.
    Switch { claim: String, to: String },
}

/// A step with its number, which is 0 before the first one.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Position {
    pub number: u64,
    pub step: Step,
}

impl Position {
    /// The last step in `previous`.
    pub async fn read(previous: &Bucket) -> Result<Self> {
        let names = names_in(previous, &format!("{FOLDER}/steps")).await?;
        let Some(number) = names.iter().filter_map(|name| name.parse().ok()).max() else {
            return Ok(Self::default());
        };
        let name = step_name(number);
        let text = read_text(previous, &name).await?.unwrap_or_default();
        let step = serde_json::from_str(&text).map_err(|error| {
            Error::corrupt(format!("{}: {name} is damaged, or from a later release", previous.place()))
                .with_source(error)
        })?;
        Ok(Self { number, step })
    }

    /// Makes `step` the next one, unless another process has been faster.
    pub async fn append(&self, previous: &Bucket, step: &Step) -> Result<()> {
        let bytes = serde_json::to_vec(step)
            .map_err(|e| Error::bug("cannot write a step of the move").with_source(e))?;
        previous.create(&step_name(self.number.saturating_add(1)), bytes.into()).await.map(drop)
    }

    /// Records that the process with `key` has finished its writes, and will not write during this pause.
    pub async fn confirm(&self, previous: &Bucket, key: &str) -> Result<()> {
        previous.put(&format!("{}/{key}", self.confirmation_folder()), Bytes::from_static(b"paused")).await
    }

    /// The keys of the processes that have confirmed this pause.
    pub async fn confirmations(&self, previous: &Bucket) -> Result<BTreeSet<String>> {
        names_in(previous, &self.confirmation_folder()).await
    }

    fn confirmation_folder(&self) -> String {
        format!("{FOLDER}/paused/{}", self.number)
    }
}

fn step_name(number: u64) -> String {
    format!("{FOLDER}/steps/{number:010}")
}

/// Checks whether the installation has moved out of `bucket`, or has not finished moving into it. This usually takes one request.
pub async fn find_flaw(bucket: &Bucket) -> Result<Option<Flaw>> {
    if bucket.list(FOLDER).await?.is_empty() {
        return Ok(None);
    }
    if let Step::Switch { to, .. } = Position::read(bucket).await?.step {
        return Ok(Some(Flaw::MovedAway(to)));
    }
    let claim = if target::has_arrived(bucket).await? { None } else { target::read_claim(bucket).await? };
    Ok(claim.map(|claim| Flaw::Incomplete(claim.from)))
}
