use super::*;
use crate::graph::REQUESTS;
use base::metrics::Registry;
use base::{Clock, Error};
use limits::Limits;
use model::attribute::Value;
use model::memory_store::MemoryStore;
use model::span::{Origin, Span};
use model::{Batch, BatchBuilder, RowRef, Signal, Tenant};
use parking_lot::Mutex;

// Numbers of `SpanKind` in OTLP.
const SERVER: u8 = 2;
const CLIENT: u8 = 3;
const PRODUCER: u8 = 4;
const CONSUMER: u8 = 5;

/// Nodes that pass messages on directly. Spans of all traces meet at the first one.
#[derive(Clone, Default)]
struct Nodes(Arc<Mutex<Vec<Arc<SpanMetrics>>>>);

struct PlacesOf {
    nodes: Nodes,
    is_first: bool,
    is_cut_off: bool,
}

impl MeetingPlaces for PlacesOf {
    fn node(&self, _group: usize) -> Option<Arc<str>> {
        (!self.is_first).then(|| "first".into())
    }

    fn relay<'a>(
        &'a self,
        _: &'a Tenant,
        message: Vec<u8>,
        _: &'a (dyn Fn(&[u8]) -> Result<Vec<u8>> + Sync),
    ) -> BoxFuture<'a, Result<Vec<u8>>> {
        let first = self.nodes.0.lock()[0].clone();
        Box::pin(async move {
            // The network delivers each message twice.
            first.answer_claim(&message)?;
            tokio::task::yield_now().await;
            first.answer_claim(&message)
        })
    }

    fn send<'a>(&'a self, _name: &'a str, message: Vec<u8>) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let first = self.nodes.0.lock()[0].clone();
            if self.is_cut_off { Err(Error::unavailable("no answer")) } else { first.receive(&message) }
        })
    }
}

/// The first of `count` nodes, and the others. All append to `store`.
fn nodes(count: usize, store: &MemoryStore, is_cut_off: bool) -> Vec<Arc<SpanMetrics>> {
    let nodes = Nodes::default();
    for at in 0..count {
        let limits = Limits {
            metrics_generator_processors: vec!["service-graphs".to_owned()],
            metrics_generator_processor_service_graphs_dimensions: vec!["zone".to_owned()],
            ..Limits::default()
        };
        let append = Arc::new(store.clone());
        let name = Some(Arc::from(at.to_string()));
        let metrics = SpanMetrics::new(append, limits.fixed(), Clock::manual(0), Registry::default(), name);
        let places = PlacesOf { nodes: nodes.clone(), is_first: at == 0, is_cut_off };
        nodes.0.lock().push(Arc::new(metrics.with_meeting_places(Arc::new(places))));
    }
    nodes.0.lock().clone()
}

fn text(value: &str) -> Value {
    Value::String(value.to_owned())
}

fn sent(service: &str, kind: u8, id: u8, parent: u8) -> Batch {
    let span = Span {
        trace_id: [1; 16],
        span_id: [id; 8],
        parent_id: [parent; 8],
        kind,
        attributes: vec![("zone".to_owned(), text("eu"))],
        ..Span::default()
    };
    let mut origin = Origin::default();
    origin.resource.attributes = vec![("service.name".to_owned(), text(service))];
    let metadata = span.metadata();
    let mut body = Vec::new();
    span.encode_body(&mut body);
    let mut batch = BatchBuilder::new(Tenant::single(), Signal::Span, 0);
    batch.add_row(RowRef { ts_ns: 0, body: &body, metadata: metadata.as_ref() });
    batch.end_stream(origin.labels().as_ref());
    batch.build()
}

/// Pairs of services between which `node` counted a request.
async fn requests(node: &SpanMetrics) -> Vec<String> {
    let mut requests = Vec::new();
    for (tenant, metrics) in node.tenants() {
        let (batch, _) = metrics.lock().collect(&tenant, 1);
        for stream in batch.streams().filter(|stream| stream.labels.get("__name__") == Some(REQUESTS)) {
            let label = |name| stream.labels.get(name).unwrap_or("");
            requests.push(format!("{}>{} {}", label("client"), label("server"), label("zone")));
        }
    }
    requests.sort();
    requests
}

