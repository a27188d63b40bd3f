import logging

from pythonjsonlogger.json import JsonFormatter
from work import BUGS, ORDER, charge, commands

handler = logging.StreamHandler()
handler.setFormatter(JsonFormatter("%(asctime)s %(levelname)s %(name)s %(message)s"))
logging.basicConfig(level=logging.INFO, handlers=[handler])
logger = logging.getLogger("shop")
for kind, text in commands():
    if kind == "info":
        logger.info(text)
    elif kind == "warn":
        logger.warning(text)
    elif kind == "fields":
        logger.info(text, extra=ORDER)
    elif kind in BUGS:
        try:
            BUGS[kind]()
        except Exception:
            logger.exception(text)
    else:
        charge()
