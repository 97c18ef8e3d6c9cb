import { hashBytes } from '@holdfast/io';
import { type Entry, EntryKind } from '@holdfast/raft';
import { RowBlockReader } from '@holdfast/wire';
import { briefDataKey } from '../base/tree-keys.ts';
import { CommandReader } from '../log/commands/command-reader.ts';
import { MutationKind } from '../log/commands/command.ts';
import { decodeVotes } from './state/transactions/votes.ts';

/** Ops that can change or lock for writing only their own key. */
const OF_ONE_KEY: ReadonlySet<MutationKind> = new Set([
  MutationKind.put,
  MutationKind.delete,
  MutationKind.increment,
  MutationKind.patch,
  MutationKind.sum,
  MutationKind.min,
  MutationKind.max,
]);

/** Ops that change no row. The rows of a `resolve` are locked until it is applied, and reads wait for that lock. */
const OF_NO_KEY: ReadonlySet<MutationKind> = new Set([
  MutationKind.idempotencyKey,
  MutationKind.transaction,
  MutationKind.check,
  MutationKind.get,
  MutationKind.result,
  MutationKind.prepare,
  MutationKind.resolve,
  MutationKind.forget,
  MutationKind.released,
]);

interface Changes {
  /** Of tree keys. */
  readonly hashes: ReadonlySet<number>;
  readonly timeMs: number;
}

const CHANGES = new WeakMap<Entry, Changes | 'any'>();

/**
 * Whether a get of any of these keys can have another result after the entry than before it.
 *
 * @param keys tree keys
 * @param nowMs the time of the read. At a later time of the entry, the values may have expired
 */
export function mayChange(entry: Entry, keys: readonly Uint8Array[], nowMs: number): boolean {
  const changes = CHANGES.get(entry) ?? readChanges(entry);
  CHANGES.set(entry, changes);
  return (
    changes === 'any' || changes.timeMs > nowMs || keys.some((key) => changes.hashes.has(hashBytes(key)))
  );
}

function readChanges({ kind, data }: Entry): Changes | 'any' {
  if (kind !== EntryKind.normal || data.length === 0) return 'any';
  const hashes = new Set<number>();
  try {
    const command = new CommandReader(data);
    while (command.next()) {
      if (OF_ONE_KEY.has(command.kind)) hashes.add(hashBytes(command.key));
      else if (command.kind === MutationKind.putRows)
        for (const rows = new RowBlockReader(command.value); rows.next();)
          hashes.add(hashBytes(briefDataKey(command.keyspace, rows.key)));
      else if (command.kind === MutationKind.decide)
        for (const { key } of decodeVotes(command.value).granted?.claims ?? []) hashes.add(hashBytes(key));
      else if (!OF_NO_KEY.has(command.kind)) return 'any';
    }
    return { hashes, timeMs: command.timeMs };
  } catch {
    // The entry throws again when it is applied.
    return 'any';
  }
}
