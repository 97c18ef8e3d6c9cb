import { EMPTY_BYTES, type KeyspaceId, nodeId, utf8 } from '@holdfast/io';
import { Consistency, LeaderlessKind, StoredRowsBuilder, StoredRowsReader } from '@holdfast/wire';
import { expect, it } from 'vitest';
import { encodeStoredValue } from '../../base/stored-value.ts';
import type { KeyspaceVersions } from './keyspace-versions.ts';
import { VERSION_RULES } from './merged-state.ts';
import { type ComparedRead, ReadRounds } from './read-rounds.ts';

const KEY = utf8('k');
const stored = encodeStoredValue(EMPTY_BYTES, utf8('later'), 0);

interface Asked {
  readonly node: number;
  readonly kind: LeaderlessKind;
  readonly keys: readonly string[];
  readonly done: (answer: Uint8Array | undefined) => void;
}

/** Reads at node 1 that need two of three replicas. */
function round(
  own: ComparedRead['own'],
  keys: readonly Uint8Array[] = [KEY],
  { needed = 2, minRevision = 0 }: Partial<Pick<ComparedRead, 'needed' | 'minRevision'>> = {},
  nodes: readonly number[] = [1, 2, 3],
) {
  const asked: Asked[] = [];
  const outcomes: (string | undefined)[] = [];
  const turns: (() => void)[] = [];
  const clock = { defer: (turn: () => void) => turns.push(turn) };
  const observed: number[] = [];
  const hybridClock = { observe: (revision: number) => observed.push(revision) };
  const reads = new ReadRounds({ clock, hybridClock, self: { nodeId: nodeId(1) } } as never, {
    send: (node, kind, _keyspace, content, done) =>
      void asked.push({ node, kind, keys: keysOf(content), done }),
  });
  const replicas = nodes.map((id, place) => ({ node: nodeId(id), place }));
  const replication = {
    mode: 'leaderless',
    factor: nodes.length,
    write: 1,
    read: 1,
    placesGiven: 3,
    replicas,
  } as const;
  const keyspace = {
    id: 2 as KeyspaceId,
    replication,
    versions: {
      merges: false,
      rule: VERSION_RULES.latest,
      merge: () => Promise.resolve(),
    } as never as KeyspaceVersions,
  };
  const done: ComparedRead['done'] = (version, served) =>
    void outcomes.push(version === undefined ? undefined : `${version.revision} ${served}`);
  for (const key of keys) reads.add(keyspace, { key, own, needed, minRevision, done });
  for (const turn of turns) turn();
  return { asked, outcomes, observed };
}

function keysOf(rows: Uint8Array): readonly string[] {
  const keys: string[] = [];
  for (const reader = new StoredRowsReader(rows, true, false); reader.next();)
    keys.push(new TextDecoder().decode(reader.key));
  return keys;
}

function answer(revision: number, value?: Uint8Array, key = KEY): Uint8Array {
  const rows = new StoredRowsBuilder(64);
  rows.add(key, value, revision);
  return rows.bytes;
}

it('a read is answered when as many replicas as it needs have the result', () => {
  const { asked, outcomes } = round({ revision: 9, stored });
  expect(asked.map(({ node, kind }) => [node, kind])).toEqual([
    [2, LeaderlessKind.read],
    [3, LeaderlessKind.read],
  ]);
  asked[0]!.done(answer(5));
  // One replica lags behind: it gets the version first.
  expect(asked[2]).toMatchObject({ node: 2, kind: LeaderlessKind.write });
  expect(outcomes).toEqual([]);
  asked[2]!.done(EMPTY_BYTES);
  expect(outcomes).toEqual([`9 ${Consistency.quorum}`]);
});

it('the next write at a node follows the revisions that its reads have found elsewhere', () => {
  const { asked, observed } = round(undefined);
  asked[0]!.done(answer(9, stored));
  expect(observed).toEqual([9]);
});

it('a read fails when too few replicas respond', () => {
  const { asked, outcomes } = round(undefined);
  asked[0]!.done(answer(9, stored));
  expect(outcomes).toEqual([]);
  asked[1]!.done(undefined);
  expect(outcomes).toEqual([undefined]);
});

it('a read waits for the revision that its client has seen, or for the replica that has assigned it', () => {
  const old = { revision: 32, stored };
  const seen = 64 + 1;
  const read = (): ReturnType<typeof round> => round(old, [KEY], { needed: 1, minRevision: seen });
  const found = read();
  found.asked[0]!.done(answer(seen, stored));
  expect(found.outcomes).toEqual([`${seen} ${Consistency.one}`]);

  // The key has no such revision: node 2, which has assigned it to another key, has responded.
  const absent = read();
  absent.asked[0]!.done(answer(32));
  expect(absent.outcomes).toEqual([]);
  absent.asked[1]!.done(undefined);
  expect(absent.outcomes).toEqual([`32 ${Consistency.quorum}`]);

  const away = read();
  away.asked[1]!.done(answer(32));
  away.asked[0]!.done(undefined);
  expect(away.outcomes).toEqual([undefined]);
});

it('a repair that fails does not undo what a read has found', async () => {
  // All replicas respond, so the key does not have the revision. No replica has the place that assigned it.
  const { asked, outcomes } = round({ revision: 32, stored }, [KEY], { minRevision: 64 + 7 });
  asked[0]!.done(answer(33, stored));
  asked[1]!.done(answer(32));
  expect(asked[2]).toMatchObject({ node: 3, kind: LeaderlessKind.write });
  asked[2]!.done(undefined);
  // Node 1 repairs itself.
  await Promise.resolve();
  expect(outcomes).toEqual([`33 ${Consistency.quorum}`]);
});

it('a single replica answers a read with a revision of another key at once', () => {
  const read = { needed: 1, minRevision: 64 };
  expect(round({ revision: 32, stored }, [KEY], read, [1]).outcomes).toEqual([`32 ${Consistency.all}`]);
  // It lacks earlier versions.
  expect(round(undefined, [KEY], read, [1]).outcomes).toEqual([undefined]);
});

it('what a replica leaves out of a response, because values are large, is requested again', () => {
  const { asked, outcomes } = round(undefined, [utf8('a'), utf8('b')]);
  asked[0]!.done(answer(9, stored, utf8('a')));
  expect(asked[2]).toMatchObject({ node: 2, kind: LeaderlessKind.read, keys: ['b'] });
  asked[2]!.done(answer(8, stored, utf8('b')));
  asked[1]!.done(answer(9, stored, utf8('a')));
  expect(outcomes).toEqual([`9 ${Consistency.quorum}`]);
  asked[3]!.done(answer(8, stored, utf8('b')));
  expect(outcomes).toEqual([`9 ${Consistency.quorum}`, `8 ${Consistency.quorum}`]);
});
