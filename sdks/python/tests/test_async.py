"""The scenarios of the client. test_sync.py derives their synchronous form."""

import asyncio
import copy
import gzip
import itertools
import math
import os
import re
import secrets
import socket
import ssl
import time
from collections.abc import AsyncIterator
from contextlib import nullcontext, suppress
from datetime import UTC, datetime, timedelta, timezone
from functools import cache, partial
from typing import Any

import pytest
import support
from opentelemetry import trace
from support import PATIENCE_MS, AsyncTools, Proxy, fails, impostor, lock_holder, raw_server

from holdfast_kv import (
    BYTES,
    TEXT,
    AsyncClient,
    AsyncKeyspace,
    AsyncMessage,
    AsyncTransaction,
    Codec,
    HoldfastError,
    StatementError,
    UniqueConflict,
)
from holdfast_kv._asyncio_connection import AsyncConnection

pytestmark = pytest.mark.anyio

GATEWAY = os.environ["GATEWAY_URL"]
UNREACHABLE = "http://127.0.0.1:1"
Keys = AsyncKeyspace[Any]


def connect(*urls: str, **options: Any) -> AsyncClient:
    return AsyncClient(urls, **{"token": os.environ["TOKEN"], "deadline_ms": PATIENCE_MS, **options})


@pytest.fixture
async def db() -> AsyncIterator[AsyncClient]:
    async with connect(GATEWAY) as client:
        yield client


@pytest.fixture
async def keys(db: AsyncClient) -> Keys:
    return db.keyspace((await db.keyspaces.create(f"test_{secrets.token_hex(6)}")).name)


async def read(keys: Keys, key: str | bytes, **options: Any) -> Any:
    item = await keys.get(key, **options)
    return "absent" if item is None else item.value


async def test_keeps_every_key_apart(keys: Keys) -> None:
    names = [
        ".",
        "..",
        "a//b",
        "a/b",
        "a%2Fb",
        "x/../b",
        "b",
        "%",
        "a b",
        "a+b",
        "?#;",
        "é",
        "\0",
        "n:increment",
    ]
    for name in names:
        await keys.set(name, name)
    assert [(row.key, row.value) async for row in keys.scan()] == [(name, name) for name in sorted(names)]
    for key in (b"\xff\x00", b"\xfe" * 4096):
        await keys.set(key, 1)
        assert [row.key_bytes async for row in keys.scan(prefix=key)] == [key]
    for invalid in ("", "\ud800", 7):
        with fails("HF_KEY_INVALID"):
            await keys.get(invalid)  # type: ignore[arg-type]


async def test_a_keyspace_can_be_named_like_a_route(db: AsyncClient) -> None:
    keys = db.keyspace((await db.keyspaces.create("keys")).name)
    await keys.set("keys", 1)
    assert (await read(keys, "keys"), await keys.count()) == (1, 1)


async def test_keeps_values_exactly_or_refuses_them(db: AsyncClient, keys: Keys) -> None:
    for value in (None, 0.1, 1e300, 106242075399214372653, "\u2028\n😀", {"a": [1, {"b": False}]}):
        await keys.set("k", value)
        assert await read(keys, "k") == value
        assert [row.value async for row in keys.scan()] == [value]
    for invalid in (math.nan, [math.inf], {1: "a"}, {"a"}, b"a", "\ud800"):
        with fails("HF_BAD_REQUEST"):
            await keys.set("k", invalid)
    blobs = db.keyspace(keys.name, BYTES)
    for data in (b"", b"\xff\x00"):
        await blobs.set("blob", data)
        assert await read(blobs, "blob") == data
    with fails("HF_BAD_REQUEST"):
        await blobs.set("blob", 3)  # type: ignore[arg-type]
    await db.keyspace(keys.name, TEXT).set("text", "héllo")
    assert await read(blobs, "text") == "héllo".encode()
    rows = await keys.scan().all()
    assert [row.key for row in rows] == ["blob", "k", "text"]
    with fails("HF_BAD_REQUEST"):
        assert rows[2].value


async def test_writes_only_if_the_condition_holds(keys: Keys) -> None:
    first = await keys.compare_and_set("k", {"n": 1}, if_absent=True)
    second = await keys.compare_and_set("k", {"n": 2}, if_revision=first.revision)
    late = await keys.compare_and_set("k", {"n": 3}, if_revision=first.revision)
    assert (bool(first), bool(second), bool(late), late.revision) == (True, True, False, second.revision)
    assert not await keys.compare_and_set("other", 1, if_exists=True)
    assert await keys.compare_and_set("other", 1, if_revision=0)
    with fails("HF_PRECONDITION_FAILED"):
        await keys.set("k", 4, where="n = $1", parameters=["a+b &"])
    with fails("HF_PRECONDITION_FAILED") as caught:
        await keys.delete("k", if_revision=first.revision)
    assert caught.value.revision == second.revision
    await keys.delete("k", where="n = $1", parameters=[2])
    assert await keys.get("k") is None


async def test_refuses_a_condition_that_it_would_ignore(keys: Keys) -> None:
    await keys.set("k", 1)
    invalid: Any
    for invalid in ({"if_revision": None}, {"fence": None}, {"if_exists": False}, {"where": None}):
        with fails("HF_BAD_REQUEST"):
            await keys.delete("k", **invalid)
    for invalid in ({}, {"if_absent": True, "if_revision": 1}, {"if_exists": True, "ttl_ms": 0}):
        with fails("HF_BAD_REQUEST"):
            await keys.compare_and_set("k", 2, **invalid)
    for invalid in ({"prefix": None, "end": "z"}, {"start": "a", "end": None}, {"start": None, "end": "z"}):
        with fails("HF_BAD_REQUEST"):
            await keys.delete_range(**invalid)
    with pytest.raises(TypeError, match="if_absent"):
        await keys.set("k", 2, if_absent=True)  # type: ignore[call-arg]
    assert await read(keys, "k") == 1


async def test_values_expire(keys: Keys) -> None:
    async def expiry() -> datetime | None:
        item = await keys.get("k")
        assert item is not None
        assert [row.expires_at async for row in keys.scan()] == [item.expires_at]
        return item.expires_at

    await keys.set("k", 1, ttl_ms=3_600_000)
    first = await expiry()
    assert first is not None and timedelta(minutes=50) < first - datetime.now(UTC) < timedelta(minutes=70)
    await keys.set("k", 2, keep_ttl=True)
    await keys.increment("k")
    assert await expiry() == first
    await keys.set("k", 3, ttl_ms="never")
    assert await expiry() is None
    await keys.set("k", 4, ttl_ms=1)
    while await keys.get("k") is not None:
        await AsyncTools.sleep(5)


async def test_pages_show_one_revision(keys: Keys) -> None:
    for i in range(7):
        before = await keys.set(f"p/{i}", i)
    scan = keys.scan(prefix="p/", page_size=2)
    seen = []
    async for row in scan:
        seen.append(row.value)
        await keys.set("p/6", "changed")
    assert seen == list(range(7))
    assert scan.revision >= before.revision
    assert await read(keys, "p/6", revision=scan.revision) == 6
    assert [row.value async for row in keys.scan(end="p/5", reverse=True, limit=3, page_size=2)] == [4, 3, 2]
    first = await keys.page(start="p/1", limit=4)
    last = await keys.page(start="p/1", limit=4, cursor=first.cursor)
    assert ([row.key for row in last.rows], last.cursor) == (["p/5", "p/6"], None)
    assert (await keys.count(), await keys.count(start="p/5")) == (7, 2)
    assert await read(keys, "p/0", consistency="eventual", min_revision=before.revision) == 0
    assert await read(keys, "p/0", consistency="bounded", max_staleness_ms=1000) == 0


async def test_reads_the_state_at_a_time(db: AsyncClient, keys: Keys) -> None:
    ms = (await keys.set("k", 1)).revision // 4096
    while (await keys.delete("clock")).revision // 4096 == ms:
        pass
    await keys.delete("k")
    # A revision counts milliseconds since 2026.
    at = (datetime(2026, 1, 1, tzinfo=UTC) + timedelta(milliseconds=ms)).astimezone(
        timezone(timedelta(hours=2))
    )
    assert (await read(keys, "k", at=at), await keys.count(at=at), await keys.count()) == (1, 1, 0)
    assert await db.query(f"SELECT _key FROM {keys.name}", at=at).all() == [{"_key": "k"}]
    assert await keys.get("k", at=at - timedelta(milliseconds=1)) is None
    with fails("HF_BAD_REQUEST"):
        await keys.get("k", at=at.replace(tzinfo=None))


