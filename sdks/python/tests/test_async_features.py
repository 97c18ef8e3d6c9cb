"""Batches, leases, elections, models and administration. test_sync.py derives their synchronous form."""

import logging
import math
import os
import pickle
import secrets
from collections.abc import AsyncIterator, Iterator
from dataclasses import dataclass, field, replace
from datetime import UTC, date, datetime, timedelta, timezone
from decimal import Decimal
from enum import Enum
from functools import partial
from ipaddress import ip_address, ip_network
from typing import Any, assert_type
from uuid import UUID, uuid4

import pydantic
import pytest
from support import PATIENCE_MS, AsyncTools, Proxy, fails

from holdfast_kv import (
    BYTES,
    AsyncClient,
    AsyncKeyspace,
    AsyncTransaction,
    BatchError,
    ExpectationError,
    FeedEvent,
    HoldfastError,
    InvalidCursorError,
    Item,
    MigrationEvent,
    NewMessage,
    RangeDeletionError,
    SchemaViolationError,
    Statement,
    StatementError,
    StoredValueError,
    UniqueViolationError,
)

pytestmark = pytest.mark.anyio

Keys = AsyncKeyspace[Any]
NOON = datetime(2026, 1, 2, 12, tzinfo=UTC)


def client_of(url: str, **options: Any) -> AsyncClient:
    return AsyncClient(url, **{"token": os.environ["TOKEN"], "deadline_ms": PATIENCE_MS, **options})


@pytest.fixture
async def db() -> AsyncIterator[AsyncClient]:
    async with client_of(os.environ["GATEWAY_URL"]) as client:
        yield client


@pytest.fixture
async def keys(db: AsyncClient) -> Keys:
    return db.keyspace((await db.keyspaces.create(f"test_{secrets.token_hex(6)}")).name)


async def leaderless(db: AsyncClient, values: Any) -> Keys:
    name = f"test_{secrets.token_hex(6)}"
    await db.keyspaces.create(name, replication={"mode": "leaderless", "values": values})
    return db.keyspace(name)


async def contents(keys: Keys) -> dict[str, Any]:
    return {row.key: row.value async for row in keys.scan()}


class Plan(Enum):
    FREE = "free"
    PRO = "pro"


@dataclass
class Line:
    price: Decimal
    weight: float = 1.5


@dataclass
class Order:
    id: UUID
    placed: datetime
    plan: Plan
    due: date | None
    lines: list[Line] = field(default_factory=list)


class Invoice(pydantic.BaseModel, strict=True, extra="forbid"):
    id: UUID
    placed: datetime
    total: Decimal = pydantic.Field(alias="totalAmount")
    tags: set[str] = set()


async def test_reads_and_writes_more_keys_than_a_request_takes(keys: Keys) -> None:
    entries = {f"k{n:04}": n for n in range(2500)}
    assert len(await keys.set_many(entries)) == 2500
    items = await keys.get_many(["absent", *entries])
    assert [item and item.value for item in items] == [None, *entries.values()]
    assert await keys.get_many([]) == []
    assert (await keys.count(limit=1500), await keys.count(limit=9999)) == (1500, 2500)
    with fails("HF_BAD_REQUEST"):
        await keys.get_many("k0001")

    assert await keys.delete_range(prefix="k", limit=1200) == 1200
    assert await keys.delete_range(start="k2400") == 100
    unbounded: list[Any] = [{}, {"prefix": None}, {"start": ""}, {"start": "a", "end": ""}]
    for bounds in unbounded:
        with fails("HF_BAD_REQUEST"):
            await keys.delete_range(**bounds)
    assert await keys.delete_range(prefix="") == 1200


async def test_set_many_shares_transactions_unless_a_row_is_refused(db: AsyncClient, keys: Keys) -> None:
    written = await keys.set_many({f"k{n}": {"n": n} for n in range(300)})
    assert len({each.revision for each in written}) < 100
    await db.schemas.set(keys.name, {"properties": {"n": {"type": "number"}}})
    with pytest.raises(BatchError) as caught:
        await keys.set_many({f"l{n}": {"n": "text" if n == 50 else n} for n in range(300)})
    assert [i for i, each in enumerate(caught.value.results) if isinstance(each, HoldfastError)] == [50]
    assert await keys.count() == 599


async def test_bulk_calls_take_their_input_from_calls_of_the_same_client(keys: Keys) -> None:
    await keys.set_many((f"a{n}", n) for n in range(300))
    async with client_of(os.environ["GATEWAY_URL"], max_connections=1) as db:
        own = db.keyspace(keys.name)
        deleted = await own.delete_many(row.key async for row in own.scan(page_size=100))
    assert ([each.existed for each in deleted], await keys.count()) == ([True] * 300, 0)


async def test_a_bulk_call_stops_reading_when_it_fails_and_reports_each_entry(keys: Keys) -> None:
    tokens, numbers = iter([os.environ["TOKEN"]]), iter(range(5000))
    async with client_of(os.environ["GATEWAY_URL"], token=lambda: next(tokens, "revoked")) as db:
        with pytest.raises(BatchError, match="HF_UNAUTHENTICATED") as caught:
            await db.keyspace(keys.name).set_many((f"k{n}", n) for n in numbers)
    results = caught.value.results
    assert next(numbers) == len(results) < 1000
    written = {f"k{n}": n for n, result in enumerate(results) if not isinstance(result, HoldfastError)}
    assert written and await contents(keys) == written
    assert {result.outcome for result in results[len(written) :]} == {"not_applied"}


