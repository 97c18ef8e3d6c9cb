import { expect, test } from 'vitest';
import { CALM, Chaos, type ChaosOptions } from '../testing/chaos.ts';
import { RaftGroup } from '../testing/raft-group.ts';
import { entriesAfter, makeMessage, Solo } from '../testing/solo.ts';
import { type ConfChange, type Message, MessageKind } from './index.ts';

/** Plays a schedule, and returns whether a rule was broken. Each is named after the planted bug that breaks it. */
type Run = () => boolean;

/** Whether random schedules find a violation. */
function chaosFinds(options: ChaosOptions, seeds: number): Run {
  return () => {
    for (let seed = 0; seed < seeds; seed++) {
      try {
        new Chaos(seed, options).run();
      } catch {
        return true;
      }
    }
    return false;
  };
}

function removal(cluster: RaftGroup, id: number): ConfChange {
  return {
    steps: [{ action: 'remove', node: cluster.at(id).id }],
    transition: 'auto',
    context: new Uint8Array(),
  };
}

const checks: Record<string, Run> = {
  /** A power loss after the vote has left: the node votes for another one in the same term. */
  'vote-not-persisted': () => {
    const solo = new Solo([1, 2, 3]);
    const ask = (from: number) => {
      solo.raft.step({ ...voteRequest(solo), from: from as Message['from'] });
      solo.replica.take();
      return solo.outbox.splice(0).some(({ kind, reject }) => kind === MessageKind.voteResponse && !reject);
    };
    const first = ask(2);
    solo.replica.crash();
    solo.replica.restart();
    const second = ask(3);
    return first && second;
  },

  /** An entry of term 5 is acknowledged; after a crash the node accepts the leader of term 4. */
  'term-not-persisted': () => {
    const solo = new Solo([1, 2, 3]);
    solo.receive('heartbeatRequest', 2, { term: 5 });
    solo.replica.crash();
    solo.replica.restart();
    return solo.receive('appendRequest', 3, { term: 4 }).some(({ term }) => term < 5);
  },

  /** A disconnected leader, which does not know it yet, serves a read. */
  'read-without-quorum': () => {
    const cluster = new RaftGroup([1, 2, 3]);
    cluster.elect(1);
    cluster.isolate(1);
    cluster.elect(2);
    cluster.at(1).raft.readIndex(1);
    cluster.settle();
    return cluster.served.length > 0;
  },

  /** The response to a round from before the read confirms it. */
  'late-read-index': () => {
    const solo = new Solo([1, 2, 3]).lead(2);
    solo.acknowledge(2);
    solo.raft.readIndex(1);
    const old = solo.settle().find(({ context }) => context > 0)!;
    solo.raft.readIndex(2);
    solo.settle();
    solo.receive('heartbeatResponse', 2, { context: old.context });
    return solo.served.some(({ token }) => token === 2);
  },

  /** Figure 8 (d): an entry of an older term commits by copies alone. */
  'old-term-commit': () => {
    const solo = new Solo([1, 2, 3], {}, { term: 3, terms: [1, 2] }).lead(2);
    solo.receive('appendResponse', 2, { index: 2 });
    return solo.status.commit === 2;
  },

  'conf-change-without-own-term-commit': chaosFinds(
    { ...CALM, steps: 2000, spares: 2, confChangeChance: 0.02, crashChance: 0.01 },
    5,
  ),

  /** One of three voters and two learners have the entry. */
  'learner-in-quorum': () => {
    const solo = new Solo([1, 2, 3], {}, { learners: [4, 5, 6, 7] }).lead(2, 3);
    solo.acknowledge(4, 5, 6, 7);
    return solo.status.commit > 0;
  },

  /** A candidate counts the vote of a node that is not in its configuration. */
  'removed-node-votes': () => {
    const cluster = new RaftGroup([1, 2, 3, 4, 5]);
    cluster.elect(1);
    for (const id of [5, 4]) {
      cluster.at(1).raft.proposeConfChange(removal(cluster, id));
      cluster.settle();
    }
    const { raft } = cluster.at(2);
    raft.leaderUnreachable(cluster.at(1).id);
    const base = raft.snapshotMessage(cluster.at(2).id, cluster.at(2).snapshot());
    const grant = { ...base, kind: MessageKind.preVoteResponse, from: cluster.at(4).id, snapshot: undefined };
    raft.step({ ...grant, term: raft.term + 1 });
    return raft.role === 'candidate';
  },

  /** Entry 2 of term 1 becomes durable after the one of term 2 has replaced it. */
  'replaced-entries-vouched': () => {
    const { raft, replica } = new Solo([1, 2, 3]);
    raft.step(makeMessage('appendRequest', 2, { term: 1, entries: entriesAfter(0, 1, 1) }));
    replica.take();
    raft.step(
      makeMessage('appendRequest', 3, { term: 2, index: 1, logTerm: 1, entries: entriesAfter(1, 2) }),
    );
    replica.take();
    replica.sync(1);
    return raft.stable > 1;
  },

  /** The leader has committed two entries, but only the first entry of this log is known to match. */
  'commit-beyond-append': () => {
    const solo = new Solo([1, 2, 3], {}, { term: 3, terms: [1, 1] });
    solo.receive('appendRequest', 2, { commit: 2 });
    return solo.status.commit > 0;
  },

  /** Clients write all the time: the target is always one entry behind, and is never requested to campaign. */
  'proposals-during-transfer': () => {
    const solo = new Solo([1, 2, 3]).lead(2);
    solo.acknowledge(2);
    solo.raft.transferLeadership(3 as Message['to']);
    for (let round = 0; round < 5; round++) {
      const { last } = solo.status;
      solo.raft.propose([new Uint8Array(1)]);
      solo.settle();
      const sent = solo.receive('appendResponse', 3, { index: last });
      if (sent.some(({ kind }) => kind === MessageKind.timeoutNow)) return false;
    }
    return true;
  },

  /** It has no configuration yet, and may have forgotten entries that the candidate lacks. */
  'blank-replica-votes': () => {
    const solo = new Solo([]);
    const answers = solo.receive('voteRequest', 2, { term: 7, index: 1, logTerm: 1 });
    return answers.some(({ kind, reject }) => kind === MessageKind.voteResponse && !reject);
  },

  /** The candidate lacks two entries of the last term of both logs. */
  'vote-by-term-alone': () => {
    const solo = new Solo([1, 2, 3], {}, { terms: [1, 1, 1] });
    const answers = solo.receive('voteRequest', 2, { term: 7, index: 1, logTerm: 1 });
    return answers.some(({ kind, reject }) => kind === MessageKind.voteResponse && !reject);
  },
};

function voteRequest(solo: Solo): Message {
  const base = solo.raft.snapshotMessage(solo.replica.id, solo.replica.snapshot());
  return { ...base, kind: MessageKind.voteRequest, term: 7, index: 0, logTerm: 0, snapshot: undefined };
}

test.each(Object.entries(checks))('does not have the bug %s', (_, run) => {
  expect(run()).toBe(false);
});
