//! Finds the dependency that an error blames. The text must describe a connection failure or a server
//! failure, and name a host or a product. Markers and error texts are in lower case.
//!
//! `find` first rules out errors that are the client's own fault, and recognises DNS failures. It then
//! extracts the address, and identifies the product by its port, its error texts, a marker in the text or a
//! marker in the stack frames, in that order. For example, port 5432 means PostgreSQL.

use crate::expression::{Expression, group};
use diagnosis::observations::{Dependency, PeerKind};
use diagnosis::signs::is_failed_call;
use exceptions::Exception;

const HOST_BYTES_MAX: usize = 253;
/// First port that Linux gives to the client's end of a connection.
const CLIENT_PORT_MIN: u16 = 32_768;
/// Number of innermost stack frames that are searched for a product's client library.
const FRAMES_MAX: usize = 8;

struct Product {
    name: &'static str,
    kind: PeerKind,
    ports: &'static [u16],
    /// Word prefixes that identify its client libraries in error texts and stack frames.
    markers: &'static [&'static str],
    /// Error texts that are unique to this server or its clients.
    errors: &'static [&'static str],
}

const PRODUCTS: [Product; 9] = [
    Product {
        name: "postgresql",
        kind: PeerKind::Database,
        ports: &[5432, 6432],
        markers: &[
            "postgres", "psycopg", "asyncpg", "npgsql", "psql", "pgsql", "pq:", "pg::", "pgx", "pgconn",
            "pg-pool",
        ],
        errors: &[
            "too many clients already",
            "remaining connection slots are reserved",
            "too many connections for ",
            "password authentication failed for user",
            "no pg_hba.conf entry",
            "is not permitted to log in",
            "the database system is ",
            "terminating connection ",
            "canceling statement due to",
            "deadlock detected",
            "could not obtain lock on",
            "could not extend file",
            "in a read-only transaction",
            "out of shared memory",
            "permission denied for table",
            "server closed the connection unexpectedly",
            "connection to server at \"",
            "server on socket",
            "connection terminated unexpectedly",
        ],
    },
    Product {
        name: "mysql",
        kind: PeerKind::Database,
        ports: &[3306],
        markers: &["mysql", "pymysql", "mariadb"],
        errors: &[
            "access denied for user '",
            "lock wait timeout exceeded",
            "deadlock found when trying",
            "server has gone away",
            "communications link failure",
            "--read-only option",
            "er_con_count_error",
            "too many connections",
            "maximum statement execution time exceeded",
        ],
    },
    Product {
        name: "redis",
        kind: PeerKind::Database,
        ports: &[6379, 26379],
        markers: &["redis", "ioredis", "predis", "jedis", "lettuce", "valkey"],
        errors: &[
            "command not allowed when used memory",
            "misconf ",
            "write against a read only",
            "max number of clients reached",
            "noauth ",
            "wrongpass ",
            "invalid username-password pair",
            "is loading the dataset in memory",
            "is busy running a script",
            "clusterdown ",
            "noreplicas ",
            "maxretriesperrequest",
        ],
    },
    Product {
        name: "mongodb",
        kind: PeerKind::Database,
        ports: &[27017],
        markers: &["mongo", "pymongo"],
        errors: &["notwritableprimary"],
    },
    Product {
        name: "memcached",
        kind: PeerKind::Database,
        ports: &[11211],
        markers: &["memcache", "pymemcache"],
        errors: &[],
    },
    Product {
        name: "elasticsearch",
        kind: PeerKind::Database,
        ports: &[9200],
        markers: &["elasticsearch", "opensearch"],
        errors: &["cluster_block_exception"],
    },
    Product {
        name: "mssql",
        kind: PeerKind::Database,
        ports: &[1433],
        markers: &["sqlclient", "sqlserver", "mssql"],
        errors: &["establishing a connection to sql server"],
    },
    Product {
        name: "kafka",
        kind: PeerKind::Queue,
        ports: &[9092],
        markers: &["kafka", "rdkafka"],
        errors: &["broker may not be available", "nobrokersavailable"],
    },
    Product {
        name: "rabbitmq",
        kind: PeerKind::Queue,
        ports: &[5672],
        markers: &["rabbitmq", "amqp", "pika."],
        errors: &[],
    },
];