async def test_a_write_with_an_idempotency_key_happens_once(keys: Keys) -> None:
    first = await keys.increment("n", 5, idempotency_key=keys.name)
    again = await keys.increment("n", 5, idempotency_key=keys.name)
    assert (first.replayed, again.replayed, again.value, again.revision) == (False, True, 5, first.revision)
    with fails("HF_IDEMPOTENCY_MISMATCH"):
        await keys.increment("n", 6, idempotency_key=keys.name)
    with fails("HF_BAD_REQUEST"):
        await keys.increment("n", idempotency_key="")


async def test_patches(keys: Keys) -> None:
    await keys.update("k", {"stock": 3, "old": 1}, create=True)
    assert (await keys.update("k", {"old": None}, returning="old")).value == {"stock": 3, "old": 1}
    take = [{"op": "increment", "path": "/stock", "value": -2}]
    buy = partial(keys.patch, "k", take, where="stock >= $1", parameters=[2], returning="new")
    assert (await buy()).value == {"stock": 1}
    with fails("HF_PRECONDITION_FAILED"):
        await buy()
    with fails("HF_PATCH_TEST_FAILED"):
        await keys.patch("k", [{"op": "test", "path": "/stock", "value": 9}])
    with fails("HF_BAD_REQUEST"):
        await keys.update("k", [1])  # type: ignore[arg-type]


async def test_keyspace_sizes(db: AsyncClient, keys: Keys) -> None:
    await keys.set("k", 12)
    info = await db.keyspaces.describe(keys.name, sizes=True)
    assert info is not None
    assert info.size == {"rows": 1, "bytes": 3}
    assert info in await db.keyspaces.list(sizes=True)


async def test_keyspaces_and_unique_indexes(db: AsyncClient, keys: Keys) -> None:
    assert await db.keyspaces.create(keys.name) == await db.keyspaces.describe(keys.name)
    assert keys.name in [keyspace.name for keyspace in await db.keyspaces.list()]
    with fails("HF_KEYSPACE_EXISTS"):
        await db.keyspaces.create(keys.name, default_ttl_ms=1000)
    await db.indexes.create(keys.name, "by_email", ["email"], unique=True)
    index = await db.indexes.wait_until_ready(keys.name, "by_email")
    assert (index.unique, await db.indexes.list(keys.name)) == (True, [index])
    await keys.set("ada", {"email": "a@example.com"})
    with fails("HF_NOT_UNIQUE") as caught:
        await keys.set("eve", {"email": "a@example.com"})
    assert caught.value.conflict == UniqueConflict("by_email", keys.name, "ada")
    await db.indexes.delete(keys.name, "by_email")
    await db.keyspaces.delete(keys.name)
    with fails("HF_KEYSPACE_NOT_FOUND"):
        await keys.get("ada")
    assert await db.keyspaces.describe("..") is None


async def test_knows_the_kind_of_a_statement_as_the_server_does(db: AsyncClient, keys: Keys) -> None:
    for start in ("-- note\r", "\ufeff"):
        text = f"{start}DROP INDEX IF EXISTS old ON {keys.name}"
        with fails("HF_BAD_REQUEST"):
            db.query(text)
        assert (await db.execute(text)).rows == [{"name": "old", "state": "absent"}]


async def test_queries_and_statements(db: AsyncClient, keys: Keys) -> None:
    for start in (0, 400, 800):
        atomic = db.atomic()
        for i in range(start, start + 400):
            atomic.set(keys, f"{i:04}", {"n": i})
        await atomic.commit()
    assert [row["n"] async for row in db.query(f"SELECT n FROM {keys.name}")] == list(range(1200))
    assert await db.query(f"SELECT n FROM {keys.name} WHERE n > $1", [1198]).first() == {"n": 1199}
    assert await db.query(f"SELECT n FROM {keys.name} WHERE n > $1", [1199]).first() is None
    assert await db.query(f"EXPLAIN SELECT n FROM {keys.name}").plan() is not None
    with fails("HF_BAD_REQUEST"):
        await db.query(f"EXPLAIN SELECT n FROM {keys.name}").all()
    update = f"/* a */ -- b\n update {keys.name} SET n = $1 WHERE _key = '0001' RETURNING n"
    with fails("HF_BAD_REQUEST"):
        db.query(update, [1])
    changes = await db.execute(update, [2**70 + 1])
    assert (changes.changed, changes.atomic, changes.rows) == (1, True, [{"n": 2**70 + 1}])
    with pytest.raises(StatementError) as caught:
        await db.execute(f"INSERT INTO {keys.name} (_key, n) VALUES ('0001', 1)")
    assert (caught.value.outcome, caught.value.changes.failures[0].key) == ("not_applied", "0001")
    await db.execute(f"CREATE INDEX by_n ON {keys.name} (n)")
    assert (await db.indexes.describe(keys.name, "by_n")).fields == [{"path": "n", "order": "asc"}]
    assert (await db.execute(f"DELETE FROM {keys.name} WHERE TRUE")).changed == 1200
    assert await keys.count() == 0


async def test_applies_all_steps_at_one_revision_or_none(db: AsyncClient, keys: Keys) -> None:
    other = db.keyspace("default", TEXT)
    await keys.set("a", {"n": 1})
    atomic = db.atomic().check(keys, "a", where="n = $1", parameters=[1]).check(keys, "b", exists=False)
    atomic.increment(keys, "b", 2).update(keys, "a", {"m": 2}).set(other, keys.name, "done")
    atomic.patch(keys, "a", [{"op": "add", "path": "/o", "value": 3}]).delete(keys, "c")
    done = await atomic.commit()
    item = await other.get(keys.name)
    assert done and item is not None and (item.value, item.revision) == ("done", done.revision)
    again = await atomic.commit()
    assert (again.committed, again.failed_check) == (False, 1)
    with fails("HF_VALUE_NOT_INTEGER"):
        await db.atomic().increment(keys, "b").increment(keys, "a").commit()
    assert [row.value async for row in keys.scan()] == [{"n": 1, "m": 2, "o": 3}, 2]


async def test_commits_each_of_many_functions_that_update_one_key(db: AsyncClient, keys: Keys) -> None:
    async def add(tx: AsyncTransaction) -> int:
        item = await tx.get(keys, "n")
        value = 1 + (item.value if item else 0)
        tx.set(keys, "n", value)
        return value

    assert sorted(await AsyncTools.together(*[partial(db.transaction, add)] * 8)) == list(range(1, 9))


async def test_a_function_that_only_reads_sees_one_state_and_runs_twice(db: AsyncClient, keys: Keys) -> None:
    change = db.atomic().increment(keys, "a").increment(keys, "z").commit
    await change()
    runs = []

    async def compare(tx: AsyncTransaction) -> None:
        first = await tx.get(keys, "a")
        await change()
        second = await tx.get(keys, "z")
        runs.append((first and first.value, second and second.value))

    await db.transaction(compare)
    assert runs == [(1, 1), (2, 2)]


async def test_an_exception_from_an_outdated_read_is_not_passed_on(db: AsyncClient, keys: Keys) -> None:
    await db.atomic().set(keys, "a", 1).set(keys, "z", 1).commit()
    seen: list[Any] = []

    async def buy(tx: AsyncTransaction) -> None:
        await tx.get(keys, "z")
        if not seen:
            await keys.set("a", 0)
        item = await tx.get(keys, "a")
        seen.append(item and item.value)
        tx.set(keys, "k", 1)
        raise LookupError(f"{seen[-1]} left")

    with pytest.raises(LookupError, match="0 left"):
        await db.transaction(buy)
    assert seen == [1, 0]
    assert await keys.get("k") is None


async def test_numbers_that_are_not_changed_keep_their_digits(db: AsyncClient, keys: Keys) -> None:
    numbers = "[12345678901234567.89,0.1234567890123456789012,1e-400,0.5]"
    texts = db.keyspace(keys.name, codec=Codec("application/json", str.encode, bytes.decode))
    queue = db.queue("q", keyspace=keys.name)
    await texts.set("k", f'{{"n":{numbers},"paid":false}}')

    async def pay(tx: AsyncTransaction) -> None:
        item = await tx.get(keys, "k")
        assert item is not None
        tx.set(keys, "k", copy.deepcopy(item.value) | {"paid": True})
        tx.enqueue(queue, item.value["n"])

    await db.transaction(pay)
    [row] = await db.query(f'SELECT n FROM "{keys.name}" WHERE _key = $1', ["k"]).all()
    [message] = await queue.receive(wait_ms=PATIENCE_MS)
    await keys.set("row", row["n"])
    await keys.set("message", message.body)
    stored = [await texts.get(key) for key in ("k", "row", "message")]
    assert [item and item.value for item in stored] == [f'{{"n":{numbers},"paid":true}}', numbers, numbers]
    assert row["n"][0] + 0 == 1.2345678901234568e16
    assert type(row["n"][3]) is float


