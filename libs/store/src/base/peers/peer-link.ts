import { asError, backoffCeilingMs, type Cancel, type NodeId, randomInteger } from '@holdfast/io';
import type { Message } from '@holdfast/raft';
import {
  encodeTimePing,
  type Frame,
  FramedChannel,
  FrameType,
  type Hello,
  type HelloAck,
  type HoldfastError,
  type Initiator,
  type LivenessLimits,
  PeerRole,
  ProtocolError,
  RaftBatchBuilder,
  readTimePong,
} from '@holdfast/wire';
import type { Member, MemberList } from '../member-list.ts';
import type { NodeContext } from '../node-context.ts';
import type { Services } from '../services.ts';

/** Bytes queued for one peer. Above this, Raft messages are dropped, which Raft tolerates. */
const PEER_QUEUE_BYTES_MAX = 32 * 1024 * 1024;
/** The longest delay before a reconnect, in milliseconds. It doubles with each failed attempt. */
const RECONNECT_MS = { base: 20, cap: 1000 };
/** The pings also compare the clocks, so they are sent on a busy link, too. */
const LIVENESS: LivenessLimits = { pingEveryMs: 1000, silenceMsMax: 4000 };
const ROUND_TRIPS_KEPT = 4;

/**
 * The outgoing connection to one peer, reopened whenever it breaks. The Raft messages of one turn are sent in one
 * frame. Messages to a disconnected peer are dropped; Raft repeats the important ones.
 */
export class PeerLink implements Initiator {
  readonly peer: NodeId;
  readonly #context: NodeContext;
  readonly #memberList: Pick<MemberList, 'revision' | 'getAddress' | 'configuredAddress'>;
  readonly #services: Services;
  readonly address: string;
  /** The address of the current connection. */
  #dialed: string;
  /** The disk epoch in the handshake of the current connection. */
  #diskEpoch = 0;
  readonly #batch: RaftBatchBuilder;
  #channel: FramedChannel | undefined;
  /** Of the last pings, in milliseconds. */
  #roundTrips: readonly number[] = [];
  #failures = 0;
  #reconnect: Cancel | undefined;
  #stopped = false;

  constructor(
    context: NodeContext,
    memberList: Pick<MemberList, 'revision' | 'getAddress' | 'configuredAddress'>,
    services: Services,
    member: Member,
  ) {
    this.#context = context;
    this.#memberList = memberList;
    this.#services = services;
    this.peer = member.id;
    this.address = member.address;
    this.#dialed = member.address;
    this.#batch = new RaftBatchBuilder(context.self.nodeId, member.id);
  }

  get connected(): boolean {
    return this.version !== 0;
  }

  /** Where the peer is, as proved by an open connection; undefined without one. */
  get connectedAddress(): string | undefined {
    return this.connected ? this.#dialed : undefined;
  }

  /** The negotiated protocol version; 0 while not connected. */
  get version(): number {
    return this.#channel?.version ?? 0;
  }

  /** The shortest recent round trip in milliseconds, which is the distance without the pauses of either node. 0 while unknown. */
  get roundTripMs(): number {
    return this.#roundTrips.length === 0 ? 0 : Math.min(...this.#roundTrips);
  }

  start(): void {
    this.#connect();
  }

  stop(): void {
    this.#stopped = true;
    this.#reconnect?.();
    this.#channel?.connection.close();
  }

