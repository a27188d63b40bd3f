//! Assigns one name to each database that services call, based on its product, host and port.
//!
//! Callers describe the same database in different ways, so `DatabaseNames::new` compares all descriptions.
//! `Surroundings::name_of` then takes the first of these names that is available and unambiguous:
//!
//! - The service that sends logs and is named after the host, or else after the product.
//! - The peer service or schema, if the host is unknown.
//! - The product, if the database is local.
//! - The host.
//! - The host with the port.

use crate::address::{ip_of, is_local, service_label, with_port};
use crate::software::Software;
use model::labels::GoQuoted;
use model::semconv::{self, Names};
use model::{LabelsRef, service};
use std::collections::{BTreeMap, BTreeSet};

/// A database as one caller describes it. Any part may be empty.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Database {
    /// The value of `db.system.name`.
    system: String,
    host: String,
    port: String,
    /// The name to use if nothing else is known: the peer service or the schema.
    fallback: String,
}

impl Database {
    /// Attributes that identify a database. The service graph stores them as labels.
    pub const IDENTITY: [(&str, &[Names]); 3] = [
        ("db_system_name", &[semconv::DB_SYSTEM]),
        ("server_address", &[semconv::CALLED_HOST, semconv::PEER_ADDRESS]),
        ("server_port", &[semconv::CALLED_PORT, semconv::PEER_PORT]),
    ];

    /// The values of [`Self::IDENTITY`] for a span. They are empty if the span names its peer service, because that name takes precedence.
    pub fn identity_of<'a>(attribute: impl Fn(Names) -> Option<&'a str>) -> [&'a str; 3] {
        if attribute(semconv::PEER_SERVICE).is_some() {
            return [""; 3];
        }
        Self::IDENTITY.map(|(_, rows)| rows.iter().find_map(|names| attribute(names)).unwrap_or_default())
    }

    /// The database that a client's span calls; `None` for other calls.
    pub fn of_span<'a>(attribute: impl Fn(Names) -> Option<&'a str>) -> Option<Self> {
        let schema = attribute(semconv::DB_NAMESPACE).or_else(|| attribute(semconv::DB_SYSTEM))?;
        Some(Self::new(Self::identity_of(&attribute), attribute(semconv::PEER_SERVICE).unwrap_or(schema)))
    }

    /// Identifies the database in a service graph series or a client library's series. `name` is what the
    /// series calls the database.
    pub fn of_series(labels: LabelsRef<'_>, name: &str) -> Self {
        Self::new(
            Self::IDENTITY.map(|(label, _)| service::first_value(labels, &[label]).unwrap_or_default()),
            name,
        )
    }

    pub(crate) fn new([system, host, port]: [&str; 3], fallback: &str) -> Self {
        Self { system: system.into(), host: host.into(), port: port.into(), fallback: fallback.into() }
    }

    /// Whether the description has a host or a name.
    pub(crate) fn is_identified(&self) -> bool {
        !self.host.is_empty() || !self.fallback.is_empty()
    }

    /// The product name. Compatible products share a name: MariaDB is `mysql`.
    fn product(&self) -> &str {
        Software::of_name(&self.system).map_or(&self.system, |software| software.product)
    }

    /// The host and port. All local addresses, such as `127.0.0.1` and Unix sockets, are normalized to `localhost`.
    fn address(&self) -> (&str, &str) {
        (if is_local(&self.host) { "localhost" } else { &self.host }, &self.port)
    }

    /// Whether both descriptions can refer to the same database. An empty host or port matches any other.
    fn may_be(&self, other: &Self) -> bool {
        let (host, port) = self.address();
        let (other_host, other_port) = other.address();
        let fits = |a: &str, b: &str| a == b || a.is_empty() || b.is_empty();
        self.product() == other.product() && fits(host, other_host) && fits(port, other_port)
    }

    /// A TraceQL condition that matches the spans whose attributes have this description of a database.
    pub(crate) fn condition(&self) -> String {
        // Builds the condition that any of the attributes in `rows` has any of the `values`.
        let any = |rows: &[Names], values: &[String]| {
            let names = rows.iter().copied().flatten();
            let all = names.flat_map(|name| values.iter().map(move |value| format!("span.{name} = {value}")));
            format!("({})", Vec::from_iter(all).join(" || "))
        };
        let quoted = |text: &str| GoQuoted(text).to_string();
        if self.system.is_empty() && self.host.is_empty() {
            let rows =
                [semconv::PEER_SERVICE, semconv::DB_NAMESPACE, semconv::DB_SYSTEM, &["server.address"]];
            return any(&rows, &[quoted(&self.fallback)]);
        }
        let values = [&self.system, &self.host, &self.port];
        let parts = Self::IDENTITY.iter().zip(values).filter(|(_, value)| !value.is_empty());
        let parts = parts.map(|((_, rows), value)| {
            // Most instrumentations send the port as a number, and some as a text.
            let number = value.parse::<u16>().ok().map(|port| port.to_string());
            any(rows, &Vec::from_iter(number.into_iter().chain([quoted(value)])))
        });
        let schema = (self.host.is_empty() && self.fallback != self.system)
            .then_some(any(&[semconv::DB_NAMESPACE], &[quoted(&self.fallback)]));
        Vec::from_iter(parts.chain(schema)).join(" && ")
    }
}

/// The names of all databases that are called in a time range.
#[derive(Clone, Debug, Default)]
pub struct DatabaseNames(BTreeMap<Database, String>);

