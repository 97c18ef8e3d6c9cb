import type { DirectClient } from '@holdfast/client/direct';
import { digestToken } from '@holdfast/http';
import { EMPTY_BYTES } from '@holdfast/io';
import { SystemClock } from '@holdfast/io-node';
import { createLogger } from '@holdfast/telemetry';
import { Consistency, HoldfastError, OpKind } from '@holdfast/wire';
import { beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { z } from 'zod';
import { accessSettings } from './access-settings.ts';
import { newApiKeySchema, newRecord } from './api-keys/api-key-record.ts';
import {
  CREDENTIAL_FRESH_MS,
  CREDENTIAL_IN_USE_MS,
  CREDENTIAL_STALE_MS,
} from './cluster/credential-cache.ts';
import { type Access, createAccess } from './create-access.ts';
import { newTokenSchema } from './temporary/temporary-token.ts';

const KEY_ID = '0123456789abcdef';
const KEY = `hf_${KEY_ID}_${'A'.repeat(43)}`;
const GRANT = { role: 'read', keyspace: '*' };
const log = createLogger({ app: 'gateway', level: 'silent' });
const text = new TextDecoder();

let nowMs = 1_900_000_000_000;
class TestClock extends SystemClock {
  override wallMs = (): number => nowMs;
  override monotonicMs = (): number => nowMs;
}

/** The system keyspace at a majority, and at a replica that has stopped earlier. */
let current: Map<string, { readonly value: Uint8Array; readonly revision: number }>;
let stale: typeof current;
let hasMajority: boolean;
let revision = 0;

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
  for (const step of kind === OpKind.put ? [{ key, value }] : (transaction?.success ?? [])) {
    if (step.value === undefined) current.delete(text.decode(step.key));
    else current.set(text.decode(step.key), { value: step.value, revision: ++revision });
  }
  const stored = (isWeak ? stale : current).get(text.decode(key));
  return {
    found: stored !== undefined,
    value: EMPTY_BYTES,
    revision,
    ...stored,
    succeeded: true,
    rows: () => ({ next: () => false }),
  };
}

function startGateway(settings = {}): Access {
  const parsed = z.object(accessSettings).parse({ rootKey: 'r'.repeat(32), ...settings });
  const client = { execute } as unknown as DirectClient;
  const access = createAccess({ ...parsed, wrappingKey: '1'.repeat(64) }, client, new TestClock(), log, {});
  onTestFinished(() => access.close());
  return access;
}

async function pass(ms: number): Promise<void> {
  for (let left = ms; left > 0; left -= 1000) {
    nowMs += 1000;
    await vi.advanceTimersByTimeAsync(1000);
  }
}

/** A credential: how a request presents it to a process, and how another process ends it. */
interface Credential {
  readonly present: (gateway: Access) => Promise<string | undefined> | string;
  readonly end: () => Promise<unknown>;
}

const KINDS: Readonly<Record<string, (revoker: Access) => Promise<Credential> | Credential>> = {
  'an API key': ({ management }) => ({
    present: () => KEY,
    end: () => management.store.revoke(KEY_ID, nowMs),
  }),
  'a replaced secret': ({ management }) => ({
    present: () => KEY,
    end: () => management.store.rotate(KEY_ID, digestToken('new'), 0, nowMs),
  }),
  async 'a temporary token'({ management, authenticator }) {
    const request = newTokenSchema.parse({ grants: [GRANT], expiresInSeconds: 3600 });
    const { token } = await management.tokens.create(
      await authenticator.authenticate(`Bearer ${KEY}`),
      request,
    );
    return { present: () => token, end: () => management.store.revoke(KEY_ID, nowMs) };
  },
  async 'a session'({ management: { tokens } }) {
    const { token } = await tokens.openSession('ada', [], 3_600_000);
    return { present: () => token, end: () => tokens.closeSession(token) };
  },
  async 'a DynamoDB credential'({ management, authenticator }) {
    const own = management.dynamoDbCredentials.of(await authenticator.authenticate(`Bearer ${KEY}`));
    const { id } = await own.issue(KEY, '');
    return {
      present: async (gateway) => (await gateway.management.dynamoDbCredentials.ring.open(id))?.token,
      end: () => own.revoke(id),
    };
  },
};

describe.each(Object.keys(KINDS))('without a majority, and with an outdated replica, %s', (kind) => {
  let credential: Credential;
  let gateway: Access;

  async function ask(at = gateway): Promise<string> {
    try {
      await at.authenticator.authenticate(`Bearer ${await credential.present(at)}`);
      return 'accepted';
    } catch (error) {
      return (error as HoldfastError).code;
    }
  }

  beforeEach(async () => {
    vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
    onTestFinished(() => void vi.useRealTimers());
    [current, hasMajority] = [new Map(), true];
    const revoker = startGateway();
    const key = newApiKeySchema.parse({ tenant: 'acme', grants: [GRANT] });
    await revoker.management.store.create(newRecord(KEY_ID, digestToken(KEY), key, nowMs));
    credential = await KINDS[kind](revoker);
    stale = new Map(current);
    gateway = startGateway();
    expect(await ask()).toBe('accepted');
  });

  it('works for as long as it stays in use, even if the replica lacks it', async () => {
    hasMajority = false;
    for (stale of [stale, stale, stale, new Map(), new Map(), new Map()]) {
      await pass(CREDENTIAL_IN_USE_MS / 2);
      expect(await ask()).toBe('accepted');
    }
    await pass(CREDENTIAL_IN_USE_MS + CREDENTIAL_FRESH_MS);
    expect([await ask(), await ask()]).toEqual(['HF_UNAVAILABLE', 'HF_UNAVAILABLE']);
    hasMajority = true;
    expect(await ask()).toBe('accepted');
  });

  it('is refused after its end, although no request has come in between', async () => {
    await credential.end();
    await pass(CREDENTIAL_FRESH_MS);
    hasMajority = false;
    for (const ms of [0, CREDENTIAL_FRESH_MS, CREDENTIAL_STALE_MS, CREDENTIAL_STALE_MS]) {
      await pass(ms);
      expect(await ask()).not.toBe('accepted');
    }
  });

  it('is refused where it was not in use at its end', async () => {
    await pass(CREDENTIAL_IN_USE_MS + CREDENTIAL_FRESH_MS);
    await credential.end();
    hasMajority = false;
    expect([await ask(), await ask(startGateway())]).toEqual(['HF_UNAVAILABLE', 'HF_UNAVAILABLE']);
  });

  it('is refused by a process that requires a majority', async () => {
    const strict = startGateway({ authWithoutMajority: 'refuse' });
    expect(await ask(strict)).toBe('accepted');
    hasMajority = false;
    for (let i = 0; i < 2; i++) await pass(CREDENTIAL_STALE_MS / 2).then(() => ask(strict));
    expect(await ask(strict)).toBe('HF_UNAVAILABLE');
  });

  it('stays refused when the cluster is recovered from that replica', async () => {
    await credential.end();
    await pass(CREDENTIAL_FRESH_MS);
    expect(await ask()).toBe('HF_UNAUTHENTICATED');
    current = stale;
    await pass(CREDENTIAL_STALE_MS);
    expect(await ask()).toBe('HF_UNAUTHENTICATED');
  });
});
