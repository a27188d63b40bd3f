use super::*;
use crate::append::{Ack, RejectReason, RejectedStream};
use crate::batch::Batch;
use crate::select::BoxFuture;
use futures_util::FutureExt as _;
use parking_lot::Mutex;

fn selector(matchers: &[(&str, MatchOp, &str)]) -> Vec<Matcher> {
    matchers.iter().map(|(name, op, value)| Matcher::new(name, *op, value).unwrap()).collect()
}

#[test]
fn only_selectors_that_name_the_streams_match_them() {
    use MatchOp::{Equal, NotEqual, NotRegex, Regex};
    let of_user = Labels::from_pairs([("job", "trefoil/server"), ("service_name", "trefoil")]);
    for (matchers, own_count) in [
        (&[][..], 0),
        (&[("service_name", Regex, ".+")], 0),
        (&[("service_name", Regex, "shop|trefoil")], 0),
        (&[("job", Regex, ".+/.+")], 0),
        (&[("job", NotEqual, "trefoil/audit")], 0),
        (&[("job", NotRegex, "trefoil/a.*"), ("pod", Equal, "")], 0),
        (&[("service_name", Equal, "trefoil")], 5),
        (&[("job", Equal, "trefoil/audit")], 1),
        (&[("job", Regex, "shop|trefoil/.*notifications"), ("service_name", Regex, ".+")], 3),
    ] {
        let written = selector(matchers);
        let narrowed = OwnStream::exclude_unless_named(written.clone()).unwrap();
        let matches = |matchers: &[Matcher], labels: &Labels| {
            matchers.iter().all(|matcher| matcher.matches_labels(labels.as_ref()))
        };
        let own = OwnStream::ALL.into_iter().filter(|own| matches(&narrowed, &own.labels()));
        assert_eq!(own.count(), own_count, "{matchers:?}");
        assert_eq!(matches(&narrowed, &of_user), matches(&written, &of_user), "{matchers:?}");
    }
}

#[test]
fn a_selector_that_cannot_match_the_streams_stays_as_it_is() {
    for matcher in [("app", MatchOp::Regex, ".+"), ("service_name", MatchOp::Equal, "shop")] {
        assert_eq!(OwnStream::exclude_unless_named(selector(&[matcher])).unwrap(), selector(&[matcher]));
    }
}

/// A store that rejects the batches for which `rejects` holds.
struct Store {
    rejects: fn(&Batch) -> bool,
    stored: Mutex<Vec<Batch>>,
}

impl Append for Store {
    fn append(&self, batch: Batch) -> BoxFuture<'_, Result<Ack>> {
        let mut rejected = Vec::new();
        if (self.rejects)(&batch) {
            rejected.push(RejectedStream { stream: 0, reason: RejectReason::OwnerLimit { limit: 1 } });
        } else {
            self.stored.lock().push(batch);
        }
        Box::pin(std::future::ready(Ok(Ack { rejected })))
    }
}

/// Writes three lines of which two fill a batch. Returns the number of lines in each stored batch, and whether it is an import.
fn write_to(rejects: fn(&Batch) -> bool) -> Result<Vec<(usize, bool)>> {
    let store = Store { rejects, stored: Mutex::default() };
    let lines = [1, 2, 3].map(|ts_ns| (ts_ns, "x".repeat(BATCH_BYTES_MAX / 2)));
    OwnStream::AlertHistory.write(&store, &Tenant::single(), &lines, 3).now_or_never().unwrap()?;
    let count = |batch: &Batch| batch.streams().map(|stream| stream.rows().count()).sum();
    Ok(store.stored.into_inner().iter().map(|batch| (count(batch), batch.is_import())).collect())
}

#[test]
fn lines_pass_the_limits_or_the_write_fails() {
    assert_eq!(write_to(|batch| !batch.is_backfill()).unwrap(), [(2, false), (1, false)]);
    let error = write_to(|_| true).unwrap_err();
    assert!(error.to_string().contains("rejects trefoil/alerts"), "{error}");
}
