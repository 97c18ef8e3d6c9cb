import { asError } from '@holdfast/io';
import { type BackupLedger, type Damage, spreadDamage } from '../backups/backup-ledger.ts';
import type { BackupLog } from '../backups/backup-log.ts';
import type { Backups } from '../backups/backups.ts';
import type { ScheduledJobs } from '../jobs/scheduled-jobs.ts';
import type { BackupState } from './backup-findings.ts';

/** Listing a bucket is slow and costs money. While nothing is wrong or has changed, it is repeated after so many milliseconds. */
const LISTING_INTERVAL_MS = 300_000;

type Stored = Pick<BackupState, 'loss' | 'damage'>;

interface Parts {
  readonly ledger: Pick<BackupLedger, 'read' | 'readFailures' | 'readDamage' | 'missingSince'>;
  /** Undefined if backups are off. */
  readonly backups: Pick<Backups, 'list'> | undefined;
  readonly log: Pick<BackupLog, 'lagMs'> | undefined;
  readonly schedules: Pick<ScheduledJobs, 'listStopped'>;
  readonly monotonicMs: () => number;
  readonly wallMs: () => number;
}

/** Reads the state of backups and job schedules for the verdict on the cluster. */
export class BackupMonitor {
  readonly #parts: Parts;
  #state: BackupState | undefined;
  #reading: Promise<void> | undefined;
  #readAtMs = Number.NEGATIVE_INFINITY;
  /** The last listing that has found a backup, and the records of the ledger at that time. */
  #found: { readonly atMs: number; readonly records: string; readonly stored: Stored } | undefined;

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  /** Undefined before the first reading. */
  get state(): BackupState | undefined {
    return this.#state && { ...this.#state, logLagMs: this.#parts.log?.lagMs };
  }

  /** Reads the state if it is older than `ageMs`. Never rejects. */
  step(ageMs: number): Promise<void> {
    if (this.#parts.monotonicMs() - this.#readAtMs < ageMs) return Promise.resolve();
    return (this.#reading ??= this.#read()
      // A failure does not end because the cluster is away, which other findings report.
      .catch(() => undefined)
      .finally(() => ([this.#reading, this.#readAtMs] = [undefined, this.#parts.monotonicMs()])));
  }

  async #read(): Promise<void> {
    const { ledger, schedules, wallMs } = this.#parts;
    const [{ made, proven }, failures, damage, stoppedSchedules] = await Promise.all([
      ledger.read(),
      ledger.readFailures(),
      ledger.readDamage(),
      schedules.listStopped(),
    ]);
    const state = {
      madeAtMs: made?.createdAtMs,
      provenAtMs: proven?.provenAtMs,
      watchedSinceMs: made && proven ? undefined : await ledger.missingSince(wallMs()),
      backupFailure: failures.backup?.message,
      drillFailure: failures['backup-drill']?.message,
      stoppedSchedules,
    };
    // A bucket that hangs must not hide the rest.
    this.#state = { ...this.#state, ...state };
    const records = JSON.stringify([made, failures, [...damage]]);
    const stored =
      made === undefined && damage.size === 0 ? {} : await this.#inspect(records, damage, made?.backup);
    this.#state = { ...state, damage: stored.damage, loss: made && stored.loss };
  }

  async #inspect(records: string, damage: Damage, made: string | undefined): Promise<Stored> {
    const { backups, monotonicMs } = this.#parts;
    if (backups === undefined) return {};
    if (this.#found?.records === records && monotonicMs() - this.#found.atMs < LISTING_INTERVAL_MS)
      return this.#found.stored;
    this.#found = undefined;
    try {
      const listed = await backups.list();
      const newest = listed.backups.findLast(({ identity }) => identity === listed.identity);
      if (newest === undefined) return { loss: 'none is left in the configured place' };
      // A backup that lacks an object is not listed. Ids begin with the time.
      const unlisted =
        made !== undefined && made > newest.id
          ? listed.damaged.find(({ message }) => message.includes(made))
          : undefined;
      const stored = { damage: unlisted?.message ?? spreadDamage(damage, listed.backups).get(newest.id) };
      this.#found = { atMs: monotonicMs(), records, stored };
      return stored;
    } catch (error) {
      return { loss: asError(error).message };
    }
  }
}
