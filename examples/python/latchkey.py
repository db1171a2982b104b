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
import json
import logging
import os
import random
import socket
import ssl
import threading
import time
import uuid
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from typing import Any, Callable
from urllib.parse import quote, urlencode, urlsplit

log = logging.getLogger("latchkey")
OnChange = Callable[[Any], object]
_Times = tuple[float, float]  # by `now` and by the wall clock

MAX_POLL = 15.0  # the longest wait of one request, because proxies drop a silent connection
MAX_WAIT = 24 * 3600  # the same for a node before 0.4, which cannot keep a queue entry between requests
RETRY_PAUSE = 0.1
REFUSED_PAUSE = 5.0
STREAM_SILENCE = 35.0  # a node writes to every stream at least every 15 s


def now() -> float:
    """A monotonic clock that, unlike `time.monotonic`, also runs while Linux is suspended or a Mac sleeps."""
    clock = getattr(time, "CLOCK_BOOTTIME", getattr(time, "CLOCK_MONOTONIC", None))
    return time.monotonic() if clock is None else time.clock_gettime(clock)


class LatchkeyError(Exception):
    """`code` is a code of the HTTP API, such as LOCK_HELD. `retry` is "safe", "onlyIfIdempotent" or "never"."""

    def __init__(self, code: str, message: str, retry: str = "never", details: Any = None) -> None:
        super().__init__(code, message, retry, details)
        self.code, self.message, self.retry, self.details = code, message, retry, details or {}

    def __str__(self) -> str:
        return f"{self.code}: {self.message}"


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
            raise LockLost("LOCK_LOST", f"the lock {self.name!r} {state}")


class _Lost(threading.Event):
    """Asks the lease first: just after a suspend or a fork, no thread has set the event."""

    def __init__(self, lease: _Lease) -> None:
        super().__init__()
        self._lease = lease

    def is_set(self) -> bool:
        return not self._lease.is_alive() or super().is_set()

    def wait(self, timeout: float | None = None) -> bool:
        return self.is_set() or super().wait(timeout) or self.is_set()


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
        self._nodes = _Nodes(endpoints, token, ssl_context, attempt_timeout=min(ttl, timeout) / 5)
        self._ttl, self._timeout = ttl, timeout
        self._settings: list[LiveSetting] = []
        self._fork_mutexes: dict[int, threading.Lock] = {}
        self._reset()
        _open_clients.add(self)

    @contextmanager
    def lock(self, name: str, *, wait: float = 30.0) -> Iterator[Lock]:
        """Holds an exclusive lock for a `with` block, whose end raises LockLost if the lock did not last.

        Raises LatchkeyError with LOCK_WAIT_TIMEOUT or LOCK_HELD if it is not free within `wait`, which may be
        `math.inf`. Not re-entrant.
        """
        self._notice_fork()
        entered, entry = self._entered, (threading.get_ident(), name)
        if entry in entered:
            raise LatchkeyError("DEADLOCK", f"this thread already holds the lock {name!r}")
        # Requests with the same lease and caller share one queue entry, so each thread needs its own caller. A new one
        # for each block also keeps a delayed release from ending the thread's next hold.
        caller = uuid.uuid4().hex
        lease, lock = self._acquire(name, caller, wait)
        entered.add(entry)
        try:
            yield lock
            lock.check()
        finally:
            entered.discard(entry)
            was_held = lease.leave(name, caller, lock, until=now() + self._timeout)
        if not was_held:
            raise LockLost("LOCK_LOST", f"the lock {name!r} was taken away before the block ended")

    def live(self, namespace: str, key: str, *, default: Any = None, on_change: OnChange | None = None) -> LiveSetting:
        """Follows a setting, for which `default` stands while it is missing. `on_change` runs on another thread."""
        self._notice_fork()
        setting = LiveSetting(self, namespace, key, default, on_change)
        self._settings.append(setting)
        setting._start(self._nodes, pause=0)
        return setting

    def close(self) -> None:
        """Ends this process's live settings and releases its locks, so let the threads that hold one finish first."""
        self._notice_fork()
        with self._mutex:
            for lease in self._leases:
                lease.revoke()
            self._nodes.close()
        _open_clients.discard(self)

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
                return lease, lease.acquire(name, caller, wait_until, until)
            except BaseException as error:
                lease.leave(name, caller, None, until)
                if not isinstance(error, LatchkeyError) or error.code != "LEASE_NOT_FOUND" or now() >= until:
                    raise

    def _join_lease(self, until: float) -> _Lease:
        self._nodes.check_usable()
        with self._mutex:
            while self._lease is None or not self._lease.join():
                if now() >= until:
                    raise LatchkeyError("UNAVAILABLE", "no lease was granted in time", "safe")
                self._lease = _Lease(self._nodes, self._ttl, until)
                self._leases = [*(lease for lease in self._leases if lease.is_alive()), self._lease]
            return self._lease


_open_clients: set[Client] = set()


