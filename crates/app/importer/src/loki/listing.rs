//! Lists the chunks into the inventory. One listing returns only a few thousand names per second, so the names of a large tenant are split
//! across several listings.

use super::index;
use super::inventory::{Fact, Inventory, StoredChunk};
use crate::loki_files::Object;
use base::{Error, Result};
use bucket::ReadOnlyBucket;
use futures_util::stream::{BoxStream, FuturesUnordered};
use futures_util::{StreamExt as _, TryStreamExt as _};

/// Maximum number of concurrent listings.
const LISTINGS_MAX: usize = 32;
/// Number of objects that a listing returns before it is split.
const PAGE_OBJECTS: usize = 5000;

pub async fn read_all(inventory: &mut Inventory<'_>) -> Result<()> {
    let context = inventory.context;
    let mut count = 0;
    let index_prefixes = index::prefixes(context, inventory.options);
    let is_read =
        |name: &str| index_prefixes.iter().any(|prefix| std::path::Path::new(name).starts_with(prefix));
    for (position, bucket) in (0..=u8::MAX).zip(&context.location.buckets) {
        // Up to schema v11, a local directory has the chunks of all tenants at its top level.
        let prefixes = if bucket.is_local() || context.options.tenants.is_empty() {
            vec![""]
        } else {
            context.options.tenants.iter().map(|tenant| tenant.source.as_str()).collect()
        };
        let mut lister = Lister::new(bucket, &prefixes, PAGE_OBJECTS);
        while let Some(objects) = lister.next_page().await? {
            count += objects.len();
            context.report_planning(&format!("{count} objects listed"));
            for object in objects {
                match Object::parse(&object.name) {
                    Object::Chunk { tenant, chunk, layout } if inventory.add_tenant(&tenant).await? => {
                        let bytes = u32::try_from(object.bytes).unwrap_or(u32::MAX);
                        inventory.add(
                            &tenant,
                            chunk,
                            Fact::Stored(StoredChunk { bytes, bucket: position, layout }),
                        )?;
                    }
                    Object::Index { .. } if !is_read(&object.name) => {
                        inventory.unread_index = Some(object.name);
                    }
                    Object::BoltIndex { day } => _ = inventory.bolt_days.insert(day),
                    Object::DeleteRequests => {
                        inventory
                            .deletes
                            .read_folder(object.name.rsplit_once('/').map_or("", |(folder, _)| folder))
                            .await?;
                    }
                    _ => {}
                }
            }
        }
    }
    Ok(())
}

/// The listing of a range of names.
struct Part {
    prefix: String,
    objects: BoxStream<'static, Result<bucket::Object>>,
    /// The last name of the range, inclusive. `None` means that the range has no upper bound.
    until: Option<String>,
}

type Page = (Part, Vec<bucket::Object>);

/// Lists each object below some prefixes once, in any order.
pub struct Lister<'a> {
    bucket: &'a ReadOnlyBucket,
    page_objects: usize,
    waiting: Vec<Part>,
    running: FuturesUnordered<tokio::task::JoinHandle<Result<Page>>>,
}

impl<'a> Lister<'a> {
    pub fn new(bucket: &'a ReadOnlyBucket, prefixes: &[&str], page_objects: usize) -> Self {
        let part = |prefix: &&str| Part {
            prefix: (*prefix).to_owned(),
            objects: bucket.scan(prefix, None),
            until: None,
        };
        Self {
            bucket,
            page_objects,
            waiting: prefixes.iter().map(part).collect(),
            running: FuturesUnordered::new(),
        }
    }

    pub async fn next_page(&mut self) -> Result<Option<Vec<bucket::Object>>> {
        while self.running.len() < LISTINGS_MAX
            && let Some(part) = self.waiting.pop()
        {
            self.running.push(base::task::spawn_job("import_listing", read_page(part, self.page_objects)));
        }
        let Some(page) = self.running.next().await else { return Ok(None) };
        let (mut part, objects) =
            page.map_err(|error| Error::bug("a listing failed").with_source(error))??;
        // A full page means that the range may have more objects.
        if let Some(last) = objects.get(self.page_objects - 1) {
            if !self.bucket.is_local() && objects.is_sorted() {
                self.divide(&mut part, &last.name);
            }
            self.waiting.push(part);
        }
        Ok(Some(objects))
    }

    /// Splits the names of `part` after `last` into ranges that can be listed concurrently, by the first hex
    /// digit of the fingerprint.
    ///
    /// If `last` is `acme/d3...`, new listings start after `acme/e`, `acme/f` and `acme/g`, and `part` ends
    /// at `acme/e`. The range from `g` on contains the remaining tenants. The loop runs backwards, because
    /// each new range is cut off the end of `part`.
    fn divide(&mut self, part: &mut Part, last: &str) {
        let Object::Chunk { tenant, .. } = Object::parse(last) else { return };
        for digit in "123456789abcdefg".chars().rev() {
            let start = format!("{tenant}/{digit}");
            if last < start.as_str() && part.until.as_ref().is_none_or(|until| start < *until) {
                let objects = self.bucket.scan(&part.prefix, Some(&start));
                self.waiting.push(Part {
                    prefix: part.prefix.clone(),
                    objects,
                    until: part.until.replace(start),
                });
            }
        }
    }
}

async fn read_page(mut part: Part, count: usize) -> Result<Page> {
    let mut objects = Vec::new();
    while objects.len() < count
        && let Some(object) = part.objects.try_next().await?
        && part.until.as_ref().is_none_or(|until| object.name <= *until)
    {
        objects.push(object);
    }
    Ok((part, objects))
}
