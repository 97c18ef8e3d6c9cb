import type { RangeId } from '@holdfast/io';
import type { Tree } from '@holdfast/lsm';
import type { DirectoryIdentity, FailedEntry } from '../base/identity.ts';
import { appliedMarkId, decodeAppliedMark } from './state/applied-mark.ts';

/** The part of `IdentityFile` that has the records. */
export interface FailedEntryFile {
  readonly content: Pick<DirectoryIdentity, 'failedEntries'>;
  update(change: Pick<DirectoryIdentity, 'failedEntries'>): Promise<void>;
}

/**
 * What a node knows about the entries at which its replicas have stopped, across restarts (ADR 0032).
 *
 * The tree cannot tell whether an entry was ever applied, because it loses its memtables with the process. So a record says
 * that it was not. Invariant: while an entry is being applied, the disk has no record of it.
 */
export class FailedEntries {
  readonly #file: FailedEntryFile;
  readonly #tree: Pick<Tree, 'durableMark'>;

  constructor(file: FailedEntryFile, tree: Pick<Tree, 'durableMark'>) {
    this.#file = file;
    this.#tree = tree;
  }

  /** Includes changes that are not durable yet. */
  find(range: RangeId, index: number): FailedEntry | undefined {
    return this.#file.content.failedEntries?.find((entry) => entry.range === range && entry.index === index);
  }

  /** Adds or replaces a record, and resolves when that is durable. @throws DiskError */
  put(entry: FailedEntry): Promise<void> {
    return this.#file.update({ failedEntries: [...this.#listOthers(entry), entry] });
  }

  /** Resolves when the record is durably gone. @throws DiskError */
  remove(entry: FailedEntry): Promise<void> {
    const others = this.#listOthers(entry);
    return this.#file.update({ failedEntries: others.length === 0 ? undefined : others });
  }

  /** Without the records of entries that will not be replayed. */
  #listOthers(entry: FailedEntry): readonly FailedEntry[] {
    return (this.#file.content.failedEntries ?? []).filter(({ range, index }) => {
      if (range === entry.range && index === entry.index) return false;
      const durable = this.#tree.durableMark(appliedMarkId(range as RangeId));
      return durable === undefined || decodeAppliedMark(durable).index < index;
    });
  }
}
