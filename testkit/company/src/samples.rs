//! Samples of all families, as requests of remote write.

use crate::families::{Family, Scope, Shape};
use crate::topology::{self, CONTAINERS, Pod, SERVICES, connections, host_name, namespace, service_name};
use crate::{Company, Day, Push, mix};
use std::rc::Rc;
use wire::protobuf::{put_bytes, put_message, put_varint};

/// Size at which a request is complete, before compression.
const REQUEST_BYTES: usize = 2 << 20;

/// Seconds by which a counter may be ahead of its steady growth. Samples that are further apart never fall.
const COUNTER_NOISE_S: f64 = 10.0;

/// A host, a pod or another thing that has series.
struct Subject {
    /// Values of the variables in labels.
    variables: Vec<(&'static str, String)>,
    id: u64,
    /// Time at which its counters were 0.
    born_s: i64,
}

impl Company {
    /// Number of the series that get samples at one time.
    pub fn active_series(&self) -> usize {
        self.count_series(Scope::all())
    }

    /// Number of those among them that a server derives from spans.
    pub fn span_metric_series(&self) -> usize {
        self.count_series(Scope::all().filter(|scope| scope.is_span_metric()))
    }

    fn count_series(&self, scopes: impl Iterator<Item = Scope>) -> usize {
        scopes.map(|scope| self.subjects(scope, self.day(0)).len() * self.families_of(scope).count()).sum()
    }

    fn families_of(&self, scope: Scope) -> impl Iterator<Item = &Family> {
        self.families.iter().filter(move |family| family.scope == scope)
    }

    /// Requests with a sample of each series at each of `times`. The labels of a series are encoded and sent once.
    pub(crate) fn sample_pushes(
        &self,
        day: Day,
        times: Vec<i64>,
        has_span_metrics: bool,
    ) -> impl Iterator<Item = Push> {
        let scopes = Scope::all().filter(move |scope| has_span_metrics || !scope.is_span_metric());
        let mut series = scopes.flat_map(move |scope| {
            let subjects = self.subjects(scope, day).into_iter().map(Rc::new);
            subjects
                .flat_map(move |subject| self.families_of(scope).map(move |family| (subject.clone(), family)))
        });
        let timestamps: Vec<_> = times.into_iter().map(|time_s| (time_s, timestamp_field(time_s))).collect();
        std::iter::from_fn(move || {
            let mut message = Vec::new();
            let mut rows = 0;
            while message.len() < REQUEST_BYTES
                && let Some((subject, family)) = series.next()
            {
                put_message(&mut message, 1, |out| put_series(out, &subject, family, &timestamps));
                rows += timestamps.len();
            }
            // Compression fails only for more than 4 GiB.
            let body = snap::raw::Encoder::new().compress_vec(&message).unwrap_or_default();
            (rows > 0).then_some(Push { path: "/api/v1/push", body, rows })
        })
    }

