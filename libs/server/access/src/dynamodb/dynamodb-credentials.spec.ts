import { digestToken } from '@holdfast/http';
import { HoldfastError } from '@holdfast/wire';
import { beforeEach, expect, it } from 'vitest';
import { RootKey } from '../authenticator.ts';
import { CREDENTIAL_FRESH_MS } from '../cluster/credential-cache.ts';
import type { SystemRecord, SystemRecords } from '../cluster/system-records.ts';
import { Caller } from '../grants/caller.ts';
import { FULL_GRANT, type Principal } from '../grants/principal.ts';
import { WrappingKeys } from '../secrets/wrapping-keys.ts';
import { DYNAMODB_CREDENTIALS_MAX, toRecordKey } from './credential-record.ts';
import { DynamoDbCredentials } from './dynamodb-credentials.ts';

const [OLD, NEW] = ['a', 'b'].map((digit) => digit.repeat(64));
const callerOf = (id: string, more: Partial<Principal> = {}) =>
  new Caller({ id, tenant: 'acme', grants: [], limits: {}, ...more });
const [ada, bob, administrator] = [
  callerOf('ada0'),
  callerOf('b0b0'),
  callerOf('ad00', { grants: [FULL_GRANT] }),
];

let nowMs = 0;
let revision = 0;
let stored: Map<string, SystemRecord>;
/** What the cluster has after a recovery from an outdated node. */
let stale: Map<string, SystemRecord> | undefined;
/** API keys by id, and JWTs by their text. */
let issuers: Map<string, Caller>;
let gateway: DynamoDbCredentials;
const rootKey = new RootKey();

const records: Pick<SystemRecords, 'verify' | 'get' | 'put' | 'list'> = {
  get: async (key) => stored.get(key),
  verify: async (key) => (stale ?? stored).get(key),
  async put(key, json, options) {
    if (options?.expect !== (stored.get(key)?.revision ?? 'absent'))
      throw new HoldfastError('HF_PRECONDITION_FAILED');
    stored.set(key, { key, json, revision: ++revision });
    return revision;
  },
  list: async (prefix, after, limit) =>
    [...stored.values()]
      .filter(({ key }) => key.startsWith(prefix) && key > (after ?? ''))
      .toSorted((a, b) => (a.key < b.key ? -1 : 1))
      .slice(0, limit),
};

function startGateway(keys = OLD): DynamoDbCredentials {
  const find = (name: string) => issuers.get(name);
  return new DynamoDbCredentials({
    records,
    rootKey,
    wrappingKeys: new WrappingKeys(keys),
    apiKeys: { findCaller: find, uses: new Map() },
    jwts: { find },
    clock: { wallMs: () => nowMs, monotonicMs: () => nowMs },
  });
}

function issue(caller: Caller, name = '', token = 'token') {
  nowMs += 100;
  return gateway.of(caller).issue(token, name);
}

/** As whom a correctly signed request acts. */
async function identify(id: string, { ring } = gateway): Promise<string | undefined> {
  const { token = '' } = (await ring.open(id)) ?? {};
  return (await ring.find(token, digestToken(token)))?.principal.id;
}

beforeEach(() => {
  [stored, stale] = [new Map<string, SystemRecord>(), undefined];
  issuers = new Map([
    ['ada0', ada],
    ['b0b0', bob],
    ['a.jwt.text', callerOf('jwt:eve')],
  ]);
  rootKey.replace(['root key']);
  gateway = startGateway();
});

it('gives concurrent copies of a request one credential, and another name or token another one', async () => {
  const all = await Promise.all([issue(ada), issue(ada), issue(ada, 'other'), issue(ada, '', 'rotated')]);
  expect(all[0]).toEqual(all[1]);
  expect([new Set(all.map(({ secretAccessKey }) => secretAccessKey)).size, stored.size]).toEqual([3, 3]);
});