async def test_an_error_of_the_input_hides_nothing_that_was_written(keys: Keys) -> None:
    def entries(count: int) -> Iterator[tuple[str, int]]:
        yield from ((f"k{n}", n) for n in range(count))
        raise OSError

    with pytest.raises(OSError):
        await keys.set_many(entries(2))
    assert await keys.count() == 0
    with pytest.raises(BatchError, match="OSError") as caught:
        await keys.set_many(entries(1001))
    failures = [result for result in caught.value.results if isinstance(result, HoldfastError)]
    assert len(caught.value.results) == 1001 == len(failures) + await keys.count()


async def test_a_repeated_bulk_enqueue_adds_only_the_missing_batches(keys: Keys) -> None:
    tokens = iter([os.environ["TOKEN"]])
    async with client_of(os.environ["GATEWAY_URL"], token=lambda: next(tokens, "revoked")) as db:
        with pytest.raises(BatchError) as caught:
            await db.keyspace(keys.name).queue("q").enqueue_many(range(210), idempotency_key=keys.name)
        with fails("HF_UNAUTHENTICATED") as undivided:
            await db.keyspace(keys.name).queue("q").enqueue_many([1, 2])
    results = caught.value.results
    assert [getattr(each, "outcome", None) for each in results] == [None] * 100 + ["not_applied"] * 110
    assert not isinstance(undivided.value, BatchError)
    enqueued = await keys.queue("q").enqueue_many(range(210), idempotency_key=keys.name)
    assert (enqueued[:100], (await keys.queue("q").stats()).waiting) == (results[:100], 210)
    assert len(await keys.queue("large").enqueue_many(["x" * 200_000] * 6)) == 6


async def test_reads_more_bytes_than_a_response_takes(keys: Keys) -> None:
    blobs, value = keys.with_model(BYTES), bytes(1_000_000)
    await blobs.set_many([("a", value), ("b", value)])
    assert all(item and item.value == value for item in await blobs.get_many(["a", "b"] * 10))


async def test_a_batch_has_a_result_for_each_operation(db: AsyncClient, keys: Keys) -> None:
    batch = db.batch().set(keys, "a", {"n": 1}).update(keys, "a", {"m": 2}, returning="new")
    batch.patch(keys, "a", [{"op": "remove", "path": "/n"}]).get(keys, "a").increment(keys, "n", 5)
    batch.compare_and_set(keys, "a", 0, if_absent=True).delete(keys, "a").get(keys, "a")
    _, updated, _, item, counted, swap, deleted, gone = await batch.send()
    assert (updated.value, item.value, counted.value) == ({"n": 1, "m": 2}, {"m": 2}, 5)
    assert (swap.swapped, swap.revision, deleted.existed, gone) == (False, item.revision, True, None)
    with fails("HF_BAD_REQUEST"):
        await batch.send()


async def test_an_invalid_operation_fails_only_itself(db: AsyncClient, keys: Keys) -> None:
    batch = db.batch().set(keys, "a", 1).set(keys, "b", 1, ttl_ms=2**70).set(keys, "c", 1, where="x = 1")
    with pytest.raises(BatchError) as caught:
        await batch.set(keys, "d", 1).send()
    codes = [getattr(result, "code", None) for result in caught.value.results]
    assert codes == [None, "HF_BAD_REQUEST", "HF_PRECONDITION_FAILED", None]
    assert (caught.value.outcome, await contents(keys)) == ("unknown", {"a": 1, "d": 1})


async def test_a_batch_is_applied_once_although_responses_are_lost(keys: Keys, proxy: Proxy) -> None:
    proxy.loses = lambda _: proxy.lost < 2
    async with client_of(proxy.url) as db:
        far = db.keyspace(keys.name)
        await db.batch().increment(far, "a").increment(far, "b").increment(far, "a").send()
    assert (proxy.lost, await contents(keys)) == (2, {"a": 2, "b": 1})


async def test_a_range_deletion_reports_how_far_it_has_come(keys: Keys) -> None:
    await keys.set_many((f"k{n}", n) for n in range(1100))
    tokens = iter([os.environ["TOKEN"]])
    async with client_of(os.environ["GATEWAY_URL"], token=lambda: next(tokens, "revoked")) as db:
        with pytest.raises(RangeDeletionError) as caught:
            await db.keyspace(keys.name).delete_range(prefix="k")
    assert (caught.value.deleted, await keys.count()) == (1000, 100)


async def test_pages_through_a_query(db: AsyncClient, keys: Keys) -> None:
    await keys.set_many({f"k{n}": {"n": n} for n in range(5)})
    text, pages, cursor = f"SELECT n FROM {keys.name} WHERE n >= $1", [], None
    while True:
        page = await db.query(text, [0], page_size=2, cursor=cursor).page()
        pages.append([row["n"] for row in page.rows])
        await keys.delete("k4")
        if (cursor := page.cursor) is None:
            break
    assert pages == [[0, 1], [2, 3], [4]]


