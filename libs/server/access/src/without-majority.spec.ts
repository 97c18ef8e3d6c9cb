import type { DirectClient } from '@holdfast/client/direct';
import { digestToken } from '@holdfast/http';
import { EMPTY_BYTES, utf8 } from '@holdfast/io';
import { SystemClock } from '@holdfast/io-node';
import { createLogger } from '@holdfast/telemetry';
import { Consistency, HoldfastError, OpKind } from '@holdfast/wire';
import { beforeEach, describe, expect, it } from 'vitest';
import { z } from 'zod';
import { accessSettings } from './access-settings.ts';
import { CREDENTIAL_STALE_MS } from './cluster/credential-cache.ts';
import { type Access, createAccess } from './create-access.ts';

const KEY_ID = '0123456789abcdef';
const KEY = `hf_${KEY_ID}_${'A'.repeat(43)}`;
const log = createLogger({ app: 'gateway', level: 'silent' });
const text = new TextDecoder();

let nowMs = 1_900_000_000_000;
class TestClock extends SystemClock {
  override wallMs = (): number => nowMs;
  override monotonicMs = (): number => nowMs;
}

/** The system keyspace at a majority, and at a replica that has stopped before the revocation. */
let current: Map<string, Uint8Array>;
let stale: Map<string, Uint8Array>;
let hasMajority: boolean;

async function execute({
  kind,
  key,
  value,
  consistency,
  transaction,
}: Parameters<DirectClient['execute']>[0]) {
  await Promise.resolve();
  const isWeak = consistency === Consistency.eventual;
  if (!hasMajority && !isWeak) throw new HoldfastError('HF_NO_QUORUM');
  if (kind === OpKind.put) current.set(text.decode(key), value ?? EMPTY_BYTES);
  for (const step of transaction?.success ?? []) {
    if (step.value === undefined) current.delete(text.decode(step.key));
    else current.set(text.decode(step.key), step.value);
  }
  const stored = (isWeak ? stale : current).get(text.decode(key));
  return { found: stored !== undefined, value: stored ?? EMPTY_BYTES, revision: 1, succeeded: true };
}

function startGateway(settings = {}): Access {
  const parsed = z.object(accessSettings).parse({ rootKey: 'r'.repeat(32), ...settings });
  return createAccess(parsed, { execute } as unknown as DirectClient, new TestClock(), log, {});
}

/** The answer of a gateway when all its caches have expired. */
async function ask({ authenticator }: Access, token: string): Promise<string> {
  nowMs += CREDENTIAL_STALE_MS;
  try {
    await authenticator.authenticate(`Bearer ${token}`);
    return 'accepted';
  } catch (error) {
    return (error as HoldfastError).code;
  }
}

describe.each(['an API key', 'a session'])('%s, at a replica that has missed its revocation', (kind) => {
  let revoker: Access;
  let token: string;
  const revoke = (): Promise<unknown> =>
    kind === 'a session'
      ? revoker.management.tokens.closeSession(token)
      : revoker.management.store.revoke(KEY_ID, nowMs);

  beforeEach(async () => {
    const digest = digestToken(KEY).toString('hex');
    const record = {
      id: KEY_ID,
      digest,
      name: '',
      tenant: 'acme',
      grants: [],
      limits: {},
      createdAtMs: nowMs,
    };
    current = new Map([[`api-key/${KEY_ID}`, utf8(JSON.stringify(record))]]);
    hasMajority = true;
    revoker = startGateway();
    const session = await revoker.management.tokens.openSession('ada', [], 3_600_000);
    token = kind === 'a session' ? session.token : KEY;
    stale = new Map(current);
  });

  it('stays refused in every process that has seen the revocation', async () => {
    const [user, newcomer] = [startGateway(), startGateway()];
    expect(await ask(user, token)).toBe('accepted');
    await revoke();
    for (const gateway of [user, newcomer]) expect(await ask(gateway, token)).toBe('HF_UNAUTHENTICATED');
    hasMajority = false;
    for (const gateway of [revoker, user, newcomer])
      expect(await ask(gateway, token)).toBe('HF_UNAUTHENTICATED');
  });

  it('is accepted by other processes, unless they require a majority', async () => {
    const strict = startGateway({ authWithoutMajority: 'refuse' });
    expect(await ask(strict, token)).toBe('accepted');
    await revoke();
    hasMajority = false;
    expect(await ask(startGateway(), token)).toBe('accepted');
    expect(await ask(strict, token)).toBe('HF_UNAVAILABLE');
  });
});
