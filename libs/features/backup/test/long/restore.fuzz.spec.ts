/**
 * Generates a cluster with every kind of keyspace, backs it up under load, and restores it in every way. What a client has read
 * from the original is the expectation. `HOLDFAST_TEST_RESTORE_SEEDS` sets the number of clusters.
 */
import {
  createBackup,
  DirectoryStore,
  restoreBackup,
  type RestoreBackupOptions,
  verifyBackup,
} from '@holdfast/backup';
import type { DirectClient } from '@holdfast/client/direct';
import { Prng, randomChance, randomPick } from '@holdfast/io';
import { SimDisk } from '@holdfast/sim';
import { BackupCluster } from '@holdfast/sim/testing/backup-cluster';
import { expect, it } from 'vitest';
import {
  type GeneratedKeyspace,
  generateKeyspaces,
  PREFIXES,
  readDefinition,
  readRows,
  rewriteLeaderless,
  type SeenRow,
  tightenSettings,
  writeRandomly,
} from '../../testing/generated-keyspaces.ts';

const SEEDS = Number(process.env['HOLDFAST_TEST_RESTORE_SEEDS'] ?? 2);
const WAIT_MS_MAX = 600_000;

/** A keyspace at one moment. */
interface State {
  readonly rows: readonly SeenRow[];
  readonly revisions: readonly number[];
  readonly definition: object;
}

async function stateOf(client: DirectClient, name: string, revision?: number): Promise<State> {
  const rows = await readRows(client, name, revision);
  return {
    rows: rows.map(([row]) => row),
    revisions: rows.map(([, written]) => written),
    definition: await readDefinition(client, name),
  };
}

const mailOf = ({ value }: SeenRow): string | undefined => (value as { readonly mail?: string }).mail;

/** Requires the rows, the definition, complete indexes, and a unique index that is in force at once. */
async function expectState(
  client: DirectClient,
  name: string,
  { rows, definition }: Omit<State, 'revisions'>,
): Promise<void> {
  const indexes = await client.indexes.list(name);
  const mail = rows.map(mailOf).findLast((one) => one !== undefined);
  if (indexes.some(({ unique }) => unique) && mail !== undefined) {
    await expect(client.keyspace(name).set('z', { mail })).rejects.toMatchObject({ code: 'HF_NOT_UNIQUE' });
  }
  expect({ name, ...(await stateOf(client, name)), revisions: [] }).toEqual({
    name,
    rows,
    definition,
    revisions: [],
  });
  for (const index of indexes) {
    expect(await client.indexes.verify(name, index.name)).toMatchObject({ missing: [], foreign: [] });
  }
}

function merged(...parts: readonly (readonly SeenRow[])[]): readonly SeenRow[] {
  return parts.flat().toSorted((a, b) => Number(a.key > b.key) - Number(a.key < b.key));
}

