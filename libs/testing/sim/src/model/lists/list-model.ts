import { ExpectationError, HoldfastError, sql, type Statement } from '@holdfast/client';
import { type Random, randomChance, randomPick } from '@holdfast/io';
import { violation } from '../checker/compare.ts';
import type { Session } from '../clients/session.ts';
import { allows, CONFLICT, type Fate, send, toFate } from '../coordination/context.ts';

/** The keyspace of the accounts between which lists of statements move amounts. */
export const LISTED_KEYSPACE = 'listed';
const KEYS = ['a', 'b', 'c', 'd', 'e', 'f'];
const FIRST_BALANCE = 4;
const TOTAL = KEYS.length * FIRST_BALANCE;
const MISSED = 'HF_PRECONDITION_FAILED';

interface Account {
  readonly balance: number;
  /** The ids of its transfers in order; negative for those from it. */
  readonly ids: readonly number[];
  /** Their number. */
  readonly n: number;
}

/** The rows of each statement. */
type Results = readonly (readonly Record<string, unknown>[])[];

interface Transfer {
  fate: Fate;
  /** The account that has received it, with its `n` afterwards. */
  receipt?: Record<string, unknown> | undefined;
}

/**
 * Lists of statements move amounts while ranges are split and merged. A transfer can go to the poorest account, so a second execution
 * would write other rows. Each is applied once or not at all, as a whole, and all copies of its request have the same ending.
 */
export class ListModel {
  readonly #transfers = new Map<number, Transfer>();

  /** Creates the accounts. It can be repeated. */
  fill({ client, call }: Session): Promise<unknown> {
    const accounts = KEYS.map((_key) => sql`(${_key}, ${FIRST_BALANCE}, [], 0)`);
    const values = accounts.reduce((all, one) => sql`${all}, ${one}`);
    const insert = sql`INSERT INTO listed (_key, balance, ids, n) VALUES ${values} ON CONFLICT DO NOTHING`;
    return client.query(insert, [], call).all();
  }

  /** Sends one transfer: as a list, as several copies of one, or as statements that are started together. */
  async transfer(session: Session, random: Random): Promise<void> {
    const { client, call, knowledge } = session;
    const id = knowledge.nextId();
    const [take, ...others] = drawStatements(id, random);
    const transfer: Transfer = { fate: 'unknown' };
    this.#transfers.set(id, transfer);
    const way = randomPick(random, ['together', 'alone', 'repeated', 'concurrent'] as const);
    const idempotencyKey = way === 'alone' ? undefined : `list-${id}`;

    const runList = async (): Promise<Results> => {
      const list = [{ statement: take, expect: 1 }, ...others];
      return (await client.transact(list, { idempotencyKey, ...call })).results.map(({ rows }) => rows);
    };
    const runTogether = (): Promise<Results | ExpectationError> =>
      client
        .transaction(async (tx) => {
          const results = await Promise.all([take, ...others].map((statement) => tx.query(statement)));
          if (results[0].length === 0) throw new RangeError('the balance is too low');
          return results;
        }, call)
        .catch((error: unknown) => {
          if (!(error instanceof RangeError)) throw error;
          return new ExpectationError({ statement: 0, count: 0 });
        });
    const sendCopy = (): Promise<Results | HoldfastError> =>
      send(session, 'list of statements', way === 'together' ? runTogether() : runList(), MISSED);

    const endings = await Promise.all(way === 'concurrent' ? [sendCopy(), sendCopy()] : [sendCopy()]);
    if (way === 'repeated') endings.push(await sendCopy());
    Object.assign(transfer, judge(id, endings));
  }

  /** Reads all accounts after the last transfer. Returns false if it has to be repeated. @throws Violation */
  async check(session: Session): Promise<boolean> {
    const query = session.client.query<Account & { _key: string }>(
      'SELECT _key, balance, ids, n FROM listed',
      [],
      session.call,
    );
    const accounts = await session.attempt(query.all(), CONFLICT);
    if (accounts instanceof HoldfastError) return false;
    const total = accounts.reduce((sum, { balance }) => sum + balance, 0);
    if (total !== TOTAL || accounts.some(({ balance }) => balance < 0))
      throw violation('list-atomic', 'The balances do not follow from whole transfers.', { accounts });
    const entries = Map.groupBy(
      accounts.flatMap(({ ids }) => ids),
      (id) => id,
    );
    for (const [id, { fate, receipt }] of this.#transfers) {
      const [taken, given] = [-id, id].map((entry) => entries.get(entry)?.length ?? 0);
      if (taken !== given || !allows(fate, given))
        throw violation('list-once', 'A list has other effects than its outcome says.', {
          id,
          fate,
          taken,
          given,
        });
      if (receipt === undefined) continue;
      if (accounts.find(({ _key }) => _key === receipt['_key'])?.ids[Number(receipt['n']) - 1] !== id)
        throw violation('list-results', 'A list has returned a row that it has not written.', {
          id,
          receipt,
        });
    }
    return true;
  }
}

/** Splits or merges a keyspace. */
export async function reshape(session: Session, keyspace: string, random: Random): Promise<void> {
  const change = session.client.cluster[randomPick(random, ['split', 'split', 'merge'] as const)](
    keyspace,
    randomPick(random, ['', 'c', 'e']),
    session.call,
  );
  await session.attempt(change, CONFLICT, 'HF_BAD_REQUEST');
}

function drawStatements(id: number, random: Random): readonly Statement[] {
  const amount = randomPick(random, [1, 2, 5]);
  const add = (sign: number): Statement =>
    sql`UPDATE listed SET balance = balance + ${sign * amount}, ids = ARRAY_APPEND(ids, ${sign * id}), n = n + 1`;
  const receiver = randomChance(random, 0.5)
    ? sql`_key = ${randomPick(random, KEYS)}`
    : sql`TRUE ORDER BY balance, _key LIMIT 1`;
  return [
    sql`${add(-1)} WHERE _key = ${randomPick(random, KEYS)} AND balance >= ${amount} RETURNING _key`,
    sql`${add(1)} WHERE ${receiver} RETURNING _key, n`,
    ...(randomChance(random, 0.3) ? [sql`SELECT SUM(balance) AS total FROM listed`] : []),
  ];
}

/** What the endings of all copies say about a transfer. @throws Violation */
function judge(id: number, endings: readonly (Results | HoldfastError)[]): Transfer {
  const final = endings.filter((one) => one instanceof ExpectationError || !(one instanceof HoldfastError));
  const texts = final.map((one) => (one instanceof HoldfastError ? one.message : JSON.stringify(one)));
  if (new Set(texts).size > 1)
    throw violation('list-once', 'Copies of a list have different endings.', { id, texts });
  const ending = final.at(0);
  if (ending === undefined)
    return { fate: endings.every((one) => toFate(one) === 'not_applied') ? 'not_applied' : 'unknown' };
  if (ending instanceof HoldfastError) return { fate: 'not_applied' };
  if ((ending.at(2)?.[0]['total'] ?? TOTAL) !== TOTAL)
    throw violation('list-atomic', 'A list has seen a part of a transfer.', { id, ending });
  return { fate: 'applied', receipt: ending[1][0] };
}
