"""Bursts, cancellations and closing, with cases from the bug reports of httpcore and redis-py."""

import asyncio
import itertools
import os
import resource
import secrets
import signal
import socket
import sys
import threading
import time
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime, timedelta
from functools import partial
from types import FrameType
from typing import Any

import anyio
import pytest
from support import PATIENCE_MS, AsyncTools, Clock, Proxy, fails

from holdfast_kv import BYTES, AsyncClient, AsyncMessage, AsyncTransaction, BatchError, Client, HoldfastError

URL, TOKEN = os.environ["GATEWAY_URL"], os.environ["TOKEN"]
# Nothing in these tests can be repaired by an expiry.
LONG_MS = 10 * PATIENCE_MS
# A refused call can last for three of these.
DEADLINE_MS = 20_000
Work = Callable[[], Awaitable[object]]
Cancel = Callable[[Work, Work], Awaitable[None]]


def connect(url: str = URL, **options: Any) -> AsyncClient:
    return AsyncClient(url, **{"token": TOKEN, "deadline_ms": PATIENCE_MS, **options})


@pytest.fixture
async def db() -> AsyncIterator[AsyncClient]:
    async with connect() as client:
        yield client


@pytest.fixture
def name() -> str:
    return secrets.token_hex(8)


@pytest.fixture
def few_files() -> Iterator[None]:
    limits = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (256, limits[1]))
    yield
    resource.setrlimit(resource.RLIMIT_NOFILE, limits)


@pytest.fixture
def clock(monkeypatch: pytest.MonkeyPatch) -> Clock:
    monkeypatch.setattr(time, "monotonic", clock := Clock())
    return clock


async def by_scope(work: Work, moment: Work) -> None:
    async def run() -> None:
        await work()

    async with anyio.create_task_group() as group:
        group.start_soon(run)
        await moment()
        group.cancel_scope.cancel()


async def by_task(work: Work, moment: Work) -> None:
    task = asyncio.ensure_future(work())
    await moment()
    while task.cancel():  # noqa: ASYNC110
        await asyncio.sleep(0)


@pytest.fixture(params=[by_scope, by_task])
def cancel(request: pytest.FixtureRequest) -> Any:
    """Cancels some work at a moment, and again at each of its `await`s."""
    return request.param


async def until_waiting(name: str, count: int) -> None:
    while await AsyncTools.lock_waiters("default", name) != count:
        await AsyncTools.sleep(5)


@pytest.mark.anyio
@pytest.mark.usefixtures("few_files")
async def test_a_burst_of_calls_needs_few_files(db: AsyncClient, name: str) -> None:
    keys = db.keyspace("default")
    assert await asyncio.gather(*(keys.get(name) for _ in range(2000))) == [None] * 2000


@pytest.mark.anyio
async def test_a_lock_is_renewed_and_released_while_calls_have_all_connections(name: str) -> None:
    async with connect(max_connections=1) as db:
        async with await db.lock(name, ttl_ms=5000) as lock:
            # A read of the future waits in the cluster.
            later = datetime.now(UTC) + timedelta(seconds=9)
            call = asyncio.ensure_future(db.keyspace("default").get(name, at=later))
            assert not await lock.lost.wait(wait_ms=5000)
        assert not call.done()
        await call


@pytest.mark.anyio
async def test_a_bulk_load_and_a_burst_finish_on_a_slow_path(name: str, proxy: Proxy, clock: Clock) -> None:
    path = threading.Lock()

    def carry(data: bytes) -> bytes:
        """Takes one request at a time, and less than half of the load in one deadline."""
        if data.startswith((b"GET ", b"POST ", b"PUT ")):
            path.acquire()
        clock.advance(len(data) / 32)
        return data

    def free(data: bytes) -> bool:
        if data.startswith(b"HTTP/"):
            path.release()
        return False

    proxy.rewrites, proxy.loses = carry, free
    async with connect(proxy.url) as db:
        keys = db.keyspace("default", BYTES)
        await asyncio.gather(
            keys.set_many((f"{name}/bulk/{n}", bytes(10_000)) for n in range(100)),
            *(keys.set(f"{name}/single/{n}", bytes(80_000)) for n in range(40)),
        )
        assert await keys.count(prefix=name) == 140


