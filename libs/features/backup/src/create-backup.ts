import { randomHex, utf8 } from '@holdfast/io';
import { HoldfastError } from '@holdfast/wire';
import type { BackupInfo } from './backup-info.ts';
import { each } from './ahead.ts';
import { exported, type RecordSection, type Section, type Versions } from './cluster/exported.ts';
import type { Position, ExportedBlock, RowSection } from './cluster/exported-block.ts';
import { changedRows } from './cluster/changed-rows.ts';
import { RetentionHold } from './cluster/retention-hold.ts';
import { findMarker, writeMarker } from './cluster/history-marker.ts';
import { readIdentity } from './cluster/identity.ts';
import { mergeReplicas, whileExisting } from './cluster/leaderless-rows.ts';
import { isCompacted, isGone } from './cluster/retry.ts';
import { checkNotRestoring } from './cluster/restore-record.ts';
import { listRecordSections, listSections } from './cluster/sections.ts';
import { newBackupId, partsPrefix } from './format/backup-id.ts';
import { toBackupInfo, deriveKeyId, type Manifest, type PartRecord, sumTotals } from './format/manifest.ts';
import { formatMoment, revisionToMs } from './format/moment.ts';
import { PART_ROW_BYTES, writePart } from './format/write-part.ts';
import { readChain } from './format/read-manifests.ts';
import { blocksAt } from './format/row-stream.ts';
import { DamagedObjectError } from './objects/damaged-object-error.ts';
import { checkObject, readCatalog } from './repository/catalog.ts';
import { chooseBase } from './repository/choose-backup.ts';
import { resolveOwnIdentity } from './repository/own-identity.ts';
import { discardUploads, PendingBackup } from './repository/pending-backup.ts';
import {
  type BackupCheckpoint,
  decodeCheckpoint,
  encodeCheckpoint,
  type SectionState,
} from './backup-checkpoint.ts';
import type { BackupWorld, TaskOptions } from './task.ts';
import { listCaughtUpFeeds } from './cluster/feed-continuation.ts';

export interface CreateBackupOptions extends TaskOptions {
  /**
   * Copy only the changes since the latest backup of this cluster. Creates a full backup, with a warning, if there is
   * none, if it is damaged or has another key, or if the cluster has dropped versions since then.
   */
  readonly incremental?: boolean | undefined;
}

/** Concurrent sections. */
const SECTIONS_AT_ONCE = 2;
/** How often a backup begins, if what it has to read disappears. */
const ATTEMPTS_MAX = 3;
/** How often the records of ranges that have changed are read, if each time one of them is merged away. */
const RECORD_ROUNDS_MAX = 100;
const HISTORY_LOST = 'the cluster has returned to an earlier state';

/**
 * Copies the state of the cluster at one revision, while writes continue. Of a leaderless keyspace, it copies everything that a
 * majority of the replicas had before, and possibly later writes. A backup exists once its manifest is written,
 * so an interrupted one is never used. It starts again at a later revision if the nodes have dropped required versions, or
 * if a leaderless keyspace was deleted before it was read completely.
 *
 * @throws HoldfastError `HF_COMPACTED` or `HF_KEYSPACE_NOT_FOUND` when that happens three times; `HF_CONFLICT`
 * during a complete restore
 */
export async function createBackup(
  world: BackupWorld,
  options: CreateBackupOptions = {},
): Promise<BackupInfo> {
  const { checkpoint } = options;
  if (checkpoint !== undefined) {
    try {
      const state = decodeCheckpoint(checkpoint);
      const backup = await finish(world, options, await resume(world, state, options));
      if (backup.id === state.backup.id) {
        const kind = backup.after === 0 ? 'complete backup' : 'increment';
        options.onWarning?.(
          `The interrupted ${kind} was continued: it has no writes after ${formatMoment(backup.revision)}.`,
        );
      }
      return backup;
    } catch (error) {
      if (!isOvertaken(error)) throw error;
    }
  }
  for (let attempt = 1; ; attempt++) {
    try {
      return await finish(world, options, await begin(world, options));
    } catch (error) {
      if (!isOvertaken(error) || attempt === ATTEMPTS_MAX) throw error;
    }
  }
}

/** Writes the parts of a segment of the log, which leaves out leaderless keyspaces. The caller writes the manifest. */
export async function copyChanges(
  world: BackupWorld,
  segment: BackupCheckpoint['backup'],
  hold: RetentionHold,
  signal: TaskOptions['signal'],
): Promise<Manifest> {
  const sections = (await listSections(world, segment, signal)).filter((section) => !isLeaderless(section));
  return new BackupRun(world, { signal }, { backup: segment, sections: sections.map(newState) }).run(hold);
}

