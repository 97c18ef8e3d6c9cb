import type { StoreCluster } from './store-cluster.ts';

/**
 * Cuts the links between a host and others, in both directions. No process is notified.
 * @returns the function that heals them, once. Links that another fault has cut before stay cut
 */
export function isolate({ network }: StoreCluster, host: string, others: readonly string[]): () => void {
  const links = others
    .flatMap((other) => (other === host ? [] : [network.link(host, other), network.link(other, host)]))
    .filter(({ cut }) => !cut);
  for (const link of links) link.sever();
  return () => links.splice(0).forEach((link) => link.heal());
}

/**
 * Resets the connections between a host and others. Bytes in transit are lost, and followers of a leader on the other side
 * start an election at once.
 */
export function disconnect({ network }: StoreCluster, host: string, others: readonly string[]): void {
  const isApart = (a: string, b: string): boolean => a === host && b !== host && others.includes(b);
  network.breakConnections((from, to) => isApart(from, to) || isApart(to, from));
}

/** Whether every range stays available without any one node: there are three voters or more, and none comes or goes. */
export function canSpareNode({ members, membership, servers }: StoreCluster): boolean {
  const isSettled = membership?.nodes.every(({ state }) => state === 'voter') ?? true;
  return isSettled && members.length >= 3 && !servers.some(({ out }) => out);
}