async def test_a_function_that_fails_writes_nothing(db: AsyncClient, keys: Keys) -> None:
    leaked = []

    async def raises(tx: AsyncTransaction) -> None:
        leaked.append(tx)
        tx.set(keys, "k", [1])
        own = await tx.get(keys, "k")
        assert own is not None and (own.value, own.revision) == ([1], 0)
        tx.enqueue(db.queue("q", keyspace=keys.name), 1)
        raise KeyError("no")

    async def ignores_a_failed_read(tx: AsyncTransaction) -> None:
        tx.set(keys, "k", 1)
        with fails("HF_KEYSPACE_NOT_FOUND"):
            await tx.get(db.keyspace("missing"), "k")

    async def always_conflicts(tx: AsyncTransaction) -> None:
        await tx.get(keys, "busy")
        await keys.increment("busy")
        tx.set(keys, "k", 1)

    with pytest.raises(KeyError):
        await db.transaction(raises)
    with fails("HF_BAD_REQUEST"):
        leaked[0].delete(keys, "k")
    with fails("HF_KEYSPACE_NOT_FOUND"):
        await db.transaction(ignores_a_failed_read)
    with fails("HF_CONFLICT"):
        await db.transaction(always_conflicts, deadline_ms=100)
    assert await keys.get("k") is None
    assert (await db.queue("q", keyspace=keys.name).stats()).waiting == 0


async def test_a_watch_delivers_a_revision_once_if_its_stream_breaks_within_it(
    db: AsyncClient, keys: Keys, proxy: Proxy
) -> None:
    pieces = itertools.count()
    async with connect(proxy.url) as far, far.keyspace(keys.name).watch(prefix="w/") as watch:
        # The third piece of 4 KiB belongs to the second of the large values, or is before it.
        proxy.loses = lambda data: len(data) > 1000 and next(pieces) == 2
        large = "x" * 5000
        done = (
            await db.atomic().set(keys, "w/1", large).set(keys, "w/2", large).set(keys, "w/3", large).commit()
        )
        await keys.set("outside", 1)
        deleted = await keys.delete("w/1")
        seen = []
        async for event in watch:
            seen.append((event.type, event.key, event.value))
            if event.type == "delete":
                break
    assert seen == [("put", f"w/{i}", large) for i in (1, 2, 3)] + [("delete", "w/1", None)]
    assert proxy.lost == 1
    assert done.revision <= watch.resume < deleted.revision
    async with keys.watch(prefix="w/", from_revision=watch.resume) as later:
        assert (await anext(later)).revision == deleted.revision
        later.stop()
        assert [event async for event in later] == []


async def test_a_watch_reports_what_it_cannot_deliver(db: AsyncClient) -> None:
    with fails("HF_COMPACTED"):
        await anext(db.keyspace("default").watch(from_revision=2))
    with fails("HF_KEYSPACE_NOT_FOUND"):
        await anext(db.keyspace("missing").watch(from_revision=2))


async def test_a_lock_excludes_others_and_fences_writes(db: AsyncClient, keys: Keys) -> None:
    name = "../a b//%:release"
    async with await db.lock(name, keyspace=keys.name, ttl_ms=PATIENCE_MS) as first:
        assert await db.try_lock(name, keyspace=keys.name) is None
        with fails("HF_LOCK_BUSY") as busy:
            await db.lock(name, keyspace=keys.name, wait_ms=50, ttl_ms=10 * PATIENCE_MS)
        assert "keeps its place" not in str(busy.value)
        await keys.set("k", 1, fence=first)
        assert not first.lost.is_set()
    assert first.lost.is_set()
    # The request whose wait has ended is not in the way.
    second = await db.try_lock(name, keyspace=keys.name)
    assert second is not None and second.token > first.token
    with fails("HF_LOCK_NOT_HELD"):
        await keys.set("k", 2, fence=first)
    with fails("HF_LOCK_NOT_HELD"):
        await db.atomic().fence(first).set(keys, "k", 2).commit()
    with fails("HF_LOCK_NOT_HELD"):
        await db.keyspaces.delete(keys.name, fence=first)
    with fails("HF_LOCK_NOT_HELD"):
        await db.schemas.set(keys.name, {}, fence=first)
    assert await read(keys, "k") == 1
    await db.close()
    assert second.lost.is_set()


async def test_a_lock_is_renewed_and_its_loss_is_signalled_before_the_next_grant(
    db: AsyncClient, keys: Keys, proxy: Proxy
) -> None:
    async with connect(proxy.url) as far:
        # On a busy machine, a renewal can be late; the client then rightly gives the lock up.
        for ttl_ms in (600, 2400, 9600):
            holder = await far.lock(f"lock-{ttl_ms}", keyspace=keys.name, ttl_ms=ttl_ms)
            if not await holder.lost.wait(wait_ms=1.5 * ttl_ms):
                break
        else:
            pytest.fail("no lock has outlasted its time to live")
        proxy.is_silent = True
        async with await db.lock(holder.name, keyspace=keys.name):
            with fails("HF_LOCK_NOT_HELD"):
                holder.lost.raise_if_set()


async def test_waiters_get_a_lock_in_turn(db: AsyncClient, keys: Keys) -> None:
    first = await db.lock("turn", keyspace=keys.name, ttl_ms=PATIENCE_MS)

    async def wait(position: int) -> int:
        while await AsyncTools.lock_waiters(keys.name, "turn") != position:
            await AsyncTools.sleep(5)
        if position == 2:
            await first.release()
            return first.token
        async with await db.lock("turn", keyspace=keys.name, ttl_ms=PATIENCE_MS):
            return (await keys.increment("order")).value

    assert await AsyncTools.together(*[partial(wait, i) for i in range(3)]) == [1, 2, first.token]


async def test_a_message_is_committed_and_acknowledged_with_data(db: AsyncClient, keys: Keys) -> None:
    queue = db.queue("..", keyspace=keys.name)

    async def place(tx: AsyncTransaction) -> None:
        tx.set(keys, "order", 1)
        tx.enqueue(queue, {"id": 2**70 + 1}, priority=1)

    await queue.enqueue(None, deduplication_id="once")
    assert (await queue.enqueue(None, deduplication_id="once")).is_duplicate
    await db.transaction(place)
    first, second = await queue.receive(max_messages=2, wait_ms=PATIENCE_MS, visibility_ms=PATIENCE_MS)
    assert (first.body, second.body) == ({"id": 2**70 + 1}, None)
    book = db.atomic().increment(keys, "booked").acknowledge(first).commit
    await book()
    with fails("HF_RECEIPT_STALE"):
        await book()
    assert await read(keys, "booked") == 1
    await second.extend(PATIENCE_MS)
    assert await second.retry(dead=True, error="no body")
    assert [(letter.id, letter.error) async for letter in queue.messages("dead")] == [(second.id, "no body")]
    with fails("HF_BAD_REQUEST"):
        await queue.discard(None)  # type: ignore[arg-type]
    assert await queue.redrive() == [second.id]
    stats = await queue.stats()
    assert (stats.waiting, stats.in_flight, stats.dead) == (1, 0, 0)


async def test_lists_changes_and_deletes_queues(db: AsyncClient, keys: Keys) -> None:
    many, later = (db.queue(name, keyspace=keys.name) for name in ("many", "later:messages"))
    for first in (0, 60):
        atomic = db.atomic()
        for body in range(first, first + 60):
            atomic.enqueue(many, body)
        await atomic.commit()
    assert [message.body async for message in many.messages("ready")] == list(range(120))

    old = await later.replace("old", deduplication_id="d", delay_ms=3_600_000)
    new = await later.replace("new", deduplication_id="d", delay_ms=3_600_000)
    assert (old.replaced_id, new.replaced_id) == (None, old.id)
    [waiting] = [message async for message in later.messages("delayed")]
    assert waiting.body == "new"
    assert waiting.due_at_ms == waiting.enqueued_at_ms + 3_600_001
    assert await later.reschedule(new.id, 0)
    [received] = await later.receive(wait_ms=PATIENCE_MS)
    assert not await later.cancel(new.id)
    await received.defer(3_600_000)
    assert [message.attempts async for message in later.messages("delayed")] == [0]
    assert await later.cancel(new.id)

    assert [name async for name in db.queues(keyspace=keys.name, prefix="la")] == [later.name]
    assert (await many.purge(), await later.delete()) == (120, 0)
    assert [name async for name in db.queues(keyspace=keys.name)] == ["many"]


