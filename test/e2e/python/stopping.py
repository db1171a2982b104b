"""Seeded programs in which a client is closed at a random moment while its threads make deposits under a lock.

Usage: stopping.py <endpoint> <rounds>. Fails with the seed of the first program that loses a deposit or hangs.
"""

import faulthandler
import os
import random
import signal
import sys
import threading
import time

from latchkey import Client, LatchkeyError


def run(seed):
    choose = random.Random(seed)
    closing, other = (Client([sys.argv[1]], ttl=60, timeout=60) for _ in range(2))
    inside, overlaps, failures = [], [], []

    def deposit(client, seconds, during=lambda: None):
        try:
            with client.lock(f"account {os.getpid()} {seed}", wait=60):
                inside.append(client)
                during()
                time.sleep(seconds)
                overlaps.extend(inside[1:])
                inside.pop()
        except LatchkeyError as error:
            if client is other or error.code not in ("CLIENT_CLOSED", "LOCK_LOST"):
                failures.append(error)

    clients = [closing] * choose.randint(0, 2) + [other] * choose.randint(1, 2)
    threads = [threading.Thread(target=deposit, args=[each, choose.uniform(0, 0.04)]) for each in clients]
    how, delay = choose.choice(["thread", "block", "signal"]), choose.uniform(0.0001, 0.03)
    for thread in threads:
        thread.start()
    if how == "signal":
        signal.signal(signal.SIGALRM, lambda *_: closing.close())
        signal.setitimer(signal.ITIMER_REAL, delay)
    elif how == "thread":
        threads.append(threading.Timer(delay, closing.close))
        threads[-1].start()
    deposit(closing, 0.04, closing.close if how == "block" else lambda: None)
    closing.close()
    assert closing not in inside, f"seed {seed}: close() did not wait"
    for thread in threads:
        thread.join()
    other.close()
    assert not overlaps and not failures, f"seed {seed} ({how}): {len(overlaps)} overlaps, {failures}"


faulthandler.dump_traceback_later(50, exit=True)
for each in range(int(sys.argv[2])):
    run(each)
print("no overlap")
