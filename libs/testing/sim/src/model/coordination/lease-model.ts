import { HoldfastError, type StoredItem } from '@holdfast/client';
import { type Random, randomChance, randomInteger, randomPick } from '@holdfast/io';
import { violation } from '../checker/compare.ts';
import type { Session } from '../clients/session.ts';
import { CONFLICT, DRIFT, KEYSPACE, OTHER_KEYSPACE, send, toFate } from './context.ts';

const NOT_FOUND = 'HF_LEASE_NOT_FOUND';

/** A lease with the same key in two keyspaces, and a third key that may have been detached. */
interface Held {
  readonly id: number;
  readonly key: string;
  /** The lease must last until then, by true time. */
  validUntilMs: number;
  isDetached: boolean;
}

/** The keys of a lease stay while its holder can rely on it, and then disappear together. */
export class LeaseModel {
  readonly #held: Held[] = [];

  async step(session: Session, random: Random): Promise<void> {
    const { client, clock, call } = session;
    const { coordination } = client;
    const ttlMs = randomPick(random, [500, 1000, 2000]);
    const grantedMs = clock.nowMs();
    const lease = await send(session, 'grant lease', coordination.grantLease(ttlMs, call));
    if (lease instanceof HoldfastError) return;
    const held: Held = {
      id: lease.id,
      key: `leased/${lease.id}`,
      validUntilMs: grantedMs + ttlMs * (1 - DRIFT),
      isDetached: false,
    };
    if (!(await this.#attach(session, held))) return;
    for (let steps = randomInteger(random, 1, 5); steps > 0; steps--) {
      await clock.sleep(randomInteger(random, 0, ttlMs));
      await this.#read(session, held);
      if (randomChance(random, 0.5)) await this.#change(session, held, random);
      const sentMs = clock.nowMs();
      const renewed = await send(session, 'renew lease', coordination.renewLease(held.id, call), NOT_FOUND);
      if (!(renewed instanceof HoldfastError)) held.validUntilMs = sentMs + ttlMs * (1 - DRIFT);
      else if (renewed.code === NOT_FOUND) return checkEnd(session, held);
    }
    if (randomChance(random, 0.6)) return;
    await send(session, 'revoke lease', coordination.inspectLease(held.id, call), NOT_FOUND);
    held.validUntilMs = 0;
    const revoked = await send(session, 'revoke lease', coordination.revokeLease(held.id, call), NOT_FOUND);
    if (!(revoked instanceof HoldfastError) && (await this.#read(session, held)) === true)
      throw violation('lease-keys', 'A revoked lease still has its keys.', { held });
  }

  /** Whether all leases have ended, now that nobody renews them. */
  async isSettled(session: Session): Promise<boolean> {
    while (this.#held.length > 0 && (await this.#read(session, this.#held[0])) === false) this.#held.shift();
    return this.#held.length === 0;
  }

  async #attach(session: Session, held: Held): Promise<boolean> {
    const { client, call } = session;
    const { id: lease, key } = held;
    const atomic = client
      .keyspace(KEYSPACE)
      .atomic()
      .set(key, {}, { lease })
      .set(`${key}/detached`, {}, { lease });
    const result = await send(
      session,
      'attach',
      atomic.in(client.keyspace(OTHER_KEYSPACE)).set(key, {}, { lease }).commit(call),
      NOT_FOUND,
    );
    if (result instanceof HoldfastError && result.code === NOT_FOUND) checkEnd(session, held);
    if (toFate(result) === 'applied') this.#held.push(held);
    return toFate(result) === 'applied';
  }

  /** A patch keeps the lease of a key, and a put removes it. */
  async #change(session: Session, held: Held, random: Random): Promise<void> {
    const keys = session.client.keyspace(KEYSPACE);
    if (randomChance(random, 0.5))
      await send(session, 'attach', keys.update(held.key, { n: 1 }, session.call), 'HF_KEY_NOT_FOUND');
    else if (
      toFate(await session.attempt(keys.set(`${held.key}/detached`, 1, session.call), CONFLICT)) === 'applied'
    )
      held.isDetached = true;
  }

  /** Whether the keys exist; undefined without a response. */
  async #read(session: Session, held: Held): Promise<boolean | undefined> {
    const { client, call } = session;
    const atomic = client.keyspace(KEYSPACE).atomic().get(held.key).get(`${held.key}/detached`);
    const read = await session.attempt(
      atomic.in(client.keyspace(OTHER_KEYSPACE)).get(held.key).commit(call),
      CONFLICT,
    );
    if (read instanceof HoldfastError) return undefined;
    const [first, detached, second] = read.results as readonly (StoredItem<unknown> | undefined)[];
    if (first?.lease !== second?.lease || (first !== undefined && first.lease !== held.id))
      throw violation('lease-keys', 'The keys of a lease have not ended together.', { held, first, second });
    if (held.isDetached && detached === undefined)
      throw violation('lease-keys', 'A lease has deleted a key that was overwritten.', { held });
    if (first === undefined) checkEnd(session, held);
    return first !== undefined;
  }
}

function checkEnd({ clock }: Session, held: Held): void {
  if (clock.nowMs() < held.validUntilMs)
    throw violation('lease-early', `A lease has ended before its time, at ${clock.nowMs()} ms.`, { held });
}
