import type { AbortSignalLike } from '@holdfast/client';
import { EMPTY_BYTES, type KeyspaceId, prefixEnd } from '@holdfast/io';
import { hasCode, HoldfastError } from '@holdfast/wire';
import { exported } from '../cluster/exported.ts';
import { RetentionHold } from '../cluster/retention-hold.ts';
import { VersionStream } from '../format/row-stream.ts';
import type { BackupWorld } from '../task.ts';

/** For so long an interrupted restore into a keyspace in use can be resumed, in milliseconds. */
const RESUME_MS = 60 * 60 * 1000;

/**
 * The keys that were written or deleted since a restore into a keyspace in use began. An attempt does not know which rows the one before
 * it has written after its checkpoint, and must not bring back those that clients have deleted since.
 */
export class TouchedKeys {
  /** The revision at which the first attempt began. */
  readonly since: number;
  readonly #hold: RetentionHold;
  readonly #changes: VersionStream | undefined;
  #isOpen = false;

  /** @param since undefined for the first attempt, which has no such keys */
  static async open(
    world: BackupWorld,
    {
      restore,
      keyspace,
      prefix,
    }: { readonly restore: string; readonly keyspace: number; readonly prefix: Uint8Array },
    since: number | undefined,
    signal: AbortSignalLike | undefined,
  ): Promise<TouchedKeys> {
    const { hold, now } = await RetentionHold.take(world, restore, since ?? 0, signal, RESUME_MS);
    if (since === undefined) {
      await hold.moveTo(now, signal);
      return new TouchedKeys(now, hold, undefined);
    }
    const section = {
      keyspace: keyspace as KeyspaceId,
      start: prefix,
      end: prefixEnd(prefix) ?? EMPTY_BYTES,
    };
    async function* readChanges(after: number): AsyncGenerator<Uint8Array> {
      try {
        for await (const { rows } of exported(world, section, { after, revision: now }, undefined, signal))
          yield rows;
      } catch (cause) {
        if (!hasCode(cause, 'HF_COMPACTED')) throw cause;
        const detail =
          'the cluster no longer knows which rows were deleted since the interrupted attempt: begin a new restore that overwrites the rows';
        throw new HoldfastError('HF_CONFLICT', { detail, retryable: false, cause });
      }
    }
    return new TouchedKeys(since, hold, new VersionStream(readChanges(since)));
  }

  private constructor(since: number, hold: RetentionHold, changes: VersionStream | undefined) {
    this.since = since;
    this.#hold = hold;
    this.#changes = changes;
  }

  /** Undefined if there are none. Keys must be asked for in ascending order. */
  get has(): ((key: Uint8Array) => Promise<boolean>) | undefined {
    const changes = this.#changes;
    if (changes === undefined) return undefined;
    return async (key) => {
      if (!this.#isOpen) await changes.next();
      this.#isOpen = true;
      return (await changes.seek(key)) !== undefined;
    };
  }

  /** Unless the restore is complete, the nodes keep the history for its next attempt. */
  async close(isComplete: boolean): Promise<void> {
    this.#changes?.close();
    if (isComplete) await this.#hold.release();
    else this.#hold.leave();
  }
}