async def test_lists_more_queues_than_a_page_has(db: AsyncClient, keys: Keys) -> None:
    names = [f"{i:03}" for i in range(110)]
    for some in (names[:55], names[55:]):
        atomic = db.atomic()
        for name in some:
            atomic.enqueue(db.queue(name, keyspace=keys.name), 1)
        await atomic.commit()
    assert [name async for name in db.queues(keyspace=keys.name)] == names


async def test_reads_and_resets_a_rate_limit(db: AsyncClient, keys: Keys) -> None:
    rate: dict[str, Any] = {"limit": 3, "period_ms": 1_000_000_000, "keyspace": keys.name}
    await db.rate_limit("login", cost=2, **rate)
    assert not await db.inspect_rate_limit("login", cost=2, **rate)
    assert [(await db.inspect_rate_limit("login", **rate)).remaining for _ in range(2)] == [1, 1]
    await db.reset_rate_limit("login", keyspace=keys.name)
    assert (await db.inspect_rate_limit("login", **rate)).remaining == 3


async def test_asks_a_function_for_the_token_of_each_request(keys: Keys) -> None:
    tokens = ["expired"]
    async with connect(GATEWAY, token=lambda: tokens[-1]) as db:
        own = db.keyspace(keys.name)
        with fails("HF_UNAUTHENTICATED"):
            await own.set("a", 1)
        tokens.append(os.environ["TOKEN"])
        written = await own.set("a", 1)
        async with own.watch(prefix="a", from_revision=written.revision - 1) as events:
            assert (await anext(aiter(events))).key == "a"
        tokens.clear()
        with fails("HF_UNAVAILABLE") as caught:
            await own.set("a", 2, deadline_ms=50)
        assert isinstance(caught.value.__cause__, IndexError)


async def test_manages_webhooks(db: AsyncClient, keys: Keys) -> None:
    url, webhooks = "https://hooks.invalid/", db.webhooks
    created = await webhooks.set(keys.name, "a/b", url, format="cloudevents", paused=True)
    rotated = await webhooks.rotate(keys.name, "a/b", overlap_ms=3_600_000)
    assert len({created.secret, rotated.secret, None}) == 3
    assert "whsec_" not in repr(rotated)
    described = await webhooks.describe(keys.name, "a/b")
    assert (described.url, described.format, described.paused, described.secret) == (
        url,
        "cloudevents",
        True,
        None,
    )
    assert described.overlap_ends_at_ms is not None
    assert await webhooks.list(keys.name) == [described]
    with fails("HF_BAD_REQUEST"):
        await webhooks.set(keys.name, "a/b", "https://127.0.0.1")
    await webhooks.delete(keys.name, "a/b")
    with fails("HF_NOT_FOUND"):
        await webhooks.describe(keys.name, "a/b")


async def test_a_handler_that_exceeds_its_time_limit_has_failed(db: AsyncClient, keys: Keys) -> None:
    queue = db.queue("jobs", keyspace=keys.name)
    await queue.enqueue("hangs", max_attempts=1)
    messages, errors = [], []

    async def handle(message: AsyncMessage[str]) -> None:
        messages.append(message)
        worker.stop()
        await AsyncTools.sleep(10 * PATIENCE_MS)

    worker = queue.work(handle, timeout_ms=500, on_error=lambda error, _: errors.append(error))
    await worker.wait()
    assert errors == [messages[0].lost.reason]
    [dead] = [message async for message in queue.messages("dead")]
    assert "has not ended within 500 ms" in str(dead.error)


async def test_a_handler_within_its_time_limit_decides_the_outcome(db: AsyncClient, keys: Keys) -> None:
    queue = db.queue("jobs", keyspace=keys.name)
    for body in ("good", "bad"):
        await queue.enqueue(body, max_attempts=1)

    async def handle(message: AsyncMessage[str]) -> None:
        if message.body == "bad":
            worker.stop()
            raise ValueError("bad")

    worker = queue.work(handle, timeout_ms=PATIENCE_MS, on_error=lambda *_: None)
    await worker.wait()
    assert [message.error async for message in queue.messages("dead")] == ["ValueError: bad"]
    assert (await queue.stats()).in_flight == 0


async def test_messages_that_may_have_crashed_a_worker_run_alone(db: AsyncClient, keys: Keys) -> None:
    queue = db.queue("jobs", keyspace=keys.name)
    for body in range(3):
        await queue.enqueue(body, max_attempts=2)
    # What a worker leaves behind when it crashes.
    assert len(await queue.receive(max_messages=3, visibility_ms=1)) == 3
    in_flight = []

    async def handle(_: AsyncMessage[int]) -> None:
        # Behind the receive of a worker that would not wait.
        for _round in range(5):
            count = (await queue.stats()).in_flight
        in_flight.append(count)
        if len(in_flight) == 3:
            worker.stop()

    worker = queue.work(handle, concurrency=8)
    await worker.wait()
    assert in_flight == [1, 1, 1]


async def test_a_worker_repeats_an_acknowledgement_beyond_its_deadline(
    db: AsyncClient, keys: Keys, proxy: Proxy
) -> None:
    queue = db.queue("jobs", keyspace=keys.name)
    await queue.enqueue(1)
    calls: list[bytes] = []

    def is_first_acknowledgement(data: bytes) -> bool:
        """All attempts of one call have the same idempotency key."""
        found = re.findall(rb"(?is):acknowledge .*idempotency-key: (\w+)", data)
        calls.extend(found)
        return bool(found) and found[0] == calls[0]

    async def handle(_: AsyncMessage[int]) -> None:
        worker.stop()

    proxy.drops = is_first_acknowledgement
    async with connect(proxy.url, deadline_ms=3000) as far:
        worker = far.queue("jobs", keyspace=keys.name).work(handle, visibility_ms=PATIENCE_MS)
        await worker.wait()
    stats = await queue.stats()
    assert (stats.waiting, stats.in_flight) == (0, 0)
    assert len(set(calls)) > 1


async def test_a_worker_retries_and_acknowledges(db: AsyncClient, keys: Keys) -> None:
    queue = db.queue("jobs", keyspace=keys.name)
    for body in ("good", "flaky", "bad"):
        await queue.enqueue(body, max_attempts=2, backoff_ms=1)
    runs, errors = [], []

    async def handle(message: AsyncMessage[str]) -> None:
        runs.append((message.body, message.attempts))
        if len(runs) == 5:
            worker.stop()
        if message.body == "bad" or (message.body, message.attempts) == ("flaky", 1):
            raise ValueError(message.body)

    worker = queue.work(handle, concurrency=2, on_error=lambda error, _: errors.append(str(error)))
    await worker.wait()
    assert sorted(runs) == [("bad", 1), ("bad", 2), ("flaky", 1), ("flaky", 2), ("good", 1)]
    assert sorted(errors) == ["bad", "bad", "flaky"]
    assert [letter.error async for letter in queue.messages("dead")] == ["ValueError: bad"]
    stats = await queue.stats()
    assert (stats.waiting, stats.in_flight) == (0, 0)
    with fails("HF_KEYSPACE_NOT_FOUND"):
        await db.queue("jobs", keyspace="missing").work(handle, on_error=lambda *_: None).wait()


async def test_a_worker_extends_the_visibility_timeout(db: AsyncClient, keys: Keys) -> None:
    async def outlasts(visibility_ms: int) -> bool:
        queue = db.queue(f"slow-{visibility_ms}", keyspace=keys.name)
        await queue.enqueue(1)
        results = []

        async def handle(message: AsyncMessage[int]) -> None:
            is_lost = await message.lost.wait(wait_ms=1.5 * visibility_ms)
            results.append(not is_lost and await queue.receive() == [])
            worker.stop()

        worker = queue.work(handle, visibility_ms=visibility_ms)
        await worker.wait()
        return results == [True]

    # On a busy machine, an extension can be late.
    assert await outlasts(600) or await outlasts(2400) or await outlasts(9600)


async def test_a_message_that_arrives_after_its_timeout_is_lost(
    db: AsyncClient, keys: Keys, proxy: Proxy
) -> None:
    def delay(_: bytes) -> bool:
        support.Tools.sleep(1000)
        return False

    await db.queue("jobs", keyspace=keys.name).enqueue(1)
    proxy.loses = delay
    async with connect(proxy.url) as far:
        [message] = await far.queue("jobs", keyspace=keys.name).receive(visibility_ms=1000)
        assert message.lost.is_set()


async def test_a_worker_does_not_acknowledge_after_a_failed_retry(db: AsyncClient, keys: Keys) -> None:
    queue = db.queue("jobs", keyspace=keys.name)
    await queue.enqueue(1)

    async def handle(message: AsyncMessage[int]) -> None:
        worker.stop()
        with fails("HF_BAD_REQUEST"):
            await message.retry(delay_ms=1, dead=True)

    worker = queue.work(handle)
    await worker.wait()
    assert (await queue.stats()).in_flight == 1


