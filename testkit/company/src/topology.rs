//! Services, their connections and routes, hosts and pods. All but pods are known by their numbers.

use crate::{Company, Day};

/// Each team has a namespace, and a service of each role.
const TEAMS: [&str; 12] = [
    "storefront",
    "search",
    "catalog",
    "cart",
    "checkout",
    "pricing",
    "payment",
    "orders",
    "shipping",
    "stock",
    "accounts",
    "billing",
];
const ROLES: [&str; 5] = ["gateway", "api", "worker", "rules", "store"];

pub const SERVICES: usize = TEAMS.len() * ROLES.len();

/// A service calls those that follow it at these distances, so no calls form a circle.
const CALL_DISTANCES: [usize; 3] = [1, 4, 10];

const RESOURCES: [&str; 10] = [
    "items",
    "users",
    "orders",
    "prices",
    "events",
    "reports",
    "addresses",
    "coupons",
    "reviews",
    "sessions",
];

/// Containers of each pod. The first one runs the service.
pub(crate) const CONTAINERS: [&str; 3] = ["app", "envoy", "config-reloader"];

/// A pod, which lives for one day.
#[derive(Clone, Debug)]
pub struct Pod {
    pub name: String,
    pub service: usize,
    pub version: String,
    pub(crate) replica_set: String,
    pub(crate) host: usize,
    pub(crate) id: u64,
}

pub fn service_name(service: usize) -> String {
    format!("{}-{}", namespace(service), ROLES[service % ROLES.len()])
}

pub(crate) fn namespace(service: usize) -> &'static str {
    TEAMS[service / ROLES.len()]
}

/// The first service of each team.
pub(crate) fn teams() -> impl Iterator<Item = usize> {
    (0..SERVICES).step_by(ROLES.len())
}

pub fn host_name(host: usize) -> String {
    format!("node-{host:03}")
}

/// The services that `service` calls for each request.
pub(crate) fn callees(service: usize) -> impl Iterator<Item = usize> {
    let has_callees = CALL_DISTANCES.iter().all(|distance| service + distance < SERVICES);
    CALL_DISTANCES.into_iter().filter(move |_| has_callees).map(move |distance| service + distance)
}

/// All pairs of a client and a server.
pub fn connections() -> impl Iterator<Item = (usize, usize)> {
    (0..SERVICES).flat_map(|client| callees(client).map(move |server| (client, server)))
}

/// The method and the path of a route.
pub(crate) fn route(route: usize) -> (&'static str, String) {
    let method = ["GET", "POST"][route % 2];
    let resource = RESOURCES[route / 2 % RESOURCES.len()];
    let version = 1 + route / 2 / RESOURCES.len();
    (method, format!("/api/v{version}/{resource}"))
}

/// Whether some requests to a route fail.
pub(crate) fn can_fail(route: usize) -> bool {
    route.is_multiple_of(4)
}

impl Company {
    /// The pods of `day`. The pod at position `n` belongs to the service `n % SERVICES`.
    pub fn pods(&self, day: Day) -> Vec<Pod> {
        (0..self.scale.pods).map(|number| self.pod(day, number)).collect()
    }

    pub(crate) fn pod(&self, day: Day, number: usize) -> Pod {
        let service = number % SERVICES;
        let age = day.age as u64;
        let replica_set =
            format!("{}-{:010x}", service_name(service), self.random(&[age, service as u64]) >> 24);
        let id = self.random(&[age, service as u64, number as u64]);
        Pod {
            name: format!("{replica_set}-{:02x}{:03x}", id >> 56, number / SERVICES),
            service,
            version: format!("1.{}.0", 10_000 - day.age),
            replica_set,
            host: id as usize % self.scale.hosts,
            id,
        }
    }
}
