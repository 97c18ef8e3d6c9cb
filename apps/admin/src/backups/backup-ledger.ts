import type { SystemRecords } from '@holdfast/access';
import type { BackupInfo, VerifiedBackup } from '@holdfast/backup';
import { z } from 'zod';

const MADE = 'backup-state/made';
const WATCHED = 'backup-state/watched';
const PROVEN = 'backup-state/proven';
/** Followed by the kind of a job. */
const FAILED = 'backup-state/failed/';
/** Followed by the id of a backup. */
const DAMAGED = 'backup-state/damaged/';
const DAMAGED_MAX = 1000;
const MESSAGE_CHARS_MAX = 1000;

const madeSchema = z.object({
  backup: z.string(),
  identity: z.string(),
  /** The time at which the backup began, whose state it contains. */
  createdAtMs: z.number(),
  rows: z.number(),
  storedBytes: z.number(),
});
export type MadeBackup = z.output<typeof madeSchema>;

const watchedSchema = z.object({ sinceMs: z.number() });

const provenSchema = z.object({
  backup: z.string(),
  identity: z.string(),
  createdAtMs: z.number(),
  provenAtMs: z.number(),
  rows: z.number(),
  /** Size of the restored keys and values, and the duration. */
  bytes: z.number(),
  restoreMs: z.number(),
});
export type ProvenBackup = z.output<typeof provenSchema>;

const failureSchema = z.object({
  identity: z.string().optional(),
  failedAtMs: z.number(),
  message: z.string(),
});
type Failure = z.output<typeof failureSchema>;
type FailingKind = 'backup' | 'backup-drill';

const damageSchema = z.object({ message: z.string() });

/** Why backups cannot be restored, by their ids. */
export type Damage = ReadonlyMap<string, string>;

/** Adds the increments that build on a damaged backup. @param backups the oldest first */
export function spreadDamage(found: Damage, backups: readonly BackupInfo[]): Damage {
  const damage = new Map(found);
  for (const { id, base } of backups)
    if (base !== undefined && damage.has(base) && !damage.has(id))
      damage.set(id, `${id} builds on ${base}, which is damaged`);
  return damage;
}

/** Stores the last backup, the last one that was restored successfully, later failures of either, and damaged backups. These records outlast those of jobs. */
export class BackupLedger {
  readonly #records: SystemRecords;
  readonly #readIdentity: () => Promise<string | undefined>;

  constructor(records: SystemRecords, readIdentity: () => Promise<string | undefined>) {
    this.#records = records;
    this.#readIdentity = readIdentity;
  }

  async made({ id, identity, createdAtMs, rows, storedBytes }: BackupInfo): Promise<void> {
    const made: MadeBackup = { backup: id, identity, createdAtMs, rows, storedBytes };
    await this.#succeeded('backup', MADE, made);
  }

  async proven({ backup, rows, bytes, restoreMs = 0 }: VerifiedBackup, provenAtMs: number): Promise<void> {
    const { id, identity, createdAtMs } = backup;
    const proven: ProvenBackup = { backup: id, identity, createdAtMs, provenAtMs, rows, bytes, restoreMs };
    await this.#succeeded('backup-drill', PROVEN, proven);
  }

  async failed(kind: FailingKind, message: string, failedAtMs: number): Promise<void> {
    const identity = await this.#readIdentity();
    const failure: Failure = { identity, failedAtMs, message: message.slice(0, MESSAGE_CHARS_MAX) };
    await this.#records.put(FAILED + kind, failure);
  }

  /** For each kind whose last job has failed. A backup contains the failure before it, which does not count where it is restored. */
  async readFailures(): Promise<Readonly<Record<FailingKind, Failure | undefined>>> {
    const read = async (kind: FailingKind): Promise<Failure | undefined> => {
      const failure = failureSchema.safeParse((await this.#records.get(FAILED + kind))?.json).data;
      return failure !== undefined && failure.identity === (await this.#readIdentity()) ? failure : undefined;
    };
    return { backup: await read('backup'), 'backup-drill': await read('backup-drill') };
  }

  /** @param message undefined if the backup is sound */
  async checked(backup: string, message: string | undefined): Promise<void> {
    const json = message === undefined ? undefined : { message: message.slice(0, MESSAGE_CHARS_MAX) };
    await this.#records.change({ checks: [], steps: [{ key: DAMAGED + backup, json }] });
  }

  async readDamage(): Promise<Damage> {
    const records = await this.#records.list(DAMAGED, undefined, DAMAGED_MAX, { reverse: true });
    return new Map(
      records.map(({ key, json }) => [key.slice(DAMAGED.length), damageSchema.parse(json).message]),
    );
  }

  async #succeeded(kind: FailingKind, key: string, json: object): Promise<void> {
    await this.#records.change({ checks: [], steps: [{ key, json }, { key: FAILED + kind }] });
  }

  /** When an admin app first found the cluster without a backup, in milliseconds since 1970. Restarts do not reset it. */
  async missingSince(nowMs: number): Promise<number> {
    const known = watchedSchema.safeParse((await this.#records.get(WATCHED))?.json).data;
    if (known === undefined) await this.#records.put(WATCHED, { sinceMs: nowMs });
    return known?.sinceMs ?? nowMs;
  }

  /** Backups under a former identity do not count, because they lack the history that the cluster has now. */
  async read(): Promise<{
    readonly made?: MadeBackup | undefined;
    readonly proven?: ProvenBackup | undefined;
  }> {
    const [made, proven] = await Promise.all([this.#records.get(MADE), this.#records.get(PROVEN)]);
    const identity = await this.#readIdentity();
    const own = <T extends { readonly identity: string }>(record: T | undefined): T | undefined =>
      record?.identity === identity ? record : undefined;
    return {
      made: own(madeSchema.safeParse(made?.json).data),
      proven: own(provenSchema.safeParse(proven?.json).data),
    };
  }
}
