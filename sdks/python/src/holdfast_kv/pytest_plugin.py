"""Fixtures that give each test an empty store. pytest finds them when this package is installed.

Each test gets a server of its own, which `holdfast start --single` runs in a temporary directory. The address
and the token stay the same throughout the session, so a client at the level of a module keeps working. If
`holdfast` is not on the `PATH`, set `HOLDFAST_TEST_COMMAND` to it.
"""

import os
import random
import secrets
import shlex
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import ExitStack, suppress
from dataclasses import dataclass, field
from typing import IO

import pytest

from . import Client, HoldfastError

__all__ = ["Store", "holdfast", "holdfast_address", "holdfast_store"]

_WAIT_S = 60
# The ports of a server, relative to that of its gateway.
_PORT_OFFSETS = (0, 11, 21, 100)


@dataclass(frozen=True)
class Store:
    """Where a test connects, as in `AsyncClient(store.url, token=store.token)`."""

    url: str
    token: str = field(repr=False)


@pytest.fixture(scope="session")
def holdfast_address() -> Store:
    """The address and the token of the session's stores. Each worker of pytest-xdist has its own."""
    return Store(f"http://127.0.0.1:{_free_port_base()}", secrets.token_hex(32))


@pytest.fixture
def holdfast_store(holdfast_address: Store, monkeypatch: pytest.MonkeyPatch) -> Iterator[Store]:
    """An empty store, with the keyspace `default`. It sets `HOLDFAST_URL` and `HOLDFAST_TOKEN`."""
    store = holdfast_address
    # Emptying one server instead would leave the locks, leases and rate limits of a test to the next.
    with tempfile.TemporaryDirectory(prefix="holdfast-") as directory, tempfile.TemporaryFile() as log:
        process = _start(store, directory, log)
        try:
            ends_s = time.monotonic() + _WAIT_S
            while not _is_ready(store):
                if process.poll() is not None or time.monotonic() > ends_s:
                    log.seek(0)
                    output = log.read().decode(errors="replace")[-4000:]
                    pytest.fail(f"Holdfast has not started:\n{output}", pytrace=False)
                time.sleep(0.01)
            monkeypatch.setenv("HOLDFAST_URL", store.url)
            monkeypatch.setenv("HOLDFAST_TOKEN", store.token)
            yield store
        finally:
            _kill(process)


@pytest.fixture
def holdfast(holdfast_store: Store) -> Iterator[Client]:
    """A `Client` of an empty store."""
    with Client(holdfast_store.url, token=holdfast_store.token, deadline_ms=_WAIT_S * 1000) as client:
        yield client


def _free_port_base() -> int:
    for _ in range(100):
        # Below the ports that systems assign to outgoing connections.
        base = random.SystemRandom().randrange(10_000, 30_000)
        with ExitStack() as stack:
            try:
                for offset in _PORT_OFFSETS:
                    stack.enter_context(socket.socket()).bind(("127.0.0.1", base + offset))
            except OSError:
                continue
        return base
    pytest.fail("There are no free ports for Holdfast.", pytrace=False)


def _start(store: Store, directory: str, log: IO[bytes]) -> subprocess.Popen[bytes]:
    command = shlex.split(os.environ.get("HOLDFAST_TEST_COMMAND", "holdfast"))
    if not command or (program := shutil.which(command[0])) is None:
        hint = "Put it on the PATH, or set HOLDFAST_TEST_COMMAND."
        pytest.fail(f"The command `holdfast` was not found. {hint}", pytrace=False)
    # The settings of a developer's own cluster must not reach this one.
    variables = {name: value for name, value in os.environ.items() if not name.startswith("HOLDFAST_")}
    variables |= {
        "HOLDFAST_PORT_BASE": store.url.rpartition(":")[2],
        "HOLDFAST_DATA_DIR": directory,
        "HOLDFAST_ROOT_KEY": store.token,
    }
    return subprocess.Popen(
        [program, *command[1:], "start", "--single"],
        env=variables,
        stdin=subprocess.DEVNULL,
        stdout=log,
        stderr=log,
        start_new_session=True,
    )


def _kill(process: subprocess.Popen[bytes]) -> None:
    """The command can be a wrapper such as npx, so this ends its whole process group."""
    if sys.platform == "win32":
        subprocess.run(["taskkill", "/f", "/t", "/pid", str(process.pid)], capture_output=True, check=False)
    else:
        with suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGKILL)
    process.wait()


def _is_ready(store: Store) -> bool:
    try:
        socket.create_connection(("127.0.0.1", int(store.url.rpartition(":")[2])), _WAIT_S).close()
        with Client(store.url, token=store.token) as db:
            db.keyspace("default").get("ready")
    except (OSError, HoldfastError):
        return False
    return True
