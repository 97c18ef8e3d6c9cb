import { cpuUsage, memoryUsage } from 'node:process';
import { type KeyHeat, type NodeActivity, type Rotation, sealText } from '@holdfast/service';
import type { Node } from '@holdfast/store';

/** The counters of the node since its start, and those of the process. */
export function nodeActivity(node: Node): NodeActivity {
  const { watches, isShortOfSpace } = node.status();
  const { user, system } = cpuUsage();
  const { rss, heapUsed } = memoryUsage();
  const { disk, reads, writes, logSyncs, refused, ranges, ...activity } = node.activity();
  return {
    ...activity,
    reads: durations(reads),
    writes: durations(writes),
    logSyncs: durations(logSyncs),
    refused: refused.map(([code, count]) => [code, count]),
    ranges: [...ranges],
    ...(disk === undefined ? {} : { disk }),
    watches,
    isShortOfSpace,
    process: { cpuSeconds: (user + system) / 1e6, residentBytes: rss, heapBytes: heapUsed },
  };
}

function durations({ sumMs, buckets }: ReturnType<Node['activity']>['reads']): NodeActivity['reads'] {
  return { sumMs, buckets: buckets.map(([upToMs, count]) => [upToMs, count]) };
}

/** The place of the node in the order in which the members of its cluster pause. */
export function readRotation(node: Pick<Node, 'peers' | 'status'>): Rotation {
  const { id, clock } = node.status();
  const peers = node.peers();
  return {
    members: peers.length + 1,
    position: peers.filter((peer) => peer.id < id).length,
    timeMs: Date.now() - clock.wallOffsetMs,
  };
}

/** Encrypts the sampled keys for readers that have no access to the data. */
export type Seal = (heat: KeyHeat) => KeyHeat | { readonly sealed: string };

/**
 * @param token that clients must send. Without one, keys are not encrypted, because every process can read them; unless
 * clients need a certificate: then no keys are returned.
 */
export function sealWith(token: string | undefined, hasTls: boolean): Seal {
  if (token !== undefined) return (heat) => ({ sealed: sealText(JSON.stringify(heat), token) });
  return hasTls ? () => ({ window: 0, ranges: [] }) : (heat) => heat;
}

/** The sampled keys of the last window. */
export function keyHeat({ keyHeat: { window, ranges } }: Pick<Node, 'keyHeat'>): KeyHeat {
  const sampled = ({ count, keys }: (typeof ranges)[number]['reads']) => ({
    count,
    keys: keys.map(base64url),
  });
  return {
    window,
    ranges: ranges.map(({ id, start, reads, writes }) => ({
      id,
      start: base64url(start),
      reads: sampled(reads),
      writes: sampled(writes),
    })),
  };
}

function base64url(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('base64url');
}
