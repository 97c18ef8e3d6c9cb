import { encodeRetentionHold, retentionHoldKey, SYSTEM_KEYSPACE_ID } from '@holdfast/catalog';
import type { AbortSignalLike } from '@holdfast/client';
import { type KeyspaceId, keySuccessor, PeriodicTask, utf8 } from '@holdfast/io';
import { OpKind } from '@holdfast/wire';
import type { BackupWorld } from '../task.ts';
import { execute } from './retry.ts';

/** Without a renewal for this time, nodes drop old versions again. Milliseconds. */
const LEASE_MS = 60_000;
const RENEW_MS = 15_000;
const TYPE = utf8('application/json');
const keyspace = SYSTEM_KEYSPACE_ID as KeyspaceId;

/** Makes the nodes keep the versions that a running backup needs. */
export class RetentionHold {
  readonly #world: Pick<BackupWorld, 'client' | 'clock'>;
  readonly #key: Uint8Array;
  readonly #leaseMs: number;
  #revision: number;
  #renewals: PeriodicTask | undefined;

  private constructor(
    world: Pick<BackupWorld, 'client' | 'clock'>,
    name: string,
    revision: number,
    leaseMs: number,
  ) {
    this.#leaseMs = leaseMs;
    this.#world = world;
    this.#key = retentionHoldKey(name);
    this.#revision = revision;
  }

  /**
   * @param revision all versions above it are kept
   * @returns the hold, and a revision from its time. It includes all writes that were acknowledged before, in any range
   */
  static async take(
    world: Pick<BackupWorld, 'client' | 'clock'>,
    name: string,
    revision: number,
    signal: AbortSignalLike | undefined,
    leaseMs = LEASE_MS,
  ): Promise<{ readonly hold: RetentionHold; readonly now: number }> {
    const hold = new RetentionHold(world, name, revision, leaseMs);
    await hold.#write(signal);
    const now = await hold.latest(signal);
    hold.#startRenewals();
    return { hold, now };
  }

  /** Releases the versions up to `revision`. */
  async moveTo(revision: number, signal: AbortSignalLike | undefined): Promise<void> {
    this.#revision = revision;
    await this.#write(signal);
  }

  /** Stops the renewals. The versions stay until the lease ends, for a process that takes the hold again. */
  leave(): void {
    this.#renewals?.close();
  }

  /** If the record cannot be removed, it expires. */
  async release(): Promise<void> {
    this.#renewals?.close();
    await this.#world.client
      .execute({ kind: OpKind.delete, keyspace, key: this.#key })
      .catch(() => undefined);
  }

  /**
   * A revision that includes all acknowledged writes. That of the record can be below those of other ranges, whose leaders have
   * other clocks.
   */
  async latest(signal: AbortSignalLike | undefined): Promise<number> {
    const [key, endKey] = [this.#key, keySuccessor(this.#key)];
    const read = { kind: OpKind.scan, keyspace, key, endKey, keysOnly: true, pinned: true };
    return (await execute(this.#world, read, signal)).revision;
  }

  async #write(signal: AbortSignalLike | undefined): Promise<void> {
    const value = encodeRetentionHold({ revision: this.#revision, ttlMs: this.#leaseMs });
    const put = { kind: OpKind.put, keyspace, key: this.#key, value, contentType: TYPE };
    await execute(this.#world, put, signal);
  }

  /** After a failed renewal, reads fail if a version is missing. */
  #startRenewals(): void {
    this.#renewals = new PeriodicTask({
      clock: this.#world.clock,
      intervalMs: RENEW_MS,
      run: () => void this.#write(undefined).catch(() => undefined),
    }).start();
  }
}
