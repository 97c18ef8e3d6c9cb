import { HoldfastError, type Message, type MessageOptions, type Queue } from '@holdfast/client';
import { type Random, randomChance, randomInteger, randomPick } from '@holdfast/io';
import { violation } from '../checker/compare.ts';
import type { Session } from '../clients/session.ts';
import { allows, type Fate, KEYSPACE, readEffects, send, toFate } from './context.ts';

const STALE = 'HF_RECEIPT_STALE';
const VISIBILITY_MS = 300;
const DAY_MS = 86_400_000;

interface Sent extends MessageOptions {
  fate: Fate;
  readonly startMs: number;
  endMs: number;
  /** Its transaction also writes a row. */
  readonly hasOutbox: boolean;
  /** A transaction has tried to cancel it, and to write a row. */
  hasCancellation?: boolean;
}

function openQueue({ client }: Session): Queue<string> {
  return client.queue<string>('jobs', { keyspace: KEYSPACE });
}

/** Each message that was enqueued has its effect exactly once, and those of a group have theirs in order. */
export class QueueModel {
  readonly #sent = new Map<string, Sent>();

  async produce(session: Session, random: Random): Promise<void> {
    const { client, clock, call, knowledge } = session;
    const queue = openQueue(session);
    const isGrouped = randomChance(random, 0.4);
    const options: MessageOptions = {
      priority: randomPick(random, [undefined, undefined, 3]),
      delayMs: randomPick(random, [undefined, undefined, 200]),
      backoffMs: 20,
      // A dead letter leaves the order of its group.
      ...(isGrouped ? { group: randomPick(random, ['a', 'b']), maxAttempts: 10_000 } : { maxAttempts: 2 }),
      ...(randomChance(random, 0.2) && {
        deduplicationId: `d${Math.floor(clock.nowMs() / 1000)}`,
        deduplicationMs: 300 * DAY_MS,
      }),
    };
    const hasOutbox = randomChance(random, 0.5);
    const change = randomPick(random, [undefined, undefined, 'cancel', 'reschedule'] as const);
    const isInTransaction = randomChance(random, 0.6);
    const enqueue = async (): Promise<void> => {
      const id = String(knowledge.nextId());
      const sent: Sent = {
        ...options,
        fate: 'unknown',
        startMs: clock.nowMs(),
        endMs: Number.POSITIVE_INFINITY,
        hasOutbox,
      };
      this.#sent.set(id, sent);
      const work: Promise<object> = hasOutbox
        ? client.keyspace(KEYSPACE).atomic().set(`outbox/${id}`, 1).enqueue(queue, id, options).commit(call)
        : queue.enqueue(id, { ...options, ...call });
      const result = await send(session, 'enqueue', work, 'HF_DUPLICATE_MESSAGE');
      sent.fate = 'isDuplicate' in result && result.isDuplicate === true ? 'not_applied' : toFate(result);
      if (sent.fate === 'applied') sent.endMs = clock.nowMs();
      if (sent.fate === 'applied' && 'id' in result && typeof result.id === 'string' && change !== undefined)
        await (isInTransaction
          ? changeInTransaction(session, result.id, change, sent, id)
          : changeMessage(session, result.id, change, sent));
    };
    await Promise.all(Array.from({ length: randomPick(random, [1, 1, 3]) }, enqueue));
  }

  async consume(session: Session, random: Random): Promise<void> {
    const { call } = session;
    const queue = openQueue(session);
    if (randomChance(random, 0.1)) return void (await send(session, 'redrive', queue.redrive(call)));
    const demand = {
      maxMessages: randomPick(random, [1, 4]),
      waitMs: randomPick(random, [0, 300]),
      visibilityMs: VISIBILITY_MS,
    };
    const messages = await send(session, 'receive', queue.receive({ ...demand, ...call }));
    if (messages instanceof HoldfastError) return;
    await Promise.all(messages.map((message) => handle(session, message, randomInteger(random, 0, 9))));
  }

  /** Processes what is left. Returns whether the queue is empty. */
  async isSettled(session: Session): Promise<boolean> {
    const { call } = session;
    const queue = openQueue(session);
    await queue.redrive(call);
    const messages = await queue.receive({ maxMessages: 100, visibilityMs: 2000, ...call });
    await Promise.all(messages.map((message) => complete(session, message)));
    const { waiting, ready, delayed, blocked, inFlight, dead } = await queue.stats(call);
    if (Math.min(ready, delayed, blocked, inFlight, dead) < 0)
      throw violation('message-counts', 'A queue has a negative count.', {
        ready,
        delayed,
        blocked,
        inFlight,
        dead,
      });
    return waiting === 0 && inFlight === 0 && dead === 0;
  }

