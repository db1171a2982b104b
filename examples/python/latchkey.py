"""Latchkey locks and live settings for Python 3.9 and newer. Copy this file: it needs only the standard library.

    with Client(["http://127.0.0.1:7301", "http://127.0.0.1:7302"]) as client:
        limit = client.live("payments", "limit", default=100)
        with client.lock("nightly") as lock:
            charge(limit.value, lock.fencing_token)

Durations are in seconds. The rules that this module follows are in docs/guide/other-languages.md.
"""

from __future__ import annotations

import copy
import http.client
import inspect
import json
import logging
import math
import os
import queue
import random
import socket
import ssl
import sys
import threading
import time
import traceback
import uuid
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from typing import Any, Callable
from urllib.parse import SplitResult, quote, urlencode, urlsplit

log = logging.getLogger("latchkey")
OnChange = Callable[[Any], object]
_Times = tuple[float, float]  # by `now` and by the wall clock

MAX_POLL = 15.0  # the longest wait of one request, because proxies drop a silent connection
RETRY_PAUSE = 0.1
REFUSED_PAUSE = 5.0
STREAM_SILENCE = 35.0  # a node writes to every stream at least every 15 s
SLOWEST_STEP = 30.0  # of an attempt that continues while another node is tried
EXIT_STEP = 1.0  # of an attempt that cannot, because Python starts no more threads
SURVEY_PATIENCE = 0.2  # for the other endpoints to say which cluster they serve, beyond the time of a request
MAX_IDLE = 30.0  # of the connection that is kept for renewals; a firewall may forget one that is idle for longer
FRESH_ADDRESS_WAIT = 0.2  # a slower DNS look-up only serves later requests


def now() -> float:
    """A monotonic clock that, unlike `time.monotonic`, also runs while Linux is suspended or a Mac sleeps."""
    clock = getattr(time, "CLOCK_BOOTTIME", getattr(time, "CLOCK_MONOTONIC", None))
    return time.monotonic() if clock is None else time.clock_gettime(clock)


class LatchkeyError(Exception):
    """`code` is a code of the HTTP API, such as LOCK_HELD. `retry` is "safe", "onlyIfIdempotent" or "never".

    `details["endpoints"]` names the nodes that failed. The message does not, as frameworks send it to their callers.
    """

    def __init__(self, code: str, message: str, retry: str = "never", details: Any = None) -> None:
        super().__init__(code, message, retry, details)
        self.code, self.message, self.retry, self.details = code, message, retry, details or {}

    def __str__(self) -> str:
        return f"{self.code}: {self.message}"

    def _for_log(self) -> str:
        return f"{self} ({self.details['endpoints']})" if "endpoints" in self.details else str(self)


class LockLost(LatchkeyError):
    """Another client may hold the lock, or may have held it while the block ran."""


class Lock:
    """A held lock. Send `fencing_token` with every write to what it protects, and stop working when `lost` is set."""

    def __init__(self, name: str, fencing_token: int, lease: _Lease) -> None:
        self.name, self.fencing_token, self._lease = name, fencing_token, lease
        self.lost: threading.Event = _Lost(lease)

    def check(self) -> None:
        """Raises LockLost if `lost` is set."""
        if self.lost.is_set():
            state = "belongs to the parent process" if self._lease.is_inherited() else "is no longer held"
            if self._lease.is_closing() and self._lease.is_alive():
                state = "ends with its block, because the client was closed"
            raise LockLost("LOCK_LOST", f"the lock {self.name!r} {state}")


class _Lost(threading.Event):
    """Asks the lease first: just after a suspend or a fork, no thread has set the event."""

    def __init__(self, lease: _Lease) -> None:
        super().__init__()
        self._lease = lease

    def is_set(self) -> bool:
        return self._lease.is_closing() or not self._lease.is_alive() or super().is_set()

    def wait(self, timeout: float | None = None) -> bool:
        return self.is_set() or super().wait(timeout) or self.is_set()


class _Block:
    """What `Client.lock` returns: a context manager, or a decorator of a function that works while it is called."""

    def __init__(self, manager: Any) -> None:
        self._manager = manager

    def __enter__(self) -> Lock:
        lock: Lock = self._manager.__enter__()
        return lock

    def __exit__(self, *outcome: Any) -> None:
        self._manager.__exit__(*outcome)

    def __call__(self, function: Callable[..., Any]) -> Any:
        kinds = (inspect.iscoroutinefunction, inspect.isgeneratorfunction, inspect.isasyncgenfunction)
        if any(is_kind(function) for is_kind in kinds):
            raise TypeError("a coroutine or generator would run after the lock's release; use `with` inside it")
        return self._manager(function)


