//! Random data in two forms: as they are stored, and as the reader must see them. The second comes from marks, not from the code
//! under test.

use super::*;
use base::unit::{HOUR_NS, Period, SECOND_NS};
use base::{ByteBudget, Clock};
use limits::Limits;
use model::attribute::Value;
use model::memory_store::MemoryStore;
use model::span::{Event, Link, Origin, Span};
use model::{Append as _, Operate as _, Selection, Signal, Tenant, TimeRange};
use std::sync::LazyLock;
use store::{SharedResources, Store};

pub static RANGE: LazyLock<TimeRange> = LazyLock::new(|| {
    let start_ns = (Clock::System.now_ns() / HOUR_NS - 1) * HOUR_NS;
    TimeRange::new(start_ns, start_ns + 200 * SECOND_NS)
});

const PEERS: [&str; 4] = ["«10.77.0.1»:80", "«10.77.0.2»:80", "cart:80", "«secret@example.com»"];

#[derive(Clone, Copy, PartialEq)]
pub enum Variant {
    Stored,
    /// The same data with other hidden values in rows.
    OtherSecrets,
    Masked,
}

struct Generator {
    random: StdRng,
    variant: Variant,
    forms: Vec<&'static str>,
}

impl Generator {
    fn text(&mut self, forms: &[&str]) -> String {
        let form = pick(&mut self.random, forms);
        match self.variant {
            Variant::Stored => stored(form),
            Variant::OtherSecrets => stored(form).replace("cret", "parate-value"),
            Variant::Masked => expected(form),
        }
    }

    fn line(&mut self) -> String {
        self.forms.rotate_left(1);
        self.text(&[self.forms[0]])
    }

    /// `value`, or in the masked variant `mask` with the pseudonym of `value`.
    fn stream_value(&self, name: &str, value: Value, mask: impl Fn(&str) -> Value) -> Value {
        let (label, text) = value.to_label(name);
        let suffix = pseudonym_key().suffix(&Tenant::single(), &label, &text);
        if self.variant == Variant::Masked { mask(&suffix) } else { value }
    }

    fn stream_text(&self, name: &str, form: &str) -> String {
        if self.variant == Variant::Masked && form.contains('«') {
            expected(form) + &pseudonym_key().suffix(&Tenant::single(), name, &stored(form))
        } else {
            stored(form)
        }
    }

    fn labels(&self, signal: Signal, stream: usize) -> Labels {
        let app = ["shop", "bank"][stream / 4];
        let peer = PEERS[stream % 4];
        if signal == Signal::Span {
            let list = |text: String| Value::Array(vec![Value::String(text)]);
            let hosts = self.stream_value("resource.hosts", list("10.77.0.9".into()), |suffix| {
                list(format!("***{suffix}"))
            });
            let number = self.stream_value("resource.password", Value::Int(7777), |suffix| {
                Value::String(format!("***{suffix}"))
            });
            let mut origin = Origin::default();
            origin.resource.attributes = vec![
                ("service.name".into(), Value::String(app.into())),
                ("peer".into(), Value::String(self.stream_text("resource.peer", peer))),
                if stream < 3 { ("hosts".into(), hosts) } else { ("password".into(), number) },
            ];
            return origin.labels();
        }
        let mut labels = LabelsBuilder::default();
        labels.set("app", app).set("peer", &self.stream_text("peer", peer));
        if stream > 4 {
            labels.set("user_name", &self.stream_text("user_name", ["«secret»", "«a (secret)»"][stream % 2]));
        }
        if signal == Signal::Sample {
            labels.set("__name__", "requests_total");
        }
        labels.build()
    }

    fn metadata(&mut self) -> Labels {
        let pairs = [
            ("to", self.text(&PEERS)),
            ("password", self.text(&["«secret»", "«7777»"])),
            ("zone", self.text(&["a", "b"])),
        ];
        Labels::from_pairs(
            pairs.iter().filter(|_| self.random.random()).map(|(name, value)| (*name, &**value)),
        )
    }

    fn attributes(&mut self) -> Vec<(String, Value)> {
        let is_masked = self.variant == Variant::Masked;
        let hide = |value| if is_masked { Value::String(MASK.into()) } else { value };
        let secrets = [
            Value::Int(7777),
            Value::Bool(true),
            Value::String("secret".into()),
            Value::Array(vec![Value::Int(7777)]),
        ];
        let pairs = [
            ("list", Value::Array(vec![Value::String(self.text(&PEERS)), Value::Bytes(self.line().into())])),
            ("pan", pick(&mut self.random, &[hide(Value::Int(4111111111111111)), Value::Int(5)])),
            ("password", hide(pick(&mut self.random, &secrets))),
            ("to", Value::String(self.text(&PEERS))),
            (
                "user",
                Value::Map(vec![
                    ("name".into(), hide(Value::Double(77.77))),
                    (self.text(&PEERS), Value::Empty),
                ]),
            ),
            ("zone", Value::String(self.text(&["a", "b"]))),
        ];
        pairs.into_iter().filter(|_| self.random.random()).map(|(name, value)| (name.into(), value)).collect()
    }

