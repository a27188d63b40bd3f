//! Summarizes the tenants and times in a record or segment of detail, so that a read can skip it.

use super::DetailSelection;
use crate::outbox::{CLIENT_TENANT, Content, Part, Record};
use crate::spans::spans;
use std::collections::BTreeMap;

/// Earliest and latest of some times, Unix nanoseconds.
type Bounds = (i64, i64);

const NO_TIMES: Bounds = (i64::MAX, i64::MIN);

fn union(a: Bounds, b: Bounds) -> Bounds {
    (a.0.min(b.0), a.1.max(b.1))
}

/// The time bounds of the data, keyed by tenant and server name. An empty server name stands for all servers.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Summary(BTreeMap<(String, String), Times>);

#[derive(Clone, Copy, Debug, PartialEq)]
struct Times {
    /// Times of lines, and of the starts of spans.
    rows: Bounds,
    /// Times at which the rows were written. Retention uses these, because rows can have arbitrary
    /// timestamps.
    written: Bounds,
}

/// Tenant of a part; [`CLIENT_TENANT`] if no stage or sender has named one.
pub fn tenant_of(part: &Part) -> &str {
    match &part.content {
        Content::Lines(batch) => batch.tenant().as_str(),
        Content::Request(request) => request.tenant.as_ref().map_or(CLIENT_TENANT, |tenant| tenant.as_str()),
    }
}

fn row_bounds(content: &Content) -> Bounds {
    let mut bounds = NO_TIMES;
    let mut add = |ts_ns: i64| bounds = union(bounds, (ts_ns, ts_ns));
    match content {
        Content::Lines(batch) => {
            batch.streams().flat_map(|stream| stream.rows()).for_each(|row| add(row.ts_ns));
        }
        // Decoding cannot fail, because the sampler has already decoded these spans.
        Content::Request(request) => drop(spans(&request.body, &mut |span| add(span.start_ns.cast_signed()))),
    }
    bounds
}

impl Summary {
    /// The summary of parts that are written at `now_ns`.
    pub fn of_parts(parts: &[Part], now_ns: i64) -> Self {
        let mut summary = Self::default();
        for part in parts {
            let times = Times { rows: row_bounds(&part.content), written: (now_ns, now_ns) };
            for server in part.servers.as_deref().unwrap_or(&[String::new()]) {
                summary.add((tenant_of(part).to_owned(), server.clone()), times);
            }
        }
        summary
    }

    /// Encodes the summary for the `positions` field of a record, which can be read without decoding the
    /// content. Each key is `tenant|server`, and its value holds three times separated by spaces: first row,
    /// last row and last write.
    pub fn encode(&self) -> Vec<(String, String)> {
        let entry = |((tenant, server), Times { rows, written }): (&(String, String), &Times)| {
            (format!("{tenant}|{server}"), format!("{} {} {}", rows.0, rows.1, written.1))
        };
        self.0.iter().map(entry).collect()
    }

    /// The summary in an encoded record; an empty one if it is damaged.
    pub fn of_payload(payload: &[u8]) -> Self {
        let entry = |(key, times): (String, String)| {
            let (tenant, server) = key.split_once('|')?;
            let mut times = times.split(' ').map(|time| time.parse().ok());
            let first = times.next()??;
            let last = times.next()??;
            let written = times.next()??;
            Some((
                (tenant.to_owned(), server.to_owned()),
                Times { rows: (first, last), written: (written, written) },
            ))
        };
        Self(Record::decode_positions(payload).unwrap_or_default().into_iter().filter_map(entry).collect())
    }

    fn add(&mut self, key: (String, String), new: Times) {
        let times = self.0.entry(key).or_insert(new);
        *times = Times { rows: union(times.rows, new.rows), written: union(times.written, new.written) };
    }

    /// Extends this summary to cover `other` as well.
    pub fn merge(&mut self, other: Self) {
        other.0.into_iter().for_each(|(key, times)| self.add(key, times));
    }

    /// First and last time at which something was written.
    pub fn written(&self) -> Bounds {
        self.0.values().map(|times| times.written).fold(NO_TIMES, union)
    }

    fn for_server<'a>(&'a self, server: &str) -> impl Iterator<Item = (&'a str, &'a Times)> {
        let own = self.0.iter().filter(move |((_, name), _)| name.is_empty() || name == server);
        own.map(|((tenant, _), times)| (tenant.as_str(), times))
    }

    /// Tenants that have rows for `server`.
    pub fn tenants(&self, server: &str) -> impl Iterator<Item = &str> {
        self.for_server(server).map(|(tenant, _)| tenant)
    }

    /// Whether the summarized rows can include any that `selection` matches.
    pub fn may_have(&self, selection: &DetailSelection) -> bool {
        selection.server_names.iter().flat_map(|name| self.for_server(name)).any(
            |(tenant, Times { rows, .. })| {
                selection.is_of_tenant(tenant)
                    && rows.0 < selection.range.end_ns
                    && rows.1 >= selection.range.start_ns
            },
        )
    }
}
