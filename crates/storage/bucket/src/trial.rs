//! Tests every operation that a server needs from a store, and removes the objects that it wrote. The results of earlier checks are
//! ignored.

use crate::check::Writers;
use crate::create_only::{CHECK_NAME, Flaw};
use crate::{Bucket, backend, hard_links};
use base::metrics::Registry;
use base::unit::ByteSize;
use base::{Error, ErrorKind, Result};
use bytes::Bytes;
use config::Config;
use futures_util::future::BoxFuture;
use object_store::PutMode;
use std::path::PathBuf;

const CONTENT: &[u8] = b"trial";

/// The result of testing a store's capabilities.
#[derive(Debug)]
pub struct Trial {
    /// Name of the store in messages.
    pub address: String,
    /// Whether the store is an object store and not a local directory.
    pub is_of_object_store: bool,
    /// Each ability that was tried, and the reason if the store lacks it.
    pub abilities: Vec<(&'static str, Option<String>)>,
    /// The most demanding kind of deployment that the store is safe for, or `None` if an ordinary request failed.
    pub safe_for: Option<Writers>,
    /// Advice on what to do if the store's conditional puts are missing or flawed.
    pub advice: Option<&'static str>,
}

impl Trial {
    /// Tries the store of `config`. It creates no directory, and touches no existing object.
    ///
    /// # Errors
    /// [`ErrorKind::Invalid`] for settings with which no request can be made.
    pub fn run(config: &Config) -> BoxFuture<'_, Result<Self>> {
        Box::pin(async move {
            let Some(backend) = backend::open_store(config)? else {
                return Ok(Self::of_directory(config.block_directory()).await);
            };
            let mut config = config.clone();
            config.trefoil.cache_size = ByteSize(0);
            Ok(Self::of_store(&Bucket::open_backend(backend, &config, &Registry::default())?).await)
        })
    }

    fn new(address: String) -> Self {
        Self {
            address,
            is_of_object_store: true,
            abilities: Vec::new(),
            safe_for: Some(Writers::Cluster),
            advice: None,
        }
    }

    async fn of_directory(directory: PathBuf) -> Self {
        let mut trial =
            Self { is_of_object_store: false, ..Self::new(format!("directory {}", directory.display())) };
        let found = base::task::run_blocking(move || {
            let existing = directory.ancestors().find(|path| path.is_dir());
            hard_links::find_flaw(existing.unwrap_or(".".as_ref()))
        });
        trial.note_flaw("hard links", found.await);
        trial
    }

    async fn of_store(bucket: &Bucket) -> Self {
        let mut trial = Self::new(bucket.address().to_owned());
        let name = &format!("{CHECK_NAME}-{:016x}", rand::random::<u64>());
        let put = bucket.send_put(name, Bytes::from_static(CONTENT), PutMode::Overwrite).await;
        let put = put.map_err(|error| match error.kind() {
            ErrorKind::Missing => {
                Error::invalid("the bucket does not exist; create it, or correct its name and endpoint")
            }
            _ => error,
        });
        if !trial.note("write", put) {
            return trial;
        }
        let read = bucket.get_range(name, CONTENT.len() as u64, 1..3).await.and_then(|part| {
            if part == CONTENT[1..3] { Ok(()) } else { Err(Error::corrupt("the store returns other bytes")) }
        });
        trial.note("read", read);
        trial.note("list", bucket.list(name).await.map(drop));
        let other = &format!("{name}-new");
        if trial.note_flaw("conditional puts", bucket.try_conditional_puts(other).await) {
            trial.note_flaw("concurrent conditional puts", bucket.race().await);
        }
        let deleted = bucket.delete(name).await.and(bucket.delete(other).await);
        trial.note("delete", deleted);
        trial
    }

    /// Notes the result of an ordinary request, and returns whether it has worked.
    fn note(&mut self, ability: &'static str, result: Result<()>) -> bool {
        self.note_flaw(ability, result.map(|()| None))
    }

    /// Records the result for `ability`, and returns whether it has worked. A flaw lowers `safe_for`, and an
    /// error clears it.
    fn note_flaw(&mut self, ability: &'static str, found: Result<Option<Flaw>>) -> bool {
        let reason = match found {
            Ok(None) => None,
            Ok(Some(flaw)) => {
                let writers =
                    if flaw == Flaw::NotAtomic { Writers::SingleServer } else { Writers::SingleWriter };
                self.safe_for = self.safe_for.map(|_| writers);
                self.advice = Some(flaw.advice(&self.address));
                Some(format!("it {flaw}"))
            }
            Err(error) => {
                self.safe_for = None;
                Some(error.to_string())
            }
        };
        let has_worked = reason.is_none();
        self.abilities.push((ability, reason));
        has_worked
    }
}