    fn span(&mut self, step: u8, stream: u8, start_ns: i64) -> Span {
        let mut span = Span {
            trace_id: [step + 1; 16],
            span_id: [stream + 1; 8],
            parent_id: [stream; 8],
            start_ns,
            duration_ns: 1000,
            name: self.text(&PEERS),
            status_message: self.line(),
            attributes: self.attributes(),
            ..Span::default()
        };
        if self.random.random_bool(0.2) && self.variant != Variant::Masked {
            span.attributes.push(("cart of secret@example.com".into(), Value::Int(1)));
        }
        if self.random.random_bool(0.3) {
            span.details.trace_state = self.text(&PEERS);
            let name = self.text(&PEERS);
            let attributes = self.attributes();
            span.details.events.push(Event { ts_ns: start_ns + 5, name, attributes, ..Event::default() });
            let trace_state = self.text(&PEERS);
            let attributes = self.attributes();
            span.details.links.push(Link { trace_state, attributes, ..Link::default() });
        }
        span
    }

    fn batch(&mut self, signal: Signal, part: u8) -> Batch {
        let mut batch = BatchBuilder::new(Tenant::single(), signal, RANGE.end_ns);
        for stream in 0..8 {
            for step in part * 10..part * 10 + 10 {
                let ts_ns =
                    RANGE.start_ns + i64::from(step) * 5 * SECOND_NS + i64::from(stream + 1) * 1_000_000;
                let (body, metadata) = match signal {
                    Signal::Line => (self.line().into_bytes(), self.metadata()),
                    Signal::Sample if step % 17 == stream => {
                        (model::sample::exemplar_body(1.0).into(), self.metadata())
                    }
                    Signal::Sample => {
                        (model::float_body(f64::from(step * (stream + 1))).into(), Labels::default())
                    }
                    Signal::Span => {
                        let span = self.span(step, stream, ts_ns);
                        let mut body = Vec::new();
                        span.encode_body(&mut body);
                        (body, span.metadata())
                    }
                };
                batch.add_row(RowRef { ts_ns, body: &body, metadata: metadata.as_ref() });
            }
            batch.end_stream(self.labels(signal, stream.into()).as_ref());
        }
        batch.build()
    }
}

pub fn batches(signal: Signal, variant: Variant) -> Vec<Batch> {
    let mut generator = Generator { random: StdRng::seed_from_u64(3), variant, forms: forms() };
    (0..3).map(|part| generator.batch(signal, part)).collect()
}

pub async fn memory_store(batches: Vec<Batch>) -> Arc<dyn Select> {
    let store = MemoryStore::new();
    for batch in batches {
        store.append(batch).await.unwrap();
    }
    Arc::new(store.shuffled(1))
}

/// A store with the last batch in its head and the others in blocks.
pub async fn real_store(batches: Vec<Batch>) -> (Arc<dyn Select>, tempfile::TempDir) {
    let folder = tempfile::tempdir().unwrap();
    let mut config = config::Config::default();
    config.common.path_prefix = folder.path().display().to_string();
    config.ingester.chunk_idle_period = Period(24 * HOUR_NS);
    config.ingester.max_chunk_age = Period(24 * HOUR_NS);
    let bucket = bucket::Bucket::memory();
    let limits = Limits::default().fixed();
    let shared =
        SharedResources::new(Arc::new(config), bucket, limits, Clock::System, Default::default(), pool());
    let store = Store::open(batches[0].signal(), shared).await.unwrap();
    store.started().await.unwrap();
    for batch in batches {
        store.flush(None).await.unwrap();
        store.append(batch).await.unwrap();
    }
    (Arc::new(store), folder)
}

/// A wrapped real store, and its twin into which the masked data were written.
pub async fn view_and_twin(signal: Signal) -> ([Arc<dyn Select>; 2], tempfile::TempDir) {
    let (store, folder) = real_store(batches(signal, Variant::Stored)).await;
    (
        [
            personal().wrap(store, pool(), &pseudonym_key()),
            memory_store(batches(signal, Variant::Masked)).await,
        ],
        folder,
    )
}

pub fn pool() -> Pool {
    Pool::new(2).unwrap()
}

pub fn all_rows(signal: Signal) -> Selection {
    Selection::new(Tenant::single(), signal, *RANGE, ByteBudget::unbounded("query"))
}
