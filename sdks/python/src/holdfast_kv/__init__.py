"""The Python client of Holdfast. Most programs need only these parts:

- `Client` connects to a cluster. `AsyncClient` has the same methods for asyncio.
- `Keyspace` reads, writes, scans and watches keys, and `Query` has the rows of a `SELECT`.
- `Transaction`, `Atomic` and `Batch` combine operations.
- `Queue`, `Lock`, `Lease` and `Election` coordinate processes.
- `HoldfastError` has the code and the outcome of a failure.
- `holdfast_kv.pytest_plugin` gives each test an empty store.

A parameter `**options` takes the members of its class, such as `ReadOptions`, as keyword arguments.
"""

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
from ._generated.options import MessageOptions
from ._generated.results import (
    Enqueued,
    Feed,
    KeyspaceInfo,
    OperationRecord,
    QueueStats,
    Repaired,
    Replaced,
    Replica,
    RewrappedSecrets,
    VerifiedIndex,
)
from ._options import (
    Bounds,
    CallOptions,
    ChangeOptions,
    Check,
    CommitOptions,
    CountOptions,
    DefinitionOptions,
    DeleteManyOptions,
    DeleteOptions,
    DeleteRangeOptions,
    EnqueueOptions,
    Expiry,
    FeedOptions,
    Fence,
    Fenced,
    Grant,
    HoldOptions,
    IncrementOptions,
    Key,
    KeyspaceSettings,
    Leaderless,
    LeaseReference,
    LevelOptions,
    LockOptions,
    MessageState,
    NewMessage,
    PageOptions,
    PatchOptions,
    PatchStepOptions,
    QueryOptions,
    RateOptions,
    ReadOptions,
    Replacement,
    ReplaceOptions,
    RestartOptions,
    RotateOptions,
    ScanOptions,
    ScheduleOptions,
    SetManyOptions,
    SetOptions,
    SetStepOptions,
    SwapOptions,
    WebhookSettings,
    Where,
    WriteOptions,
)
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
    DynamoDbCredential,
    Event,
    FeedEvent,
    FeedValue,
    IndexInfo,
    Item,
    Leader,
    LeasedKey,
    LeasedLock,
    LeaseInfo,
    Page,
    Patched,
    PlacementDecision,
    QueryPage,
    RangeDeletionError,
    RateLimitResult,
    RowFailure,
    RowViolation,
    Schedule,
    SchemaInfo,
    StatementError,
    StoredMessage,
    Swapped,
    Usage,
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
    "Bounds",
    "CallOptions",
    "ChangeOptions",
    "Changes",
    "Check",
    "Client",
    "Cluster",
    "ClusterMember",
    "ClusterRange",
    "ClusterStatus",
    "Codec",
    "CommitOptions",
    "Committed",
    "ConcurrentValues",
    "CountOptions",
    "Counted",
    "DefinitionOptions",
    "DeleteManyOptions",
    "DeleteOptions",
    "DeleteRangeOptions",
    "DynamoDbCredential",
    "Election",
    "EnqueueOptions",
    "Enqueued",
    "Event",
    "Expiry",
    "Feed",
    "FeedEvent",
    "FeedOptions",
    "FeedValue",
    "Feeds",
    "Fence",
    "Fenced",
    "Grant",
    "HoldOptions",
    "HoldfastError",
    "IncrementOptions",
    "IndexInfo",
    "Indexes",
    "Item",
    "Key",
    "Keyspace",
    "KeyspaceInfo",
    "KeyspaceSettings",
    "Keyspaces",
    "Leader",
    "Leaderless",
    "Lease",
    "LeaseInfo",
    "LeaseReference",
    "LeasedKey",
    "LeasedLock",
    "LevelOptions",
    "Lock",
    "LockOptions",
    "LossSignal",
    "Message",
    "MessageOptions",
    "MessageState",
    "NewMessage",
    "OperationRecord",
    "Outcome",
    "Page",
    "PageOptions",
    "PatchOptions",
    "PatchStepOptions",
    "Patched",
    "PlacementDecision",
    "Query",
    "QueryOptions",
    "QueryPage",
    "Queue",
    "QueueStats",
    "RangeDeletionError",
    "RateLimitResult",
    "RateOptions",
    "ReadOptions",
    "Repaired",
    "ReplaceOptions",
    "Replaced",
    "Replacement",
    "Replica",
    "RestartOptions",
    "RewrappedSecrets",
    "RotateOptions",
    "RowFailure",
    "RowViolation",
    "Scan",
    "ScanOptions",
    "Schedule",
    "ScheduleOptions",
    "Schedules",
    "SchemaInfo",
    "SchemaViolation",
    "Schemas",
    "SetManyOptions",
    "SetOptions",
    "SetStepOptions",
    "StatementError",
    "StoredMessage",
    "SwapOptions",
    "Swapped",
    "Transaction",
    "UniqueConflict",
    "Usage",
    "VerifiedIndex",
    "Watch",
    "Webhook",
    "WebhookSettings",
    "Webhooks",
    "Where",
    "Worker",
    "WriteOptions",
    "Written",
]
