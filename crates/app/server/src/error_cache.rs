//! The cache of error groups, and what its entries depend on in a server.

use crate::stores::Stores;
use api::context::Core;
use base::budget::Refusal;
use base::{ErrorKind, Result};
use deletion::deletes::DeleteRequests;
use error_groups::{Dependency, ListDependencies, SummaryCache};
use model::stream::fingerprint;
use model::{BoxFuture, PerSignal, StreamQuery};
use std::sync::Arc;
use store::{RowSource, Store};

/// The cache uses at most 1/N of the query memory.
const QUERY_MEMORY_PARTS: u64 = 16;

/// No client gets this error, because the cache drops entries instead.
const FULL: Refusal = Refusal { kind: ErrorKind::Limit, advice: "trefoil.query_memory sets the limit" };

/// Makes the empty cache of a server.
pub fn start(core: &Core, stores: &Stores, deletes: &Arc<DeleteRequests>) -> Arc<SummaryCache> {
    let limit_bytes = core.query_memory.limit_bytes() / QUERY_MEMORY_PARTS;
    let dependencies = StoredRows { stores: stores.shared(), deletes: deletes.clone() };
    Arc::new(SummaryCache::new(
        Box::new(dependencies),
        core.query_memory.part("error cache", limit_bytes, FULL),
    ))
}

/// Lists what a cached result depends on: the rows in blocks and heads, and the delete requests that hide
/// rows.
struct StoredRows {
    stores: PerSignal<Arc<Store>>,
    deletes: Arc<DeleteRequests>,
}

impl ListDependencies for StoredRows {
    fn list(&self, query: StreamQuery) -> BoxFuture<'_, Result<Vec<Dependency>>> {
        Box::pin(async move {
            let tenant = query.tenant.clone();
            let signal = query.signal;
            let sources = self.stores[signal].row_sources(query).await?;
            let of_source = |RowSource { block, min_ns, max_ns, bytes }| Dependency {
                id: block.map(|name| fingerprint(name.as_bytes())),
                min_ns,
                max_ns,
                bytes,
            };
            let mut dependencies: Vec<Dependency> = sources.into_iter().map(of_source).collect();
            // This also reads the requests again if they are too old for a query.
            if self.deletes.kept(signal, &tenant).await?.is_some() {
                for request in self.deletes.all(&tenant)?.into_iter().filter(|one| one.signal == signal) {
                    let id = Some(fingerprint(format!("{request:?}").as_bytes()));
                    dependencies.push(Dependency {
                        id,
                        min_ns: request.start_ns,
                        max_ns: request.end_ns,
                        bytes: 0,
                    });
                }
            }
            Ok(dependencies)
        })
    }
}
