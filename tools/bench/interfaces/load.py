"""The calls of `npm run bench -- interfaces` with the Python client. For each load on its input, it prints the number of calls."""

import asyncio
import json
import os
import sys
import time
from typing import Any

from holdfast_kv import AsyncClient, AsyncQueue


async def drain(queue: AsyncQueue[Any], left: int) -> None:
    while left > 0:
        received = await queue.receive(max_messages=min(left, 100), wait_ms=20_000)
        await asyncio.gather(*(message.acknowledge() for message in received))
        left -= len(received)


async def call(db: AsyncClient, load: dict[str, Any], caller: int) -> None:
    size, value = load["size"], load["value"]
    documents, key = db.keyspace("documents"), f"{size}-{caller}"
    match load["feature"]:
        case "get":
            item = await documents.get(key)
            assert item is not None and item.value
        case "put":
            await documents.set(key, value)
        case "patch":
            await documents.patch(key, [{"op": "increment", "path": "/n", "value": 1}])
        case "listing":
            assert len([row.value async for row in db.keyspace("t").scan(start=f"k{caller:05}", limit=size)]) == size
        case "index":
            assert len(await db.query(load["select"], [f"owner-{caller % 2}"]).all()) == size
        case "transaction":
            atomic = db.atomic().check(documents, f"absent-{caller}", exists=False)
            for i in range(size):
                atomic.set(documents, f"written-{caller}-{i}", value)
            assert (await atomic.commit()).committed
        case "queue":
            queue = db.queue(f"queue-{caller}")
            await queue.enqueue_many([value] * size)
            await drain(queue, size)
        case "lock":
            await (await db.lock(f"lock-{size}-{caller // size}")).release()
        case "watch":
            async with db.keyspace("t").watch(from_revision=load["from"], end=f"k{size:05}") as watch:
                for _ in range(size):
                    await anext(watch)
        case "feed":
            await db.keyspace("fed").set_many([(f"written-0-{i}", value) for i in range(size)])
            await drain(db.keyspace("fed").queue("events"), size)


async def repeat(db: AsyncClient, load: dict[str, Any], caller: int) -> int:
    end, count = time.monotonic() + load["seconds"], 0
    while count == 0 or time.monotonic() < end:
        await call(db, load, caller)
        count += 1
    return count


async def main() -> None:
    async with AsyncClient(os.environ["HOLDFAST_URL"], token=os.environ["HOLDFAST_TOKEN"]) as db:
        while line := await asyncio.to_thread(sys.stdin.readline):
            load = json.loads(line)
            counts = await asyncio.gather(*(repeat(db, load, caller) for caller in range(load["callers"])))
            print(sum(counts), flush=True)


asyncio.run(main())