@pytest.mark.anyio
async def test_no_default_deadline_passes_while_a_burst_is_being_started(name: str, clock: Clock) -> None:
    async def block_the_loop() -> None:
        clock.advance(2 * PATIENCE_MS)

    async with connect(max_connections=2) as db:
        keys = db.keyspace("default")
        await asyncio.gather(*(keys.increment(name) for _ in range(10)), block_the_loop())


@pytest.mark.anyio
async def test_waiting_calls_fail_unsent_when_nothing_is_answered(
    name: str, proxy: Proxy, clock: Clock
) -> None:
    proxy.is_silent, has_arrived = True, threading.Event()
    proxy.drops = lambda _: bool(has_arrived.set())  # type: ignore[func-returns-value]
    async with connect(proxy.url, max_connections=1) as db:
        keys = db.keyspace("default")
        stuck = asyncio.ensure_future(keys.get(name, deadline_ms=LONG_MS))
        calls = [keys.set_many({name: 1}), *(keys.set(name, n) for n in range(20))]
        waiting = asyncio.gather(*calls, return_exceptions=True)
        await asyncio.sleep(0)
        await asyncio.to_thread(has_arrived.wait)
        clock.advance(PATIENCE_MS)
        errors: list[Any] = await waiting
        assert {(error.code, error.outcome) for error in errors} == {("HF_DEADLINE_EXCEEDED", "not_applied")}
        stuck.cancel()
        proxy.is_silent = False
        assert await keys.get(name) is None


@pytest.mark.anyio
async def test_a_refused_call_lasts_only_while_others_are_answered(
    name: str, proxy: Proxy, clock: Clock
) -> None:
    was_refused = threading.Event()

    def refuse_deletions(data: bytes) -> bool:
        if is_deletion := data.startswith(b"DELETE"):
            was_refused.set()
        return is_deletion

    proxy.refuses = refuse_deletions
    async with connect(proxy.url, deadline_ms=DEADLINE_MS, pipelining=False) as db:
        keys = db.keyspace("default")
        deletion = asyncio.ensure_future(keys.delete(name))
        for _ in range(6):
            assert await asyncio.to_thread(was_refused.wait, DEADLINE_MS / 1000)
            was_refused.clear()
            clock.advance(DEADLINE_MS / 4)
            await keys.get(name)
        proxy.refuses = lambda _: False
        await deletion

        proxy.refuses = lambda _: not clock.advance(DEADLINE_MS / 4)  # type: ignore[func-returns-value]
        with fails("HF_OVERLOADED"):
            await keys.delete(name)


def test_a_bulk_call_waits_for_its_own_debt_at_a_rate_limit(name: str, proxy: Proxy, clock: Clock) -> None:
    with Client(URL, token=TOKEN, deadline_ms=PATIENCE_MS) as db:
        grants: Any = [{"role": "write", "keyspace": "default"}]
        token = db.access.create_key(tenant=name, grants=grants, requests_per_second=200).key
    delays_ms = iter([DEADLINE_MS])

    def delay_a_refusal(data: bytes) -> bool:
        if data.startswith(b"HTTP/1.1 429"):
            clock.advance(next(delays_ms, 0))
        return False

    proxy.loses = delay_a_refusal
    with Client(proxy.url, token=token, deadline_ms=DEADLINE_MS) as db:
        assert len(db.keyspace("default").set_many((f"{name}/{n}", n) for n in range(300))) == 300


def test_an_explicit_deadline_limits_a_whole_bulk_call(name: str, clock: Clock) -> None:
    def entries() -> Iterator[tuple[str, int]]:
        for n in itertools.count():
            clock.advance(PATIENCE_MS if n == 300 else 0)
            yield f"{name}/{n}", n

    with Client(URL, token=TOKEN, deadline_ms=PATIENCE_MS) as db:
        with fails("HF_DEADLINE_EXCEEDED", "unknown") as caught:
            db.keyspace("default").set_many(entries(), deadline_ms=PATIENCE_MS)
        assert isinstance(caught.value, BatchError)
        outcomes = [getattr(result, "outcome", "applied") for result in caught.value.results]
        stored = db.keyspace("default").count(prefix=name)
    assert outcomes == ["applied"] * stored + ["not_applied"] * (len(outcomes) - stored)


