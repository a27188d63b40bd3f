//! The length of tests that repeat random histories or inputs.

/// Gives campaigns their full length if it is set. `cargo x test --full` and continuous integration set it.
pub const FULL_CAMPAIGNS_VARIABLE: &str = "TREFOIL_FULL_CAMPAIGNS";

/// Chooses between the `short` and the `full` length of a campaign.
pub fn campaign<T>(short: T, full: T) -> T {
    if std::env::var_os(FULL_CAMPAIGNS_VARIABLE).is_some() { full } else { short }
}
