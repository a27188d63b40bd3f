//! The section of the manual that helps with each problem. `cargo x tidy` checks that every `base::Warning` has a row, and that the
//! sections exist.

use super::ProblemKind;

/// Pairs of a warning's cause prefix and its section in the manual.
const WARNINGS: &[(&str, &str)] = &[
    ("a block cannot be rewritten", "guide/operate/restore#lost-blocks"),
    ("a clock is not confirmed", "guide/operate/outages#the-clock-has-jumped-ahead"),
    ("a dashboard report", "guide/query/dashboards#print-and-email-reports"),
    ("a part of Prometheus' history", "guide/migrate/replace-prometheus#during-the-import"),
    ("a rule file", "guide/alert/alerts#load-rules"),
    ("a scheduled backup", "guide/start/back-up#schedule-backups"),
    ("a source of data", "reference/alerting#stopped-sources"),
    ("compaction, retention", "guide/manage/retention#compaction"),
    ("data is stored on a tmpfs", "guide/operate/packages#keep-the-data-in-a-directory"),
    ("limits have rejected samples", "guide/migrate/replace-prometheus#during-the-import"),
    ("old backups", "guide/start/back-up#prune-old-backups"),
    ("retention is suspended", "reference/operations#retention-in-a-cluster"),
    ("samples are stored but not sent", "guide/manage/tenants-and-limits#one-tenant-or-several"),
    ("sent notifications", "reference/alerting#when-the-bucket-is-down"),
    ("several senders of OTLP metrics", "guide/send/otlp#metrics"),
    ("span metrics may lack", "reference/ingestion#span-metrics"),
    ("spans of services with an SLO", "reference/ingestion#late-spans"),
    ("the Alertmanager's file", "guide/alert/notifications#change-the-file"),
    ("the bucket has not passed", "guide/operate/object-store#test-the-bucket"),
    ("the change of", "reference/configuration-files#changes-without-a-restart"),
    ("the compactors disagree", "reference/operations#retention-in-a-cluster"),
    ("the daily export", "guide/query/export#write-each-day-to-a-bucket"),
    ("the last process crashed", "reference/ingestion#span-metrics"),
    ("the last reload", "guide/operate/run#change-the-configuration"),
    ("this server has a new disk, so", "guide/manage/retention#a-server-with-a-new-disk"),
    ("the move to another bucket", "guide/operate/move-bucket#warnings"),
    ("the runtime file", "guide/manage/tenants-and-limits#limits"),
    ("the system clock", "reference/operations#clocks"),
    ("the token file", "guide/access/security#tokens"),
];

impl ProblemKind {
    /// The section about problems of this kind with this `subject`: the path of a page without its extension, and an anchor.
    pub fn guide(self, subject: &str) -> &'static str {
        match self {
            Self::NodeMissing => "guide/operate/outages#a-node-is-missing",
            Self::Unhealthy => "guide/operate/outages",
            Self::BucketUnavailable | Self::BlocksNotStored => {
                "guide/operate/outages#the-object-store-is-down"
            }
            Self::DiskFull | Self::DiskRunningOut => "guide/operate/monitoring#disk-space",
            Self::CompactionFailing | Self::NeedsAttention => {
                let found = WARNINGS.iter().find(|(start, _)| subject.starts_with(start));
                // A node of a newer release can have other warnings.
                found.map_or("guide/start/troubleshooting#the-server-shows-a-warning", |(_, section)| section)
            }
        }
    }
}