class Client:
    """Threads may share a client. After a fork, the child follows the same settings but holds none of the locks."""

    def __init__(
        self,
        endpoints: Sequence[str],
        *,
        ttl: float = 10.0,
        timeout: float = 10.0,
        token: str | None = None,
        ssl_context: ssl.SSLContext | None = None,
    ) -> None:
        """A lock ends `ttl` after its last renewal. A call gives up when no node has served it for `timeout`."""
        for name, seconds in (("ttl", ttl), ("timeout", timeout)):
            if _seconds(name, seconds) == 0:
                raise ValueError(f"{name} must be more than 0 seconds")
        if ttl == math.inf:
            raise ValueError("ttl must be finite")
        self._nodes = _Nodes(endpoints, token, ssl_context, attempt_timeout=min(ttl, timeout) / 5)
        self._ttl, self._timeout = ttl, timeout
        self._settings: list[LiveSetting] = []
        self._fork_mutexes: dict[int, threading.Lock] = {}
        self._reset()
        _open_clients.add(self)

    def lock(self, name: str, *, wait: float = 30.0) -> _Block:
        """Holds an exclusive lock for a `with` block, whose end raises LockLost if the lock did not last.

        Raises LatchkeyError with LOCK_WAIT_TIMEOUT or LOCK_HELD if it is not free within `wait`, which may be
        `math.inf`. Not re-entrant.
        """
        if not isinstance(name, str):
            raise TypeError(f"the name of a lock must be a str, not {type(name).__name__}")
        return _Block(self._hold(name, _seconds("wait", wait)))

    def live(self, namespace: str, key: str, *, default: Any = None, on_change: OnChange | None = None) -> LiveSetting:
        """Follows a setting, for which `default` stands while it is missing. `on_change` runs on another thread."""
        if not isinstance(namespace, str) or not isinstance(key, str):
            raise TypeError("the namespace and the key of a setting must be of type str")
        if on_change is not None and (not callable(on_change) or inspect.iscoroutinefunction(on_change)):
            raise TypeError("on_change must be a function, and not an async one")
        self._notice_fork()
        self._nodes.check_open()
        setting = LiveSetting(self, namespace, key, default, on_change)
        self._nodes.check_one_cluster()
        self._settings.append(setting)
        setting._start(self._nodes, pause=0)
        return setting

    def close(self) -> None:
        """Ends this process's live settings and waits for locks, and sets `lost` of the locks that it holds.

        Each lock stays held until its block or the process ends. This waits up to `timeout` for the blocks of other
        threads, unless it is called inside a block. It may be called in a signal handler.
        """
        if self._nodes.would_hang():
            return
        until = now() + self._timeout
        self._nodes.is_closed = True
        _open_clients.discard(self)
        # A signal handler may have interrupted this module inside a mutex, so only another thread may take one.
        if _has_interrupted_module():
            _start_thread(self._stop)
            return
        _in_background(self._stop).wait()
        if not sys.is_finalizing():
            own = threading.get_ident()
            is_exiting = _is_exiting()
            # An exit handler does not wait for a block that the main thread has left open: it will never go on.
            while running := [each for each in list(self._blocks.values()) if not is_exiting or each != (own, False)]:
                if now() >= until or any(thread == own for thread, _ in running):
                    return
                time.sleep(0.01)
        for lease in self._leases:
            lease.revoke()

    def __enter__(self) -> Client:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def _reset(self) -> None:
        """Creates all that belongs to one process. A child must not use its copies: a lost thread may hold a mutex."""
        self._mutex = threading.Lock()
        self._lease: _Lease | None = None
        self._leases: list[_Lease] = []
        self._entered: set[tuple[int, str]] = set()
        self._blocks: dict[str, tuple[int, bool]] = {}  # by caller: the thread, and whether it runs an exit handler

    def _stop(self) -> None:
        self._notice_fork()
        self._nodes.close()
        with self._mutex:
            for lease in self._leases:
                lease.ask_to_stop()

    @contextmanager
    def _hold(self, name: str, wait: float) -> Iterator[Lock]:
        self._notice_fork()
        entered, blocks, entry = self._entered, self._blocks, (threading.get_ident(), name)
        if entry in entered:
            raise LatchkeyError("DEADLOCK", f"this thread already holds the lock {name!r}")
        # Requests with the same lease and caller share one queue entry, so each thread needs its own caller. A new one
        # for each block also keeps a delayed release from ending the thread's next hold.
        caller = uuid.uuid4().hex
        exit_request = None
        try:
            blocks[caller] = threading.get_ident(), _is_exiting()
            lease, lock = self._acquire(name, caller, wait)
            try:
                entered.add(entry)
                yield lock
                lock.check()
            except SystemExit as error:
                if error.code not in (None, 0) or lease.is_inherited():
                    raise
                exit_request = error  # which reports a success
            finally:
                entered.discard(entry)
                was_alive = lease.is_alive()
                was_held = lease.leave(name, caller, lock, until=now() + self._timeout)
        finally:
            blocks.pop(caller, None)
        if not was_held or (exit_request is not None and not was_alive):
            raise LockLost("LOCK_LOST", f"the lock {name!r} was taken away before the block ended")
        if exit_request is not None:
            raise exit_request

    def _notice_fork(self, *, is_just_forked: bool = False) -> None:
        """Also runs at every use, because a server that forks in C, such as uWSGI, may not run Python's fork hooks."""
        if not self._nodes.is_inherited():
            return
        with self._fork_mutexes.setdefault(os.getpid(), threading.Lock()):
            if not self._nodes.is_inherited():
                return
            self._reset()
            self._nodes = self._nodes.for_child()
            for setting in self._settings:
                if not is_just_forked:
                    setting._error = LatchkeyError("UNAVAILABLE", "not followed since the process was forked", "safe")
                # The pause lets a child that goes on to exec, fork again or close all its files do that first.
                setting._start(self._nodes, pause=RETRY_PAUSE * random.uniform(1, 2) if is_just_forked else 0)

    def _acquire(self, name: str, caller: str, wait: float) -> tuple[_Lease, Lock]:
        wait_until = now() + wait
        until = max(wait_until, now() + self._timeout)
        while True:
            lease = self._join_lease(until=now() + self._timeout)
            try:
                self._nodes.check_one_cluster()
                return lease, lease.acquire(name, caller, wait_until, until)
            except BaseException as error:
                lease.leave(name, caller, None, until)
                if not isinstance(error, LatchkeyError) or error.code != "LEASE_NOT_FOUND" or now() >= until:
                    raise

    def _join_lease(self, until: float) -> _Lease:
        self._nodes.check_open()
        with self._mutex:
            while self._lease is None or not self._lease.join():
                self._nodes.check_open()
                if now() >= until:
                    raise LatchkeyError("UNAVAILABLE", "no lease was granted in time", "safe")
                self._lease = _Lease(self._nodes, self._ttl, until)
                self._nodes.histories = None  # the previous lease may have ended with a move to another cluster
                self._leases = [*(lease for lease in self._leases if lease.is_alive()), self._lease]
            return self._lease


