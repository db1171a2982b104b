"""A WSGI application that follows a setting and takes a lock when it is imported."""

import atexit
import os
from contextlib import ExitStack

from latchkey import Client

client = Client(os.environ["ENDPOINTS"].split(), ttl=60, timeout=60)
limit = client.live("web", "limit", default=0)
held = ExitStack()
held.enter_context(client.lock("web master"))


@atexit.register
def close():
    client.close()
    os.write(1, b"closed at exit\n")


def app(_environment, start_response):
    with client.lock("web request"):
        start_response("200 OK", [])
        return [f"{os.getpid()} {limit.value} {limit.error}".encode()]
