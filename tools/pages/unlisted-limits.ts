/**
 * Constants that end in `_MAX`, but that no user has to plan for, by their package. They divide work into pieces, choose
 * between plans, bound what a process reports, or apply only to messages that Holdfast writes itself.
 */
const UNLISTED: Readonly<Record<string, readonly string[]>> = {
  'apps/admin': ['CHECKPOINT_BYTES_MAX'],
  'apps/cli': ['BACKUP_DAYS_MAX', 'DRILL_DAYS_MAX', 'PORT_MAX'],
  'apps/gateway': ['JOINED_BYTES_MAX', 'MEASURED_QUEUES_MAX', 'OVERDRAFT_REQUESTS_MAX', 'SLOW_QUERIES_MAX'],
  'libs/base/wire': [
    'ADDRESS_BYTES_MAX',
    'AGENT_BYTES_MAX',
    'BATCH_OPS_MAX',
    'COUNT_ROWS_MAX',
    'DELETE_RANGE_KEYS_MAX',
    'DETAIL_BYTES_MAX',
    'FRAME_BYTES_MAX',
    'HANDSHAKE_FRAME_BYTES_MAX',
    'HANDSHAKE_MS_MAX',
    'PING_BYTES_MAX',
    'RAFT_MESSAGES_MAX',
    'RESTORED_ROWS_BYTES_MAX',
    'SCAN_BYTES_MAX',
    'SCAN_READS_MAX',
    'SCAN_ROWS_MAX',
    'SNAPSHOT_CHUNK_BYTES_MAX',
    'TOKEN_BYTES_MAX',
    'WATCHES_PER_FRAME_MAX',
  ],
  'libs/documents/expression': ['KEY_WRITE_ROWS_MAX', 'MEMBERS_MAX', 'NESTING_MAX', 'ROW_CHANGES_MAX'],
  'libs/documents/query': [
    'FAILED_ROWS_MAX',
    'GLOBAL_ROWS_MAX',
    'INTERSECTION_KEYS_MAX',
    'JOIN_BATCH_ROWS_MAX',
    'MERGED_RANGES_MAX',
    'OFFSET_MAX',
    'PAGE_READS_MAX',
    'PAGE_ROWS_MAX',
    'PINNED_CHARS_MAX',
    'PLANNED_SPANS_MAX',
    'PROGRESS_BYTES_MAX',
    'SORTED_ENTRIES_MAX',
    'SPANS_MAX',
    'STREAMED_ROWS_MAX',
  ],
  'libs/features/backup': ['LOG_LAG_MS_MAX', 'MANIFEST_BYTES_MAX', 'READS_MAX'],
  'libs/features/deno-kv': ['PART_FIELDS_MAX', 'REQUEST_FIELDS_MAX'],
  'libs/features/webhooks': ['WEBHOOK_HELD_BYTES_MAX'],
  'libs/server/access': ['LOOKUPS_MAX', 'TENANTS_MAX'],
  'libs/server/http': [
    'HTTP2_PUBLIC_BODY_BYTES_MAX',
    'HTTP2_ROUTED_STREAMS_PER_TURN_MAX',
    'HTTP2_UNAUTHENTICATED_STREAMS_PER_TURN_MAX',
    'LINGER_BYTES_MAX',
  ],
  'libs/services/audit': [
    'ACTOR_EVENTS_MAX',
    'ACTOR_SUMMARIES_MAX',
    'EVENTS_MAX',
    'SCANNED_RECORDS_MAX',
    'SUMMARIES_MAX',
  ],
  'libs/services/control': ['LISTED_VIOLATIONS_MAX'],
  'libs/services/coordination': ['EVENTS_MAX', 'LOCK_WAITERS_LISTED_MAX', 'SEGMENT_CHARS_MAX'],
  'libs/store': ['CLOSED_RUNS_MAX', 'RANGE_FENCES_MAX'],
};

/** Whether `docs/limits.md` omits this constant. @param file its source file, from the root of the repository */
export function isUnlisted(file: string, name: string): boolean {
  return UNLISTED[file.slice(0, file.indexOf('/src/'))]?.includes(name) ?? false;
}