def _seconds(name: str, value: Any) -> float:
    if isinstance(value, bool) or not isinstance(value, (int, float)):
        raise TypeError(f"{name} must be a number of seconds, not {type(value).__name__}")
    if math.isnan(value):
        raise ValueError(f"{name} must be a number of seconds, not NaN")
    return max(value, 0)  # such as the time that is left until a deadline


def _is_exiting() -> bool:
    """Whether the caller runs in an `atexit` handler."""
    main = threading.main_thread()
    return threading.get_ident() == main.ident and not main.is_alive()


def _has_interrupted_module() -> bool:
    """Whether this thread was already in this module when it called it, as in a signal handler or a destructor."""
    is_own = [frame.f_globals is globals() for frame, _ in traceback.walk_stack(inspect.currentframe())]
    return any(outer and not inner for inner, outer in zip(is_own, is_own[1:]))


_open_clients: set[Client] = set()


def _after_fork() -> None:
    for client in list(_open_clients):
        client._nodes.disown()
        for lease in client._leases:
            lease._kept.close()
        client._notice_fork(is_just_forked=True)


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_after_fork)


class _Lease:
    """The lease under a client's locks. One thread renews it; another watches the deadline, as a request can hang."""

    def __init__(self, nodes: _Nodes, ttl: float, until: float) -> None:
        self._nodes, self._ttl = nodes, ttl
        self._mutex = threading.RLock()
        self._ended = threading.Event()
        self._locks: dict[int, Lock] = {}
        self._users = 0
        self._queued: set[str] = set()  # callers whose queue entry may have outlasted a request
        # A request with an unknown outcome can leave a queue entry behind, even much later. Such an entry is released
        # after every renewal, and the lease takes no new locks, so that it ends with its last one.
        self._is_retired = False
        self._doubtful: set[str] = set()
        self._abandoned: list[tuple[str, str]] = []
        self._kept = _KeptConnection()
        sent, granted = nodes.call(until, "POST", "/v1/leases", {"ttlMs": round(ttl * 1000)}, kept=self._kept)
        self._id: str = granted["id"]
        self._deadline, self._wall_deadline = self._deadlines_of(sent, granted)
        for task in (self._renew, self._watch_deadline):
            threading.Thread(target=task, name="latchkey-lease", daemon=True).start()

    def is_inherited(self) -> bool:
        return self._nodes.is_inherited()

    def is_closing(self) -> bool:
        return self._nodes.is_closed

    def is_alive(self) -> bool:
        if self.is_inherited():
            return False
        with self._mutex:
            # Only CLOCK_BOOTTIME is defined to count a suspend. Without it, the wall clock has to agree.
            is_overslept = not hasattr(time, "CLOCK_BOOTTIME") and time.time() >= self._wall_deadline
            if now() >= self._deadline or is_overslept:
                self._end()
            return not self._ended.is_set()

    def join(self) -> bool:
        with self._mutex:
            if self._is_retired or not self.is_alive():
                return False
            self._users += 1
            return True

    def acquire(self, name: str, caller: str, wait_until: float, until: float) -> Lock:
        longest_wait = min(self._ttl / 2, MAX_POLL)
        while self.is_alive():
            wait = min(max(wait_until - now(), 0), longest_wait)
            owner = f"{threading.current_thread().name}@{socket.gethostname()}[{os.getpid()}]"  # shown to operators
            body: dict[str, object] = {"lease": self._id, "caller": caller, "owner": owner}
            if wait > 0:
                body["waitMs"] = max(1, round(wait * 1000))
                body["stayQueued"] = True
            try:
                # Repeating it, on any node, finds the same queue entry.
                granted = self._nodes.attempt("POST", _lock_path(name, "acquire"), body, wait)
                if self.is_closing():
                    self._queued.add(caller)
                    self._nodes.check_open()
            except LatchkeyError as error:
                if "stayQueued" in body and error.retry != "never":
                    self._queued.add(caller)
                if error.retry == "onlyIfIdempotent":
                    self._doubtful.add(caller)
                if error.code == "LEASE_NOT_FOUND":
                    self._end()
                if error.code != "LOCK_WAIT_TIMEOUT":
                    self._nodes.pause_or_raise(error, until)
                elif wait < longest_wait:
                    message = f"the lock {name!r} was not granted in time"
                    raise LatchkeyError(error.code, message, error.retry, error.details) from None
                continue
            except BaseException:  # such as KeyboardInterrupt
                self._queued.add(caller)
                self._doubtful.add(caller)
                raise
            with self._mutex:
                # The lease may have run out while the response was in flight.
                if self.is_alive():
                    lock = self._locks[granted["fencingToken"]] = Lock(name, granted["fencingToken"], self)
                    return lock
        raise LatchkeyError("LEASE_NOT_FOUND", "the lease ended while it waited for the lock")

    def leave(self, name: str, caller: str, lock: Lock | None, until: float) -> bool:
        """Ends what `join` began. Returns False if the cluster says that the lock was no longer held."""
        if self.is_inherited():
            return False
        if self._nodes.would_hang():  # the lease is left to expire
            return True
        is_settled, was_held = False, True
        try:
            if lock is not None:
                with self._mutex:
                    del self._locks[lock.fencing_token]
                    lock.lost.set()
                was_held = self._release(name, caller, min(until, self._deadline))
            elif caller in self._queued:
                self._release(name, caller, until=now())  # also a grant that came after the last request
            is_settled = True
        except LatchkeyError as error:
            log.warning("the lock %r will be released later, or expire: %s", name, error._for_log())
        finally:
            with self._mutex:
                self._users -= 1
                self._queued.discard(caller)
                if not is_settled or caller in self._doubtful:
                    self._is_retired = True
                    self._abandoned.append((name, caller))
                is_unused = self._is_retired and self._users == 0
            if is_unused:
                self.revoke()
        return was_held

    def ask_to_stop(self) -> None:
        """Tells the blocks to end. The lease is renewed until the last one has, which then revokes it."""
        with self._mutex:
            self._is_retired = True
            is_unused = self._users == 0
            for lock in self._locks.values():
                lock.lost.set()
        if is_unused:
            self.revoke()

    def revoke(self) -> None:
        was_alive = self.is_alive()
        self._end()
        if was_alive:
            with suppress(LatchkeyError):  # without renewals, it expires
                self._nodes.call(now() + self._ttl / 5, "DELETE", f"/v1/leases/{self._id}", outlives_close=True)

    def _release(self, name: str, caller: str, until: float) -> bool:
        body = {"lease": self._id, "caller": caller}
        try:
            # With the key, a repeated release reports the outcome of the first.
            headers = {"Idempotency-Key": uuid.uuid4().hex}
            self._nodes.call(until, "POST", _lock_path(name, "release"), body, headers, outlives_close=True)
        except LatchkeyError as error:
            if error.code not in ("LOCK_NOT_HELD", "LEASE_NOT_FOUND"):
                raise
            return False
        return True

    def _deadlines_of(self, sent: _Times, result: Mapping[str, Any]) -> _Times:
        """Counts from when the request was sent, less a margin for timers and for clocks of different rates."""
        remaining = float(result["remainingMs"]) / 1000 - (0.02 + self._ttl / 100)
        return sent[0] + remaining, sent[1] + remaining

    def _renew(self) -> None:
        while not self._ended.wait(max(0, self._deadline - now() - self._ttl * 2 / 3, self._ttl / 20)):
            if not self.is_alive():  # also in a forked child, where gevent's threads live on
                return
            # A slow response must not hold up the next renewal.
            _in_background(self._renew_once).wait(self._ttl / 4)

    def _renew_once(self) -> None:
        with self._mutex:
            holding, abandoned = list(self._locks.values()), list(self._abandoned)
        try:
            body = {"holding": [lock.fencing_token for lock in holding]}
            path = f"/v1/leases/{self._id}/keepalive"
            sent, renewed = self._nodes.call(
                lambda: self._deadline, "PUT", path, body, kept=self._kept, outlives_close=True
            )
        except LatchkeyError as error:
            if not self._ended.is_set() and not self.is_inherited():
                log.warning("the lease was not renewed, so its locks are lost: %s", error._for_log())
            return self._end()
        with self._mutex:
            deadline, wall_deadline = self._deadlines_of(sent, renewed)
            if self.is_alive() and deadline >= self._deadline:
                self._deadline, self._wall_deadline = deadline, wall_deadline
        for lock in holding:
            if lock.fencing_token in renewed["lost"]:
                lock.lost.set()
        for name, caller in abandoned:
            with suppress(LatchkeyError):
                self._release(name, caller, until=now())

    def _watch_deadline(self) -> None:
        while self.is_alive():
            # Short waits, because a timer does not run while the machine is suspended.
            self._ended.wait(min(self._deadline - now(), 0.1))

    def _end(self) -> None:
        with self._mutex:
            self._ended.set()
            self._kept.close()
            for lock in self._locks.values():
                lock.lost.set()


