import type { ComparedRows, KeyspaceInfo } from '@holdfast/client';
import type { KeyspaceId, NodeId } from '@holdfast/io';
import { HoldfastError, KEYSPACE_NAME_BYTES_MAX, userKeyspace } from '@holdfast/wire';
import { z } from 'zod';
import type { Maintenance } from '../../access/caller-handle.ts';
import type { JobKind } from './job-kind.ts';

/** Timeout for one node and some thousand rows, including repairs, in milliseconds. */
const NODE_MS_MAX = 30_000;
/** Maximum number of differences in a result. */
const NAMED_MAX = 20;
/** Interval of checkpoints, in milliseconds. */
const CHECKPOINT_MS = 5000;

const chosen = z.strictObject({
  keyspace: z.string().min(1).max(KEYSPACE_NAME_BYTES_MAX).optional().describe('Default: all.'),
});

const placeSchema = z.object({
  keyspace: z.int(),
  /** base64url */
  from: z.string(),
  rows: z.int(),
  bytes: z.int(),
  absent: z.array(z.int()),
  differences: z.array(z.string()),
});
type Place = z.output<typeof placeSchema>;
const BEGINNING: Place = { keyspace: 0, from: '', rows: 0, bytes: 0, absent: [], differences: [] };

/** Jobs that process each replica. */
export function replicaKinds(monotonicMs: () => number): readonly JobKind[] {
  const scan: JobKind<z.output<typeof chosen>> = {
    name: 'integrity-scan',
    description: 'Reads all rows on every node, and compares them.',
    parameters: chosen,
    target: () => 'integrity-scan',
    permit: (caller) => caller.permitCluster('admin'),
    async run(context) {
      const { client, parameters, signal, checkpoint } = context;
      const { replicas, cluster, keyspaceAdmin: keyspaces } = client.asAdministrator();
      let place = placeSchema.safeParse(checkpoint).data ?? BEGINNING;
      let savedAtMs = monotonicMs();
      const nodes = (await cluster.members()).map(({ id }) => id);
      for (const { id, name } of await wanted(keyspaces, parameters.keyspace)) {
        if (id < place.keyspace) continue;
        client.caller.noteAccess('read', name);
        let from = id === place.keyspace ? Buffer.from(place.from, 'base64url') : new Uint8Array(0);
        for (;;) {
          const asked = nodes.filter((node) => !place.absent.includes(node));
          const options = { signal, deadlineMs: NODE_MS_MAX };
          const compared = await whileThere(replicas.compare(id as KeyspaceId, from, asked, options));
          if (compared === undefined) {
            if (parameters.keyspace === undefined) break;
            throw new HoldfastError('HF_KEYSPACE_NOT_FOUND');
          }
          // Without any response, the position of the next rows is unknown.
          const isSilent = compared.digests.every(({ failure }) => failure !== undefined);
          if (isSilent) throw compared.digests[0]?.failure ?? new HoldfastError('HF_UNAVAILABLE');
          place = added(place, compared, name, from);
          context.progress({ done: place.rows, unit: 'rows' });
          if (compared.next === undefined) break;
          from = Buffer.from(compared.next);
          place = { ...place, keyspace: id, from: Buffer.from(from).toString('base64url') };
          if (monotonicMs() - savedAtMs < CHECKPOINT_MS) continue;
          await context.save(place);
          savedAtMs = monotonicMs();
        }
      }
      const { rows, bytes, absent, differences } = place;
      if (differences.length > 0) {
        const detail = `replicas differ: ${differences.join('; ')}`;
        throw new HoldfastError('HF_CORRUPTION', { detail, outcome: 'not_applied' });
      }
      return { rows, bytes, nodes: nodes.filter((node) => !absent.includes(node)), absent };
    },
  };
  const compact: JobKind<z.output<typeof chosen>> = {
    name: 'compaction',
    description:
      'Merges the files of keyspaces on every node, which frees the space of deleted and old versions.',
    parameters: chosen,
    target: ({ keyspace }) => (keyspace === undefined ? 'compaction' : `compaction/${keyspace}`),
    permit: (caller) => caller.permitCluster('admin'),
    async run(context) {
      const { client, parameters, signal, fence } = context;
      const { replicas, cluster, keyspaceAdmin: keyspaces } = client.asAdministrator();
      const { keyspace } = parameters;
      const ids = (await wanted(keyspaces, keyspace)).map(({ id }) => id as KeyspaceId);
      const hasEnded = async (id: KeyspaceId, node: NodeId, name: string): Promise<boolean> => {
        try {
          return await replicas.compact(id, node, name, { signal, deadlineMs: NODE_MS_MAX });
        } catch (error) {
          // One of all keyspaces was deleted during the job.
          if (keyspace === undefined && isGone(error)) return true;
          throw error;
        }
      };
      const members = await cluster.members();
      const attempt = `${fence}-${Math.floor(monotonicMs())}`;
      // One node after the other, so that the rest of the cluster is not affected.
      for (const [done, { id: node }] of members.entries()) {
        context.progress({ done, total: members.length, unit: 'nodes' });
        for (const id of ids) {
          const name = `${id}-${attempt}`;
          while (!(await hasEnded(id, node, name))) signal.throwIfAborted();
        }
      }
      context.progress({ done: members.length, total: members.length, unit: 'nodes' });
      return { nodes: members.length };
    },
  };
  return [scan, compact];
}

