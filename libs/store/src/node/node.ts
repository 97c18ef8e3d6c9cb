import { LEASES_KEYSPACE, PRODUCERS_KEYSPACE } from '@holdfast/catalog';
import {
  type Address,
  asError,
  assert,
  type Cancel,
  type KeyspaceId,
  type NodeId,
  pureKernels,
  type RangeId,
} from '@holdfast/io';
import type { Tree, TreeEvent } from '@holdfast/lsm';
import { Pacer } from '@holdfast/expression';
import { type EntryPlace, isInternalKeyspace, revisionOfWallMs } from '@holdfast/wire';
import { Activity, type KeyHeat, type NodeActivity } from '../control/activity/activity.ts';
import { RemoteSpans } from '../control/activity/remote-spans.ts';
import { CommandBuilders } from '../log/commands/command-builders.ts';
import { Leaderless } from '../serve/leaderless/leaderless.ts';
import { IndexWork } from '../control/indexes/index-work.ts';
import { LogCompaction } from '../control/space/log-compaction.ts';
import { Liveness, type MemberHealth } from '../control/liveness/liveness.ts';
import { MonitoredDisk } from '../base/monitored-disk.ts';
import { DiskStallMonitor } from '../control/liveness/disk-stall-monitor.ts';
import { measureFacts } from '../control/liveness/node-facts.ts';
import { META_RANGE } from '../range/bootstrap.ts';
import { SubsumedRanges } from '../range/subsumed-ranges.ts';
import { Merges } from '../control/merge/merges.ts';
import { Catalog } from '../control/membership/catalog.ts';
import { NodeMembership } from '../control/membership/node-membership.ts';
import { DiskEpochs } from '../control/membership/disk-epochs.ts';
import { claimDirectory, ExpelledError, IdentityFile, readIdentity } from '../base/identity.ts';
import { Retention } from '../control/membership/retention.ts';
import { MemberList } from '../base/member-list.ts';
import { handshakeSelf, type NodeSelf } from '../base/peers/handshake-self.ts';
import { Peers } from '../base/peers/peers.ts';
import { Sessions } from '../base/peers/sessions.ts';
import { LeaderBalance } from '../control/placement/leader-balance.ts';
import { LoadBalancer } from '../control/load/load-balancer.ts';
import { LoadMonitor } from '../control/load/load-monitor.ts';
import { DecisionLog } from '../control/placement/decision-log.ts';
import { pickNewest } from '../control/placement/known-ranges.ts';
import { ReplicaGc } from '../control/placement/replica-gc.ts';
import { MergeDecisions } from '../control/placement/merge-decisions.ts';
import { Placement } from '../control/placement/placement.ts';
import { SmallRanges } from '../control/placement/small-ranges.ts';
import { SplitDecisions } from '../control/placement/split-decisions.ts';
import { PlacementRecords } from '../control/placement/placement-records.ts';
import { ExpirySweeper } from '../control/expiry-sweep.ts';
import { RaftMessages } from '../range/raft-messages.ts';
import { ClosedRevisions } from '../range/closed-revisions.ts';
import { BatchedReadIndex } from '../range/batched-read-index.ts';
import { FailedEntries } from '../range/failed-entries.ts';
import { RangeLayout } from '../range/range-layout.ts';
import { Ranges } from '../range/ranges.ts';
import { Repairs } from '../control/repair/repairs.ts';
import type { DataCall } from '../base/peers/data-call.ts';
import { DataExecutor } from '../serve/requests/data-executor.ts';
import { Snapshots } from '../range/snapshot/snapshots.ts';
import { ReplicaFactory } from '../range/replica-factory.ts';
import { RangeIds } from '../control/split/range-ids.ts';
import { Splits } from '../control/split/splits.ts';
import { ClockMonitor } from '../control/leadership/clock-monitor.ts';
import { SlownessMonitor } from '../control/leadership/slowness-monitor.ts';
import { HybridClock } from '../base/time/hybrid-clock.ts';
import { NodeTime } from '../base/time/node-time.ts';
import { ProcessorMeter } from '../base/time/processor-meter.ts';
import { Transactions } from '../control/transactions/transactions.ts';
import { LostNodeRemoval } from '../control/membership/lost-node-removal.ts';
import { WatchService } from '../serve/watch/watch-service.ts';
import { DiskSpaceMonitor } from '../control/space/disk-space-monitor.ts';
import { LeadershipTransfer } from '../control/leadership/leadership-transfer.ts';
import type { NodeContext } from '../base/node-context.ts';
import { NodeLife, type NodeState } from '../base/node-life.ts';
import type { NodeOptions } from '../base/node-options.ts';
import { checkLogEnds } from './recovery/check-log-ends.ts';
import { lockDirectory, openStorage } from './recovery/open-storage.ts';
import type { RecoveredNode } from './recovery/recovered-node.ts';
import { keepBases, openReplicas } from './recovery/recovery.ts';
import type { ReplicaParts } from '../range/open-replica.ts';
import { IdleReclaimer } from '../control/space/idle-reclaimer.ts';
import { Services } from '../base/services.ts';
import { DEFAULT_SETTINGS, TICK_MS } from '../base/settings.ts';
import { type RangeVoters, type ReplicationHealth, replicationHealth } from './replication-health.ts';
import { isReady, type NodeStatus, nodeStatus } from './status.ts';
import { Turn } from '../range/turn.ts';
import { TurnLoop } from './turn-loop.ts';
import { WriteThrottle } from '../control/space/write-throttle.ts';