class LiveSetting:
    """`value` follows a setting. While `error` is not None it may be stale, and the watch resumes by itself."""

    def __init__(self, client: Client, namespace: str, key: str, default: Any, on_change: OnChange | None) -> None:
        self._client, self._key, self._default, self._on_change = client, key, default, on_change
        path, query = f"/v1/config/{quote(namespace, safe='')}", urlencode({"prefix": key})
        _, listed = client._nodes.call(now() + client._timeout, "GET", f"{path}?{query}")
        self._value = self._value_in(listed["entries"])
        self._history = ""  # the id of the cluster's history that the value belongs to
        self._is_missing = False  # from a reset, after which the next id tells whether it was deleted or lost
        self._error: LatchkeyError | None = None
        self._watch_path, self._position = f"{path}/watch?{query}", str(listed["revision"])

    @property
    def value(self) -> Any:
        self._client._notice_fork()
        return self._value

    @property
    def error(self) -> LatchkeyError | None:
        self._client._notice_fork()
        return self._error

    def _start(self, nodes: _Nodes, pause: float) -> None:
        threading.Thread(target=self._follow, args=[nodes, pause], name="latchkey-live", daemon=True).start()

    def _follow(self, nodes: _Nodes, pause: float) -> None:
        # With these two headers, ids also name the cluster's history, so that a restored cluster sends a `reset`.
        headers = {"Accept": "text/event-stream", "Pragma": "no-cache"}
        while not nodes.closed.wait(pause):
            headers["Last-Event-ID"] = self._position
            try:
                with nodes.open("GET", self._watch_path, None, headers, STREAM_SILENCE) as stream:
                    self._read(nodes, stream)
            except LatchkeyError as error:
                if nodes.is_inherited():  # this thread has survived a fork, and another has taken over
                    return
                if self._error is None and not nodes.is_closed:
                    log.warning("the setting %r keeps its last value: %s", self._key, error._for_log())
                self._error = error
                pause = REFUSED_PAUSE if error.retry == "never" else RETRY_PAUSE * random.uniform(1, 5)

    def _read(self, nodes: _Nodes, stream: http.client.HTTPResponse) -> None:
        fields: dict[str, str] = {}
        for line in stream:
            if line != b"\n":
                name, _, text = line.decode(errors="replace").rstrip("\n").partition(": ")
                fields[name] = text
                continue
            # A blank line completes an event. One that was cut off is sent again.
            nodes.check_open()
            event = json.loads(fields.get("data", "{}"))
            if fields.get("event") == "ended":
                raise _error_of(event)
            # A change, or a comment such as "watching from revision 3".
            if "data" in fields or "" in fields:
                self._error = None
            if event.get("type") == "reset":
                is_listed = any(entry["key"] == self._key for entry in event["entries"])
                self._is_missing = not is_listed and self._value is not self._default
                if not self._is_missing:
                    self._set(self._value_in(event["entries"]))
            elif event.get("key") == self._key:
                self._set(_plain_value(event) if event["type"] == "set" else self._default)
            history = fields.get("id", "").partition("@")[2]
            if not self._is_missing:
                self._history = history or self._history
            elif history and history == self._history:
                self._set(self._default)
            else:  # the default could undo a kill switch
                self._error = LatchkeyError("COMPACTED", "the cluster was recreated or restored, and lacks the setting")
            self._position, fields = fields.get("id", self._position), {}
        raise ConnectionError("the stream ended")

    def _value_in(self, entries: Sequence[Mapping[str, Any]]) -> Any:
        return next((_plain_value(entry) for entry in entries if entry["key"] == self._key), self._default)

    def _set(self, value: Any) -> None:
        previous, self._value, self._is_missing, self._error = self._value, value, False, None
        if self._on_change is not None and repr(value) != repr(previous):  # not ==, for which True is 1
            try:
                self._on_change(value)
            except Exception:
                log.exception("on_change of the setting %r failed", self._key)


