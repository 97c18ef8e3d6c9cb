import { HoldfastError, type Queue } from '@holdfast/client';
import { MESSAGE_STATES } from '@holdfast/coordination';
import { type Random, randomChance, randomPick } from '@holdfast/io';
import { violation } from '../checker/compare.ts';
import type { Session } from '../clients/session.ts';
import { CONFLICT, KEYSPACE, send } from './context.ts';

const HOUR_MS = 3_600_000;

/** Its name begins with that of the other queue, whose messages must all have their effects. */
function openQueue({ client }: Session): Queue<number> {
  return client.keyspace(KEYSPACE).queue<number>('jobs-purged');
}

/** A purge removes every message that was enqueued before it began, in whichever state, and keeps the counts of the queue true. */
export class PurgeModel {
  /** The bodies of the messages whose enqueue has been acknowledged. */
  readonly #enqueued: number[] = [];
  /** Those of them that precede a complete purge. */
  readonly #purged = new Set<number>();

  /** Leaves messages in all states. */
  async fill(session: Session, random: Random): Promise<void> {
    const { call, knowledge } = session;
    const queue = openQueue(session);
    const bodies = [knowledge.nextId(), knowledge.nextId()];
    const options = {
      group: randomPick(random, [undefined, 'a']),
      delayMs: randomPick(random, [undefined, undefined, HOUR_MS]),
    };
    const sent = await send(session, 'enqueue', queue.enqueueMany(bodies, { ...options, ...call }));
    if (!(sent instanceof HoldfastError)) this.#enqueued.push(...bodies);
    const messages = await send(
      session,
      'receive',
      queue.receive({ visibilityMs: randomPick(random, [1000, HOUR_MS]), ...call }),
    );
    if (messages instanceof HoldfastError || messages.length === 0 || randomChance(random, 0.5)) return;
    await send(session, 'retry', messages[0].retry({ dead: true, ...call }), 'HF_RECEIPT_STALE');
  }

  async purge(session: Session, random: Random): Promise<void> {
    if (randomChance(random, 0.6)) return;
    const before = [...this.#enqueued];
    const result = await send(
      session,
      'purge',
      openQueue(session)[randomPick(random, ['purge', 'delete'] as const)](session.call),
    );
    if (result instanceof HoldfastError) return;
    for (const body of before) this.#purged.add(body);
    await session.attempt(this.#checkListed(session), CONFLICT);
  }

  /** @throws Violation */
  async check(session: Session): Promise<void> {
    const queue = openQueue(session);
    const listed = await this.#checkListed(session);
    const purged = await queue.purge(session.call);
    const { oldestAgeMs: _, ...counts } = await queue.stats(session.call);
    if (purged < listed || Object.values(counts).some((count) => count !== 0))
      throw violation('purge-counts', 'The counts of a purged queue are wrong.', { listed, purged, counts });
  }

  /** @returns the number of distinct messages that it has seen */
  async #checkListed(session: Session): Promise<number> {
    const purged = new Set(this.#purged);
    const listed = new Set<string>();
    for (const state of MESSAGE_STATES) {
      for await (const { id, body } of openQueue(session).messages(state, session.call)) {
        if (purged.has(body))
          throw violation('purge-survivor', 'A message has survived a purge.', { id, state });
        listed.add(id);
      }
    }
    return listed.size;
  }
}
