import {
  CLUSTER_RESTORE_KEY,
  decodeRestoreRecord,
  KEYSPACE_CHANGES_KEY,
  SYSTEM_KEYSPACE_ID,
} from '@holdfast/catalog';
import { decodeInt64, encodeInt64, type KeyspaceId, type NodeId, type Revision, utf8 } from '@holdfast/io';
import {
  asIs,
  type CallOptions,
  execute,
  type Fence,
  type Operation,
  type OperationWithout,
  type OpResult,
  readInterval,
  type RequestedStep,
  type RowInterval,
  type Transport,
} from '@holdfast/transport';
import { Condition, Consistency, HoldfastError, OpKind } from '@holdfast/wire';

/** A decoded record, with the revision that a compare-and-set of it must name. */
export interface StoredRecord<R> {
  readonly record: R;
  readonly revision: Revision;
}

/** Requires that a key still has this revision; 0: that it has no value. */
export interface RecordCheck {
  readonly key: Uint8Array;
  readonly revision: number;
}

/** Options of a change of a keyspace, an index or a schema. */
export interface DefinitionOptions extends CallOptions {
  /**
   * A lock, or its keyspace, name and token. The change fails with `HF_LOCK_NOT_HELD` if that grant has ended, so a delayed request
   * cannot undo the work of a later holder.
   */
  readonly fence?: Fence;
}

export interface ConditionalOptions extends DefinitionOptions {
  /** See `checkVersion`. Gateways set it for `If-Match`. @internal */
  readonly ifVersion?: number | undefined;
}

/** The longest wait for a node to apply a change of the records, in milliseconds. */
const SPREAD_MS_MAX = 2000;

function capDeadline({ deadlineMs = SPREAD_MS_MAX, signal }: CallOptions): CallOptions {
  return { deadlineMs: Math.min(deadlineMs, SPREAD_MS_MAX), signal };
}

/** Records in the system keyspace, or in an internal one. Each call has the deadline of its options. */
export class ClusterRecords<R> {
  readonly #transport: Transport;
  readonly #decode: (bytes: Uint8Array) => R | undefined;
  readonly #keyspace: string | KeyspaceId;

  /** @param decode returns undefined for any other bytes */
  constructor(
    transport: Transport,
    decode: (bytes: Uint8Array) => R | undefined,
    keyspace: string | KeyspaceId = SYSTEM_KEYSPACE_ID as KeyspaceId,
  ) {
    this.#transport = transport;
    this.#decode = decode;
    this.#keyspace = keyspace;
  }

  async read(key: Uint8Array, options: CallOptions): Promise<StoredRecord<R> | undefined> {
    const { found, value, revision } = await this.#execute({ kind: OpKind.get, key }, options);
    const record = found ? this.#decode(value) : undefined;
    return record === undefined ? undefined : { record, revision };
  }

  /** The records of an interval, in its order. */
  async list(
    interval: RowInterval,
    options: CallOptions,
    level: Pick<Operation, 'consistency'> = {},
  ): Promise<readonly StoredRecord<R>[]> {
    const found: StoredRecord<R>[] = [];
    await readInterval(
      interval,
      (page) => this.#execute({ ...page, ...level }, options),
      ({ value, revision }) => {
        const record = this.#decode(value);
        if (record !== undefined) found.push({ record, revision });
      },
    );
    return found;
  }

  /**
   * Waits until these nodes act on the records of `revision`. A node that does not respond within two seconds is skipped, because it
   * is probably down.
   *
   * @returns the nodes that respond, but have not got there
   */
  async spread(revision: number, nodes: readonly NodeId[], options: CallOptions): Promise<readonly NodeId[]> {
    const reaches = (node: NodeId, minRevision: number): Promise<boolean> => {
      const read = { kind: OpKind.get, key: KEYSPACE_CHANGES_KEY, consistency: Consistency.eventual };
      return this.#execute({ ...read, node, minRevision }, capDeadline(options)).then(
        () => true,
        () => false,
      );
    };
    const lagging = Array.from(new Set(nodes), async (node) => {
      const [isCurrent, responds] = await Promise.all([reaches(node, revision), reaches(node, 0)]);
      return responds && !isCurrent ? [node] : [];
    });
    return (await Promise.all(lagging)).flat();
  }

  /** The nodes that can accept a write to a range, or send a map to this client. */
  listServingNodes(): readonly NodeId[] {
    const { connected = [], ranges = [] } = this.#transport.topology ?? {};
    return [...connected, ...ranges.flatMap(({ replicas }) => replicas)];
  }

  /** Waits for up to two seconds until this client has a new range map. */
  async refreshMap(options: CallOptions): Promise<void> {
    const read = { kind: OpKind.get, key: KEYSPACE_CHANGES_KEY, needsNewMap: true };
    await this.#execute(read, capDeadline(options)).catch(() => undefined);
  }

  async delete(key: Uint8Array, options: CallOptions): Promise<void> {
    await this.#execute({ kind: OpKind.delete, key }, options);
  }

  /** Increments a counter and returns it. */
  async count(key: Uint8Array, options: CallOptions): Promise<number> {
    const value = encodeInt64(1);
    const counted = await this.#execute({ kind: OpKind.increment, key, value }, options);
    return decodeInt64(counted.value);
  }

  /**
   * Executes the steps if the record at `key` has the revision `before`; 0: if there is none.
   *
   * A fence is checked after the caller has read that revision. If a later holder of the lock changes the record, it does so after
   * that check, and this write then either precedes the change or fails. So the system keyspace needs no transaction across ranges.
   *
   * @param other a second record that must be unchanged
   * @returns undefined after a concurrent change
   */
  async write(
    key: Uint8Array,
    before: number,
    steps: readonly RequestedStep[],
    options: DefinitionOptions & Pick<Operation, 'meter'>,
    other?: RecordCheck,
  ): Promise<Revision | undefined> {
    await this.#checkFence(options);
    const checks = [{ key, revision: before }, ...(other === undefined ? [] : [other])].map((check) => ({
      ...check,
      condition: Condition.revisionEquals,
    }));
    const transaction = { checks, success: steps, failure: [] };
    const result = await this.#execute(
      { kind: OpKind.transaction, key, transaction, meter: options.meter },
      options,
    );
    return result.succeeded ? result.revision : undefined;
  }

  async #checkFence({ fence, deadlineMs, signal }: DefinitionOptions): Promise<void> {
    if (fence === undefined) return;
    const transaction = { checks: [], success: [], failure: [], fences: [fence] };
    const place = { keyspace: fence.keyspace, key: utf8(fence.name) };
    await execute(
      this.#transport,
      { kind: OpKind.transaction, ...place, transaction, deadlineMs },
      asIs,
      signal,
    );
  }

  #execute(operation: OperationWithout<'keyspace'>, { deadlineMs, signal }: CallOptions): Promise<OpResult> {
    return execute(this.#transport, { ...operation, keyspace: this.#keyspace, deadlineMs }, asIs, signal);
  }
}

/**
 * A complete restore assigns the ids of keyspaces and indexes, and writes their records again when it is repeated.
 *
 * @throws HoldfastError `HF_CONFLICT` until it is complete
 */
export async function checkNotRestoring(transport: Transport, options: CallOptions): Promise<void> {
  const stored = await new ClusterRecords(transport, decodeRestoreRecord).read(CLUSTER_RESTORE_KEY, options);
  if (stored !== undefined && stored.record.state !== 'done')
    throw new HoldfastError('HF_CONFLICT', { detail: 'a backup is being restored into this cluster' });
}
