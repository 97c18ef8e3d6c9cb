"""The Python client of Holdfast. Most programs need only these parts:

- `Client` connects to a cluster. `AsyncClient` has the same methods for asyncio.
- `Keyspace` reads, writes, scans and watches keys, and `Query` has the rows of a `SELECT`.
- `Transaction`, `Atomic` and `Batch` combine operations.
- `Queue`, `Lock`, `Lease` and `Election` coordinate processes.
- `HoldfastError` has the code and the outcome of a failure.
- `holdfast_kv.pytest_plugin` gives each test the migrated, empty store.

A parameter `**options` takes the members of its class, such as `ReadOptions`, as keyword arguments.
"""

from ._async.access import AsyncAccess
from ._async.admin import AsyncIndexes, AsyncKeyspaces
from ._async.atomic import AsyncAtomic, AsyncAtomicSteps
from ._async.batch import AsyncBatch
from ._async.client import AsyncClient
from ._async.cluster import AsyncCluster
from ._async.election import AsyncElection
from ._async.feeds import AsyncFeeds
from ._async.keyspace import AsyncKeyspace, AsyncScan
from ._async.lease import AsyncLease
from ._async.lock import AsyncLock
from ._async.message import AsyncMessage
from ._async.migrations import AsyncMigrations
from ._async.query import AsyncQuery
from ._async.queue import AsyncQueue
from ._async.renewal import AsyncLossSignal
from ._async.schedules import AsyncSchedules
from ._async.schemas import AsyncSchemas
from ._async.transaction import AsyncTransaction
from ._async.watch import AsyncWatch
from ._async.webhooks import AsyncWebhooks
from ._async.worker import AsyncWorker
from ._codecs import BYTES, JSON, TEXT, Codec
from ._declarations import Comparison, Declaration, DeclaredIndex, DeclaredKeyspace, Question, ViolationCount
from ._errors import (
    ExpectationError,
    HoldfastError,
    InvalidCursorError,
    Outcome,
    RowFailure,
    SchemaViolation,
    SchemaViolationError,
    StoredValueError,
    UniqueConflict,
    UniqueViolationError,
)
from ._generated.options import MessageOptions
from ._generated.results import (
    Enqueued,
    Feed,
    KeyspaceInfo,
    Migration,
    OperationRecord,
    QueueStats,
    Repaired,
    Replaced,
    Replica,
    RewrappedSecrets,
    VerifiedIndex,
)
from ._migration_files import MigrationSource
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
    PreparedMessage,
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
    Statement,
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
    Column,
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
    MigrationEvent,
    Page,
    Patched,
    PlacementDecision,
    QueryPage,
    RangeDeletionError,
    RateLimitResult,
    RowViolation,
    Schedule,
    SchemaInfo,
    SchemaStatementError,
    StatementError,
    StatementResult,
    StoredMessage,
    Swapped,
    TransactResult,
    UniqueStatementError,
    Usage,
    Webhook,
    Written,
)
from ._sync.access import Access
from ._sync.admin import Indexes, Keyspaces
from ._sync.atomic import Atomic, AtomicSteps
from ._sync.batch import Batch
from ._sync.client import Client
from ._sync.cluster import Cluster
from ._sync.election import Election
from ._sync.feeds import Feeds
from ._sync.keyspace import Keyspace, Scan
from ._sync.lease import Lease
from ._sync.lock import Lock
from ._sync.message import Message
from ._sync.migrations import Migrations
from ._sync.query import Query
from ._sync.queue import Queue
from ._sync.renewal import LossSignal
from ._sync.schedules import Schedules
from ._sync.schemas import Schemas
from ._sync.transaction import Transaction
from ._sync.watch import Watch
from ._sync.webhooks import Webhooks
from ._sync.worker import Worker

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
    "AsyncMigrations",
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
    "Column",
    "CommitOptions",
    "Committed",
    "Comparison",
    "ConcurrentValues",
    "CountOptions",
    "Counted",
    "Declaration",
    "DeclaredIndex",
    "DeclaredKeyspace",
    "DefinitionOptions",
    "DeleteManyOptions",
    "DeleteOptions",
    "DeleteRangeOptions",
    "DynamoDbCredential",
    "Election",
    "EnqueueOptions",
    "Enqueued",
    "Event",
    "ExpectationError",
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
    "InvalidCursorError",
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
    "Migration",
    "MigrationEvent",
    "MigrationSource",
    "Migrations",
    "NewMessage",
    "OperationRecord",
    "Outcome",
    "Page",
    "PageOptions",
    "PatchOptions",
    "PatchStepOptions",
    "Patched",
    "PlacementDecision",
    "PreparedMessage",
    "Query",
    "QueryOptions",
    "QueryPage",
    "Question",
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
    "SchemaStatementError",
    "SchemaViolation",
    "SchemaViolationError",
    "Schemas",
    "SetManyOptions",
    "SetOptions",
    "SetStepOptions",
    "Statement",
    "StatementError",
    "StatementResult",
    "StoredMessage",
    "StoredValueError",
    "SwapOptions",
    "Swapped",
    "TransactResult",
    "Transaction",
    "UniqueConflict",
    "UniqueStatementError",
    "UniqueViolationError",
    "Usage",
    "VerifiedIndex",
    "ViolationCount",
    "Watch",
    "Webhook",
    "WebhookSettings",
    "Webhooks",
    "Where",
    "Worker",
    "WriteOptions",
    "Written",
]
