//! A server with all services, whose stores and other rulers can report missing data as they do while all ingesters are down.

use alertmanager::AlertmanagerService;
use alertmanager::tenant::ConfigFiles;
use api_common::context::{Context, RuleServices};
use base::unit::HOUR_NS;
use base::{Clock, Lease, Pool, Result};
use model::memory_store::MemoryStore;
use model::{
    BoxFuture, Completeness, PerSignal, RunStream, Select, Selection, StreamQuery, StreamStats, Tenant,
};
use rules::evaluator::AlertSink;
use rules::group::{GroupDefaults, GroupKey, GroupStatus};
use rules::ruler::OtherRulers;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use tenant_state::{Documents, StateKind};

pub const NOW_NS: i64 = 1_741_640_400_000_000_000;

pub const REASON: &str = "all ingesters are down";

/// The stores of all signals and the other rulers.
#[derive(Default)]
pub struct Outage {
    store: Arc<MemoryStore>,
    pub has_begun: AtomicBool,
    pub reads: AtomicUsize,
}

impl Outage {
    fn read(&self, completeness: &Completeness) -> Result<()> {
        self.reads.fetch_add(1, Ordering::Relaxed);
        if self.has_begun.load(Ordering::Relaxed) {
            completeness.report_missing(REASON.to_owned())
        } else {
            Ok(())
        }
    }
}

impl Select for Outage {
    fn select(&self, selection: Selection) -> RunStream {
        match self.read(&selection.completeness) {
            Ok(()) => self.store.select(selection),
            Err(error) => Box::pin(futures_util::stream::iter([Err(error)])),
        }
    }

    fn streams(&self, query: StreamQuery) -> BoxFuture<'_, Result<Vec<StreamStats>>> {
        Box::pin(async move {
            self.read(&query.completeness)?;
            self.store.streams(query).await
        })
    }
}

impl OtherRulers for Outage {
    fn statuses<'a>(
        &'a self,
        _: &Tenant,
        _: &'a mut Lease,
        completeness: Completeness,
    ) -> BoxFuture<'a, Result<Vec<(GroupKey, GroupStatus)>>> {
        Box::pin(async move { self.read(&completeness).map(|()| Vec::new()) })
    }

    fn file_groups<'a>(
        &'a self,
        _: Vec<GroupKey>,
        _: &'a mut Lease,
        completeness: Completeness,
    ) -> BoxFuture<'a, Result<Vec<Arc<rules::Group>>>> {
        Box::pin(async move { self.read(&completeness).map(|()| Vec::new()) })
    }
}

impl AlertSink for Outage {
    fn send(&self, _: &Tenant, _: Vec<rules::alert::AlertMessage>, _: Option<rules::evaluator::GroupState>) {}
}

pub fn documents() -> Documents {
    Documents::in_memory(StateKind::RuleGroups)
}

/// A server that reads through `outage`.
pub async fn context(outage: &Arc<Outage>) -> Context {
    let context = Context::with_store(outage.store.clone(), Pool::new(1).unwrap()).with(|parts| {
        let core = &mut parts.core;
        core.clock = Clock::manual(NOW_NS);
        for store in [&mut core.stores.logs, &mut core.stores.metrics, &mut core.stores.traces] {
            store.select = outage.clone();
        }
    });
    let clock = context.clock();
    let quotas = context.quotas();
    let rules = rule_services(&context, outage);
    let alertmanager = alertmanager(&context, outage);
    alertmanager.for_tenant(&Tenant::single()).ready().await;
    rules.store.as_ref().unwrap().refresh().await.unwrap();
    let deletes = deletion::deletes::DeleteRequests::new(
        Documents::in_memory(StateKind::DeleteRequests),
        clock.clone(),
    );
    deletes.refresh().await.unwrap();
    context.with(|parts| {
        let services = &mut parts.services;
        (services.rules, services.alertmanager) = (Some(rules), Some(alertmanager));
        services.dashboards = Some(dashboards::DashboardStore::new(
            Documents::in_memory(StateKind::Dashboards),
            "",
            quotas.clone(),
        ));
        services.marks = Some(error_groups::MarkStore::new(
            Documents::in_memory(StateKind::Marks),
            quotas.clone(),
            clock.clone(),
        ));
        services.deletes = Some(Arc::new(deletes));
        let detail = fleet::detail::DetailRequests::new(documents(), clock.clone(), quotas.clone());
        services.detail = Some(Arc::new(detail));
        services.usage = Some(Arc::new(usage::UsageService::new(usage::UsageParts {
            erasures: tenant_state::CurrentErasures::default(),
            stores: PerSignal::new(|_| -> Arc<dyn Select> { outage.clone() }),
            documents: documents(),
            limits: limits::Limits::default().fixed(),
            memory: base::ByteBudget::unbounded("usage"),
            pool: Pool::inline(),
            clock: clock.clone(),
            records_reads: true,
            tenants: Box::new(std::collections::BTreeSet::new),
        })));
        services.incidents.encoder = Some(|_, _, _, _| Ok("block".into()));
    })
}

fn alertmanager(context: &Context, outage: &Arc<Outage>) -> Arc<AlertmanagerService> {
    let environment = alertmanager::tenant::Environment {
        append: outage.store.clone(),
        select: outage.clone(),
        documents: documents(),
        clock: context.clock().clone(),
        external_url: String::new(),
        registry: context.registry().clone(),
        quotas: context.quotas().clone(),
        cluster: Arc::new(alertmanager::tenant::Alone),
    };
    let setup = ConfigFiles::for_webhook("http://127.0.0.1:9/").setup().unwrap();
    Arc::new(AlertmanagerService::new(environment, setup))
}

fn rule_services(context: &Context, outage: &Arc<Outage>) -> RuleServices {
    let pool = context.pool().clone();
    let clock = context.clock().clone();
    let stores = PerSignal::new(|_| -> Arc<dyn Select> { outage.clone() });
    let environment = rules::evaluator::Environment {
        engines: rules::engines::Engines::new(stores, context.limits().clone(), pool.clone(), clock.clone()),
        append: outage.store.clone(),
        logs: None,
        sink: outage.clone(),
        external: Arc::default(),
        pool,
        clock,
        shares: rules::shares::Shares::new(1),
        quotas: context.quotas().clone(),
        resend_ns: HOUR_NS,
        outage_tolerance_ns: HOUR_NS,
        predecessor: None,
        registry: context.registry().clone(),
        evidence: 0,
        analysis: None,
        stops: Default::default(),
    };
    let ruler = Arc::new(rules::Ruler::new(environment, GroupDefaults::every(HOUR_NS)));
    let store = Arc::new(rules::store::RuleStore::new(documents(), ruler.clone(), false));
    RuleServices { ruler, store: Some(store), notifier: None, others: Some(outage.clone()) }
}
