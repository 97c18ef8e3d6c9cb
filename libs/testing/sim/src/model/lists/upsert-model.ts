import { HoldfastError, sql } from '@holdfast/client';
import { type Random, randomChance, randomPick } from '@holdfast/io';
import { violation } from '../checker/compare.ts';
import type { Session } from '../clients/session.ts';
import { allows, CONFLICT, type Fate, send, toFate } from '../coordination/context.ts';

/** The keyspace whose rows are upserted by a unique field. */
export const UPSERTED_KEYSPACE = 'upserted';
const INDEX = 'by-mail';
/** After so many upserts, the sessions compete for a new value. */
const UPSERTS_PER_MAIL = 5;

interface Row {
  readonly _key: string;
  readonly mail: string;
  /** The ids of the upserts that have inserted or updated it, in order. */
  readonly ids: readonly number[];
}

interface Upsert {
  readonly mails: readonly string[];
  readonly skips: boolean;
  fate: Fate;
  returned?: readonly Row[];
}

/**
 * Upserts propose the same unique values under different keys, while ranges are split and merged. None fails for a duplicate, each value
 * gets one row, and each upsert is applied once or not at all, to all its values.
 */
export class UpsertModel {
  readonly #upserts = new Map<number, Upsert>();

  /** Creates the index. Returns false until it is ready. */
  async prepare(session: Session): Promise<boolean> {
    const { client, call } = session;
    const creation = client.indexes.create(UPSERTED_KEYSPACE, INDEX, ['mail'], { unique: true, ...call });
    const index = await session.attempt(creation, CONFLICT);
    return !(index instanceof HoldfastError) && index.state === 'ready';
  }

  /** Sends one upsert: alone, twice with an idempotency key, as a list, or in a transaction. */
  async upsert(session: Session, random: Random): Promise<void> {
    const { client, call, knowledge } = session;
    const id = knowledge.nextId();
    const latest = Math.floor(this.#upserts.size / UPSERTS_PER_MAIL);
    const mails = (randomChance(random, 0.3) ? [latest, latest + 1] : [latest]).map((n) => `m${n}`);
    const upsert: Upsert = { mails, skips: randomChance(random, 0.25), fate: 'unknown' };
    this.#upserts.set(id, upsert);
    const values = mails
      .map((mail) => sql`(${`${randomPick(random, ['a', 'd', 'f'])}${id}${mail}`}, ${mail}, ${[id]})`)
      .reduce((all, one) => sql`${all}, ${one}`);
    const action = upsert.skips ? sql`DO NOTHING` : sql`(mail) DO UPDATE SET ids = ARRAY_APPEND(ids, ${id})`;
    const statement = sql`INSERT INTO upserted (_key, mail, ids) VALUES ${values} ON CONFLICT ${action} RETURNING _key, mail, ids`;
    const way = randomPick(random, ['alone', 'repeated', 'list', 'transaction'] as const);
    const run = async (): Promise<readonly unknown[]> => {
      if (way === 'list') return (await client.transact([statement], call)).results[0].rows;
      if (way === 'transaction') return client.transaction((tx) => tx.query(statement).all(), call);
      const idempotencyKey = way === 'repeated' ? `upsert-${id}` : undefined;
      return client.query(statement, [], { idempotencyKey, ...call }).all();
    };
    const copies = way === 'repeated' ? [run(), run()] : [run()];
    const endings = await Promise.all(copies.map((copy) => send(session, 'upsert', copy)));
    const results = endings.filter((ending) => !(ending instanceof HoldfastError)) as (readonly Row[])[];
    if (new Set(results.map((rows) => JSON.stringify(rows))).size > 1)
      throw violation('upsert-once', 'Copies of an upsert have different results.', { id, results });
    if (results.length > 0) Object.assign(upsert, { fate: 'applied', returned: results[0] });
    else if (endings.every((ending) => toFate(ending) === 'not_applied')) upsert.fate = 'not_applied';
  }

  /** Reads all rows after the last upsert. Returns false if it has to be repeated. @throws Violation */
  async check(session: Session): Promise<boolean> {
    const query = session.client.query<Row>('SELECT _key, mail, ids FROM upserted', [], session.call);
    const rows = await session.attempt(query.all(), CONFLICT);
    if (rows instanceof HoldfastError) return false;
    const byMail = new Map(rows.map((row) => [row.mail, row]));
    if (byMail.size < rows.length)
      throw violation('duplicate', 'Two upserted rows have the same value.', { rows });
    for (const [id, upsert] of this.#upserts) {
      const { mails, skips, fate, returned } = upsert;
      const found = mails.map((mail) => byMail.get(mail));
      const counts = found.map((row) => row?.ids.filter((other) => other === id).length ?? 0);
      const isOnce = skips
        ? found.every((row, i) => counts[i] === Number(fate !== 'not_applied' && row?.ids[0] === id))
        : counts.every((count) => count === counts[0] && allows(fate, count));
      if (!isOnce || (fate === 'applied' && found.includes(undefined)))
        throw violation('upsert-once', 'An upsert has other effects than its outcome says.', {
          id,
          upsert,
          found,
        });
      const written = found.flatMap((row, i) =>
        row === undefined || counts[i] === 0 ? [] : [[row._key, row.ids.slice(0, row.ids.indexOf(id) + 1)]],
      );
      if (
        returned !== undefined &&
        JSON.stringify(returned.map(({ _key, ids }) => [_key, ids])) !== JSON.stringify(written)
      )
        throw violation('upsert-results', 'An upsert has returned other rows than it has written.', {
          id,
          upsert,
          found,
        });
    }
    return true;
  }
}