  /** Adds a message to this turn's frame. */
  send(message: Message): void {
    if (this.version === 0) return;
    if (!this.#batch.fits(message)) this.flush();
    this.#batch.add(message);
  }

  /** Sends another frame, after the messages before it. False when it was dropped. */
  sendFrame(encode: (version: number) => Uint8Array): boolean {
    if (this.version === 0 || this.#overBudget()) return false;
    this.flush();
    this.#channel!.write(encode(this.version));
    return true;
  }

  flush(): void {
    if (this.#batch.count === 0) return;
    if (this.version === 0 || this.#overBudget() || this.#context.buggify('messages-dropped')) {
      this.#batch.reset();
      for (const service of this.#services) service.messagesDropped?.(this.peer);
      return;
    }
    this.#channel!.write(this.#batch.toFrame(this.#context.kernels, this.version), true);
  }

  /** Detects half-open connections. Called every tick. */
  tick(): void {
    const failure = this.#channel?.check();
    if (failure !== undefined) this.#channel?.connection.destroy(failure);
  }

  // Called by the channel.

  hello(): Hello {
    const { self } = this.#context;
    this.#diskEpoch = self.diskEpoch;
    return {
      clusterId: self.clusterId,
      nodeId: self.nodeId,
      toNodeId: this.peer,
      role: PeerRole.node,
      versionMin: self.versionMin,
      versionMax: self.versionMax,
      frameBytesMax: self.frameBytesMax,
      token: self.tokens.own,
      address: this.#memberList.getAddress(self.nodeId) ?? self.address,
      agent: self.agent,
      diskId: self.diskId,
      diskEpoch: self.diskEpoch,
      membership: this.#memberList.revision,
    };
  }

  /** Nothing on this link waits for a response by its id. */
  nextRequestId(): number {
    return 1;
  }

  pingFrame(version: number): Uint8Array {
    return encodeTimePing(this.#context.kernels, version, this.#context.time.elapsedMs());
  }

  accepted(): void {
    const channel = this.#channel!;
    channel.watch(LIVENESS);
    this.#failures = 0;
    for (const service of this.#services) service.linkOpened?.(this.peer);
    channel.ping();
  }

  rejected(reason: HoldfastError, ack: HelloAck | undefined): void {
    // Gossip can have brought the peer a newer epoch of this node before the handshake arrived.
    const isOvertaken =
      ack?.refusal === 'HF_NODE_DISK_STALE' && this.#diskEpoch !== this.#context.self.diskEpoch;
    if (ack?.refusal !== undefined && !isOvertaken) {
      for (const service of this.#services) service.refusedBy?.(this.peer, ack.refusal, ack.detail);
    }
    this.#channel?.connection.destroy(reason);
  }

  frame(frame: Frame): void {
    if (frame.type === FrameType.pong) {
      const { requestedMs, ...opinion } = readTimePong(frame.payload);
      const { time } = this.#context;
      time.heard(this.peer, opinion, requestedMs);
      this.#roundTrips = [Math.max(0, time.elapsedMs() - requestedMs), ...this.#roundTrips].slice(
        0,
        ROUND_TRIPS_KEPT,
      );
    } else if (frame.type !== FrameType.goAway) {
      this.#services.peerFrame(this.peer, frame);
    }
  }

  onException(error: unknown): void {
    if (error instanceof ProtocolError) this.#channel?.connection.destroy(error);
    else this.#context.life.fail(asError(error));
  }

  closed(): void {
    const wasOpen = this.connected;
    this.#channel = undefined;
    this.#batch.reset();
    if (wasOpen) this.#context.time.lost(this.peer);
    if (this.#stopped) return;
    this.#failures = wasOpen ? 0 : this.#failures + 1;
    const ceiling = backoffCeilingMs(RECONNECT_MS, this.#failures);
    this.#reconnect = this.#context.clock.schedule(
      randomInteger(this.#context.random, ceiling / 2, ceiling),
      () => this.#connect(),
    );
    if (!wasOpen) return;
    for (const service of this.#services) service.linkLost?.(this.peer);
  }

  #connect(): void {
    if (this.#stopped) return;
    // When both nodes have moved, only the settings have the new address.
    const configured = this.#failures % 2 === 1 ? this.#memberList.configuredAddress(this.peer) : undefined;
    this.#dialed = configured ?? this.address;
    this.#channel = new FramedChannel(this.#context, this.#context.network.connect(this.#dialed), this);
    this.#channel.start();
  }

  #overBudget(): boolean {
    return (this.#channel?.connection.bytesQueued ?? 0) > PEER_QUEUE_BYTES_MAX;
  }
}
