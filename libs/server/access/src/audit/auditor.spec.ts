import type { AuditEntry } from '@holdfast/audit';
import type { Operation, OpResult } from '@holdfast/client';
import { decodeJsonObject, keyText } from '@holdfast/io';
import { SystemClock } from '@holdfast/io-node';
import { createLogger } from '@holdfast/telemetry';
import { HoldfastError } from '@holdfast/wire';
import { expect, it, onTestFinished, vi } from 'vitest';
import { ApiKeyRing } from '../api-keys/api-key-ring.ts';
import { ApiKeyStore } from '../api-keys/api-key-store.ts';
import { SystemRecords } from '../cluster/system-records.ts';
import { Auditor } from './auditor.ts';
import { actAs, BackgroundClock, currentOrigin } from './request-origin.ts';

it('counts every denial of an outage once, in a bounded number of records, although the responses to its writes are lost', async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  /** By idempotency key, as the cluster applies them. */
  const stored = new Map<string, readonly AuditEntry[]>();
  let isDown = true;
  const client = {
    async execute({ transaction, idempotencyKey }: Operation): Promise<OpResult> {
      const value = transaction?.success[0].value;
      if (value === undefined) throw new HoldfastError('HF_UNAVAILABLE');
      stored.set(
        keyText(idempotencyKey ?? Uint8Array.of(stored.size)),
        decodeJsonObject(value) as AuditEntry[],
      );
      if (isDown) throw new HoldfastError('HF_TIMEOUT');
      return {} as OpResult;
    },
  };
  const clock = new SystemClock();
  const store = new ApiKeyStore(new SystemRecords(client));
  const log = createLogger({ app: 'gateway', level: 'silent' });
  const auditor = new Auditor({
    client,
    keys: { store, ring: new ApiKeyRing(store, clock) },
    clock,
    log,
    process: 'test',
  });
  const error = new HoldfastError('HF_UNAUTHENTICATED');
  for (let i = 0; i < 600; i++) {
    auditor.refused(
      { id: `${i}`, method: 'GET', route: '/', address: `::${i}`, headers: {} },
      undefined,
      error,
    );
    await vi.advanceTimersByTimeAsync(1000);
  }
  expect(auditor.isFailing).toBe(true);
  isDown = false;
  await auditor.close();
  const entries = [...stored.values()].flat();
  expect(entries.reduce((sum, { count = 1 }) => sum + count, 0)).toBe(600);
  expect(entries.length).toBeLessThan(40);
});

it('attributes what a request awaits to the request, and the timers that it starts to the process', async () => {
  const clock = new BackgroundClock();
  const actors = await actAs(
    () => ({ actor: { type: 'principal', id: 'root' } }),
    async () => {
      const inTimer = await new Promise(
        (resolve) => void clock.schedule(0, () => resolve(currentOrigin().actor.type)),
      );
      return [inTimer, currentOrigin().actor.type];
    },
  );
  expect(actors).toEqual(['system', 'principal']);
});