it.each([
  ['ada0', 'the API key'],
  ['jwt:eve', 'a.jwt.text'],
  ['root', 'root key'],
])('ends with the token of %s, which its record does not show', async (owner, token) => {
  const { id } = await issue(callerOf(owner), '', token);
  expect(JSON.stringify([...stored])).not.toContain(token);
  expect(await identify(id)).toBe(owner);
  issuers.clear();
  rootKey.replace(['another root key']);
  expect(await identify(id)).toBeUndefined();
  expect(await gateway.of(administrator).list(undefined, 9)).toMatchObject([{ state: 'ended' }]);
});

it('is managed only by its owner and by administrators, and issued by no temporary token or session', async () => {
  const { id } = await issue(ada);
  for (const other of [bob, callerOf('ada0', { tenant: 'other' })]) {
    for (const after of [undefined, '', 'HF']) expect(await gateway.of(other).list(after, 9)).toEqual([]);
    await expect(gateway.of(other).revoke(id)).rejects.toMatchObject({ code: 'HF_NOT_FOUND' });
  }
  expect(() => gateway.of(callerOf('ada0', { isTemporary: true }))).toThrow(
    expect.objectContaining({ code: 'HF_FORBIDDEN' }),
  );
  const session = callerOf('oidc:ada', { isTemporary: true, grants: [FULL_GRANT] });
  await expect(issue(session)).rejects.toMatchObject({ code: 'HF_FORBIDDEN' });
  expect(await gateway.of(session).revoke(id)).toMatchObject({ state: 'revoked' });
});

it('is refused by all gateways after its revocation, also when the cluster has lost that', async () => {
  const [{ id }, other] = [await issue(ada), startGateway()];
  const identifyAtBoth = () => Promise.all([identify(id), identify(id, other)]);
  expect(await identifyAtBoth()).toEqual(['ada0', 'ada0']);
  const before = new Map(stored);
  await gateway.of(ada).revoke(id);
  expect(await identify(id)).toBeUndefined();
  for (stale of [undefined, before]) {
    nowMs += CREDENTIAL_FRESH_MS;
    expect(await identifyAtBoth()).toEqual([undefined, undefined]);
  }
});

it('limits each owner by itself, also in a race, and reuses the slot of a revoked credential', async () => {
  const first = await issue(ada);
  while (stored.size < DYNAMODB_CREDENTIALS_MAX - 1) await issue(ada, String(stored.size));
  const race = await Promise.allSettled(['x', 'y', 'z'].map((name) => issue(ada, name)));
  expect(race.filter(({ status }) => status === 'rejected')).toMatchObject([
    { reason: { code: 'HF_BAD_REQUEST' } },
    { reason: { code: 'HF_BAD_REQUEST' } },
  ]);
  await gateway.of(ada).revoke(first.id);
  const all = [first, await issue(ada), await issue(bob)];
  expect(await Promise.all(all.map(({ id }) => identify(id)))).toEqual([undefined, 'ada0', 'b0b0']);
});

it('accepts neither the internal token of another process nor a record whose owner was changed', async () => {
  const { id } = await issue(ada);
  const { token = '' } = (await startGateway().ring.open(id)) ?? {};
  expect(await gateway.ring.find(token, digestToken(token))).toBeUndefined();
  Object.assign(stored.get(toRecordKey(id))?.json ?? {}, { owner: bob.owner });
  expect(await identify(id, startGateway())).toBeUndefined();
});

it('rewraps every page of credentials once, while two gateways do so', async () => {
  while (stored.size < 70) await issue(ada, String(stored.size));
  const listStates = async () =>
    new Set((await startGateway(NEW).of(ada).list(undefined, 99)).map(({ state }) => state));
  expect(await listStates()).toEqual(new Set(['unreadable']));
  const result = { keyId: '', rewrapped: 0, unreadable: [] };
  await Promise.all([1, 2].map(() => startGateway(`${NEW} ${OLD}`).rewrap(result)));
  expect([result.rewrapped, await listStates()]).toEqual([70, new Set(['active'])]);
});