async def test_a_shorter_extension_is_noticed_although_it_has_no_response(
    db: AsyncClient, keys: Keys, proxy: Proxy
) -> None:
    await db.queue("jobs", keyspace=keys.name).enqueue(1)
    async with connect(proxy.url) as far:
        [message] = await far.queue("jobs", keyspace=keys.name).receive(visibility_ms=10 * PATIENCE_MS)
        proxy.loses = lambda _: True

        async def shorten() -> None:
            with pytest.raises(HoldfastError):
                await message.extend(100, deadline_ms=300)

        is_lost, _ = await AsyncTools.together(partial(message.lost.wait, wait_ms=2 * PATIENCE_MS), shorten)
        assert is_lost


@pytest.mark.parametrize("is_retried", [False, True])
async def test_a_longer_extension_does_not_count_after_one_without_a_response(
    db: AsyncClient, keys: Keys, proxy: Proxy, is_retried: bool
) -> None:
    await db.queue("jobs", keyspace=keys.name).enqueue(1)
    async with connect(proxy.url) as far:
        [message] = await far.queue("jobs", keyspace=keys.name).receive(visibility_ms=10 * PATIENCE_MS)
        proxy.loses = lambda _: proxy.lost == 0 or not is_retried
        with nullcontext() if is_retried else pytest.raises(HoldfastError):
            await message.extend(2000, deadline_ms=PATIENCE_MS if is_retried else 300)
        proxy.loses = lambda _: False
        await message.extend(10 * PATIENCE_MS)
        assert await message.lost.wait(wait_ms=PATIENCE_MS)


async def test_a_worker_retries_if_its_handler_returns_after_a_loss(
    db: AsyncClient, keys: Keys, proxy: Proxy
) -> None:
    await db.queue("jobs", keyspace=keys.name).enqueue(1, max_attempts=1)
    codes = []

    async def handle(message: AsyncMessage[int]) -> None:
        worker.stop()
        with fails("HF_BAD_REQUEST"):
            await message.extend(PATIENCE_MS)
        proxy.loses = lambda _: True
        await message.lost.wait()
        proxy.loses = lambda _: False

    async with connect(proxy.url) as far:
        queue = far.queue("jobs", keyspace=keys.name)
        worker = queue.work(
            handle, visibility_ms=600, on_error=lambda error, _: codes.append(getattr(error, "code", error))
        )
        await worker.wait()
    assert codes[0] == "HF_RECEIPT_STALE"
    stats = await db.queue("jobs", keyspace=keys.name).stats()
    assert stats.dead + stats.in_flight == 1


async def test_a_handler_that_returns_an_uncommitted_transaction_has_failed(
    db: AsyncClient, keys: Keys
) -> None:
    queue = db.queue("jobs", keyspace=keys.name)
    await queue.enqueue(1, max_attempts=1)

    async def handle(message: AsyncMessage[int]) -> object:
        worker.stop()
        return db.atomic().set(keys, "done", 1).acknowledge(message)

    worker = queue.work(handle, on_error=lambda *_: None)
    await worker.wait()
    [letter] = [letter async for letter in queue.messages("dead")]
    assert "without calling commit()" in str(letter.error)


async def test_rate_limits(db: AsyncClient, keys: Keys) -> None:
    take = partial(db.rate_limit, "login", limit=2, period_ms=86_400_000, keyspace=keys.name)
    assert [bool(await take()) for _ in range(3)] == [True, True, False]


async def test_asks_for_counts_and_range_deletions_in_batches(keys: Keys, proxy: Proxy) -> None:
    await keys.set("k", 1)
    sent: list[bytes] = []

    def note(request: bytes) -> bytes:
        sent.append(request)
        return request

    proxy.rewrites = note
    async with connect(proxy.url) as far:
        same = far.keyspace(keys.name)
        assert (await same.count(), await same.delete_range(prefix="")) == (1, 1)
    assert [b"limit=" in request for request in sent if b"/keys?" in request] == [True, True]


async def test_counts_exactly_once_however_many_responses_are_lost(keys: Keys, proxy: Proxy) -> None:
    responses = itertools.count()
    proxy.loses = lambda data: data.startswith(b"HTTP/") and next(responses) % 3 != 2
    async with connect(proxy.url) as far:
        same = far.keyspace(keys.name)
        assert [(await same.increment("n")).value for _ in range(3)] == [1, 2, 3]
        assert await same.compare_and_set("k", {"n": 0}, if_absent=True)
        assert await far.atomic().check(same, "t", exists=False).increment(same, "t").commit()
        assert (await far.execute(f"UPDATE {keys.name} SET n = n + 1 WHERE _key = 'k'")).changed == 1
        queue = far.queue("q", keyspace=keys.name)
        await queue.enqueue(1)
        assert (await queue.stats()).waiting == 1
        async with await far.lock("l", keyspace=keys.name, ttl_ms=PATIENCE_MS, wait_ms=0):
            assert [row.value async for row in same.scan()] == [{"n": 1}, 3, 1]
    assert proxy.lost >= 20


async def test_reports_what_it_knows_about_a_failed_write(db: AsyncClient, keys: Keys, proxy: Proxy) -> None:
    async with connect(UNREACHABLE, deadline_ms=100) as nowhere:
        with fails("HF_UNAVAILABLE"):
            await nowhere.keyspace(keys.name).set("k", 1)
    async with connect(GATEWAY, token="wrong") as stranger:
        with fails("HF_UNAUTHENTICATED"):
            await stranger.keyspace(keys.name).set("k", 1)

    async with connect(proxy.url) as far:
        same = far.keyspace(keys.name)
        for call, outcome in (
            (partial(same.set, "k", 1), "unknown"),
            (partial(same.get, "k"), "not_applied"),
        ):
            # This opens a connection, so that the short deadline cannot end before the request is sent.
            await same.get("k")
            proxy.is_silent = True
            with fails("HF_TIMEOUT", outcome):
                await call(deadline_ms=300)
            proxy.is_silent = False
        # A deletion has no idempotency key. Its repetition would deny the success, or delete a successor.
        await db.indexes.create(keys.name, "by_n", ["n"])
        proxy.loses = lambda _: proxy.lost == 0
        with fails("HF_CONNECTION_LOST", "unknown"):
            await far.execute(f"DROP INDEX by_n ON {keys.name}")
        proxy.loses = lambda _: proxy.lost == 1
        with fails("HF_CONNECTION_LOST", "unknown"):
            await far.keyspaces.delete(keys.name)
    with fails("HF_CANCELLED"):
        await same.get("k")


@pytest.mark.parametrize(
    ("status", "outcome"), [(403, "not_applied"), (413, "not_applied"), (408, "unknown"), (499, "unknown")]
)
async def test_only_a_refusal_of_a_proxy_shows_that_a_write_had_no_effect(status: int, outcome: str) -> None:
    async def write() -> None:
        with pytest.raises(HoldfastError) as caught:
            await far.keyspace("k").set("k", 1)
        assert caught.value.outcome == outcome

    with impostor("from a proxy", status, "text/html") as url:
        async with connect(url) as far:
            await AsyncTools.together(write, write)


async def test_a_response_that_ends_within_its_header_is_no_empty_value() -> None:
    head = b"HTTP/1.1 200 OK\r\nholdfast-revision: 1\r\n"
    packed = gzip.compress(b"value")
    whole = head + b"content-encoding: gzip\r\ncontent-length: %d\r\n\r\n%b" % (len(packed), packed)
    with raw_server(head, whole[:-1], whole) as url:
        async with connect(url) as db:
            assert await read(db.keyspace("k", TEXT), "k") == "value"


async def test_a_lock_names_its_holder(db: AsyncClient, keys: Keys, proxy: Proxy) -> None:
    async with (
        await db.lock("default", keyspace=keys.name),
        await db.lock("own", keyspace=keys.name, holder="cron"),
    ):
        assert lock_holder(keys.name, "default") == f"{socket.gethostname()}:{os.getpid()}"
        assert lock_holder(keys.name, "own") == "cron"
    # Like a gateway of 0.1.0, this one then refuses an unknown member.
    proxy.rewrites = lambda data: re.sub(rb'"holder":".', b'"holder_":"', data)
    async with connect(proxy.url, token=os.environ["TOKEN"]) as far:
        async with await far.lock("old", keyspace=keys.name):
            assert lock_holder(keys.name, "old") is None
        with fails("HF_BAD_REQUEST"):
            await far.lock("old", keyspace=keys.name, holder="cron")


