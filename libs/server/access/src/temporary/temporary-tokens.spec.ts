import { digestToken } from '@holdfast/http';
import { HoldfastError } from '@holdfast/wire';
import { beforeEach, describe, expect, it } from 'vitest';
import { RootKey } from '../authenticator.ts';
import type { RecordsChange } from '../cluster/system-records.ts';
import { Caller } from '../grants/caller.ts';
import { type GrantJson, toGrant, type Principal } from '../grants/principal.ts';
import type { PutOptions, SystemRecord } from '../cluster/system-records.ts';
import { newTokenSchema } from './temporary-token.ts';
import { TemporaryTokens } from './temporary-tokens.ts';

const ROOT_KEY = 'root-key-of-this-test-0123456789abcdef';
const KEY_ID = '0123456789abcdef';
const NOW_MS = 1_900_000_000_000;

let nowMs = NOW_MS;
const clock = { wallMs: () => nowMs, monotonicMs: () => nowMs };
/** The system keyspace, which all gateways share. */
const stored = new Map<string, unknown>();
/** Of the keyspace when the token is made, and of tokens. */
let reads = 0;
const records = {
  get(key: string): Promise<SystemRecord | undefined> {
    reads += 1;
    const json = stored.get(key);
    return Promise.resolve(json === undefined ? undefined : { key, json, revision: 1 });
  },
  recall: (key: string): Promise<SystemRecord | undefined> => records.get(key),
  verify: (key: string): Promise<SystemRecord | undefined> => records.get(key),
  put(key: string, json: unknown, _options: PutOptions): Promise<number> {
    stored.set(key, JSON.parse(JSON.stringify(json)));
    return Promise.resolve(stored.size);
  },
  change: ({ steps }: RecordsChange) => Promise.resolve(steps.filter(({ key }) => stored.delete(key)).length),
};
let keyHolds = true;
const caller = (parts: Partial<Principal> = {}): Caller =>
  new Caller({
    id: KEY_ID,
    tenant: 'acme',
    grants: [toGrant({ role: 'write', keyspace: 'orders', prefix: 'eu/' })],
    limits: { watchers: 3 },
    ...parts,
  });
const keys = { findCaller: (id: string) => (keyHolds && id === KEY_ID ? caller() : undefined) };
const gateway = (rootKey = new RootKey(ROOT_KEY)) => new TemporaryTokens({ records, keys, rootKey, clock });
let tokens: TemporaryTokens;

const create = (by: Caller, grants: readonly Partial<GrantJson>[], expiresInSeconds?: number) =>
  tokens.create(by, newTokenSchema.parse({ grants, expiresInSeconds }));
const find = async (token: string, at = tokens): Promise<Caller | undefined> =>
  at.find(token, digestToken(token));
const READ_EU = { role: 'read', keyspace: 'orders', prefix: 'eu/1/' } as const;

beforeEach(() => {
  nowMs = NOW_MS;
  keyHolds = true;
  reads = 0;
  stored.clear();
  stored.set('keyspace/orders', { id: 5, state: 'active' });
  tokens = gateway();
});

