import { CREDENTIAL_SUSPENSION_KEY, SuspendedError } from '@holdfast/catalog';
import { decodeUtf8, utf8 } from '@holdfast/io';
import { Consistency, HoldfastError } from '@holdfast/wire';
import { expect, it } from 'vitest';
import { CREDENTIAL_FRESH_MS, CredentialCache } from './credential-cache.ts';
import { type SystemRecord, SystemRecords } from './system-records.ts';

it('refuses a credential in use as soon as a node has its suspension, also while it expects no majority', async () => {
  let nowMs = 0;
  let state: 'healthy' | 'without majority' | 'recovered' | 'resumed' = 'healthy';
  const records = new SystemRecords({
    async execute({ key, consistency }) {
      if (state === 'without majority' && consistency === Consistency.strong)
        throw new HoldfastError('HF_NO_QUORUM');
      const found = decodeUtf8(key) !== CREDENTIAL_SUSPENSION_KEY || state === 'recovered';
      return { found, value: utf8('{}'), revision: 1 };
    },
  });
  const cache = new CredentialCache<SystemRecord>('keys', { monotonicMs: () => nowMs }, (...read) =>
    records.verify(...read),
  );
  expect(await cache.get('a')).toBeDefined();
  [state, nowMs] = ['without majority', nowMs + CREDENTIAL_FRESH_MS];
  expect(await cache.get('a')).toBeDefined();
  [state, nowMs] = ['recovered', nowMs + CREDENTIAL_FRESH_MS];
  await expect(cache.get('a')).rejects.toThrow(SuspendedError);
  await expect(cache.get('a')).rejects.toThrow(SuspendedError);
  state = 'resumed';
  expect(await cache.get('a')).toBeDefined();
});
