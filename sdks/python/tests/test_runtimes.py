"""What differs between the synchronous and the asynchronous client."""

import asyncio
import os
import pickle

import pytest
from support import PATIENCE_MS, AsyncTools

from holdfast_kv import AsyncClient, Client, HoldfastError, Transaction


def test_the_synchronous_client_rejects_an_async_function() -> None:
    async def never_runs(_: Transaction) -> None:
        raise AssertionError

    with Client("http://127.0.0.1:1") as db, pytest.raises(TypeError, match="AsyncClient"):
        _ = db.transaction(never_runs)


def test_an_error_can_be_sent_to_another_process() -> None:
    error = pickle.loads(pickle.dumps(HoldfastError("HF_TIMEOUT", "late", outcome="unknown")))
    assert str(error) == "HF_TIMEOUT: late (outcome: unknown)"


@pytest.mark.anyio
async def test_a_cancelled_wait_gives_up_its_place() -> None:
    url, token = os.environ["GATEWAY_URL"], os.environ["TOKEN"]
    async with (
        AsyncClient(url, token=token, deadline_ms=PATIENCE_MS) as db,
        await db.lock("cancel", ttl_ms=600_000),
    ):
        waiter = asyncio.create_task(db.lock("cancel", ttl_ms=600_000))
        while await AsyncTools.lock_waiters("default", "cancel") != 1:
            await AsyncTools.sleep(5)
        waiter.cancel()
        with pytest.raises(asyncio.CancelledError):
            await waiter
        assert await AsyncTools.lock_waiters("default", "cancel") == 0