async def test_keys_and_locks_end_with_their_lease(db: AsyncClient, keys: Keys) -> None:
    async with await db.lease(ttl_ms=PATIENCE_MS) as lease:
        await keys.set("a", 1, lease=lease)
        await db.atomic().set(keys, "b", 1, lease=lease).commit()
        await keys.set_many({"c": 1}, lease=lease.id)
        lock = await db.lock("l", keyspace=keys.name, lease=lease)
        info, item = await lease.inspect(), await keys.get("a")
        assert sorted(key.key for key in info.keys) == ["a", "b", "c"] and item and item.lease == lease.id
        assert [(each.name, each.is_election) for each in info.locks] == [("l", False)]
        assert not lock.lost
    assert lease.lost and await lock.lost.wait() and await contents(keys) == {}
    assert await db.try_lock("l", keyspace=keys.name)
    with fails("HF_LEASE_NOT_FOUND"):
        await keys.set("a", 1, lease=lease)
    await lease.revoke()


async def test_a_lease_is_renewed_until_it_is_cut_off(keys: Keys, proxy: Proxy) -> None:
    async with client_of(proxy.url) as db:
        lease = await db.lease(ttl_ms=3000)
        lock = await db.lock("l", keyspace=keys.name, lease=lease)
        await keys.set("a", 1, lease=lease)
        assert not await lock.lost.wait(wait_ms=4000)
        async with keys.watch(key="a") as watch:
            proxy.drops = lambda _: True
            assert (await anext(watch)).type != "put"
        assert lock.lost and lease.lost


async def test_elects_candidates_in_turn(db: AsyncClient, keys: Keys) -> None:
    election = db.election("e", Line, keyspace=keys.name)
    leaders = election.observe()
    assert await anext(leaders) is None
    first = await election.campaign(Line(Decimal("1.10")))
    seen = await anext(leaders)
    assert seen and (seen.token, str(seen.value.price)) == (first.token, "1.10")
    await keys.set("a", 1, fence=first)
    await db.atomic().fence(first).set(keys, "a", 2).commit()
    with fails("HF_LOCK_BUSY"):
        await election.campaign(Line(Decimal(2)), wait_ms=50)
    campaign = partial(election.campaign, Line(Decimal(3)))
    second, _, changed = await AsyncTools.together(campaign, first.release, partial(anext, leaders))
    assert changed != seen and (leader := await election.leader()) and leader.token == second.token
    with fails("HF_LOCK_NOT_HELD"):
        await keys.set("a", 3, fence=first)


async def test_parameters_and_columns_have_types(db: AsyncClient, keys: Keys) -> None:
    class Ticket(pydantic.BaseModel):
        took: timedelta
        waited: timedelta | None = None

    closed = (NOON + timedelta(minutes=90)).isoformat()
    await keys.set("short", {"took": timedelta(minutes=9), "opened": "2026-01-02T10:00:00-05:00"})
    await keys.set("long", {"took": timedelta(hours=10), "opened": NOON, "closed": closed})
    hour = timedelta(hours=1)
    text = f"SELECT took, closed::timestamptz - opened AS waited FROM {keys.name} WHERE "
    for condition, parameter in (("took > $1", hour), ("opened < $1", NOON + hour)):
        query = db.query(text + condition, [parameter], model=Ticket)
        assert await query.all() == [Ticket(took=10 * hour, waited=1.5 * hour)]
        assert [(one.name, one.type) for one in query.columns] == [
            ("took", "unknown"),
            ("waited", "duration"),
        ]
        with fails("HF_PRECONDITION_FAILED"):
            await keys.set("short", {}, where=condition, parameters=[parameter])
    for name, mixed, key in (
        ("took", [hour, "PT540S"], "long"),
        ("opened", ["2026-04-01T00:00:00Z", NOON.astimezone(timezone(hour))], "short"),
    ):
        others = db.query(f"SELECT _key FROM {keys.name} WHERE {name} NOT IN $1", [mixed])
        assert await others.all() == [{"_key": key}]
    numbers = [Decimal("1234567890123.45"), Decimal("0.000001")]
    assert await db.query("SELECT ($1 + $2)::text AS n", numbers).all() == [{"n": "1234567890123.450001"}]
    total = "$1 + $2 AS n, [$1 - $1] AS zeros, 0.5 AS half"
    update = f"UPDATE {keys.name} SET n = 1 WHERE _key = 'long' RETURNING {total}"
    for rows in (
        await db.query(f"SELECT {total}", numbers).all(),
        (await db.execute(update, numbers)).rows,
        (await db.transact([Statement(update, numbers)])).results[0].rows,
    ):
        assert repr(rows) == repr([{"n": sum(numbers), "zeros": [Decimal(0)], "half": 0.5}])


async def test_sql_compares_times_and_decimals_by_their_values(db: AsyncClient, keys: Keys) -> None:
    zone = timezone(timedelta(hours=-11))
    times = [NOON + timedelta(microseconds=step) for step in (0, 1, 1000, 1_000_000)]
    times[1] = times[1].astimezone(zone)
    ids = [uuid4() for _ in times]
    for id, time, price in zip(ids, times, ["9.90", "10.05", "100", "0.1"], strict=True):
        await keys.set(id, {"id": id, "at": time, "price": Decimal(price)})

    async def select(rest: str, *parameters: Any) -> list[UUID]:
        return [UUID(row["id"]) async for row in db.query(f"SELECT id FROM {keys.name} {rest}", parameters)]

    assert await select("ORDER BY at") == ids
    assert await select("WHERE at = $1", NOON.astimezone(zone)) == ids[:1]
    assert await select("WHERE at > $1 ORDER BY at", NOON) == ids[1:]
    assert await select("WHERE price > $1 ORDER BY price", Decimal("9.90")) == ids[1:3]
    assert await select("WHERE _key = $1 AND id = $1", ids[2]) == ids[2:3]
    await keys.update(ids[0], {"at": times[3]}, where="at = $1", parameters=[NOON])
    for invalid in (datetime(2026, 1, 1), Decimal("NaN"), Decimal("sNaN"), Decimal("1e400")):
        with fails("HF_BAD_REQUEST"):
            await keys.set("a", invalid)
        with fails("HF_BAD_REQUEST"):
            await select("WHERE at = $1", invalid)


