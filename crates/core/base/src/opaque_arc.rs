//! A shared pointer that keeps large components cheap to compile.

use std::borrow::Borrow;
use std::fmt;
use std::ops::Deref;
use std::sync::Arc;

/// An [`Arc`] that hides the fields of `T` from the compiler's checks.
///
/// For each future, the compiler proves again that every type that the future can reach is `Send`, and each
/// crate compiles the code that drops these types. Neither step looks inside a trait object. An access costs
/// an indirect call, so use this for components that many futures hold, and not for data in loops over rows.
pub struct OpaqueArc<T>(Arc<dyn Borrow<T> + Send + Sync>);

impl<T: Send + Sync + 'static> OpaqueArc<T> {
    /// Moves `value` to the heap.
    pub fn new(value: T) -> Self {
        Self(Arc::new(value))
    }
}

impl<T> Deref for OpaqueArc<T> {
    type Target = T;

    fn deref(&self) -> &T {
        (*self.0).borrow()
    }
}

impl<T> Clone for OpaqueArc<T> {
    fn clone(&self) -> Self {
        Self(self.0.clone())
    }
}

impl<T: fmt::Debug> fmt::Debug for OpaqueArc<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        (**self).fmt(f)
    }
}
