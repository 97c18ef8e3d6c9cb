import type { TransactionRequest } from '@holdfast/transport';
import { allSteps } from '@holdfast/wire';

/**
 * Limits and timing of the client. Every queue is bounded and every wait ends. Times are in milliseconds. Limits of the
 * protocol (keys, values, frames) are in `@holdfast/wire`.
 */

/** The cost of the calls that a client has in flight, in bytes. Further calls wait in the client (ADR 0172). */
export const FLOW_WINDOW_BYTES = { min: 64 * 1024, initial: 256 * 1024, max: 8 * 1024 * 1024 } as const;
/** What each key or message adds to the cost of a call, besides its bytes. So the window also limits the number of operations. */
export const FLOW_OPERATION_BYTES = 1024;
/** Likewise for a page of a statement, an interactive transaction, and a request for a queue or a rate limit. */
export const FLOW_REQUEST_BYTES = 4096;
/** The cost of a further batch of a large change. Four fit into the smallest window, so that they do not queue for a whole deadline. */
export const FLOW_BATCH_BYTES = 16 * 1024;
/** Each kind of call can have this much in flight although the window is full. */
export const FLOW_LANE_RESERVE_BYTES = 16 * 1024;
/** The window shrinks when answers take longer than this, unless they also do so at its smallest size. */
export const FLOW_TARGET_MS = 100;
/** The share of the default deadline that the window accepts as latency, and for which a transaction keeps its room. */
export const FLOW_DEADLINE_SHARE = 0.2;
/** The window returns to its initial size after this time without calls. */
export const FLOW_IDLE_MS = 1000;
/** Interval between checks of the waiting calls, and between probes while no call is answered. */
export const FLOW_CHECK_MS = 100;
/** A check that is later than this shows that the event loop was blocked. That time does not count for the calls that wait. */
export const FLOW_BLOCKED_MS = 1000;
/** Pause of a refused call in addition to `Retry-After`; half of it is jitter. */
export const FLOW_PAUSE_MS = { base: 100, cap: 1000 } as const;
/** A call returns to the queue for at most so many default deadlines after its first send, or after a wait for a rate limit. */
export const FLOW_RESEND_DEADLINES_MAX = 6;
/** No call returns later than this after its first send. Its idempotency key lasts for five minutes, and that of a change for a day. */
export const FLOW_RESEND_MS_MAX = { call: 180_000, change: 3_600_000 } as const;

/** Most unsettled operations that bypass the flow control. Further ones are rejected with `HF_OVERLOADED`, outcome `not_applied`. */
export const PENDING_OPS_MAX = 262_144;
/** Bytes of keys and values of these operations. */
export const PENDING_BYTES_MAX = 64 * 1024 * 1024;
/**
 * A frame is closed when its operations have at least this size, so that small ones need not wait for many large ones.
 */
export const BATCH_BYTES_TARGET = 512 * 1024;
/**
 * Most operations sent to one node without a response. Further ones wait in its queue, where they can still be
 * rerouted.
 */
export const IN_FLIGHT_OPS_MAX = 32_768;
/** Most operations of another read level that are skipped in one pass over a queue. */
export const BATCH_SKIPS_MAX = 256;
/** Most unused objects kept for reuse. */
export const POOLED_OPS_MAX = 8192;

/** From the first byte sent to the end of the handshake. */
export const CONNECT_TIMEOUT_MS = 1000;
/** Interval between checks of a connection. */
export const LIVENESS_CHECK_MS = 250;
/** Silence after which a peer with outstanding responses is pinged. */
export const SILENCE_IN_FLIGHT_MS = 250;
/** Silence after which an idle peer is pinged. */
export const SILENCE_IDLE_MS = 2000;
/** Silence after a ping: the connection is dead. */
export const PING_TIMEOUT_MS = 750;
/** Slowest connection, in bytes per millisecond, that is not taken for dead while it sends a large frame. */
export const LINK_BYTES_PER_MS_MIN = 250;

/** A relay to a leader is tried for this long after a failure of the direct connection. */
export const RELAY_AFTER_FAILURE_MS = 2000;
/** Least time between two attempts to find a relay to one node. */
export const RELAY_RETRY_MS = 500;
/** Pause between the probes of the direct path while a connection is relayed. */
export const RELAY_PROBE_MS = 2000;
/** Before the return to the direct path, new requests wait for at most `hold`, until a check finds the earlier ones answered. */
export const RELAY_RETURN_MS = { hold: 500, check: 10 } as const;

/** Consecutive failures that open the circuit of a node; a lost connection opens it at once. */
export const BREAKER_FAILURES_MAX = 5;
/** First and longest duration of an open circuit (full jitter). */
export const BREAKER_OPEN_MS = { base: 20, cap: 1000 } as const;
/** A deadline counts as a failure of the node only if the node had this much time to respond. */
export const SLOW_ANSWER_MS = 1000;
/** A probe without a result is dropped after this. */
export const BREAKER_PROBE_MS = 1000;

/** Delay before the first search for a lost leader: about the duration of an election. */
export const SEARCH_FIRST_MS = { min: 10, max: 20 } as const;
/** Delay between rounds of a search; half of it is jitter. */
export const SEARCH_ROUND_MS = { base: 16, cap: 100 } as const;
/** Silence of a node after which the next one is also asked. */
export const LEADER_SEARCH_TIMEOUT_MS = 100;

/**
 * Longest deadline of a call whose idempotency key may be forgotten after five minutes: the remaining time is for
 * repetitions by proxies. Keys of longer calls are stored for a day.
 */
export const BRIEF_CALL_MS_MAX = 120_000;

