"""The Python client of Holdfast. Begin with `Client`, or with `AsyncClient` under asyncio."""

from ._async.access import AsyncAccess
from ._async.admin import AsyncIndexes, AsyncKeyspaces
from ._async.batch import AsyncBatch
from ._async.client import AsyncClient
from ._async.cluster import AsyncCluster
from ._async.election import AsyncElection
from ._async.feeds import AsyncFeeds
from ._async.keyspace import AsyncKeyspace, AsyncScan
from ._async.lease import AsyncLease
from ._async.lock import AsyncLock
from ._async.query import AsyncQuery
from ._async.queue import AsyncMessage, AsyncQueue, AsyncWorker
from ._async.renewal import AsyncLossSignal
from ._async.schedules import AsyncSchedules
from ._async.schemas import AsyncSchemas
from ._async.transaction import AsyncAtomic, AsyncAtomicSteps, AsyncTransaction
from ._async.watch import AsyncWatch
from ._async.webhooks import AsyncWebhooks
from ._codecs import BYTES, JSON, TEXT, Codec
from ._errors import HoldfastError, Outcome, SchemaViolation, UniqueConflict
from ._options import Fence, Grant, Key, Leaderless, MessageState, NewMessage
from ._results import (
    ApiKey,
    BatchError,
    Changes,
    ClusterMember,
    ClusterRange,
    ClusterStatus,
    Committed,
    ConcurrentValues,
    Counted,
    Enqueued,
    Event,
    Feed,
    FeedEvent,
    FeedValue,
    IndexInfo,
    Item,
    KeyspaceInfo,
    Leader,
    LeasedKey,
    LeasedLock,
    LeaseInfo,
    OperationRecord,
    Page,
    Patched,
    PlacementDecision,
    QueryPage,
    QueueStats,
    RangeDeletionError,
    RateLimitResult,
    Repaired,
    Replaced,
    Replica,
    RowFailure,
    RowViolation,
    Schedule,
    SchemaInfo,
    StatementError,
    StoredMessage,
    Swapped,
    Usage,
    VerifiedIndex,
    Webhook,
    Written,
)
from ._sync.access import Access
from ._sync.admin import Indexes, Keyspaces
from ._sync.batch import Batch
from ._sync.client import Client
from ._sync.cluster import Cluster
from ._sync.election import Election
from ._sync.feeds import Feeds
from ._sync.keyspace import Keyspace, Scan
from ._sync.lease import Lease
from ._sync.lock import Lock
from ._sync.query import Query
from ._sync.queue import Message, Queue, Worker
from ._sync.renewal import LossSignal
from ._sync.schedules import Schedules
from ._sync.schemas import Schemas
from ._sync.transaction import Atomic, AtomicSteps, Transaction
from ._sync.watch import Watch
from ._sync.webhooks import Webhooks

__all__ = [
    "BYTES",
    "JSON",
    "TEXT",
    "Access",
    "ApiKey",
    "AsyncAccess",
    "AsyncAtomic",
    "AsyncAtomicSteps",
    "AsyncBatch",
    "AsyncClient",
    "AsyncCluster",
    "AsyncElection",
    "AsyncFeeds",
    "AsyncIndexes",
    "AsyncKeyspace",
    "AsyncKeyspaces",
    "AsyncLease",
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
    "AtomicSteps",
    "Batch",
    "BatchError",
    "Changes",
    "Client",
    "Cluster",
    "ClusterMember",
    "ClusterRange",
    "ClusterStatus",
    "Codec",
    "Committed",
    "ConcurrentValues",
    "Counted",
    "Election",
    "Enqueued",
    "Event",
    "Feed",
    "FeedEvent",
    "FeedValue",
    "Feeds",
    "Fence",
    "Grant",
    "HoldfastError",
    "IndexInfo",
    "Indexes",
    "Item",
    "Key",
    "Keyspace",
    "KeyspaceInfo",
    "Keyspaces",
    "Leader",
    "Leaderless",
    "Lease",
    "LeaseInfo",
    "LeasedKey",
    "LeasedLock",
    "Lock",
    "LossSignal",
    "Message",
    "MessageState",
    "NewMessage",
    "OperationRecord",
    "Outcome",
    "Page",
    "Patched",
    "PlacementDecision",
    "Query",
    "QueryPage",
    "Queue",
    "QueueStats",
    "RangeDeletionError",
    "RateLimitResult",
    "Repaired",
    "Replaced",
    "Replica",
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
    "Usage",
    "VerifiedIndex",
    "Watch",
    "Webhook",
    "Webhooks",
    "Worker",
    "Written",
]
