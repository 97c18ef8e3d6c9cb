"""Fixtures that give each test the migrated, empty store. pytest finds them when this package is installed.

One server, which `holdfast start --single` runs in a temporary directory, serves the whole session, and is
reset before each test. Its address and token stay the same, so a client at the level of a module keeps
working. If `holdfast` is not on the `PATH`, set `HOLDFAST_TEST_COMMAND` to it.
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
from contextlib import ExitStack, closing, suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import IO

import pytest

from . import Client, HoldfastError
from ._protocol import Request

__all__ = ["Store", "holdfast", "holdfast_address", "holdfast_migrations", "holdfast_store"]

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
    """The address and the token of the session's store. Each worker of pytest-xdist has its own."""
    return Store(f"http://127.0.0.1:{_free_port_base()}", secrets.token_hex(32))


@pytest.fixture(scope="session")
def holdfast_migrations(pytestconfig: pytest.Config) -> Path | None:
    """`migrations` in pytest's root directory, if it has SQL files. Override this to name another one."""
    directory = pytestconfig.rootpath / "migrations"
    return directory if any(directory.glob("*.sql")) else None


@pytest.fixture(scope="session")
def _holdfast_server(holdfast_address: Store, holdfast_migrations: Path | None) -> Iterator[_Server]:
    with closing(_Server(holdfast_address, holdfast_migrations)) as server:
        yield server


@pytest.fixture
def holdfast_store(_holdfast_server: _Server, monkeypatch: pytest.MonkeyPatch) -> Store:
    """A store with only what the migrations create. It sets `HOLDFAST_URL` and `HOLDFAST_TOKEN`."""
    _holdfast_server.prepare()
    store = _holdfast_server.store
    monkeypatch.setenv("HOLDFAST_URL", store.url)
    monkeypatch.setenv("HOLDFAST_TOKEN", store.token)
    return store


@pytest.fixture
def holdfast(holdfast_store: Store) -> Iterator[Client]:
    """A `Client` of the migrated, empty store."""
    with _connect(holdfast_store) as client:
        yield client


class _Server:
    def __init__(self, store: Store, migrations: Path | None) -> None:
        self.store = store
        self._migrations = migrations
        self._resources = ExitStack()
        self._db: Client | None = None

    def prepare(self) -> None:
        """A reset cannot undo a change of a migrated keyspace's definition, so a new server does that."""
        if self._db is not None:
            with suppress(HoldfastError):
                return _reset(self._db)
        self.close()
        self._launch()
        db = self._resources.enter_context(_connect(self.store))
        if self._migrations is not None:
            db.migrate(self._migrations, on_request=True)
        _reset(db)
        self._db = db

    def close(self) -> None:
        self._db = None
        self._resources.close()

    def _launch(self) -> None:
        directory = self._resources.enter_context(tempfile.TemporaryDirectory(prefix="holdfast-"))
        log = Path(directory, "log")
        with log.open("wb") as file:
            process = _start(self.store, os.path.join(directory, "data"), file)
        self._resources.callback(_kill, process)
        ends_s = time.monotonic() + _WAIT_S
        while not _is_ready(self.store):
            if process.poll() is not None or time.monotonic() > ends_s:
                output = log.read_bytes().decode(errors="replace")[-4000:]
                pytest.fail(f"Holdfast has not started:\n{output}", pytrace=False)
            time.sleep(0.01)


def _connect(store: Store) -> Client:
    return Client(store.url, token=store.token, deadline_ms=_WAIT_S * 1000)


def _reset(db: Client) -> None:
    """The first request to a server records the state to which the later ones return."""
    db._transport.send(Request("POST", "/v1/cluster/reset", "unrepeatable"), {"baseline": str})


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
        "HOLDFAST_ALLOW_RESET": "true",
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
    except OSError, HoldfastError:
        return False
    return True
