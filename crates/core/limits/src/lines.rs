//! Limits of log lines and labels whose defaults keep a row, and whose stated values reject it.

use crate::Limits;
use base::unit::{DAY_NS, Period};

/// The age limit that `reject_old_samples: true` stands for, as in Loki.
const LOKI_AGE_MAX: Period = Period(7 * DAY_NS);

const YEAR_NS: i64 = 365 * DAY_NS;

/// Number of labels beyond which a stream is rejected although its surplus could become metadata.
const MOVABLE_LABELS_MAX: usize = 256;

/// Length of the longest value that is stored as a label, unless `max_label_value_length` is set.
const STORED_VALUE_BYTES_MAX: usize = 2048;

/// Length of a label value beyond which a stream is rejected although the label could become metadata.
const MOVABLE_VALUE_BYTES_MAX: usize = 64 << 10;

impl Limits {
    /// Makes the limits that a file or its overrides state reject lines, as in Loki. `is_set` says whether they have a key.
    pub fn enforce_stated(&mut self, is_set: &dyn Fn(&str) -> bool) {
        let states_length = is_set("max_line_size") || is_set("max_line_size_truncate");
        if states_length && !is_set("shorten_long_lines") {
            self.shorten_long_lines = false;
        }
        let states_rejection = is_set("reject_old_samples") && !is_set("reject_old_samples_max_age");
        if states_rejection && self.accepts_any_age() {
            self.reject_old_samples_max_age = LOKI_AGE_MAX;
        }
    }

    /// Whether only implausible times are rejected as too old.
    pub fn accepts_any_age(&self) -> bool {
        self.reject_old_samples && self.reject_old_samples_max_age.is_zero()
    }

    /// Limits the age of lines to a year, or to a longer retention, for a server with several tenants. Each day of old lines takes a block
    /// of its own, so one tenant could otherwise hold up the flushes of all.
    pub fn bound_age(&mut self) {
        if self.accepts_any_age() {
            self.reject_old_samples_max_age = self.retention_period.max(Period(YEAR_NS));
        }
    }

    /// Time of the oldest line that a live push can have at `now_ns`.
    pub fn oldest_line_ns(&self, now_ns: i64) -> i64 {
        let oldest_ns = if self.accepts_any_age() {
            // A time in seconds, milliseconds or microseconds falls into 1970. So can the time of a host without a clock.
            YEAR_NS.min(now_ns.saturating_sub(YEAR_NS))
        } else if self.reject_old_samples {
            now_ns.saturating_sub(self.reject_old_samples_max_age.ns())
        } else {
            0
        };
        // Lines before 1970 are mistakes of the client. Loki cannot store them either.
        oldest_ns.max(0)
    }

    /// Whether a line above `max_line_size` is shortened instead of rejected.
    pub fn truncates_lines(&self) -> bool {
        self.shorten_long_lines || self.max_line_size_truncate
    }

    /// Whether the surplus labels of a stream become structured metadata.
    pub fn moves_surplus_labels(&self) -> bool {
        self.max_label_names_per_series == 0 && self.allow_structured_metadata
    }

    /// Number of labels beyond which a log stream is rejected.
    pub fn stream_labels_max(&self) -> usize {
        if self.max_label_names_per_series == 0 {
            MOVABLE_LABELS_MAX
        } else {
            self.max_label_names_per_series
        }
    }

    /// Whether a long label value is shortened or becomes structured metadata, instead of being rejected.
    pub fn accepts_long_values(&self) -> bool {
        self.max_label_value_length == 0
    }

    /// Length of the longest value that is stored as a label.
    pub fn label_value_bytes_max(&self) -> usize {
        if self.accepts_long_values() { STORED_VALUE_BYTES_MAX } else { self.max_label_value_length }
    }

    /// Length of a label value beyond which a log stream is rejected.
    pub fn stream_value_bytes_max(&self) -> usize {
        if self.accepts_long_values() { MOVABLE_VALUE_BYTES_MAX } else { self.max_label_value_length }
    }

    /// The selectors and names by which these limits treat stored log streams.
    pub fn texts_with_stream_labels(&self) -> impl Iterator<Item = &str> {
        let retention = self.retention_stream.iter().map(|rule| &rule.selector);
        let mappings =
            self.policy_stream_mapping.values().chain(self.default_policy_stream_mappings.values());
        let policies = mappings.flatten().map(|mapping| &mapping.selector);
        let enforced = self.enforced_labels.iter().chain(self.policy_enforced_labels.values().flatten());
        let names = enforced.chain(&self.required_labels).chain([&self.usage_team_label]);
        retention.chain(policies).chain(names).map(String::as_str)
    }
}