async def test_a_dataclass_is_the_type_of_values_rows_and_messages(db: AsyncClient, keys: Keys) -> None:
    orders = db.keyspace(keys.name, Order)
    order = Order(uuid4(), NOON, Plan.PRO, None, [Line(Decimal("12345678901234567.890"))])
    await orders.feeds.put("f", queue="changes")
    await orders.set("a", order)
    item = assert_type(await orders.get("a"), Item[Order] | None)
    assert item and repr(item.value) == repr(order)
    for columns in ("*", "id, placed, plan, due, lines"):
        rows = await db.query(f"SELECT {columns} FROM {keys.name}", model=Order).all()
        assert assert_type(rows, list[Order]) == [order]

    queue = orders.queue("q", Order)
    await queue.enqueue_many([NewMessage(order, delay_ms=PATIENCE_MS), order], priority=3)
    (message,) = await queue.receive(max_messages=2)
    assert (repr(assert_type(message.body, Order)), message.priority) == (repr(order), 3)
    assert [each.body async for each in queue.messages("delayed")] == [order]
    (change,) = await orders.queue("changes", FeedEvent[Order]).receive(wait_ms=PATIENCE_MS)
    assert change.body.old is None and change.body.new and change.body.new.value == order

    with fails("HF_BAD_REQUEST"):
        await orders.set("b", {"id": 1})  # type: ignore[arg-type]
    await keys.update("a", {"lines": [{"price": True}]})
    with pytest.raises(HoldfastError, match=r"lines\[0\]\.price is not Decimal"):
        _ = (await orders.scan().all())[0].value


async def test_a_large_feed_event_is_listed_without_its_values(keys: Keys) -> None:
    await keys.feeds.put("f", queue="changes")
    await keys.set("a", ["x" * 70_000])
    changes = keys.queue("changes", FeedEvent[list[str]])
    (received,) = await changes.receive(wait_ms=PATIENCE_MS)
    assert received.body.new and not received.body.values_omitted
    await received.retry(delay_ms=PATIENCE_MS)
    (listed,) = [each.body async for each in changes.messages("delayed")]
    assert (listed.key, listed.new, listed.values_omitted) == ("a", None, True)


async def test_a_pydantic_model_is_the_type_of_values_and_rows(db: AsyncClient, keys: Keys) -> None:
    invoices = db.keyspace(keys.name, Invoice)
    await db.schemas.set(keys.name, Invoice)
    invoice = Invoice(id=uuid4(), placed=NOON, totalAmount=Decimal("12345678901234567.80"), tags={"x"})
    await invoices.set("a", invoice)
    item = await invoices.get("a")
    assert item and item.value == invoice and str(item.value.total) == "12345678901234567.80"
    assert b'"2026-01-02T12:00:00.000000Z","totalAmount":12345678901234567.80,' in item.data

    async def find(tx: AsyncTransaction) -> Invoice | None:
        return await tx.query(f"SELECT * FROM {keys.name} WHERE placed = $1", [NOON], model=Invoice).first()

    assert await db.transaction(find) == invoice
    with fails("HF_BAD_REQUEST"):
        await db.query(f"SELECT id FROM {keys.name}", model=Invoice).all()


async def test_a_transaction_has_results_and_an_otherwise(db: AsyncClient, keys: Keys) -> None:
    await keys.set("a", {"n": 1})
    results = []
    for _ in range(2):
        atomic = db.atomic().check(keys, "a", value={"n": 1}).update(keys, "a", {"n": 2}, returning="old")
        atomic.increment(keys, "c", 7).get(keys, "absent").otherwise(lambda steps: steps.get(keys, "a"))
        results.append((await atomic.commit()).results)
    (patched, count, absent), (item,) = results
    assert (patched.value, count, absent, item.value) == ({"n": 1}, 7, None, {"n": 2})


