import { Prng, utf8 } from '@holdfast/io';
import { SimDisk } from '@holdfast/sim';
import { findBegin, newBackupId, partsPrefix } from '../src/format/backup-id.ts';
import { encodeManifest, manifestName } from '../src/format/manifest.ts';
import { revisionAt } from '../src/format/moment.ts';
import { DirectoryStore } from '../src/objects/directory-store.ts';
import type { ObjectStore } from '../src/objects/object-store.ts';
import { backupWorld } from '../src/platform/backup-world.ts';

export const DAY_MS = 24 * 60 * 60 * 1000;
export const NOW_MS = Date.UTC(2026, 11, 24);
export const [OURS, THEIRS, OTHERS] = ['aa', 'bb', 'cc'];

async function* once(text: string): AsyncGenerator<Uint8Array> {
  yield await Promise.resolve(utf8(text));
}

/** Objects as backups leave them. */
export class Place {
  readonly objects: ObjectStore = new DirectoryStore(new SimDisk({ seed: 1 }), '/backups');
  readonly #random = new Prng(1);
  readonly world = backupWorld(undefined as never, this.objects);

  async part(beganAtMs: number): Promise<string> {
    const id = newBackupId(beganAtMs, this.#random);
    await this.objects.put(`${partsPrefix(id)}1-1-000000`, once('rows'));
    return id;
  }

  async backup(daysAgo: number, identity = OURS, base?: string): Promise<string> {
    const createdAtMs = NOW_MS - daysAgo * DAY_MS;
    const id = await this.part(createdAtMs);
    const after = base === undefined ? 0 : revisionAt(findBegin(base) ?? 0);
    const sizes = { rows: 1, bytes: 4, storedBytes: 4 };
    const hash = this.world.codec.hash();
    hash.update(new TextEncoder().encode('rows'));
    const parts = [
      { name: `${partsPrefix(id)}1-1-000000`, bytes: 4, sha256: hash.digest(), rows: 1, rowBytes: 4 },
    ];
    const made = {
      id,
      createdAtMs,
      revision: revisionAt(createdAtMs),
      after,
      base,
      cluster: 'same',
      identity,
      ...sizes,
    };
    const manifest = { ...made, encrypted: false, compression: 'none', parts } as const;
    const content = new TextDecoder().decode(encodeManifest(manifest, this.world));
    await this.objects.put(manifestName(id), once(content));
    return id;
  }

  async damage(id: string): Promise<void> {
    await this.objects.put(manifestName(id), once('damaged'));
  }

  /** Ids with a manifest, and ids with parts. */
  async left(): Promise<readonly [readonly string[], readonly string[]]> {
    const ids = async (folder: string): Promise<string[]> => {
      const found = [];
      for await (const { name } of this.objects.list(folder)) found.push(name.split(/[/.]/)[1]);
      return found;
    };
    return [await ids('manifests/'), await ids('parts/')];
  }
}