/** Delay between attempts for one operation (full jitter). */
export const RETRY_MS = { base: 10, cap: 500 } as const;
/** An attempt after `Retry-After` needs as much time before its deadline as that has asked for, but no more than this. */
export const REFUSED_ATTEMPT_MS = 1000;
/** Most attempts for one operation, without redirects, rejections by a node that is overloaded, and those of a write with an unknown outcome that no gateway answers. */
export const ATTEMPTS_MAX = 10;
/**
 * Most connections that may end during one operation, so that a request that crashes nodes does not reach all of them.
 */
export const CONNECTIONS_LOST_MAX = 4;
/** Most retries at once, and the part of a retry that each success adds. */
export const RETRY_BUDGET = { capacity: 256, earnedPerSuccess: 0.1 } as const;

/**
 * Delay before a weak read is also sent to a second replica: the 95th percentile of earlier reads, between `min` and
 * `max` milliseconds; `initial` until that is known.
 */
export const HEDGE_DELAY_MS = { initial: 20, min: 1, max: 200 } as const;
/** Most second reads at once, and the part that each weak read adds: a load of 5 % more. */
export const HEDGE_BUDGET = { capacity: 16, earnedPerSuccess: 0.05 } as const;

/** An older map is requested again, without delaying operations. */
export const MAP_AGE_MAX_MS = 5_000;
/** With an older map, a write waits for a new one, because the settings of the keyspace may have changed. @internal */
export const MAP_AGE_WRITES_MS = 2 * MAP_AGE_MAX_MS;
/** A map that no node has confirmed for this time is replaced by an older one. */
export const MAP_DOUBT_MS = 2 * MAP_AGE_MAX_MS;
/** Silence of a node after which another one is asked for the map. */
export const MAP_TIMEOUT_MS = 300;
/** The same for a linearizable map, for which the node asks the leader of `meta`, and that leader a majority. */
export const LINEARIZABLE_MAP_TIMEOUT_MS = 1500;
/** Both timeouts grow with each round in which no node has sent a map, up to this factor. */
export const MAP_TIMEOUT_FACTOR_MAX = 10;
/** Delay between failed requests for the map (full jitter). */
export const MAP_RETRY_MS = { base: 10, cap: 500 } as const;
/** Connections that are opened in advance when the nodes are known. */
export const WARM_NODES_MAX = 16;

/** Most operations in one explicit batch. */
export const BATCH_ENTRIES_MAX = 65_536;
/** Most operations in one request to a gateway, which accepts no more. */
export const REST_BATCH_OPS_MAX = 1000;
/** Most bytes of such a request: below the 1 MB that proxies accept by default. */
export const REST_BATCH_BYTES_MAX = 768 * 1024;
/** A larger value has its own request, where it needs no encoding. In bytes. */
export const REST_BATCH_VALUE_BYTES_MAX = 16 * 1024;
/** Most characters of the calls in one pipeline. With three bytes for each, a gateway still accepts the pipeline. */
export const PIPELINE_CHARS_MAX = 80 * 1024;
/** A call with a larger body has a request of its own, as a gateway requires. In bytes. */
export const PIPELINED_REQUEST_BYTES_MAX = 16 * 1024;
/** All calls have requests of their own while their responses are larger on average. In bytes. */
export const PIPELINED_RESPONSE_BYTES_MAX = 8 * 1024;
/** Most calls in one pipeline. A gateway accepts twice as many. */
export const PIPELINE_CALLS_MAX = 64;
/** The deadline at a gateway is earlier by this share, at most `msMax`, so that its error arrives in time. */
export const REST_RETURN = { share: 0.1, msMax: 250 } as const;
/** Time for the first probe of a gateway's readiness; each further one gets as much more. */
export const READY_PROBE_MS = 1500;
/** Most bytes of changes of one range that are sent to a watch and not consumed yet. */
export const WATCH_WINDOW_BYTES = 1024 * 1024;
/** Interval of the progress reports of a watch. A watch over several ranges delivers changes at this interval. */
export const WATCH_PROGRESS_MS = { alone: 1000, merged: 50 } as const;
/** Time to find the leader of a watched range. */
export const WATCH_FIND_MS = 2000;
/**
 * Most watches of one client over a gateway. Further ones end with `HF_OVERLOADED`.
 *
 * Each has a connection.
 */
export const STREAMS_MAX = 1024;
/** Time for a gateway to find the leaders of the ranges of a watch. */
export const STREAM_STAND_MS = 3000;
/** A gateway sends something at least every three seconds. After this silence it counts as dead. */
export const STREAM_SILENCE_MS = 7000;
/** A run of migrations is repeated until it has made no progress for so many default deadlines. */
export const MIGRATION_RETRY_DEADLINES = 6;

/** Rows per request of a `scan`. */
export const SCAN_PAGE_ROWS = 1000;

/** The default deadline of an interactive transaction with all its attempts, as a multiple of that of one operation. */
export const TRANSACTION_DEADLINES = 6;

/** Fixed size of an operation for the limits of the client, in bytes; at least that of its struct on the wire. */
export const OP_OVERHEAD_BYTES = 64;

/** Approximate size of the steps of a transaction. */
export function transactionBytes(transaction: TransactionRequest): number {
  let bytes = 0;
  for (const check of transaction.checks)
    bytes += OP_OVERHEAD_BYTES + check.key.length + (check.value?.length ?? 0);
  for (const { key, value, contentType } of allSteps(transaction)) {
    bytes += OP_OVERHEAD_BYTES + key.length + (value?.length ?? 0) + (contentType?.length ?? 0);
  }
  return bytes;
}
