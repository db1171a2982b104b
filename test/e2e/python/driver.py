"""Drives examples/python/latchkey.py. Each line of input is a JSON command, which runs on a thread of its own."""

import json
import multiprocessing
import os
import socket
import sys
import threading
import time
from collections import defaultdict

from latchkey import Client, LatchkeyError

client = Client(sys.argv[2:], ttl=float(sys.argv[1]), timeout=60)
releases = defaultdict(threading.Event)
settings = {}
PID = os.getpid()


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


def fork(tag, how, name, setting):
    """Forks while it holds a lock, and while another thread is inside every mutex of the client."""
    inside, forked = threading.Event(), threading.Event()

    def obstruct():
        with client._mutex, client._nodes._mutex, client._lease._mutex, lock.lost._cond:
            inside.set()
            forked.wait()

    def child():
        say(f"{tag} child sees lost={lock.lost.is_set()} waited={lock.lost.wait()}")
        run("hold", f"{tag} child", name, 0)
        with client.lock(f"{name} too"):
            say(f"{tag} child has its own lock")
        while settings[setting].value != tag:
            time.sleep(0.01)
        client.close()
        say(f"{tag} child closed")

    with client.lock(name) as lock:
        say(f"{tag} holds {lock.fencing_token}")
        threading.Thread(target=obstruct).start()
        inside.wait()
        if how == "multiprocessing":
            multiprocessing.get_context("fork").Process(target=child).start()
        elif os.fork() == 0:
            if how == "twice" and os.fork() != 0:
                os._exit(0)
            return child()  # leaves the block
        forked.set()
        releases[tag].wait()
    say(f"{tag} released")


def suspend(tag, name, system):
    """Moves the clocks that run during a suspend on that system. `time.monotonic` is not one of them."""
    read_clock, read_wall = time.clock_gettime, time.time
    running = {"linux": time.CLOCK_BOOTTIME, "macOS": time.CLOCK_MONOTONIC}.get(system)
    if system != "linux":
        del time.CLOCK_BOOTTIME
    with client.lock(name) as lock:
        lock.check()
        say(f"{tag} holds {lock.fencing_token}")
        time.clock_gettime = lambda clock: read_clock(clock) + (3600 if clock == running else 0)
        time.time = lambda: read_wall() + (3600 if running is None else 0)
        say(f"{tag} sees lost={lock.lost.is_set()}")


def slow_dns(tag, seconds):
    look_up = socket.getaddrinfo

    def slowly(host, *rest):
        time.sleep(seconds if host == "localhost" else 0)
        return look_up(host, *rest)

    socket.getaddrinfo = slowly
    say(f"{tag} is slow")


def run(command, tag, *arguments):
    try:
        globals()[command](tag, *arguments)
    except LatchkeyError as error:
        say(f"{tag} failed {error.code}")
    if command == "fork" and os.getpid() != PID:
        os._exit(0)


# Not sys.stdin: a child of multiprocessing closes it, and would wait for the lock that this loop holds.
with client, open(0, "rb", buffering=0) as commands:
    for line in commands:
        threading.Thread(target=run, args=json.loads(line), daemon=True).start()