async def test_a_lock_that_cannot_be_withdrawn_may_be_held(db: AsyncClient, keys: Keys, proxy: Proxy) -> None:
    tokens = iter([os.environ["TOKEN"]])
    async with await db.lock("l", keyspace=keys.name, ttl_ms=PATIENCE_MS):
        async with connect(proxy.url, token=lambda: next(tokens, "revoked")) as far:
            # The first poll ends at once, and keeps its place. The second and the withdrawal are refused.
            proxy.rewrites = lambda data: re.sub(
                rb'(?<="wait_ms":)\d+', lambda ms: b"1".ljust(len(ms[0])), data
            )
            with fails("HF_UNAUTHENTICATED", "unknown"):
                await far.lock("l", keyspace=keys.name, ttl_ms=PATIENCE_MS)
        assert await AsyncTools.lock_waiters(keys.name, "l") == 1


async def test_an_unreadable_result_of_a_commit_does_not_deny_the_commit(db: AsyncClient, keys: Keys) -> None:
    await keys.with_model(TEXT).set("text", "no JSON")
    done = await db.atomic().increment(keys, "n").get(keys, "text").commit()
    with fails("HF_BAD_REQUEST", "applied"):
        assert done.results[1].value


async def test_passes_on_the_current_trace(keys: Keys, proxy: Proxy) -> None:
    sent: list[bytes] = []
    proxy.drops = lambda data: bool(sent.append(data))  # type: ignore[func-returns-value]
    span = trace.NonRecordingSpan(trace.SpanContext(0xAB, 0xCD, False, trace.TraceFlags(1)))
    async with connect(proxy.url) as db:
        far = db.keyspace(keys.name)

        async def read_in_span() -> None:
            with trace.use_span(span):
                await far.get("k")

        written = await far.set("k", 1)
        await AsyncTools.together(read_in_span, read_in_span, partial(far.get, "k"))
        with trace.use_span(span):
            async with far.watch(from_revision=written.revision - 1) as watch:
                await anext(watch)
    parent = b"00-000000000000000000000000000000ab-00000000000000cd-01"
    assert re.findall(rb'traceparent"?: "?([\w-]+)', b"".join(sent)) == [parent] * 3


def replace_keyspace_and_lose_first_response(keys: Keys, proxy: Proxy) -> None:
    def replace(_: bytes) -> bool:
        if proxy.lost == 0:
            support.Tools.control(f"replace-keyspace?{keys.name}")
        return proxy.lost == 0

    proxy.loses = replace


async def test_does_not_repeat_an_enqueue_in_a_keyspace_that_was_replaced(keys: Keys, proxy: Proxy) -> None:
    replace_keyspace_and_lose_first_response(keys, proxy)
    async with connect(proxy.url) as far:
        queue = far.queue("jobs", keyspace=keys.name)
        with fails("HF_KEYSPACE_NOT_FOUND", "unknown"):
            await queue.enqueue(1)
        assert await queue.receive() == []


async def test_does_not_repeat_a_write_in_a_keyspace_that_was_replaced(keys: Keys, proxy: Proxy) -> None:
    replace_keyspace_and_lose_first_response(keys, proxy)
    async with connect(proxy.url) as far:
        with fails("HF_KEYSPACE_NOT_FOUND", "unknown"):
            await far.keyspace(keys.name).increment("n")
        assert await far.keyspace(keys.name).get("n") is None


async def test_leaves_a_gateway_that_is_unreachable_or_silent(keys: Keys, proxy: Proxy) -> None:
    async with connect(UNREACHABLE, proxy.url, GATEWAY) as db:
        same = db.keyspace(keys.name)
        assert (await same.increment("n")).value == 1
        proxy.is_silent = True
        with fails("HF_TIMEOUT"):
            await same.get("n", deadline_ms=300)
        assert (await same.increment("n")).value == 2


@pytest.mark.parametrize("body", ["{}", '{"revision": "1", "rows": {}, "messages": [{}], "ids": "a"}'])
async def test_rejects_a_success_that_is_not_from_a_gateway(body: str) -> None:
    with impostor(body) as url:
        async with connect(url) as db:
            keys, queue = db.keyspace("k"), db.queue("q")
            call: Any
            for call in (
                partial(keys.set, "k", 1),
                partial(keys.delete, "k"),
                partial(keys.increment, "k"),
                partial(keys.update, "k", {}),
                db.atomic().delete(keys, "k").commit,
                partial(db.execute, "DELETE FROM k WHERE TRUE"),
                partial(db.lock, "l"),
                partial(db.rate_limit, "r", limit=1, period_ms=1),
                partial(queue.enqueue, 1),
                queue.receive,
                queue.redrive,
                partial(db.keyspaces.create, "k"),
                partial(db.keyspaces.delete, "k"),
                partial(db.indexes.create, "k", "i", ["a"]),
            ):
                with fails("HF_PROTOCOL", "unknown"):
                    await call()
            for call in (
                partial(keys.get, "k"),
                keys.page,
                keys.count,
                partial(anext, keys.watch()),
                db.query("SELECT _key FROM k").all,
                queue.stats,
                partial(anext, queue.messages("dead")),
                db.keyspaces.list,
                partial(db.indexes.list, "k"),
            ):
                with fails("HF_PROTOCOL"):
                    await call()
    with impostor(f"event: put\ndata: {body}\n\n", content_type="text/event-stream") as url:
        async with connect(url) as db:
            with fails("HF_PROTOCOL"):
                await anext(db.keyspace("k").watch(from_revision=1))


async def test_a_wait_for_an_index_does_not_take_a_successor_for_it() -> None:
    index = (
        '{"name": "i", "fields": [{"path": "%s", "order": "asc"}], "unique": false, "state": "%s", '
        '"global": false, "rows": 0, "ranges": 1, "ranges_ready": 0}'
    )
    with impostor(index % ("a", "ready"), first=index % ("a", "building")) as url:
        async with connect(url) as db:
            assert (await db.indexes.wait_until_ready("k", "i")).state == "ready"
    with impostor(index % ("b", "ready"), first=index % ("a", "building")) as url:
        async with connect(url) as db:
            with fails("HF_INDEX_NOT_FOUND"):
                await db.indexes.wait_until_ready("k", "i")


async def test_a_large_change_says_how_far_it_has_come(db: AsyncClient, keys: Keys) -> None:
    await keys.set_many({f"{i:03}": {"n": "text" if i == 505 else 0} for i in range(510)})
    with pytest.raises(StatementError, match="500 rows changed up to the key '499'") as caught:
        await db.execute(f"UPDATE {keys.name} SET n = n + 1 WHERE TRUE", atomic=False)
    assert caught.value.cursor is not None
    changes = caught.value.changes
    assert (caught.value.outcome, changes.through, changes.failures[0].key) == ("unknown", "499", "505")
    assert await db.query(f"SELECT COUNT(*) AS n FROM {keys.name} WHERE n = 1").first() == {"n": 500}


async def test_a_large_change_continues_after_a_deadline_without_responses(keys: Keys) -> None:
    await keys.set_many({f"{i:04}": {"n": 0} for i in range(1010)})
    proxy = Proxy(GATEWAY)
    first_response = cache(time.monotonic)
    proxy.loses = lambda _: time.monotonic() - first_response() <= 3
    try:
        async with connect(proxy.url, deadline_ms=3000) as db:
            changes = await db.execute(f"UPDATE {keys.name} SET n = n + 1 WHERE TRUE", atomic=False)
    finally:
        proxy.close()
    assert (changes.changed, changes.atomic, proxy.lost > 0) == (1010, False, True)
    assert {item.value["n"] async for item in keys.scan()} == {1}


async def test_a_function_reserves_what_it_reads_from_its_third_attempt(keys: Keys) -> None:
    proxy, sent, attempts = Proxy(GATEWAY), bytearray(), itertools.count(1)

    def observe(request: bytes) -> bytes:
        sent.extend(request)
        return request

    proxy.rewrites = observe
    try:
        async with connect(proxy.url) as db:
            proxied = db.keyspace(keys.name)

            async def copy_row(tx: AsyncTransaction) -> int:
                await tx.get(proxied, "hot")
                if (attempt := next(attempts)) <= 3:
                    await keys.set("hot", attempt)
                tx.set(proxied, "copy", attempt)
                return attempt

            assert await db.transaction(copy_row) == 4
    finally:
        proxy.close()
    ages = re.findall(rb'"retry_of": ?(\d+)', sent)
    assert (len(ages), len(set(ages))) == (2, 1)


async def test_reports_concurrent_values() -> None:
    with impostor('{"values": [{"revision": 1, "value": 1}, {"revision": 2, "value": 2}]}', 300) as url:
        async with connect(url) as db:
            with fails("HF_CONCURRENT_VALUES"):
                await db.keyspace("k").get("k")


