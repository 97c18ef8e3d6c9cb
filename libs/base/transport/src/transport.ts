import type { Cancel, Clock, Random, KeyspaceId, NodeId, RangeId } from '@holdfast/io';
import { type HoldfastError, type RangeDescriptor } from '@holdfast/wire';
import type { Operation } from './operation.ts';
import type { WatchHandle, WatchQuery, WatchSink } from './watch-query.ts';
import type { OpSink } from './op-result.ts';

/**
 * An operation in progress, for {@link Transport.cancel}. Objects are reused; the serial distinguishes the operations.
 */
export interface Ticket {
  readonly serial: number;
}

/** The state of the cluster as seen over the connections to its nodes. */
export interface ClusterTopology {
  /** Hexadecimal; empty before the first response. */
  readonly cluster: string;
  /** Nodes with an open connection. */
  readonly connected: readonly NodeId[];
  /** Those of them whose connection goes through another node, because the direct one has failed. */
  readonly relayed: readonly { readonly node: NodeId; readonly via: NodeId }[];
  /** Nodes that get no requests after repeated failures, except for a probe (open circuit). */
  readonly suspended: readonly NodeId[];
  /** The leader of each range; 0 = unknown. */
  readonly leaders: readonly { readonly range: RangeId; readonly leader: NodeId | 0 }[];
  /** The map that operations follow, in the order of its keys: see `range-key.ts`. */
  readonly ranges: readonly RangeEntry[];
  /** Leaderless keyspaces with a connected replica: they need no majority of the nodes. */
  readonly leaderless: readonly KeyspaceId[];
  /** Repetitions that failed requests can still cause at once. Successes earn more. */
  readonly retriesLeft: number;
  /** How far the wall clock of this process is ahead of the time of the cluster, in milliseconds. Undefined before its first write. */
  readonly clockOffsetMs?: number | undefined;
}

/** Includes the internal keyspaces. */
export interface KnownKeyspaces {
  readonly keyspaceCount: number;
  /** Only a leaderless keyspace has `replicas`. */
  keyspace(nameOrId: string | KeyspaceId): { readonly name: string; readonly replicas?: unknown } | undefined;
}

/** A part of an interval of keys, in one range. */
export interface RangePart {
  readonly start: Uint8Array;
  /** Empty: the end of the keyspace. */
  readonly end: Uint8Array;
  readonly keyspaceId: KeyspaceId;
  readonly range: RangeId;
  /** Of the range, in the map. */
  readonly generation: number;
  /** 0 when unknown. */
  readonly leader: NodeId | 0;
}

/**
 * Sends operations to a cluster and returns their results: the engine with frames to the nodes, REST with requests to a
 * gateway. Keyspaces, batches and scans use this interface.
 */
export interface Transport {
  readonly clock: Clock;
  /** For the jitter of retries. */
  readonly random: Random;
  /** Default deadline in milliseconds. */
  readonly deadlineMs: number;
  /** Number of unsettled operations. */
  readonly pendingOps: number;
  /** Why the last connection failed, while none has worked yet. */
  readonly lastError: HoldfastError | undefined;
  /** Undefined when a gateway stands between. */
  readonly topology: ClusterTopology | undefined;

  /** How long the operations of a tenant currently wait to be sent, in milliseconds. Absent if the transport has no tenants. */
  getBacklogMs?(tenant: number): number;

  /**
   * Calls back once operations have somewhere to go (with nothing), or when that is hopeless (with the reason).
   *
   * @returns forgets the callback
   */
  whenReady(callback: ReadyCallback): Cancel;

  /**
   * Opens a connection to each known node that has none. Otherwise, only an operation for a node does that. Resolves when
   * all attempts have succeeded or failed, or after `timeoutMs`. Has no effect when a gateway stands between.
   */
  connectAll(timeoutMs: number): Promise<void>;

  /**
   * Takes over an operation. Its sink is called exactly once, at the latest shortly after its deadline, and never
   * before this returns. Undefined when the operation was rejected at once; the sink gets the error all the same.
   */
  submit(operation: Operation, sink: OpSink, tag: number): Ticket | undefined;

  /** Gives up an operation of this transport, if its ticket still has this serial. */
  cancel(ticket: Ticket, serial: number, cause: unknown): void;

  /** Watches changes until the handle is cancelled or the sink gets the end. Resumes by itself where it can. */
  watch(query: WatchQuery, sink: WatchSink): WatchHandle;

  /**
   * The parts of `[start, end)` that one range holds each, in order; undefined while they are not known, or when the way
   * leads through a gateway.
   *
   * @param countMax only the first ones; default: all
   */
  parts(
    keyspace: string | KeyspaceId,
    start: Uint8Array,
    end: Uint8Array,
    countMax?: number,
  ): readonly RangePart[] | undefined;

  /** The keyspaces of the current map, which can be old; undefined if there is none. */
  readonly knownKeyspaces?: KnownKeyspaces | undefined;

  /** Fails everything under way and closes every connection. */
  close(): void;
}

/** The part of a transport that runs operations. */
export type Submitter = Pick<Transport, 'submit' | 'cancel' | 'clock' | 'deadlineMs'>;

/** Called without an argument when operations are possible, or with the reason why they never will be. */
export type ReadyCallback = (failure: HoldfastError | undefined) => void;

/** One range in a map. Its bounds are range keys. */
export type RangeEntry = RangeDescriptor;
