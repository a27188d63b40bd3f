//! Tells the errors of background work that may pass from those that last.

use base::{Error, ErrorKind};

/// Whether work that has failed with `error` can succeed later without a restart.
pub fn may_pass(error: &Error) -> bool {
    matches!(error.kind(), ErrorKind::Unavailable | ErrorKind::Cancelled) || is_of_missing_object(error)
}

/// Whether the bucket has not returned an object. It may return it later, or somebody may restore it.
pub fn is_of_missing_object(error: &Error) -> bool {
    let first: &(dyn std::error::Error + 'static) = error;
    let causes = std::iter::successors(Some(first), |cause| cause.source());
    causes.filter_map(|cause| cause.downcast_ref::<Error>()).any(|cause| cause.kind() == ErrorKind::Missing)
}
