import structlog
from work import BUGS, ORDER, charge, commands

logger = structlog.get_logger()
for kind, text in commands():
    if kind == "info":
        logger.info(text)
    elif kind == "warn":
        logger.warning(text)
    elif kind == "fields":
        logger.info(text, **ORDER)
    elif kind in BUGS:
        try:
            BUGS[kind]()
        except Exception:
            logger.exception(text)
    else:
        charge()
