import type { SystemRecords } from '@holdfast/access';
import { MetricsText } from '@holdfast/telemetry';
import { expect, it, vi } from 'vitest';
import { BackupLedger } from './backup-ledger.ts';
import { BackupMetrics } from './backup-metrics.ts';

it('reports a growing age for a cluster without a backup, also after a restart', async () => {
  const stored = new Map<string, { readonly json: unknown }>();
  const records = {
    get: async (key: string) => stored.get(key),
    put: async (key: string, json: unknown) => stored.set(key, { json }),
  } as unknown as SystemRecords;
  for (const seconds of [0, 200_000]) {
    const source = new BackupMetrics(new BackupLedger(records), { wallMs: () => 1000 * (5 + seconds) });
    await vi.waitFor(() => {
      const metrics = new MetricsText();
      source.addTo(metrics);
      expect(metrics.toString()).toContain(`\nholdfast_backup_age_seconds ${seconds}\n`);
    });
  }
});
