/** The compiler checks these expectations: `tsc -b` fails if one does not hold. */
import { expectTypeOf, it } from 'vitest';
import type { Atomic, AtomicSteps } from './atomic.ts';
import type { Batch } from './batch.ts';
import type { FeedEvent, FeedValue } from './coordination/feeds.ts';
import type { Queue } from './coordination/queue.ts';
import type { Transaction } from './transaction.ts';
import type { Keyspace } from './keyspace.ts';
import type { CompareOptions, PerCall } from './options.ts';
import type { MergePatch } from './patch.ts';
import type { Item, SwapResult, Written } from './results.ts';
import type { TransactionKeys } from './transaction-keys.ts';

interface Visit {
  readonly inspector: string | null;
  readonly note?: string;
  readonly site: { readonly floor: number | null };
  readonly scores: readonly (number | null)[];
}

it('gives both forms of a transaction the same steps, with the same parameters', () => {
  type Interactive = keyof Transaction | keyof TransactionKeys<Visit>;
  expectTypeOf<Exclude<keyof Atomic<Visit>, Interactive>>().toEqualTypeOf<'check' | 'otherwise' | 'commit'>();
  expectTypeOf<Exclude<Interactive, keyof Atomic<Visit>>>().toEqualTypeOf<'scan' | 'query'>();
  type Step = Exclude<keyof AtomicSteps<Visit>, 'increment'>;
  // A commit always returns its counters, and a function has to ask for them.
  expectTypeOf<Parameters<Atomic<Visit>['increment']>>().toExtend<
    Parameters<TransactionKeys<Visit>['increment']>
  >();
  expectTypeOf<{ [Name in Step]: Parameters<TransactionKeys<Visit>[Name]> }>().toEqualTypeOf<{
    [Name in Step]: Parameters<Atomic<Visit>[Name]>;
  }>();
});

it('lets a merge patch remove only optional members', () => {
  expectTypeOf<{ note: null; inspector: 'ada'; scores: [null] }>().toExtend<MergePatch<Visit>>();
  expectTypeOf<{ any: null }>().toExtend<MergePatch<Record<string, number>>>();
  expectTypeOf<{ inspector: null }>().not.toExtend<MergePatch<Visit>>();
  expectTypeOf<{ site: { floor: null } }>().not.toExtend<MergePatch<Visit>>();
});

it('has no merge patch for a document that is not an object', () => {
  expectTypeOf<MergePatch<number | string[] | null>>().toBeNever();
});

it('narrows a feed event by its type', () => {
  type Event<Type> = Extract<FeedEvent<Visit>, { type: Type }>;
  expectTypeOf<Event<'put' | 'existing'>['new']>().toEqualTypeOf<FeedValue<Visit>>();
  expectTypeOf<Event<'delete' | 'expire'>['old']>().toEqualTypeOf<FeedValue<Visit>>();
  expectTypeOf<Event<'delete' | 'expire'>['new']>().toBeNull();
});

it('does not promise the values of a listed feed event', () => {
  type Listed<T> =
    ReturnType<Queue<T>['messages']> extends AsyncIterable<{ body: infer Body }> ? Body : never;
  expectTypeOf<Extract<Listed<FeedEvent<Visit>>, { type: 'put' }>['new']>().toEqualTypeOf<
    FeedValue<Visit> | undefined
  >();
  expectTypeOf<Listed<Visit>>().toEqualTypeOf<Visit>();
});

it('requires exactly one condition of a compareAndSet', () => {
  expectTypeOf<{ ifRevision: 1 } | { ifAbsent: true }>().toExtend<PerCall<CompareOptions>>();
  expectTypeOf<{ ttlMs: 1 }>().not.toExtend<PerCall<CompareOptions>>();
  expectTypeOf<{ ifRevision: 1; ifAbsent: true }>().not.toExtend<PerCall<CompareOptions>>();
});

it('gives a batch one typed result for each of its operations', () => {
  const send = (batch: Batch, visits: Keyspace<Visit>, visit: Visit) =>
    batch
      .set(visits, 'a', visit)
      .delete(visits, 'b')
      .compareAndSet(visits, 'c', visit, { ifAbsent: true })
      .get(visits, 'd')
      .send();
  expectTypeOf(send).returns.resolves.toEqualTypeOf<
    [Written, Written, SwapResult, Item<Visit> | undefined]
  >();
});
