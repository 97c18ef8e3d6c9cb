"""The fixtures for applications, in sessions of their own."""

import pytest

pytest_plugins = ["pytester"]

TESTS = """
import os, pytest
from holdfast_kv import Client

shared = {}

@pytest.mark.parametrize("run", range(3))
def test_is_clean(holdfast, holdfast_store, run):
    assert os.environ["HOLDFAST_URL"] == holdfast_store.url
    assert [keyspace.name for keyspace in holdfast.keyspaces.list()] == ["default"]
    holdfast.keyspaces.create("users", value_bytes_max=100 + run)
    holdfast.indexes.create("users", "i", [f"f{run}"])
    keys = holdfast.keyspace("default")
    assert not keys.increment("n", idempotency_key="same").replayed
    assert keys.get("n").value == 1
    assert holdfast.try_lock("l", ttl_ms=600_000)
    assert not holdfast.queue("q").enqueue(1, deduplication_id="same").is_duplicate
    assert holdfast.queue("q").stats().waiting == 1
    assert holdfast.rate_limit("r", limit=1, period_ms=600_000)
    assert list(keys.schedules.list()) == []
    keys.schedules.put("s", cron="@daily", queue="q")
    holdfast.schemas.set("default", {"type": "string"})
    db = shared.setdefault("db", Client(holdfast_store.url, token=holdfast_store.token))
    assert db.keyspace("default").get("n")
    assert run != 1
"""


def run(pytester: pytest.Pytester) -> pytest.RunResult:
    pytester.makepyfile(TESTS)
    return pytester.runpytest_subprocess("-p", "holdfast_kv.pytest_plugin", "--durations=4")


def test_each_test_has_an_empty_store_even_after_a_failure(pytester: pytest.Pytester) -> None:
    result = run(pytester)
    result.assert_outcomes(passed=2, failed=1)
    result.stdout.fnmatch_lines(["*assert 1 != 1"])


def test_explains_a_missing_command(pytester: pytest.Pytester, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("HOLDFAST_TEST_COMMAND", "no-such-command")
    run(pytester).stdout.fnmatch_lines(["*was not found*HOLDFAST_TEST_COMMAND*"])
