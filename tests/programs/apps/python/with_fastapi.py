import logging
import os

from fastapi import FastAPI, Request
from work import charge, invoice

DATABASE_URL = os.environ["DATABASE_URL"]
logging.basicConfig(level=logging.INFO)
app = FastAPI()


@app.get("/orders/{number}")
def order(number: str) -> str:
    return number


@app.post("/log")
async def log(request: Request) -> None:
    logging.getLogger("shop").info((await request.body()).decode())


@app.get("/fail")
def fail() -> None:
    charge()


@app.get("/invoice")
def send_invoice() -> None:
    invoice()


@app.get("/search")
def search() -> str:
    return "nothing"
