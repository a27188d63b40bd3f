//! Consumers that link to their producers, or lag behind them.

use super::*;
use crate::graph::REQUESTS;
use crate::moving_spans::{decode, encode};
use model::span::Link;
use model::stream::fingerprint;

/// The producer of a message, in a trace of its own.
fn producer(message: u8) -> Span {
    Span { trace_id: [message; 16], ..span(message, 99, PRODUCER, &[]) }
}

/// The root of a new trace, with a link to the producer of each of `messages`.
fn consumer(id: u8, messages: &[u8]) -> Span {
    let link = |sent: Span| Link { trace_id: sent.trace_id, span_id: sent.span_id, ..Link::default() };
    let mut span = Span { trace_id: [200; 16], ..span(id, 0, CONSUMER, &[]) };
    // A waiting span that equals another in all measures is taken for a retry.
    span.duration_ns += i64::from(id);
    span.details.links = messages.iter().copied().map(producer).map(link).collect();
    span
}

fn edge(client: &str, server: &str) -> String {
    format!("client={client},connection_type=messaging_system,server={server}")
}

/// Passes spans, each at its second, to one of several nodes. Spans meet at the first. Returns the requests of all nodes.
fn requests_of(mut arrivals: Vec<(i64, usize, &str, Span)>, limits: &Limits) -> BTreeMap<String, f64> {
    let mut nodes = [0; 3].map(|_| metrics(limits.clone()));
    arrivals.sort_by_key(|(second, ..)| *second);
    for (second, node, service, span) in arrivals {
        let now_ns = second * SECOND_NS;
        nodes.iter_mut().for_each(|node| node.expire(now_ns));
        nodes[node].observe(&batch(service, &[Span { start_ns: now_ns, ..span }]), now_ns);
        let moving = nodes[node].take_moving(|_| node > 0).into_iter();
        let moving = moving.map(|(key, span)| MovingSpan { tenant: Tenant::single(), key, span });
        nodes[0].pair(&decode(&encode(&Vec::from_iter(moving))).unwrap(), now_ns);
    }
    let mut requests = BTreeMap::new();
    for node in &mut nodes {
        node.expire(4000 * SECOND_NS);
        for (labels, count) in values(node, REQUESTS) {
            *requests.entry(labels).or_default() += count;
        }
    }
    requests
}

#[test]
fn each_received_message_is_one_request_whatever_its_lag_and_its_nodes() {
    for seed in 0..200 {
        let mut draws = 0u8;
        let mut below = |end: usize| {
            draws += 1;
            fingerprint(&[seed, draws]) as usize % end
        };
        let sender = |message: u8| ["shop", "bank"][usize::from(message % 2)];
        let mut arrivals = Vec::from_iter((1..=6).map(|id| (5, below(3), sender(id), producer(id))));
        let mut expected = BTreeMap::<String, f64>::new();
        for id in 101..105 {
            let mut messages = Vec::from_iter((0..=below(4)).map(|_| 1 + below(6) as u8));
            let service = ["mail", "bill"][below(2)];
            let mut span = consumer(id, &messages);
            if below(3) == 0 {
                // The first producer is the parent, with or without a link to it.
                let parent = producer(messages[0]);
                (span.trace_id, span.parent_id) = (parent.trace_id, parent.span_id);
                span.details.links.drain(..below(2));
            }
            arrivals.push(([0, 6, 60, 3000][below(4)], below(3), service, span));
            messages.sort_unstable();
            messages.dedup();
            for message in messages {
                *expected.entry(edge(sender(message), service)).or_default() += 1.0;
            }
        }
        assert_eq!(requests_of(arrivals, &Limits::default()), expected, "seed {seed}");
    }
}

#[test]
fn a_link_may_lead_to_a_span_that_is_no_producer() {
    let expected = BTreeMap::from([(edge("shop", "mail"), 1.0)]);
    let sent = ("shop", Span { kind: INTERNAL, ..producer(1) });
    let received = ("mail", consumer(2, &[1]));
    assert_eq!(requests(&[sent.clone(), received.clone()]), expected);
    assert_eq!(requests(&[received.clone(), sent]), expected);
    assert!(requests(std::slice::from_ref(&received)).is_empty(), "its caller is unknown, but no user");

    let client = ("shop", span(1, 9, CLIENT, &[]));
    let server = ("queue", span(3, 1, SERVER, &[]));
    let expected = [(edge("shop", "mail"), 1.0), ("client=shop,server=queue".to_owned(), 1.0)].into();
    assert_eq!(requests(&[client.clone(), received.clone(), server.clone()]), expected);
    assert_eq!(requests(&[received, client, server]), expected);
}

#[test]
fn a_busy_queue_does_not_displace_the_messages_of_a_slow_one() {
    let limits = Limits { metrics_generator_processor_service_graphs_max_items: 2, ..Limits::default() };
    let mut arrivals = Vec::from_iter((1..=3).map(|id| (20 * i64::from(id), 0, "bank", producer(id))));
    for id in 10..20 {
        let second = 20 * i64::from(id);
        arrivals.extend([(second, 0, "shop", producer(id)), (second, 0, "mail", consumer(id, &[id]))]);
    }
    arrivals.push((500, 0, "bill", consumer(50, &[1, 2, 3])));
    let expected = [(edge("shop", "mail"), 10.0), (edge("bank", "bill"), 2.0)];
    assert_eq!(requests_of(arrivals, &limits), expected.into(), "only the oldest of three is forgotten");
}

#[test]
fn linked_traces_are_sampled_independently() {
    let [mut sent, mut received] = [producer(1), consumer(2, &[1])];
    sent.details.trace_state = "ot=th:8".to_owned();
    received.details.trace_state = "ot=th:c".to_owned();
    let arrivals = vec![(0, 1, "shop", sent), (1, 2, "mail", received)];
    assert_eq!(requests_of(arrivals, &Limits::default()), [(edge("shop", "mail"), 8.0)].into());
}