    fn subjects(&self, scope: Scope, day: Day) -> Vec<Subject> {
        let of_service = |service| {
            vec![("$service", service_name(service)), ("$namespace", namespace(service).to_owned())]
        };
        let with = |service, name, value| [of_service(service), vec![(name, value)]].concat();
        let lasting: Vec<_> = match scope {
            Scope::Cluster => vec![Vec::new()],
            Scope::Host => (0..self.scale.hosts).map(|host| vec![("$node", host_name(host))]).collect(),
            Scope::Namespace => topology::teams().map(of_service).collect(),
            Scope::Service | Scope::Entry => (0..SERVICES).map(of_service).collect(),
            Scope::Connection => {
                connections().map(|(client, server)| with(client, "$server", service_name(server))).collect()
            }
            Scope::Route | Scope::FailingRoute => {
                let routes = (0..self.scale.routes)
                    .filter(|route| scope == Scope::Route || topology::can_fail(*route));
                let names = routes.map(topology::route).map(|(method, path)| format!("{method} {path}"));
                names
                    .flat_map(|name| (0..SERVICES).map(move |service| with(service, "$route", name.clone())))
                    .collect()
            }
            Scope::ReplicaSet => {
                return self.pods(day).iter().take(SERVICES).map(|pod| of_pod(pod, day)).collect();
            }
            Scope::Pod => return self.pods(day).iter().map(|pod| of_pod(pod, day)).collect(),
            Scope::Container => return self.pods(day).iter().flat_map(|pod| containers(pod, day)).collect(),
        };
        let born_s = self.day(self.scale.days).start_s;
        (0..)
            .zip(lasting)
            .map(|(number, variables)| Subject { variables, id: self.random(&[number]), born_s })
            .collect()
    }
}

fn of_pod(pod: &Pod, day: Day) -> Subject {
    let [high, low] = [pod.id, mix(pod.id)].map(|half| format!("{half:016x}"));
    let variables = vec![
        ("$service", service_name(pod.service)),
        ("$namespace", namespace(pod.service).to_owned()),
        ("$node", host_name(pod.host)),
        ("$pod", pod.name.clone()),
        ("$replicaset", pod.replica_set.clone()),
        ("$uid", format!("{}-{}-{}-{}-{}", &high[..8], &high[8..12], &high[12..], &low[..4], &low[4..])),
    ];
    Subject { variables, id: pod.id, born_s: day.start_s }
}

fn containers(pod: &Pod, day: Day) -> impl Iterator<Item = Subject> {
    (0..).zip(CONTAINERS).map(move |(number, container)| {
        let mut subject = Subject { id: mix(pod.id ^ mix(number)), ..of_pod(pod, day) };
        let image = if number == 0 {
            format!("{}:{}", service_name(pod.service), pod.version)
        } else {
            format!("{container}:1.4.2")
        };
        let id = [0, 1, 2, 3].map(|part| format!("{:016x}", mix(subject.id ^ part))).concat();
        subject.variables.extend([("$container", container.to_owned()), ("$image", image), ("$id", id)]);
        subject
    })
}

/// The field of a sample that holds its time.
fn timestamp_field(time_s: i64) -> Vec<u8> {
    let mut field = Vec::new();
    put_varint(&mut field, 2, time_s as u64 * 1000);
    field
}

/// Appends the fields of a `TimeSeries`.
fn put_series(out: &mut Vec<u8>, subject: &Subject, family: &Family, timestamps: &[(i64, Vec<u8>)]) {
    for (name, value) in &family.labels {
        put_message(out, 1, |out| {
            put_bytes(out, 1, name.as_bytes());
            put_message(out, 2, |out| subject.put_value(out, value));
        });
    }
    let seed = mix(subject.id ^ mix(family.noise));
    for (time_s, timestamp) in timestamps {
        // Field 2 is a sample, and its field 1 a double.
        out.extend_from_slice(&[2 << 3 | 2, 9 + timestamp.len() as u8, 1 << 3 | 1]);
        out.extend_from_slice(&value(family.shape, seed, time_s - subject.born_s).to_le_bytes());
        out.extend_from_slice(timestamp);
    }
}

impl Subject {
    /// Appends `template` with the values of its variables.
    fn put_value(&self, out: &mut Vec<u8>, mut template: &str) {
        while let Some(at) = template.find('$') {
            let variable = self.variables.iter().find(|(name, _)| template[at..].starts_with(name));
            let (name, value) =
                variable.unwrap_or_else(|| panic!("families.txt has an unknown variable: {template}"));
            out.extend_from_slice(&template.as_bytes()[..at]);
            out.extend_from_slice(value.as_bytes());
            template = &template[at + name.len()..];
        }
        out.extend_from_slice(template.as_bytes());
    }
}

/// The value of the series with `seed` at an age. As in real scrapes, small values have two decimals and large ones none.
fn value(shape: Shape, seed: u64, age_s: i64) -> f64 {
    let noise = (mix(seed ^ age_s as u64) >> 11) as f64 / (1_u64 << 53) as f64;
    let (typical, exact) = match shape {
        Shape::Constant(value) => return value,
        Shape::Counter(rate) => (rate, rate * (age_s as f64 + noise * COUNTER_NOISE_S)),
        Shape::Gauge(typical) => (typical, typical * (0.98 + 0.04 * noise)),
    };
    if typical < 10.0 { (exact * 100.0).floor() / 100.0 } else { exact.floor() }
}
