import {
  CLUSTER_RESTORE_KEY,
  COMPANION_PREFIX,
  decodeRestoreRecord,
  keyspaceRecordKey,
  SYSTEM_KEYSPACE_ID,
} from '@holdfast/catalog';
import { asError, decodeUtf8, keySuccessor, type KeyspaceId, utf8 } from '@holdfast/io';
import type { ChangeRecord, Transport, WatchHandle, WatchQuery } from '@holdfast/transport';
import { ChangeKind, OpKind } from '@holdfast/wire';
import { Call } from '../rows/call.ts';
import { REGISTRY } from './producer-rows.ts';

/** Entries in one page of the first scan. */
const PAGE_ROWS = 1000;
/** Every companion has a name in ASCII, so this is above all entries. */
const END = `${REGISTRY.key}\u0080`;
const SYSTEM = SYSTEM_KEYSPACE_ID as KeyspaceId;

/** Receives the events of a {@link RegistryWatch}. */
export interface RegistrySink {
  /** A producer exists, or has changed. An entry that has just been deleted can be reported too. */
  written(key: string, revision: number): void;
  deleted(key: string): void;
  /** A companion has been created, changed or deleted. Its deletion leaves its entries in the registry. */
  companionChanged(name: string): void;
  /** Nothing follows. @param error undefined if a restore has begun or ended */
  ended(error: Error | undefined): void;
}

/** Reports all entries of the registry, and then their changes. It reports nothing while a backup is restored into the cluster. */
export class RegistryWatch {
  readonly #transport: Transport;
  readonly #sink: RegistrySink;
  readonly #watches: WatchHandle[] = [];
  #isClosed = false;

  constructor(transport: Transport, sink: RegistrySink) {
    this.#transport = transport;
    this.#sink = sink;
    this.#start().catch((error: unknown) => this.#end(asError(error)));
  }

  close(): void {
    this.#isClosed = true;
    for (const watch of this.#watches) watch.cancel();
  }

  async #start(): Promise<void> {
    // A restore writes rows with old revisions, which no watch reports, and an entry can arrive before its definition.
    const key = CLUSTER_RESTORE_KEY;
    await this.#watch({ keyspace: SYSTEM, start: key, end: keySuccessor(key) }, () => this.#end(undefined));
    const restore = await new Call(this.#transport, {}).execute({ kind: OpKind.get, keyspace: SYSTEM, key });
    if (this.#isClosed || (restore.found && decodeRestoreRecord(restore.value)?.state !== 'done')) return;
    const [start, end] = [COMPANION_PREFIX, `${COMPANION_PREFIX}\u0080`].map(keyspaceRecordKey);
    await this.#watch({ keyspace: SYSTEM, start, end }, (change) =>
      this.#sink.companionChanged(COMPANION_PREFIX + (decodeUtf8(change.key.subarray(start.length)) ?? '')),
    );
    await this.#watch(
      { keyspace: REGISTRY.keyspace, start: utf8(REGISTRY.key), end: utf8(END) },
      (change) => {
        const entry = decodeUtf8(change.key) ?? '';
        if (change.kind === ChangeKind.put) this.#sink.written(entry, change.revision);
        else this.#sink.deleted(entry);
      },
    );
    for (let after: string | undefined; ;) {
      const limits = { after, rowsMax: PAGE_ROWS, keysOnly: true };
      const { rows, isComplete } = await new Call(this.#transport, {}).scan(REGISTRY, limits);
      if (this.#isClosed) return;
      for (const row of rows) this.#sink.written(row.key, row.revision);
      if (isComplete) return;
      after = rows.at(-1)?.key;
    }
  }

  /** Resolves when the watch has begun. */
  #watch(query: Omit<WatchQuery, 'after'>, changed: (change: ChangeRecord) => void): Promise<void> {
    return new Promise((resolve) => {
      const watch = this.#transport.watch(
        { ...query, after: 0 },
        {
          change(change) {
            watch.taken(change);
            changed(change.record);
          },
          progress: () => resolve(),
          ended: (error) => this.#end(error),
        },
      );
      this.#watches.push(watch);
    });
  }

  #end(error: Error | undefined): void {
    if (this.#isClosed) return;
    this.close();
    this.#sink.ended(error);
  }
}
