//! Walks over the records of a request.

use crate::data::{Record, Telemetry};
use crate::ottl::{Context, EvalContext};
use base::{Error, Result};
use std::collections::VecDeque;

/// Maximum number of metrics that functions may create in one request.
const ADDED_MAX: usize = 100_000;

/// Calls `visit` for each record of `context`, and removes the records for which it returns false. A parent that has no records
/// left is removed, too. Metrics that a function creates are also visited.
///
/// # Errors
/// The first error of `visit`.
pub fn retain<'a>(
    data: &mut Telemetry<'a>,
    context: Context,
    now_ns: i64,
    visit: &mut dyn FnMut(&mut EvalContext<'_, 'a>) -> Result<bool>,
) -> Result<()> {
    let mut walk = Walk { visit, failure: None, added: 0 };
    for group in &mut data.resources {
        let resource = &mut group.resource;
        if context == Context::Resource {
            if !walk.keeps(&mut EvalContext::new(resource, now_ns)) {
                group.scopes.clear();
            }
            continue;
        }
        for scope_group in &mut group.scopes {
            let scope = &mut scope_group.scope;
            let items = &mut scope_group.items;
            match context {
                Context::Scope => {
                    if !walk
                        .keeps(&mut EvalContext { scope: Some(scope), ..EvalContext::new(resource, now_ns) })
                    {
                        items.clear();
                    }
                }
                Context::Metric => {
                    let mut open = VecDeque::from(std::mem::take(items));
                    while let Some(mut item) = open.pop_front() {
                        let (is_kept, added) = {
                            let scope = Some(&mut *scope);
                            let item = Some(&mut item);
                            let mut ctx = EvalContext { scope, item, ..EvalContext::new(resource, now_ns) };
                            (walk.keeps(&mut ctx), std::mem::take(&mut ctx.added))
                        };
                        open.extend(walk.added(added));
                        items.extend(is_kept.then_some(item));
                    }
                }
                Context::SpanEvent | Context::DataPoint => items.retain_mut(|item| {
                    let mut records = item.take_inner();
                    let count = records.len();
                    records.retain_mut(|inner| {
                        walk.keeps(&mut EvalContext {
                            scope: Some(scope),
                            item: Some(item),
                            inner: Some(inner),
                            ..EvalContext::new(resource, now_ns)
                        })
                    });
                    let is_empty = records.is_empty();
                    let has_changed = records.len() < count;
                    item.put_inner(records, has_changed);
                    // Drop a metric that has lost all its data points.
                    !(has_changed && is_empty && context == Context::DataPoint)
                }),
                _ => items.retain_mut(|item| {
                    walk.keeps(&mut EvalContext {
                        scope: Some(scope),
                        item: Some(item),
                        ..EvalContext::new(resource, now_ns)
                    })
                }),
            }
        }
    }
    let failure = walk.failure;
    data.remove_empty();
    failure.map_or(Ok(()), Err)
}

struct Walk<'v, 'a> {
    visit: &'v mut dyn FnMut(&mut EvalContext<'_, 'a>) -> Result<bool>,
    failure: Option<Error>,
    added: usize,
}

impl<'a> Walk<'_, 'a> {
    /// Whether a record is kept. After a failure, all records are kept.
    fn keeps(&mut self, ctx: &mut EvalContext<'_, 'a>) -> bool {
        if self.failure.is_some() {
            return true;
        }
        (self.visit)(ctx).unwrap_or_else(|error| {
            self.failure = Some(error);
            true
        })
    }

    /// Returns the metrics that functions have created. Beyond [`ADDED_MAX`] it records a failure instead, because rules that
    /// match their own results would never end.
    fn added(&mut self, added: Vec<Record<'a>>) -> Vec<Record<'a>> {
        self.added += added.len();
        if self.added <= ADDED_MAX {
            return added;
        }
        self.failure.get_or_insert_with(|| {
            Error::invalid(format!("more than {ADDED_MAX} metrics are made of others; add a `where` that does not hold for the new ones"))
        });
        Vec::new()
    }
}
