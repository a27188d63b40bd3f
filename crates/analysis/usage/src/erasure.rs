//! The delete requests that concern usage.

use crate::reads::is_specific;
use tenant_state::Erasure;

/// Whether `erasure` asks for particular values. A request for all streams, such as `{job=~".+"}`, names nobody, and must not cost
/// the tenant its reads and the names on its bills.
pub fn names_values(erasure: &Erasure) -> bool {
    !erasure.rows.removes_streams() || erasure.rows.matchers().iter().any(is_specific)
}
