import { type NodeId, nodeId, Prng, randomChance, randomInteger, utf8 } from '@holdfast/io';
import { type Envelope, Gossip, type Verdict } from '../src/index.ts';

const TICK_MS = 50;

interface Host {
  readonly gossip: Gossip;
  /** `paused` receives its messages when it continues, `down` never. */
  state: 'up' | 'paused' | 'down';
  readonly inbox: { readonly from: NodeId; readonly payload: Uint8Array }[];
}

/** Members that exchange messages in simulated time. Equal seeds give equal runs. */
export class GossipGroup {
  readonly hosts = new Map<NodeId, Host>();
  nowMs = 0;
  /** Messages and their bytes since the start. */
  messages = 0;
  bytes = 0;
  /** Share of lost messages. */
  loss = 0;
  latencyMs: readonly [number, number] = [1, 5];
  /** Whether messages pass from one member to the other. */
  passes: (from: NodeId, to: NodeId) => boolean = () => true;
  readonly #random: Prng;
  readonly #flying = new Map<number, { readonly from: NodeId; readonly envelope: Envelope }[]>();

  /** @param size members with the ids 1 to `size`; each knows only the first one */
  constructor(seed: number, size: number) {
    this.#random = new Prng(seed);
    for (let id = 1; id <= size; id++) this.add(nodeId(id));
  }

  add(id: NodeId, contact: NodeId = nodeId(1)): Gossip {
    const gossip = new Gossip({ self: id, facts: utf8(`facts of ${id}`), random: this.#random.fork() });
    gossip.meet(contact);
    this.hosts.set(id, { gossip, state: 'up', inbox: [] });
    return gossip;
  }

  set(id: NodeId, state: Host['state']): void {
    const host = this.hosts.get(id)!;
    host.state = state;
    if (state === 'up')
      for (const { from, payload } of host.inbox.splice(0)) this.#deliver(from, id, payload);
  }

  pass(ms: number): void {
    for (const endMs = this.nowMs + ms; this.nowMs < endMs;) this.#step();
  }

  /** Lets time pass until the condition holds, which is checked every 50 ms. @returns milliseconds; infinite: never */
  until(condition: () => boolean, timeoutMs = 120_000): number {
    const startMs = this.nowMs;
    while (!condition()) {
      if (this.nowMs - startMs > timeoutMs) return Number.POSITIVE_INFINITY;
      this.pass(TICK_MS);
    }
    return this.nowMs - startMs;
  }

  /** Whether every running member has this verdict about `node`. */
  agreeOn(node: NodeId, verdict: Verdict): boolean {
    return this.running().every(
      ([id, { gossip }]) => id === node || gossip.member(node)?.verdict === verdict,
    );
  }

  /** Whether every running member knows all running ones as alive, and their facts. */
  get isWhole(): boolean {
    const running = this.running();
    return running.every(([id, { gossip }]) =>
      running.every(([other]) => {
        const view = gossip.member(other);
        return other === id || (view?.verdict === 'alive' && view.facts !== undefined);
      }),
    );
  }

  running(): readonly (readonly [NodeId, Host])[] {
    return [...this.hosts].filter(([, { state }]) => state === 'up');
  }

  #step(): void {
    this.nowMs++;
    for (const { from, envelope } of this.#flying.get(this.nowMs) ?? []) {
      this.#deliver(from, envelope.to, envelope.payload);
    }
    this.#flying.delete(this.nowMs);
    for (const [id, { gossip, state }] of this.hosts) {
      // Members tick at different moments.
      if (state === 'up' && (this.nowMs + id) % TICK_MS === 0) this.#send(id, gossip.tick(this.nowMs));
    }
  }

  #deliver(from: NodeId, to: NodeId, payload: Uint8Array): void {
    const host = this.hosts.get(to);
    if (host === undefined || host.state === 'down') return;
    if (host.state === 'paused') host.inbox.push({ from, payload });
    else this.#send(to, host.gossip.receive(from, payload) ?? []);
  }

  #send(from: NodeId, envelopes: readonly Envelope[]): void {
    for (const envelope of envelopes) {
      this.messages++;
      this.bytes += envelope.payload.length;
      if (!this.passes(from, envelope.to) || randomChance(this.#random, this.loss)) continue;
      const atMs = this.nowMs + randomInteger(this.#random, ...this.latencyMs);
      const flying = this.#flying.get(atMs);
      if (flying === undefined) this.#flying.set(atMs, [{ from, envelope }]);
      else flying.push({ from, envelope });
    }
  }
}
