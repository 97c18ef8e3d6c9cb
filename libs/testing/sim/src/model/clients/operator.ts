/** What an operator does beside the applications: changes of ranges and indexes, backups and restores. */
import { type BackupWorld, createBackup, restoreBackup } from '@holdfast/backup';
import { type Client, HoldfastError, type IndexFieldOption } from '@holdfast/client';
import { DirectClient } from '@holdfast/client/direct';
import { type Random, randomChance, randomInteger, randomPick } from '@holdfast/io';
import { violation } from '../checker/compare.ts';
import type { EventName } from '../recorder.ts';
import {
  type IndexDefinition,
  KEYSPACE_NAMES,
  type KeyspaceName,
  KEYSPACES,
  type RowKey,
  type Value,
} from '../schema.ts';
import { LEADERLESS_KEYSPACES } from './leaderless.ts';
import { type Session, toRow } from './session.ts';
import { asDirect } from '../../rig/as-direct.ts';

/** Splits and merges are equally likely at this number of ranges. */
const RANGES_USUAL = 10;
const POLL_MS = 100;
/** How long the operator follows a build or a move before it goes on to the next. */
const FOLLOW_MS_MAX = 3_000;

/**
 * Splits, merges or moves a range. The session needs a connection to the nodes.
 * @param focus the keys that most requests use at the moment
 */
export async function changeRange(session: Session, random: Random, focus: readonly RowKey[]): Promise<void> {
  const { clock, call } = session;
  const client = asDirect(session.client);
  const startMs = clock.nowMs();
  // The first range has the records of the cluster, and the second one cannot be merged into it.
  const ranges = client.cluster.ranges().slice(2);
  const change = async (
    event: EventName,
    work: Promise<unknown>,
    ...expected: readonly string[]
  ): Promise<void> => {
    const result = await session.attempt(work, 'HF_CONFLICT', ...expected);
    if (!(result instanceof HoldfastError) && result !== false)
      session.recorder.happened(event, { startMs, endMs: clock.nowMs() });
  };
  const nodes = client.topology?.connected ?? [];
  if (ranges.length > 0 && nodes.length > ranges[0].nodes.length && randomChance(random, 0.1)) {
    const { id, nodes: before } = randomPick(random, ranges);
    const added = nodes.find((node) => !before.includes(node)) ?? nodes[0];
    const move = async (): Promise<boolean> => {
      await client.cluster.move(id, before.with(randomInteger(random, 0, before.length - 1), added));
      return follow(
        session,
        async () => (await client.cluster.getPlacement(id))?.voters.includes(added) === true,
      );
    };
    return change('move', move(), 'HF_BAD_REQUEST');
  }
  if (randomChance(random, ranges.length / (2 * RANGES_USUAL))) {
    // Mostly the later ones, because the ranges of the default keyspace have no rows.
    const { keyspace, key } = randomPick(
      random,
      ranges.slice(randomInteger(random, 0, ranges.length >> 1)),
    ).start;
    return change('merge', client.cluster.merge(keyspace, key, call), 'HF_KEYSPACE_NOT_FOUND');
  }
  if (randomChance(random, 0.7)) {
    // Just before a busy key, whose locks and watches then move to the new range.
    const { keyspace, key } = randomPick(random, focus);
    const { keys } = KEYSPACES[keyspace];
    return change(
      'split',
      client.cluster.split(keyspace, keys[keys.indexOf(key) - randomInteger(random, 0, 8)] ?? '', call),
    );
  }
  const keyspace = randomPick(random, ['docs', 'docs', ...KEYSPACE_NAMES] as const);
  return change(
    'split',
    client.cluster.split(keyspace, randomPick(random, ['', ...KEYSPACES[keyspace].keys]), call),
  );
}

/** Polls until the condition holds, for a limited time. Returns whether it did. */
async function follow({ clock }: Session, holds: () => Promise<boolean>): Promise<boolean> {
  for (const endMs = clock.nowMs() + FOLLOW_MS_MAX; clock.nowMs() < endMs; await clock.sleep(POLL_MS)) {
    if (await holds()) return true;
  }
  return false;
}

export function createIndex(
  client: Client,
  keyspace: KeyspaceName,
  { name, fields, computed, unique, mayBeGlobal = false, descending }: IndexDefinition,
  hasGlobalIndexes: boolean,
): Promise<unknown> {
  const options = fields.map((path, i): IndexFieldOption =>
    descending === true && i === fields.length - 1 ? { path, order: 'desc' } : path,
  );
  return client.indexes.create(keyspace, name, computed?.expressions ?? options, {
    unique,
    global: mayBeGlobal && hasGlobalIndexes,
    where: computed?.where,
  });
}

