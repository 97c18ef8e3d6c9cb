import { type BackupWorld, createBackup, listBackups, restoreBackup, shipLog } from '@holdfast/backup';
import type { Json, RestoreBackupOptions } from '@holdfast/backup';
import type { DirectClient } from '@holdfast/client/direct';
import type { Node } from '@holdfast/store';
import { expect, it } from 'vitest';
import { DiskError } from '@holdfast/io';
import { uncompressedCodec } from '../../../libs/testing/sim/src/world/backup-codec.ts';
import { BackupProcess, type Bucket } from '../../../libs/testing/sim/testing/backup-processes.ts';
import { type Files, SingleNode } from '../../framework/single-node.ts';

const SETTINGS = { retentionMs: 5000 };
const NEW_IDENTITY: unknown = expect.stringContaining('continues with the new identity');

/** A single node that writes `kept`, has its disk copied, and can return to that copy. */
class RevertedNode {
  readonly cluster = new SingleNode();
  readonly db: DirectClient = this.cluster.connect();
  readonly bucket: Bucket = new Map();
  readonly warnings: string[] = [];
  readonly onWarning = (warning: string): void => void this.warnings.push(warning);
  #node: Node | undefined;
  #snapshot: Files = {};
  #names = 0;

  async start(): Promise<void> {
    this.#node = await this.cluster.open(SETTINGS);
    await this.write('kept');
  }

  async takeSnapshot(): Promise<void> {
    // A snapshot of a disk is atomic, but the node keeps running while its files are read.
    for (let previous: Files | undefined; ;) {
      const files = await this.cluster.read().catch((error: unknown) => {
        if (!(error instanceof DiskError)) throw error;
        return undefined;
      });
      if (files !== undefined && JSON.stringify(files) === JSON.stringify(previous)) {
        this.#snapshot = files;
        return;
      }
      previous = files;
    }
  }

  /** Returns to the snapshot, and writes `new`. */
  async revert(): Promise<void> {
    await this.#node?.stop();
    await this.cluster.revert(this.#snapshot);
    this.#node = await this.cluster.open(SETTINGS);
    await this.write('new');
  }

  async write(key: string): Promise<void> {
    await this.db.keyspace('default').set(key, 1);
  }

  process(bucket = this.bucket): BackupProcess {
    const shared = { client: this.db, clock: this.cluster.clock, codec: uncompressedCodec };
    return new BackupProcess(shared, bucket, ++this.#names);
  }

  get world(): BackupWorld {
    return this.process().world;
  }

  async restoredKeys(options: RestoreBackupOptions = {}): Promise<readonly (string | undefined)[]> {
    const to = `copy-${++this.#names}`;
    await restoreBackup(this.world, { ...options, part: { keyspace: 'default', to } });
    const keys = [];
    for await (const { key } of this.db.keyspace(to).scan()) keys.push(key);
    return keys;
  }
}

function withNode(work: (node: RevertedNode) => Promise<void>): Promise<void> {
  const node = new RevertedNode();
  return node.cluster.run(() => node.start().then(() => work(node)));
}

it.each([
  { incremental: true, usesOtherPlace: false },
  { incremental: true, usesOtherPlace: true },
  { incremental: false, usesOtherPlace: false },
])('a backup after a return to a disk snapshot begins a new history: %o', ({ incremental, usesOtherPlace }) =>
  withNode(async (node) => {
    const { onWarning } = node;
    await createBackup(node.world);
    await node.takeSnapshot();
    await node.write('lost');
    const before = await createBackup(node.world, { incremental: true });
    await node.revert();
    if (usesOtherPlace) {
      await createBackup(node.process(new Map()).world);
      // The node drops the versions from the time of the snapshot.
      await node.cluster.sleep(3 * SETTINGS.retentionMs);
    }
    const after = await createBackup(node.world, { incremental, onWarning });

    expect(await node.restoredKeys()).toEqual(['kept', 'new']);
    expect(await node.restoredKeys({ fromCluster: before.identity })).toEqual(['kept', 'lost']);
    expect(node.warnings[0]).toEqual(NEW_IDENTITY);
    const next = await createBackup(node.world, { incremental: true });
    expect(next).toMatchObject({ identity: after.identity, base: after.id });
  }),
);

it('an increment continues a backup that the snapshot contains', () =>
  withNode(async (node) => {
    const full = await createBackup(node.world);
    await node.takeSnapshot();
    await node.write('lost');
    await node.revert();
    expect(await createBackup(node.world, { incremental: true })).toMatchObject({ base: full.id });
    expect(await node.restoredKeys()).toEqual(['kept', 'new']);
  }));

it.each(['runs', 'is interrupted'])('a backup that %s during the return starts again', (kind) =>
  withNode(async (node) => {
    await node.takeSnapshot();
    await node.write('lost');
    let checkpoint: Json | undefined;
    const onCheckpoint = async (state: Json): Promise<void> => {
      if (checkpoint !== undefined || JSON.stringify(state).includes('"isDone":false')) return;
      checkpoint = state;
      await node.revert();
      if (kind === 'is interrupted') throw new Error('interrupted');
    };
    await createBackup(node.world, { onCheckpoint }).catch(() => createBackup(node.world, { checkpoint }));
    expect((await listBackups(node.world)).backups).toHaveLength(1);
    expect(await node.restoredKeys()).toEqual(['kept', 'new']);
  }),
);

it.each(['runs', 'is stopped'])('a log backup that %s during the return begins a new history', (kind) =>
  withNode(async (node) => {
    const { onWarning } = node;
    /** Runs the log, and one of `steps` after each segment. */
    const ship = (...steps: (() => Promise<void>)[]): Promise<void> => {
      const abort = new AbortController();
      const onShipped = (): Promise<void> | void => (steps.shift() ?? (() => abort.abort()))();
      return shipLog(node.world, { signal: abort.signal, onWarning, onShipped });
    };
    const lose = (): Promise<void> => node.takeSnapshot().then(() => node.write('lost'));
    let atMs = 0;
    const noteTime = (): Promise<void> => {
      atMs = node.cluster.clock.wallMs() + 1000;
      return Promise.resolve();
    };
    if (kind === 'runs') {
      await ship(lose, () => node.revert(), noteTime);
    } else {
      await ship(lose);
      await node.revert();
      await ship(noteTime);
    }
    expect(await node.restoredKeys({ atMs })).toEqual(['kept', 'new']);
    expect(node.warnings).toContainEqual(NEW_IDENTITY);
  }),
);
