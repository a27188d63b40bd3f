import logging

from work import BUGS, ORDER, charge, commands

logging.basicConfig(level=logging.INFO)
logger = logging.getLogger("shop")
for kind, text in commands():
    if kind == "info":
        logger.info(text)
    elif kind == "warn":
        logger.warning(text)
    elif kind == "fields":
        logger.info("%s %s", text, ORDER)
    elif kind in BUGS:
        try:
            BUGS[kind]()
        except Exception:
            logger.exception(text)
    else:
        charge()
