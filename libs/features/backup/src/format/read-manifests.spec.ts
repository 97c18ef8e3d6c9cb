import { expect, it } from 'vitest';
import { OURS, Place, THEIRS } from '../../testing/place.ts';
import { writeObject } from '../objects/whole-objects.ts';
import { encodeManifest, type Manifest, manifestName } from './manifest.ts';
import { readChain, readManifest } from './read-manifests.ts';

it.each<[string, (manifest: Manifest) => Partial<Manifest>]>([
  ['a part is not listed', () => ({ parts: [] })],
  ['it lists a part twice', ({ parts }) => ({ parts: [...parts, ...parts] })],
  ['it is its own base', ({ id }) => ({ base: id })],
  ['its revisions and its base contradict each other', ({ after }) => ({ revision: after })],
  ['its revisions and its base contradict each other', () => ({ base: undefined })],
  ['it is the manifest of other', () => ({ id: 'other' })],
  ['its base gone is missing', () => ({ base: 'gone' })],
  ['it does not continue its base', () => ({ identity: THEIRS })],
  ['it does not have the fields of a manifest', () => ({ parts: undefined as never })],
])('rejects a manifest with a valid checksum: %s', async (problem, change) => {
  const place = new Place();
  const { world, objects } = place;
  const id = await place.backup(1, OURS, await place.backup(2));
  const manifest = await readManifest(world, id);
  await writeObject(
    objects,
    manifestName(id),
    encodeManifest({ ...manifest, ...change(manifest) }, world),
    undefined,
  );
  await expect(readChain(world, id)).rejects.toThrow(`${manifestName(id)}: ${problem}`);
});
