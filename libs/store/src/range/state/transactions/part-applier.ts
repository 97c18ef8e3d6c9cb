import { assert } from '@holdfast/io';
import type { CommandOverlay } from '../writes/command-overlay.ts';
import { CommandReader } from '../../../log/commands/command-reader.ts';
import { MutationKind, Resolution } from '../../../log/commands/command.ts';
import type { MutationSink } from '../writes/mutation-sink.ts';
import { APPLIED, refused } from '../writes/outcome.ts';
import { atRevision } from '../writes/planned-write.ts';
import { readUnit, type AtomicMutation } from '../writes/atomic-mutation.ts';
import type { RangeState } from '../range-state.ts';
import type { MutationApplier } from '../writes/mutation-applier.ts';
import { decodeKeyspaceId } from '../../../base/tree-keys.ts';
import { prepare, type Prepared } from './prepare.ts';
import { TRANSACTION_ID_BYTES } from './transaction-id.ts';

/** The command of an entry if it only resolves transactions, which other ranges may have committed and acknowledged. */
export function readResolutions(entry: Uint8Array): CommandReader | undefined {
  try {
    const command = new CommandReader(entry);
    while (command.next()) if (command.kind !== MutationKind.resolve) return undefined;
    return command.ops > 0 ? command.restart() : undefined;
  } catch {
    // An entry can be skipped because it is unreadable.
    return undefined;
  }
}

/** Applies the part of a range in transactions that another range decides. */
export class PartApplier {
  readonly #state: RangeState;
  readonly #mutationApplier: Pick<MutationApplier, 'withRowsCompared'>;

  constructor(state: RangeState, mutationApplier: Pick<MutationApplier, 'withRowsCompared'>) {
    this.#state = state;
    this.#mutationApplier = mutationApplier;
  }

  /** Locks the keys of the transaction that follows in the command. */
  prepare(
    command: CommandReader,
    overlay: CommandOverlay,
    sink: MutationSink | undefined,
  ): Promise<void> | undefined {
    const { value } = command;
    const id = value.subarray(0, TRANSACTION_ID_BYTES);
    const anchor = value.subarray(TRANSACTION_ID_BYTES);
    const more = command.next();
    assert(more, 'a transaction follows in the same command');
    return this.#mutationApplier.withRowsCompared(readUnit(command), sink, (unit) =>
      this.#prepare(unit, id, anchor, overlay, sink),
    );
  }

  #prepare(
    unit: AtomicMutation,
    id: Uint8Array,
    anchor: Uint8Array,
    overlay: CommandOverlay,
    sink: MutationSink | undefined,
  ): Promise<void> | undefined {
    const { rules, rows, transactions, batch, documents } = this.#state;
    // The end of the command would drop the new locks from memory together with the old ones, but not from the tree.
    const refusal = transactions.isReleased(id)
      ? 'locked'
      : (rules.refusalOfUnit(unit) ?? documents.findRefusal(unit));
    if (refusal !== undefined) {
      sink?.settled(unit.op, refused(refusal, 0));
      return undefined;
    }
    const nowMs = this.#state.timeMs;
    const hold = ({ part, vote }: Prepared): void => {
      transactions.hold(part, batch);
      sink?.settled(unit.op, { ...APPLIED, revision: unit.revision, payload: vote });
    };
    const readLive = (key: Uint8Array): ReturnType<CommandOverlay['live']> => overlay.live(key, nowMs);
    const prepared = prepare(unit, id, anchor, readLive, sink !== undefined, documents, rows.unique);
    if (prepared instanceof Promise) return prepared.then(hold);
    hold(prepared);
    return undefined;
  }

  /** Ends a prepared part without its writes, whatever the decision is. */
  abandon({ value, revision }: CommandReader): void {
    const { transactions, batch } = this.#state;
    const id = value.subarray(0, TRANSACTION_ID_BYTES);
    if (transactions.getPart(id) !== undefined) transactions.release(id, revision, batch);
  }

  /** Ends a prepared part. Its writes get the revision of the transaction, which is below that of this op. */
  resolve(command: CommandReader, overlay: CommandOverlay, sink: MutationSink | undefined): void {
    const { rules, rows, transactions, batch } = this.#state;
    const { value, index: op, revision, conditionRevision } = command;
    const id = value.subarray(0, TRANSACTION_ID_BYTES);
    const resolution = value[TRANSACTION_ID_BYTES] as Resolution;
    const part = transactions.getPart(id);
    if (part !== undefined) {
      const writes =
        resolution === Resolution.dropped
          ? []
          : resolution === Resolution.success
            ? part.success
            : part.failure;
      for (const write of writes) {
        // A keyspace can be deleted while its keys are locked.
        if (rules.closed.has(decodeKeyspaceId(write.key))) continue;
        const { key, value: stored } = atRevision(write, conditionRevision);
        rows.write(key, stored, conditionRevision, overlay);
      }
      transactions.release(id, revision, batch);
    }
    sink?.settled(op, APPLIED);
  }
}
