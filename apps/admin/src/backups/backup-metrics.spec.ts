import type { SystemRecords } from '@holdfast/access';
import type { BackupInfo } from '@holdfast/backup';
import { MetricsText } from '@holdfast/telemetry';
import { expect, it, vi } from 'vitest';
import { BackupLedger } from './backup-ledger.ts';
import { BackupMetrics } from './backup-metrics.ts';

function memoryRecords(): SystemRecords {
  const stored = new Map<string, { readonly json: unknown }>();
  return {
    get: async (key: string) => stored.get(key),
    put: async (key: string, json: unknown) => stored.set(key, { json }),
    async change({ steps }) {
      for (const { key, json } of steps) stored.set(key, { json });
    },
  } as unknown as SystemRecords;
}

it('forgets the last backup when the cluster has another identity', async () => {
  let identity = 'a';
  const ledger = new BackupLedger(memoryRecords(), () => Promise.resolve(identity));
  await ledger.made({ id: '1', identity, createdAtMs: 5, rows: 0, storedBytes: 0 } as BackupInfo);
  expect((await ledger.read()).made?.backup).toBe('1');
  identity = 'b';
  expect((await ledger.read()).made).toBeUndefined();
});

it('reports for how long a cluster has had no backup, and no age, also after a restart', async () => {
  const ledger = new BackupLedger(memoryRecords(), () => Promise.resolve(undefined));
  for (const seconds of [0, 200_000]) {
    const source = new BackupMetrics(ledger, { wallMs: () => 1000 * (5 + seconds) });
    await vi.waitFor(() => {
      const metrics = new MetricsText();
      source.addTo(metrics);
      expect(metrics.toString()).toContain(`\nholdfast_backup_missing_seconds ${seconds}\n`);
      expect(metrics.toString()).not.toMatch(/^holdfast_backup_age_seconds/m);
    });
  }
});
