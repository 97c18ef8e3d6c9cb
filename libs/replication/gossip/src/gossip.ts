import { assert, EMPTY_BYTES, type NodeId, type Random, randomChance } from '@holdfast/io';
import { Broadcasts } from './broadcasts.ts';
import { type Claim, replaces, type Verdict } from './claim.ts';
import {
  CLAIMS_CARRIED_MAX,
  COMPARE_MS,
  FACTS_BYTES_MAX,
  MEMBERS_MAX,
  PAUSE_MS_MIN,
  PROBE_MS,
  RELAYS,
  SPREAD_MS,
  SPREAD_TO,
} from './limits.ts';
import { LocalHealth } from './local-health.ts';
import { MemberRing } from './member-ring.ts';
import { decodeMessage, encodeMessage, type GossipMessage, MessageKind } from './message.ts';
import { type Probe, Probes } from './probes.ts';
import { ResponseTimes } from './response-times.ts';
import { Suspicion } from './suspicion.ts';

/** After this silence, others probe the member too: a share of one answer in ten is as slow. */
const RELAY_PHI = 1;
const RELAY_MS_MIN = 300;
/** After this silence, a relay reports that the member does not answer, in milliseconds. */
const NACK_MS = 500;
/** After this silence, the member is suspected, but not before `PROBE_MS`. */
const SUSPECT_PHI = 8;
/** Share of the comparisons with members that count as dead, so that two halves of a cluster find each other again. */
const REVIVE_CHANCE = 0.5;

/** A message for another member. */
export interface Envelope {
  readonly to: NodeId;
  readonly payload: Uint8Array;
}

/** A member as this one sees it. */
export interface MemberView {
  readonly node: NodeId;
  readonly incarnation: number;
  readonly verdict: Verdict;
  /** Undefined until the first ones have arrived. */
  readonly facts: Uint8Array | undefined;
  /** When the verdict changed last, by the time of `tick`. */
  readonly sinceMs: number;
}

export interface GossipOptions {
  readonly self: NodeId;
  /** At most `FACTS_BYTES_MAX`; opaque. */
  readonly facts?: Uint8Array;
  readonly random: Random;
  /** Claims about other nodes are ignored: removed members must not come back. Default: all are members. */
  readonly isMember?: (node: NodeId) => boolean;
}

/**
 * One member of a group that finds out which members are alive and spreads small facts about them: SWIM (Das et al.
 * 2002) with the extensions of Lifeguard (Dadgar et al. 2017). Load per member is constant, and news reaches all in
 * O(log n) steps.
 *
 * Its verdicts are hints, not decisions: members can disagree for a while. Pure: it gets the time and returns messages.
 * Messages can be lost, repeated or reordered.
 */
export class Gossip {
  readonly #self: NodeId;
  readonly #random: Random;
  readonly #isMember: (node: NodeId) => boolean;
  readonly #members = new Map<NodeId, MemberView>();
  readonly #ring: MemberRing;
  readonly #probes: Probes;
  readonly #responses = new ResponseTimes();
  readonly #health = new LocalHealth();
  readonly #broadcasts = new Broadcasts();
  readonly #suspects = new Map<NodeId, Suspicion>();
  /** Members with which claims were not compared yet. */
  readonly #unmet = new Set<NodeId>();
  #outbox: Envelope[] = [];
  #incarnation = 1;
  #facts: Uint8Array;
  #changes = 0;
  #nowMs = Number.NEGATIVE_INFINITY;
  #probeDueMs = 0;
  #spreadDueMs = 0;
  #compareDueMs = 0;

  constructor({ self, facts = EMPTY_BYTES, random, isMember = () => true }: GossipOptions) {
    this.#self = self;
    this.#random = random;
    this.#isMember = isMember;
    this.#facts = facts;
    this.#ring = new MemberRing(random);
    this.#probes = new Probes(random.nextU32());
  }

  /** Increases with every change of a verdict or of facts. */
  get changes(): number {
    return this.#changes;
  }