async function finish(
  world: BackupWorld,
  options: CreateBackupOptions,
  { hold, pending, state }: Begun,
): Promise<BackupInfo> {
  try {
    const { after, revision } = state.backup;
    const caughtUpFeeds = after === 0 ? await listCaughtUpFeeds(world, revision, options.signal) : [];
    const manifest = {
      ...(await new BackupRun(world, options, state).run(hold)),
      ...(caughtUpFeeds.length > 0 && { caughtUpFeeds }),
    };
    await pending.commit(manifest, options.signal);
    await discardUploads(world, options);
    return toBackupInfo(manifest);
  } finally {
    await pending.release();
    await hold.release();
  }
}

/** The state at the revision of the backup is no longer readable. */
function isOvertaken(error: unknown): boolean {
  return isCompacted(error) || (error instanceof HoldfastError && error.code === 'HF_KEYSPACE_NOT_FOUND');
}

interface Begun {
  readonly hold: RetentionHold;
  readonly pending: PendingBackup;
  readonly state: BackupCheckpoint;
}

async function begin(
  world: BackupWorld,
  { incremental, signal, onWarning }: CreateBackupOptions,
): Promise<Begun> {
  const { client, random } = world;
  const cluster = client.topology?.cluster;
  if (cluster === undefined) {
    const detail = 'a backup needs the nodes themselves: holdfast://host:port';
    throw new HoldfastError('HF_UNSUPPORTED', { detail });
  }
  const catalog = await readCatalog(world, signal);
  const { identity, markerName } = await resolveOwnIdentity(world, catalog, { signal, onWarning });
  const previous = catalog.entries.findLast((entry) => entry.identity === identity);
  if (previous?.encrypted === true && world.cipher === undefined) {
    const detail = `the previous backup in this place (${previous.id}) is encrypted, and no key was given: give one, or choose another place`;
    throw new HoldfastError('HF_BAD_REQUEST', { detail });
  }
  const found = incremental === true ? chooseBase(catalog, identity, deriveKeyId(world)) : undefined;
  const base = typeof found === 'string' ? undefined : found;
  const { hold, now: revision } = await RetentionHold.take(
    world,
    randomHex(random, 16),
    base?.revision ?? 0,
    signal,
  );
  // The clock of this machine may be wrong, so it decides nothing.
  const createdAtMs = revisionToMs(revision);
  const id = newBackupId(createdAtMs, random);
  let pending: PendingBackup | undefined;
  try {
    await checkNotRestoring(world, revision, signal);
    const marker = await writeMarker(world, markerName, signal);
    pending = await PendingBackup.begin(world, { id, base: base?.id }, signal);
    let obstacle = typeof found === 'string' ? found : base && (await pending.checkBase(base.id, signal));
    if (base !== undefined && !(await canContinue(world, base, revision, signal))) {
      obstacle ??= `the nodes no longer have all changes since ${base.id}`;
    }
    if (obstacle !== undefined) onWarning?.(`This is a full backup instead of an increment: ${obstacle}.`);
    const goesOn = base !== undefined && obstacle === undefined;
    const after = goesOn ? base.revision : 0;
    await hold.moveTo(goesOn ? after : revision, signal);
    const sections: Section[] = [];
    for (const section of await listSections(world, { after, revision }, signal)) {
      const replicas = isLeaderless(section)
        ? await mergeReplicas(world, section.keyspace, signal)
        : undefined;
      sections.push(replicas === undefined ? section : { ...section, replicas });
    }
    const state = {
      backup: {
        id,
        createdAtMs,
        revision,
        after,
        base: goesOn ? base.id : undefined,
        cluster,
        identity,
        marker,
      },
      seal: computeSeal(world, id),
      sections: sections.map(newState),
    };
    return { hold, pending, state };
  } catch (error) {
    await pending?.release();
    await hold.release();
    throw error;
  }
}

