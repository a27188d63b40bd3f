//! Stores the metric groups of the Pushgateway API, and writes their samples periodically.
//! `docs/internals/design/ingest.md#pushgateway-groups` has the reasons.
//!
//! | step | module |
//! |---|---|
//! | read the path and the body | `key`, `decode` |
//! | check limits and apply ingest rules | `admission` |
//! | change a group, and check it against the others | `group`, `groups` |
//! | store the changes of a tenant | `stored` |
//! | take over a tenant while the bucket is down | `local_copy` |
//! | write samples and stale markers | `samples`, `worker` |
//! | run a worker for each tenant of this node | `service` |
//! | remove deleted series and removed tenants | `erasure` |
//! | tell rules which tenants are sampled | `sampling` |

mod admission;
mod decode;
mod environment;
mod erasure;
mod group;
mod groups;
mod key;
mod local_copy;
mod samples;
mod sampling;
mod service;
mod stored;
mod worker;

pub use admission::PushRequest;
pub use decode::{PushedFamily, PushedMetrics, Reserve, decode};
pub use environment::Environment;
pub use erasure::{GroupHolder, document_without};
pub use group::{Group, GroupSummary};
pub use groups::parse_document;
pub use key::GroupingKey;
pub use service::{Pushgateway, work_name};

#[cfg(test)]
mod tests;
