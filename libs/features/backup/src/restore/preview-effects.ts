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

/** What a strong keyspace loses besides rows if a restore replaces it, as sentences. The restore of a prefix replaces nothing. */
export async function previewEffects(
  world: BackupWorld,
  { keyspace: source, prefix }: BackedUpRows,
  { indexes, schemas }: SystemRows,
  { target, mode }: { readonly target: KeyspaceInfo; readonly mode: RestoreMode },
  signal: AbortSignalLike | undefined,
): Promise<readonly string[]> {
  if (prefix.length > 0) return [];
  const effects: string[] = [];
  if (mode === 'rollback') {
    const restored = new Map(backedUpIndexes(indexes, source.id).map((index) => [index.name, index]));
    for (const index of await currentIndexes(world, target.id as KeyspaceId, signal)) {
      const old = restored.get(index.name);
      if (old === undefined || toText(old) !== toText(index))
        effects.push(describeLoss(`The index ${JSON.stringify(index.name)}`, old));
    }
    const old = schemas.find(({ keyspace }) => keyspace === source.id)?.definition?.text;
    const schema = (await currentSchema(world, target.id, signal))?.source;
    if (schema !== undefined && schema !== old) effects.push(describeLoss('The schema', old));
  }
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

function describeLoss(subject: string, restored: unknown): string {
  return `${subject} would ${restored === undefined ? 'be removed' : 'return to its earlier definition'}.`;
}

function toText({ fields, where, unique, global }: IndexDefinition): string {
  return JSON.stringify([fields.map(({ path, order }) => [path, order]), where, unique, global]);
}
