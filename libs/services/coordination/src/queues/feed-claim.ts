/**
 * A feed claims its queue, so that every message in it is a real event (ADR 0146). Invariant: while a queue has a claim, it has no
 * message that anybody else has enqueued.
 */
import { HoldfastError } from '@holdfast/wire';
import type { Call } from '../rows/call.ts';
import type { Draft } from '../rows/draft.ts';
import { checkSource } from './message.ts';
import type { QueueKeys } from './queue-keys.ts';

/** The prefixes of the feeds of a queue, one for each. */
type Claim = readonly string[];

/** Makes a transaction fail with `HF_FORBIDDEN` if a feed has the queue. */
export function refuseFeedQueue(draft: Draft, keys: QueueKeys): void {
  const detail = 'the queue belongs to a change feed, and only feeds can add messages to it';
  draft.check(keys.in('claim'), false, () => new HoldfastError('HF_FORBIDDEN', { detail }));
}

/**
 * Adds the claim of a new feed to a transaction.
 *
 * @throws HoldfastError `HF_CONFLICT` if the queue can have messages that are not events
 */
export async function claimQueue(draft: Draft, keys: QueueKeys, prefix: string, call: Call): Promise<void> {
  const [enqueued, finished] = await Promise.all(
    (['enqueued', 'finished'] as const).map((name) => call.read<number>(keys.counter(name))),
  );
  // In this order, the events of a feed that is created or deleted meanwhile are not taken for other messages.
  const claim = await call.read<Claim>(keys.in('claim'));
  draft
    .check(keys.in('claim'), claim?.revision ?? false)
    .put(keys.in('claim'), [...(claim?.value ?? []), prefix]);
  if (claim !== undefined) return;
  draft.check(keys.counter('enqueued'), enqueued?.revision ?? false);
  if (enqueued === undefined || enqueued.value <= (finished?.value ?? 0)) return;
  if (enqueued.revision < ((await call.read(keys.in('released')))?.revision ?? 0)) return;
  const detail = 'the queue has messages that are not from a feed: purge it, or choose another one';
  throw new HoldfastError('HF_CONFLICT', { detail, retryable: false });
}

/** Adds the removal of a deleted feed's claim to a transaction. */
export async function releaseQueue(draft: Draft, keys: QueueKeys, prefix: string, call: Call): Promise<void> {
  const [claim, enqueued] = await Promise.all([
    call.read<Claim>(keys.in('claim')),
    call.read(keys.counter('enqueued')),
  ]);
  if (claim === undefined) return;
  draft.check(claim, claim.revision);
  if (claim.value.length > 1) draft.put(claim, claim.value.toSpliced(claim.value.indexOf(prefix), 1));
  // A queue that has never had a message leaves no row.
  else if (enqueued === undefined) draft.delete(claim).check(keys.counter('enqueued'), false);
  else draft.delete(claim).put(keys.in('released'), null);
}

/** Even the number of events tells of their keys. @throws HoldfastError `HF_FORBIDDEN` unless the caller may read all feeds of the queue */
export async function checkFeedReader(keys: QueueKeys, call: Call): Promise<void> {
  if (call.options.mayReadPrefix?.('') !== false) return;
  for (const source of (await call.read<Claim>(keys.in('claim')))?.value ?? [])
    checkSource({ source }, call.options);
}
