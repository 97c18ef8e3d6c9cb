import { HoldfastError } from '@holdfast/client';
import type { DirectClient } from '@holdfast/client/direct';
import { type NodeId, type Random, randomChance, randomInteger, randomPick, rangeId } from '@holdfast/io';
import type { History, Operation } from '../checkers/history.ts';
import { type MembershipCall, membershipProblems, type MembershipResult } from '../checkers/membership.ts';
import { type Coverage, Violation } from '../checkers/violation.ts';
import { RecordedWorkload } from '../workloads/recorded-workload.ts';
import { Worker, type WorkerWorld } from '../workloads/worker.ts';
import type { SimulatedCluster } from './simulated-cluster.ts';
import type { StoreCluster } from './store-cluster.ts';

type MembershipHistory = History<MembershipCall, MembershipResult>;

/** Changes never leave fewer voters than this, nor create more than the next number. */
const MEMBERS_MIN = 3;
const MEMBERS_MAX = 5;
/** Machines of a run, including removed ones. */
const SERVERS_MAX = 9;
/** Longest wait for a change during faults, and after the last heal; there shorter for one that needs a lost node. */
const RETRY_TIMEOUT_MS = 8_000;
const SETTLED_MS = 50_000;
const SETTLED_WITH_LOST_MS = 10_000;

/** Adds, removes and replaces nodes and cancels changes, while the other workloads run. */
export class MembershipWorkload extends RecordedWorkload<MembershipCall, MembershipResult> {
  readonly name = 'membership';
  override readonly changesCluster = true;
  readonly #cluster: StoreCluster;
  readonly #coverage: Coverage;
  readonly #founders: readonly NodeId[];

  constructor(cluster: SimulatedCluster) {
    super(cluster.clock);
    this.#cluster = cluster;
    this.#coverage = cluster.coverage;
    this.#founders = cluster.servers.map(({ id }) => id);
  }

