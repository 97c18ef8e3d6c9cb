import type { AbortSignalLike } from '@holdfast/client';
import { compareBytes, copyBytes, EMPTY_BYTES, type KeyspaceId, prefixEnd } from '@holdfast/io';
import { rowsIn } from '../cluster/changed-rows.ts';
import { exported } from '../cluster/exported.ts';
import { RetentionHold } from '../cluster/retention-hold.ts';
import { type StreamedRow, VersionStream } from '../format/row-stream.ts';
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
  readonly #signal: AbortSignalLike | undefined;
  readonly #readChanges: (() => AsyncGenerator<Uint8Array>) | undefined;
  #changes: VersionStream | undefined;
  #lastKey: Uint8Array = EMPTY_BYTES;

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
      return new TouchedKeys(now, hold, signal, undefined);
    }
    const section = {
      keyspace: keyspace as KeyspaceId,
      start: prefix,
      end: prefixEnd(prefix) ?? EMPTY_BYTES,
    };
    const versions = { after: since, revision: now };
    return new TouchedKeys(since, hold, signal, () =>
      rowsIn(exported(world, section, versions, undefined, signal)),
    );
  }

  private constructor(
    since: number,
    hold: RetentionHold,
    signal: AbortSignalLike | undefined,
    readChanges: (() => AsyncGenerator<Uint8Array>) | undefined,
  ) {
    this.since = since;
    this.#hold = hold;
    this.#signal = signal;
    this.#readChanges = readChanges;
  }

  /** Undefined if there are none. */
  get has(): ((key: Uint8Array) => Promise<boolean>) | undefined {
    return this.#readChanges && (async (key) => (await this.find(key)) !== undefined);
  }

  /** The latest change of a key before this attempt, valid until the next call. A key that does not ascend begins another pass. */
  async find(key: Uint8Array): Promise<StreamedRow | undefined> {
    if (this.#readChanges === undefined) return undefined;
    if (this.#changes === undefined || compareBytes(key, this.#lastKey) <= 0) {
      this.#changes?.close();
      this.#changes = new VersionStream(this.#readChanges());
      await this.#changes.next();
    }
    this.#lastKey = copyBytes(key);
    return this.#changes.seek(key);
  }

  /** A revision that includes all acknowledged writes. */
  latest(): Promise<number> {
    return this.#hold.latest(this.#signal);
  }

  /** Unless the restore is complete, the nodes keep the history for its next attempt. */
  async close(isComplete: boolean): Promise<void> {
    this.#changes?.close();
    if (isComplete) await this.#hold.release();
    else this.#hold.leave();
  }
}
