//! Runs a push through the checks, ingest rules and rate limit that apply to all samples. Each metric family is processed separately, so
//! that a POST can replace it even if rules have changed its names.

use crate::decode::{PushedFamily, Reserve, decode};
use crate::environment::Environment;
use crate::group::{AdmittedPush, Family, TIME_METRICS};
use crate::key::{GroupingKey, digest};
use base::metrics::Counter;
use base::unit::MS_NS;
use base::{Error, ErrorKind, Result};
use bytes::Bytes;
use ingest_rules::{ActiveRules, Arrival, Intake, RuleEffect};
use limits::Limits;
use model::{LabelsRef, Signal, Tenant};
use push_admission::RateLimit;
use push_admission::samples::{MetadataByMetric, SampleAdmission, SampleRejectReason, count_discarded};
use std::sync::Arc;
use wire::exposition::{HistogramForm, SampleValue};
use wire::series::{MetricMetadata, MetricType, Series, SeriesVisitor as _};

const TIME_HELP: [&str; 2] = [
    "Unix time of the last successful push to the group.",
    "Unix time of the last failed push to the group.",
];

/// A PUT or a POST.
pub struct PushRequest {
    pub key: GroupingKey,
    /// Whether it replaces the whole group, and not only the metrics that it names.
    pub replaces_group: bool,
    pub is_protobuf: bool,
    /// The body after decompression.
    pub body: Bytes,
    /// Counts the samples in the body.
    pub received: Counter,
}

/// The admission of one push.
pub struct Admission {
    environment: Arc<Environment>,
    tenant: Tenant,
    limits: Arc<Limits>,
    intake: Intake,
    now_ns: i64,
    effects: Vec<RuleEffect>,
    metadata: MetadataByMetric,
}

impl Admission {
    pub async fn new(environment: Arc<Environment>, tenant: Tenant) -> Result<Self> {
        let limits = (environment.limits)(&tenant);
        let now_ns = environment.clock.now_ns();
        let intake = Intake::open(&environment.rules, &tenant, Signal::Sample, &limits).await?;
        Ok(Self {
            environment,
            tenant,
            limits,
            intake,
            now_ns,
            effects: Vec::new(),
            metadata: MetadataByMetric::default(),
        })
    }

    /// Decodes and admits `request`. If this returns an error, the group is not changed. A push that decodes
    /// but is invalid is returned as `Ok`, with the error in `AdmittedPush::families`.
    pub fn admit(&mut self, request: &PushRequest, reserve: Reserve<'_>) -> Result<AdmittedPush> {
        let form = if self.limits.native_histograms_ingestion_enabled {
            HistogramForm::Both
        } else {
            HistogramForm::Classic
        };
        let mut metrics = decode(&request.key, &request.body, request.is_protobuf.then_some(form), reserve)?;
        let received = metrics.families.values().map(|family| family.series.len() as u64).sum();
        self.environment.admission.sample_usage.add(&self.tenant, received, self.now_ns);
        request.received.add(received as f64);
        let mut time_metrics = Vec::new();
        for (name, help) in TIME_METRICS.into_iter().zip(TIME_HELP) {
            metrics.families.remove(name);
            let series = [(request.key.series(name), SampleValue::Float(0.0))].into();
            let pushed = PushedFamily { kind: MetricType::Gauge, help: help.to_owned(), series };
            time_metrics.push(Family { key: name.to_owned(), ..self.family(name, pushed, reserve)? });
        }
        let families: Result<Vec<_>> = match metrics.problem {
            Some(problem) => Err(Error::invalid(problem)),
            None => metrics
                .families
                .into_iter()
                .map(|(name, pushed)| self.family(&name, pushed, reserve).map(Arc::new))
                .collect(),
        };
        let families = match families {
            Err(error) if error.kind() == ErrorKind::Invalid => Err(error),
            other => Ok(other?),
        };
        self.take_rate(families.iter().flatten().map(|family| family.series.len() as u64).sum())?;
        Ok(AdmittedPush {
            key: request.key.digest(),
            replaces_group: request.replaces_group,
            rules: self.intake.rules().map(ActiveRules::sample_rule_ids).unwrap_or_default(),
            time_metrics,
            families,
        })
    }

