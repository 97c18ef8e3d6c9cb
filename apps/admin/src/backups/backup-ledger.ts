import type { SystemRecords } from '@holdfast/access';
import type { BackupInfo, VerifiedBackup } from '@holdfast/backup';
import { z } from 'zod';

const MADE = 'backup-state/made';
const WATCHED = 'backup-state/watched';
const PROVEN = 'backup-state/proven';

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

/** Stores the last backup, and the last one that was restored successfully, as records of the cluster. */
export class BackupLedger {
  readonly #records: SystemRecords;
  readonly #readIdentity: () => Promise<string | undefined>;

  constructor(records: SystemRecords, readIdentity: () => Promise<string | undefined>) {
    this.#records = records;
    this.#readIdentity = readIdentity;
  }

  async made({ id, identity, createdAtMs, rows, storedBytes }: BackupInfo): Promise<void> {
    const made: MadeBackup = { backup: id, identity, createdAtMs, rows, storedBytes };
    await this.#records.put(MADE, made);
  }

  async proven({ backup, rows, bytes, restoreMs = 0 }: VerifiedBackup, provenAtMs: number): Promise<void> {
    const { id, identity, createdAtMs } = backup;
    const proven: ProvenBackup = { backup: id, identity, createdAtMs, provenAtMs, rows, bytes, restoreMs };
    await this.#records.put(PROVEN, proven);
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
