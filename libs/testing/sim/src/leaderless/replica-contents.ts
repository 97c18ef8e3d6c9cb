import type { KeyspaceId } from '@holdfast/io';
import type { Server } from '../cluster/server.ts';

export interface ReplicaVersion {
  readonly key: string;
  readonly revision: number;
  /** The bytes of the stored value, separated by dots. */
  readonly stored: string;
}

/** The versions of a leaderless keyspace at a replica, in key order; undefined: it has none now. */
export async function replicaContents(
  { node }: Pick<Server, 'node'>,
  keyspace: number,
): Promise<readonly ReplicaVersion[] | undefined> {
  const versions = node?.leaderless.keyspace(keyspace as KeyspaceId)?.versions;
  if (versions === undefined) return undefined;
  const found: ReplicaVersion[] = [];
  const everything = { start: new Uint8Array(0), end: new Uint8Array(0) };
  await versions.visit(everything, (key, revision, stored) => {
    found.push({ key: new TextDecoder().decode(key), revision, stored: Array.from(stored()).join('.') });
    return true;
  });
  return found;
}