/// Matches the errors of a failed DNS lookup.
static UNRESOLVED: Expression = Expression::new(concat!(
    r"(?:no such|unknown|not resolve|not translate|no address)[a-z ]{0,20}host|host not found|name (?:resolution|or service|does not res)",
    r"|not be resolved \(|to resolve '|server misbehaving|servname|getaddrinfo|gaierror|tcp: lookup ",
));

/// Failures that are blamed on a dependency only if the text names one.
static REMOTE_FAILURES: Expression =
    Expression::new("operationalerror|too many requests|no space left|certificate|handshake|sslerror");

/// Matches errors in which the client has run out of something that a connection needs, so the other end is
/// not at fault.
static EXHAUSTED: Expression = Expression::new("are not enough|too many open files|emfile|cannot assign");

/// Matches a status of 429 or 5xx next to a word that marks the number as an HTTP status.
static FAILED_STATUS: Expression = Expression::new(concat!(
    r"(?:status|code|http|http/[\d.]+|returned|responded(?: with)?|answered|error|resulted in an?)\W{1,4}(?:429|5\d\d)\b",
    r"|\b(?:429|5\d\d)\W{1,3}(?:server error|internal|bad gateway|service|gateway|during)",
));

/// Patterns that extract the unresolved host name, in the order in which they are tried.
static NAMES: [Expression; 2] = [
    Expression::new(concat!(
        r#"(?:lookup |host name "|[Rr]esolve host: |resolve '|[Ss]erver host '|ENOTFOUND |EAI_AGAIN |getaddrinfo for "#,
        r#"|not found in \w+ "|UnknownHostException: (?:Failed to resolve ')?)(?P<host>[\w.-]+)"#,
    )),
    Expression::new(r"(?P<host>[\w.-]+) could not be resolved"),
];