async def test_both_forms_of_a_transaction_patch_and_increment(db: AsyncClient, keys: Keys) -> None:
    async def change(tx: AsyncTransaction) -> None:
        await tx.increment(keys, "n", 2)
        tx.set(keys, "a", {"x": 1, "y": 1})
        await tx.update(keys, "a", {"y": 2})
        await tx.patch(keys, "a", [{"op": "move", "from": "/y", "path": "/z"}])
        item = await tx.get(keys, "a")
        assert item is not None
        assert (item.value, item.revision) == ({"x": 1, "z": 2}, 0)
        assert await tx.query(f"SELECT SUM(z) AS z FROM {keys.name}").all() == [{"z": 2}]
        old = await tx.update(keys, "a", {"x": 10**30}, returning="old")
        new = await tx.update(keys, "b", {"x": 1}, create=True, returning="new")
        assert old is not None
        assert new is not None
        assert (old.value, old.existed, new.value, new.existed) == ({"x": 1, "z": 2}, True, {"x": 1}, False)
        tx.delete(keys, "b")
        for _ in range(11):
            await tx.increment(keys, "n")
        assert (await tx.increment(keys, "n", returning="new")).value == 14

    caught = []

    async def miss(tx: AsyncTransaction) -> None:
        await tx.increment(keys, "n")
        try:
            await tx.update(keys, "absent", {"x": 1})
        except HoldfastError as error:
            caught.append(error.code)

    async def give_up(tx: AsyncTransaction) -> None:
        await tx.get(keys, "a")
        await tx.get(keys, "n")
        await tx.increment(keys, "n")
        raise LookupError

    await db.transaction(change)
    with fails("HF_KEY_NOT_FOUND"):
        await db.transaction(miss)
    assert caught == ["HF_KEY_NOT_FOUND"]
    with pytest.raises(LookupError):
        await db.transaction(give_up)
    assert [item.value async for item in keys.scan()] == [{"x": 10**30, "z": 2}, 14]


@pytest.mark.parametrize(("column", "runs_wanted"), [("tax", 1), ("ytd", 2)])
async def test_a_transaction_conflicts_only_if_an_answer_changes(
    db: AsyncClient, keys: Keys, column: str, runs_wanted: int
) -> None:
    await keys.set("a", {"tax": 1, "ytd": 0})
    add = f"UPDATE {keys.name} SET ytd = ytd + $1 WHERE _key = 'a'"
    runs = []

    async def pay(tx: AsyncTransaction) -> None:
        runs.append(tx)
        await tx.execute(add, [1])
        await tx.execute(add, [1])
        await tx.query(f"SELECT {column} FROM {keys.name} WHERE _key = 'a'").all()
        await tx.increment(keys, "n")
        if len(runs) == 1:
            await db.execute(add, [100])
            await keys.increment("n", 10)

    await db.transaction(pay)
    assert len(runs) == runs_wanted
    assert [item.value async for item in keys.scan()] == [{"tax": 1, "ytd": 102}, 11]


async def test_a_transaction_gets_the_error_of_an_update_at_its_call(db: AsyncClient, keys: Keys) -> None:
    await keys.set("a", {"n": 1})
    runs = []

    async def add(tx: AsyncTransaction) -> None:
        runs.append(tx)
        await tx.execute(f"UPDATE {keys.name} SET n = n + 1 WHERE _key = 'a'")
        await keys.set("a", {"n": "none"})

    with pytest.raises(StatementError):
        await db.transaction(add)
    assert len(runs) == 2


async def test_a_transaction_keeps_the_expiry_after_evaluated_steps(db: AsyncClient, keys: Keys) -> None:
    await keys.set("a", {"n": 1}, ttl_ms=600_000)
    await keys.set("unsigned", 1, content_type="application/json; type=u64", ttl_ms=600_000)

    async def change(tx: AsyncTransaction) -> None:
        await tx.execute(f"UPDATE {keys.name} SET n = n + 1 WHERE _key = 'a'")
        tx.set(keys, "a", {"n": 5}, keep_ttl=True)
        await tx.increment(keys, "n", ttl_ms=600_000)
        await tx.increment(keys, "n", returning="new")
        await tx.increment(keys, "unsigned")
        await tx.increment(keys, "unsigned", returning="new")

    await db.transaction(change)
    items = [(item.data, item.expires_at is not None) async for item in keys.scan()]
    assert items == [(b'{"n":5}', True), (b"2", True), (b"3", True)]


async def test_a_transaction_sees_its_writes_among_many(db: AsyncClient, keys: Keys) -> None:
    async def fill(tx: AsyncTransaction) -> Any:
        for i in range(20):
            tx.set(keys, f"k{i}", {"n": 1})
        await tx.execute(f"UPDATE {keys.name} SET n = n + 1 WHERE _key IN $1", [["k1", "k2", "k1"]])
        await tx.execute(f"UPDATE {keys.name} SET n = n + 1 WHERE _key = 'k1'")
        return await tx.query(f"SELECT SUM(n) AS n FROM {keys.name}").all()

    assert await db.transaction(fill) == [{"n": 23}]


async def test_a_transaction_with_too_many_checks_runs_again_with_fewer(db: AsyncClient, keys: Keys) -> None:
    async def read_many(tx: AsyncTransaction) -> None:
        for i in range(70):
            names = [f"{i}/{j}" for j in range(16)]
            await tx.query(f"SELECT n FROM {keys.name} WHERE _key IN $1", [names]).all()
        tx.set(keys, "a", 1)

    await db.transaction(read_many)
    assert [item.value async for item in keys.scan()] == [1]


async def test_a_transaction_runs_again_if_a_scanned_interval_changes(db: AsyncClient, keys: Keys) -> None:
    await keys.set_many({"a/1": 1, "a/3": 3, "b": 0})
    intruders = ["c", "a/2"]
    seen = []

    async def total(tx: AsyncTransaction) -> None:
        seen.append([row.value async for row in tx.scan(keys, prefix="a/", page_size=1)])
        await keys.set(intruders.pop(), 2)
        tx.set(keys, "sum", sum(seen[-1]))

    await db.transaction(total)
    assert seen == [[1, 3], [1, 2, 3]]


