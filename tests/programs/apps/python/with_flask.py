import logging
import time

from flask import Flask, request
from work import charge, invoice

app = Flask("shop")
app.logger.setLevel(logging.INFO)


@app.get("/orders/<number>")
def order(number: str) -> str:
    return number


@app.post("/log")
def log() -> str:
    app.logger.info(request.get_data(as_text=True))
    return "ok"


@app.get("/fail")
def fail() -> str:
    charge()
    return "paid"


@app.get("/invoice")
def send_invoice() -> str:
    invoice()
    return "sent"


@app.get("/search")
def search() -> str:
    return "nothing"


@app.get("/crash")
def hang() -> str:
    time.sleep(600)
    return "late"
