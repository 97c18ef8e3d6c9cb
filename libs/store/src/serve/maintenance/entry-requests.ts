import { EMPTY_BYTES } from '@holdfast/io';
import {
  Consistency,
  type DataRequestReader,
  encodeEntryStatus,
  type EntryRequest,
  HoldfastError,
  OpKind,
  ProtocolError,
  readMaintenanceRequest,
} from '@holdfast/wire';
import type { DataCall } from '../../base/peers/data-call.ts';
import type { FailedEntries } from '../../range/failed-entries.ts';
import type { Ranges } from '../../range/ranges.ts';
import type { Replica } from '../../range/replica.ts';
import { refuseWhatFails } from '../requests/failed-read.ts';

/** Undefined for every other operation, and for a malformed one. */
export function readEntryRequest(reader: DataRequestReader, op: number): EntryRequest | undefined {
  if (reader.kind(op) !== OpKind.maintenance) return undefined;
  try {
    const request = readMaintenanceRequest(reader.value(op));
    return 'entry' in request ? request : undefined;
  } catch (error) {
    if (error instanceof ProtocolError) return undefined;
    throw error;
  }
}

/** Executes the steps with which an operator skips an entry. They concern the replica on this node, and need no leader. */
export class EntryRequests {
  readonly #ranges: Pick<Ranges, 'get' | 'wake'>;
  readonly #failedEntries: FailedEntries;

  constructor(ranges: Pick<Ranges, 'get' | 'wake'>, failedEntries: FailedEntries) {
    this.#ranges = ranges;
    this.#failedEntries = failedEntries;
  }

  execute(call: DataCall, op: number, request: EntryRequest): void {
    const replica = this.#ranges.get(call.reader.rangeId(op));
    if (replica === undefined) return call.refuse(op, 'HF_WRONG_RANGE');
    const answered = this.#change(replica, request).then(
      () => {
        const { applier, descriptor } = replica;
        const { voters, votersOutgoing, learners } = descriptor.conf;
        const value = encodeEntryStatus({
          applied: applier.applied.index,
          stoppedAt: applier.failure?.index ?? 0,
          mayHaveApplied:
            applier.mayHaveApplied(request.entry) || applier.isStoppedAtResolutions(request.entry),
          members: [...new Set([...voters, ...votersOutgoing, ...learners])],
        });
        const response = { value, contentType: EMPTY_BYTES, expiresAtMs: 0 };
        return call.found(op, applier.applied.revision, response, Consistency.eventual, 0, 0);
      },
      (error: unknown) => {
        if (!(error instanceof HoldfastError)) throw error;
        call.refuse(op, error.code, { detail: error.detail ?? '' });
      },
    );
    refuseWhatFails(this.#ranges, call, op, replica, answered);
  }

  async #change(replica: Replica, { kind, entry: index }: EntryRequest): Promise<void> {
    const { id: range, applier } = replica;
    if (kind === 'inspect-entry' || index <= applier.applied.index) return;
    const record = this.#failedEntries.find(range, index);
    if (kind === 'fence-entry') {
      // The entry in progress can be this one.
      if (applier.applying)
        throw new HoldfastError('HF_OVERLOADED', { detail: 'the replica is applying an entry' });
      const state = record?.state === 'skipped' ? 'skipped' : 'fenced';
      return this.#failedEntries.put({ range, index, state, mayHaveApplied: applier.mayHaveApplied(index) });
    }
    if (record === undefined || record.state === 'failed')
      throw new HoldfastError('HF_BAD_REQUEST', { detail: 'an entry must be fenced before it is skipped' });
    await this.#failedEntries.put({ ...record, state: 'skipped' });
    await applier.resume();
    // The failed entry may have been about to take over the right neighbour, which applies nothing from then on.
    const { merging } = replica.descriptor;
    if (merging !== undefined) this.#ranges.get(merging.right)?.applier.hold(false);
    replica.rouse();
    this.#ranges.wake(replica);
  }
}
