//! Authentication by tokens and passwords, and the audit log. `api::tenant` decides what an authenticated request may access.

pub mod audit;
pub mod token;
