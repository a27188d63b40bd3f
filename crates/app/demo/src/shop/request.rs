//! Simulates one request of a customer, and produces its spans and log lines.
//!
//! The request has a simulated clock, `now_ns`, which `work` advances. `begin` and `end` open and close a
//! span at the current time, and `call` wraps the handler of another service in a client span and a server
//! span. `run` chooses `check_out` for one request in three, and `browse` otherwise. An incident that is
//! active at the `Moment` adds delays or errors.

use super::exceptions::{self, ShopException};
use super::formats::{LineAt, NGINX_ACCESS_LOG, NGINX_ERROR_LOG, POSTGRES_LOG};
use super::story::{Incident, Moment};
use super::{Activity, Output, POOL_SIZE, Random, ShopLine, ShopSpan, SpanKind};
use base::unit::{MS_NS, SECOND_NS};
use std::ops::Range;

/// Network latency of a call, in each direction.
const NETWORK_NS: i64 = MS_NS / 2;

/// One in this many requests to a service hits that service's routine exception, from which it recovers.
const EXCEPTION_ODDS: i64 = 200;

const LIST_ITEMS: &str = "SELECT id, name, price FROM items WHERE category = $1";
const RESERVE_ITEMS: &str = "UPDATE items SET reserved = reserved + $1 WHERE id = $2";

pub struct Request<'a> {
    random: &'a mut Random,
    activity: &'a mut Activity,
    moment: Moment,
    trace_id: String,
    user: String,
    order: i64,
    /// The simulated time that the request has reached.
    now_ns: i64,
}

impl<'a> Request<'a> {
    /// Adds the rows of a request that begins in the second of `moment` to `activity`.
    pub fn run(moment: Moment, random: &'a mut Random, activity: &'a mut Activity) {
        let mut request = Self {
            now_ns: moment.second * SECOND_NS + random.in_range(0..SECOND_NS),
            trace_id: format!("{:016x}{:016x}", random.next(), random.next()),
            user: format!("user-{}", random.in_range(1000..1400)),
            order: random.in_range(100_000..999_999),
            random,
            activity,
            moment,
        };
        let page = match request.random.in_range(0..3) {
            0 => request.check_out(),
            _ => request.browse(),
        };
        request.log("frontend", Output::Stdout, request.now().pino(&page));
        let name = page.name;
        let status = page.status_code.unwrap_or_default();
        request.end(page);
        request.leave_proxy(name, status);
    }

    /// Adds the lines of nginx, which has neither spans nor metrics.
    fn leave_proxy(&mut self, request: &str, status: u16) {
        self.now_ns += NETWORK_NS;
        let client = self.random.in_range(2..250);
        let bytes = self.random.in_range(300..9000);
        let access_log = Output::File(NGINX_ACCESS_LOG);
        self.log("nginx", access_log, self.now().nginx_access(client, request, status, bytes));
        if self.is_unlucky() {
            self.work(20..60);
            let error = self.now().nginx_missing_file(client, "/favicon.ico");
            self.log("nginx", Output::File(NGINX_ERROR_LOG), error);
            self.log("nginx", access_log, self.now().nginx_access(client, "GET /favicon.ico", 404, 153));
        }
    }

    fn browse(&mut self) -> ShopSpan {
        let mut page = self.begin("frontend", "GET /items", SpanKind::Server, "");
        let is_listed = self.call(&page, "stock", "list items", |request, span| {
            request.query(span, "SELECT items", LIST_ITEMS);
            let count = request.random.in_range(5..40);
            let text = request.now().spring_boot(span, "INFO", &format!("listed {count} items"));
            request.log("stock", Output::Stdout, text);
        });
        self.work(2..12);
        if !is_listed {
            page.fail(502, "stock does not answer");
        } else if self.is_unlucky() {
            // `console.error(error)` prints nothing but the stack trace.
            let stack_trace = self.throw(&mut page, &exceptions::MISSING_IMAGE);
            self.log("frontend", Output::Stderr, stack_trace.to_owned());
        }
        page
    }

    fn check_out(&mut self) -> ShopSpan {
        let mut page = self.begin("frontend", "POST /checkout", SpanKind::Server, "");
        if !self.call(&page, "checkout", "place order", Self::place_order) {
            page.fail(502, "checkout failed");
        }
        self.work(1..3);
        page
    }

