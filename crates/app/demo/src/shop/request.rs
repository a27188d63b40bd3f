//! One request of a customer, with its spans and lines.

use super::exceptions::{self, ShopException};
use super::story::{Incident, Moment};
use super::{Activity, POOL_SIZE, Random, ShopLine, ShopSpan, SpanKind};
use base::unit::{MS_NS, SECOND_NS};
use std::ops::Range;

/// Network latency of a call, in each direction.
const NETWORK_NS: i64 = MS_NS / 2;

/// One in so many requests to a service meets its everyday exception, from which it recovers.
const EXCEPTION_ODDS: i64 = 200;

pub struct Request<'a> {
    random: &'a mut Random,
    activity: &'a mut Activity,
    moment: Moment,
    trace_id: String,
    user: String,
    order: i64,
    /// Time up to which the request has run.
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
        request.access_line(&page);
        request.end(page);
    }

    fn browse(&mut self) -> ShopSpan {
        let mut page = self.begin("frontend", "GET /items", SpanKind::Server, "");
        let is_listed = self.call(&page, "stock", "list items", |request, span| {
            request.query(span, "SELECT items", "SELECT id, name, price FROM items WHERE category = $1");
            let count = request.random.in_range(5..40);
            request.log4j_line("INFO ", &format!("listed {count} items"));
        });
        self.work(2..12);
        if !is_listed {
            page.fail(502, "stock does not answer");
        } else if self.is_unlucky() {
            self.throw(&mut page, &exceptions::MISSING_IMAGE, "error: cannot render an item".to_owned());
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
            let text = format!(r#"{{"level":"error","msg":"cannot apply the coupons","order":{order}}}"#);
            self.throw(span, &exceptions::EMPTY_COUPON, text);
        }
        let (level, message) = if !self.call(span, "stock", "reserve items", Self::reserve_items) {
            span.fail(502, "stock does not answer");
            ("error", "order failed: stock does not answer")
        } else if !self.call(span, "payment", "charge card", Self::charge_card) {
            span.fail(502, "payment failed");
            ("error", "order failed: payment answered 503")
        } else {
            self.send_confirmation(span);
            ("info", "order placed")
        };
        let took_ms = (self.now_ns - span.start_ns) / MS_NS;
        let text =
            format!(r#"{{"level":"{level}","msg":"{message}","order":{order},"duration_ms":{took_ms}}}"#);
        self.line("checkout", text, None);
    }

    fn reserve_items(&mut self, span: &mut ShopSpan) {
        self.query(span, "UPDATE items", "UPDATE items SET reserved = reserved + $1 WHERE id = $2");
        if self.is_unlucky() {
            let text = log4j_text(self.now_ns, "ERROR", "trying the reservation again");
            self.throw(span, &exceptions::STALE_RESERVATION, text);
        }
        self.log4j_line("INFO ", &format!("reserved items of order {}", self.order));
    }

    fn charge_card(&mut self, span: &mut ShopSpan) {
        let order = self.order;
        if self.moment.incident() == Some(Incident::PoolExhausted) {
            let mut wait = self.begin("payment", "get connection", SpanKind::Internal, &span.span_id);
            self.work(500..501);
            let pool = format!("pool=bank used={POOL_SIZE} size={POOL_SIZE}");
            let text = format!("level=warn msg=\"waiting for a connection\" {pool} order={order}");
            self.line("payment", text, None);
            self.work(400..1900);
            if self.random.in_range(0..10) < 7 {
                let waited = format!("pool=bank waited={}ms", (self.now_ns - wait.start_ns) / MS_NS);
                let text = format!("level=error msg=\"connection pool exhausted\" {waited} order={order}");
                self.throw(span, &exceptions::POOL_TIMEOUT, text);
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
        self.line("payment", text, None);
    }

    /// Publishes the order to a queue, from which `mailer` takes it. The request does not wait for that.
    fn send_confirmation(&mut self, parent: &ShopSpan) {
        let queue = vec![("messaging.destination.name", "orders"), ("messaging.system", "kafka")];
        let mut send = self.begin("checkout", "send orders", SpanKind::Producer, &parent.span_id);
        send.attributes.clone_from(&queue);
        let (send_id, order) = (send.span_id.clone(), self.order);
        self.work(1..3);
        self.end(send);
        let sent_ns = self.now_ns;
        self.work(5..30);
        let mut process = self.begin("mailer", "process orders", SpanKind::Consumer, &send_id);
        process.attributes = queue;
        self.work(15..50);
        if self.is_unlucky() {
            let text = format!("level=error msg=\"cannot send the confirmation\" order={order}");
            self.throw(&mut process, &exceptions::BAD_ADDRESS, text);
        } else {
            self.line("mailer", format!("level=info msg=\"confirmation sent\" order={order}"), None);
        }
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
        self.work(if self.moment.incident() == Some(Incident::SlowDatabase) { 250..700 } else { 2..12 });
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

    fn work(&mut self, milliseconds: Range<i64>) {
        self.now_ns += self.random.in_range(milliseconds.start * MS_NS..milliseconds.end * MS_NS);
    }

    fn is_unlucky(&mut self) -> bool {
        self.random.in_range(0..EXCEPTION_ODDS) == 0
    }

    /// Reports an exception as SDKs do: in an event of the span, and in the attributes of a line.
    fn throw(&mut self, span: &mut ShopSpan, exception: &'static ShopException, text: String) {
        (span.exception, span.user) = (Some(exception), Some(self.user.clone()));
        self.line(span.service, text, Some(exception));
    }

    fn line(&mut self, service: &'static str, text: String, exception: Option<&'static ShopException>) {
        self.activity.lines.push(ShopLine {
            service,
            moment: self.moment,
            ts_ns: self.now_ns,
            text,
            trace_id: self.trace_id.clone(),
            exception: exception.map(|exception| (exception, self.user.clone())),
        });
    }

    fn log4j_line(&mut self, level: &str, message: &str) {
        self.line("stock", log4j_text(self.now_ns, level, message), None);
    }

    /// The line of the frontend about a request, as nginx writes it.
    fn access_line(&mut self, page: &ShopSpan) {
        let time = time(self.now_ns, "%d/%b/%Y:%H:%M:%S +0000");
        let (client, bytes) = (self.random.in_range(2..250), self.random.in_range(300..9000));
        let (name, status) = (page.name, page.status_code.unwrap_or_default());
        let seconds = (self.now_ns - page.start_ns) as f64 / SECOND_NS as f64;
        let text = format!("10.0.3.{client} - - [{time}] \"{name} HTTP/1.1\" {status} {bytes} {seconds:.3}");
        self.line("frontend", text, None);
    }
}

/// A line as log4j writes it.
fn log4j_text(ts_ns: i64, level: &str, message: &str) -> String {
    let (time, milliseconds) = (time(ts_ns, "%Y-%m-%d %H:%M:%S"), ts_ns / MS_NS % 1000);
    format!("{time},{milliseconds:03} {level} [http-7] org.shop.Stock - {message}")
}

fn time(ts_ns: i64, format: &str) -> String {
    jiff::Timestamp::from_nanosecond(i128::from(ts_ns))
        .map_or(String::new(), |time| time.strftime(format).to_string())
}
