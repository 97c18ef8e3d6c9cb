import type { AbortSignalLike } from '@holdfast/client';
import { copyBytes, type KeyspaceId, type RangeId } from '@holdfast/io';
import {
  Consistency,
  encodeExportedVersions,
  OpKind,
  readExportPage,
  StoredRowsReader,
} from '@holdfast/wire';
import type { BackupWorld } from '../task.ts';
import { listed } from './leaderless-rows.ts';
import { recordsUpTo } from './merged-records.ts';
import { execute, kept } from './retry.ts';
import type { ExportedBlock, RowSection, Position } from './exported-block.ts';

/** The records of idempotency keys of a range. */
export interface RecordSection {
  readonly range: RangeId;
  /** Of the range when the section was planned. */
  readonly generation: number;
  /** After a merge: the revision at which the records are read, see `recordsUpTo`. */
  readonly readAt?: number | undefined;
}

export type Section = RowSection | RecordSection;

/** Versions above `after`, up to `revision`. With `after` 0: the latest version at `revision`. */
export interface Versions {
  readonly after: number;
  readonly revision: number;
}

/** Pages that are requested or waiting for the caller. */
const PAGES_AHEAD = 3;

/**
 * Reads a section from `from` on, in the storage format of the nodes. The next pages are requested while the caller
 * processes one.
 *
 * The first page comes from the leader, which ensures that a follower can serve the others.
 */
export async function* exported(
  world: Pick<BackupWorld, 'client' | 'clock'>,
  section: Section,
  versions: Versions,
  from: Position | undefined,
  signal: AbortSignalLike | undefined,
): AsyncGenerator<ExportedBlock> {
  if ('keyspace' in section && section.isLeaderless === true) {
    yield* listed(world, section, from?.key, signal);
    return;
  }
  if ('range' in section && section.readAt !== undefined) {
    const latest = { after: 0, revision: section.readAt };
    for await (const block of exported(world, { ...section, readAt: undefined }, latest, from, signal)) {
      yield { ...recordsUpTo(block.rows, versions), next: block.next };
    }
    return;
  }
  let isOver = false;
  let last: Promise<Page | undefined> = page(world, section, versions, from, true, signal);
  const coming = [last];
  const request = (): void => {
    last = last.then((before) =>
      isOver || before?.next === undefined
        ? undefined
        : page(world, section, versions, before.next, false, signal),
    );
    // Errors are handled when the page is due.
    last.catch(() => undefined);
    coming.push(last);
  };
  try {
    while (coming.length < PAGES_AHEAD) request();
    for (let next = await coming.shift(); next !== undefined; next = await coming.shift()) {
      request();
      yield { ...next, count: countRows(next.rows) };
    }
  } finally {
    isOver = true;
    await Promise.allSettled(coming);
  }
}

type Page = Omit<ExportedBlock, 'count'>;

async function page(
  world: Pick<BackupWorld, 'client' | 'clock'>,
  section: Section,
  { after, revision }: Versions,
  from: Position | undefined,
  isFirst: boolean,
  signal: AbortSignalLike | undefined,
): Promise<Page> {
  const { key, below } = from ?? { key: 'range' in section ? new Uint8Array(0) : section.start, below: 0 };
  const level = isFirst ? Consistency.strong : Consistency.eventual;
  const asked = {
    key,
    value: encodeExportedVersions({ after, below }),
    revision,
    consistency: level,
    minRevision: isFirst ? 0 : revision,
  };
  const operation =
    'range' in section
      ? { ...asked, kind: OpKind.exportRecords, keyspace: 0 as KeyspaceId, range: section.range }
      : { ...asked, kind: OpKind.exportRows, keyspace: section.keyspace, endKey: section.end };
  const result = await execute(world, operation, signal);
  const { rows, resume } = readExportPage(result.value);
  const next = kept(result.resumeKey);
  return {
    rows,
    next:
      resume === undefined
        ? next && { key: next, below: 0 }
        : { key: copyBytes(resume.key), below: resume.below },
  };
}

/** @throws ProtocolError for invalid rows, which would make the backup useless */
export function countRows(rows: Uint8Array): number {
  const reader = new StoredRowsReader(rows);
  let count = 0;
  while (reader.next()) count++;
  return count;
}