describe('a temporary token', () => {
  it('is created fifty times a second by one key, which may only read', async () => {
    const reader = caller();
    for (let i = 0; i < 50; i++) await create(reader, [READ_EU]);
    await expect(create(reader, [READ_EU])).rejects.toMatchObject({ code: 'HF_QUOTA_EXCEEDED' });
    await create(caller({ id: 'another' }), [READ_EU]);
    nowMs += 20;
    await create(reader, [READ_EU]);
  });

  it('may do what it was made for, at every gateway, as the tenant that made it', async () => {
    const { token } = await create(caller(), [READ_EU]);
    for (const at of [tokens, gateway()]) {
      const found = await find(token, at);
      expect(found?.principal).toMatchObject({ id: KEY_ID, tenant: 'acme', limits: { watchers: 3 } });
      expect(found?.mayGrant(toGrant(READ_EU))).toBe(true);
      expect(found?.mayGrant(toGrant({ ...READ_EU, role: 'write' }))).toBe(false);
      expect(found?.mayGrant(toGrant({ ...READ_EU, prefix: 'eu/2/' }))).toBe(false);
    }
  });

  it('is read once, and never by another secret', async () => {
    const { token } = await create(caller(), [READ_EU]);
    await find(token);
    await find(token);
    expect(reads).toBe(2);
    expect(await find(`${token.slice(0, -1)}${token.endsWith('A') ? 'B' : 'A'}`)).toBeUndefined();
    expect(JSON.stringify([...stored])).not.toContain(token.slice(20));
  });

  it('ends in minutes, and no later than the token that made it', async () => {
    const { token, expiresAtMs } = await create(caller(), [READ_EU]);
    expect(expiresAtMs).toBe(NOW_MS + 300_000);
    const short = await create(caller({ id: 'jwt:ada', expiresAtMs: NOW_MS + 1000 }), [READ_EU]);
    expect(short.expiresAtMs).toBe(NOW_MS + 1000);
    nowMs += 999;
    expect(await find(short.token)).toBeDefined();
    nowMs += 1;
    expect(await find(short.token)).toBeUndefined();
    nowMs = expiresAtMs;
    expect(await find(token)).toBeUndefined();
    expect(newTokenSchema.safeParse({ grants: [READ_EU], expiresInSeconds: 3601 }).success).toBe(false);
  });

  it('ends with the API key that made it', async () => {
    const { token } = await create(caller(), [READ_EU]);
    expect(await find(token)).toBeDefined();
    keyHolds = false;
    expect(await find(token)).toBeUndefined();
  });

  it('ends with the root key that made it', async () => {
    const newKey = 'another-root-key-0123456789abcdef';
    const rootKey = new RootKey(newKey, ROOT_KEY);
    tokens = gateway(rootKey);
    const createWith = async (key: string) =>
      (await create(rootKey.find(key, digestToken(key))!, [READ_EU])).token;
    const [ofOld, ofNew] = [await createWith(ROOT_KEY), await createWith(newKey)];
    expect(await find(ofOld)).toBeDefined();
    expect(await find(ofOld, gateway())).toBeDefined();
    rootKey.replace([newKey]);
    expect(await find(ofOld)).toBeUndefined();
    expect(await find(ofNew)).toBeDefined();
  });

  it('of the root key works at gateways that have only its digest, and across releases', async () => {
    const withDigest = new RootKey();
    withDigest.replace([], [digestToken(ROOT_KEY).toString('hex')]);
    for (const rootKey of [withDigest, new RootKey(ROOT_KEY)]) {
      tokens = gateway(rootKey);
      const { token } = await create(rootKey.find('', digestToken(ROOT_KEY))!, [READ_EU]);
      for (const other of [gateway(), gateway(withDigest)]) expect(await find(token, other)).toBeDefined();
      // As version 0.1.0 reads and writes the record.
      for (const record of stored.values()) Reflect.deleteProperty(record as object, 'rootDigestProof');
      expect((await find(token, gateway())) !== undefined).toBe(rootKey !== withDigest);
    }
  });

  it.each<[string, Partial<GrantJson>]>([
    ['another prefix', { role: 'read', keyspace: 'orders', prefix: 'us/' }],
    ['the whole keyspace', { role: 'read', keyspace: 'orders' }],
    ['all keyspaces', { role: 'read', keyspace: '*' }],
    ['keyspaces that begin alike', { role: 'read', keyspace: 'orders*', prefix: 'eu/' }],
  ])('cannot have more than its maker: %s', async (_what, grant) => {
    await expect(create(caller(), [READ_EU, grant])).rejects.toMatchObject({
      code: 'HF_FORBIDDEN',
      detail: 'grants.1: exceeds the rights of the caller',
    });
    expect([...stored.keys()]).toEqual(['keyspace/orders']);
  });

  it('makes no tokens, and administers nothing', async () => {
    const { token } = await create(caller(), [READ_EU]);
    const found = await find(token);
    await expect(create(found ?? caller(), [READ_EU])).rejects.toThrow(HoldfastError);
    expect(newTokenSchema.safeParse({ grants: [{ ...READ_EU, role: 'admin' }] }).success).toBe(false);
  });
});
