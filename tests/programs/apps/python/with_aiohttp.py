import logging
import os

from aiohttp import web
from work import charge, invoice

DATABASE_URL = os.environ["DATABASE_URL"]


async def handle(request: web.Request) -> web.Response:
    if request.path == "/log":
        logging.getLogger("shop").info(await request.text())
    elif request.path == "/fail":
        charge()
    elif request.path == "/invoice":
        invoice()
    return web.Response(text="ok")


logging.basicConfig(level=logging.INFO)
app = web.Application()
app.add_routes(web.route("*", path, handle) for path in ("/orders/{number}", "/search", "/log", "/fail", "/invoice"))
web.run_app(app, host="127.0.0.1", port=8080)
