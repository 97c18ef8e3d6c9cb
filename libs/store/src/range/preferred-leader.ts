import type { NodeId } from '@holdfast/io';
import type { Replica } from './replica.ts';

/**
 * Starts an election in every range in which this node is the preferred voter, so that a new cluster need not wait for
 * an election timeout. Has no effect where a leader exists, because of pre-votes and stickiness.
 *
 * @param leaders `together`: the first voter of every range; `spread`: the voters in turn.
 * @returns whether it started one
 */
export function campaignWherePreferred(
  replica: Replica,
  self: NodeId,
  leaders: 'together' | 'spread',
  peers: { connected(node: NodeId): boolean },
): boolean {
  if (replica.leader !== 0) return false;
  const { voters } = replica.descriptor.conf;
  const reachable = voters.filter((voter) => voter === self || peers.connected(voter)).length;
  const turn = leaders === 'spread' ? replica.id % voters.length : 0;
  // The requests of a campaign in progress may have been lost with a connection.
  const mayWin = voters[turn] === self || replica.raft.role === 'pre-candidate';
  return mayWin && reachable > voters.length / 2 && replica.raft.campaign();
}
