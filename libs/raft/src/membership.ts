import type { NodeId } from '@holdfast/io';
import type { RaftConfig } from './config.ts';
import { checkConfiguration, createConfState, isJoint, lacksQuorum } from './configuration.ts';
import type { ConfState } from './message.ts';
import { Progress } from './progress.ts';
import { jointVote, quorumReached, type QuorumField, unanimousVote, type VoteResult } from './quorum.ts';

/** The current configuration, with one `Progress` per member. Lists are in order of node id. */
export class Membership {
  conf: ConfState;
  /** All members, including this node if it is one. */
  peers: readonly Progress[] = [];
  voters: readonly Progress[] = [];
  /** The outgoing half of a joint configuration; otherwise empty. */
  outgoing: readonly Progress[] = [];
  /** This node; undefined when it is not a member. */
  self: Progress | undefined = undefined;
  private readonly id: NodeId;
  private readonly recovery: Pick<RaftConfig, 'lostNodes' | 'holders' | 'emptyVoters' | 'lastChange'>;
  /** All of `voters` must agree: see `RaftConfig.lostNodes`. */
  private isUnanimous = false;
  private byId = new Map<NodeId, Progress>();

  constructor(id: NodeId, conf: ConfState, recovery: Membership['recovery'] = {}) {
    this.recovery = recovery;
    this.id = id;
    this.conf = conf;
  }

  /** Changes the configuration to `conf`. Existing members keep their progress; new ones are probed at `next`. */
  change(conf: ConfState, next: number, now: number): void {
    checkConfiguration(conf);
    const before = this.byId;
    this.conf = conf;
    this.byId = new Map();
    const learners = new Set(conf.learners);
    const ids = new Set([...conf.voters, ...conf.votersOutgoing, ...conf.learners]);
    for (const id of [...ids].sort((a, b) => a - b)) {
      const progress = before.get(id) ?? new Progress(id, false, next, now);
      if (!before.has(id)) progress.reset(next, now);
      progress.learner = learners.has(id);
      this.byId.set(id, progress);
    }
    this.peers = [...this.byId.values()];
    this.voters = this.pick(conf.voters);
    this.outgoing = this.pick(conf.votersOutgoing);
    this.self = this.byId.get(this.id);
    const { lostNodes = [], holders = [], emptyVoters = [] } = this.recovery;
    const silent = lostNodes.some((id) => ids.has(id)) ? [...lostNodes, ...emptyVoters] : [];
    this.isUnanimous = lacksQuorum(conf, silent);
    if (!this.isUnanimous) return;
    // Any remaining holder can be the only one that has applied an entry, so no leader is elected without it. A learner without a
    // replica cannot vote until a leader has sent it a snapshot, so waiting for it could never end.
    const remaining = this.peers.filter(({ id }) => !silent.includes(id));
    const needed = remaining.filter(({ id, learner }) => !learner || holders.includes(id));
    this.voters = needed.length > 0 ? needed : remaining;
    for (const peer of this.peers) peer.learner = !this.voters.includes(peer);
    this.outgoing = [];
  }

  /** Whether `next` would count a voter that cannot vote yet: see `RaftConfig.emptyVoters`. */
  countsEmptyVoter(next: ConfState): boolean {
    const { emptyVoters = [] } = this.recovery;
    return (
      this.isUnanimous && emptyVoters.some((id) => next.voters.includes(id) && this.byId.get(id)?.match === 0)
    );
  }

  /** `next`, unless it completes a move to lost nodes, which would end the group. Then the holders keep it. @param index of the change */
  unlessLost(next: ConfState, index: number): ConfState {
    const { lostNodes = [], holders = [], emptyVoters = [], lastChange = 0 } = this.recovery;
    const others = [...next.voters, ...next.votersOutgoing, ...next.learners].filter(
      (id) => !emptyVoters.includes(id),
    );
    const isLost = others.length > 0 && others.every((id) => lostNodes.includes(id));
    return isLost && index >= lastChange && holders.length > 0 ? createConfState(holders) : next;
  }

  get(id: NodeId): Progress | undefined {
    return this.byId.get(id);
  }

  /** Whether this node votes in one of the halves, and so may lead. */
  get selfVotes(): boolean {
    return this.isVoter(this.id);
  }

  isVoter(id: NodeId): boolean {
    const progress = this.byId.get(id);
    return progress !== undefined && !progress.learner;
  }

  get joint(): boolean {
    return isJoint(this.conf);
  }

  /** The highest value of `field` that a quorum has reached. */
  reached(field: QuorumField): number {
    if (this.isUnanimous) return Math.min(...this.voters.map((voter) => voter[field]));
    return quorumReached(this.voters, this.outgoing, field);
  }

  tally(votes: ReadonlyMap<NodeId, boolean>): VoteResult {
    if (this.isUnanimous) return unanimousVote(this.voters, votes);
    return jointVote(this.conf.voters, this.conf.votersOutgoing, votes);
  }

  private pick(ids: readonly NodeId[]): readonly Progress[] {
    return ids.map((id) => this.byId.get(id)).filter((progress) => progress !== undefined);
  }
}