class _KeptConnection:
    """Keeps a connection between renewals. A new one takes up to four round trips, which a lease may not outlast.

    It has no mutex, so that a forked child can close its copy.
    """

    def __init__(self) -> None:
        self._idle: list[tuple[SplitResult, float, socket.socket]] = []
        self._is_closed = False

    def take(self, url: SplitResult | None) -> socket.socket | None:
        """Returns a socket to `url` that is still open, and closes those that it passes over."""
        with suppress(IndexError):
            while True:
                kept_url, since, sock = self._idle.pop()
                if kept_url == url and now() - since < MAX_IDLE and _is_quiet(sock):
                    return sock
                with suppress(OSError):
                    sock.close()
        return None

    def put(self, url: SplitResult, sock: socket.socket) -> None:
        self.take(None)
        self._idle.append((url, now(), sock))
        if self._is_closed:
            self.close()

    def close(self) -> None:
        self._is_closed = True
        self.take(None)


def _is_quiet(sock: socket.socket) -> bool:
    """False if the other side has closed an idle connection, or has written to it."""
    try:
        sock.settimeout(0)
        sock.recv(1)
    except OSError as error:
        return isinstance(error, (BlockingIOError, ssl.SSLWantReadError))
    return False


class _Attempt:
    """One request to one node. A patient one belongs to `_Nodes.call`, and continues when the client moves on."""

    def __init__(self, turn: int, *, is_patient: bool, kept: _KeptConnection | None = None) -> None:
        self.kept, self.is_reused = kept, False
        self.outlives_close = False  # it keeps or ends a lock
        self.has_thread = True
        self.turn, self.is_patient, self.is_cancelled = turn, is_patient, False
        self.step = "the DNS look-up"
        self.started = now()
        self.sent: _Times = now(), time.time()


