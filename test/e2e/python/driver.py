"""Drives examples/python/latchkey.py. Each line of input is a JSON command, which runs on a thread of its own."""

import json
import os
import sys
import threading
import time
from collections import defaultdict

from latchkey import Client, LatchkeyError

client = Client(sys.argv[2:], ttl=float(sys.argv[1]), timeout=60)
releases = defaultdict(threading.Event)
settings = {}


def say(text):
    os.write(1, f"{text}\n".encode())


def hold(tag, name, wait=600):
    with client.lock(name, wait=wait) as lock:
        say(f"{tag} holds {lock.fencing_token}")
        while not releases[tag].is_set():
            if lock.lost.wait(0.01):
                return say(f"{tag} lost")
    say(f"{tag} released")


def release(tag):
    releases[tag].set()


def nest(tag, name):
    with client.lock(name), client.lock(name):
        say(f"{tag} entered twice")


def count(tag, name, path, rounds):
    """Adds to the number in a file, which loses updates unless the lock is exclusive."""
    for _ in range(rounds):
        with client.lock(name, wait=600) as lock, open(path, "r+") as file:
            total, token = map(int, file.read().split())
            assert lock.fencing_token > token
            time.sleep(0.001)
            file.seek(0)
            file.write(f"{total + 1} {lock.fencing_token}")
    say(f"{tag} counted")


def live(tag, namespace, key):
    def show(value):
        say(f"{tag} is {json.dumps(value)}")

    settings[tag] = client.live(namespace, key, default="none", on_change=show)
    show(settings[tag].value)


def status(tag):
    say(f"{tag} {'current' if settings[tag].error is None else 'stale'}")


def run(command, tag, *arguments):
    try:
        globals()[command](tag, *arguments)
    except LatchkeyError as error:
        say(f"{tag} failed {error.code}")


with client:
    for line in sys.stdin:
        threading.Thread(target=run, args=json.loads(line), daemon=True).start()
