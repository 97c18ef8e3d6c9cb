# Generated from docs/openapi.json by generate.py. Do not edit.
from .._shapes import Shape

ACQUIRE_LOCK: Shape = {"token": int, "valid_for_ms?": int}
CANCEL_MESSAGE: Shape = {"is_changed": bool, "state?": str}
COMPARE_DECLARATION: Shape = {
    "obstacles": [str],
    "differences": [str],
    "violations": [{"keyspace": str, "rows": int, "invalid_rows": int, "complete": bool}],
    "questions": [{"subject": str, "candidates": [str]}],
    "files": [{"name": str, "text": str}],
}
DELETE_FEED: Shape = {"deleted": bool}
DELETE_KEYS: Shape = {"deleted": int, "cursor?": str, "position?": {"key_base64url": str, "keyspace_id": int}}
DELETE_QUEUE_SCHEDULE: Shape = {"deleted": bool}
ENQUEUE_MESSAGES: Shape = {"revision": int, "messages": [{"id": str, "is_duplicate": bool}]}
GET_API_KEY: Shape = {
    "id": str,
    "prefix": str,
    "name": str,
    "tenant": str,
    "state": str,
    "suspended?": bool,
    "grants": [{"role": str, "keyspace": str, "prefix": str, "ended?": bool}],
    "limits": {"requestsPerSecond?": object, "bytesPerSecond?": object, "watchers?": int},
    "created_at": str,
    "created_by?": str,
    "last_used_at?": str,
    "expires_at?": str,
    "revoked_at?": str,
    "rotated_at?": str,
    "overlap_ends_at?": str,
}
GET_CLUSTER: Shape = {
    "members": [
        {"id": int, "address": str, "state": str, "drained?": bool, "connected": bool, "relayedVia?": int}
    ],
    "ranges": [{"id": int, "leader": int}],
    "removed?": [int],
    "clockOffsetMs?": int,
    "lacksMajority?": bool,
    "formats": int,
}
GET_FEED: Shape = {
    "name": str,
    "version?": int,
    "queue": str,
    "prefix": str,
    "where?": str,
    "include_existing": bool,
    "omit_unchanged": bool,
    "max_backlog": int,
    "max_lag_ms": int,
    "max_attempts?": int,
    "backoff_ms?": int,
    "owner?": {"id": str, "tenant": str},
    "state": str,
    "pause_reason?": str,
    "failure?": str,
    "start_revision": int,
    "revision": int,
    "lag_ms": int,
    "events": int,
}
GET_INDEX: Shape = {
    "name": str,
    "fields": [{"path": str, "order": str}],
    "where?": str,
    "unique": bool,
    "global": bool,
    "state": str,
    "reason?": str,
    "rows": int,
    "ranges": int,
    "ranges_ready": int,
}
GET_KEYSPACE: Shape = {
    "name": str,
    "id": int,
    "state": str,
    "replication": object,
    "replication_factor": int,
    "default_ttl_ms": int,
    "key_bytes_max": int,
    "value_bytes_max": int,
    "retention_ms": int,
    "leader_zone?": str,
    "quota_bytes?": int,
    "full?": bool,
    "table?": {"key": [{"name": str, "type": str}]},
    "restored_at?": int,
    "size?": {"rows": int, "bytes": int},
    "revision": int,
}
GET_KEYSPACE_REPLICAS: Shape = {
    "replicas": [
        {
            "node": int,
            "error?": str,
            "complete?": bool,
            "keys?": int,
            "settled_ms?": int,
            "others?": [
                {
                    "node": int,
                    "connected": bool,
                    "owed_ms?": int,
                    "compared_ms?": int,
                    "comparison_took_ms?": int,
                    "differences?": int,
                }
            ],
        }
    ]
}
GET_LEASE: Shape = {
    "id": int,
    "ttl_ms": int,
    "renewed_at_ms": int,
    "keys": [{"keyspace": str, "key?": str, "key_base64url": str}],
    "locks": [{"keyspace": str, "name": str, "is_election?": bool}],
}
GET_LOCK: Shape = {
    "holders": [
        {
            "token": int,
            "mode": str,
            "holder?": str,
            "principal?": str,
            "requested_at_ms?": int,
            "value?": object,
        }
    ],
    "waiting": int,
    "waiters?": [{"token": int, "mode": str, "holder?": str, "principal?": str, "requested_at_ms?": int}],
}
GET_OPERATION: Shape = {
    "operation": str,
    "outcome": str,
    "status?": int,
    "code?": str,
    "revision": int,
    "value?": int,
    "existed?": bool,
    "succeeded?": bool,
    "expires_at": str,
}
GET_QUEUE: Shape = {
    "waiting": int,
    "ready": int,
    "delayed": int,
    "blocked": int,
    "in_flight": int,
    "dead": int,
    "oldest_age_ms?": int,
}
GET_QUEUE_SCHEDULE: Shape = {
    "name": str,
    "version?": int,
    "cron": str,
    "time_zone": str,
    "queue": str,
    "body": object,
    "priority?": int,
    "group?": str,
    "max_attempts?": int,
    "backoff_ms?": int,
    "catch_up_ms": int,
    "overlap": str,
    "paused": bool,
    "next_at_ms": int,
    "last_at_ms?": int,
    "skipped?": {"from_ms": int, "until_ms": int},
    "owner?": {"id": str, "tenant": str},
    "failure?": str,
}
GET_RANGE: Shape = {
    "id": int,
    "start": {"keyspace": int, "key?": str, "key_base64url?": str},
    "end?": {"keyspace": int, "key?": str, "key_base64url?": str},
    "leader": int,
    "nodes": [int],
    "decision?": {"reason": str, "at": str},
}
GET_SCHEMA: Shape = {
    "state": str,
    "version": int,
    "enforced": bool,
    "complete": bool,
    "rows": int,
    "invalid_rows": int,
    "violations": [{"key": str, "pointer": str, "rule": str, "message": str}],
    "schema": object,
}
GET_USAGE: Shape = {
    "tenant": str,
    "from": str,
    "to": str,
    "total": {
        "requests": int,
        "bytes_in": int,
        "bytes_out": int,
        "bytes_written": int,
        "gets": int,
        "puts": int,
        "deletes": int,
        "scans": int,
        "increments": int,
        "transactions": int,
        "lookups": int,
        "watches": int,
    },
    "days": [
        {
            "day": str,
            "requests": int,
            "bytes_in": int,
            "bytes_out": int,
            "bytes_written": int,
            "gets": int,
            "puts": int,
            "deletes": int,
            "scans": int,
            "increments": int,
            "transactions": int,
            "lookups": int,
            "watches": int,
        }
    ],
}
GRANT_LEASE: Shape = {"id": int, "ttl_ms": int}
LIST_FEEDS: Shape = {
    "feeds": [
        {
            "name": str,
            "version?": int,
            "queue": str,
            "prefix": str,
            "where?": str,
            "include_existing": bool,
            "omit_unchanged": bool,
            "max_backlog": int,
            "max_lag_ms": int,
            "max_attempts?": int,
            "backoff_ms?": int,
            "owner?": {"id": str, "tenant": str},
            "state": str,
            "pause_reason?": str,
            "failure?": str,
            "start_revision": int,
            "revision": int,
            "lag_ms": int,
            "events": int,
        }
    ],
    "next?": str,
}
LIST_INDEXES: Shape = {
    "indexes": [
        {
            "name": str,
            "fields": [{"path": str, "order": str}],
            "where?": str,
            "unique": bool,
            "global": bool,
            "state": str,
            "reason?": str,
            "rows": int,
            "ranges": int,
            "ranges_ready": int,
        }
    ]
}
LIST_MESSAGES: Shape = {
    "messages": [
        {
            "id": str,
            "body": object,
            "priority": int,
            "group?": str,
            "attempts": int,
            "max_attempts": int,
            "enqueued_at_ms": int,
            "error?": str,
            "schedule?": str,
            "scheduled_at_ms?": int,
            "due_at_ms?": int,
        }
    ],
    "cursor?": str,
}
LIST_MIGRATIONS: Shape = {
    "migrations": [
        {
            "version": int,
            "file": str,
            "state": str,
            "on_request?": bool,
            "todo?": bool,
            "started_at?": str,
            "applied_at?": str,
            "changed?": int,
            "progress?": {"statement": int, "scanned": int, "total": int},
            "failure?": str,
            "restored?": [str],
        }
    ]
}
LIST_QUEUES: Shape = {"names": [str], "next?": str}
LIST_QUEUE_SCHEDULES: Shape = {
    "schedules": [
        {
            "name": str,
            "version?": int,
            "cron": str,
            "time_zone": str,
            "queue": str,
            "body": object,
            "priority?": int,
            "group?": str,
            "max_attempts?": int,
            "backoff_ms?": int,
            "catch_up_ms": int,
            "overlap": str,
            "paused": bool,
            "next_at_ms": int,
            "last_at_ms?": int,
            "skipped?": {"from_ms": int, "until_ms": int},
            "owner?": {"id": str, "tenant": str},
            "failure?": str,
        }
    ],
    "next?": str,
}
LIST_VIOLATIONS: Shape = {
    "rows": int,
    "invalid_rows": int,
    "violations": [{"key": str, "pointer": str, "rule": str, "message": str}],
    "next?": str,
}
LIST_WEBHOOKS: Shape = {
    "webhooks": [
        {
            "keyspace": str,
            "queue": str,
            "version?": int,
            "owner": {"id": str, "tenant": str},
            "url": str,
            "format": str,
            "timeout_ms": int,
            "concurrency": int,
            "paused": bool,
            "pause_reason?": str,
            "overlap_ends_at_ms?": int,
        }
    ]
}
PURGE_QUEUE: Shape = {"purged": int, "is_complete": bool}
RECEIVE_MESSAGES: Shape = {
    "messages": [
        {
            "id": str,
            "body": object,
            "priority": int,
            "group?": str,
            "attempts": int,
            "max_attempts": int,
            "enqueued_at_ms": int,
            "error?": str,
            "schedule?": str,
            "scheduled_at_ms?": int,
            "receipt": str,
            "runs_alone?": bool,
            "valid_for_ms": int,
        }
    ]
}
REDRIVE_MESSAGES: Shape = {"ids": [str]}
RELEASE_LOCK: Shape = {"released": bool}
REPAIR_KEYSPACE: Shape = {"differences": int, "unreachable": [int]}
REPLACE_MESSAGE: Shape = {"id": str, "replaced_id?": str}
RESUME_API_KEYS: Shape = {"resumed": bool}
RETRY_MESSAGE: Shape = {"is_dead": bool}
REVOKE_DYNAMO_DB_CREDENTIAL: Shape = {
    "access_key_id": str,
    "name": str,
    "owner": str,
    "tenant": str,
    "state": str,
    "created_at": str,
    "expires_at?": str,
    "revoked_at?": str,
}
REWRAP_SECRETS: Shape = {"key_id?": str, "rewrapped": int, "unreadable": [str]}
RUN_QUEUE_SCHEDULE: Shape = {"id": str}
SET_WEBHOOK: Shape = {
    "keyspace": str,
    "queue": str,
    "version?": int,
    "owner": {"id": str, "tenant": str},
    "url": str,
    "format": str,
    "timeout_ms": int,
    "concurrency": int,
    "paused": bool,
    "pause_reason?": str,
    "overlap_ends_at_ms?": int,
    "secret?": str,
}
TAKE_RATE_LIMIT: Shape = {"allowed": bool, "remaining": int, "retry_after_ms": int, "reset_after_ms": int}
VERIFY_INDEX: Shape = {
    "revision": int,
    "rows": int,
    "entries": int,
    "missing": [str],
    "foreign": [str],
    "next?": str,
}
