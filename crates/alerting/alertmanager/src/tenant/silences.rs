//! Creates, changes and expires the silences of a tenant, under its limits.
//!
//! `set_silence` compiles the matchers, and stores the edit that `SilenceChange::plan` computes. If a limit
//! rejects the edit, it deletes expired silences and tries again. If an update is still rejected, it deletes
//! the replaced silence instead of keeping it as expired.

use super::documents::new_id;
use super::lists::{Document, Edit, Items, List};
use super::{Alertmanager, AlertmanagerState, State};
use crate::silence::{CompiledSilence, Silence, Silences, not_found, record};
use base::unit::DAY_NS;
use base::{Error, ErrorKind, Result};
use label_access::Policy;
use model::BoxFuture;
use quota::{Limit, ObjectKind, limit};
use std::sync::Arc;

/// Time for which ended silences are listed.
const SILENCE_RETENTION_NS: i64 = 5 * DAY_NS;

/// Maximum number of old silences that one change deletes from each list.
const DELETIONS_MAX: usize = 1024;

/// Memory of the compiled matchers of one silence.
const MATCHERS_BYTES_MAX: Limit = Limit::fixed(8 << 20);

/// The three documents with silences: one-time silences, recurring silences, and silences of restricted
/// callers. They are separate because a program that knows only the first would treat a recurring silence as
/// continuous, and apply a restricted one to all alerts.
pub(super) const SILENCES: [List<Silences>; 3] = [
    List { document: Document::LastingSilences, in_state: |state| &mut state.silences[LASTING] },
    List { document: Document::RepeatedSilences, in_state: |state| &mut state.silences[REPEATED] },
    List { document: Document::RestrictedSilences, in_state: |state| &mut state.silences[RESTRICTED] },
];
const LASTING: usize = 0;
const REPEATED: usize = 1;
const RESTRICTED: usize = 2;

impl Items for Silences {
    type Item = CompiledSilence;

    fn parse(json: &[u8]) -> Result<CompiledSilence> {
        CompiledSilence::new(record::decode(json)?, &|_| Ok(()))
    }

    fn key(item: &CompiledSilence) -> String {
        item.silence.id.clone()
    }

    fn json(item: &CompiledSilence) -> serde_json::Result<Vec<u8>> {
        record::encode(&item.silence)
    }

    fn all(&self) -> Vec<CompiledSilence> {
        self.iter().cloned().collect()
    }

    fn apply(&mut self, edit: Edit<CompiledSilence>) {
        edit.removed.iter().for_each(|id| self.remove(id));
        edit.put.into_iter().for_each(|silence| self.insert(silence));
    }

    fn memory_bytes(&self) -> u64 {
        Self::memory_bytes(self)
    }
}

impl State {
    pub(super) fn silence_count(&self) -> usize {
        self.silences.iter().map(Silences::count).sum()
    }

    /// The silence `id`, with the index of its list in `SILENCES`.
    fn silence(&self, id: &str) -> Option<(usize, &CompiledSilence)> {
        self.silences.iter().enumerate().find_map(|(list, silences)| Some((list, silences.get(id)?)))
    }
}

/// A request to create or change a silence.
struct SilenceChange {
    requested: CompiledSilence,
    list: usize,
    /// Identity of a new silence, the same in all attempts.
    new_id: String,
    now_ns: i64,
}