async fn move_all(nodes: &[Arc<SpanMetrics>]) {
    for node in nodes {
        node.move_spans(&**node.meeting_places.as_ref().unwrap()).await;
    }
}

#[tokio::test]
async fn spans_of_several_nodes_meet() {
    let store = MemoryStore::new();
    let nodes = nodes(3, &store, false);
    nodes[1].observe(&sent("web", CLIENT, 1, 9));
    move_all(&nodes).await;
    nodes[2].observe(&sent("shop", SERVER, 2, 1));
    // A message with two receivers, one of which is at the node of the sender.
    nodes[1].observe(&sent("shop", PRODUCER, 3, 9));
    nodes[1].observe(&sent("mail", CONSUMER, 4, 3));
    nodes[2].observe(&sent("bill", CONSUMER, 5, 3));
    move_all(&nodes).await;
    assert_eq!(requests(&nodes[0]).await, ["shop>bill eu", "web>shop eu"]);
    assert_eq!(requests(&nodes[1]).await, ["shop>mail eu"]);
    assert_eq!(requests(&nodes[2]).await, [""; 0]);
}

#[tokio::test]
async fn spans_that_cannot_move_meet_where_they_are() {
    let nodes = nodes(2, &MemoryStore::new(), true);
    nodes[1].observe(&sent("web", CLIENT, 1, 9));
    move_all(&nodes).await;
    nodes[1].observe(&sent("shop", SERVER, 2, 1));
    assert_eq!(requests(&nodes[1]).await, ["web>shop eu"]);
}

#[tokio::test]
async fn damaged_messages_are_refused() {
    let nodes = nodes(1, &MemoryStore::new(), false);
    nodes[0].observe(&sent("web", CLIENT, 1, 9));
    let (tenant, metrics) = nodes[0].tenants().remove(0);
    let (key, span) = metrics.lock().take_moving(|_| true).remove(0);
    let span = crate::graph::WaitingSpan { peer: Some("db".to_owned()), has_moved: true, ..span };
    let message = encode(&[MovingSpan { tenant, key, span }]);
    assert_eq!(encode(&decode(&message).unwrap()), message);
    for length in 1..message.len() {
        assert!(decode(&message[..length]).is_err(), "{length} bytes");
    }
    assert!(nodes[0].receive(&[255; 40]).is_err());
}

#[test]
fn a_moving_span_keeps_its_weight_and_its_access_labels() {
    use crate::graph::{Side, WaitingSpan};
    for (weight, access) in [(1.0, vec![]), (2.5, vec![]), (0.0, vec![("namespace", "shop")])] {
        let dimensions = vec!["eu".to_owned()];
        let access = model::Labels::from_pairs(access);
        let side = Side {
            service: "shop".into(),
            seconds: 0.5,
            failed: false,
            is_filtered: weight > 2.0,
            weight,
            dimensions,
            access,
        };
        let span = WaitingSpan {
            side,
            is_client: true,
            is_messaging: false,
            peer: None,
            is_received: false,
            is_linked: false,
            has_moved: true,
        };
        let spans = [MovingSpan { tenant: Tenant::single(), key: ([1; 16], [2; 8]), span }];
        assert_eq!(decode(&encode(&spans)).unwrap(), spans);
    }
}

#[tokio::test]
async fn one_node_counts_a_push_that_is_repeated_to_all_even_if_its_client_has_left() {
    use futures_util::FutureExt as _;
    let nodes = nodes(3, &MemoryStore::new(), false);
    for batch in [sent("web", CLIENT, 1, 9), sent("shop", SERVER, 2, 1)] {
        let count = |at: usize| nodes[at].clone().count(batch.clone(), base::Pool::inline(), true);
        assert!(count(1).now_or_never().is_none());
        for at in [2, 0] {
            count(at).await.unwrap();
        }
    }
    assert_eq!(requests(&nodes[1]).await, ["web>shop eu"]);
    assert!(requests(&nodes[0]).await.is_empty() && requests(&nodes[2]).await.is_empty());
    assert!([0, 7, 9].iter().all(|bytes| nodes[0].answer_claim(&vec![0; *bytes]).is_err()));
}