  protected createWorker(world: WorkerWorld): Worker {
    return new MembershipWorker(world, this.history, this.#cluster, this.#coverage);
  }

  /** Every change ends, all members agree on the members, and each of them votes in every range. */
  async judge(client: DirectClient): Promise<void> {
    try {
      await this.#replaceLost(client);
      await client.cluster.settled(SETTLED_MS);
    } catch (error) {
      if (!(error instanceof HoldfastError)) throw error;
      throw new Violation('liveness-membership', error.message);
    }
    const members = (await client.cluster.members()).map(({ id }) => id);
    const [problem] = membershipProblems(this.#founders, this.history.operations, members);
    if (problem !== undefined) throw new Violation('membership', problem);
    this.#cluster.stopRemoved(members);
  }

  /**
   * A node that found damage stays down. When ranges need it as a replacement for leaving ones, no change can finish, so
   * it is replaced, as an operator would do.
   */
  async #replaceLost({ cluster }: DirectClient): Promise<void> {
    const { servers, membership } = this.#cluster;
    const lost = servers.filter(({ id, out }) => out && membership?.nodes.some((node) => node.id === id));
    const isDone = (): Promise<boolean> =>
      cluster.settled(SETTLED_WITH_LOST_MS).then(
        () => true,
        () => false,
      );
    if (lost.length === 0 || (await isDone())) return;
    const perform = async (call: MembershipCall, change: () => Promise<void>): Promise<void> => {
      const operation = this.history.invoke(0, '', call);
      await change();
      this.history.ok(operation, { kind: 'begun' });
    };
    await perform({ kind: 'take back' }, () => cluster.cancelChange());
    // The nodes that were joining now leave, which is a change of its own, and a lost node may be among them.
    await cluster.settled(SETTLED_MS);
    const members = await cluster.members();
    const remove = members.map(({ id }) => id).filter((id) => lost.some((server) => server.id === id));
    if (remove.length === 0) return;
    const add = remove.map(() => addNode(this.#cluster));
    const call = { kind: 'change', add: add.map(({ id }) => id), remove } as const;
    await perform(call, () => cluster.change({ add, remove }));
    this.#coverage.hit('lost member replaced');
  }
}

/** Starts a server, and returns what a change of members accepts of it. */
function addNode(cluster: StoreCluster): { readonly id: NodeId; readonly address: string } {
  const { id, address } = cluster.addServer();
  return { id, address };
}

class MembershipWorker extends Worker<MembershipHistory> {
  readonly #cluster: StoreCluster;
  readonly #coverage: Coverage;

  constructor(world: WorkerWorld, history: MembershipHistory, cluster: StoreCluster, coverage: Coverage) {
    super(world, history);
    this.#cluster = cluster;
    this.#coverage = coverage;
  }

  protected async step(random: Random): Promise<void> {
    const members = await this.#poll();
    if (members === undefined) return;
    const { cluster } = this.client;
    if (randomChance(random, 0.1)) {
      const call = this.history.invoke(this.process, '', { kind: 'take back' });
      const done = await this.#record(call, async () => {
        await cluster.cancelChange();
        return { kind: 'done' };
      });
      if (done) this.#coverage.hit('change of members taken back');
      return;
    }
    const { comes, goes } = this.#choose(random, members);
    const add = Array.from({ length: comes }, () => addNode(this.#cluster));
    // Clients without other addresses use their seeds, the founders, so the last founder stays.
    const stays = members.find((id) => this.#cluster.isFounder(id));
    const may = members.filter((id) => id !== stays);
    const victims = Array.from({ length: may.length === 0 ? 0 : goes }, () => this.#victim(random, may));
    const remove = [...new Set(victims)];
    if (add.length + remove.length === 0) return;
    const call = this.history.invoke(this.process, '', {
      kind: 'change',
      add: add.map(({ id }) => id),
      remove,
    });
    const done = await this.#record(call, async () => {
      await cluster.change({ add, remove });
      return this.#settled();
    });
    if (!done) return;
    if (add.length > 0) this.#coverage.hit('member added', add.length);
    if (remove.length > 0) this.#coverage.hit('member removed', remove.length);
  }

  /** A requested change continues, even when its progress cannot be read. */
  async #settled(): Promise<MembershipResult> {
    try {
      await this.client.cluster.settled(RETRY_TIMEOUT_MS);
      return { kind: 'done' };
    } catch (error) {
      if (!(error instanceof HoldfastError)) throw error;
      return { kind: 'begun' };
    }
  }

  /** Number of added and removed nodes. */
  #choose(random: Random, { length }: readonly NodeId[]): { readonly comes: number; readonly goes: number } {
    const room = Math.min(SERVERS_MAX - this.#cluster.servers.length, MEMBERS_MAX - length + 1);
    const comes = length < MEMBERS_MIN ? MEMBERS_MIN - length : randomInteger(random, 0, 2);
    const spare = length + Math.min(comes, Math.max(0, room)) - MEMBERS_MIN;
    const goes = Math.min(spare, length - 1, randomInteger(random, 0, 2));
    return { comes: Math.max(0, Math.min(comes, room)), goes: Math.max(0, goes) };
  }

  /** Prefers leaders. */
  #victim(random: Random, members: readonly NodeId[]): NodeId {
    const leader = this.#cluster.invariants.leader(rangeId(randomInteger(random, 1, 5)));
    if (leader !== undefined && members.includes(leader) && randomChance(random, 0.4)) return leader;
    return randomPick(random, members);
  }

  /** Members that stay: those that leave may be gone before the next change begins. */
  async #poll(): Promise<readonly NodeId[] | undefined> {
    const call = this.history.invoke(this.process, '', { kind: 'look' });
    let staying: readonly NodeId[] | undefined;
    await this.record<MembershipCall, MembershipResult>(call, true, async () => {
      const members = await this.client.cluster.members();
      staying = members.flatMap(({ id, state }) => (state === 'leaving' ? [] : [id]));
      return { kind: 'members', ids: members.map(({ id }) => id) };
    });
    return staying;
  }

  /** Whether the change has happened, as far as known. */
  async #record(
    call: Operation<MembershipCall, MembershipResult>,
    perform: () => Promise<MembershipResult>,
  ): Promise<boolean> {
    const result = await this.record<MembershipCall, MembershipResult>(call, false, perform, ({ code }) =>
      code === 'HF_CONFLICT' || code === 'HF_BAD_REQUEST' ? { kind: 'refused' } : undefined,
    );
    return result?.kind === 'done';
  }
}