  async check(session: Session): Promise<void> {
    const effects = await readEffects<number>(session, 'effect/');
    const counts = new Map(effects.map(({ id, value }) => [id, value]));
    const outbox = new Set((await readEffects(session, 'outbox/')).map(({ id }) => id));
    const cancelled = new Set((await readEffects(session, 'cancelled/')).map(({ id }) => id));
    for (const [id, sent] of this.#sent) {
      const count = counts.get(id) ?? 0;
      if (sent.hasCancellation === true && count === Number(cancelled.has(id)))
        throw violation('cancel-atomicity', 'A cancellation and the rest of its transaction disagree.', {
          id,
          count,
        });
      if (!allows(sent.fate, count) || (sent.hasOutbox && count !== Number(outbox.has(id))))
        throw violation('message-effects', `A message had its effect ${count} times.`, { id, sent });
    }
    const done = effects.flatMap(({ id }) => this.#sent.get(id) ?? []);
    for (const [i, sent] of done.entries()) {
      const isDuplicate = (other: Sent): boolean =>
        sent.deduplicationId !== undefined && other.deduplicationId === sent.deduplicationId;
      const hasOvertaken = (other: Sent): boolean =>
        sent.group !== undefined && other.group === sent.group && other.startMs > sent.endMs;
      const before = done.slice(0, i).find((other) => isDuplicate(other) || hasOvertaken(other));
      if (before !== undefined)
        throw violation('message-order', 'A duplicate, or a later message of the group, came first.', {
          sent,
          before,
        });
    }
  }
}

/** It races with the consumers. A cancelled message must have no effect, and any other must still have one. */
async function changeMessage(
  session: Session,
  id: string,
  change: 'cancel' | 'reschedule',
  sent: Sent,
): Promise<void> {
  const queue = openQueue(session);
  if (change === 'reschedule')
    return void (await send(session, change, queue.reschedule(id, 100, session.call)));
  sent.fate = 'unknown';
  const result = await send(session, change, queue.cancel(id, session.call));
  if (!(result instanceof HoldfastError)) sent.fate = result.isChanged ? 'not_applied' : 'applied';
  else if (result.outcome === 'not_applied') sent.fate = 'applied';
}

/** Like {@link changeMessage}. Whatever the outcome, either the row of a cancellation exists, or the message has its effect. */
async function changeInTransaction(
  session: Session,
  id: string,
  change: 'cancel' | 'reschedule',
  sent: Sent,
  body: string,
): Promise<void> {
  const [queue, atomic] = [openQueue(session), session.client.keyspace(KEYSPACE).atomic()];
  if (change === 'reschedule') {
    const work = atomic.reschedule(queue, id, 100, { ifWaiting: true }).commit(session.call);
    return void (await send(session, 'reschedule in a transaction', work));
  }
  [sent.fate, sent.hasCancellation] = ['unknown', true];
  const work = atomic.set(`cancelled/${body}`, 1).cancel(queue, id).commit(session.call);
  const fate = toFate(await send(session, 'cancel in a transaction', work, 'HF_MESSAGE_NOT_WAITING'));
  if (fate !== 'unknown') sent.fate = fate === 'applied' ? 'not_applied' : 'applied';
}

/** @param choice 0 to 9 */
async function handle(session: Session, message: Message<string>, choice: number): Promise<void> {
  const { clock, call } = session;
  if (choice === 0) return;
  if (choice === 1) await send(session, 'retry', message.retry(call), STALE);
  if (choice === 2) await send(session, 'extend', message.extend(2 * VISIBILITY_MS, call), STALE);
  // The worker is paused. It completes the message even if it has given it back.
  if (choice === 2 || choice === 3) await clock.sleep(1.5 * VISIBILITY_MS);
  await complete(session, message);
}

async function complete(session: Session, message: Message<string>): Promise<void> {
  const atomic = session.client.keyspace(KEYSPACE).atomic().increment(`effect/${message.body}`);
  await send(session, 'acknowledge', atomic.acknowledge(message).commit(session.call), STALE);
}
