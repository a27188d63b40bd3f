from absl import app, logging
from work import BUGS, ORDER, charge, commands


def main(_: list[str]) -> None:
    for kind, text in commands():
        if kind == "info":
            logging.info(text)
        elif kind == "warn":
            logging.warning(text)
        elif kind == "fields":
            logging.info("%s %s", text, ORDER)
        elif kind in BUGS:
            try:
                BUGS[kind]()
            except Exception:
                logging.exception(text)
        else:
            charge()


app.run(main)
