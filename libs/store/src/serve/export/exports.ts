import { EMPTY_BYTES, intersection, Slots } from '@holdfast/io';
import { IDEMPOTENCY_BRIEF_WINDOW_MS, OpKind, readExportedVersions, StoredRowsBuilder } from '@holdfast/wire';
import { keyspaceRowBounds } from '../../range/state/indexes/row-bounds.ts';
import type { NodeContext } from '../../base/node-context.ts';
import type { Ranges } from '../../range/ranges.ts';
import type { Replica } from '../../range/replica.ts';
import type { DataCall } from '../../base/peers/data-call.ts';
import { refusesMoved } from '../requests/refuses-moved.ts';
import { dataKey } from '../../base/tree-keys.ts';
import { ExportPace } from './export-pace.ts';
import { exportRecords, exportRows } from './export-page.ts';

/** Maximum number of concurrent exports for backups, which have a low priority. */
const EXPORTS_MAX = 2;

type ExportContext = Pick<NodeContext, 'tree' | 'clock' | 'hybridClock'>;

/** Reads pages of stored versions for backups. */
export class Exports {
  readonly #context: ExportContext;
  readonly #ranges: Pick<Ranges, 'wake'>;
  readonly #slots = new Slots(EXPORTS_MAX);
  readonly #pace: ExportPace;
  /** One per concurrent export, reused. */
  readonly #idle: StoredRowsBuilder[] = [];

  constructor(context: ExportContext, ranges: Pick<Ranges, 'wake' | 'values'>) {
    this.#context = context;
    this.#ranges = ranges;
    this.#pace = new ExportPace(context.clock, () => {
      let entries = 0;
      for (const replica of ranges.values()) entries += replica.applied.index;
      return entries;
    });
  }

  /**
   * Reads the page that the operation requests, also of a closed keyspace: it may have been open at the revision of the
   * backup.
   * @param answer called with the page, unless the operation was rejected; the bytes are valid during the call
   */
  read(
    call: DataCall,
    op: number,
    replica: Replica,
    revision: number,
    answer: (page: Uint8Array) => void,
  ): Promise<void> {
    return this.#slots.run(() => this.#pace.run(() => this.#read(call, op, replica, revision, answer)));
  }

  async #read(
    call: DataCall,
    op: number,
    replica: Replica,
    revision: number,
    answer: (page: Uint8Array) => void,
  ): Promise<void> {
    const { tree, hybridClock, clock } = this.#context;
    if (!call.stillWants(op, clock.monotonicMs()) || refusesMoved(call, op, replica)) return;
    const { reader } = call;
    const versions = readExportedVersions(reader.value(op));
    if (versions === undefined || revision === 0) {
      call.refuse(op, 'HF_BAD_REQUEST', { detail: 'an export needs its revisions' });
      return;
    }
    if (replica.isLeader && replica.completeRevision < revision) {
      // Followers can serve the next pages once they have this confirmation that no version is missing.
      replica.closeRevision(hybridClock.read());
      this.#ranges.wake(replica);
    }
    const exported = { ...versions, revision };
    const keyspace = reader.keyspaceId(op);
    const [key, endKey] = [reader.key(op), reader.endKey(op)];
    const end = endKey.length === 0 ? dataKey(keyspace + 1, EMPTY_BYTES) : dataKey(keyspace, endKey);
    const bounds = intersection(
      { start: dataKey(keyspace, key), end },
      keyspaceRowBounds(replica.descriptor, keyspace),
    );
    const rows = this.#idle.pop() ?? new StoredRowsBuilder();
    const validAtMs = hybridClock.time.nowMs() + IDEMPOTENCY_BRIEF_WINDOW_MS;
    try {
      const value =
        reader.kind(op) === OpKind.exportRecords
          ? await exportRecords(rows, tree, replica.id, key, exported, validAtMs)
          : await exportRows(rows, tree, bounds, exported);
      answer(value);
    } finally {
      rows.reset();
      this.#idle.push(rows);
    }
  }
}