async def test_the_pages_of_a_transaction_can_end_at_the_longest_keys(db: AsyncClient, keys: Keys) -> None:
    for value, key in enumerate([b"a" * 4096, b"a" * 4095 + b"b", b"\xff" * 4096]):
        await keys.set(key, value)

    async def read(tx: AsyncTransaction) -> list[object]:
        assert [row async for row in tx.scan(keys, prefix="absent")] == []
        return [row.value async for row in tx.scan(keys, limit=3, page_size=1)]

    assert await db.transaction(read) == [0, 1, 2]


async def test_options_of_reads_and_writes(db: AsyncClient, keys: Keys) -> None:
    async with keys.watch(key="a", progress=True) as watch:
        await keys.set("ab", 0)
        first = await keys.set("a", 1, return_existed=True, content_type="application/x+json")
        events = []
        async for event in watch:
            events.append((event.type, event.key))
            if event.type == "progress" and event.revision > first.revision:
                break
    assert [event for event in events if event[0] != "progress"] == [("put", "a")]
    item = await keys.get("a")
    assert item and (first.existed, item.content_type, item.served_level) == (
        False,
        "application/x+json",
        "strong",
    )
    assert [row.key async for row in keys.scan(keys_only=True, snapshot=False)] == ["a", "ab"]
    assert [(await keys.delete("a")).existed for _ in range(2)] == [True, False]

    name = secrets.token_hex(8)
    assert await db.operation(name) is None
    await keys.increment("n", 4, idempotency_key=name)
    record = await db.operation(name)
    assert record and (record.outcome, record.value) == ("applied", 4) and record.expires_at > NOON


async def test_leaderless_values(db: AsyncClient) -> None:
    carts = await leaderless(db, "concurrent")
    assert (await carts.get_concurrent("a")).values == []
    await carts.set("a", 1, consistency="all")
    await carts.set_many({"a": 2}, consistency="all")
    both = await carts.get_concurrent("a", consistency="all")
    assert sorted(item.value for item in both.values) == [1, 2]
    await carts.set("a", 3, context=both.context, consistency="all")
    assert [item.value for item in (await carts.get_concurrent("a")).values] == [3]
    with fails("HF_KEYSPACE_NOT_FOUND"):
        await db.keyspace("missing").get_concurrent("a")

    tags = await leaderless(db, "set")
    await tags.change("t", add=["x", "y"], consistency="all")
    await tags.change("t", remove=["x"], consistency="all")
    assert await contents(tags) == {"t": ["y"]}
    assert len(await db.keyspaces.replicas(tags.name)) == 3
    assert (await db.keyspaces.repair(tags.name)).differences >= 0


async def test_a_leaderless_increment_is_not_repeated(db: AsyncClient, proxy: Proxy) -> None:
    counters = await leaderless(db, "counter")
    proxy.loses = lambda data: proxy.lost == 0 and b'"value"' in data
    async with client_of(proxy.url) as far:
        with pytest.raises(HoldfastError) as caught:
            await far.keyspace(counters.name).increment("n", deadline_ms=5000)
    assert (caught.value.outcome, await contents(counters)) == ("unknown", {"n": 1})


async def test_administration(db: AsyncClient, keys: Keys) -> None:
    await db.ready()
    assert (await db.keyspaces.update(keys.name, value_bytes_max=999)).value_bytes_max == 999
    await keys.set("a", {"n": 1})
    await db.indexes.create(keys.name, "i", ["n"])
    await db.indexes.wait_until_ready(keys.name, "i")
    await db.indexes.rebuild(keys.name, "i")
    await db.indexes.wait_until_ready(keys.name, "i")
    assert (await db.indexes.verify(keys.name, "i")).entries == 1

    key = await db.access.create_key(
        tenant="py", grants=[{"role": "read", "keyspace": "*"}], bytes_per_second=1e6
    )
    assert key.key and key.limits == {"bytes_per_second": 1e6} and key.created_at > NOON
    assert key.id in [each.id for each in await db.access.list_keys()]
    rotated = await db.access.rotate_key(key.id, overlap_seconds=60)
    assert (rotated.id, rotated.key != key.key, rotated.overlap_ends_at is None) == (key.id, True, False)
    assert not await db.access.resume_keys()
    revoked = await db.access.revoke_key(key.id)
    assert (revoked.state, revoked.feeds) == ("revoked", [])
    assert (
        await db.access.usage(tenant="py", to_day=NOON.date(), from_day=NOON.date())
    ).to_day == NOON.date()

    issued = await db.access.issue_dynamodb_credential()
    assert issued.secret_access_key and issued.secret_access_key not in repr(issued)
    assert issued.access_key_id in [
        each.access_key_id for each in await db.access.list_dynamodb_credentials()
    ]
    assert (await db.access.revoke_dynamodb_credential(issued.access_key_id)).state == "revoked"
    assert (await db.access.rewrap_secrets()).unreadable == []

    await db.cluster.settled()
    assert {member.state for member in await db.cluster.members()} == {"voter"}
    await db.cluster.split(keys.name, "m")
    info = await db.keyspaces.describe(keys.name)
    (upper,) = [each for each in await db.cluster.fetch_ranges() if info and each.start == (info.id, b"m")]
    await db.cluster.explain(upper.id)
    with pytest.raises(HoldfastError, match="every node has every range"):
        await db.cluster.move(upper.id, upper.nodes)
    await db.cluster.merge(keys.name, "m")
    with pytest.raises(HoldfastError, match="99"):
        await db.cluster.remove_node(99)


