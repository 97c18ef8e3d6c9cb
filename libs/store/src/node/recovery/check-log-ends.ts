import { type Disk, DiskError, joinPath, type Kernels, type NodeId } from '@holdfast/io';
import { isBefore, readLogTail, treeExists, WAL_DIRECTORY } from '@holdfast/lsm';
import {
  type DirectoryIdentity,
  ExpelledError,
  type IdentityFile,
  staleDirectoryError,
} from '../../base/identity.ts';

const SEGMENT_DIRECTORIES = [
  ['log', 'log'],
  ['leaderless', joinPath('leaderless', WAL_DIRECTORY)],
] as const;

/**
 * Verifies that no part of a data directory was deleted or replaced by an older copy. This must precede the opening of the logs,
 * which writes to them.
 *
 * A damaged last record is not such a case: opening cuts it off, and other replicas repair the loss (ADR 0002). The recorded end
 * is lowered first, so that the next start accepts the shorter log.
 *
 * @throws ExpelledError; CorruptionError; DiskError.
 */
export async function checkLogEnds(
  disk: Disk,
  directory: string,
  kernels: Kernels,
  identity: IdentityFile,
): Promise<void> {
  if (await hasLostTree(disk, directory, identity.content))
    throw lostError(identity.content.nodeId, joinPath(directory, 'tree'), 'restore a backup');
  for (const [name, segments] of SEGMENT_DIRECTORIES) {
    const { nodeId, logEnds } = identity.content;
    const recorded = logEnds[name];
    if (recorded === undefined) continue;
    const path = joinPath(directory, segments);
    const tail = await readLogTail(disk, path, kernels).catch((error: unknown) => {
      if (error instanceof DiskError && error.code === 'ENOENT') return undefined;
      throw error;
    });
    if (tail === undefined)
      throw lostError(
        nodeId,
        joinPath(directory, name),
        'restore a backup, or run `holdfast cluster recover` to continue with what is left',
      );
    // The position of a sealed segment is that of the seal, which a recorded end can follow.
    const end = tail.sealed ? { segment: tail.segment, offset: Infinity } : tail;
    if (!isBefore(end, recorded)) continue;
    if (!tail.torn || tail.segment < recorded.segment)
      throw staleDirectoryError(
        nodeId,
        `the log in ${path} ends before writes that the node has acknowledged; put the right one back if you have it`,
      );
    await identity.update({
      logEnds: { ...logEnds, [name]: { segment: tail.segment, offset: tail.offset } },
    });
  }
}

/** The tree is created before the log. */
export async function hasLostTree(
  disk: Disk,
  directory: string,
  { logEnds }: DirectoryIdentity,
): Promise<boolean> {
  return logEnds.log !== undefined && !(await treeExists(disk, joinPath(directory, 'tree')));
}

function lostError(node: NodeId, path: string, lastResort: string): ExpelledError {
  return new ExpelledError(
    'HF_NODE_DISK_LOST',
    `node ${node} has lost the data in ${path}, including writes that it has acknowledged. Put the directory back, or replace the node by one with a new id. If the cluster has no other nodes, ${lastResort}`,
  );
}