/**
 * A data node, independent of the process: ranges (each a Raft group) with a common log and a common tree, reachable
 * over a network. The same code runs on real machines and in the simulator.
 *
 * `open` recovers, `listen` starts serving, `stop` transfers leadership and closes. A disk failure also ends the node
 * (ADR 0008).
 *
 * The constructor builds and lists the services of the node, which have all further logic.
 */
export class Node {
  readonly services: Services;
  readonly ranges: Ranges;
  readonly leaderless: Leaderless;
  readonly #context: NodeContext;
  readonly #release: () => Promise<void>;
  readonly #machine: string | undefined;
  readonly #memberList: MemberList;
  readonly #liveness: Liveness;
  readonly #records: PlacementRecords;
  readonly #peers: Peers;
  readonly #sessions: Sessions;
  readonly #diskSpace: DiskSpaceMonitor;
  readonly #diskStall: DiskStallMonitor;
  readonly #slowness: SlownessMonitor;
  readonly #requests: DataExecutor;
  readonly #watches: WatchService;
  readonly #transactions: Transactions;
  readonly #catalog: Catalog;
  readonly #membership: NodeMembership;
  readonly #activity: Activity;
  readonly #explanations: RemoteSpans;
  #tick: Cancel | undefined;

  /**
   * Locks the directory and recovers its content.
   * @throws IdentityError when the directory belongs to another node; ExpelledError when a log is lost or outdated; DiskError, with `ELOCKED` when another process
   * has the directory; the corruption errors of engine and log. The node serves nothing then.
   */
  static async open(options: NodeOptions): Promise<Node> {
    const { directory, clock, random, observer = {} } = options;
    const disk = new MonitoredDisk(options.disk);
    assert(
      options.join === true || options.members.some((member) => member.id === options.nodeId),
      'a node that does not join is among the founders',
    );
    await disk.makeDirectory(directory);
    // Taking the lock writes to the directory, and one of another format must stay as it is.
    await readIdentity(disk, directory);
    const lock = await lockDirectory(disk, directory);
    try {
      const owner = { clusterId: options.clusterId, nodeId: options.nodeId, firstAddress: options.address };
      const identity = new IdentityFile(
        disk,
        directory,
        await claimDirectory(disk, directory, owner, random),
      );
      const settings = { ...DEFAULT_SETTINGS, ...options.settings };
      const kernels = options.kernels ?? pureKernels;
      const services = new Services();
      await checkLogEnds(disk, directory, kernels, identity);
      // The tree flushes and compacts from its opening on, before there are services to hear of it.
      const earlyEvents: TreeEvent[] = [];
      let onTreeEvent = (event: TreeEvent): void => void earlyEvents.push(event);
      const { tree, log, groups } = await openStorage({ ...options, disk }, settings, kernels, (event) =>
        onTreeEvent(event),
      );
      if (identity.content.logEnds.log === undefined) await identity.update({ logEnds: { log: log.end } });
      const time = new NodeTime(clock);
      const context: NodeContext = {
        disk,
        pacing: Pacer.on(clock),
        network: options.network,
        clock,
        random,
        kernels,
        directory,
        tree,
        meter: new ProcessorMeter(options.load?.busyMs),
        time,
        hybridClock: new HybridClock(time),
        self: handshakeSelf(options, identity.content),
        life: new NodeLife((error) => {
          for (const service of services) service.failed?.(error);
          const end = (): void => observer.fatal?.(error);
          // After a restart, the nodes that have noticed it may be down.
          if (error instanceof ExpelledError && error.code === 'HF_NODE_DISK_STALE')
            identity.update({ isStale: true }).then(end, end);
          else end();
        }),
        settings,
        buggify: settings.buggify,
        observer,
      };
      const replicaParts: ReplicaParts = {
        ...context,
        builders: new CommandBuilders(),
        failedEntries: new FailedEntries(identity, tree),
        layout: new RangeLayout(),
        pacing: context.pacing,
      };
      const founders = options.join === true ? undefined : options.members;
      const { replicas, unborn } = await openReplicas(replicaParts, log, groups, founders);
      keepBases(log, replicas);
      const { recovery } = identity.content;
      if (recovery?.revision === 0) {
        const revision = Math.max(context.hybridClock.now(), revisionOfWallMs(clock.wallMs()));
        await identity.update({ recovery: { ...recovery, revision }, losses: undefined });
      }
      const memberList = new MemberList(tree, options.members, identity.content.recovery);
      context.hybridClock.observe(memberList.recoveredAt);
      await memberList.refresh(replicas.get(META_RANGE)?.applied.index ?? 0, () => undefined);
      const { firstAddress } = identity.content;
      if (firstAddress !== options.address) memberList.moveSelf(options.nodeId, options.address);
      if (firstAddress !== options.address && firstAddress !== undefined)
        await identity.update({ firstAddress: undefined });
      const release = (): Promise<void> => lock.release();
      const recovered = { options, context, services, identity, log, replicaParts, replicas, unborn };
      for (const event of earlyEvents) if (event.type === 'broken') throw asError(event.error);
      const node = new Node({ ...recovered, memberList, release, diskOperations: disk.operations });
      onTreeEvent = (event) => {
        for (const service of services) service.treeEvent?.(event);
      };
      for (const event of earlyEvents) onTreeEvent(event);
      return node;
    } catch (error) {
      await lock.release();
      throw error;
    }
  }

