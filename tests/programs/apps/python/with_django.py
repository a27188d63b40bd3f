"""Settings and views in one module. Without settings for logging, an application's warnings appear as bare messages."""

import logging
import os

from django.http import HttpRequest, HttpResponse
from django.urls import path
from work import charge, invoice

DATABASE_URL = os.environ["DATABASE_URL"]
DEBUG = True
SECRET_KEY = "recording"
ROOT_URLCONF = __name__


def order(_request: HttpRequest, number: str) -> HttpResponse:
    return HttpResponse(number)


def log(request: HttpRequest) -> HttpResponse:
    logging.getLogger("shop").warning(request.body.decode())
    return HttpResponse()


def fail(_request: HttpRequest) -> HttpResponse:
    charge()
    return HttpResponse()


def send_invoice(_request: HttpRequest) -> HttpResponse:
    invoice()
    return HttpResponse()


def search(_request: HttpRequest) -> HttpResponse:
    return HttpResponse("nothing")


urlpatterns = [
    path("orders/<number>", order),
    path("log", log),
    path("fail", fail),
    path("invoice", send_invoice),
    path("search", search),
]