    /// Keeps the metadata and counts the effects of the rules, once the push is stored.
    pub fn finish(self) {
        self.environment.admission.metric_metadata.put(&self.tenant, self.metadata);
        self.intake.count(&self.effects);
    }

    /// Checks the series of one metric family, and applies the ingest rules to them. One rejected series
    /// fails the whole family.
    fn family(&mut self, name: &str, pushed: PushedFamily, reserve: Reserve<'_>) -> Result<Family> {
        let is_repaired =
            |labels: LabelsRef<'_>| self.intake.repairs_series(&self.tenant, labels, &self.limits);
        // The decoder has limited the size.
        let mut admission = SampleAdmission::new(&self.tenant, &self.limits, self.now_ns, usize::MAX)
            .with_repair_test(&is_repaired);
        admission.visit_metadata(MetricMetadata {
            name: name.as_bytes(),
            kind: pushed.kind,
            help: pushed.help.as_bytes(),
            unit: b"",
        });
        for (labels, value) in pushed.series {
            let mut series = Series { labels: labels.as_ref().pairs().collect(), ..Series::default() };
            match value {
                SampleValue::Float(value) => series.floats.push((self.now_ns / MS_NS, value)),
                SampleValue::Histogram(value) => series.histograms.push((self.now_ns / MS_NS, *value)),
            }
            admission.visit_series(&series)?;
        }
        let admitted = admission.finish();
        for (reason, samples) in admitted.rejections.samples() {
            count_discarded(&self.environment.registry, &self.tenant, reason, samples);
        }
        if let Some(text) = admitted.rejections.text() {
            return Err(Error::invalid(text));
        }
        let mut family = Family {
            key: digest(name.as_bytes()),
            kind: pushed.kind as u8,
            is_relabelled: false,
            series: Vec::new(),
        };
        let after_rules = self.intake.admit(&admitted, Arrival::default(), &self.limits)?;
        let outcome = after_rules.outcome();
        self.metadata.extend(admitted.metadata);
        if outcome.rejected.rows > 0 {
            return Err(Error::invalid(outcome.rejected.reason.clone()));
        }
        reserve(outcome.batch.bytes().len().saturating_sub(admitted.batch.bytes().len()) as u64)?;
        self.effects.resize(outcome.effects.len(), RuleEffect::default());
        for (sum, effect) in self.effects.iter_mut().zip(&outcome.effects) {
            sum.dropped_rows += effect.dropped_rows;
            sum.dropped_bytes += effect.dropped_bytes;
            sum.changed_rows += effect.changed_rows;
        }
        family.replace_series(outcome);
        Ok(family)
    }

    fn take_rate(&self, samples: u64) -> Result<()> {
        let Self { environment, tenant, limits, .. } = self;
        let Some(limit) = RateLimit::of_samples(limits) else { return Ok(()) };
        let admission = &environment.admission;
        let tokens = limit.tokens_of(samples);
        let now_ns = environment.clock.now_ns();
        let key =
            push_admission::RateKey { tenant: Tenant::clone(tenant), signal: Signal::Sample, policy: None };
        let share = admission.rate_shares.share(key, limits, limit, tokens, now_ns);
        if admission.rates[Signal::Sample].try_take(tenant, share, tokens, now_ns) {
            return Ok(());
        }
        count_discarded(&environment.registry, tenant, SampleRejectReason::RateLimited, samples);
        let text = format!(
            "a push with {samples} samples exceeds the rate limit of tenant {tenant} (ingestion_rate: {} per second, \
             ingestion_burst_size: {}); send fewer samples or raise the limits",
            limit.per_second, limit.burst
        );
        Err(Error::new(ErrorKind::Rate, text))
    }
}