async function resume(world: BackupWorld, state: BackupCheckpoint, options: TaskOptions): Promise<Begun> {
  const { signal } = options;
  const { id, after, base, revision, cluster, identity, marker } = state.backup;
  if (cluster !== world.client.topology?.cluster) {
    const detail = 'the interrupted backup is of another cluster: begin without its checkpoint';
    throw new HoldfastError('HF_BAD_REQUEST', { detail });
  }
  const pending = await PendingBackup.begin(world, state.backup, signal);
  try {
    const obstacle =
      // With another key, or without one, nothing could read the parts that are there.
      (state.seal === computeSeal(world, id) ? undefined : 'the encryption key has changed') ??
      (identity === (await readIdentity(world, signal)) ? undefined : 'the cluster has been replaced') ??
      ((await findMarker(world, marker, signal)) === 'lost' ? HISTORY_LOST : undefined) ??
      (await findDamage(world, state, signal)) ??
      (base && (await pending.checkBase(base, signal)));
    if (obstacle === undefined) {
      const { hold } = await RetentionHold.take(world, id, after === 0 ? revision : after, signal);
      return { hold, pending, state };
    }
    options.onWarning?.(`The interrupted backup starts again: ${obstacle}.`);
  } catch (error) {
    await pending.release();
    throw error;
  }
  await pending.release();
  return begin(world, { ...options, incremental: after > 0 });
}

function computeSeal({ cipher }: BackupWorld, id: string): string | undefined {
  return cipher?.sign(utf8(id), 'checkpoint');
}

/** During the interruption, the parts that were written may have been removed or damaged. @returns the first fault as a text */
async function findDamage(
  world: BackupWorld,
  { sections }: BackupCheckpoint,
  signal: TaskOptions['signal'],
): Promise<string | undefined> {
  try {
    for (const part of sections.flatMap(({ parts }) => parts)) await checkObject(world, part, signal);
    return undefined;
  } catch (error) {
    if (error instanceof DamagedObjectError) return error.message;
    throw error;
  }
}

/** The end of a backup or of a log segment. */
export type BackupEnd = Pick<Manifest, 'revision' | 'marker'>;

/** Whether the nodes have the history of a backup, and every version from its end up to `revision`. */
export async function canContinue(
  world: BackupWorld,
  { revision: after, marker }: BackupEnd,
  revision: number,
  signal: TaskOptions['signal'],
): Promise<boolean> {
  if ((await findMarker(world, marker, signal)) !== 'present') return false;
  try {
    const [section] = await listSections(world, { after, revision }, signal);
    for await (const _ of exported(world, section, { after, revision }, undefined, signal)) return true;
    return true;
  } catch (error) {
    if (isCompacted(error)) return false;
    throw error;
  }
}

class BackupRun {
  readonly #world: BackupWorld;
  readonly #options: TaskOptions;
  readonly #state: BackupCheckpoint;
  readonly #versions: Versions;
  /** An earlier process may still be writing: its parts have other names. */
  readonly #attempt: string;
  #rows = 0;
  #bytes = 0;

  constructor(world: BackupWorld, options: TaskOptions, state: BackupCheckpoint) {
    this.#world = world;
    this.#options = options;
    this.#state = state;
    this.#versions = state.backup;
    this.#attempt = randomHex(world.random, 6);
    for (const part of this.#parts) this.#count(part.rows, part.rowBytes);
  }

  get #parts(): readonly PartRecord[] {
    return this.#state.sections.flatMap(({ parts }) => parts);
  }