  private constructor(recovered: RecoveredNode) {
    const { options, context, services, identity, log, replicaParts, replicas, unborn, memberList } =
      recovered;
    const turn = new Turn(context.clock);
    const peers = new Peers(context, memberList, services);
    const ranges = new Ranges(context, turn, peers, memberList, replicas, replicaParts.layout);
    const diskSpace = new DiskSpaceMonitor(context, log, peers, ranges, (keyspace): boolean =>
      isInternalKeyspace(catalog.keyspaceName(keyspace as KeyspaceId) ?? ''),
    );
    const retention = new Retention(
      context,
      { diskSpace, memberList },
      {
        isConnected() {
          const leader = ranges.get(META_RANGE)?.leader ?? 0;
          return leader === context.self.nodeId || (leader !== 0 && peers.connected(leader));
        },
        catchUp: (): Promise<boolean> => catalog.current(),
      },
    );
    const records = new PlacementRecords(context.tree);
    const catalog = new Catalog(context, ranges, memberList, retention, records, (node) =>
      liveness.isDead(node),
    );
    const transactions = new Transactions(context, ranges, peers, diskSpace, records);
    const rangeIds = new RangeIds(context, ranges, peers, memberList);
    const splits = new Splits(context, ranges, diskSpace, rangeIds, records);
    const merges = new Merges(context, ranges, records, splits, peers);
    const endedRanges = new SubsumedRanges(context, ranges, log);
    const leaderless = new Leaderless(context, {
      peers,
      diskSpace,
      catalog,
      memberList,
      ranges,
      tree: options.tree,
    });
    const readIndex = new BatchedReadIndex(context, ranges, peers);
    const monitor = new LoadMonitor(context, ranges, options.load);
    const decisions = new DecisionLog(context, ranges, peers);
    const liveness: Liveness = new Liveness(context, memberList, peers, () => ({
      ...measureFacts(options, context.self.diskEpoch, diskSpace.space, ranges.values(), monitor.latest),
      writeBytesPerSecond: throttle.publishedRate,
      isDiskStalled: diskStall.isStalled || undefined,
      delayMs: slowness.publishedDelayMs,
      slowness: slowness.cause,
    }));
    const { diskOperations } = recovered;
    const diskStall = new DiskStallMonitor(context, { diskOperations, ranges, peers, liveness });
    const throttle = new WriteThrottle(context.self.nodeId, {
      tree: context.tree,
      ranges,
      memberList,
      liveness,
    });
    const parts = {
      ranges,
      throttle,
      diskSpace,
      retention,
      catalog,
      transactions,
      splits,
      merges,
      decisions,
      leaderless,
      readIndex,
      peers,
      failedEntries: replicaParts.failedEntries,
    };
    const requests = new DataExecutor(context, turn, parts, options.onData);
    const snapshots = new Snapshots(context, ranges, peers, endedRanges);
    const sessions: Sessions = new Sessions(context, services, peers, (...hello) =>
      membership.helloRefusal(...hello),
    );
    const rangeBytes = (range: RangeId): number => activity.rangeBytes(range);
    const isSmall = (range: RangeId): boolean => smallRanges.has(range);
    const placement: Placement = new Placement(context, {
      memberList,
      ranges,
      peers,
      liveness,
      diskSpace,
      records,
      decisions,
      viewLoad: (range) => ({ requested: balancer.findMove(range), isPinned: balancer.isPinned(range) }),
      rangeBytes,
      isSmall,
    });
    const epochs = new DiskEpochs(context, {
      identity,
      peers,
      liveness,
      logEnds: () => ({ log: log.end, leaderless: leaderless.logEnd ?? identity.content.logEnds.leaderless }),
    });
    const membership: NodeMembership = new NodeMembership(context, {
      liveness,
      memberList,
      identity,
      epochs,
      ranges,
      peers,
      sessions,
      placement,
      catalog,
    });
    const closedRevisions = new ClosedRevisions(context, ranges, peers, readIndex);
    const watches = new WatchService(context, ranges, retention, catalog, closedRevisions);
    const handOver = new LeadershipTransfer(context, ranges, peers, diskSpace, requests, sessions);
    const replicaFactory = new ReplicaFactory(replicaParts, log, ranges, unborn);
    const turnLoop = new TurnLoop(context, turn, {
      log,
      ranges,
      peers,
      requests,
      snapshots,
      diskSpace,
      handOver,
      replicaFactory,
      merges,
      endedRanges,
    });
    const slowness = new SlownessMonitor(context, {
      runnableMs: options.runnableMs,
      syncs: turnLoop.syncs,
      diskStall,
      memberList,
      liveness,
    });
    const activity = new Activity(context, { ranges, requests, turnLoop, diskSpace, log });
    const smallRanges = new SmallRanges(context, ranges, activity, monitor);
    const policyParts = { memberList, ranges, peers, records, catalog, activity, monitor, decisions };
    const splitDecisions = new SplitDecisions(context, { ...policyParts, splits });
    const leaders = new LeaderBalance(context, { ...policyParts, liveness, diskSpace, slowness });
    const balancer = new LoadBalancer(context, {
      ...policyParts,
      placement,
      leaders,
      splits: splitDecisions,
    });
    const explanations = new RemoteSpans(context, peers, ranges);
    const idleReclaimer = new IdleReclaimer(context);
    services.add(
      { treeEvent: (event) => this.#onTreeEvent(event) },
      ranges,
      requests,
      transactions,
      peers,
      throttle,
      diskStall,
      slowness,
      liveness,
      new LostNodeRemoval(identity.content.recovery, { memberList, ranges, records }),
      placement,
      membership,
      epochs,
      new ReplicaGc(context, { log, ranges, peers, records }),
      monitor,
      decisions,
      splitDecisions,
      smallRanges,
      new MergeDecisions(context, { ...policyParts, merges }),
      leaders,
      balancer,
      snapshots,
      new RaftMessages(context, log, ranges, snapshots, replicaFactory),
      readIndex,
      closedRevisions,
      replicaFactory,
      rangeIds,
      splits,
      merges,
      endedRanges,
      new Repairs(context, ranges, snapshots),
      diskSpace,
      new ExpirySweeper(context, ranges, diskSpace),
      new IndexWork(context, ranges, diskSpace, transactions),
      sessions,
      watches,
      catalog,
      leaderless,
      retention,
      new ClockMonitor(context, ranges, peers),
      turnLoop,
      idleReclaimer,
      new LogCompaction(context, log, ranges, diskSpace, idleReclaimer),
      handOver,
      activity,
      explanations,
    );
    this.#context = context;
    this.#release = recovered.release;
    this.#machine = options.machine;
    this.services = services;
    this.ranges = ranges;
    this.leaderless = leaderless;
    this.#memberList = memberList;
    this.#liveness = liveness;
    this.#records = records;
    this.#peers = peers;
    this.#sessions = sessions;
    this.#diskSpace = diskSpace;
    this.#diskStall = diskStall;
    this.#slowness = slowness;
    this.#requests = requests;
    this.#watches = watches;
    this.#transactions = transactions;
    this.#catalog = catalog;
    this.#membership = membership;
    this.#activity = activity;
    this.#explanations = explanations;
  }

  get state(): NodeState {
    return this.#context.life.state;
  }

  get self(): NodeSelf {
    return this.#context.self;
  }

  get address(): Address {
    return this.self.address;
  }

  get tree(): Tree {
    return this.#context.tree;
  }

  get time(): NodeTime {
    return this.#context.time;
  }

  /** Accepts connections, connects to the peers, and starts the ticks. */
  async listen(): Promise<void> {
    const { life } = this.#context;
    assert(life.state === 'opened', 'a node listens once');
    await this.#catalog.open();
    await this.#sessions.listen();
    life.enter('serving');
    for (const service of this.services) service.start?.();
    this.#scheduleTick();
  }

  /** Executes a batch from `onData`. Never throws: an exception ends the batch, or one op of it. */
  execute(call: DataCall): void {
    this.#requests.execute(call);
  }

  status(): NodeStatus {
    const { life, hybridClock, time } = this.#context;
    const links = [...this.#peers.links.values()];
    return nodeStatus([...this.ranges.values()], {
      isMember: this.#isMember,
      recordedAddress: this.#memberList.record(this.self.nodeId)?.address,
      id: this.self.nodeId,
      address: this.address,
      machine: this.#machine,
      state: life.state,
      connected: links.filter((link) => link.connected).map((link) => link.peer),
      lostNodes: this.self.lostNodes,
      areCredentialsSuspended: this.#memberList.areCredentialsSuspended,
      recoveringKeyspaces: this.#catalog.recoveringCount,
      requestsInFlight: this.#requests.inFlight,
      watches: this.#watches.watches,
      oldestLockMs: this.#transactions.oldestLockMs,
      revision: hybridClock.read(),
      clock: time.status(),
      isShortOfSpace: this.#diskSpace.isShort,
      slowness: this.#slowness.cause,
      oldestDiskOperationMs: this.#diskStall.oldestMs,
      isDiskStalled: this.#diskStall.isStalled,
    });
  }

  /** {@link NodeStatus.ready} alone, which costs less. */
  get isReady(): boolean {
    return isReady(this.ranges.values(), {
      state: this.#context.life.state,
      isMember: this.#isMember,
      isDiskStalled: this.#diskStall.isStalled,
    });
  }

  get #isMember(): boolean {
    const record = this.#memberList.record(this.self.nodeId);
    return record !== undefined && record.state !== 'joining';
  }

  /** The other members, as gossip describes them. */
  peers(): readonly (MemberHealth & { readonly id: NodeId })[] {
    const others = this.#memberList.members.filter(({ id }) => id !== this.self.nodeId);
    return others.map(({ id }) => ({ id, ...this.#liveness.getHealth(id) }));
  }

  /** How many ranges of the whole cluster lack replicas, as far as this node knows. */
  replication(): ReplicationHealth {
    const local = Array.from(this.ranges.values(), ({ descriptor }) => ({
      ...descriptor,
      ...descriptor.conf,
    }));
    const dead = new Set(this.peers().flatMap(({ id, verdict }) => (verdict === 'dead' ? [id] : [])));
    return replicationHealth(
      pickNewest<RangeVoters>(this.#records.ranges.values(), local).values(),
      dead,
      this.#memberList.membership,
    );
  }

  /** Undefined when the keyspace does not exist, or this node does not know it yet. */
  keyspaceName(id: KeyspaceId): string | undefined {
    return this.#catalog.keyspaceName(id);
  }

  /** Whether the process of this node has to end expired leases: it leads `meta`, and the cluster has had a lease. */
  get reapsLeases(): boolean {
    return this.ranges.get(META_RANGE)?.isLeader === true && this.#catalog.hasKeyspace(LEASES_KEYSPACE);
  }

  /** As {@link reapsLeases}, for measuring the keyspaces that have a quota. */
  get monitorsQuotas(): boolean {
    return this.ranges.get(META_RANGE)?.isLeader === true && this.#catalog.hasQuotas;
  }

  /** As {@link reapsLeases}, for retention holds. */
  get reapsHolds(): boolean {
    return this.ranges.get(META_RANGE)?.isLeader === true && this.#catalog.hasHolds;
  }

  /** As {@link reapsLeases}, for running producers such as schedules. */
  get runsProducers(): boolean {
    return this.ranges.get(META_RANGE)?.isLeader === true && this.#catalog.hasKeyspace(PRODUCERS_KEYSPACE);
  }

  /** Rotates the tokens of {@link NodeOptions}. Neither list may be empty. Open connections stay. */
  replaceTokens(tokens: readonly string[], clientTokens = tokens): void {
    this.#context.self.tokens.replace(tokens);
    this.#context.self.clientTokens.replace(clientTokens);
  }

  /** What the node has done since it started. Call this once a second, not for every request. */
  activity(): NodeActivity {
    return this.#activity.report();
  }

  /** See {@link Activity.requestCount}. */
  get requestCount(): number {
    return this.#activity.requestCount;
  }

  /** Asks the other nodes to report when they have written an entry: see `NodeObserver.explainEntry`. */
  explainElsewhere(place: EntryPlace, context: Uint8Array): void {
    this.#explanations.ask(place, context);
  }

  /** Which keys clients have accessed during the last seconds. */
  get keyHeat(): KeyHeat {
    return this.#activity.heat;
  }

  /** The caller has read in the record of the cluster that this node was removed: it will not start again. */
  recordRemoval(): Promise<void> {
    return this.#membership.recordRemoval();
  }

  /**
   * Transfers leadership, finishes running requests, waits for clients to disconnect, syncs and closes.
   * @param drainMs longest wait for the first three
   */
  async stop(drainMs = 3000): Promise<void> {
    const { life, tree } = this.#context;
    if (life.isOver) return;
    life.enter('draining');
    await this.services.drain(drainMs);
    this.#tick?.();
    life.enter('stopped');
    await this.services.stop();
    await tree.close();
    await this.#release();
  }

  /**
   * A late timer runs before the sockets are read. The tick therefore waits until the available input is processed, so
   * that a heartbeat in the kernel's buffer is read before an election starts.
   */
  #scheduleTick(): void {
    const { clock, life } = this.#context;
    this.#tick = clock.schedule(TICK_MS, () => {
      if (life.isOver) return;
      clock.defer(() => this.#onTick());
      this.#scheduleTick();
    });
  }

  #onTreeEvent(event: TreeEvent): void {
    const { observer, life } = this.#context;
    observer.tree?.(event);
    if (event.type === 'broken') life.fail(asError(event.error));
  }

  #onTick(): void {
    for (const service of this.services) {
      if (this.#context.life.isOver) return;
      service.tick?.();
    }
  }
}
