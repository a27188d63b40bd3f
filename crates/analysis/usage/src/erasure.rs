//! The delete requests that concern usage.

use crate::reads::is_specific;
use tenant_state::Erasure;

/// Whether `erasure` asks for particular values. A request for all streams, such as `{job=~".+"}`, identifies nobody, and must
/// not remove the tenant's recorded reads or the names in its monthly usage.
pub fn names_values(erasure: &Erasure) -> bool {
    !erasure.rows.removes_streams() || erasure.rows.matchers().iter().any(is_specific)
}
