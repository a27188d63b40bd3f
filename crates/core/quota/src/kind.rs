//! The kinds of objects, each with its limits. `docs/reference/limits.md` has the same table for users.

use limits::Limits;

/// The request size limit that applies if the setting is 0. Requests are read into memory, so they must always have a limit.
const REQUEST_BYTES_MAX: u64 = 64 << 20;

/// Something that a tenant can create besides log lines, samples and spans.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum ObjectKind {
    /// A group of rules and SLOs that is managed over the API.
    RuleGroup,
    /// A pending or firing alert in the ruler, with its expanded templates.
    RuleAlert,
    /// An ingest rule that is managed over the API.
    IngestRule,
    /// An alert in the Alertmanager, including its entries in alert groups.
    Alert,
    /// A silence.
    Silence,
    /// The configuration of a tenant's Alertmanager.
    AlertmanagerConfig,
    /// An acknowledgement of an alert.
    Acknowledgement,
    /// An override of an on-call schedule.
    OnCallOverride,
    /// An imported calendar. Its shifts become overrides.
    Calendar,
    /// A dashboard, a folder or a saved view.
    Dashboard,
    /// An agent in the list of a tenant.
    Agent,
    /// The report of an agent about its scrape targets.
    TargetReport,
    /// A group of metrics that was pushed to the Pushgateway API.
    PushGroup,
    /// A request for the detail that agents keep.
    DetailRequest,
    /// A request to delete rows.
    DeleteRequest,
    /// A pin, which keeps data beyond retention.
    Pin,
    /// A deployment event. It is stored as a log line, so the limits for logs apply.
    Deployment,
    /// A token. Only administrators create them, and they count for the whole server.
    Token,
    /// An operation that stores nothing: a preview, a receiver test or an on-demand report.
    Preview,
    /// The state of an error, or a mark that a finding is expected.
    Mark,
}

/// An upper bound, with the name of its setting.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Limit {
    /// Key in `limits_config`, or [`Limit::FIXED`].
    pub setting: &'static str,
    /// The highest value that is allowed; 0 disables the limit.
    pub value: u64,
}

impl Limit {
    /// Placeholder for the setting name of a limit that is not configurable.
    pub const FIXED: &'static str = "fixed";

    /// A limit that no setting changes.
    pub const fn fixed(value: u64) -> Self {
        Self { setting: Self::FIXED, value }
    }

    /// Whether `value` is within the limit.
    pub fn allows(self, value: u64) -> bool {
        self.value == 0 || value <= self.value
    }
}

/// Makes the [`Limit`] of a field of [`Limits`], so that its name cannot differ from its value: `limit!(limits.max_agents_count)`,
/// or `limit!(limits.max_dashboard_size_bytes, bytes)` for a size.
#[macro_export]
macro_rules! limit {
    ($limits:ident . $field:ident) => {
        $crate::Limit { setting: stringify!($field), value: $limits.$field as u64 }
    };
    ($limits:ident . $field:ident, bytes) => {
        $crate::Limit { setting: stringify!($field), value: $limits.$field.0 }
    };
}

/// The limits of one kind for one tenant.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct ObjectLimits {
    /// Maximum number of objects; `None` for a kind that is not stored as separate objects.
    pub count: Option<Limit>,
    /// Maximum body size of one request. Never 0.
    pub request_bytes: Limit,
    /// The name of the rate limit's setting, and its value in requests per second.
    pub rate: (&'static str, f64),
}

impl ObjectKind {
    /// All kinds, in the order of their declaration.
    pub const ALL: [Self; 20] = [
        Self::RuleGroup,
        Self::RuleAlert,
        Self::IngestRule,
        Self::Alert,
        Self::Silence,
        Self::AlertmanagerConfig,
        Self::Acknowledgement,
        Self::OnCallOverride,
        Self::Calendar,
        Self::Dashboard,
        Self::Agent,
        Self::TargetReport,
        Self::PushGroup,
        Self::DetailRequest,
        Self::DeleteRequest,
        Self::Pin,
        Self::Deployment,
        Self::Token,
        Self::Preview,
        Self::Mark,
    ];

