import { companionName } from '@holdfast/catalog';
import type { AbortSignalLike, KeyspaceInfo } from '@holdfast/client';
import type { KeyspaceId } from '@holdfast/io';
import { listFeeds } from '../cluster/feed-continuation.ts';
import type { SystemRows } from '../format/system-rows.ts';
import type { BackupWorld } from '../task.ts';
import type { BackedUpRows } from './backed-up-rows.ts';
import type { RestoreMode } from './restore-request.ts';
import { backedUpIndexes, currentIndexes, type IndexDefinition } from './restored-indexes.ts';
import { currentSchema } from './restored-schemas.ts';

/** What a strong keyspace gains and loses besides rows if a restore replaces it, as sentences. The restore of a prefix replaces nothing. */
export async function previewEffects(
  world: BackupWorld,
  { keyspace: source, prefix }: BackedUpRows,
  { indexes, schemas }: SystemRows,
  { target, mode }: { readonly target: KeyspaceInfo; readonly mode: RestoreMode },
  signal: AbortSignalLike | undefined,
): Promise<readonly string[]> {
  if (prefix.length > 0) return [];
  const effects: string[] = [];
  const restored = new Map(backedUpIndexes(indexes, source.id).map((index) => [index.name, toText(index)]));
  const current = new Map(
    (await currentIndexes(world, target.id as KeyspaceId, signal)).map((index) => [
      index.name,
      toText(index),
    ]),
  );
  const compare = (subject: string, now: string | undefined, then: string | undefined): void => {
    // The other modes keep the definitions that the keyspace has.
    if (now === then || mode !== 'rollback') return;
    if (now === undefined) effects.push(`${subject} would be added.`);
    else
      effects.push(
        `${subject} would ${then === undefined ? 'be removed' : 'return to its earlier definition'}.`,
      );
  };
  for (const name of new Set([...current.keys(), ...restored.keys()]))
    compare(`The index ${JSON.stringify(name)}`, current.get(name), restored.get(name));
  const schema = schemas.find(({ keyspace }) => keyspace === source.id)?.definition?.text;
  compare('The schema', (await currentSchema(world, target.id, signal))?.source, schema);
  for (const { kind, name, failure } of await listFeeds(
    world,
    { companion: companionName(target) },
    signal,
  )) {
    const subject = kind === 'feed' ? `The feed ${JSON.stringify(name)}` : 'The stream of the table';
    // In the other modes, only some restores replace the keyspace.
    if (failure === undefined) effects.push(`${subject} ${mode === 'rollback' ? 'would' : 'may'} fail.`);
  }
  return effects;
}

function toText({ fields, where, unique, global }: IndexDefinition): string {
  return JSON.stringify([fields.map(({ path, order }) => [path, order]), where, unique, global]);
}
