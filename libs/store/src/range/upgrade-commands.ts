import { COMMAND_VERSION_MAX, COMMAND_VERSION_MIN, type CommandVersion } from '../base/format-version.ts';
import type { MemberList } from '../base/member-list.ts';
import type { Replica } from './replica.ts';
import type { Peers } from '../base/peers/peers.ts';
import type { NodeSettings } from '../base/settings.ts';

/**
 * Changes the ranges that this node leads to the newest format of commands that all their members can read: a node with
 * protocol version n reads commands up to version n. The old one stays during a rolling upgrade, and while a member is
 * away that was not seen since.
 * @param versionMax the newest version that the cluster may use: see {@link usableVersion}
 */
export function upgradeCommands(
  replicas: Iterable<Replica>,
  peers: Pick<Peers, 'getProtocol'>,
  versionMax: CommandVersion,
): void {
  for (const replica of replicas) {
    if (!replica.isLeader || replica.isMerging || replica.proposals.version >= versionMax) continue;
    const { voters, votersOutgoing, learners, learnersNext } = replica.descriptor.conf;
    const members = [...voters, ...votersOutgoing, ...learners, ...learnersNext];
    const readable = members.reduce<number>(
      (least, node) => (node === replica.raft.id ? least : Math.min(least, peers.getProtocol(node))),
      versionMax,
    );
    if (readable <= replica.proposals.version) continue;
    replica.proposals.upgrade(readable);
    // An entry in the new format without effect, because the next leader may not be connected to a member that is
    // connected now.
    replica.closeRevision(replica.applied.revision);
  }
}

/**
 * The newest version that ranges may change to. If upgrades are finalized by an operator, the record of the members has it.
 * Until then, all nodes can return to the release that wrote the previous version.
 */
export function usableVersion(
  { finalize }: Pick<NodeSettings, 'finalize'>,
  { membership }: Pick<MemberList, 'membership'>,
): CommandVersion {
  if (finalize === 'automatic') return COMMAND_VERSION_MAX;
  return Math.min(membership?.formats ?? COMMAND_VERSION_MIN, COMMAND_VERSION_MAX);
}
