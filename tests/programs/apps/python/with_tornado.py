import asyncio
import logging

from tornado import options, web
from work import charge, invoice


class Shop(web.RequestHandler):
    def get(self) -> None:
        if self.request.path == "/fail":
            charge()
        elif self.request.path == "/invoice":
            invoice()

    def post(self) -> None:
        logging.getLogger("shop").info(self.request.body.decode())


async def main() -> None:
    web.Application([(r"/(?:orders/\d+|search|log|fail|invoice)", Shop)]).listen(8080, "127.0.0.1")
    await asyncio.Event().wait()


# This also turns on Tornado's own format of logs.
options.parse_command_line()
asyncio.run(main())