  /** All other members, in the order in which they became known. */
  members(): Iterable<MemberView> {
    return this.#members.values();
  }

  member(node: NodeId): MemberView | undefined {
    return this.#members.get(node);
  }

  /** A member that can be reached. One is enough to find all others. */
  meet(node: NodeId): void {
    if (node === this.#self || !this.#isMember(node)) return;
    if (!this.#members.has(node)) this.#store(node, { incarnation: 0, verdict: 'alive', facts: undefined });
    this.#unmet.add(node);
  }

  /** The node is no member any more. */
  forget(node: NodeId): void {
    if (!this.#members.delete(node)) return;
    this.#changes++;
    this.#ring.remove(node);
    this.#broadcasts.drop(node);
    this.#suspects.delete(node);
    this.#unmet.delete(node);
  }

  /** Changes the facts about this member. */
  publish(facts: Uint8Array): void {
    assert(facts.length <= FACTS_BYTES_MAX, 'facts have at most FACTS_BYTES_MAX bytes');
    this.#facts = facts;
    this.#renew(this.#incarnation + 1);
  }

  /** To be called several times per `SPREAD_MS`. @param nowMs elapsed time. @returns messages to send */
  tick(nowMs: number): readonly Envelope[] {
    const pauseMs = nowMs - this.#nowMs;
    this.#nowMs = nowMs;
    if (pauseMs > PAUSE_MS_MIN && pauseMs < Number.POSITIVE_INFINITY) this.#slept(pauseMs);
    for (const [sequence, probe, elapsedMs] of this.#probes.waiting(nowMs)) {
      if (probe.relayedFor === undefined) this.#follow(sequence, probe, elapsedMs);
      else if (elapsedMs >= NACK_MS) this.#report(probe, MessageKind.nack);
    }
    this.#condemn();
    for (const node of this.#unmet) this.#compare(node);
    this.#unmet.clear();
    if (nowMs >= this.#probeDueMs) {
      this.#probeDueMs = nowMs + PROBE_MS;
      const target = this.#ring.next((node) => this.#members.get(node)?.verdict !== 'dead');
      if (target !== undefined) this.#ping(target);
    }
    if (nowMs >= this.#spreadDueMs && this.#broadcasts.size > 0) {
      this.#spreadDueMs = nowMs + SPREAD_MS;
      for (const node of this.#pickAlive(SPREAD_TO)) this.#send(node, MessageKind.news);
    }
    if (nowMs >= this.#compareDueMs) {
      this.#compareDueMs = nowMs + COMPARE_MS;
      const isLost = (node: NodeId): boolean => this.#members.get(node)?.verdict === 'dead';
      const lost = randomChance(this.#random, REVIVE_CHANCE) ? this.#ring.pick(1, isLost) : [];
      const [other] = lost.length > 0 ? lost : this.#pickAlive(1);
      if (other !== undefined) this.#compare(other);
    }
    return this.#drain();
  }

  /** @returns messages to send; undefined when `payload` is not a message */
  receive(from: NodeId, payload: Uint8Array): readonly Envelope[] | undefined {
    const message = decodeMessage(payload);
    if (message === undefined) return undefined;
    if (!this.#isMember(from)) return [];
    const { kind, sequence, subject, claims } = message;
    if (kind === MessageKind.compare) this.#compared(from, claims);
    else if (kind === MessageKind.want) this.#sendWanted(from, claims);
    else for (const claim of claims) this.#learn(claim);
    if (kind === MessageKind.ping) this.#send(from, MessageKind.ack, sequence);
    if (kind === MessageKind.ack) this.#answered(sequence, subject === 0 ? from : subject);
    if (kind === MessageKind.relay && subject !== 0) this.#ping(subject, { node: from, sequence });
    const probe = kind === MessageKind.nack ? this.#probes.get(sequence) : undefined;
    if (probe !== undefined) probe.nacks++;
    return this.#drain();
  }

  // Probes.

  #ping(target: NodeId, relayedFor?: Probe['relayedFor']): void {
    this.#send(target, MessageKind.ping, this.#probes.begin(target, this.#nowMs, relayedFor));
  }

  /** The member has not answered yet: first others try, then it is suspected. */
  #follow(sequence: number, probe: Probe, elapsedMs: number): void {
    const { target, relays, nacks } = probe;
    const phi = this.#responses.phi(elapsedMs);
    if (relays === 0 && elapsedMs >= RELAY_MS_MIN && phi >= RELAY_PHI) {
      const others = this.#pickAlive(RELAYS, target);
      for (const other of others) this.#send(other, MessageKind.relay, sequence, target);
      probe.relays = others.length;
    }
    if (elapsedMs < PROBE_MS * this.#health.patience || phi < SUSPECT_PHI) return;
    probe.isOver = true;
    // Relays that do not report anything suggest that this member is the one with a problem.
    this.#health.worsened(relays === 0 ? 1 : relays - nacks);
    const member = this.#members.get(target);
    if (member === undefined) return;
    const { incarnation } = member;
    this.#learn({ node: target, incarnation, verdict: 'suspect', accuser: this.#self, facts: undefined });
  }

  #answered(sequence: number, target: NodeId): void {
    const probe = this.#probes.end(sequence, target);
    if (probe === undefined) return;
    if (probe.relayedFor !== undefined) {
      this.#report(probe, MessageKind.ack);
      return;
    }
    this.#responses.add(this.#nowMs - probe.startedMs);
    if (!probe.isOver) this.#health.improved();
  }

  /** Answers the member that has requested the probe. */
  #report(probe: Probe, kind: MessageKind): void {
    probe.isOver = true;
    if (probe.relayedFor !== undefined)
      this.#send(probe.relayedFor.node, kind, probe.relayedFor.sequence, probe.target);
  }

  /** A process that was paused must not hold the silence of that time against the others. */
  #slept(pauseMs: number): void {
    this.#probes.postpone(pauseMs);
    for (const suspicion of this.#suspects.values()) suspicion.sinceMs += pauseMs;
    this.#health.worsened();
  }

  // Claims.

  #learn(claim: Claim): void {
    const { node, incarnation, verdict, accuser, facts } = claim;
    if (node === this.#self) {
      this.#refute(claim);
      return;
    }
    if (!this.#isMember(node)) return;
    const member = this.#members.get(node);
    if (member !== undefined && !replaces(claim, member)) {
      const confirms = incarnation === member.incarnation && verdict === 'suspect';
      if (confirms && this.#suspects.get(node)?.confirm(accuser) === true) this.#broadcasts.add(claim);
      return;
    }
    if (member === undefined && this.#members.size >= MEMBERS_MAX) return;
    // When many members join at once, their claims are more than the news can carry, and comparisons spread them.
    if (member === undefined) this.#compareDueMs = Math.min(this.#compareDueMs, this.#nowMs + SPREAD_MS);
    this.#store(node, { incarnation, verdict, facts: facts ?? member?.facts });
    if (verdict === 'suspect') this.#suspects.set(node, new Suspicion(accuser, this.#nowMs));
    this.#broadcasts.add(claim);
  }

  #store(node: NodeId, known: Pick<MemberView, 'incarnation' | 'verdict' | 'facts'>): void {
    this.#suspects.delete(node);
    const before = this.#members.get(node);
    const sinceMs = before?.verdict === known.verdict ? before.sinceMs : this.#nowMs;
    this.#members.set(node, { node, ...known, sinceMs });
    this.#changes++;
    if (before === undefined) this.#ring.add(node);
  }

  /** A claim about this member, by others or by an earlier process. Only a higher incarnation replaces it. */
  #refute({ incarnation, verdict }: Claim): void {
    const isOwn = verdict === 'alive' && incarnation === this.#incarnation;
    if (incarnation < this.#incarnation || isOwn) return;
    if (verdict !== 'alive') this.#health.worsened();
    this.#renew(incarnation + 1);
  }

  #renew(incarnation: number): void {
    this.#incarnation = incarnation;
    this.#broadcasts.add(this.#ownClaim());
  }

  #ownClaim(): Claim {
    const [node, incarnation, facts] = [this.#self, this.#incarnation, this.#facts];
    return { node, incarnation, verdict: 'alive', accuser: 0, facts };
  }

  /** Suspects that had enough time to refute are dead. */
  #condemn(): void {
    if (this.#suspects.size === 0) return;
    const alive = [...this.#members.values()].filter(({ verdict }) => verdict === 'alive').length + 1;
    for (const [node, suspicion] of this.#suspects) {
      if (!suspicion.isOver(this.#nowMs, alive)) continue;
      const { incarnation } = this.#members.get(node)!;
      this.#learn({ node, incarnation, verdict: 'dead', accuser: this.#self, facts: undefined });
    }
  }

  // Comparison of all claims, for members that have missed news.

  #allClaims(): readonly Claim[] {
    const others = Array.from(this.#members.values(), ({ node, incarnation, verdict, facts }): Claim => ({
      node,
      incarnation,
      verdict,
      accuser: 0,
      facts,
    }));
    return [this.#ownClaim(), ...others];
  }

  #compare(to: NodeId): void {
    this.#post(to, MessageKind.compare, 0, 0, this.#allClaims().map(withoutFacts));
  }

  #compared(from: NodeId, claims: readonly Claim[]): void {
    const theirs = new Map(claims.map((claim) => [claim.node, claim]));
    const newer = this.#allClaims().filter((own) => {
      const their = theirs.get(own.node);
      return their === undefined || replaces(own, their);
    });
    if (newer.length > 0) this.#post(from, MessageKind.news, 0, 0, newer);
    const wanted = claims.filter(({ node, ...their }) => {
      const own = node === this.#self ? this.#ownClaim() : this.#members.get(node);
      return this.#isMember(node) && (own === undefined || replaces(their, own));
    });
    if (wanted.length > 0) this.#post(from, MessageKind.want, 0, 0, wanted);
  }

  #sendWanted(to: NodeId, wanted: readonly Claim[]): void {
    const nodes = new Set(wanted.map(({ node }) => node));
    const claims = this.#allClaims().filter(({ node }) => nodes.has(node));
    if (claims.length > 0) this.#post(to, MessageKind.news, 0, 0, claims);
  }

