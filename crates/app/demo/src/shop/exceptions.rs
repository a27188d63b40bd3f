//! Exceptions of the shop, whose services are written in four languages.

/// An exception as OpenTelemetry's SDKs report it.
#[derive(Debug, PartialEq)]
pub struct ShopException {
    pub kind: &'static str,
    pub message: &'static str,
    pub stack_trace: &'static str,
}

impl ShopException {
    pub fn attributes(&self) -> [(&'static str, &'static str); 3] {
        [
            ("exception.message", self.message),
            ("exception.stacktrace", self.stack_trace),
            ("exception.type", self.kind),
        ]
    }
}

/// Python, in `payment`.
pub const POOL_TIMEOUT: ShopException = ShopException {
    kind: "PoolTimeout",
    message: "connection pool exhausted",
    stack_trace: r#"Traceback (most recent call last):
  File "/usr/lib/python3.13/site-packages/flask/app.py", line 917, in full_dispatch_request
    rv = self.dispatch_request()
  File "/app/payment/routes.py", line 41, in charge_card
    receipt = bank.charge(order.card, order.total)
  File "/app/payment/bank.py", line 88, in charge
    connection = self.pool.acquire()
  File "/app/payment/pool.py", line 57, in acquire
    raise PoolTimeout("connection pool exhausted")
PoolTimeout: connection pool exhausted"#,
};

/// Node, in `frontend`.
pub const MISSING_IMAGE: ShopException = ShopException {
    kind: "TypeError",
    message: "Cannot read properties of undefined (reading 'url')",
    stack_trace: "TypeError: Cannot read properties of undefined (reading 'url')
    at thumbnail (/app/src/items/card.js:27:31)
    at Array.map (<anonymous>)
    at renderItems (/app/src/items/page.js:54:22)
    at Layer.handleRequest (/app/node_modules/router/lib/layer.js:152:17)",
};

/// Java, in `stock`.
pub const STALE_RESERVATION: ShopException = ShopException {
    kind: "org.shop.stock.ReservationException",
    message: "the item was changed by another order",
    stack_trace: "org.shop.stock.ReservationException: the item was changed by another order
\tat org.shop.stock.Reservations.reserve(Reservations.java:73)
\tat org.shop.stock.StockController.reserveItems(StockController.java:38)
\tat org.springframework.web.servlet.FrameworkServlet.service(FrameworkServlet.java:885)
\tat java.base/java.lang.Thread.run(Thread.java:1583)
Caused by: org.postgresql.util.PSQLException: ERROR: could not serialize access due to concurrent update
\tat org.postgresql.jdbc.PgPreparedStatement.executeUpdate(PgPreparedStatement.java:155)
\tat org.shop.stock.Reservations.reserve(Reservations.java:69)
\t... 3 more",
};

/// Go, in `checkout`. The service recovers and only logs the panic, so no span has it.
pub const EMPTY_COUPON: &str = "runtime error: index out of range [0] with length 0
goroutine 412 [running]:
main.bestCoupon({0x0, 0x0, 0x0})
\t/app/coupons.go:31 +0x1d
main.(*Server).placeOrder(0xc000124000, {0x9a4f20, 0xc0001c20e0}, 0xc0001d6000)
\t/app/order.go:64 +0x2c5
net/http.HandlerFunc.ServeHTTP(0xc000112340, {0x9a4f20, 0xc0001c20e0}, 0xc0001d6000)
\t/usr/local/go/src/net/http/server.go:2294 +0x29";

/// Python, in `mailer`.
pub const BAD_ADDRESS: ShopException = ShopException {
    kind: "ValueError",
    message: "the address of the customer has no domain",
    stack_trace: r#"Traceback (most recent call last):
  File "/app/mailer/consumer.py", line 44, in confirm
    recipient = addresses.parse(order.email)
                ^^^^^^^^^^^^^^^^^^^^^^^^^^^^
  File "/app/mailer/addresses.py", line 22, in parse
    raise ValueError("the address of the customer has no domain")
ValueError: the address of the customer has no domain"#,
};