impl DatabaseNames {
    /// Assigns names to `databases`. `logging` lists the services that send logs, and `callers` lists those that call one of the databases.
    pub fn new(databases: BTreeSet<Database>, logging: &BTreeSet<&str>, callers: &BTreeSet<&str>) -> Self {
        let mut by_product = BTreeMap::<_, Vec<_>>::new();
        let mut by_host = BTreeMap::<_, Vec<_>>::new();
        for database in databases.iter().filter(|one| !one.host.is_empty()) {
            by_product.entry(database.product()).or_default().push(database);
            by_host.entry(database.address().0).or_default().push(database);
        }
        // The products and the hosts that have more than one database.
        let [several_of_product, several_on_host] = [&by_product, &by_host].map(|groups| {
            BTreeSet::from_iter(groups.iter().filter(|group| !are_one(group.1)).map(|group| *group.0))
        });
        // For each product, the logging service that is named after it, or `None` if there are several.
        let mut servers: BTreeMap<&str, Option<&str>> = BTreeMap::new();
        for name in logging.iter().filter(|name| !name.contains("exporter")) {
            if let Some(software) = Software::of_name(name).filter(|software| !software.product.is_empty()) {
                servers.entry(software.product).and_modify(|only| *only = None).or_insert(Some(name));
            }
        }
        let name = |database: &Database| {
            let product = database.product();
            let is_only_of_product = !several_of_product.contains(product);
            // If a product has only one database, a caller that omits the host or the port is taken to mean that database.
            let fullest =
                by_product.get(product).and_then(|all| all.iter().max_by_key(|one| !one.port.is_empty()));
            let located = fullest.copied().filter(|_| is_only_of_product && !product.is_empty());
            let database = located.unwrap_or(database);
            let only_server = servers.get(product).copied().flatten();
            let is_only_on_host = !several_on_host.contains(database.address().0);
            Surroundings { logging, callers, only_server, is_only_of_product, is_only_on_host }
                .name_of(database)
        };
        Self(databases.iter().map(|database| (database.clone(), name(database))).collect())
    }

    /// Returns the name for `database`, which is one of the databases that were given.
    pub fn name<'a>(&'a self, database: &'a Database) -> &'a str {
        self.0.get(database).unwrap_or(&database.fallback)
    }

    /// A TraceQL condition for the spans that call the database `name`; `None` if there is no such database.
    pub fn calls_to(&self, name: &str) -> Option<String> {
        let own = self.0.iter().filter(|(_, own)| *own == name).map(|(database, _)| {
            // If all databases of this system have this name, a condition on the system alone is enough.
            let mut alike = self.0.iter().filter(|(other, _)| other.system == database.system);
            if !database.system.is_empty() && alike.all(|(_, other)| other == name) {
                return Database::new([&database.system, "", ""], &database.system).condition();
            }
            database.condition()
        });
        let conditions = Vec::from_iter(BTreeSet::from_iter(own));
        match &conditions[..] {
            [] => None,
            [only] => Some(only.clone()),
            _ => Some(format!("({})", conditions.join(" || "))),
        }
    }
}

/// Whether all descriptions may refer to the same database.
fn are_one(all: &[&Database]) -> bool {
    let fullest = all.iter().max_by_key(|one| !one.port.is_empty());
    fullest.is_none_or(|fullest| all.iter().all(|one| fullest.may_be(one)))
}

/// The facts about other databases and services that decide on a name.
struct Surroundings<'a> {
    logging: &'a BTreeSet<&'a str>,
    callers: &'a BTreeSet<&'a str>,
    /// The service that is named after the database product, if there is exactly one.
    only_server: Option<&'a str>,
    is_only_of_product: bool,
    is_only_on_host: bool,
}

impl Surroundings<'_> {
    fn name_of(&self, database: &Database) -> String {
        let host = database.host.as_str();
        let service =
            [Some(host), service_label(host)].into_iter().flatten().find(|one| self.logging.contains(one));
        // A fully qualified host name, such as that of a managed database, may belong to a different server than the service that sends
        // logs.
        let is_nameless = host.is_empty() || is_local(host) || ip_of(host).is_some() || !host.contains('.');
        let server = self.only_server.filter(|_| is_nameless && self.is_only_of_product);
        match service.filter(|_| self.is_only_on_host).or(server) {
            Some(name) => name.to_owned(),
            None if host.is_empty() => self.name_without_host(database),
            None if is_local(host) && self.is_only_of_product && !database.system.is_empty() => {
                database.product().to_owned()
            }
            None if self.is_only_on_host && !is_local(host) => host.to_owned(),
            None => with_port(host, &database.port),
        }
    }

    /// Names a database whose host is unknown. A schema that is named after a calling service gets the product as a prefix, as in
    /// `postgresql:cart`. The product alone would merge the embedded databases of all services.
    fn name_without_host(&self, database: &Database) -> String {
        // Without a system, `fallback` may be the name of a peer service, which is always used unchanged.
        let is_schema = !database.system.is_empty() && database.fallback != database.system;
        if is_schema && self.callers.contains(database.fallback.as_str()) {
            return format!("{}:{}", database.product(), database.fallback);
        }
        database.fallback.clone()
    }
}

/// A regular expression that matches every service that one of `databases` could be named after. It may also match a few other services.
pub fn server_pattern<'a>(databases: impl Iterator<Item = &'a Database>) -> Option<String> {
    let mut words = BTreeSet::new();
    for database in databases {
        words.extend(Software::of_name(&database.system).iter().flat_map(|software| software.words).copied());
        words.extend(database.host.split(|c: char| !c.is_ascii_alphanumeric()).next());
    }
    words.remove("");
    (!words.is_empty()).then(|| format!("(?i).*(?:{}).*", Vec::from_iter(words).join("|")))
}
