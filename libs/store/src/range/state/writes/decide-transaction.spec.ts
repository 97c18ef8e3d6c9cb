import { EMPTY_BYTES, equalBytes, utf8 } from '@holdfast/io';
import { scaled } from '@holdfast/io/test-scale';
import { readTransactionAnswer, SMALL_TRANSACTION_STEPS_MAX, VALUE_BYTES_MAX } from '@holdfast/wire';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { step } from '../../../../testing/step.ts';
import { ABSENT, type LiveVersion } from './command-overlay.ts';
import { ConditionKind, MutationKind } from '../../../log/commands/command.ts';
import { encodeCounter } from './counter.ts';
import { DocumentWork } from './document-work.ts';
import { UNPACED } from '../indexes/paced-work.ts';
import { decide } from './decide.ts';
import type { Decision } from './decision.ts';
import { encodeStoredValue } from '../../../base/stored-value.ts';
import type { Step, AtomicMutation } from './atomic-mutation.ts';

const REVISION = 100;

function unitOf(success: readonly Step[], checks: readonly Step[] = []): AtomicMutation {
  const kind = MutationKind.transaction;
  return { op: 0, kind, revision: REVISION, idempotencyKey: undefined, checks, success, failure: [] };
}

/** A state that counts its reads. */
class State {
  readonly #versions: ReadonlyMap<string, LiveVersion>;
  looked = 0;

  constructor(versions: Readonly<Record<string, Uint8Array>>) {
    this.#versions = new Map(Object.entries(versions).map(([key, value]) => [key, { revision: 7, value }]));
  }

  decide(unit: AtomicMutation, isAnswered: boolean): Decision {
    this.looked = 0;
    const decision = decide(
      unit,
      (key) => this.#live(key),
      isAnswered,
      new DocumentWork(UNPACED).begin(0, 7),
    );
    if (decision instanceof Promise) throw new Error('nothing comes from a disk here');
    return decision;
  }

  #live(key: Uint8Array): LiveVersion {
    this.looked++;
    return this.#versions.get(new TextDecoder().decode(key)) ?? ABSENT;
  }
}

const large = encodeStoredValue(EMPTY_BYTES, new Uint8Array(VALUE_BYTES_MAX), 0);

describe('a transaction that reads more than its response holds', () => {
  const names = Array.from({ length: SMALL_TRANSACTION_STEPS_MAX }, (_, i) => `k${i}`);
  const state = new State(Object.fromEntries(names.map((name) => [name, large])));

  it.each([
    ['one value 256 times', names.map(() => 'k0'), 1],
    ['256 values', names, 8],
  ])('reads no more than that: %s', (_, keys, looked) => {
    const reads = keys.map((key) => step(MutationKind.get, key));
    const { outcome, writes } = state.decide(unitOf(reads), true);
    expect([outcome.verdict, writes.length, state.looked]).toEqual(['answer-too-large', 0, looked]);
    // Without a waiting caller it is not read at all, unless something depends on it.
    state.decide(unitOf(reads), false);
    expect(state.looked).toBe(0);
    const writing = [...reads.slice(1), step(MutationKind.put, 'w')];
    expect(state.decide(unitOf(writing), false).writes).toEqual([]);
    expect(state.looked).toBeLessThanOrEqual(8);
  });
});

it('holds checks against one version after the other, and stops at the first that fails', () => {
  const state = new State({ a: large, b: large });
  const exists = { condition: ConditionKind.exists };
  const checks = ['a', 'x', 'b'].map((key) => step(MutationKind.check, key, exists));
  const { outcome } = state.decide(unitOf([step(MutationKind.put, 'a')], checks), true);
  expect(readTransactionAnswer(outcome.payload).failedCheck).toBe(1);
  expect([outcome.succeeded, state.looked]).toEqual([false, 2]);
});

const KEYS = ['counter', 'text', 'large', 'nothing'];
const steps = fc.array(
  fc.record({
    // More reads than writes, so that some responses get too large.
    kind: fc.oneof(
      fc.constant(MutationKind.get),
      fc.constantFrom(MutationKind.put, MutationKind.delete, MutationKind.increment),
    ),
    key: fc.constantFrom('large', ...KEYS),
    delta: fc.constantFrom(1, 1, 1, Number.MAX_SAFE_INTEGER),
    value: fc.constantFrom(large, encodeCounter(5, 0)),
  }),
  { minLength: 1, maxLength: 15 },
);

it('changes the state in the same way with and without a waiting caller', async () => {
  const state = new State({
    counter: encodeCounter(5, 0),
    text: encodeStoredValue(EMPTY_BYTES, utf8('text'), 0),
    large,
  });
  const seen = new Set<string>();
  const one = (kind: MutationKind, key: string) => ({ kind, key, delta: 1, value: large });
  const put = one(MutationKind.put, 'nothing');
  // One of each verdict, because random steps seldom make a response too large.
  const examples = [
    [put],
    [put, one(MutationKind.increment, 'text')],
    [put, ...Array.from({ length: 8 }, () => one(MutationKind.get, 'large'))],
  ];
  await fc.assert(
    fc.property(steps, (list) => {
      const unit = unitOf(list.map(({ kind, key, delta, value }) => step(kind, key, { delta, value })));
      const [leader, follower] = [state.decide(unit, true), state.decide(unit, false)];
      expect(follower.writes.length).toBe(leader.writes.length);
      for (const [i, { key, value }] of follower.writes.entries()) {
        const other = leader.writes[i];
        expect(equalBytes(key, other.key)).toBe(true);
        expect(equalBytes(value ?? EMPTY_BYTES, other.value ?? EMPTY_BYTES)).toBe(true);
      }
      seen.add(leader.outcome.verdict);
    }),
    { numRuns: scaled(300), examples: examples.map((list) => [list]) },
  );
  expect([...seen].sort()).toEqual(['answer-too-large', 'applied', 'not-integer']);
});