impl SilenceChange {
    /// Returns the edit of the list and the id of the silence. Unless `keeps_replaced` is set, a replaced
    /// silence is deleted instead of expired, so that a tenant at a limit can still edit.
    fn plan(&self, state: &State, keeps_replaced: bool) -> Result<(Edit<CompiledSilence>, String)> {
        if state.silence(&self.new_id).is_some() {
            return Ok((Edit::default(), self.new_id.clone()));
        }
        // Ignore a stored silence with another policy: it has arrived from another node in the meantime, and
        // the caller's access to it was not checked.
        let known = state
            .silence(&self.requested.silence.id)
            .filter(|(_, known)| known.silence.policy == self.requested.silence.policy);
        let silence = Silence::clone(&self.requested.silence);
        let silence = silence.settled(known.map(|(_, known)| &*known.silence), self.now_ns, &self.new_id)?;
        // Treat the request as a retry of an earlier one only if it leaves no replaced silence to be expired.
        let may_be_retry = silence.id == self.new_id
            && known.is_none_or(|(_, known)| known.silence.expired(self.now_ns).is_none());
        let earlier = || state.silences[self.list].iter().find(|earlier| silence.retries(&earlier.silence));
        if let Some(earlier) = may_be_retry.then(earlier).flatten() {
            return Ok((Edit::default(), earlier.silence.id.clone()));
        }
        let id = silence.id.clone();
        let mut edit = Edit::default();
        edit.put.push(self.requested.with(silence));
        edit.growth_bytes = self.requested.memory_bytes();
        match known {
            // The known silence is overwritten or deleted, so the number of silences does not grow.
            Some((list, known)) if known.silence.id == id || !keeps_replaced => {
                edit.growth_bytes = edit.growth_bytes.saturating_sub(known.memory_bytes());
                edit.removed
                    .extend((list == self.list && known.silence.id != id).then(|| known.silence.id.clone()));
            }
            // A silence is added. The one that it replaces is expired here if it is in the same list.
            _ => {
                state.quotas.check_count(&state.tenant, ObjectKind::Silence, state.silence_count() + 1)?;
                let replaced = known.filter(|(list, _)| *list == self.list);
                edit.put.extend(
                    replaced.and_then(|(_, known)| Some(known.with(known.silence.expired(self.now_ns)?))),
                );
            }
        }
        Ok((edit, id))
    }
}

impl Alertmanager {
    /// The silences that are within `policy`.
    ///
    /// # Errors
    /// [`ErrorKind::Unavailable`] before they were read.
    pub fn silences(&self, policy: &Policy) -> Result<Vec<Arc<Silence>>> {
        self.shared.check_ready()?;
        let state = self.shared.state.lock();
        let all = state.silences.iter().flat_map(Silences::iter).map(|compiled| &compiled.silence);
        Ok(all.filter(|silence| policy.may_access(&silence.policy)).cloned().collect())
    }

    /// The silence `id`, if it is within `policy`.
    ///
    /// # Errors
    /// [`ErrorKind::Missing`], and [`ErrorKind::Unavailable`] before silences were read.
    pub fn silence(&self, id: &str, policy: &Policy) -> Result<Arc<Silence>> {
        self.shared.check_ready()?;
        let state = self.shared.state.lock();
        let found = state.silence(id).map(|(_, compiled)| compiled.silence.clone());
        found.filter(|silence| policy.may_access(&silence.policy)).ok_or_else(|| not_found(id))
    }

    /// Creates or updates a silence and returns its id. Changing more than the end time expires the old
    /// silence and creates a new one, unless it is recurring. The policy in `silence` is the caller's; an
    /// update keeps the policy of the old silence.
    ///
    /// # Errors
    /// [`ErrorKind::Missing`] for an unknown identity, [`ErrorKind::Invalid`] for invalid values, [`ErrorKind::Limit`]; errors of the
    /// bucket.
    pub fn set_silence(&self, mut silence: Silence) -> BoxFuture<'_, Result<String>> {
        Box::pin(async move {
            let shared = &self.shared;
            let now_ns = self.shared.environment.clock.now_ns();
            shared.delete_old_silences().await?;
            let known = shared.state.lock().silence(&silence.id).map(|(list, known)| (list, known.clone()));
            if known.is_some() {
                silence.policy = self.silence(&silence.id, &silence.policy)?.policy.clone();
            }
            let list = match &silence.repeats {
                _ if !silence.policy.is_unrestricted() => RESTRICTED,
                Some(_) => REPEATED,
                None => LASTING,
            };
            if known.as_ref().is_some_and(|(_, known)| known.silence.repeats.is_some())
                && silence.repeats.is_none()
            {
                return Err(Error::invalid(format!(
                    "the silence {} repeats, but the change says nothing of it: name repeats as well, or make another silence",
                    silence.id
                )));
            }
            let compiler = shared.clone();
            let older = known.as_ref().map(|(_, known)| known.clone());
            let requested =
                base::task::run_blocking(move || compiler.compile(silence, older.as_ref())).await?;
            let change = SilenceChange { requested, list, new_id: new_id(), now_ns };
            let mut result = shared.write_silence(&change, true).await;
            if is_refused(&result) && shared.delete_expired_silences().await? {
                result = shared.write_silence(&change, true).await;
            }
            let is_at_limit = is_refused(&result);
            if is_at_limit && known.is_some() {
                result = shared.write_silence(&change, false).await;
            }
            let id = result?;
            // If a one-time silence was changed into a recurring one, the original in the other list must be
            // ended.
            match known.filter(|(known_list, _)| *known_list != list) {
                Some((list, known)) if is_at_limit => {
                    let delete = |_: &State, _| {
                        Ok(Edit { removed: vec![known.silence.id.clone()], ..Edit::default() })
                    };
                    shared.change_list(&SILENCES[list], &delete).await?;
                }
                Some((_, known)) => self.expire_silence(&known.silence.id, &known.silence.policy).await?,
                None => {}
            }
            Ok(id)
        })
    }

    /// Expires a silence that is within `policy`. Limits never prevent this.
    ///
    /// # Errors
    /// [`ErrorKind::Missing`] for an unknown identity; errors of the bucket.
    pub fn expire_silence<'a>(&'a self, id: &'a str, policy: &'a Policy) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let now_ns = self.shared.environment.clock.now_ns();
            let list = self.shared.state.lock().silence(id).map_or(LASTING, |(list, _)| list);
            let expire = |state: &State, _| {
                let known =
                    state.silences[list].get(id).filter(|known| policy.may_access(&known.silence.policy));
                let known = known.ok_or_else(|| not_found(id))?;
                let put = known.silence.expired(now_ns).map(|silence| known.with(silence));
                Ok(Edit { put: put.into_iter().collect(), ..Edit::default() })
            };
            self.shared.change_list(&SILENCES[list], &expire).await?;
            self.shared.delete_old_silences().await
        })
    }
}

