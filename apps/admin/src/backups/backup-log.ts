import type { SystemRecords } from '@holdfast/access';
import { shipLog } from '@holdfast/backup';
import { LOG_SHIPPED_KEY } from '@holdfast/catalog';
import { backoffCeilingMs, type Clock, PeriodicTask } from '@holdfast/io';
import type { Logger, Metric, MetricSource, MetricsText } from '@holdfast/telemetry';
import { z } from 'zod';
import type { Backups } from './backups.ts';

const LEASE = 'backup-state/log-lease';
/** Another process takes over so long after the owner of the lease has ended. In milliseconds. */
const LEASE_MS = 15_000;
const TICK_MS = 3000;
/** The pause after a failure doubles up to five minutes, because each attempt can begin with a full backup. */
const RETRY_MS = { base: 1000, cap: 5 * 60_000 };

const shippedSchema = z.object({ shippedMs: z.number() });

export interface BackupLogParts {
  readonly backups: Pick<Backups, 'world'>;
  readonly records: Pick<SystemRecords, 'get' | 'put'>;
  readonly clock: Clock;
  readonly log: Logger;
  /** Of this process, different from those of all others. */
  readonly name: string;
}

/** Runs the continuous log backup in the one admin process that holds its lease. Every process reports the lag. */
export class BackupLog implements MetricSource {
  readonly #parts: BackupLogParts;
  /** Before the first segment, the lag counts from the start of this process. */
  #shippedMs: number;
  #shipping: { readonly abort: AbortController; readonly ended: Promise<void> } | undefined;
  readonly #task: PeriodicTask;
  #failures = 0;
  /** In monotonic time. */
  #retryAtMs = 0;

  constructor(parts: BackupLogParts) {
    this.#parts = parts;
    this.#shippedMs = parts.clock.wallMs();
    this.#task = new PeriodicTask({ clock: parts.clock, intervalMs: TICK_MS, run: () => this.#tick() });
    this.#task.startNow();
  }

  get lagMs(): number {
    return Math.max(0, this.#parts.clock.wallMs() - this.#shippedMs);
  }

  addTo(metrics: MetricsText): void {
    metrics.add(BACKUP_LOG_METRICS, this);
  }

  async close(): Promise<void> {
    this.#task.close();
    this.#shipping?.abort.abort();
    await this.#shipping?.ended;
  }

  async #tick(): Promise<void> {
    const { records, clock, name } = this.#parts;
    try {
      const [lease, shipped] = await Promise.all([records.get(LEASE), records.get(LOG_SHIPPED_KEY)]);
      this.#shippedMs = shippedSchema.safeParse(shipped?.json).data?.shippedMs ?? this.#shippedMs;
      if (lease === undefined || lease.json === name) {
        await records.put(LEASE, name, { expect: lease?.revision ?? 'absent', ttlMs: LEASE_MS });
        if (!this.#task.isClosed && clock.monotonicMs() >= this.#retryAtMs) this.#shipping ??= this.#ship();
      } else {
        this.#shipping?.abort.abort();
      }
    } catch {
      // The cluster is away, or another process was faster. Two owners for a while do no harm.
    }
  }

  /** After an error, a later tick starts it again. */
  #ship(): { readonly abort: AbortController; readonly ended: Promise<void> } {
    const { backups, records, clock, log } = this.#parts;
    const abort = new AbortController();
    const onShipped = async (shippedMs: number): Promise<void> => {
      this.#failures = 0;
      await records.put(LOG_SHIPPED_KEY, { shippedMs });
    };
    const onWarning = (warning: string): void => log.warn({ kind: 'backup-log' }, warning);
    const ended = backups
      .world()
      .then((world) => shipLog(world, { signal: abort.signal, onShipped, onWarning }))
      .catch((error: unknown) => {
        this.#retryAtMs = clock.monotonicMs() + backoffCeilingMs(RETRY_MS, this.#failures++);
        onWarning(`The log backup has failed and starts again: ${String(error)}`);
      })
      .finally(() => (this.#shipping = undefined));
    return { abort, ended };
  }
}

export const BACKUP_LOG_METRICS: readonly Metric<{ readonly lagMs: number }>[] = [
  {
    kind: 'gauge',
    name: 'holdfast_backup_log_lag_seconds',
    help: 'Age of the latest state that the log backup can restore. Only with HOLDFAST_BACKUP_LOG.',
    read: ({ lagMs }) => lagMs / 1000,
  },
];
