//! Pins keep the data of a time range beyond retention. People and firing alerts create them; see `docs/internals/design/retention.md#pins`.

mod alert_links;
mod alerts;
mod erasure;
mod pin;
mod places;
mod selections;
mod service;
mod size;
mod store;

pub use alerts::PinningSink;
pub use erasure::without_deleted_values;
pub use pin::{Pin, Subjects};
pub use selections::SAMPLES_LEAD_NS;
pub use service::PinService;
pub use size::Stores;
pub use store::PinStore;

#[cfg(test)]
mod tests;
