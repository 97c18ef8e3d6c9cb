import { type AtomicResult, type Client, HoldfastError, json, type Keyspace, text } from '@holdfast/client';
import { type Random, randomChance, randomInteger, randomPick } from '@holdfast/io';
import { type Balances, type Bank, type BankCall, bankProblems, type BankResult } from '../checkers/bank.ts';
import type { History } from '../checkers/history.ts';
import { Violation } from '../checkers/violation.ts';
import type { TestClock } from '../rig/cluster.ts';
import { attempt, checkUnchanged, maybeOnce, drawPrefixes, readTogether } from './transaction.ts';
import { RecordedWorkload } from './recorded-workload.ts';
import { Worker, type WorkerWorld } from './worker.ts';
import { FINAL_READ_MS } from './workload.ts';

type BankHistory = History<BankCall, BankResult>;

/** Prefixes of accounts, each in one range of the default keyspace. */
const PREFIXES = ['account-', 'fund-', 'purse-', 'vault-'];
const BALANCE = 100;

/**
 * Transfers between accounts, and reads of all accounts at one revision. The total never changes. The accounts are in one
 * range, or in several.
 */
export class BankWorkload extends RecordedWorkload<BankCall, BankResult> {
  readonly name = 'bank';
  readonly #bank: Bank;

  constructor(clock: TestClock, random: Random) {
    super(clock);
    const prefixes = drawPrefixes(random, PREFIXES);
    const count = randomInteger(random, 2, 6);
    this.#bank = {
      accounts: Array.from({ length: count }, (_, i) => `${prefixes[i % prefixes.length]}${i}`),
      balance: BALANCE,
    };
  }

  protected createWorker(world: WorkerWorld): Worker {
    return new BankWorker(world, this.history, this.#bank);
  }

  async judge(client: Client): Promise<void> {
    const keyspace = client.keyspace('default', json<number>());
    const final = await readBalances(keyspace, this.#bank.accounts, FINAL_READ_MS);
    const [problem] = bankProblems(this.#bank, this.history.operations, final);
    if (problem !== undefined) throw new Violation('bank', problem);
  }
}

class BankWorker extends Worker<BankHistory> {
  readonly #bank: Bank;
  readonly #balances = this.client.keyspace('default', json<number>());
  readonly #texts = this.client.keyspace('default', text);
  #opened = false;
  #serial = 0;

  constructor(world: WorkerWorld, history: BankHistory, bank: Bank) {
    super(world, history);
    this.#bank = bank;
  }

  protected async step(random: Random): Promise<void> {
    const { accounts } = this.#bank;
    if (!this.#opened && randomChance(random, 0.7)) {
      const call = this.history.invoke(this.process, 'bank', { kind: 'open' });
      await this.record<BankCall, BankResult>(call, false, () => this.#open());
      return;
    }
    if (randomChance(random, 0.3)) {
      const call = this.history.invoke(this.process, 'bank', { kind: 'read' });
      await this.record<BankCall, BankResult>(call, true, async () => {
        const balances = randomChance(random, 0.5)
          ? await readBalances(this.#balances, accounts, this.pace.deadlineMs)
          : await this.#scanned();
        return balances === undefined ? undefined : { kind: 'balances', balances };
      });
      return;
    }
    const from = randomPick(random, accounts);
    const to = randomPick(
      random,
      accounts.filter((account) => account !== from),
    );
    const amount = randomInteger(random, 1, BALANCE / 2);
    const call = this.history.invoke(this.process, 'bank', { kind: 'transfer', from, to, amount });
    await this.record<BankCall, BankResult>(call, false, async () => {
      const result = await attempt(
        () => this.#transfer(random, from, to, amount),
        () => this.writes++,
      );
      if (result === undefined) return undefined;
      return { kind: 'done' };
    });
  }

  /** Afterwards the accounts exist, whichever worker has created them. */
  async #open(): Promise<BankResult> {
    const { accounts, balance } = this.#bank;
    const opening = this.#balances.atomic().check(accounts[0]!, { exists: false });
    for (const account of accounts) opening.set(account, balance);
    await opening.commit({ deadlineMs: this.pace.deadlineMs });
    this.#opened = true;
    return { kind: 'done' };
  }

  /** Undefined when the balance is too small. */
  async #transfer(
    random: Random,
    from: string,
    to: string,
    amount: number,
  ): Promise<AtomicResult | undefined> {
    const { deadlineMs } = this.pace;
    const items = await readTogether(this.#balances, [from, to], deadlineMs);
    const here = items.get(from)?.value;
    const there = items.get(to)?.value;
    if (here === undefined || there === undefined || here < amount) return undefined;
    const transaction = this.#balances.atomic();
    if (randomChance(random, 0.5)) {
      checkUnchanged(transaction, items);
      transaction.set(from, here - amount).set(to, there + amount);
    } else {
      // The balance may have changed in the meantime, if it is still sufficient.
      transaction.check(from, { value: here }).increment(from, -amount).increment(to, amount);
    }
    const once = maybeOnce(random, `${this.process}-bank-${++this.#serial}`);
    return transaction.commit({ deadlineMs, ...once });
  }

  /** Undefined when the revision of the first page was dropped before the last page. */
  async #scanned(): Promise<Balances | undefined> {
    const balances: Record<string, number> = {};
    const { deadlineMs } = this.pace;
    const accounts = this.#bank.accounts.toSorted();
    const [start, last] = [accounts[0]!, accounts.at(-1)!];
    const isNear = start.slice(0, -1) === last.slice(0, -1);
    // Small pages: several requests at one revision. Between accounts of several ranges are rows of other workloads.
    const pageSize = isNear ? 2 : 50;
    const rows = this.#texts.scan({ start, end: `${last}~`, snapshot: true, pageSize, deadlineMs });
    try {
      for await (const { key = '', value } of rows) if (accounts.includes(key)) balances[key] = Number(value);
    } catch (error) {
      if (error instanceof HoldfastError && error.code === 'HF_COMPACTED') return undefined;
      throw error;
    }
    return balances;
  }
}

async function readBalances(
  keyspace: Keyspace<number>,
  accounts: readonly string[],
  deadlineMs: number,
): Promise<Balances> {
  const items = await readTogether(keyspace, accounts, deadlineMs);
  return Object.fromEntries(accounts.map((account) => [account, items.get(account)?.value]));
}