    /// Value of the label `kind` in metrics.
    pub fn name(self) -> &'static str {
        self.names().0
    }

    /// Name in messages.
    pub fn plural(self) -> &'static str {
        self.names().1
    }

    fn names(self) -> (&'static str, &'static str) {
        match self {
            Self::RuleGroup => ("rule_group", "rule groups"),
            Self::RuleAlert => ("rule_alert", "alerts of rules"),
            Self::IngestRule => ("ingest_rule", "ingest rules"),
            Self::Alert => ("alert", "alerts"),
            Self::Silence => ("silence", "silences"),
            Self::AlertmanagerConfig => ("alertmanager_config", "Alertmanager configurations"),
            Self::Acknowledgement => ("acknowledgement", "acknowledgements"),
            Self::OnCallOverride => ("on_call_override", "on-call overrides"),
            Self::Calendar => ("calendar", "calendars"),
            Self::Dashboard => ("dashboard", "dashboards"),
            Self::Agent => ("agent", "agents"),
            Self::TargetReport => ("target_report", "target reports"),
            Self::PushGroup => ("pushgateway_group", "Pushgateway groups"),
            Self::DetailRequest => ("detail_request", "requests for detail"),
            Self::DeleteRequest => ("delete_request", "delete requests"),
            Self::Pin => ("pin", "pins"),
            Self::Deployment => ("deployment", "deployments"),
            Self::Token => ("token", "tokens"),
            Self::Preview => ("preview", "previews and tests"),
            Self::Mark => ("mark", "error states and expected findings"),
        }
    }

    /// The limits of this kind for a tenant with `limits`.
    pub fn limits(self, limits: &Limits) -> ObjectLimits {
        let changes = ("object_change_rate", limits.object_change_rate);
        let reports = ("object_report_rate", limits.object_report_rate);
        let previews = ("object_preview_rate", limits.object_preview_rate);
        let small = Limit::fixed(256 << 10);
        let large = Limit::fixed(2 << 20);
        let config = limit!(limits.alertmanager_max_config_size_bytes, bytes);
        let (count, mut request_bytes, rate) = match self {
            Self::RuleGroup => (
                Some(limit!(limits.ruler_max_rule_groups_per_tenant)),
                limit!(limits.ruler_max_rule_group_size_bytes, bytes),
                changes,
            ),
            Self::RuleAlert => (
                Some(limit!(limits.ruler_max_alerts_count)),
                limit!(limits.ruler_max_alert_size_bytes, bytes),
                reports,
            ),
            Self::IngestRule => (Some(limit!(limits.max_ingest_rules_count)), small, changes),
            Self::Alert => {
                (Some(limit!(limits.alertmanager_max_alerts_count)), Limit::fixed(8 << 20), reports)
            }
            Self::Silence => (
                Some(limit!(limits.alertmanager_max_silences_count)),
                limit!(limits.alertmanager_max_silence_size_bytes, bytes),
                changes,
            ),
            Self::AlertmanagerConfig => (None, config, changes),
            Self::Acknowledgement => (Some(Limit::fixed(5000)), large, changes),
            Self::OnCallOverride | Self::Mark => (Some(Limit::fixed(10_000)), small, changes),
            Self::Calendar => (None, large, changes),
            Self::Dashboard => (
                Some(limit!(limits.max_dashboards_count)),
                limit!(limits.max_dashboard_size_bytes, bytes),
                changes,
            ),
            Self::Agent => (Some(limit!(limits.max_agents_count)), Limit::fixed(32 << 10), reports),
            Self::TargetReport => (Some(limit!(limits.max_agents_count)), large, reports),
            Self::PushGroup => (
                Some(limit!(limits.pushgateway_max_groups_count)),
                limit!(limits.pushgateway_max_push_size_bytes, bytes),
                reports,
            ),
            Self::DetailRequest => (Some(Limit::fixed(32)), small, changes),
            Self::DeleteRequest => (Some(Limit::fixed(1000)), large, changes),
            Self::Pin => (Some(limit!(limits.max_pins_count)), Limit::fixed(16 << 10), changes),
            Self::Deployment => (None, large, changes),
            Self::Token => (Some(Limit::fixed(10_000)), small, changes),
            // A preview can contain a whole configuration, so it gets the larger of the two limits.
            Self::Preview => (None, if config.allows(large.value) { config } else { large }, previews),
        };
        if request_bytes.value == 0 {
            request_bytes.value = REQUEST_BYTES_MAX;
        }
        ObjectLimits { count, request_bytes, rate }
    }
}
