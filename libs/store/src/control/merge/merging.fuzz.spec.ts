import { EMPTY_BYTES, nodeId, Prng, randomChance, randomInteger, rangeId } from '@holdfast/io';
import { createConfState } from '@holdfast/raft';
import { expect, it } from 'vitest';
import { ClosedKeyspaces } from '../../range/state/closed-keyspaces.ts';
import { encodeDescriptor, type RangeDescriptor } from '../../range/state/descriptor.ts';
import { dataKey } from '../../base/tree-keys.ts';
import { mergedBy } from '../../range/state/merge/merged-by.ts';
import type { MergeStep } from '../../log/commands/merging.ts';
import { isFree, mustThaw, nextStep } from './next-step.ts';

const NODES = 3;
const key = (keyspace: number): Uint8Array => dataKey(keyspace, EMPTY_BYTES);

function rangeOf(id: number): RangeDescriptor {
  return {
    id: rangeId(id),
    start: key(id),
    end: key(id + 1),
    generation: 1,
    conf: createConfState([1, 2, 3].map(nodeId)),
    confRevision: 0,
    closed: ClosedKeyspaces.NONE,
    indexes: [],
  };
}

/** The log of a range. Every node has applied a prefix of it, so every leader decides with an old state or a new one. */
class ModelRange {
  /** States by index. A write is an entry without a step. */
  readonly states: RangeDescriptor[];
  readonly writes: number[] = [];
  readonly applied: number[] = Array.from({ length: NODES }, () => 0);

  constructor(id: number) {
    this.states = [rangeOf(id)];
  }

  get last(): RangeDescriptor {
    return this.states.at(-1)!;
  }

  at(node: number): RangeDescriptor {
    return this.states[this.applied[node]!]!;
  }

  append(step: MergeStep | undefined): void {
    const { last } = this;
    const isThaw = step?.kind === 'thaw';
    const isVoid = last.frozen !== undefined && !isThaw;
    if (step === undefined && !isVoid) this.writes.push(this.states.length);
    this.states.push(
      isVoid || step === undefined ? last : (mergedBy(last, step, this.states.length, false) ?? last),
    );
  }
}

class Model {
  readonly left = new ModelRange(2);
  readonly right = new ModelRange(3);
  /** Position up to which the left range has taken over the right one. */
  absorbedAt: number | undefined;

  /** The steps that a node takes when it leads one of the ranges, or both. */
  act(node: number, leads: { readonly left: boolean; readonly right: boolean }, isLate: boolean): void {
    const [left, right] = [this.left.at(node), this.right.at(node)];
    const { merging } = left;
    if (this.absorbedAt !== undefined && left.end !== rangeOf(2).end && merging === undefined) return;
    if (leads.right && mustThaw(right, left)) {
      this.right.append({ ...merging!, kind: 'thaw' });
    }
    if (!leads.left) return;
    const kind = nextStep({
      left,
      right,
      leadsRight: leads.right,
      isFree: isFree(left, right),
      isEverywhere: { left: true, right: true },
      isLate,
    });
    const index = this.right.applied[node]!;
    if (kind === 'freeze') {
      const nodes = left.conf.voters;
      this.right.append({ ...merging!, kind, left: left.id, nodes });
    } else if (kind === 'absorb') {
      const before = this.left.last;
      const text = new TextDecoder().decode(encodeDescriptor(right));
      this.left.append({ kind, right: text, index, term: 1 });
      if (this.left.last.end !== before.end) this.absorbedAt = index;
    } else if (kind !== undefined) this.left.append({ ...merging!, kind });
  }

  begin(node: number): void {
    const [left, right] = [this.left.at(node), this.right.at(node)];
    if (left.merging === undefined) {
      this.left.append({ kind: 'begin', right: right.id, generation: right.generation });
    }
  }
}

it('whatever outdated state leaders have, no write of the right range is lost, and none waits for ever', () => {
  let merges = 0;
  for (let seed = 1; seed <= 1000; seed++) {
    const random = new Prng(seed);
    const model = new Model();
    const { left, right } = model;
    const node = (): number => randomInteger(random, 0, NODES - 1);
    for (let i = 0; i < 60 && model.absorbedAt === undefined; i++) {
      if (randomChance(random, 0.1)) model.begin(node());
      if (randomChance(random, 0.3)) right.append(undefined);
      const leads = { left: randomChance(random, 0.8), right: randomChance(random, 0.8) };
      model.act(node(), leads, randomChance(random, 0.1));
      for (const range of [left, right]) {
        const at = node();
        range.applied[at] = randomInteger(random, range.applied[at]!, range.states.length - 1);
      }
    }
    // From now on one node leads both, and knows everything.
    for (let i = 0; i < 12; i++) {
      for (const range of [left, right]) range.applied[0] = range.states.length - 1;
      model.act(0, { left: true, right: true }, false);
    }
    const { absorbedAt } = model;
    if (absorbedAt === undefined) {
      expect(left.last.merging, `seed ${seed}`).toBeUndefined();
      expect(right.last.frozen, `seed ${seed}`).toBeUndefined();
      continue;
    }
    merges++;
    expect(right.last.frozen, `seed ${seed}`).toBeDefined();
    expect(
      right.writes.filter((index) => index > absorbedAt),
      `seed ${seed}`,
    ).toEqual([]);
  }
  expect(merges).toBeGreaterThan(100);
});