  // Output.

  #pickAlive(count: number, except?: NodeId): readonly NodeId[] {
    return this.#ring.pick(count, (node) => node !== except && this.#members.get(node)?.verdict !== 'dead');
  }

  /** With news, and first of all with an accusation against the receiver, which can then refute it at once. */
  #send(to: NodeId, kind: MessageKind, sequence = 0, subject: NodeId | 0 = 0): void {
    const news = this.#broadcasts.take(CLAIMS_CARRIED_MAX, this.#members.size + 1);
    const receiver = this.#members.get(to);
    const isAccused = receiver !== undefined && receiver.verdict !== 'alive';
    const accusation: readonly Claim[] = isAccused
      ? [
          {
            node: to,
            incarnation: receiver.incarnation,
            verdict: receiver.verdict,
            accuser: 0,
            facts: undefined,
          },
        ]
      : [];
    this.#post(to, kind, sequence, subject, [...accusation, ...news]);
  }

  #post(
    to: NodeId,
    kind: MessageKind,
    sequence: number,
    subject: NodeId | 0,
    claims: readonly Claim[],
  ): void {
    const message: GossipMessage = { kind, sequence, subject, claims };
    this.#outbox.push({ to, payload: encodeMessage(message) });
  }

  #drain(): readonly Envelope[] {
    const messages = this.#outbox;
    this.#outbox = [];
    return messages;
  }
}

function withoutFacts(claim: Claim): Claim {
  return { ...claim, facts: undefined };
}