async def test_runs_a_list_of_statements_once(db: AsyncClient, keys: Keys) -> None:
    await keys.set("a", {"n": 1})
    queue = keys.queue("mail")
    text = f"UPDATE {keys.name} SET n = n - 1 WHERE _key = $1 AND n > 0 RETURNING n"
    insert = f"INSERT INTO {keys.name} (_key, n) VALUES ('b', 1)"
    statements: list[Statement | str] = [Statement(text, ["a"], expect=(1, None)), insert]
    for replayed in (False, True):
        done = await db.transact(statements, enqueue=[queue.message(1)], idempotency_key=keys.name)
        assert [(result.rows, result.changed) for result in done.results] == [([{"n": 0}], 1), ([], 1)]
        assert done.replayed == replayed
    assert (await queue.stats()).ready == 1
    with pytest.raises(ExpectationError) as missed:
        await db.transact(statements)
    assert (missed.value.statement, missed.value.count) == (0, 0)
    with pytest.raises(ExpectationError) as failed:
        await db.transact([insert])
    assert [row.key for row in failed.value.failures] == ["b"]


async def test_common_failures_have_classes(db: AsyncClient, keys: Keys) -> None:
    await db.schemas.set(keys.name, {"properties": {"n": {"type": "integer"}}})
    await db.indexes.create(keys.name, "by_n", ["n"], unique=True)
    await db.indexes.wait_until_ready(keys.name, "by_n")
    await keys.set("a", {"n": 1})
    insert = f"INSERT INTO {keys.name} (_key, n) VALUES ('b', $1)"
    for kind, n in ((UniqueViolationError, 1), (SchemaViolationError, 1.5)):
        calls: list[tuple[Any, type]] = [
            (partial(keys.set, "b", {"n": n}), kind),
            (db.atomic().set(keys, "b", {"n": n}).commit, kind),
            (partial(db.execute, insert, [n]), StatementError),
            (partial(db.transact, [Statement(insert, [n])]), kind),
        ]
        for call, other_kind in calls:
            with pytest.raises(kind) as caught:
                await call()
            assert isinstance(pickle.loads(pickle.dumps(caught.value)), other_kind)
        with pytest.raises(BatchError) as failed:
            await keys.set_many({"b": {"n": n}})
        assert isinstance(failed.value.results[0], kind)

    select = f"SELECT * FROM {keys.name}"
    for call in (partial(keys.page, cursor="AAAA"), db.query(select, cursor="AAAA").page):
        with pytest.raises(InvalidCursorError):
            await call()

    await keys.queue("q").enqueue({})
    [message], [item] = await keys.queue("q", Line).receive(), await keys.with_model(Line).scan().all()
    with pytest.raises(StoredValueError, match="'a'"):
        assert item.value
    with pytest.raises(StoredValueError, match="'a'"):
        await db.query(select, model=Line).all()
    with pytest.raises(StoredValueError):
        assert message.body


async def test_a_mistake_in_an_argument_is_refused_at_the_call(db: AsyncClient, keys: Keys) -> None:
    async def handle(_: object) -> None:
        raise AssertionError

    # The type checker would find these.
    loose: Any = keys
    client: Any = db
    queue = loose.queue("q")
    await queue.enqueue(1)
    lock: Any = await db.lock("l", keyspace=keys.name, ttl_ms=PATIENCE_MS)
    for mistake, text in (
        (lambda: queue.work(None), "handler must be a function"),
        (
            lambda: queue.work(handle, visibility_ms=timedelta(seconds=9)),
            "int, in milliseconds, not this timedelta",
        ),
        (lambda: queue.work(handle, visibility_ms=0), "visibility_ms"),
        (lambda: queue.work(handle, visibility_ms=10**9), "the limit"),
        (lambda: queue.message(1, delay_ms=-1), "delay_ms must be at least 0"),
        (lambda: queue.messages("waiting"), "'ready' or"),
        (lambda: loose.queue("q", set[str]), "cannot be read from JSON"),
        (lambda: loose.with_model(Line(Decimal(1))), "cannot be read from JSON"),
        (lambda: client.query("SELECT 1", model="Line"), "cannot be read from JSON"),
        (lambda: loose.scan(prefix=5), "prefix must be str or bytes or UUID"),
        (lambda: loose.watch(from_revision="5"), "from_revision"),
        (lambda: client.atomic().set(keys.name, "k", 1), "keyspace must be"),
        (lambda: client.atomic().increment(keys, "k", 0.5), "delta must be int, not 0.5"),
        (lambda: client.batch().update(keys, "k", {}, create="no"), "create must be bool"),
        (lambda: client.schemas.violations(5), "keyspace must be str"),
        (lambda: Statement("SELECT $1", {"a": 1}), "parameters must be a list"),  # type: ignore[arg-type]
    ):
        with pytest.raises(HoldfastError, match=text):
            mistake()
    for call in (
        partial(queue.enqueue_many, "abc"),
        partial(queue.enqueue_many, {"a": 1}),
        partial(loose.set_many, [*((f"k{n}", n) for n in range(1500)), (5, 1)]),
        partial(loose.set, "k", 1, content_type="a\nb"),
        partial(loose.set, "k", 1, where="a = '\ud800'"),
        partial(loose.set, "k", 1, fence="l"),
        partial(client.lock, "other", wait_ms=math.nan),
        partial(lock.release, deadline_ms=0),
    ):
        with fails("HF_BAD_REQUEST"):
            await call()
    with pytest.raises(TypeError, match="1 positional"):
        queue.work(lambda: None)
    with pytest.raises(TypeError, match="2 positional"):
        queue.work(handle, on_error=lambda error: None)
    assert (await keys.count(), (await queue.stats()).ready, lock.lost.is_set()) == (0, 1, False)