def _after_fork() -> None:
    for client in list(_open_clients):
        client._nodes.disown()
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
        sent, granted = nodes.call(until, "POST", "/v1/leases", {"ttlMs": round(ttl * 1000)})
        self._id: str = granted["id"]
        self._deadline, self._wall_deadline = self._deadlines_of(sent, granted)
        for task in (self._renew, self._watch_deadline):
            threading.Thread(target=task, name="latchkey-lease", daemon=True).start()

    def is_inherited(self) -> bool:
        return self._nodes.is_inherited()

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
        can_stay_queued = True
        while self.is_alive():
            longest_wait = min(self._ttl / 2, MAX_POLL) if can_stay_queued else MAX_WAIT
            wait = min(max(wait_until - now(), 0), longest_wait)
            owner = f"{threading.current_thread().name}@{socket.gethostname()}[{os.getpid()}]"  # shown to operators
            body: dict[str, object] = {"lease": self._id, "caller": caller, "owner": owner}
            if wait > 0:
                body["waitMs"] = max(1, round(wait * 1000))
                if can_stay_queued:
                    body["stayQueued"] = True
            try:
                # Repeating it, on any node, finds the same queue entry.
                granted = self._nodes.attempt("POST", _lock_path(name, "acquire"), body, wait)
            except LatchkeyError as error:
                if can_stay_queued and error.details.get("field") == "stayQueued":
                    can_stay_queued = False
                    continue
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
            log.warning("the lock %r will be released later, or expire: %s", name, error)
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

    def revoke(self) -> None:
        was_alive = self.is_alive()
        self._end()
        if was_alive:
            with suppress(LatchkeyError):  # without renewals, it expires
                self._nodes.call(now() + self._ttl / 5, "DELETE", f"/v1/leases/{self._id}")

    def _release(self, name: str, caller: str, until: float) -> bool:
        body = {"lease": self._id, "caller": caller}
        try:
            # With the key, a repeated release reports the outcome of the first.
            self._nodes.call(until, "POST", _lock_path(name, "release"), body, {"Idempotency-Key": uuid.uuid4().hex})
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
            with self._mutex:
                holding, abandoned = list(self._locks.values()), list(self._abandoned)
            try:
                body = {"holding": [lock.fencing_token for lock in holding]}
                sent, renewed = self._nodes.call(self._deadline, "PUT", f"/v1/leases/{self._id}/keepalive", body)
            except LatchkeyError as error:
                if not self._ended.is_set() and not self.is_inherited():
                    log.warning("the lease was not renewed, so its locks are lost: %s", error)
                return self._end()
            with self._mutex:
                if self.is_alive():
                    deadline, self._wall_deadline = self._deadlines_of(sent, renewed)
                    self._deadline = max(self._deadline, deadline)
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
            for lock in self._locks.values():
                lock.lost.set()


class LiveSetting:
    """`value` follows a setting. While `error` is not None it may be stale, and the watch resumes by itself."""

    def __init__(self, client: Client, namespace: str, key: str, default: Any, on_change: OnChange | None) -> None:
        self._client, self._key, self._default, self._on_change = client, key, default, on_change
        path, query = f"/v1/config/{quote(namespace, safe='')}", urlencode({"prefix": key})
        _, listed = client._nodes.call(now() + client._timeout, "GET", f"{path}?{query}")
        self._value = self._value_in(listed["entries"])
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
                if self._error is None and not nodes.closed.is_set():
                    log.warning("the setting %r keeps its last value: %s", self._key, error)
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
            nodes.check_usable()
            event = json.loads(fields.get("data", "{}"))
            if fields.get("event") == "ended":
                raise _error_of(event)
            if "data" in fields or "" in fields:  # a change, or a comment such as "watching from revision 3"
                self._error = None
            if event.get("type") == "reset":
                self._set(self._value_in(event["entries"]))
            elif event.get("key") == self._key:
                self._set(event["value"] if event["type"] == "set" else self._default)
            self._position, fields = fields.get("id", self._position), {}
        raise ConnectionError("the stream ended")

    def _value_in(self, entries: Sequence[Mapping[str, Any]]) -> Any:
        return next((entry["value"] for entry in entries if entry["key"] == self._key), self._default)

    def _set(self, value: Any) -> None:
        previous, self._value = self._value, value
        if self._on_change is not None and repr(value) != repr(previous):  # not ==, for which True is 1
            try:
                self._on_change(value)
            except Exception:
                log.exception("on_change of the setting %r failed", self._key)


