import type { NodeStatus } from '@holdfast/store';

/** Why a peer has rejected the handshake of this node. */
export interface Refusal {
  readonly code: string;
  readonly detail: string;
  /** Milliseconds since the start of this process. */
  readonly atMs: number;
}

/** Attempts to connect are repeated every second. Without a refusal for so long, the peer accepts the node, or is away. */
export const REFUSAL_MS_MAX = 10_000;

/** The last refusal of each peer, by its id. */
export type Refusals = ReadonlyMap<number, Refusal>;

const RANGES_SHOWN = 5;

const OTHER_STATES: Readonly<Partial<Record<NodeStatus['state'], string>>> = {
  opened: 'the node recovers its data',
  draining: 'the node is shutting down',
  stopped: 'the node is shutting down',
  failed: 'the node has failed: the last line of its log has the reason',
  expelled: 'the node was removed from the cluster: stop it',
};

/** What to do about a refusal. */
const REMEDIES: Readonly<Partial<Record<string, string>>> = {
  HF_UNAUTHENTICATED: 'correct HOLDFAST_NODE_TOKEN, or the addresses in its certificate',
  HF_WRONG_CLUSTER: 'correct HOLDFAST_CLUSTER_ID, or the addresses in HOLDFAST_MEMBERS',
  HF_WRONG_NODE: '`holdfast cluster add` admits a new node; otherwise correct HOLDFAST_NODE_ID',
};

/**
 * Why a node is not ready, and what to do, for operators; undefined when it is ready.
 *
 * @param hasExpired its certificate
 * @param dead the peers that no node reaches, according to gossip
 */
export function reasonNotReady(
  status: NodeStatus,
  refusals: Refusals,
  hasExpired: boolean,
  dead: ReadonlySet<number>,
): string | undefined {
  const { id, ready, state, isMember, address, recordedAddress = address, connected, ranges } = status;
  if (ready) return undefined;
  const other = OTHER_STATES[state];
  if (other !== undefined) return other;
  if (status.isDiskStalled)
    return 'the disk is stalled: an operation does not return; check the device and the log of the kernel';
  const stopped = ranges.filter((range) => range.stopped !== undefined);
  if (stopped[0]?.stopped !== undefined) {
    const { index, reason } = stopped[0].stopped;
    return `${formatList(stopped.map((range) => range.id))} stopped: range ${stopped[0].id} cannot apply entry ${index} of its log (${reason}); start the build that ran before, or follow the runbook "A replica has stopped"`;
  }
  if (hasExpired && connected.length === 0)
    return 'the certificate of this node has expired: replace the files of HOLDFAST_TLS_CERT_FILE and HOLDFAST_TLS_KEY_FILE';
  for (const [peer, { code, detail }] of refusals) {
    // A later attempt can have succeeded.
    if (connected.some((other) => other === peer)) continue;
    const remedy = REMEDIES[code];
    return `node ${peer} rejects this node: ${detail} (${code})${remedy === undefined ? '' : `; ${remedy}`}`;
  }
  if (!isMember && status.recordedAddress !== undefined && connected.length > 0)
    return 'the node is joining the cluster, and becomes a member when its data are copied: wait, and see `holdfast cluster status`';
  if (!isMember && connected.length > 0)
    return 'the node is not a member yet: `holdfast cluster add` admits it, and it then copies its data';
  if (connected.length === 0 && ranges.some(({ voters }) => voters.length > 1 || !isMember)) {
    return 'the node reaches no other node: check that they run, and the network between HOLDFAST_ADDRESS of all nodes';
  }
  // The leaders send it nothing.
  if (recordedAddress !== address)
    return `the cluster connects to node ${id} at ${recordedAddress}, and this process is at ${address}: if both run, this is a copy of its data directory, stop it; if the node has moved, check that the other nodes can reach the new address`;
  if (ranges.some(({ leader }) => leader === 0)) return describeLeaderless(status, dead);
  const catchingUp = ranges.filter(({ hasCaughtUp }) => !hasCaughtUp).map(({ id }) => id);
  return `${formatList(catchingUp)} without the latest writes, which the node is copying: wait`;
}

/** A range can also have a leader that only this node cannot reach. */
function describeLeaderless({ id, connected, ranges }: NodeStatus, dead: ReadonlySet<number>): string {
  const leaderless = ranges.filter(({ leader }) => leader === 0);
  const subject = `${formatList(leaderless.map((range) => range.id))} without a leader`;
  const unreached = [...new Set(leaderless.flatMap(({ voters }) => voters))].filter(
    (voter) => voter !== id && !connected.includes(voter),
  );
  if (unreached.length === 0)
    return `${subject}, although this node is connected to all voters: wait for the election, and check that they can connect to this node`;
  const cut = unreached.find((voter) => !dead.has(voter));
  return cut === undefined
    ? `${subject}: start the nodes that are down; connected: ${connected.join(', ') || 'none'}`
    : `${subject}: this node has no connection to node ${cut}, which the cluster does not consider down; check the network between them`;
}

/** `range 3`, `ranges 3, 4`, `12 ranges (3, 4, 5, 6, 7, …)`. */
function formatList(ids: readonly number[]): string {
  if (ids.length === 1) return `range ${ids.join('')}`;
  if (ids.length <= RANGES_SHOWN) return `ranges ${ids.join(', ')}`;
  return `${ids.length} ranges (${ids.slice(0, RANGES_SHOWN).join(', ')}, …)`;
}