/** Creates, rebuilds, verifies or deletes an index. A permanent one must never fail or disappear. */
export async function changeIndex(
  session: Session,
  random: Random,
  hasGlobalIndexes: boolean,
): Promise<void> {
  const { client, clock, call } = session;
  const keyspace = randomPick(random, ['docs', 'docs', 'users', 'users', 'sessions'] as const);
  const index = randomPick(random, KEYSPACES[keyspace].indexes);
  const { name, permanent } = index;
  const startMs = clock.nowMs();
  const work = async (): Promise<void> => {
    const info = (await client.indexes.list(keyspace, call)).find((other) => other.name === name);
    if (permanent && (info === undefined || info.state === 'failed' || info.state === 'dropping')) {
      throw violation('index-lost', `The index ${name} of ${keyspace} is no longer in force.`, { info });
    }
    // A gateway does this regularly.
    if (client instanceof DirectClient) await client.indexes.settle(call);
    if (info?.state === 'dropping') return;
    if (info?.state === 'ready' && randomChance(random, 0.4)) {
      const verified = await client.indexes.verify(keyspace, name, call);
      if (verified.missing.length + verified.foreign.length === 0) return;
      throw violation('index-differs', `The index ${name} of ${keyspace} differs from its rows.`, {
        verified,
      });
    }
    if (info !== undefined && !permanent && randomChance(random, 0.4))
      return client.indexes.delete(keyspace, name, call);
    await (info === undefined
      ? createIndex(client, keyspace, index, hasGlobalIndexes)
      : client.indexes.rebuild(keyspace, name, call));
    // Otherwise, builds would never overlap each other.
    if (randomChance(random, 0.6)) {
      await follow(
        session,
        async () => (await client.indexes.describe(keyspace, name, call)).state !== 'building',
      );
    }
    session.recorder.happened('index build', { startMs, endMs: clock.nowMs() });
  };
  // Changes without a response take effect later, so the state can differ from the one that was listed.
  await session.attempt(work(), 'HF_CONFLICT', 'HF_INDEX_EXISTS', 'HF_INDEX_NOT_FOUND', 'HF_BAD_REQUEST');
}

/**
 * Changes a setting of a keyspace that no request depends on, repairs a leaderless keyspace, or creates and deletes a
 * keyspace under a name that was used before. The new one must never show rows of an earlier one.
 */
export async function changeKeyspace(session: Session, random: Random): Promise<void> {
  const { client, call } = session;
  const limits = {
    keyBytesMax: randomInteger(random, 100, 200),
    valueBytesMax: randomInteger(random, 1_000, 2_000),
  };
  const update = async (): Promise<void> => {
    const name = randomPick(random, KEYSPACE_NAMES);
    const { revision } = await client.keyspaces.update(name, limits, call);
    const found = [
      await client.keyspaces.describe(name, { ...call, sizes: true }),
      (await client.keyspaces.list(call)).find((other) => other.name === name),
    ];
    if (found.every((info) => info !== undefined && info.revision >= revision)) return;
    throw violation('keyspace', 'The settings of a keyspace are older than an acknowledged change.', {
      revision,
      found,
    });
  };
  const repair = async (): Promise<void> => {
    const name = randomPick(random, Object.keys(LEADERLESS_KEYSPACES));
    await client.keyspaces.replicas(name, call);
    await client.keyspaces.repair(name, call);
  };
  const reuse = async (): Promise<void> => {
    const { id } = await client.keyspaces.create('scratch', limits, call);
    const scratch = client.keyspace<number>('scratch');
    const row = await scratch.get('owner', call);
    if (row !== undefined && row.value < id)
      throw violation('keyspace', 'A new keyspace has a row of a deleted one.', { id, row });
    await scratch.set('owner', id, call);
  };
  const remove = (): Promise<unknown> => client.keyspaces.delete('scratch', call);
  const work = randomPick(random, [update, repair, reuse, remove]);
  const expected = work === reuse || work === remove ? ['HF_KEYSPACE_EXISTS', 'HF_KEYSPACE_NOT_FOUND'] : [];
  await session.attempt(work(), 'HF_CONFLICT', ...expected);
}

/** Creates a backup, restores one keyspace from it under a new name, records its rows, and deletes it again. */
export async function backUpAndRestore(session: Session, world: BackupWorld, random: Random): Promise<void> {
  const { client, clock, recorder, call } = session;
  const keyspace = randomPick(random, KEYSPACE_NAMES);
  const copy = `copy-${session.knowledge.nextId()}`;
  const work = async (): Promise<void> => {
    const startMs = clock.nowMs();
    const backup = await createBackup(world, { incremental: randomChance(random, 0.5) });
    const savedMs = clock.nowMs();
    recorder.happened('backup', { startMs, endMs: savedMs });
    await restoreBackup(world, { backup: backup.id, part: { keyspace, to: copy } });
    recorder.happened('restore', { startMs: savedMs, endMs: clock.nowMs() });
    const answer: object[] = [];
    for await (const row of client.keyspace<Value>(copy).scan(call))
      answer.push({ key: row.key, ...toRow(row), revision: undefined });
    const read = { kind: 'restored', keyspace } as const;
    session.record('backup and restore', startMs, {
      type: 'read',
      read,
      freshness: {},
      revision: backup.revision,
      answer,
    });
  };
  await session.attempt(work(), 'HF_CONFLICT');
  const remove = async (): Promise<void> => {
    await client.keyspaces.delete(copy, call);
    await asDirect(client).keyspaces.purge(copy, call);
  };
  await session.attempt(remove(), 'HF_CONFLICT', 'HF_KEYSPACE_NOT_FOUND');
}