it.each(Array.from({ length: SEEDS }, (_, i) => i + 1))(
  'every restore returns what was backed up (seed %i)',
  async (seed) => {
    const random = new Prng(seed);
    const objects = new DirectoryStore(new SimDisk({ seed }), '/backups');
    const source = new BackupCluster(seed, objects);
    const { client, backups } = source;
    const sleep = (ms: number): Promise<void> =>
      new Promise((resolve) => void backups.clock.schedule(ms, resolve));
    const write = async (keyspaces: readonly GeneratedKeyspace[], count: number): Promise<unknown> =>
      Promise.all(
        keyspaces.map(async (keyspace) => {
          for (let i = 0; i < count; i++) await writeRandomly(client, random, keyspace);
        }),
      );
    const keyspaces = await source.settle(generateKeyspaces(client, random), WAIT_MS_MAX);
    const strong = keyspaces.filter(({ isStrong }) => isStrong);
    const statesAt = async (revision: number): Promise<ReadonlyMap<string, State>> => {
      const states = new Map<string, State>();
      for (const { name, isStrong } of keyspaces)
        states.set(name, await stateOf(client, name, isStrong ? revision : undefined));
      return states;
    };
    /** Leaderless keyspaces cannot be read at the revision of a backup, so their load changes nothing that a reader sees. */
    const backUp = async (incremental: boolean) => {
      await rewriteLeaderless(client);
      const load = { isOn: true };
      const loading = (async () => {
        while (load.isOn) await Promise.all([write(strong, 1), rewriteLeaderless(client), sleep(20)]);
      })();
      const backup = await createBackup(backups, { incremental }).finally(() => (load.isOn = false));
      await loading;
      return { id: backup.id, base: backup.base, states: await statesAt(backup.revision) };
    };

    const prepare = async () => {
      await write(keyspaces, 40);
      for (const keyspace of keyspaces) await tightenSettings(client, random, keyspace);
      const full = await backUp(false);
      await write(keyspaces, 15);
      await sleep(20);
      const atMs = backups.clock.wallMs();
      await sleep(20);
      const between = new Map(full.states);
      for (const { name } of strong) between.set(name, await stateOf(client, name));
      await write(keyspaces, 15);
      const increment = await backUp(true);
      expect(increment.base).toBe(full.id);
      expect((await verifyBackup(backups, { depth: 'restored' })).problems).toEqual([]);
      return [
        { choice: { backup: full.id }, states: full.states },
        { choice: { backup: increment.id, atMs }, states: between },
        { choice: { backup: increment.id }, states: increment.states },
      ];
    };
    const points = await source.settle(prepare(), WAIT_MS_MAX);

    const target = new BackupCluster(seed + 1000, objects);
    const intoNewCluster = async (): Promise<void> => {
      const { choice, states } = points[seed % points.length];
      await target.client.ready(WAIT_MS_MAX);
      await restoreBackup(target.backups, choice);
      for (const { name, isStrong } of keyspaces) {
        // A restored row is on a majority of the replicas, and a listing reads one.
        if (!isStrong) await target.client.keyspaces.repair(name);
        await expectState(target.client, name, states.get(name)!);
        if (isStrong)
          expect((await stateOf(target.client, name)).revisions).toEqual(states.get(name)!.revisions);
      }
    };
    await target.settle(intoNewCluster(), WAIT_MS_MAX);

    const intoClusterInUse = async (keyspace: GeneratedKeyspace): Promise<void> => {
      const { name, kind, isStrong } = keyspace;
      for (const way of ['new keyspace', 'overwrite', 'rollback'] as const) {
        await write([keyspace], 12);
        const { choice, states } = randomPick(random, points);
        const saved = states.get(name)!;
        const hasPrefix = randomChance(random, 0.5) && (isStrong || way !== 'rollback');
        const prefix = hasPrefix ? randomPick(random, PREFIXES) : '';
        const restored = saved.rows.filter(({ key }) => key.startsWith(prefix));
        const restore = (options: RestoreBackupOptions, to = name) =>
          restoreBackup(backups, { ...choice, ...options, part: { keyspace: name, prefix, to } });
        if (way === 'new keyspace') {
          await restore({}, `${name}-copy`);
          await expectState(client, `${name}-copy`, { ...saved, rows: restored });
          continue;
        }
        await client.keyspaces.update(name, { retentionMs: isStrong ? 7_200_000 : 0, keyBytesMax: 4 });
        const before = await stateOf(client, name);
        const isKept = ({ key }: SeenRow): boolean =>
          way === 'rollback' ? !key.startsWith(prefix) : restored.every((row) => row.key !== key);
        const rows = merged(restored, before.rows.filter(isKept));
        if (!isStrong && 'atMs' in choice && choice.atMs !== undefined) {
          await expect(restore({ [way]: true })).rejects.toThrow('only at the time of each backup');
          expect(await stateOf(client, name)).toEqual(before);
          continue;
        }
        const mails = kind === 'unique' ? rows.map(mailOf).filter((mail) => mail !== undefined) : [];
        if (new Set(mails).size < mails.length) {
          await expect(restore({ [way]: true })).rejects.toThrow(
            /HF_NOT_UNIQUE: index by-mail: .*"\w\/\d+" and "/,
          );
          expect(await stateOf(client, name)).toEqual(before);
          continue;
        }
        await restore({ [way]: true });
        if (!isStrong) await client.keyspaces.repair(name);
        await expectState(client, name, {
          rows,
          definition: (way === 'rollback' && !hasPrefix ? saved : before).definition,
        });
      }
    };
    for (const keyspace of keyspaces) await source.settle(intoClusterInUse(keyspace), WAIT_MS_MAX);

    // A backup of the replaced keyspaces is as good as one of the originals.
    const again = async (): Promise<void> => {
      expect((await client.keyspaces.list()).filter(({ staging }) => staging !== undefined)).toEqual([]);
      const { id, states } = await backUp(true);
      for (const { name } of [randomPick(random, strong), randomPick(random, keyspaces)]) {
        await restoreBackup(backups, {
          backup: id,
          part: { keyspace: name, to: `${name}-copy` },
          rollback: true,
        });
        await expectState(client, `${name}-copy`, states.get(name)!);
      }
    };
    await source.settle(again(), WAIT_MS_MAX);
  },
);
