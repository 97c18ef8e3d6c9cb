"""The Python client of Holdfast. Begin with `Client`, or with `AsyncClient` under asyncio."""

from ._async.admin import AsyncIndexes, AsyncKeyspaces
from ._async.client import AsyncClient
from ._async.feeds import AsyncFeeds
from ._async.keyspace import AsyncKeyspace, AsyncScan
from ._async.lock import AsyncLock
from ._async.query import AsyncQuery
from ._async.queue import AsyncMessage, AsyncQueue, AsyncWorker
from ._async.renewal import AsyncLossSignal
from ._async.schedules import AsyncSchedules
from ._async.schemas import AsyncSchemas
from ._async.transaction import AsyncAtomic, AsyncTransaction
from ._async.watch import AsyncWatch
from ._async.webhooks import AsyncWebhooks
from ._codecs import BYTES, JSON, TEXT, Codec
from ._errors import HoldfastError, Outcome, SchemaViolation, UniqueConflict
from ._options import Fence, Key, MessageState
from ._results import (
    Changes,
    Committed,
    Counted,
    Enqueued,
    Event,
    Feed,
    IndexInfo,
    Item,
    KeyspaceInfo,
    Page,
    Patched,
    QueueStats,
    RateLimitResult,
    Replaced,
    RowFailure,
    RowViolation,
    Schedule,
    SchemaInfo,
    StatementError,
    StoredMessage,
    Swapped,
    Webhook,
    Written,
)
from ._sync.admin import Indexes, Keyspaces
from ._sync.client import Client
from ._sync.feeds import Feeds
from ._sync.keyspace import Keyspace, Scan
from ._sync.lock import Lock
from ._sync.query import Query
from ._sync.queue import Message, Queue, Worker
from ._sync.renewal import LossSignal
from ._sync.schedules import Schedules
from ._sync.schemas import Schemas
from ._sync.transaction import Atomic, Transaction
from ._sync.watch import Watch
from ._sync.webhooks import Webhooks

__all__ = [
    "BYTES",
    "JSON",
    "TEXT",
    "AsyncAtomic",
    "AsyncClient",
    "AsyncFeeds",
    "AsyncIndexes",
    "AsyncKeyspace",
    "AsyncKeyspaces",
    "AsyncLock",
    "AsyncLossSignal",
    "AsyncMessage",
    "AsyncQuery",
    "AsyncQueue",
    "AsyncScan",
    "AsyncSchedules",
    "AsyncSchemas",
    "AsyncTransaction",
    "AsyncWatch",
    "AsyncWebhooks",
    "AsyncWorker",
    "Atomic",
    "Changes",
    "Client",
    "Codec",
    "Committed",
    "Counted",
    "Enqueued",
    "Event",
    "Feed",
    "Feeds",
    "Fence",
    "HoldfastError",
    "IndexInfo",
    "Indexes",
    "Item",
    "Key",
    "Keyspace",
    "KeyspaceInfo",
    "Keyspaces",
    "Lock",
    "LossSignal",
    "Message",
    "MessageState",
    "Outcome",
    "Page",
    "Patched",
    "Query",
    "Queue",
    "QueueStats",
    "RateLimitResult",
    "Replaced",
    "RowFailure",
    "RowViolation",
    "Scan",
    "Schedule",
    "Schedules",
    "SchemaInfo",
    "SchemaViolation",
    "Schemas",
    "StatementError",
    "StoredMessage",
    "Swapped",
    "Transaction",
    "UniqueConflict",
    "Watch",
    "Webhook",
    "Webhooks",
    "Worker",
    "Written",
]