    fn place_order(&mut self, span: &mut ShopSpan) {
        let order = self.order;
        self.work(2..9);
        if self.is_unlucky() {
            let message = format!("cannot apply the coupons: panic: {}", exceptions::EMPTY_COUPON);
            self.log("checkout", Output::Stderr, self.now().go_log(&message));
        }
        let (level, message) = if !self.call(span, "stock", "reserve items", Self::reserve_items) {
            span.fail(502, "stock does not answer");
            ("ERROR", "order failed: stock does not answer")
        } else if !self.call(span, "payment", "charge card", Self::charge_card) {
            span.fail(502, "payment failed");
            ("ERROR", "order failed: payment answered 503")
        } else {
            self.send_confirmation(span);
            ("INFO", "order placed")
        };
        let took_ms = (self.now_ns - span.start_ns) / MS_NS;
        let text = self.now().slog(level, message, &format!(r#""order":{order},"duration_ms":{took_ms}"#));
        self.export(span, text);
    }

    fn reserve_items(&mut self, span: &mut ShopSpan) {
        self.query(span, "UPDATE items", RESERVE_ITEMS);
        if self.is_unlucky() {
            self.log_in_database("ERROR", "could not serialize access due to concurrent update");
            self.log_in_database("STATEMENT", RESERVE_ITEMS);
            let stack_trace = self.throw(span, &exceptions::STALE_RESERVATION);
            let message = format!("trying the reservation again\n\n{stack_trace}");
            self.log("stock", Output::Stdout, self.now().spring_boot(span, "ERROR", &message));
            self.query(span, "UPDATE items", RESERVE_ITEMS);
        }
        let message = format!("reserved items of order {}", self.order);
        self.log("stock", Output::Stdout, self.now().spring_boot(span, "INFO", &message));
    }

    fn charge_card(&mut self, span: &mut ShopSpan) {
        let order = self.order;
        if self.moment.incident() == Some(Incident::PoolExhausted) {
            let mut wait = self.begin("payment", "get connection", SpanKind::Internal, &span.span_id);
            self.work(500..501);
            let pool = format!("pool=bank used={POOL_SIZE} size={POOL_SIZE}");
            let text = format!("level=warn msg=\"waiting for a connection\" {pool} order={order}");
            self.export(span, text);
            self.work(400..1900);
            if self.random.in_range(0..10) < 7 {
                let waited = format!("pool=bank waited={}ms", (self.now_ns - wait.start_ns) / MS_NS);
                let text = format!("level=error msg=\"connection pool exhausted\" {waited} order={order}");
                self.throw(span, &exceptions::POOL_TIMEOUT);
                self.export(span, text);
                span.fail(503, exceptions::POOL_TIMEOUT.message);
                wait.error = span.error;
            }
            self.end(wait);
        }
        if span.error.is_some() {
            return;
        }
        let mut bank = self.begin("payment", "POST bank.example/charge", SpanKind::Client, &span.span_id);
        bank.attributes = vec![("peer.service", "bank.example"), ("server.address", "bank.example")];
        bank.status_code = Some(200);
        self.work(40..160);
        let took_ms = (self.now_ns - bank.start_ns) / MS_NS;
        self.end(bank);
        let text =
            format!("level=info msg=\"card charged\" bank=bank.example took={took_ms}ms order={order}");
        self.export(span, text);
    }

    /// Publishes the order to a queue, from which `mailer` takes it. The request does not wait for that.
    fn send_confirmation(&mut self, parent: &ShopSpan) {
        let queue = vec![("messaging.destination.name", "orders"), ("messaging.system", "kafka")];
        let mut send = self.begin("checkout", "send orders", SpanKind::Producer, &parent.span_id);
        send.attributes.clone_from(&queue);
        let send_id = send.span_id.clone();
        let order = self.order;
        self.work(1..3);
        self.end(send);
        let sent_ns = self.now_ns;
        self.work(5..30);
        let mut process = self.begin("mailer", "process orders", SpanKind::Consumer, &send_id);
        process.attributes = queue;
        // A `print` that somebody has left in the code.
        self.log("mailer", Output::Stdout, format!("rendering confirmation.html for {order}"));
        self.work(15..50);
        let text = if self.is_unlucky() {
            let stack_trace = self.throw(&mut process, &exceptions::BAD_ADDRESS);
            let message = format!("cannot confirm order {order}\n{stack_trace}");
            self.now().python(&process, "ERROR", 49, &message)
        } else {
            self.now().python(&process, "INFO", 47, &format!("confirmed order {order}"))
        };
        self.log("mailer", Output::Stderr, text);
        self.end(process);
        self.now_ns = sent_ns;
    }

    fn query(&mut self, parent: &ShopSpan, name: &'static str, statement: &'static str) {
        let mut span = self.begin(parent.service, name, SpanKind::Client, &parent.span_id);
        span.attributes = vec![
            ("db.namespace", "inventory"),
            ("db.query.text", statement),
            ("db.system.name", "postgresql"),
        ];
        if self.moment.incident() == Some(Incident::SlowDatabase) {
            self.work(250..700);
            let took_ms = (self.now_ns - span.start_ns) as f64 / MS_NS as f64;
            self.log_in_database("LOG", &format!("duration: {took_ms:.3} ms  execute S_1: {statement}"));
        } else {
            self.work(2..12);
        }
        self.end(span);
    }

    /// Calls `service`, which answers with `handle`. Returns whether the call succeeds.
    fn call(
        &mut self,
        parent: &ShopSpan,
        service: &'static str,
        name: &'static str,
        handle: fn(&mut Self, &mut ShopSpan),
    ) -> bool {
        let mut client = self.begin(parent.service, name, SpanKind::Client, &parent.span_id);
        client.attributes = vec![("peer.service", service), ("server.address", service)];
        self.now_ns += NETWORK_NS;
        if service == "payment" && self.moment.incident() == Some(Incident::SlowNetwork) {
            self.work(400..900);
        }
        if self.moment.is_down(service) {
            client.error = Some("connection refused");
        } else {
            let mut server = self.begin(service, name, SpanKind::Server, &client.span_id);
            self.work(1..4);
            handle(self, &mut server);
            (client.status_code, client.error) = (server.status_code, server.error.map(|_| ""));
            self.end(server);
        }
        self.now_ns += NETWORK_NS;
        let has_succeeded = client.error.is_none();
        self.end(client);
        has_succeeded
    }

    fn begin(&mut self, service: &'static str, name: &'static str, kind: SpanKind, parent: &str) -> ShopSpan {
        let is_server = kind == SpanKind::Server;
        ShopSpan {
            service,
            moment: self.moment,
            trace_id: self.trace_id.clone(),
            span_id: format!("{:016x}", self.random.next() | 1),
            parent_id: parent.to_owned(),
            name,
            kind,
            start_ns: self.now_ns,
            duration_ns: 0,
            error: None,
            status_code: is_server.then_some(200),
            attributes: Vec::new(),
            user: parent.is_empty().then(|| self.user.clone()),
            exception: None,
        }
    }

    fn end(&mut self, span: ShopSpan) {
        self.activity.spans.push(ShopSpan { duration_ns: self.now_ns - span.start_ns, ..span });
    }

    /// Advances the simulated clock by a random duration in the given range.
    fn work(&mut self, milliseconds: Range<i64>) {
        self.now_ns += self.random.in_range(milliseconds.start * MS_NS..milliseconds.end * MS_NS);
    }

    fn is_unlucky(&mut self) -> bool {
        self.random.in_range(0..EXCEPTION_ODDS) == 0
    }

    /// Records an exception in an event of the span, and returns its stack trace.
    fn throw(&self, span: &mut ShopSpan, exception: &'static ShopException) -> &'static str {
        (span.exception, span.user) = (Some(exception), Some(self.user.clone()));
        exception.stack_trace
    }

    fn now(&self) -> LineAt {
        LineAt(self.now_ns)
    }

    /// Adds a log line without structured metadata.
    fn log(&mut self, service: &'static str, output: Output, text: String) {
        self.activity.lines.push(self.line(service, output, text));
    }

    /// Adds a line with the trace and the exception of `span` as its metadata.
    fn export(&mut self, span: &ShopSpan, text: String) {
        let mut metadata = vec![("trace_id", self.trace_id.clone())];
        if let Some(exception) = span.exception {
            metadata.extend(exception.attributes().map(|(name, value)| (name, value.to_owned())));
            metadata.push(("user.id", self.user.clone()));
        }
        self.activity.lines.push(ShopLine { metadata, ..self.line(span.service, Output::Exporter, text) });
    }

    fn log_in_database(&mut self, severity: &str, message: &str) {
        // The pool of `stock` has ten connections.
        let text = self.now().postgres(2140 + self.order % 10, "stock@inventory ", severity, message);
        self.log("postgresql", Output::File(POSTGRES_LOG), text);
        // Lines with equal timestamps would have no order.
        self.now_ns += 1;
    }

    fn line(&self, service: &'static str, output: Output, text: String) -> ShopLine {
        ShopLine { service, output, moment: self.moment, ts_ns: self.now_ns, text, metadata: Vec::new() }
    }
}
