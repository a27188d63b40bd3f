"""The load generator. Its visitors arrive at random, whether or not the shop has answered the earlier ones."""

import http.client
import random
import threading
from concurrent.futures import Future, ThreadPoolExecutor

from harness.ports import HOST

from . import ledger

# The share of each route in the requests, and its address.
ROUTES = {
    "GET /products": (20, "/products?category={category}"),
    "GET /products/:id": (20, "/products/{product}"),
    "GET /orders": (12, "/orders"),
    "POST /cart": (14, "/cart?product={product}"),
    "POST /checkout": (30, "/checkout{coupon}"),
    "GET /favicon.ico": (4, "/favicon.ico"),
}
VISITORS_MAX = 64


class Traffic:
    """Sends `rate` requests a second to nginx at `port`, until it is stopped."""

    def __init__(self, port: int, rate: float) -> None:
        self.rate = rate
        self._port = port
        self._failure: BaseException | None = None
        self._is_over = threading.Event()
        self._thread = threading.Thread(target=self._run)
        self._thread.start()

    def stop(self) -> None:
        """Waits for all answers. A request without one may or may not be in the access log, so it fails the run."""
        self._is_over.set()
        self._thread.join()
        if self._failure:
            raise RuntimeError("nginx has not answered a request, so the ledger is incomplete") from self._failure

    def _run(self) -> None:
        chance = random.Random(1)
        with ThreadPoolExecutor(VISITORS_MAX) as visitors:
            while not self._is_over.wait(chance.expovariate(self.rate)):
                [route] = chance.choices(list(ROUTES), [share for share, _ in ROUTES.values()])
                # The catalog has 200 products.
                values = {"category": chance.randrange(20), "product": chance.randrange(1, 220)}
                path = ROUTES[route][1].format(coupon=chance.choice(["", "?coupon=WELCOME"]), **values)
                visitors.submit(self._visit, route, path, chance.randrange(1000, 1040)).add_done_callback(self._note_failure)

    def _note_failure(self, visit: Future[None]) -> None:
        self._failure = self._failure or visit.exception()

    def _visit(self, route: str, path: str, customer: int) -> None:
        method, began_ms = route.split()[0], ledger.now_ms()
        connection = http.client.HTTPConnection(HOST, self._port, timeout=120)
        connection.request(method, path, headers={"x-customer": str(customer), "user-agent": "Mozilla/5.0 (X11; Linux x86_64)"})
        with connection.getresponse() as answer:
            answer.read()
        connection.close()
        ledger.note("visit", "nginx", "nginx-access", route=route, status=answer.status, durationMs=ledger.now_ms() - began_ms)
        ledger.note("log", "nginx", "nginx-access", text=f'"{method} {path} HTTP/1.1" {answer.status}')