  async run(hold: RetentionHold): Promise<Manifest> {
    const { codec, cipher } = this.#world;
    const { sections } = this.#state;
    await this.#checkpoint();
    // Leaderless keyspaces come first, because they keep no old versions.
    const leaderless = sections.filter(({ section, isDone }) => isLeaderless(section) && !isDone);
    const ids = sections.flatMap(({ section }) => (isLeaderless(section) ? [section.keyspace] : []));
    await whileExisting(this.#world, ids, this.#options.signal, () => this.#write(leaderless));
    await this.#writeRecords(hold);
    await this.#write(sections.filter(({ section }) => 'keyspace' in section));
    // Reading all rows has shown the ranges that were new to the client.
    const known = new Set(sections.map(({ section }) => 'range' in section && section.range));
    sections.push(
      ...listRecordSections(this.#world)
        .filter(({ range }) => !known.has(range))
        .map(newState),
    );
    await this.#writeRecords(hold);
    // Otherwise the parts may have been read from two histories.
    if ((await findMarker(this.#world, this.#state.backup.marker, this.#options.signal)) === 'lost') {
      throw new HoldfastError('HF_COMPACTED', { detail: `${HISTORY_LOST} during the backup` });
    }
    const parts = this.#parts;
    return {
      ...this.#state.backup,
      ...sumTotals(parts),
      encrypted: cipher !== undefined,
      keyId: deriveKeyId(this.#world),
      compression: codec.compression,
      parts,
    };
  }

  /**
   * Reads the records of idempotency keys of the planned ranges. When one has been merged away, its records are in a range whose
   * generation has changed since, so all of those are read again.
   */
  async #writeRecords(hold: RetentionHold): Promise<void> {
    const { client } = this.#world;
    const { sections } = this.#state;
    for (let round = 0; round < RECORD_ROUNDS_MAX; round++) {
      const planned = sections.filter(({ section, isDone }) => 'range' in section && !isDone);
      const gone: SectionState[] = [];
      await each(planned, SECTIONS_AT_ONCE, (state) =>
        this.#write([state]).catch((error: unknown) => {
          if (!('range' in state.section && isGone(client, state.section.range))) throw error;
          gone.push(state);
        }),
      );
      if (gone.length === 0) return;
      const known = new Set(sections.map(({ section }) => 'range' in section && sectionVersion(section)));
      const changed = listRecordSections(this.#world).filter(
        (section) => !known.has(sectionVersion(section)),
      );
      const readAt = await hold.latest(this.#options.signal);
      sections.push(...changed.map((section) => newState({ ...section, readAt })));
      for (const state of gone) state.isDone = true;
    }
    throw new HoldfastError('HF_COMPACTED', { detail: 'ranges are merged faster than they can be read' });
  }

  #exported(section: Section, from: Position | undefined): AsyncGenerator<ExportedBlock> {
    const world = this.#world;
    const { signal } = this.#options;
    const { base, revision } = this.#state.backup;
    const source = exported(world, section, this.#versions, from, signal);
    if (base === undefined || !isLeaderless(section)) return source;
    const before = async function* (): AsyncGenerator<Uint8Array> {
      const chain = await readChain(world, base, signal);
      yield* blocksAt(world, chain, section.keyspace, Number.POSITIVE_INFINITY, signal);
    };
    return changedRows(source, before(), from?.key, revision);
  }

  #write(sections: readonly SectionState[]): Promise<void> {
    return each(sections, SECTIONS_AT_ONCE, async (section) => {
      const number = this.#state.sections.indexOf(section) + 1;
      while (!section.isDone) {
        const prefix = partsPrefix(this.#state.backup.id);
        const name = `${prefix}${number}-${section.parts.length + 1}-${this.#attempt}`;
        const { part, next } = await this.#writePart(name, section.section, section.next);
        if (part !== undefined) section.parts.push(part);
        section.next = next;
        section.isDone = next === undefined;
        await this.#checkpoint();
      }
    });
  }

  /** @returns undefined when the rest of the section is empty */
  async #writePart(
    name: string,
    section: Section,
    from: Position | undefined,
  ): Promise<{ readonly part: PartRecord | undefined; readonly next: Position | undefined }> {
    const { signal } = this.#options;
    const source = this.#exported(section, from);
    let first = await source.next();
    while (first.done !== true && first.value.count === 0 && first.value.next !== undefined) {
      first = await source.next();
    }
    if (first.done === true || (first.value.count === 0 && first.value.next === undefined)) {
      return { part: undefined, next: undefined };
    }
    let next: Position | undefined;
    let rowBytes = 0;
    const blocks = async function* (): AsyncGenerator<ExportedBlock> {
      for (
        let block: IteratorResult<ExportedBlock> = first;
        block.done !== true;
        block = await source.next()
      ) {
        rowBytes += block.value.rows.length;
        ({ next } = block.value);
        if (block.value.count > 0) yield block.value;
        if (rowBytes >= PART_ROW_BYTES) break;
      }
      await source.return(undefined);
    };
    const part = await writePart(this.#world, name, blocks(), signal, ({ count, rows }) =>
      this.#count(count, rows.length),
    );
    const of = 'range' in section ? {} : { keyspace: section.keyspace };
    return { part: { ...part, ...of }, next };
  }

  #count(rows: number, bytes: number): void {
    this.#rows += rows;
    this.#bytes += bytes;
    this.#options.onProgress?.({ phase: 'reading', rows: this.#rows, bytes: this.#bytes, totalBytes: 0 });
  }

  async #checkpoint(): Promise<void> {
    await this.#options.onCheckpoint?.(encodeCheckpoint(this.#state));
  }
}

function isLeaderless(section: Section): section is RowSection {
  return 'keyspace' in section && section.isLeaderless === true;
}

function sectionVersion({ range, generation }: RecordSection): string {
  return `${range}/${generation}`;
}

function newState(section: Section): SectionState {
  return { section, parts: [], next: undefined, isDone: false };
}
