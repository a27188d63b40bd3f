//! Dashboards and alerts that appear with the metrics of known programs.

use base::setting::settings;

settings! {
    /// Dashboards and alerts that appear with the metrics of known programs.
    pub struct IntegrationsConfig {
        /// Directory with further integrations as `.yaml` files, which is read at the start. A file replaces the built-in integration of
        /// its name.
        directory: String = String::new(),
        /// Integrations whose alerts are evaluated for each tenant that has their metrics, such as `[hosts, redis]`, or `[all]`.
        enable_alerts: Vec<String> = Vec::new(),
    }
}