async def test_does_not_read_a_large_number_as_infinity(db: AsyncClient, keys: Keys) -> None:
    raw = db.keyspace(keys.name, Codec[str]("application/json", str.encode, bytes.decode))
    await raw.set("huge", '{"n": 1e400}')
    with fails("HF_BAD_REQUEST") as caught:
        await read(keys, "huge")
    assert "'huge'" in str(caught.value)
    message = (
        '{"id": "m", "body": [1e400], "attempts": 1, "max_attempts": 1, "receipt": "r", "valid_for_ms": 1, '
        '"priority": 0, "enqueued_at_ms": 1}'
    )
    with impostor(f'{{"revision": 1, "rows": [{{"n": 1e400}}], "messages": [{message}]}}') as url:
        async with connect(url) as far:
            with fails("HF_BAD_REQUEST"):
                await far.query("SELECT n FROM k").all()
            each: Any
            for each in (*await far.queue("q").receive(), await anext(far.queue("q").messages("dead"))):
                with fails("HF_BAD_REQUEST"):
                    assert each.body


async def test_an_integer_with_too_many_digits_fails_only_its_own_message(
    db: AsyncClient, keys: Keys
) -> None:
    body = '{"messages": [{"body": 1}, {"body": [' + "9" * 5000 + ']}, {"body": 2}]}'
    path = f"/v1/keyspaces/{keys.name}/queues/q:enqueue"
    support.post_json(path, body)
    first, huge, last = await db.queue("q", keyspace=keys.name).receive(max_messages=3)
    assert (first.body, last.body) == (1, 2)
    with fails("HF_BAD_REQUEST"):
        assert huge.body


async def test_an_empty_or_absent_bound_does_not_restrict_the_keys(keys: Keys) -> None:
    await keys.set("k", 1)
    assert (await keys.count(end=""), await keys.count(prefix=None), await keys.count(end="k")) == (1, 1, 0)


async def test_an_iterator_continues_after_an_error(
    db: AsyncClient, keys: Keys, monkeypatch: pytest.MonkeyPatch
) -> None:
    def refuse(*_: object, **__: object) -> None:
        raise RuntimeError("refused by the test")

    before = await keys.delete("a")
    await db.atomic().set(keys, "a", 1).set(keys, "b", 2).commit()
    queue = db.queue("q", keyspace=keys.name)
    await queue.enqueue(1)
    await (await queue.receive(wait_ms=PATIENCE_MS))[0].retry(dead=True)
    scan = aiter(keys.scan(page_size=1))
    assert (await anext(scan)).key == "a"
    query, letters = aiter(db.query(f"SELECT _key FROM {keys.name}")), queue.messages("dead")
    async with keys.watch(from_revision=before.revision) as watch:
        with monkeypatch.context() as patch:
            for method in ("send", "stream"):
                patch.setattr(AsyncConnection, method, refuse)
            for rows in (scan, query, letters, watch):
                with pytest.raises(Exception, match="refused by the test"):
                    await anext(rows)
        assert [(await anext(watch)).key for _ in range(2)] == ["a", "b"]
    assert [row.key async for row in scan] == ["b"]
    assert [row["_key"] async for row in query] == ["a", "b"]
    assert [letter.body async for letter in letters] == [1]


@pytest.mark.parametrize("kind", [SystemExit, asyncio.CancelledError])
async def test_a_worker_reports_every_exception(
    db: AsyncClient, keys: Keys, kind: type[BaseException]
) -> None:
    queue = db.queue("jobs", keyspace=keys.name)
    await queue.enqueue(1, max_attempts=1)
    causes = []

    async def handle(_: AsyncMessage[int]) -> None:
        worker.stop()
        raise kind()

    worker = queue.work(handle, on_error=lambda error, _: causes.append(type(error.__cause__)))
    with pytest.raises(SystemExit) if kind is SystemExit else nullcontext():
        await worker.wait()
    assert causes == [kind]
    assert [letter.error async for letter in queue.messages("dead")] == [f"{kind.__name__}: "]


async def test_a_worker_retries_after_an_exception_without_a_text(db: AsyncClient, keys: Keys) -> None:
    class UnprintableError(Exception):
        def __str__(self) -> str:
            raise ValueError

    queue = db.queue("jobs", keyspace=keys.name)
    await queue.enqueue(1, max_attempts=1)

    async def handle(_: AsyncMessage[int]) -> None:
        worker.stop()
        raise UnprintableError

    worker = queue.work(handle, on_error=lambda *_: None)
    await worker.wait()
    assert [letter.error async for letter in queue.messages("dead")] == ["UnprintableError"]


async def test_a_lock_and_a_watch_cannot_be_entered_again(db: AsyncClient, keys: Keys) -> None:
    lock, watch = await db.lock("once", keyspace=keys.name), keys.watch()
    async with lock, watch:
        for entered in (lock, watch):
            with fails("HF_BAD_REQUEST"):
                await entered.__aenter__()
    with fails("HF_LOCK_NOT_HELD"):
        await lock.__aenter__()
    with fails("HF_BAD_REQUEST"):
        await watch.__aenter__()


async def test_trusts_only_the_given_authority(monkeypatch: pytest.MonkeyPatch) -> None:
    url, ca = os.environ["HTTPS_URL"], os.environ["CA_FILE"]
    for options in ({"ca": ca}, {"tls": ssl.create_default_context(cafile=ca)}):
        async with connect(url, **options) as db:
            assert await db.keyspaces.describe("default") is not None
    async with connect(url) as db:
        with fails("HF_UNAVAILABLE") as caught:
            await db.keyspaces.describe("default")
    assert "CERTIFICATE_VERIFY_FAILED" in str(caught.value)
    with fails("HF_BAD_REQUEST"):
        connect(GATEWAY, ca=ca)
    monkeypatch.setenv("HOLDFAST_CA_FILE", ca)
    for address in (url, GATEWAY):
        async with connect(address) as db:
            assert await db.keyspaces.describe("default") is not None


@pytest.mark.parametrize("fault", ["kill-leader", "kill-gateway"])
async def test_loses_and_repeats_nothing_under_a_fault(keys: Keys, fault: str) -> None:
    gateways = [await AsyncTools.control("start-gateway")] if fault == "kill-gateway" else []
    await keys.set("ada", 100)
    await keys.set("bob", 0)
    async with connect(*gateways, GATEWAY) as db:
        same = db.keyspace(keys.name)
        queue = db.queue("transfers", keyspace=keys.name)
        counts: list[int] = []
        transfers: list[None] = []
        count_after_fault = [math.inf]

        def is_running() -> bool:
            return len(counts) < count_after_fault[0] + 10

        async def count() -> None:
            while is_running():
                counts.append((await same.increment("count")).value)

        async def transfer(tx: AsyncTransaction) -> None:
            tx.fence(lock)
            for name, delta in (("ada", -1), ("bob", 1)):
                item = await tx.get(same, name)
                assert item is not None
                tx.set(same, name, item.value + delta)
            tx.enqueue(queue, "transfer")

        async def keep_transferring() -> None:
            while is_running():
                await db.transaction(transfer)
                transfers.append(None)

        async def book(message: AsyncMessage[str]) -> None:
            await db.atomic().increment(same, "booked").acknowledge(message).commit()

        async def watch_counts() -> list[Any]:
            seen = []
            async for event in watch:
                if event.type == "delete":
                    break
                seen.append(event.value)
            return seen

        async def disturb() -> None:
            while len(counts) < 10 or not transfers:
                await AsyncTools.sleep(5)
            await AsyncTools.control(f"{fault}?{keys.name}")
            count_after_fault[0] = len(counts)

        async def write() -> None:
            try:
                await AsyncTools.together(count, count, keep_transferring, disturb)
            finally:
                await same.delete("count")

        async with (
            await db.lock("bank", keyspace=keys.name, ttl_ms=2 * PATIENCE_MS) as lock,
            same.watch(prefix="count") as watch,
            queue.work(book, concurrency=4, visibility_ms=2000, on_error=lambda *_: None),
        ):
            _, seen = await AsyncTools.together(write, watch_counts)
            while (stats := await queue.stats()).waiting + stats.in_flight > 0:
                await AsyncTools.sleep(20)
        assert seen == sorted(counts) == list(range(1, len(counts) + 1))
        moved = len(transfers)
        assert [await read(same, key) for key in ("ada", "bob", "booked")] == [100 - moved, moved, moved]
    await AsyncTools.control("restart-nodes")