@pytest.mark.anyio
@pytest.mark.parametrize("code", ["HF_DEADLINE_EXCEEDED", "HF_CANCELLED"])
async def test_a_bulk_call_ends_while_its_input_stalls(
    db: AsyncClient, name: str, clock: Clock, code: str
) -> None:
    is_stalled = asyncio.Event()

    async def entries() -> AsyncIterator[tuple[str, int]]:
        for n in range(300):
            yield f"{name}/{n}", n
        is_stalled.set()
        await asyncio.Event().wait()

    async with connect() as other:
        call = asyncio.ensure_future(other.keyspace("default").set_many(entries(), deadline_ms=PATIENCE_MS))
        await is_stalled.wait()
        if code == "HF_CANCELLED":
            await other.close()
        else:
            clock.advance(PATIENCE_MS)
        with fails(code, "unknown") as caught:
            await call
    assert isinstance(caught.value, BatchError)
    stored = await db.keyspace("default").count(prefix=name)
    outcomes = [getattr(result, "outcome", "applied") for result in caught.value.results]
    assert outcomes == ["applied"] * stored + ["not_applied"] * (300 - stored)


def test_a_change_waits_for_a_rate_limit_beyond_its_deadlines(name: str, proxy: Proxy, clock: Clock) -> None:
    with Client(URL, token=TOKEN, deadline_ms=PATIENCE_MS) as db:
        db.keyspace("default").set_many((f"{name}/{n}", {"n": 0}) for n in range(501))
        grants: Any = [{"role": "write", "keyspace": "default"}]
        token = db.access.create_key(tenant=name, grants=grants, requests_per_second=200).key
    delays_ms = iter([10 * DEADLINE_MS])

    def delay_a_refusal(data: bytes) -> bool:
        if data.startswith(b"HTTP/1.1 429"):
            clock.advance(next(delays_ms, 0))
        return False

    proxy.loses = delay_a_refusal
    with Client(proxy.url, token=token, deadline_ms=DEADLINE_MS) as db:
        assert db.execute(f"UPDATE default SET n = 1 WHERE _key LIKE '{name}/%'").changed == 501


@pytest.mark.anyio
async def test_a_read_overtakes_a_backlog_of_writes(name: str) -> None:
    async with connect(max_connections=1) as db:
        keys = db.keyspace("default")
        writes = [asyncio.ensure_future(keys.increment(name)) for _ in range(30)]
        await writes[0]
        assert (item := await keys.get(name)) and item.value <= 2
        await asyncio.gather(*writes)


@pytest.mark.anyio
async def test_transactions_that_have_begun_go_before_new_ones(name: str) -> None:
    running: set[int] = set()

    async def run(n: int) -> int:
        async def copy(tx: AsyncTransaction) -> int:
            await tx.get(keys, f"{name}/{n}")
            tx.set(keys, f"{name}/{n}", n)
            running.add(n)
            return len(running)

        count = await db.transaction(copy)
        running.remove(n)
        return count

    async with connect(max_connections=2) as db:
        keys = db.keyspace("default")
        assert max(await asyncio.gather(*map(run, range(30)))) < 10


def test_an_interrupt_at_any_point_leaks_no_room(name: str) -> None:
    def interrupt(frame: FrameType, event: str, _: object) -> None:
        is_point = event in ("call", "c_return") and frame.f_code.co_filename.endswith("flow.py")
        if is_point and next(points) == target:
            raise KeyboardInterrupt

    with Client(URL, token=TOKEN, deadline_ms=PATIENCE_MS, max_connections=1) as db:
        keys = db.keyspace("default")
        for target in itertools.count():  # noqa: B007
            points = itertools.count()
            try:
                sys.setprofile(interrupt)
                keys.get(name)
                break
            except KeyboardInterrupt:
                continue
            finally:
                sys.setprofile(None)
        assert target > 10 and keys.get(name) is None