/// Patterns that extract the peer's address, in the order in which they are tried. Host names are preferred
/// to the IP addresses that they resolve to.
static ADDRESSES: [Expression; 7] = [
    Expression::new(r#"upstream: "\w+://(?:unix:)?(?P<host>/[^:"]+|\[[\w:]+\]|[\w.-]+)(?::(?P<port>\d+))?"#),
    Expression::new(
        r#"(?:\bhost=['"]?|server at "|server on ')(?P<host>[\w.-]+)(?:(?:['"][^,]*)?(?:,? port[= ]|:)(?P<port>\d+))?"#,
    ),
    Expression::new(r"\w://(?:[^@/ ]*@)?(?P<host>\[[\w:]+\]|[\w.-]+)(?::(?P<port>\d+))?"),
    Expression::new(r#"(?:->|connect to |for ")(?P<host>\[[\w:]+\]|[\w.-]+)(?::|"? port )(?P<port>\d+)"#),
    Expression::new(r"(?P<host>\[[0-9a-f:]+\]| ::1|[\w.-]+)(?:/[\d.]+|/<unresolved>)?:(?P<port>\d{2,5})\b"),
    Expression::new(r"\b(?:to|from|for|of) (?P<host>[a-z][\w-]*(?:\.[\w-]+){2,}|\d+(?:\.\d+){3})"),
    Expression::new(
        r"\b(?:call to|calling|request to|connect to|connecting to|connection to) (?P<host>[a-z][\w.-]*)",
    ),
];

/// Links to documentation, which some libraries append to their messages.
static LINKS: Expression = Expression::new(r"(?:[Ss]ee|at:|check:|visit) https?://\S+");

/// Ordinary words that the patterns may mistake for a host, as in "connect to database".
const NO_HOSTS: [&str; 18] = [
    "a", "an", "the", "any", "server", "host", "database", "db", "upstream", "backend", "service", "remote",
    "client", "socket", "node", "broker", "api", "endpoint",
];
/// Words that are never taken for a host, although `errno:111` or `port:5432` looks like `host:port`.
const COUNTERS: [&str; 8] = ["error", "errno", "code", "status", "line", "id", "port", "timeout"];
const SOURCE_FILES: [&str; 10] = [".c", ".cc", ".go", ".py", ".js", ".ts", ".rb", ".php", ".java", ".cs"];

/// Returns the dependency that `exception` blames, if any. `text` holds its types and messages.
pub fn find(exception: &Exception, text: &str) -> Option<Dependency> {
    let lower = &text.to_ascii_lowercase();
    let has_any = |signs: &[&str]| signs.iter().any(|sign| lower.contains(sign));
    if EXHAUSTED.is_match(lower) {
        return None;
    }
    if UNRESOLVED.is_match(lower) {
        let host = first_address(&NAMES, text).or_else(|| address(text));
        return Some(Dependency::Dns(host.unwrap_or_default().0.into()));
    }
    let of_error = PRODUCTS.iter().find(|product| has_any(product.errors));
    let is_failed = is_failed_call(lower) || REMOTE_FAILURES.is_match(lower) || FAILED_STATUS.is_match(lower);
    if of_error.is_none() && !is_failed {
        return None;
    }
    let (host, port) = address(text).unwrap_or_default();
    let of_port = || PRODUCTS.iter().find(|product| port.is_some_and(|port| product.ports.contains(&port)));
    // A proxy's line has the path of a request, in which any word may occur.
    let of_text = || marked(lower).filter(|_| !lower.contains("upstream: \""));
    let product = of_port().or(of_error).or_else(of_text).or_else(|| of_frames(exception));
    // In `local->remote`, an ephemeral remote port means that the peer is a client of this service, not a
    // dependency.
    let is_client = lower.contains("->") && port.is_some_and(|port| port >= CLIENT_PORT_MIN);
    (product.is_some() || !(host.is_empty() || is_client)).then(|| Dependency::Peer {
        kind: product.map_or(PeerKind::Service, |product| product.kind),
        host: host.into(),
        port,
        product: product.map_or("", |product| product.name).into(),
    })
}

/// Returns the first product that has a marker at the start of a word in `lower`.
fn marked(lower: &str) -> Option<&'static Product> {
    let starts_word = |(at, _): (usize, &str)| !lower[..at].ends_with(|c: char| c.is_ascii_alphabetic());
    let has = |marker: &&str| lower.match_indices(marker).any(starts_word);
    PRODUCTS.iter().find(|product| product.markers.iter().any(has))
}

/// Identifies the product from the library frames at the top of each stack, up to the first application
/// frame.
fn of_frames(exception: &Exception) -> Option<&'static Product> {
    let stacks = exception.causes.iter().rev().map(|cause| &cause.frames).chain([&exception.frames]);
    let frames =
        stacks.flat_map(|frames| frames.iter().take(FRAMES_MAX).take_while(|frame| frame.is_library));
    marked(
        &frames
            .flat_map(|frame| [&frame.function, " ", &frame.file, " "])
            .collect::<String>()
            .to_ascii_lowercase(),
    )
}

fn address(text: &str) -> Option<(String, Option<u16>)> {
    first_address(&ADDRESSES, &LINKS.replace_all(text, ""))
}

/// Returns the first plausible host that `expressions` capture in `text`, with its port if there is one.
fn first_address(expressions: &[Expression], text: &str) -> Option<(String, Option<u16>)> {
    expressions.iter().flat_map(|one| one.all_captures(text.as_bytes())).find_map(|groups| {
        let host = group(&groups, "host").trim_matches([' ', '.', '[', ']']);
        let port = group(&groups, "port");
        // On its own, `db` is an ordinary word. It counts as a host in `db:5432`, in a URL, after `=` and in
        // quotation marks.
        let is_delimited = groups.get(0)?.as_bytes().iter().any(|byte| b"/\"'=".contains(byte));
        let is_word = NO_HOSTS.contains(&host) && port.is_empty() && !is_delimited;
        let is_word = is_word || COUNTERS.contains(&host);
        (is_host(host) && !is_word).then(|| (host.to_owned(), port.parse().ok()))
    })
}

/// Whether `text` is a name or an IP address, and not a time or a source file.
fn is_host(text: &str) -> bool {
    let is_name = text.starts_with(|c: char| c.is_ascii_alphabetic() || c == '/')
        && !SOURCE_FILES.iter().any(|ending| text.ends_with(ending));
    text.len() <= HOST_BYTES_MAX && (is_name || text.parse::<std::net::IpAddr>().is_ok())
}