class _Resolver:
    """Runs one look-up of a host at a time, and uses its previous addresses while the name servers are slow or down."""

    def __init__(self, host: str) -> None:
        self._host = host
        self._addresses: list[str] = []
        self._error = ""
        self._mutex = threading.Lock()
        self._done: threading.Event | None = None

    def start(self, *, again: bool) -> threading.Event:
        with self._mutex:
            if self._done is None or (again and self._done.is_set()):
                self._done = _in_background(self._look_up)
            return self._done

    def addresses(self, *, refresh: bool) -> list[str]:
        if refresh or not self._addresses:
            self.start(again=True).wait(FRESH_ADDRESS_WAIT if self._addresses else None)
        if addresses := self._addresses:
            return addresses
        raise socket.gaierror(self._error)

    def _look_up(self) -> None:
        try:
            self._addresses = [str(each[4][0]) for each in socket.getaddrinfo(self._host, None, 0, socket.SOCK_STREAM)]
        except (OSError, ValueError) as error:
            self._error = str(error)
            if getattr(error, "errno", None) != socket.EAI_AGAIN:
                self._addresses = []


class _Nodes:
    """Sends all requests to one node, and moves to the next when that one fails."""

    def __init__(
        self, endpoints: Sequence[str], token: str | None, ssl_context: ssl.SSLContext | None, attempt_timeout: float
    ) -> None:
        self._urls = [urlsplit(endpoint) for endpoint in endpoints]
        if not self._urls or any(url.scheme not in ("http", "https") or not url.hostname for url in self._urls):
            raise ValueError("endpoints must be a list of http:// or https:// URLs")
        if ssl_context is not None and not any(url.scheme == "https" for url in self._urls):
            raise ValueError("ssl_context is given, but no endpoint uses https://")
        if token is not None and not isinstance(token, str):
            raise TypeError(f"token must be a str, not {type(token).__name__}")
        if token is not None and not (token.isascii() and token.isprintable()):
            raise ValueError("the token has a line break or another character that a header cannot carry")
        self._headers = {"Content-Type": "application/json", **({"Authorization": f"Bearer {token}"} if token else {})}
        self._ssl_context, self._attempt_timeout = ssl_context, attempt_timeout
        if ssl_context is None and any(url.scheme == "https" for url in self._urls):
            self._ssl_context = ssl._create_default_https_context()  # which an application may replace (PEP 476)
        self._turn = 0
        self.is_closed = False  # set before `closed`, which takes a mutex
        self.histories: dict[str, str] | None = None  # by endpoint
        self._latency = 0.0  # how long the latest successful attempt of `call` took, or would have on a new connection
        self._reset()

    def _reset(self) -> None:
        self._mutex = threading.Lock()
        self._sockets: dict[socket.socket, _Attempt] = {}
        self._resolvers = {url: _Resolver(url.hostname or "") for url in self._urls}
        self._pid: int | None = os.getpid()
        self.closed = threading.Event()

    def is_inherited(self) -> bool:
        return self._pid != os.getpid()

    def would_hang(self) -> bool:
        """While Python finalizes, no thread starts before 3.12, and one that `close` woke may have died in a mutex."""
        return sys.is_finalizing() and (sys.version_info < (3, 12) or self.is_closed)

    def for_child(self) -> _Nodes:
        """A copy, so that the parent's leases and threads, which refer to this one, can send nothing."""
        nodes = copy.copy(self)
        nodes._reset()
        if self.is_closed:
            nodes.close()
        return nodes

    def disown(self) -> None:
        """Closes a forked child's copies of the sockets. A shutdown would also end the parent's requests."""
        sockets = self._sockets
        self._mutex, self._sockets, self._pid = threading.Lock(), {}, None
        for sock in sockets:
            with suppress(OSError):
                os.close(sock.detach())

    def check_open(self, *, outlives_close: bool = False) -> None:
        if self.is_inherited():
            raise LatchkeyError("CLIENT_CLOSED", "this call began before the process was forked")
        if self.is_closed and not outlives_close:
            raise LatchkeyError("CLIENT_CLOSED", "the client is closed")

    def check_one_cluster(self) -> None:
        """Refuses endpoints of two clusters, in which two processes could hold one lock. A late response counts too."""
        histories = self.histories
        if histories is None:
            histories = self.histories = self._survey()
        known = dict(histories)
        if len(set(known.values())) > 1:
            self.histories = None
            listed = ", ".join(f"{url} has the history {history}" for url, history in known.items())
            message = "the endpoints belong to different clusters: list the nodes of one cluster only"
            raise LatchkeyError("INVALID_ARGUMENT", message, details={"field": "endpoints", "endpoints": listed})

    def _survey(self) -> dict[str, str]:
        histories: dict[str, str] = {}

        def ask(attempt: _Attempt) -> None:
            with suppress(LatchkeyError), self.open("GET", "/v1/status", None, {}, SLOWEST_STEP, attempt) as response:
                status = json.load(response)
                if isinstance(status, dict) and status.get("historyId"):
                    histories[self._url_of(attempt).geturl()] = status["historyId"]

        if len(self._urls) > 1 and not _is_exiting():
            # Past turns, so that a failure does not move the client on.
            asked = [_in_background(ask, _Attempt(turn, is_patient=True)) for turn in range(-len(self._urls), 0)]
            until = now() + SURVEY_PATIENCE + self._latency
            for done in asked:
                done.wait(max(0, until - now()))
        return histories

    def call(
        self,
        until: float | Callable[[], float],
        method: str,
        path: str,
        body: object = None,
        headers: Mapping[str, str] = {},
        kept: _KeptConnection | None = None,
        outlives_close: bool = False,
    ) -> tuple[_Times, Any]:
        """Repeats a request that is safe to repeat. Returns when its successful attempt was sent, and the result.

        After a short silence the next node is tried as well. The first attempt continues, as all may be that slow.
        """
        outcomes: queue.Queue[tuple[_Attempt, Any]] = queue.Queue()
        running: list[_Attempt] = []

        def run(attempt: _Attempt) -> None:
            try:
                with self.open(method, path, body, headers, self._step_limit(attempt), attempt) as response:
                    outcome = json.load(response)
            except Exception as error:
                outcome = error
            outcomes.put((attempt, outcome))

        turn, next_at, earliest_end = -1, now(), now() + self._patience()
        try:
            while True:
                self.check_open(outlives_close=outlives_close)
                end = until() if callable(until) else until
                if not running or next_at <= now() < end:
                    turn, next_at = max(self._turn, turn + 1 if running else 0), now() + self._attempt_timeout
                    running.append(_Attempt(turn, is_patient=True, kept=kept))
                    running[-1].outlives_close = outlives_close
                    if not _start_thread(run, running[-1]):
                        running[-1].has_thread = False
                        run(running[-1])
                elif now() >= max(end, earliest_end):
                    self._move_on(running[0].turn)
                    message = f"a node timed out while waiting for {running[0].step}"
                    details = {"endpoints": self._url_of(running[0]).netloc}
                    raise LatchkeyError("UNAVAILABLE", message, "onlyIfIdempotent", details)
                try:
                    wake_at = next_at if max(now(), next_at) < end else max(end, earliest_end)
                    attempt, outcome = outcomes.get(timeout=max(0, wake_at - now()))
                except queue.Empty:
                    continue
                running.remove(attempt)
                if not isinstance(outcome, Exception):
                    self._latency = (now() - attempt.started) * (4 if attempt.is_reused else 1)
                    self._move_to(attempt.turn)
                    return attempt.sent, outcome
                if not isinstance(outcome, LatchkeyError):
                    if kept is None or not attempt.is_reused:
                        raise outcome
                    kept.close()  # gevent's sockets work only on the native thread that opened them
                    continue
                self.pause_or_raise(outcome, float("inf") if running else end)
                # A node that still has an attempt is asked again only after another silence.
                if attempt.turn == turn and all((turn + 1 - each.turn) % len(self._urls) for each in running):
                    next_at = now()
        finally:
            for attempt in running:
                attempt.is_cancelled = True
            self._interrupt()

    def attempt(self, method: str, path: str, body: object, wait: float, headers: Mapping[str, str] = {}) -> Any:
        with self.open(method, path, body, headers, wait + self._patience()) as response:
            return json.load(response)

    def pause_or_raise(self, error: LatchkeyError, until: float) -> None:
        pause = error.details.get("retryAfterMs", 0) / 1000 or RETRY_PAUSE * random.uniform(0.5, 1.5)
        if error.retry == "never" or error.code == "LOCK_HELD" or now() + pause >= until:
            raise error
        if self.is_closed:  # renewals and releases go on
            time.sleep(pause)
        else:
            self.closed.wait(pause)

    @contextmanager
    def open(
        self,
        method: str,
        path: str,
        body: object,
        headers: Mapping[str, str],
        timeout: float,
        attempt: _Attempt | None = None,
    ) -> Iterator[http.client.HTTPResponse]:
        attempt = attempt or _Attempt(self._turn, is_patient=False)
        self.check_open(outlives_close=attempt.outlives_close)
        turn, url, sock = attempt.turn, self._url_of(attempt), None
        connection = (
            http.client.HTTPSConnection(url.netloc, context=self._ssl_context)
            if url.scheme == "https"
            else http.client.HTTPConnection(url.netloc)
        )
        try:
            connection.sock = attempt.kept.take(url) if attempt.kept else None
            attempt.is_reused = connection.sock is not None
            if not attempt.is_reused:
                self._connect(connection, attempt)
            with self._mutex:
                if self._is_unwanted(attempt):
                    raise ConnectionError("the client has moved to another node")
                sock = connection.sock
                self._sockets[sock] = attempt
            attempt.step, attempt.sent = "a response", (now(), time.time())
            sock.settimeout(timeout)
            data = None if body is None else json.dumps(body).encode()
            connection.request(method, url.path.rstrip("/") + path, data, {**self._headers, **headers})
            with connection.getresponse() as response:
                if response.status >= 300:
                    raise _error_of(_error_body(response))
                yield response
            with self._mutex:
                if attempt.kept and connection.sock is not None and not self._is_unwanted(attempt):
                    self._sockets.pop(sock, None)
                    attempt.kept.put(url, sock)
                    connection.sock = sock = None
        except LatchkeyError as error:
            if error.code in ("UNAVAILABLE", "OVERLOADED", "OUTCOME_UNKNOWN"):
                self._move_on(turn)
            raise
        except (OSError, ValueError, http.client.HTTPException) as error:  # ValueError: a proxy's page instead of JSON
            if not self._is_unwanted(attempt):
                self._move_on(turn)
            retry = "safe" if sock is None else "onlyIfIdempotent"
            message = f"a node failed with {type(error).__name__} while waiting for {attempt.step}"
            raise LatchkeyError("UNAVAILABLE", message, retry, {"endpoints": f"{url.netloc}: {error!r}"}) from error
        finally:
            with self._mutex:
                self._sockets.pop(sock, None)
            connection.close()

    def close(self) -> None:
        self.closed.set()
        self._interrupt()

    def _connect(self, connection: http.client.HTTPConnection, attempt: _Attempt) -> None:
        url = self._url_of(attempt)
        for other in self._resolvers.keys() - {url}:
            self._resolvers[other].start(again=False)  # so that a failover does not depend on the name servers
        addresses = self._resolvers[url].addresses(refresh=attempt.has_thread)
        attempt.step = "the TCP connection"
        timeout = self._step_limit(attempt)
        for address in addresses[:-1]:
            with suppress(OSError):
                connection.sock = socket.create_connection((address, connection.port), self._patience())
                break
        else:
            connection.sock = socket.create_connection((addresses[-1], connection.port), timeout)
        connection.sock.settimeout(timeout)
        connection.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if url.scheme == "https" and self._ssl_context is not None:
            attempt.step = "the TLS handshake"
            connection.sock = self._ssl_context.wrap_socket(connection.sock, server_hostname=connection.host)

    def _url_of(self, attempt: _Attempt) -> SplitResult:
        return self._urls[attempt.turn % len(self._urls)]

    def _patience(self) -> float:
        """The limit of a wait or stream, which runs at one node only. It grows with the delay that `call` has seen."""
        return self._attempt_timeout + self._latency

    def _step_limit(self, attempt: _Attempt) -> float:
        if not attempt.has_thread:
            return min(self._attempt_timeout, EXIT_STEP) + self._latency
        return SLOWEST_STEP if attempt.is_patient else self._patience()

    def _move_on(self, turn: int) -> None:
        if turn == self._turn:
            self._move_to(turn + 1)

    def _move_to(self, turn: int) -> None:
        """Also interrupts the waits and streams at the old node, which would not notice by themselves that it hangs."""
        with self._mutex:
            self._turn = max(self._turn, turn)
        self._interrupt()

    def _is_unwanted(self, attempt: _Attempt) -> bool:
        is_left = attempt.is_cancelled if attempt.is_patient else attempt.turn != self._turn
        return is_left or (self.is_closed and not attempt.outlives_close) or self.is_inherited()

    def _interrupt(self) -> None:
        if self.is_inherited():  # the sockets are the parent's
            return
        with self._mutex:
            for sock, attempt in self._sockets.items():
                if self._is_unwanted(attempt):
                    with suppress(OSError):
                        socket.socket.shutdown(sock, socket.SHUT_RDWR)  # below TLS, which is not thread-safe


