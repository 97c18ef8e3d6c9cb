/**
 * All errors that users and peers can get. `docs/errors.md` is generated from this table. Numbers are part of the
 * protocol: never changed, never reused.
 */

/** The effect of a failed request. After `unknown`, a read or the idempotency key shows the outcome. */
export type Outcome = 'applied' | 'not_applied' | 'unknown';

export interface ErrorInfo {
  /** On the wire, u16. 0 is success. */
  readonly number: number;
  /** Status of the HTTP response. */
  readonly status: number;
  /** `title` of the problem document (RFC 9457): the same for every occurrence. */
  readonly title: string;
  /** The same request may succeed when it is sent again. Whether that is safe depends on the outcome. */
  readonly retryable: boolean;
  /** Default, which an error can override. */
  readonly outcome: Outcome;
  readonly description: string;
}

const define = (
  number: number,
  status: number,
  retryable: boolean,
  outcome: Outcome,
  title: string,
  description: string,
): ErrorInfo => ({ number, status, title, retryable, outcome, description });

export const ERRORS = {
  // 1xx: invalid requests.
  HF_BAD_REQUEST: define(
    101,
    400,
    false,
    'not_applied',
    'Bad request',
    'The request is malformed; `detail` names the field.',
  ),
  HF_KEY_INVALID: define(
    102,
    400,
    false,
    'not_applied',
    'Key is not valid',
    'The key is empty, is not valid UTF-8, or holds a lone surrogate.',
  ),
  HF_KEY_TOO_LARGE: define(
    103,
    413,
    false,
    'not_applied',
    'Key too large',
    'A key has at most 4,096 bytes of UTF-8.',
  ),
  HF_VALUE_TOO_LARGE: define(104, 413, false, 'not_applied', 'Value too large', 'A value has at most 1 MiB.'),
  HF_BATCH_TOO_LARGE: define(
    105,
    413,
    false,
    'not_applied',
    'Batch too large',
    'A batch has at most 4,096 operations and fits into one frame of 16 MiB. A transaction has a request and a response of at most 4 MiB each, claims at most 256 unique values, and causes at most 2^27 steps of work in the indexes of a range.',
  ),
  HF_KEYSPACE_INVALID: define(
    106,
    400,
    false,
    'not_applied',
    'Keyspace is not valid',
    'The name or a setting of the keyspace is invalid; `detail` names the rule.',
  ),
  HF_IDEMPOTENCY_KEY_INVALID: define(
    107,
    400,
    false,
    'not_applied',
    'Idempotency key is not valid',
    'An idempotency key has 1 to 255 bytes.',
  ),
  // 108 was the code of transactions over several ranges, before they were possible.
  HF_UNSUPPORTED: define(
    109,
    501,
    false,
    'not_applied',
    'Not supported',
    'The node, the keyspace or the negotiated protocol version does not support this operation.',
  ),
  HF_NOT_FOUND: define(
    110,
    404,
    false,
    'not_applied',
    'No such resource',
    'No resource exists at this path.',
  ),
  HF_METHOD_NOT_ALLOWED: define(
    111,
    405,
    false,
    'not_applied',
    'Method not allowed',
    'The resource does not support this method.',
  ),
  HF_HEADERS_TOO_LARGE: define(
    112,
    431,
    false,
    'not_applied',
    'Header fields too large',
    'The header fields of the request exceed the limit of the gateway.',
  ),
  HF_UNSUPPORTED_MEDIA_TYPE: define(
    113,
    415,
    false,
    'not_applied',
    'Unsupported media type',
    'The resource does not accept the media type of the body.',
  ),
  HF_VALUE_NOT_INTEGER: define(
    114,
    422,
    false,
    'not_applied',
    'Value is not an integer',
    'An increment met a value that is not an integer, or the result leaves the range of safe integers.',
  ),
  HF_REQUEST_TIMEOUT: define(
    115,
    408,
    true,
    'not_applied',
    'Request did not arrive in time',
    'The header fields or the body of the request arrived too slowly; the connection was closed.',
  ),
  HF_QUERY_INVALID: define(
    116,
    400,
    false,
    'not_applied',
    'Query is not valid',
    'The statement or condition is malformed; `detail` has the line, the column and what was expected.',
  ),
  HF_QUERY_TOO_LARGE: define(
    117,
    422,
    false,
    'not_applied',
    'Query exceeds a limit',
    'The statement, patch or condition needs too much memory or work; `detail` names the limit and suggests a change.',
  ),
  HF_INDEX_INVALID: define(
    118,
    400,
    false,
    'not_applied',
    'Index is not valid',
    'The name or a field of the index is invalid; `detail` names the rule.',
  ),

  // 2xx: requests that the data does not allow.
  HF_KEY_NOT_FOUND: define(
    201,
    404,
    false,
    'not_applied',
    'Key not found',
    'The key has no value, at the revision asked for.',
  ),
  HF_KEYSPACE_NOT_FOUND: define(
    202,
    404,
    false,
    'not_applied',
    'Keyspace not found',
    'There is no keyspace of this name that the caller may see.',
  ),
  HF_KEYSPACE_EXISTS: define(
    203,
    409,
    false,
    'not_applied',
    'Keyspace exists',
    'A keyspace of this name exists with other settings.',
  ),
  HF_PRECONDITION_FAILED: define(
    204,
    412,
    false,
    'not_applied',
    'Precondition failed',
    'The condition was not met; `revision` is the current revision, 0 when the key is absent.',
  ),
  HF_COMPACTED: define(
    205,
    410,
    false,
    'not_applied',
    'Revision no longer kept',
    'The revision asked for is older than the retention window.',
  ),
  HF_IDEMPOTENCY_MISMATCH: define(
    206,
    422,
    false,
    'not_applied',
    'Idempotency key was used for another request',
    'The idempotency key was used with another operation before.',
  ),
  HF_IN_FLIGHT: define(
    207,
    409,
    true,
    'unknown',
    'The same request is in flight',
    'A request with this idempotency key is still in progress; retry to get its result.',
  ),
  HF_CONFLICT: define(
    208,
    409,
    true,
    'not_applied',
    'Conflict with another transaction',
    'A concurrent change prevented the operation.',
  ),
  HF_WATCH_OVERRUN: define(
    209,
    429,
    true,
    'not_applied',
    'Watcher too slow',
    'The watcher did not accept changes in time. It can resume from its last progress.',
  ),
  HF_INDEX_NOT_FOUND: define(
    210,
    404,
    false,
    'not_applied',
    'No such index',
    'The keyspace has no index of this name.',
  ),
  HF_INDEX_EXISTS: define(
    211,
    409,
    false,
    'not_applied',
    'Index exists',
    'The keyspace has an index of this name with other fields, or one that is still being removed.',
  ),

  HF_NOT_UNIQUE: define(
    212,
    409,
    false,
    'not_applied',
    'Value belongs to another row',
    'Another row has the value that a unique index allows only once; `conflict` names the index, and the row if the caller can read it.',
  ),

  HF_CONCURRENT_VALUES: define(
    213,
    409,
    false,
    'not_applied',
    'Key has concurrent values',
    'The key has several values, which were written at the same time. Read all of them, and replace them by a write with their context.',
  ),

  HF_VALUE_NOT_INDEXABLE: define(
    214,
    422,
    false,
    'not_applied',
    'Value cannot be indexed',
    'A unique index cannot check the row: it has more than 100 values for the index or more than 64 KiB of arrays and objects in its fields, or it is a Deno KV value that JSON cannot represent, such as one with a Date, a Map or undefined.',
  ),
  HF_PATCH_FAILED: define(
    215,
    422,
    false,
    'not_applied',
    'Patch does not fit the document',
    'The value is not JSON, a path of the patch does not exist, or it has a value of another type; `detail` names the operation.',
  ),
  HF_PATCH_TEST_FAILED: define(
    216,
    409,
    false,
    'not_applied',
    'Test of a patch failed',
    'A `test` operation of a JSON Patch has found another value, or none; `detail` names the operation.',
  ),

  // 3xx: routing; the client library handles these.
  HF_NOT_LEADER: define(
    301,
    503,
    true,
    'not_applied',
    'Not the leader',
    'The node does not lead the range; the leader hint names the likely leader.',
  ),
  HF_WRONG_RANGE: define(
    302,
    503,
    true,
    'not_applied',
    'Wrong range',
    'The node does not hold the range, or the key is outside it: the range map of the sender is outdated.',
  ),
  HF_REPLICA_BEHIND: define(
    303,
    503,
    true,
    'not_applied',
    'Replica is behind',
    'The replica has not reached the revision floor or the staleness bound asked for.',
  ),

  // 4xx: temporary failures.
  HF_NO_QUORUM: define(
    401,
    503,
    true,
    'not_applied',
    'No quorum',
    'A majority of the range cannot be reached. The outcome is `unknown` when the write had been proposed.',
  ),
  HF_TIMEOUT: define(
    402,
    503,
    true,
    'unknown',
    'No answer in time',
    'The deadline passed after the request was sent: it may have been applied, or may still be.',
  ),
  HF_DEADLINE_EXCEEDED: define(
    403,
    503,
    true,
    'not_applied',
    'Deadline had passed',
    'The deadline passed before the operation started.',
  ),
  HF_OVERLOADED: define(
    404,
    429,
    true,
    'not_applied',
    'Overloaded',
    'The request was rejected before any work; retry after `Retry-After`.',
  ),
  HF_UNAVAILABLE: define(
    405,
    503,
    true,
    'not_applied',
    'Unavailable',
    'The node is starting, draining, or cannot be reached.',
  ),
  HF_DISK_FULL: define(
    406,
    507,
    true,
    'not_applied',
    'Disk full',
    'The node has no space for the write; reads still work.',
  ),
  HF_CONNECTION_LOST: define(
    407,
    503,
    true,
    'unknown',
    'Connection lost',
    'The connection ended while the request was in flight.',
  ),
  HF_CANCELLED: define(
    408,
    499,
    false,
    'unknown',
    'Cancelled',
    'The caller cancelled the request, or it is a write of a batch that was not sent because an earlier one on its key has an unknown outcome.',
  ),
  HF_QUOTA_EXCEEDED: define(
    409,
    429,
    true,
    'not_applied',
    'Quota exceeded',
    'The tenant has exceeded its limits.',
  ),
  HF_WRITE_EXPIRED: define(
    410,
    503,
    true,
    'not_applied',
    'Write arrived too late',
    'A write to a leaderless keyspace could not get a revision below `Holdfast-Before-Revision`; `revision` is the current one.',
  ),

  // 5xx: authentication and authorization.
  HF_UNAUTHENTICATED: define(
    501,
    401,
    false,
    'not_applied',
    'Not authenticated',
    'The token is missing or invalid.',
  ),
  HF_FORBIDDEN: define(
    502,
    403,
    false,
    'not_applied',
    'Forbidden',
    'The token does not grant this operation.',
  ),

  // 6xx: incompatible peers.
  HF_PROTOCOL: define(
    601,
    502,
    false,
    'unknown',
    'Protocol violation',
    'A peer sent bytes that break the protocol; the connection was closed.',
  ),
  HF_VERSION_MISMATCH: define(
    602,
    502,
    false,
    'not_applied',
    'No common protocol version',
    'The two sides have no protocol version in common.',
  ),
  HF_WRONG_CLUSTER: define(
    603,
    502,
    false,
    'not_applied',
    'Wrong cluster',
    'The peer belongs to another cluster.',
  ),
  HF_WRONG_NODE: define(
    604,
    502,
    false,
    'not_applied',
    'Wrong node',
    'An unexpected node answers at this address, or the node id is not a member.',
  ),
  HF_NODE_REMOVED: define(
    605,
    502,
    false,
    'not_applied',
    'Node was removed',
    'The node was removed from the cluster; its id is never reused.',
  ),
  HF_NODE_DISK_LOST: define(
    606,
    502,
    false,
    'not_applied',
    'Node has lost its disk',
    'The node id is registered with another data directory. A node that has lost its disk must join with a new id.',
  ),
  HF_NODE_DISK_STALE: define(
    607,
    502,
    false,
    'not_applied',
    'Node has an outdated disk',
    'The data directory is an older copy, such as a restored snapshot of its disk. The node has forgotten votes and writes, and must be replaced by one with a new id.',
  ),

  // 9xx: server errors.
  HF_INTERNAL: define(
    901,
    500,
    false,
    'unknown',
    'Internal error',
    'An internal error; the server log has the details.',
  ),
  HF_CORRUPTION: define(
    902,
    500,
    true,
    'not_applied',
    'Stored data is damaged',
    'A checksum does not match. Damaged data is never served; the block is repaired from a replica.',
  ),
} as const satisfies Readonly<Record<string, ErrorInfo>>;
