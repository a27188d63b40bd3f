from loguru import logger
from work import ORDER, charge, commands

for kind, text in commands():
    if kind == "info":
        logger.info(text)
    elif kind == "warn":
        logger.warning(text)
    elif kind == "fields":
        logger.info("{} {}", text, ORDER)
    elif kind == "error":
        try:
            charge()
        except RuntimeError:
            logger.exception(text)
    else:
        charge()
