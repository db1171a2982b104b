"""Takes a lock and works under it in steps. Usage: python3 example.py [endpoint ...]"""

import signal
import sys
import threading

from latchkey import Client

with Client(sys.argv[1:] or [f"http://127.0.0.1:{port}" for port in (7301, 7302, 7303)]) as client:
    steps = client.live("reports", "steps", default=10)
    with client.lock("nightly-report") as lock:
        # A deploy lets the present step finish under the lock.
        stopping = threading.Event()
        signal.signal(signal.SIGTERM, lambda *_: stopping.set())
        step = 0
        while step < steps.value and not stopping.is_set():
            lock.check()
            step += 1
            print(f"step {step} of {steps.value} with fencing token {lock.fencing_token}", flush=True)
            lock.lost.wait(1)  # stands for the work, which ends early if the lock is lost
