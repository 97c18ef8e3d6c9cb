import type { Clock } from '@holdfast/io';
import type { Metric, MetricSource, MetricsText } from '@holdfast/telemetry';
import type { BackupLedger } from './backup-ledger.ts';

type State = Awaited<ReturnType<BackupLedger['read']>> & {
  /** Since when there has been no backup; undefined when there is one. */
  readonly missingSinceMs?: number | undefined;
};

/** The ages of the last backup and of the last proven one. A scrape returns the values of the previous one. */
export class BackupMetrics implements MetricSource {
  readonly #ledger: BackupLedger;
  readonly #clock: Pick<Clock, 'wallMs'>;
  #state: State = {};
  #isReading = false;

  constructor(ledger: BackupLedger, clock: Pick<Clock, 'wallMs'>) {
    this.#ledger = ledger;
    this.#clock = clock;
    void this.#read();
  }

  addTo(metrics: MetricsText): void {
    void this.#read();
    metrics.add(BACKUP_METRICS, { ...this.#state, nowMs: this.#clock.wallMs() });
  }

  async #read(): Promise<void> {
    if (this.#isReading) return;
    this.#isReading = true;
    try {
      const state = await this.#ledger.read();
      const missingSinceMs =
        state.made === undefined ? await this.#ledger.missingSince(this.#clock.wallMs()) : undefined;
      this.#state = { ...state, missingSinceMs };
    } catch {
      // The old values stay until the cluster responds.
    } finally {
      this.#isReading = false;
    }
  }
}

export const BACKUP_METRICS: readonly Metric<State & { readonly nowMs: number }>[] = [
  {
    kind: 'gauge',
    name: 'holdfast_backup_age_seconds',
    help: 'Age of the state in the last backup that a job has made. Absent without one.',
    read: ({ made, nowMs }) => made && Math.max(0, nowMs - made.createdAtMs) / 1000,
  },
  {
    kind: 'gauge',
    name: 'holdfast_backup_missing_seconds',
    help: 'Time since the admin app first ran, as long as no job has made a backup.',
    read: ({ missingSinceMs, nowMs }) =>
      missingSinceMs === undefined ? undefined : Math.max(0, nowMs - missingSinceMs) / 1000,
  },
  {
    kind: 'gauge',
    name: 'holdfast_backup_proven_age_seconds',
    help: 'Time since a backup was last restored and verified.',
    read: ({ proven, nowMs }) => proven && Math.max(0, nowMs - proven.provenAtMs) / 1000,
  },
  {
    kind: 'gauge',
    name: 'holdfast_backup_restore_duration_seconds',
    help: 'How long that restore took.',
    read: ({ proven }) => proven && proven.restoreMs / 1000,
  },
  {
    kind: 'gauge',
    name: 'holdfast_backup_restore_bytes',
    help: 'Keys and values that it restored.',
    read: ({ proven }) => proven?.bytes,
  },
];