function isGone(error: unknown): boolean {
  return error instanceof HoldfastError && error.code === 'HF_KEYSPACE_NOT_FOUND';
}

/** Undefined when the keyspace was deleted during the job. */
async function whileThere(comparing: Promise<ComparedRows>): Promise<ComparedRows | undefined> {
  try {
    const compared = await comparing;
    return compared.digests.some(({ failure }) => isGone(failure)) ? undefined : compared;
  } catch (error) {
    if (isGone(error)) return undefined;
    throw error;
  }
}

/**
 * By id. Without a name, all keyspaces including the internal ones, except leaderless ones, whose replicas compare themselves.
 * @throws HoldfastError HF_KEYSPACE_NOT_FOUND; HF_UNSUPPORTED for a leaderless keyspace
 */
async function wanted(
  keyspaces: Maintenance['keyspaceAdmin'],
  name: string | undefined,
): Promise<readonly [KeyspaceInfo, ...KeyspaceInfo[]]> {
  const all = (await keyspaces.listAll()).filter(({ state }) => state === 'active');
  const [first, ...rest] = all
    .filter((one) => (name === undefined ? one.replication === 'raft' : one.name === userKeyspace(name)))
    .sort((a, b) => a.id - b.id);
  if (first === undefined) throw new HoldfastError('HF_KEYSPACE_NOT_FOUND');
  if (first.replication !== 'raft') {
    const detail = 'the replicas of a leaderless keyspace compare and compact themselves';
    throw new HoldfastError('HF_UNSUPPORTED', { detail, outcome: 'not_applied' });
  }
  return [first, ...rest];
}

/** A node that does not respond is skipped from then on. */
function added(place: Place, compared: ComparedRows, keyspace: string, from: Uint8Array): Place {
  const { rows, bytes, digests, agree } = compared;
  const silent: NodeId[] = digests.filter(({ failure }) => failure !== undefined).map(({ node }) => node);
  const found = digests.map(({ node, checksum }) => `node ${node} ${checksum?.toString(16) ?? 'silent'}`);
  const where = `${keyspace} from "${Buffer.from(from).toString('utf8')}" (${found.join(', ')})`;
  return {
    ...place,
    rows: place.rows + rows,
    bytes: place.bytes + bytes,
    absent: [...place.absent, ...silent],
    differences:
      agree || place.differences.length === NAMED_MAX ? place.differences : [...place.differences, where],
  };
}
