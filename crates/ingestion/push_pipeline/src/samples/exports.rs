//! Acts on the comparison of OTLP metrics with their senders' previous exports: stores the zeros of new counters, and warns of series
//! that two senders write.

use crate::context::PushContext;
use crate::push::Push;
use base::unit::MS_NS;
use base::{Error, Result, Warning};
use futures_util::TryStreamExt as _;
use model::{Ack, Batch, Matcher, Selection, Signal, TimeRange};
use push_admission::otlp_senders::{ConflictChange, RequestExports};
use push_admission::samples::{AdmittedSamples, SampleAdmission};
use std::collections::{HashMap, HashSet};
use std::time::Duration;
use wire::WireError;
use wire::otlp::metrics::MetricsData;
use wire::otlp::metrics::translate::{TranslationOptions, to_series};

/// Time for the search for earlier samples. The push is stored already, so a slow store must not make the sender repeat it.
const TIMEOUT: Duration = Duration::from_secs(2);

static SHARED_SERIES: Warning = Warning {
    cause: "several senders of OTLP metrics write the same series, so their sums and rates are wrong",
    fix: "give each process its own service.instance.id; the log names a metric",
};

/// The exports of a push, with the admitted [`push_admission::otlp_senders::Zeros`].
pub struct OtlpExports {
    exports: RequestExports,
    stated: Option<AdmittedSamples>,
    /// The inferred zeros, with a time in Unix milliseconds. A zero is skipped if its series has an earlier sample at or after that time.
    inferred: Option<(AdmittedSamples, i64)>,
}

impl OtlpExports {
    /// # Errors
    /// The zeros exceed the size of a request.
    pub fn new<'a>(
        context: &PushContext,
        push: &Push,
        metrics: &MetricsData<'_>,
        options: &TranslationOptions,
        new_admission: &dyn Fn() -> SampleAdmission<'a>,
    ) -> std::result::Result<Self, WireError> {
        let senders = &context.admission().otlp_senders;
        let (exports, zeros) = senders.compare(&push.tenant, metrics, options, push.received_ns);
        let admit = |zeros: &MetricsData<'_>| {
            if zeros.resources.is_empty() || !push.limits.otel_created_timestamp_zero_ingestion_enabled {
                return Ok(None);
            }
            let mut admission = new_admission();
            to_series(zeros, options, &mut admission).map(|_| Some(admission.finish()))
        };
        let inferred = admit(&zeros.inferred)?.zip(zeros.inferred_since_ms);
        Ok(Self { exports, stated: admit(&zeros.stated)?, inferred })
    }

    /// Completes a push whose samples are `stored`.
    pub async fn finish(&self, context: &PushContext, push: &Push, stored: &Batch, ack: &Ack) {
        let tenant = &push.tenant;
        let stated = self.stated.as_ref().map(|zeros| (zeros, None));
        let inferred = self.inferred.as_ref().map(|(zeros, since_ms)| (zeros, Some(*since_ms)));
        for (zeros, since_ms) in [stated, inferred].into_iter().flatten() {
            if let Err(error) = store_zeros(context, push, zeros, since_ms, (stored, ack)).await {
                tracing::warn!(%tenant, %error, "rate and increase may miss the first increase of new OTLP counters");
            }
        }
        let senders = &context.admission().otlp_senders;
        let Some(change) = senders.remember(tenant, &self.exports, push.received_ns) else { return };
        context.registry().warnings().set(&SHARED_SERIES, tenant.as_str(), change == ConflictChange::Began);
        if let Some(metric) = &self.exports.shared_metric {
            tracing::warn!(
                %tenant, metric,
                otel_prometheus_translation_enabled = push.limits.otel_prometheus_translation_enabled,
                "several senders of OTLP metrics write the same series, so their sums and rates are wrong; give each process its own \
                 service.instance.id, or turn off otel_prometheus_translation_enabled if their resources differ"
            );
        }
    }
}

/// Stores the `zeros` of the series that the push has stored. With `since_ms`, it leaves out those that had a sample since then.
async fn store_zeros(
    context: &PushContext,
    push: &Push,
    zeros: &AdmittedSamples,
    since_ms: Option<i64>,
    (stored, ack): (&Batch, &Ack),
) -> Result<()> {
    let zeros = push.admit(zeros)?;
    // The translation adds `target_info` to every resource.
    let counters = stored.streams().filter(|stream| stream.labels.get("__name__") != Some("target_info"));
    let mut new: HashSet<u64> = counters.map(|stream| stream.fingerprint()).collect();
    for (stream, _) in ack.rejected_streams(stored) {
        new.remove(&stream.fingerprint());
    }
    if let Some(since_ms) = since_ms {
        let search = remove_older(context, zeros.batch(), since_ms.saturating_mul(MS_NS), &mut new);
        let timeout = |_| Error::limit(format!("earlier samples were not read within {TIMEOUT:?}"));
        tokio::time::timeout(TIMEOUT, search).await.map_err(timeout)??;
    }
    let zeros = zeros.narrowed(|batch| {
        let others = batch.streams().enumerate().filter(|(_, stream)| !new.contains(&stream.fingerprint()));
        batch.without_streams(&others.map(|(at, _)| at).collect::<Vec<_>>())
    });
    context.parts().stores.metrics.append(&zeros).await.map(drop)
}

/// Removes the series from `new` that have a sample between `since_ns` and their zero.
async fn remove_older(
    context: &PushContext,
    zeros: &Batch,
    since_ns: i64,
    new: &mut HashSet<u64>,
) -> Result<()> {
    let counters = || zeros.streams().filter(|stream| new.contains(&stream.fingerprint()));
    let zeros_ns: HashMap<u64, i64> =
        counters().filter_map(|stream| Some((stream.fingerprint(), stream.rows().next()?.ts_ns))).collect();
    let Some(last_ns) = zeros_ns.values().max() else { return Ok(()) };
    let range = TimeRange::new(since_ns, last_ns.saturating_add(1));
    let memory = context.parts().query_memory.clone();
    let selection = Selection {
        matchers: Matcher::covering(counters().map(|stream| stream.labels))?,
        ..Selection::new(zeros.tenant().clone(), Signal::Sample, range, memory)
    };
    let mut runs = context.parts().stored_samples.select(selection);
    while let Some(run) = runs.try_next().await? {
        let series = run.stream.fingerprint;
        let Some(zero_ns) = zeros_ns.get(&series) else { continue };
        if run.rows.into_plain().ts_ns.first().is_some_and(|first_ns| first_ns <= zero_ns) {
            new.remove(&series);
        }
    }
    Ok(())
}
