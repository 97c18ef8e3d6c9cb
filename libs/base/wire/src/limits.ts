/**
 * Limits of the protocol. Every input has one, with a unit and a test. Lowering one breaks peers that use the old one;
 * raising one needs a new protocol version.
 */

/** A whole frame including its header, in bytes. Checked before any memory is allocated for it. */
export const FRAME_BYTES_MAX = 16 * 1024 * 1024;
/** A frame before the end of the handshake, in bytes. Limits the memory for unknown peers. */
export const HANDSHAKE_FRAME_BYTES_MAX = 16 * 1024;
/** From the start of a connection to the end of its handshake, in milliseconds. A peer can vanish silently. */
export const HANDSHAKE_MS_MAX = 5000;
/** Operations in one batch. Indexes are sent as u16. */
export const BATCH_OPS_MAX = 4096;
/** A key, in bytes of UTF-8. */
export const KEY_BYTES_MAX = 4096;
/** The size of a value, in bytes. */
export const VALUE_BYTES_MAX = 1024 * 1024;
/**
 * The JSON Patch of a put, in bytes.
 *
 * It has room for the largest value, and for what a model says about that.
 */
export const PATCHED_PUT_BYTES_MAX = 1536 * 1024;
/** Steps of one transaction, checks included. */
export const TRANSACTION_STEPS_MAX = 21_000;
/**
 * The same until the upgrade from 0.1.0 is finalized.
 *
 * Background work keeps to it, so that it delays no request for long.
 */
export const SMALL_TRANSACTION_STEPS_MAX = 1100;
/** The first version of the protocol and of commands that has larger transactions. */
export const LARGE_TRANSACTION_VERSION = 7;
/** Most keys of one `POST …/keys`. With a check for each, they still fit into a transaction. */
export const ROW_BLOCK_ROWS_MAX = 10_000;
/** Longest time for which a leader reserves what a failed transaction has read, in milliseconds. */
export const RESERVATION_MS = 2000;
/** The steps of one transaction, and its response, in bytes. */
export const TRANSACTION_BYTES_MAX = 8 * 1024 * 1024;
/**
 * The keys of one transaction together, in bytes.
 *
 * A node compares and hashes each of them many times, in one piece of work.
 */
export const TRANSACTION_KEY_BYTES_MAX = 2 * 1024 * 1024;
/** The keys of a transaction together until the upgrade from 0.1.0 is finalized, and in background work, in bytes. */
export const SMALL_TRANSACTION_KEY_BYTES_MAX = 512 * 1024;
/** Rows of a backup in one request, in bytes. Nodes can write them as a table of their own. */
export const RESTORED_ROWS_BYTES_TARGET = 6 * 1024 * 1024;
/** Most bytes of the rows in one request of a restore: the usual size and one more page of rows, or a page of records. */
export const RESTORED_ROWS_BYTES_MAX = 11 * 1024 * 1024;
/** Keys that one range deletion removes. The client repeats it for the rest. */
export const DELETE_RANGE_KEYS_MAX = 1000;
/** Keys that one counting scan reads. The client repeats it for the rest. */
export const COUNT_ROWS_MAX = 100_000;
/** The length of a content type, in bytes. */
export const CONTENT_TYPE_BYTES_MAX = 255;
/** The length of an idempotency key, in bytes. */
export const IDEMPOTENCY_KEY_BYTES_MAX = 255;
/** How long the outcome of a write with an idempotency key is stored, in milliseconds. */
export const IDEMPOTENCY_WINDOW_MS = 24 * 60 * 60 * 1000;
/**
 * The same for a key that a client library created for the attempts of one call, in milliseconds. Longer than such a
 * call, and longer than proxies repeat it.
 */
export const IDEMPOTENCY_BRIEF_WINDOW_MS = 5 * 60 * 1000;

/**
 * The response of a transaction that is stored for retries, in bytes.
 *
 * For a larger one, the record only says that the transaction was applied.
 */
export const RECORD_PAYLOAD_BYTES_MAX = 64 * 1024;
/** Explanation of an error, in bytes of UTF-8. Longer ones are truncated. */
export const DETAIL_BYTES_MAX = 512;
/** A keyspace's name, in bytes of UTF-8. */
export const KEYSPACE_NAME_BYTES_MAX = 128;
/** The time to live of a value, in milliseconds: ten years. */
export const TTL_MS_MAX = 10 * 365 * 24 * 60 * 60 * 1000;
/** Latest time of expiry that a put can name, in milliseconds since 1970: in the year 4199. */
export const EXPIRES_AT_MS_MAX = 2 ** 46;
/** An element of a set, in bytes of UTF-8. */
export const ELEMENT_BYTES_MAX = 1024;
/** Elements that one change of a set adds and removes. */
export const CHANGED_ELEMENTS_MAX = 1000;
/** The longest deadline over a direct connection, in milliseconds. */
export const DEADLINE_MS_MAX = 60 * 60 * 1000;
/** Default deadline of a request, in milliseconds. */
export const DEADLINE_MS_DEFAULT = 5000;
/** Rows in one response to a scan. */
export const SCAN_ROWS_MAX = 10_000;
/** Bytes of rows in one response to a scan. The first row is always included. */
export const SCAN_BYTES_MAX = 4 * 1024 * 1024;
/**
 * Versions that one response to a scan reads, returned or not: about 20 ms of work, with turns for other requests. The
 * response then ends early, with fewer rows or none, and a key to continue from.
 */
export const SCAN_READS_MAX = 200_000;
/** Watches that one frame of changes can address. */
export const WATCHES_PER_FRAME_MAX = 1024;
/** Raft messages in one frame. */
export const RAFT_MESSAGES_MAX = 65_536;
/** Members of one range, voters and learners together. In `meta`, every node of the cluster is one. */
export const REPLICAS_MAX = 1000;
/** Most replicas of a leaderless keyspace. */
export const LEADERLESS_REPLICAS_MAX = 7;
/** The name of a zone, in bytes. */
export const ZONE_BYTES_MAX = 64;
/** Data of one snapshot chunk, in bytes. */
export const SNAPSHOT_CHUNK_BYTES_MAX = 1024 * 1024;
/** `host:port`, in bytes. */
export const ADDRESS_BYTES_MAX = 300;
/** A bearer token, in bytes. */
export const TOKEN_BYTES_MAX = 8192;
/** Name and version of a peer's software, in bytes. */
export const AGENT_BYTES_MAX = 128;
/** Bytes in a ping, which the pong returns. */
export const PING_BYTES_MAX = 64;
/** A cluster id, in bytes. Always exactly this. */
export const CLUSTER_ID_BYTES = 16;
