import { nodeId, Prng, randomInteger, utf8 } from '@holdfast/io';
import { FULL_SCALE_ONLY } from '@holdfast/io/test-scale';
import { describe, expect, it } from 'vitest';
import { GossipGroup } from '../testing/gossip-group.ts';
import type { Claim } from './claim.ts';
import { decodeMessage, encodeMessage, MessageKind } from './message.ts';

const FIRST = nodeId(1);
const LAST = nodeId(10);

/** Ten members that know each other. */
function settledGroup(seed: number): GossipGroup {
  const group = new GossipGroup(seed, LAST);
  expect(group.until(() => group.isWhole)).toBeLessThan(5_000);
  return group;
}

const verdictsOf = (group: GossipGroup): readonly string[] =>
  group.running().flatMap(([, { gossip }]) => Array.from(gossip.members(), ({ verdict }) => verdict));

describe('gossip', () => {
  it('finds all members from one contact, which can then disappear', () => {
    const group = settledGroup(1);
    const added = group.add(nodeId(11));
    group.pass(3_000);
    group.set(FIRST, 'down');
    expect(group.until(() => group.agreeOn(nodeId(11), 'alive'))).toBeLessThan(3_000);
    expect([...added.members()]).toHaveLength(10);
  });

  it(
    'finds 150 members that start at once, whose claims are more than the news can carry',
    FULL_SCALE_ONLY,
    () => {
      const group = new GossipGroup(1, 150);
      group.pass(3_000);
      expect(group.isWhole).toBe(true);
    },
  );

  it('spreads changed facts', () => {
    const group = settledGroup(2);
    group.hosts.get(LAST)!.gossip.publish(utf8('news'));
    const isKnown = (): boolean =>
      group.running().every(([id, { gossip }]) => {
        const facts = id === LAST ? utf8('news') : gossip.member(LAST)?.facts;
        return facts?.length === 4;
      });
    expect(group.until(isKnown)).toBeLessThan(2_000);
  });

  it('notices the end of a member, and its return', () => {
    const group = settledGroup(3);
    group.set(LAST, 'down');
    expect(group.until(() => group.agreeOn(LAST, 'dead'))).toBeLessThan(20_000);
    group.set(LAST, 'up');
    expect(group.until(() => group.agreeOn(LAST, 'alive'))).toBeLessThan(5_000);
  });

  it('takes back a member that restarts with its first incarnation', () => {
    const group = settledGroup(4);
    for (let i = 0; i < 5; i++) group.hosts.get(LAST)!.gossip.publish(utf8(`facts ${i}`));
    group.pass(2_000);
    group.add(LAST, nodeId(2));
    const factsAt = (): number | undefined => group.hosts.get(FIRST)!.gossip.member(LAST)?.facts?.length;
    expect(group.until(() => factsAt() === 'facts of 10'.length)).toBeLessThan(5_000);
  });

  it('does not declare members dead because messages are lost', () => {
    const group = settledGroup(5);
    group.loss = 0.2;
    group.pass(120_000);
    expect(verdictsOf(group)).not.toContain('dead');
  });

  it('reaches a member through others where the direct way is cut', () => {
    const group = settledGroup(6);
    group.passes = (from, to) => !(from === FIRST && to === LAST) && !(from === LAST && to === FIRST);
    group.pass(60_000);
    expect(verdictsOf(group)).not.toContain('dead');
  });

  it('raises its time-outs with the latency of the network', () => {
    const group = settledGroup(7);
    group.latencyMs = [700, 900];
    group.pass(60_000);
    group.running().forEach(([, { gossip }]) => gossip.publish(utf8('slow')));
    group.pass(60_000);
    expect(verdictsOf(group)).not.toContain('dead');
  });

  it('ignores the suspicions of a member that was paused', () => {
    const group = settledGroup(8);
    // It is paused with a probe in progress.
    group.pass(1_000);
    group.set(LAST, 'paused');
    group.pass(15_000);
    group.set(LAST, 'up');
    for (let i = 0; i < 200; i++) {
      group.pass(50);
      const { gossip } = group.hosts.get(LAST)!;
      expect([...gossip.members()].every(({ verdict }) => verdict === 'alive')).toBe(true);
    }
    expect(group.agreeOn(LAST, 'alive')).toBe(true);
  });

  it('reunites two halves that have declared each other dead', () => {
    const group = settledGroup(9);
    group.passes = (from, to) => from <= 5 === to <= 5;
    expect(group.until(() => group.hosts.get(FIRST)!.gossip.member(LAST)?.verdict === 'dead')).toBeLessThan(
      60_000,
    );
    group.pass(30_000);
    group.passes = () => true;
    expect(group.until(() => group.isWhole)).toBeLessThan(40_000);
  });

  it('does not take back a member that was forgotten everywhere', () => {
    const group = settledGroup(10);
    group.set(LAST, 'down');
    for (const [, { gossip }] of group.running()) gossip.forget(LAST);
    group.pass(20_000);
    expect(group.running().some(([, { gossip }]) => gossip.member(LAST) !== undefined)).toBe(false);
  });
});

describe('a gossip message', () => {
  const claim: Claim = {
    node: nodeId(7),
    incarnation: Number.MAX_SAFE_INTEGER,
    verdict: 'suspect',
    accuser: nodeId(0xffff_ffff),
    facts: utf8('zone a'),
  };
  const message = {
    kind: MessageKind.relay,
    sequence: 0xffff_ffff,
    subject: nodeId(3),
    claims: [claim, { ...claim, verdict: 'alive' as const, facts: undefined }, { ...claim, facts: utf8('') }],
  };

  it('survives encoding', () => {
    expect(decodeMessage(encodeMessage(message))).toEqual(message);
  });

  it('is rejected when it is cut or damaged, and never throws', () => {
    const bytes = encodeMessage(message);
    for (let end = 0; end < bytes.length; end++)
      expect(decodeMessage(bytes.subarray(0, end))).toBeUndefined();
    const random = new Prng(1);
    for (let i = 0; i < 2_000; i++) {
      const damaged = bytes.slice();
      damaged[randomInteger(random, 0, bytes.length - 1)] = randomInteger(random, 0, 255);
      const decoded = decodeMessage(damaged);
      if (decoded !== undefined) expect(encodeMessage(decoded)).toEqual(damaged);
    }
  });
});