fn is_refused(result: &Result<String>) -> bool {
    result.as_ref().is_err_and(|error| matches!(error.kind(), ErrorKind::Limit | ErrorKind::Busy))
}

impl AlertmanagerState {
    /// Checks the size of `silence` and compiles it. An update may exceed the limits if it is no larger than
    /// the `older` silence. Blocks.
    fn compile(&self, silence: Silence, older: Option<&CompiledSilence>) -> Result<CompiledSilence> {
        let quotas = &self.environment.quotas;
        let size_bytes = silence.size_bytes();
        let check =
            |limit, value, subject| quotas.check(&self.tenant, ObjectKind::Silence, limit, value, subject);
        if older.is_none_or(|older| size_bytes > older.silence.size_bytes()) {
            let limits = quotas.limits(&self.tenant);
            check(
                limit!(limits.alertmanager_max_silence_size_bytes, bytes),
                size_bytes,
                "the size of the silence in bytes",
            )?;
        }
        let check_memory = |bytes| {
            if older.is_some_and(|older| bytes <= older.memory_bytes()) {
                Ok(())
            } else {
                check(
                    MATCHERS_BYTES_MAX,
                    bytes,
                    "the memory of the compiled matchers of the silence in bytes",
                )
            }
        };
        let compiled = CompiledSilence::new(silence, &check_memory)?;
        compiled.check_matchers()?;
        Ok(compiled)
    }

    async fn write_silence(&self, change: &SilenceChange, keeps_replaced: bool) -> Result<String> {
        let id = parking_lot::Mutex::new(String::new());
        let plan = |state: &State, _| {
            let (edit, planned_id) = change.plan(state, keeps_replaced)?;
            *id.lock() = planned_id;
            Ok(edit)
        };
        self.change_list(&SILENCES[change.list], &plan).await?;
        Ok(id.into_inner())
    }

    /// Deletes expired silences to free memory, because a tenant can only expire silences and not delete them. Returns whether
    /// any were deleted. If the tenant has reached the limit on the number of silences, none are deleted, as in Mimir.
    async fn delete_expired_silences(&self) -> Result<bool> {
        let count = || self.state.lock().silence_count();
        let before = count();
        let limits = self.environment.quotas.limits(&self.tenant);
        if limit!(limits.alertmanager_max_silences_count).allows(before as u64 + 1) {
            self.delete_silences_ended_before(self.environment.clock.confirmed_ns().saturating_add(1))
                .await?;
        }
        Ok(count() < before)
    }

    async fn delete_old_silences(&self) -> Result<()> {
        self.delete_silences_ended_before(self.environment.clock.confirmed_ns() - SILENCE_RETENTION_NS).await
    }

    async fn delete_silences_ended_before(&self, time_ns: i64) -> Result<()> {
        for (at, list) in SILENCES.iter().enumerate() {
            let delete = |state: &State, _| {
                let old = state.silences[at].ended_before(time_ns).take(DELETIONS_MAX);
                Ok(Edit { removed: old.map(str::to_owned).collect(), ..Edit::default() })
            };
            self.change_list(list, &delete).await?;
        }
        Ok(())
    }
}