def _in_background(task: Callable[..., None], *arguments: object) -> threading.Event:
    """Returns an event that is set when the task has ended."""
    done = threading.Event()

    def run() -> None:
        try:
            task(*arguments)
        finally:
            done.set()

    if not _start_thread(run):
        run()
    return done


def _start_thread(task: Callable[..., None], *arguments: object) -> bool:
    try:
        threading.Thread(target=task, args=arguments, name="latchkey-request", daemon=True).start()
    except RuntimeError:  # since 3.12, while Python exits
        return False
    return True


def _lock_path(name: str, action: str) -> str:
    return f"/v1/locks/-/{action}?{urlencode({'name': name})}"


def _error_body(response: http.client.HTTPResponse) -> Any:
    try:
        return json.load(response)
    except ValueError:
        raise ValueError(f"HTTP {response.status} {response.reason}, probably from a proxy") from None


def _plain_value(entry: Mapping[str, Any]) -> Any:
    if entry.get("secret"):  # its value is a mask, which would pass for a password
        raise LatchkeyError("SECRET_UNAVAILABLE", f"{entry['key']} is a secret, and this client reveals none")
    return entry["value"]


def _error_of(body: Any) -> LatchkeyError:
    if not isinstance(body, dict) or not {"code", "message", "retry"} <= body.keys():
        raise ValueError("the response is not from Latchkey")
    return LatchkeyError(body["code"], body["message"], body["retry"], body.get("details"))
