import type { AuditEntry } from '@holdfast/audit';
import type { Operation, OpResult } from '@holdfast/client';
import { addEdgeHook, replyProblem } from '@holdfast/http';
import { decodeJsonObject } from '@holdfast/io';
import { SystemClock } from '@holdfast/io-node';
import { createLogger } from '@holdfast/telemetry';
import { type ErrorCode, HoldfastError } from '@holdfast/wire';
import { fastify } from 'fastify';
import { expect, it } from 'vitest';
import { ApiKeyRing } from '../api-keys/api-key-ring.ts';
import { ApiKeyStore } from '../api-keys/api-key-store.ts';
import { SystemRecords } from '../cluster/system-records.ts';
import { actAsCaller, auditProblems } from './audit-hooks.ts';
import { Auditor } from './auditor.ts';

it.each<[ErrorCode, readonly Partial<AuditEntry>[]]>([
  [
    'HF_UNAUTHENTICATED',
    [{ action: 'auth.authenticate', outcome: 'denied', details: { reason: 'invalid' } }],
  ],
  ['HF_UNAVAILABLE', [{ action: 'auth.authenticate', outcome: 'failed' }]],
  ['HF_NO_QUORUM', [{ action: 'auth.authenticate', outcome: 'failed' }]],
  ['HF_BAD_REQUEST', []],
])('records a sign-in that ends with %s', async (code, expected) => {
  const entries: AuditEntry[] = [];
  const client = {
    execute({ transaction }: Operation): Promise<OpResult> {
      const value = transaction?.success[0].value;
      if (value === undefined) return Promise.reject(new HoldfastError('HF_UNAVAILABLE'));
      entries.push(...(decodeJsonObject(value) as AuditEntry[]));
      return Promise.resolve({} as OpResult);
    },
  };
  const clock = new SystemClock();
  const store = new ApiKeyStore(new SystemRecords(client));
  const log = createLogger({ app: 'admin', level: 'silent' });
  const keys = { store, ring: new ApiKeyRing(store, clock) };
  const auditor = new Auditor({ client, keys, clock, log, process: 'test' });
  const app = fastify();
  addEdgeHook(app);
  app.addHook('preHandler', actAsCaller);
  auditProblems(app, auditor, () => true);
  app.post('/auth/session', { config: { isPublic: true } }, (_request, reply) => {
    replyProblem(reply, new HoldfastError(code));
  });
  await app.inject({ method: 'POST', url: '/auth/session' });
  await app.close();
  await auditor.close();
  expect(entries).toMatchObject(expected);
});