class _Nodes:
    """Sends all requests to one node, and moves to the next when that one fails."""

    def __init__(
        self, endpoints: Sequence[str], token: str | None, ssl_context: ssl.SSLContext | None, attempt_timeout: float
    ) -> None:
        self._urls = [urlsplit(endpoint) for endpoint in endpoints]
        if not self._urls or any(url.scheme not in ("http", "https") or not url.hostname for url in self._urls):
            raise ValueError("endpoints must be a list of http:// or https:// URLs")
        if token is not None and not (token.isascii() and token.isprintable()):
            raise ValueError("the token has a line break or another character that a header cannot carry")
        self._headers = {"Content-Type": "application/json", **({"Authorization": f"Bearer {token}"} if token else {})}
        self._ssl_context, self._attempt_timeout = ssl_context, attempt_timeout
        self._turn = 0
        self._reset()

    def _reset(self) -> None:
        self._mutex = threading.Lock()
        self._sockets: set[socket.socket] = set()
        self._pid: int | None = os.getpid()
        self.closed = threading.Event()

    def is_inherited(self) -> bool:
        return self._pid != os.getpid()

    def for_child(self) -> _Nodes:
        """A copy, so that the parent's leases and threads, which refer to this one, can send nothing."""
        nodes = copy.copy(self)
        nodes._reset()
        if self.closed.is_set():
            nodes.close()
        return nodes

    def disown(self) -> None:
        """Closes a forked child's copies of the sockets. A shutdown would also end the parent's requests."""
        sockets = self._sockets
        self._mutex, self._sockets, self._pid = threading.Lock(), set(), None
        self._turn += len(self._urls)  # stops a request that is still connecting
        for sock in sockets:
            with suppress(OSError):
                os.close(sock.detach())

    def check_usable(self) -> None:
        if self.is_inherited():
            raise LatchkeyError("CLIENT_CLOSED", "this call began before the process was forked")
        if self.closed.is_set():
            raise LatchkeyError("CLIENT_CLOSED", "the client is closed")

    def call(
        self, until: float, method: str, path: str, body: object = None, headers: Mapping[str, str] = {}
    ) -> tuple[_Times, Any]:
        """Repeats a request that is safe to repeat. Returns when its successful attempt was sent, and the result."""
        while True:
            sent = now(), time.time()
            try:
                return sent, self.attempt(method, path, body, 0, headers)
            except LatchkeyError as error:
                self.pause_or_raise(error, until)

    def attempt(self, method: str, path: str, body: object, wait: float, headers: Mapping[str, str] = {}) -> Any:
        with self.open(method, path, body, headers, wait + self._attempt_timeout) as response:
            return json.load(response)

    def pause_or_raise(self, error: LatchkeyError, until: float) -> None:
        pause = error.details.get("retryAfterMs", 0) / 1000 or RETRY_PAUSE * random.uniform(0.5, 1.5)
        if error.retry == "never" or error.code == "LOCK_HELD" or now() + pause >= until:
            raise error
        self.closed.wait(pause)

    @contextmanager
    def open(
        self, method: str, path: str, body: object, headers: Mapping[str, str], timeout: float
    ) -> Iterator[http.client.HTTPResponse]:
        self.check_usable()
        turn, sock = self._turn, None
        url = self._urls[turn % len(self._urls)]
        connection = (
            http.client.HTTPSConnection(url.netloc, timeout=self._attempt_timeout, context=self._ssl_context)
            if url.scheme == "https"
            else http.client.HTTPConnection(url.netloc, timeout=self._attempt_timeout)
        )
        try:
            connection.connect()
            with self._mutex:
                if turn != self._turn:
                    raise ConnectionError("the client has moved to another node")
                sock = connection.sock
                self._sockets.add(sock)
            sock.settimeout(timeout)
            data = None if body is None else json.dumps(body).encode()
            connection.request(method, url.path.rstrip("/") + path, data, {**self._headers, **headers})
            with connection.getresponse() as response:
                if response.status >= 300:
                    raise _error_of(_error_body(response))
                yield response
        except LatchkeyError as error:
            if error.code in ("UNAVAILABLE", "OVERLOADED", "OUTCOME_UNKNOWN"):
                self._move_on(turn)
            raise
        except (OSError, ValueError, http.client.HTTPException) as error:  # ValueError: a proxy's page instead of JSON
            self._move_on(turn)
            retry = "safe" if sock is None else "onlyIfIdempotent"
            raise LatchkeyError("UNAVAILABLE", f"{url.netloc} failed: {error!r}", retry) from error
        finally:
            with self._mutex:
                self._sockets -= {sock}
            connection.close()

    def close(self) -> None:
        self.closed.set()
        self._move_on(None)

    def _move_on(self, turn: int | None) -> None:
        """Also interrupts the waits and streams at the old node, which would not notice by themselves that it hangs."""
        with self._mutex:
            if turn in (None, self._turn):
                self._turn += 1
                for sock in self._sockets:
                    with suppress(OSError):
                        socket.socket.shutdown(sock, socket.SHUT_RDWR)  # below TLS, which is not thread-safe


def _lock_path(name: str, action: str) -> str:
    return f"/v1/locks/-/{action}?{urlencode({'name': name})}"


def _error_body(response: http.client.HTTPResponse) -> Any:
    try:
        return json.load(response)
    except ValueError:
        raise ValueError(f"HTTP {response.status} {response.reason}, probably from a proxy") from None


def _error_of(body: Any) -> LatchkeyError:
    if not isinstance(body, dict) or not {"code", "message", "retry"} <= body.keys():
        raise ValueError("the response is not from Latchkey")
    return LatchkeyError(body["code"], body["message"], body["retry"], body.get("details"))
