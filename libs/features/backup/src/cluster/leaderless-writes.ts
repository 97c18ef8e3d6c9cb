import type { KeyspaceValues } from '@holdfast/catalog';
import {
  type AbortSignalLike,
  type ChangeSetOperation,
  type Exact,
  keepExpiry,
  type KeyWrite,
  type Operation,
  type OperationWithout,
} from '@holdfast/client';
import { decodeUtf8, equalBytes, type KeyspaceId, toDataView } from '@holdfast/io';
import {
  CHANGED_ELEMENTS_MAX,
  Consistency,
  encodeSetChange,
  HoldfastError,
  OpKind,
  readJoinedRecords,
} from '@holdfast/wire';
import { readStoredValue } from '../format/stored-value.ts';
import type { BackupWorld } from '../task.ts';
import { CONCURRENT_VALUES_TYPE } from './leaderless-rows.ts';
import { execute, retrying } from './retry.ts';
import { InFlightWrites } from './in-flight-writes.ts';

/** An increment without a known outcome is taken back, and sent again. */
const ATTEMPTS_MAX = 5;

type Step = OperationWithout<'keyspace' | 'key', KeyWrite | Exact<ChangeSetOperation>>;

/**
 * Writes rows into a leaderless keyspace with new revisions, each on a majority of the replicas. They keep their expiry, and
 * neither the limits nor the default time to live of the keyspace apply. What a key had before is replaced.
 */
export class LeaderlessWrites {
  readonly #world: Pick<BackupWorld, 'client' | 'clock'>;
  readonly #keyspace: KeyspaceId;
  readonly #values: KeyspaceValues;
  readonly #signal: AbortSignalLike | undefined;
  readonly #isCompleteRestore: boolean;
  readonly #writes = new InFlightWrites();
  #consistency: Promise<Consistency> | undefined;

  /** @param values of the rows and of the keyspace */
  constructor(
    world: Pick<BackupWorld, 'client' | 'clock'>,
    keyspace: KeyspaceId,
    values: KeyspaceValues,
    signal: AbortSignalLike | undefined,
    isCompleteRestore: boolean,
  ) {
    this.#isCompleteRestore = isCompleteRestore;
    this.#world = world;
    this.#keyspace = keyspace;
    this.#values = values;
    this.#signal = signal;
  }

  /** The highest revision of a write. */
  get revision(): number {
    return this.#writes.revision;
  }

  /** Returns a promise when the caller must wait. */
  add(key: Uint8Array, stored: Uint8Array): Promise<void> | undefined {
    return this.#writes.add(this.#write(key.slice(), stored.slice()));
  }

  finish(): Promise<void> {
    return this.#writes.finish();
  }

  async #write(key: Uint8Array, stored: Uint8Array): Promise<number> {
    for (let attempt = 1; ; attempt++) {
      // Values that merge would do so with what is there.
      let revision = this.#values === 'latest' ? 0 : await this.#execute({ kind: OpKind.delete }, key, 0);
      try {
        for (const step of this.#toSteps(stored)) revision = await this.#execute(step, key, revision);
        return revision;
      } catch (error) {
        const isUnknown = error instanceof HoldfastError && error.outcome === 'unknown' && error.retryable;
        if (!isUnknown || attempt === ATTEMPTS_MAX) throw error;
      }
    }
  }

  /** @param after the revision before it */
  async #execute(step: Step, key: Uint8Array, after: number): Promise<number> {
    const consistency = await (this.#consistency ??= this.#chooseConsistency());
    const place = { keyspace: this.#keyspace, key, consistency, minRevision: after };
    const operation: Operation = {
      ...place,
      ...step,
      ignoresLimits: true,
      isCompleteRestore: this.#isCompleteRestore,
    };
    const { client } = this.#world;
    const { revision } =
      step.kind === OpKind.increment
        ? await client.execute(operation, this.#signal)
        : await execute(this.#world, operation, this.#signal);
    return revision;
  }

  /** A cluster of one node cannot reach the quorum of a higher replication factor, so it writes to its only replica. */
  async #chooseConsistency(): Promise<Consistency> {
    const members = await retrying(this.#world, this.#signal, () => this.#world.client.cluster.members());
    return members.length === 1 ? Consistency.one : Consistency.quorum;
  }

  #toSteps(stored: Uint8Array): readonly Step[] {
    const { contentType, value } = readStoredValue(stored);
    if (this.#values === 'counter') return [{ kind: OpKind.increment, value: encodeOperand(value) }];
    if (this.#values === 'set') return toSetChanges(value);
    const isJoined = equalBytes(contentType, CONCURRENT_VALUES_TYPE);
    return (isJoined ? readJoinedRecords(value) : [stored]).flatMap((each) => this.#toPut(each));
  }

  #toPut(stored: Uint8Array): readonly Step[] {
    const { contentType, value, expiresAtMs } = readStoredValue(stored);
    const leftMs = expiresAtMs - this.#world.clock.wallMs();
    if (expiresAtMs !== 0 && leftMs <= 0) return [];
    return [{ kind: OpKind.put, value, contentType, ttlMs: keepExpiry(expiresAtMs) }];
  }
}

function encodeOperand(json: Uint8Array): Uint8Array {
  const operand = new Uint8Array(8);
  toDataView(operand).setBigInt64(0, BigInt(decodeUtf8(json) ?? '0'), true);
  return operand;
}

function toSetChanges(json: Uint8Array): readonly Step[] {
  const elements = JSON.parse(decodeUtf8(json) ?? '[]') as readonly string[];
  const steps: Step[] = [];
  for (let i = 0; i < elements.length; i += CHANGED_ELEMENTS_MAX) {
    const add = elements.slice(i, i + CHANGED_ELEMENTS_MAX);
    steps.push({ kind: OpKind.changeSet, value: encodeSetChange({ add }) });
  }
  return steps;
}
