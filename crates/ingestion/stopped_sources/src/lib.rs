//! Knows which of Trefoil's own sources of data have stopped, so that rules do not mistake missing data for a real change.
//! `docs/internals/design/alerts.md` has the reasons.
//!
//! ```text
//! overdue Scrapes, Report of each other source ─▶ Tracker ─▶ Stops ─▶ rules, status and metric
//!                                                  ▲   │
//!                                                  │   ▼
//!                                      Announcement of each member, by gossip
//! ```

mod announcement;
mod feed;
mod scrapes;
mod source;
mod stop;
mod tracker;

pub use announcement::Announcement;
pub use feed::{Feed, LabelValues, target_id};
pub use scrapes::{SCRAPE_DUE, Scrapes, Targets};
pub use source::{Report, Source, SourceKind};
pub use stop::{CATCH_UP_NS, RECOVERY_NS_MAX, Stop, Stops};
pub use tracker::{Peer, PeerState, Tracker};
