//! Reports the Pushgateway as a data source, so that rules are frozen when it stops.

use model::Tenant;
use std::collections::{BTreeMap, BTreeSet};
use stopped_sources::{Feed, LabelValues, Report, Source, SourceKind};

/// Labels whose values are reported. Rules select pushed series by them, and they have few values.
pub const REPORTED_LABELS: [&str; 2] = ["__name__", "job"];

/// Result of the last round of a tenant.
pub struct Round {
    /// The series that the round writes. If the groups are not known, this covers every stream.
    pub series: LabelValues,
    pub has_sampled: bool,
}

/// The state of sampling on this node.
#[derive(Default)]
pub struct Sampling {
    /// The last round of each tenant that this node owns. This state belongs to [`tenant_state::StateKind::PushGroups`].
    pub rounds: BTreeMap<Tenant, Round>,
    /// Whether listing the tenants has failed and has never succeeded.
    pub lacks_tenants: bool,
}

impl Sampling {
    pub fn reports(&self) -> Vec<Report> {
        if self.lacks_tenants {
            let source = Source::new(SourceKind::Pushgateway, Feed::series(None, LabelValues::default()));
            return vec![Report { source, failure: Some("the tenants with groups cannot be listed") }];
        }
        let owned = self.source(|_| true).map(|source| Report { source, failure: None });
        let failure = Some("groups cannot be read, or their samples cannot be stored");
        let stopped = self.source(|round| !round.has_sampled).map(|source| Report { source, failure });
        owned.into_iter().chain(stopped).collect()
    }

    fn source(&self, is_included: impl Fn(&Round) -> bool) -> Option<Source> {
        let mut tenants = BTreeSet::new();
        let mut series = LabelValues::of_names(REPORTED_LABELS);
        for (tenant, round) in self.rounds.iter().filter(|(_, round)| is_included(round)) {
            tenants.insert(tenant.clone());
            series.merge(&round.series);
        }
        (!tenants.is_empty())
            .then(|| Source::new(SourceKind::Pushgateway, Feed::series(Some(tenants), series)))
    }
}