async def test_a_schedule_enqueues_messages(db: AsyncClient) -> None:
    schedules, name = db.keyspace("default").schedules, secrets.token_hex(4)
    created = await schedules.put(name, cron="* * * * * *", queue=name, body={"n": 1}, time_zone="Asia/Tokyo")
    [message] = await db.queue(name).receive(wait_ms=PATIENCE_MS)
    assert (message.body, message.schedule, message.scheduled_at_ms) == ({"n": 1}, name, created.next_at_ms)
    assert [(each.time_zone, each.skipped) async for each in schedules.list(prefix=name)] == [
        ("Asia/Tokyo", None)
    ]
    assert [await schedules.delete(name), await schedules.get(name)] == [True, None]


async def test_pauses_and_runs_a_schedule(db: AsyncClient) -> None:
    schedules, name = db.keyspace("default").schedules, secrets.token_hex(4)
    assert (await schedules.put(name, cron="@yearly", queue=name, overlap="skip")).overlap == "skip"
    assert (await schedules.pause(name)).paused
    assert await schedules.run(name)
    with pytest.raises(HoldfastError, match="unfinished"):
        await schedules.run(name)
    assert not (await schedules.resume(name)).paused
    await schedules.delete(name)


async def test_cancels_and_reschedules_in_transactions(db: AsyncClient) -> None:
    queue = db.queue(secrets.token_hex(4))
    first, second, third = [(await queue.enqueue(body)).id for body in range(3)]
    assert await db.atomic().cancel(queue, first).reschedule(queue, second, 600_000).commit()
    with fails("HF_MESSAGE_NOT_WAITING"):
        await db.atomic().cancel(queue, first).commit()

    async def postpone(tx: AsyncTransaction) -> None:
        tx.cancel(queue, first, if_waiting=True)
        tx.reschedule(queue, third, 600_000)

    await db.transaction(postpone)
    stats = await queue.stats()
    assert (stats.ready, stats.delayed) == (0, 2)


async def test_a_feed_enqueues_changes(db: AsyncClient) -> None:
    keys = db.keyspace("default")
    feed = await keys.feeds.put("fed", queue="fed", prefix="fed/", max_attempts=3, omit_unchanged=True)
    assert feed.omit_unchanged
    with pytest.raises(HoldfastError, match="has not failed"):
        await keys.feeds.restart("fed", include_existing=True)
    assert (feed.state, feed.max_attempts, feed.where) == ("running", 3, None)
    await keys.set("fed/a", {"n": 1})
    [message] = await db.queue("fed").receive(wait_ms=5000)
    assert (message.body["key"], message.body["new"]["value"]) == ("fed/a", {"n": 1})
    await message.acknowledge()
    assert [each.events async for each in keys.feeds.list()] == [1]
    assert [await keys.feeds.delete("fed"), await keys.feeds.get("fed")] == [True, None]
    await keys.delete("fed/a")


async def test_cancels_defers_and_purges_messages(db: AsyncClient) -> None:
    queue = db.queue("operated")
    first = await queue.enqueue(1, delay_ms=60_000)
    second = await queue.enqueue(2, delay_ms=60_000, max_attempts=1)
    assert [await queue.cancel(first.id), await queue.cancel(first.id)] == [True, False]
    assert await queue.reschedule(second.id, 0)
    [message] = await queue.receive(wait_ms=5000)
    await message.defer(60_000)
    assert (await queue.stats()).delayed == 1
    assert await queue.purge() == 1


async def test_the_error_of_a_commit_names_its_statement_and_row(db: AsyncClient, keys: Keys) -> None:
    await db.execute(f"CREATE UNIQUE INDEX by_n ON {keys.name} (n)")
    await keys.set("taken", {"n": 1})
    insert = f"INSERT INTO {keys.name} (_key, n) VALUES ('z', 2), ('é', 1)"
    reason = f"the row 'é' of {keys.name!r}: index by_n"

    async def run_statement(tx: AsyncTransaction) -> None:
        tx.set(keys, "a", {"n": 0})
        await tx.execute(insert)

    async def run_write(tx: AsyncTransaction) -> None:
        tx.set(keys, "é", {"n": 1})

    for run, detail in (run_statement, f"the statement {insert[:30]}"), (run_write, "the row"):
        with fails("HF_NOT_UNIQUE") as caught:
            await db.transaction(run)
        assert caught.value.detail.replace('"', "").startswith(detail)
        assert str(caught.value).count(reason) == 1
    with pytest.raises(StatementError, match=reason) as failed:
        await db.execute(insert)
    assert [(row.keyspace, row.key) for row in failed.value.changes.failures] == [(keys.name, "é")]


async def test_runs_statements_inside_a_transaction(db: AsyncClient, keys: Keys) -> None:
    await db.execute(f"INSERT INTO {keys.name} (_key, n) VALUES ('a', 1), ('b', 2), ('c', 3)")
    await db.execute(f"CREATE INDEX by_n ON {keys.name} (n)")
    results: list[list[str]] = []

    async def run(tx: AsyncTransaction) -> Any:
        assert await tx.query("SELECT 1 AS one").first() == {"one": 1}
        tx.set(keys, "d", {"n": 0})
        tx.delete(keys, "b")
        changes = await tx.execute(f"UPDATE {keys.name} SET n = n + 10 WHERE n < 2 RETURNING _key")
        assert (changes.changed, changes.rows) == (2, [{"_key": "a"}, {"_key": "d"}])
        with pytest.raises(StatementError):
            await tx.execute(f"INSERT INTO {keys.name} (_key, n) VALUES ('z', 0), ('d', 0)")
        results.append([row["_key"] async for row in tx.query(f"SELECT _key FROM {keys.name} ORDER BY n")])
        if len(results) == 1:
            await keys.set("phantom", {"n": 5})
        item = await tx.get(keys, "a")
        return item and item.value

    assert await db.transaction(run) == {"n": 11}
    assert results == [["c", "d", "a"], ["c", "phantom", "d", "a"]]
    assert [await read(keys, key) for key in "bdz"] == ["absent", {"n": 10}, "absent"]


async def write_lost_and_kept(keys: Keys, lost: Any, kept: Any) -> int:
    """Gives `k/1` both values in turn, and returns a revision at which it has the lost one."""
    await (keys.delete("k/1") if lost == "absent" else keys.set("k/1", lost))
    # As the newest row, it leaves only the number of rows to show an insertion that was lost.
    revision = (await keys.set("k/2", 0)).revision
    await (keys.delete("k/1") if kept == "absent" else keys.set("k/1", kept))
    return revision


LOST_WRITES = pytest.mark.parametrize(("lost", "kept"), [(2, 1), (2, "absent"), ("absent", 1)])


@LOST_WRITES
async def test_a_second_read_does_not_hide_a_lost_write_from_the_commit(
    keys: Keys, proxy: Proxy, lost: Any, kept: Any
) -> None:
    proxy.show_lost_state(await write_lost_and_kept(keys, lost, kept))
    seen: list[list[Any]] = []

    async def copy_value(tx: AsyncTransaction) -> None:
        items = [await tx.get(proxied, "k/1"), await tx.get(proxied, "k/1")]
        seen.append(["absent" if item is None else item.value for item in items])
        tx.set(proxied, "copy", seen[-1][0])

    async with connect(proxy.url) as db:
        proxied = db.keyspace(keys.name)
        await db.transaction(copy_value)
    assert seen == [[lost, kept], [kept, kept]]
    assert await read(keys, "copy") == kept


@LOST_WRITES
@pytest.mark.parametrize("is_caught", [False, True])
async def test_a_transaction_does_not_commit_a_scan_of_a_lost_write(
    keys: Keys, proxy: Proxy, lost: Any, kept: Any, is_caught: bool
) -> None:
    proxy.show_lost_state(await write_lost_and_kept(keys, lost, kept))
    runs = []

    async def copy_value(tx: AsyncTransaction) -> None:
        runs.append(tx)
        rows = {}
        with suppress(HoldfastError) if is_caught else nullcontext():
            rows = {row.key: row.value async for row in tx.scan(proxied, prefix="k/")}
        tx.set(proxied, "copy", rows.get("k/1", "absent"))

    async with connect(proxy.url) as db:
        proxied = db.keyspace(keys.name)
        await db.transaction(copy_value)
    assert (len(runs), await read(keys, "copy")) == (2, kept)


async def test_fails_a_transaction_whose_query_has_failed(db: AsyncClient, keys: Keys) -> None:
    async def run(tx: AsyncTransaction) -> None:
        tx.set(keys, "a", 1)
        with pytest.raises(HoldfastError):
            await tx.query("SELECT FROM").all()

    with pytest.raises(HoldfastError, match="HF_QUERY_INVALID"):
        await db.transaction(run)
    assert await read(keys, "a") == "absent"
