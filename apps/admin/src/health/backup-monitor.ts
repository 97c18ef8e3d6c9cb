import { asError } from '@holdfast/io';
import type { BackupLedger } from '../backups/backup-ledger.ts';
import type { BackupLog } from '../backups/backup-log.ts';
import type { Backups } from '../backups/backups.ts';
import type { ScheduledJobs } from '../jobs/scheduled-jobs.ts';
import type { BackupState } from './backup-findings.ts';

/** Listing a bucket is slow and costs money. While nothing is wrong or has changed, it is repeated after so many milliseconds. */
const LISTING_INTERVAL_MS = 300_000;

interface Parts {
  readonly ledger: Pick<BackupLedger, 'read' | 'readFailures'>;
  /** Undefined if backups are off. */
  readonly backups: Pick<Backups, 'list'> | undefined;
  readonly log: Pick<BackupLog, 'lagMs'> | undefined;
  readonly schedules: Pick<ScheduledJobs, 'listStopped'>;
  readonly monotonicMs: () => number;
}

/** Reads the state of backups and job schedules for the verdict on the cluster. */
export class BackupMonitor {
  readonly #parts: Parts;
  #state: BackupState | undefined;
  #reading: Promise<void> | undefined;
  #readAtMs = Number.NEGATIVE_INFINITY;
  /** The last listing that has found a backup, and the records of the ledger at that time. */
  #found: { readonly atMs: number; readonly records: string } | undefined;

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
    const { ledger, schedules } = this.#parts;
    const [{ made }, failures, stoppedSchedules] = await Promise.all([
      ledger.read(),
      ledger.readFailures(),
      schedules.listStopped(),
    ]);
    const state = {
      backupFailure: failures.backup?.message,
      drillFailure: failures['backup-drill']?.message,
      stoppedSchedules,
    };
    // A bucket that hangs must not hide the rest.
    this.#state = { ...state, loss: this.#state?.loss };
    this.#state = { ...state, loss: made && (await this.#findLoss(JSON.stringify([made, failures]))) };
  }

  async #findLoss(records: string): Promise<string | undefined> {
    const { backups, monotonicMs } = this.#parts;
    const isKnown =
      this.#found?.records === records && monotonicMs() - this.#found.atMs < LISTING_INTERVAL_MS;
    if (backups === undefined || isKnown) return undefined;
    this.#found = undefined;
    try {
      const listed = await backups.list();
      if (!listed.backups.some(({ identity }) => identity === listed.identity))
        return 'none is left in the configured place';
    } catch (error) {
      return asError(error).message;
    }
    this.#found = { atMs: monotonicMs(), records };
    return undefined;
  }
}