def test_the_waiting_main_thread_handles_a_signal_that_another_has_received(name: str) -> None:
    with Client(URL, token=TOKEN, deadline_ms=PATIENCE_MS) as db:
        worker = db.queue(name).work(lambda _: signal.pthread_kill(threading.get_ident(), signal.SIGUSR1))
        previous = signal.signal(signal.SIGUSR1, lambda *_: worker.stop())
        try:
            db.queue(name).enqueue(1, delay_ms=100)
            worker.wait()
        finally:
            signal.signal(signal.SIGUSR1, previous)


@pytest.mark.usefixtures("few_files")
def test_threads_share_a_limited_number_of_connections(name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    opened, create = [], socket.create_connection

    def record(*args: Any, **options: Any) -> socket.socket:
        opened.append(args)
        return create(*args, **options)

    monkeypatch.setattr(socket, "create_connection", record)
    with (
        Client(URL, token=TOKEN, deadline_ms=PATIENCE_MS, max_connections=4) as db,
        ThreadPoolExecutor(300) as pool,
    ):
        counts = pool.map(lambda _: db.keyspace("default").increment(name).value, range(600))
        assert sorted(counts) == list(range(1, 601))
    assert len(opened) <= 4


@pytest.mark.anyio
@pytest.mark.usefixtures("few_files")
async def test_more_waiters_than_files_get_their_turns_and_block_nothing_else(name: str) -> None:
    async with connect() as db:

        async def take_turn() -> None:
            async with await db.lock(name, ttl_ms=LONG_MS):
                await db.keyspace("default").increment(name)

        async with await db.lock(name, ttl_ms=LONG_MS):
            waiters = asyncio.gather(*(take_turn() for _ in range(300)))
            await until_waiting(name, 64)
            async with await db.lock(f"{name}/other"):
                await db.queue(name).enqueue(1)
                assert await db.queue(name).receive(wait_ms=PATIENCE_MS)
        await waiters
        assert (await db.keyspace("default").increment(name, 0)).value == 300


@pytest.mark.anyio
async def test_a_call_that_gets_no_connection_has_no_effect(name: str, proxy: Proxy) -> None:
    proxy.is_silent = True
    async with connect(proxy.url, max_connections=1) as db:
        stuck = asyncio.ensure_future(db.keyspace("default").get(name))
        await asyncio.sleep(0)
        with fails("HF_DEADLINE_EXCEEDED"):
            await db.keyspace("default").set(name, 1, deadline_ms=50)
        stuck.cancel()
        proxy.is_silent = False
        assert await db.keyspace("default").get(name) is None


@pytest.mark.anyio
async def test_watches_are_limited_and_free_their_connections(name: str, cancel: Cancel) -> None:
    async with connect(max_long_polls=1) as db:
        keys, has_event = db.keyspace("default"), asyncio.Event()
        after = (await keys.set(name, 1)).revision - 1

        async def follow() -> None:
            async with keys.watch(key=name, from_revision=after) as watch:
                await anext(watch)
                has_event.set()
                await asyncio.Event().wait()

        async def add_another() -> None:
            await has_event.wait()
            has_event.clear()
            with fails("HF_OVERLOADED"):
                await follow()

        for _ in range(2):
            await cancel(follow, add_another)


@pytest.mark.anyio
async def test_cancelled_calls_leak_no_connection_and_shift_no_response(name: str, cancel: Cancel) -> None:
    async with connect(max_connections=2) as db:
        keys = db.keyspace("default")
        await keys.set_many({f"{name}/{n}": n for n in range(40)})
        for n in range(40):
            calls = [partial(keys.get, name)] * 4
            await cancel(partial(AsyncTools.together, *calls), partial(asyncio.sleep, n / 10_000))
            assert (item := await keys.get(f"{name}/{n}")) and item.value == n


@pytest.mark.anyio
@pytest.mark.parametrize("kind", ["lock", "semaphore", "election", "lease"])
async def test_a_cancellation_at_any_moment_leaves_nothing_held(
    db: AsyncClient, name: str, cancel: Cancel, kind: str
) -> None:
    async def take(wait_ms: float = LONG_MS, **options: Any) -> Any:
        if kind == "election":
            return await db.election(name).campaign(1, wait_ms=wait_ms, ttl_ms=LONG_MS)
        if kind == "semaphore":
            return await db.lock(name, wait_ms=wait_ms, ttl_ms=LONG_MS, mode="counting", permits=1)
        return await db.lock(name, wait_ms=wait_ms, **(options or {"ttl_ms": LONG_MS}))

    async def hold() -> None:
        if kind == "lease":
            async with await db.lease(ttl_ms=LONG_MS) as lease:
                await take(lease=lease)
                await asyncio.Event().wait()
        async with await take():
            await asyncio.Event().wait()

    for delay_ms in [*range(15), 50, 200]:
        await cancel(hold, partial(asyncio.sleep, delay_ms / 1000))
        await (await take(PATIENCE_MS / 4)).release()


@pytest.mark.anyio
async def test_a_cancelled_waiter_has_left_the_queue_when_it_ends(
    db: AsyncClient, name: str, cancel: Cancel
) -> None:
    async def wait() -> None:
        async with connect() as other:
            await other.lock(name, ttl_ms=LONG_MS)

    async with await db.lock(name, ttl_ms=LONG_MS):
        await cancel(wait, partial(until_waiting, name, 1))
        assert await AsyncTools.lock_waiters("default", name) == 0


@pytest.mark.anyio
async def test_a_cancelled_receive_returns_its_message(db: AsyncClient, name: str, cancel: Cancel) -> None:
    queue = db.queue(name)

    async def receive() -> None:
        for message in await queue.receive(wait_ms=PATIENCE_MS, visibility_ms=LONG_MS):
            await message.defer(0)

    await queue.enqueue(1)
    for delay_ms in range(15):
        await cancel(receive, partial(asyncio.sleep, delay_ms / 1000))
        (message,) = await queue.receive(wait_ms=PATIENCE_MS // 4)
        assert message.attempts == 1
        await message.defer(0)


@pytest.mark.anyio
async def test_a_cancelled_scope_lets_a_worker_finish(db: AsyncClient, name: str) -> None:
    async def handle(_: AsyncMessage[int]) -> None:
        scope.cancel()
        await db.keyspace("default").set(name, 1)

    await db.queue(name).enqueue(1)
    with anyio.CancelScope() as scope:
        async with connect() as other, other.queue(name).work(handle, visibility_ms=LONG_MS):
            await asyncio.Event().wait()
    stats = await db.queue(name).stats()
    assert (stats.waiting, stats.in_flight) == (0, 0)


@pytest.mark.anyio
@pytest.mark.parametrize("is_threaded", [False, True])
async def test_closing_withdraws_a_waiter(db: AsyncClient, name: str, is_threaded: bool) -> None:
    threaded, other = Client(URL, token=TOKEN, deadline_ms=PATIENCE_MS), connect()
    async with await db.lock(name, ttl_ms=LONG_MS):
        call = asyncio.to_thread(threaded.lock, name) if is_threaded else other.lock(name)
        waiter = asyncio.ensure_future(call)
        await until_waiting(name, 1)
        await asyncio.gather(asyncio.to_thread(threaded.close), other.close())
        assert await AsyncTools.lock_waiters("default", name) == 0
        with pytest.raises(HoldfastError, match="HF_CANCELLED"):
            await waiter


@pytest.mark.anyio
async def test_closing_ends_the_calls_that_wait_for_a_connection(name: str) -> None:
    db = connect(max_connections=2)
    calls = [asyncio.ensure_future(db.keyspace("default").get(name)) for _ in range(200)]
    await calls[0]
    await db.close()
    results = await asyncio.gather(*calls, return_exceptions=True)
    assert {getattr(result, "code", result) for result in results} == {None, "HF_CANCELLED"}


@pytest.mark.filterwarnings("ignore::ResourceWarning")
def test_a_client_outlives_its_event_loop(name: str) -> None:
    db = connect()
    assert [asyncio.run(db.keyspace("default").increment(name)).value for _ in range(3)] == [1, 2, 3]
    asyncio.run(db.close())


@pytest.mark.anyio
async def test_the_end_of_an_event_loop_releases_its_locks(db: AsyncClient, name: str) -> None:
    async def main() -> None:
        async def hold() -> None:
            async with connect() as other, await other.lock(name, ttl_ms=LONG_MS):
                is_held.set()
                await asyncio.Event().wait()

        is_held = asyncio.Event()
        await asyncio.wait([asyncio.ensure_future(hold())], timeout=0)
        await is_held.wait()

    await asyncio.to_thread(asyncio.run, main())
    assert await db.try_lock(name)


@pytest.mark.anyio
@pytest.mark.parametrize("pipelining", [True, False])
async def test_concurrent_calls_share_requests(name: str, proxy: Proxy, pipelining: bool) -> None:
    sent: list[bytes] = []
    proxy.drops = lambda data: bool(sent.append(data))  # type: ignore[func-returns-value]
    values = [{"n": 1}, "a\u2028b", 2**70, None, [1.5]] * 4
    async with connect(proxy.url, pipelining=pipelining) as db:
        keys = db.keyspace("default")
        await asyncio.gather(*(keys.set(f"{name}/{n}", value) for n, value in enumerate(values)))
        *items, absent = await asyncio.gather(*(keys.get(f"{name}/{n}") for n in range(21)))
        scans = await asyncio.gather(*(keys.scan(prefix=f"{name}/1{n}").all() for n in range(10)))
    assert ([item and item.value for item in items], absent) == (values, None)
    assert [row.value for rows in scans for row in rows] == values[10:]
    assert b"".join(sent).count(b" HTTP/1.1\r\n") == (3 if pipelining else 51)


@pytest.mark.anyio
async def test_the_writes_of_a_pipeline_that_breaks_off_are_applied_once(name: str, proxy: Proxy) -> None:
    proxy.loses = lambda data: b'"index"' in data and proxy.lost == 0
    async with connect(proxy.url) as db:
        counts = await asyncio.gather(*(db.keyspace("default").increment(name) for _ in range(20)))
    assert (sorted(count.value for count in counts), proxy.lost) == (list(range(1, 21)), 1)


@pytest.mark.anyio
async def test_a_slow_call_delays_no_other_call_of_its_pipeline(db: AsyncClient, name: str) -> None:
    keys, later = db.keyspace("default"), datetime.now(UTC) + timedelta(seconds=9)
    slow = [asyncio.ensure_future(keys.get(name, at=later)) for _ in range(2)]
    assert list(await asyncio.gather(keys.get(name), keys.get(name))) == [None, None]
    assert [call.cancel() for call in slow] == [True, True]


@pytest.mark.anyio
async def test_a_worker_returns_what_it_has_received_ahead(db: AsyncClient, name: str) -> None:
    queue, is_blocked, may_end = db.queue(name), asyncio.Event(), asyncio.Event()
    await queue.enqueue_many(list(range(4)))

    async def handle(message: AsyncMessage[int]) -> None:
        if message.body > 0:
            is_blocked.set()
            await may_end.wait()

    async with queue.work(handle, prefetch=2, visibility_ms=LONG_MS) as worker:
        await is_blocked.wait()
        worker.stop()
        may_end.set()
    returned = await queue.receive(max_messages=4)
    assert sorted((message.body, message.attempts) for message in returned) == [(2, 1), (3, 1)]


@pytest.mark.anyio
async def test_calls_are_sent_alone_if_their_pipeline_is_refused(db: AsyncClient, name: str) -> None:
    await db.queue(name).enqueue_many([1, 2, 3])
    created = await db.access.create_key(
        tenant="limited", grants=[{"role": "write", "keyspace": "default"}], requests_per_second=0.001
    )
    async with connect(token=created.key) as limited:
        messages = await db.queue(name).receive(max_messages=3, visibility_ms=LONG_MS)
        for message in messages:
            message.queue = limited.queue(name)
        # This exhausts the budget, but for the reserve of acknowledgements.
        await limited.queue(name).stats()
        await asyncio.gather(*(message.acknowledge() for message in messages))
    stats = await db.queue(name).stats()
    assert (stats.waiting, stats.in_flight) == (0, 0)
