import { type AbortSignalLike, keepExpiry } from '@holdfast/client';
import { type KeyspaceId, utf8 } from '@holdfast/io';
import { Condition, HoldfastError, OpKind, RestoreFlag } from '@holdfast/wire';
import { readStoredValue } from '../format/stored-value.ts';
import type { BackupWorld } from '../task.ts';
import { execute } from './patience.ts';
import { WritesUnderWay } from './writes-under-way.ts';

/**
 * Writes rows one by one, like other clients. For keyspaces with a unique index, where each row needs the exclusive right to
 * its values.
 */
export class SingleRows {
  readonly #world: Pick<BackupWorld, 'client' | 'clock'>;
  readonly #keyspace: KeyspaceId;
  readonly #onlyAbsent: boolean;
  readonly #name: string;
  readonly #signal: AbortSignalLike | undefined;
  readonly #writes = new WritesUnderWay();
  #rows = 0;

  /** @param name of the task: a repeated row is written once */
  constructor(
    world: Pick<BackupWorld, 'client' | 'clock'>,
    keyspace: KeyspaceId,
    flags: number,
    name: string,
    signal: AbortSignalLike | undefined,
  ) {
    this.#world = world;
    this.#keyspace = keyspace;
    this.#onlyAbsent = (flags & RestoreFlag.onlyAbsent) !== 0;
    this.#name = name;
    this.#signal = signal;
  }

  /** The highest revision of a write. */
  get revision(): number {
    return this.#writes.revision;
  }

  /** Returns a promise when the caller must wait. @throws HoldfastError HF_NOT_UNIQUE when another row has a value */
  add(key: Uint8Array, stored: Uint8Array): Promise<void> | undefined {
    const { contentType, value, expiresAtMs } = readStoredValue(stored.slice());
    const operation = {
      kind: OpKind.put,
      keyspace: this.#keyspace,
      key: key.slice(),
      value,
      contentType,
      ttlMs: keepExpiry(expiresAtMs),
      condition: this.#onlyAbsent ? Condition.absent : Condition.none,
      idempotencyKey: utf8(`${this.#name}/row/${++this.#rows}`),
      briefRecord: true,
    };
    const written = execute(this.#world, operation, this.#signal).then(
      ({ revision }) => revision,
      (error: unknown) => {
        // The key has a value, which stays.
        if (!(error instanceof HoldfastError) || error.code !== 'HF_PRECONDITION_FAILED') throw error;
        return 0;
      },
    );
    return this.#writes.add(written);
  }

  finish(): Promise<void> {
    return this.#writes.finish();
  }
}
