import type { KeyspaceSettings } from '@holdfast/client';
import { HoldfastError } from '@holdfast/client';
import type { DirectClient } from '@holdfast/client/direct';
import { type Random, randomChance, randomInteger, randomPick } from '@holdfast/io';

const KINDS = ['plain', 'indexed', 'unique', 'latest', 'counter', 'set', 'concurrent'] as const;
const HOUR_MS = 3_600_000;
export const PREFIXES: readonly string[] = ['a/', 'm/', 't/'];

export interface GeneratedKeyspace {
  readonly name: string;
  readonly kind: (typeof KINDS)[number];
  readonly isStrong: boolean;
}

export interface SeenRow {
  readonly key: string;
  readonly value: unknown;
  readonly contentType: string;
  readonly expiresAtMs: number | undefined;
}

/** Creates one keyspace of every kind, with random settings. The default keyspace is one of the strong ones. */
export async function generateKeyspaces(
  client: DirectClient,
  random: Random,
): Promise<readonly GeneratedKeyspace[]> {
  const defaultKind = randomPick(random, KINDS.slice(0, 3));
  const keyspaces: GeneratedKeyspace[] = [];
  for (const kind of KINDS) {
    const name = kind === defaultKind ? 'default' : kind;
    const isStrong = kind === 'plain' || kind === 'indexed' || kind === 'unique';
    const factor = randomInteger(random, 2, 3);
    const settings: KeyspaceSettings = isStrong
      ? { retentionMs: randomPick(random, [0, HOUR_MS]) }
      : {
          replication: {
            mode: 'leaderless',
            values: kind,
            factor,
            write: factor,
            read: randomInteger(random, 1, 2),
          },
        };
    await (name === 'default'
      ? client.keyspaces.update(name, settings)
      : client.keyspaces.create(name, settings));
    if (kind === 'indexed' || (kind === 'unique' && randomChance(random, 0.5))) {
      await client.indexes.create(name, 'by-n', [
        { path: 'n', order: randomPick(random, ['asc', 'desc'] as const) },
        'mail',
      ]);
    }
    if (kind === 'unique') await client.indexes.create(name, 'by-mail', ['mail'], { unique: true });
    if (isStrong && randomChance(random, 0.6))
      await client.cluster.split(name, randomPick(random, ['m/', 'm/5']));
    keyspaces.push({ name, kind, isStrong });
  }
  return keyspaces;
}

/** Gives a keyspace a default time to live and limits that many of its rows do not meet. */
export async function tightenSettings(
  client: DirectClient,
  random: Random,
  { name, kind }: GeneratedKeyspace,
): Promise<void> {
  await client.keyspaces.update(name, {
    defaultTtlMs:
      kind === 'counter' || kind === 'set' ? 0 : randomPick(random, [0, 2 * HOUR_MS, 2 * HOUR_MS]),
    valueBytesMax: kind === 'set' ? 0 : randomPick(random, [0, 60, 60]),
    keyBytesMax: randomPick(random, [0, 3]),
  });
}

/** One random write. Unique values move between rows. Refusals that the data explain are ignored. */
export async function writeRandomly(
  client: DirectClient,
  random: Random,
  { name, kind }: GeneratedKeyspace,
): Promise<void> {
  const rows = client.keyspace<unknown>(name);
  const key = `${randomPick(random, PREFIXES)}${randomInteger(random, 0, 12)}`;
  const n = randomInteger(random, 0, 60);
  const ttlMs = randomPick(random, [undefined, 'never', HOUR_MS + n] as const);
  const value = randomChance(random, 0.1) ? `text ${n}` : { n, mail: `${n}@x`, text: 'x'.repeat(n) };
  try {
    if (randomChance(random, 0.25)) await rows.delete(key);
    else if (kind === 'counter') await rows.increment(key, n - 20);
    else if (kind === 'set') await rows.change(key, { add: [`e${n % 7}`], remove: [`e${(n + 1) % 7}`] });
    else await rows.set(key, value, { ttlMs });
  } catch (error) {
    const expected = ['HF_NOT_UNIQUE', 'HF_VALUE_TOO_LARGE', 'HF_KEY_TOO_LARGE', 'HF_CONFLICT'];
    if (!(error instanceof HoldfastError) || !expected.includes(error.code)) throw error;
  }
}

/** Writes one row of each leaderless keyspace again, with the same value. Concurrent values would add up, and are left out. */
export async function rewriteLeaderless(client: DirectClient): Promise<void> {
  await Promise.all([
    client.keyspace('latest').set('w', 1, { ttlMs: 'never' }),
    client.keyspace('counter').increment('w', 0),
    client.keyspace('set').change('w', { add: ['e'] }),
  ]);
}

/** The rows of a keyspace as an application sees them, each with its revision. */
export async function readRows(
  client: DirectClient,
  name: string,
  revision?: number,
): Promise<readonly (readonly [SeenRow, number])[]> {
  const rows: (readonly [SeenRow, number])[] = [];
  for await (const row of client.keyspace<unknown>(name).scan(revision === undefined ? {} : { revision })) {
    const { key = '', value, contentType, expiresAtMs } = row;
    rows.push([{ key, value, contentType, expiresAtMs }, row.revision]);
  }
  return rows;
}

/** The settings and the indexes of a keyspace, without what differs between clusters. */
export async function readDefinition(client: DirectClient, name: string): Promise<object> {
  const info = await client.keyspaces.describe(name);
  if (info === undefined) throw new Error(`there is no keyspace ${name}`);
  const { replication, defaultTtlMs, keyBytesMax, valueBytesMax, retentionMs } = info;
  return {
    replication:
      replication === 'raft' ? replication : { ...replication, replicas: undefined, placesGiven: undefined },
    limits: { defaultTtlMs, keyBytesMax, valueBytesMax, retentionMs },
    indexes: (await client.indexes.list(name)).map(({ name: index, fields, unique, state }) => ({
      index,
      fields,
      unique,
      state,
    })),
  };
}