async def test_takes_the_parameters_of_psycopg_or_says_what_to_pass(db: AsyncClient) -> None:
    for value, sent in (
        (ip_address("::1"), "::1"),
        (ip_network("10.0.0.0/8"), "10.0.0.0/8"),
        (NOON.timetz(), "12:00:00+00:00"),
        (NOON.date(), "2026-01-02"),
        (Plan.PRO, "pro"),
        ((1, [None, True]), [1, [None, True]]),
        (timedelta(days=400, seconds=3661), "P400DT1H1M1S"),
    ):
        assert await db.query("SELECT $1 AS sent", [value]).all() == [{"sent": sent}]
    for length in (
        timedelta(),
        timedelta(days=400),
        timedelta(days=-1, milliseconds=1500),
        timedelta(seconds=60),
    ):
        row = await db.query("SELECT $1::timestamptz + $2::interval AS at", [NOON, length]).first()
        assert row and datetime.fromisoformat(row["at"]) == NOON + length
        lengths = db.query("SELECT $1::interval AS a, $1 AS b", [length], model=dict[str, timedelta])
        assert await lengths.first() == {"a": length, "b": length}
    for refused, advice in (
        (b"a", "hex"),
        (bytearray(1), "hex"),
        (memoryview(b"a"), "hex"),
        ({1}, "pass a list"),
        (math.inf, "pass None or a str"),
        (Decimal("NaN"), "pass None or a str"),
        (datetime(2026, 1, 1), "tzinfo"),
        # It stands for the classes of psycopg, such as Jsonb and Range.
        (object(), "pass its content as a str"),
    ):
        with pytest.raises(HoldfastError, match=advice):
            db.query("SELECT $1", [refused])


async def test_a_worker_logs_a_traceback_only_for_a_bug(
    keys: Keys, proxy: Proxy, caplog: pytest.LogCaptureFixture
) -> None:
    async def handle(_: object) -> None:
        worker.stop()
        raise LookupError

    await keys.queue("q").enqueue(1)
    proxy.drops = lambda _: proxy.lost == 0
    async with client_of(proxy.url) as db:
        worker = db.keyspace(keys.name).queue("q").work(handle)
        await worker.wait()
    logged = [(record.levelno, record.exc_info is not None) for record in caplog.records]
    assert logged == [(logging.WARNING, False), (logging.ERROR, True)]


async def test_every_form_of_an_update_goes_through_the_model(db: AsyncClient, keys: Keys) -> None:
    invoices = keys.with_model(Invoice)
    await invoices.set_many({key: Invoice(id=uuid4(), placed=NOON, totalAmount=Decimal(0)) for key in "abcd"})
    await invoices.update("a", {"total": "1"})
    await db.batch().update(invoices, "b", {"total": "2"}).send()
    await db.atomic().update(invoices, "c", {"total": "4"}).commit()
    await db.transaction(lambda tx: tx.update(invoices, "d", {"total": "8"}))
    assert await db.query(f"SELECT SUM(totalAmount) AS n FROM {keys.name}").first() == {"n": 15}
    rows = await db.execute(f"DELETE FROM {keys.name} WHERE _key = 'a' RETURNING totalAmount, *")
    assert list(rows.rows[0]) == ["totalAmount", "_key", "_value"]


async def test_migrates_once_although_responses_are_lost(db: AsyncClient, proxy: Proxy) -> None:
    name = f"test_{secrets.token_hex(6)}"
    records = f"{name}_records"
    files = {"1_create.sql": f"CREATE KEYSPACE {name}"}
    files["records-keyspace.txt"] = records
    assert await db.migrate(files) == 1
    await db.keyspace(name).set_many((f"k{i}", {"n": 0}) for i in range(1200))
    files["2_add.sql"] = f"UPDATE {name} SET n = n + 1 WHERE TRUE"
    files["3_drop.sql"] = f"-- holdfast:on-request\nDROP KEYSPACE {name}"
    events: list[MigrationEvent] = []
    proxy.loses = lambda data: b"event: progress" in data and proxy.lost == 0
    async with client_of(proxy.url) as unlucky:
        await unlucky.migrate(files, on_event=events.append)
    assert proxy.lost == 1
    assert [item.value async for item in db.keyspace(name).scan()] == [{"n": 1}] * 1200
    states = await db.migrations.status(files)
    assert [(one.state, one.changed) for one in states] == [
        ("applied", 0),
        ("applied", 1200),
        ("pending", None),
    ]
    assert await db.migrate(files, on_request=True, on_event=events.append) == 1
    assert events[-1] == MigrationEvent(
        "applied", replace((await db.migrations.list(keyspace=records))[-1], on_request=True)
    )
    with fails("HF_KEYSPACE_NOT_FOUND") as caught:
        await db.migrate(files | {"4.sql": f"CREATE KEYSPACE {name}_2", "5.sql": f"DROP KEYSPACE {name}"})
    assert caught.value.detail.startswith("5.sql:1: ")
