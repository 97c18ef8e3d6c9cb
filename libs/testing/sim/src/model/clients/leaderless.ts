/** Leaderless keyspaces have no order of all writes, so each session has its own keys and checks its own reads. */
import { HoldfastError, type KeyspaceSettings } from '@holdfast/client';
import { type Random, randomChance, randomInteger, randomPick } from '@holdfast/io';
import { violation } from '../checker/compare.ts';
import { Register } from '../reference/register.ts';
import type { Session } from './session.ts';

const QUORUMS = { mode: 'leaderless', factor: 3, write: 2, read: 2 } as const;

/** In each of them, a read at the keyspace's level overlaps every acknowledged write. */
export const LEADERLESS_KEYSPACES = {
  latest: { replication: QUORUMS },
  single: { replication: { mode: 'leaderless', factor: 1 } },
  counters: { replication: { ...QUORUMS, values: 'counter' } },
  sets: { replication: { ...QUORUMS, values: 'set' } },
  siblings: { replication: { ...QUORUMS, values: 'concurrent' } },
} as const satisfies Record<string, KeyspaceSettings>;

type Name = keyof typeof LEADERLESS_KEYSPACES;
const NAMES = Object.keys(LEADERLESS_KEYSPACES) as readonly Name[];
const ELEMENTS = ['pen', 'ink', 'mat'];
const KEYS_PER_SESSION = 2;

export const LEADERLESS_OPERATIONS = NAMES.flatMap((name) => [`${name} read`, `${name} write`]);

interface Options {
  readonly deadlineMs: number;
  readonly consistency?: 'quorum' | 'all' | undefined;
  readonly minRevision?: number | undefined;
}

export class LeaderlessClient {
  readonly #session: Session;
  /** By keyspace and key. A set has a register for each element, and concurrent values one for each value. */
  readonly #registers = new Map<string, Map<string, Register>>();
  readonly #counters = new Map<string, { acknowledged: number; attempted: number }>();
  /** The last responses, for the report of a violation. */
  readonly #log: string[] = [];
  #target: { readonly name: Name; readonly key: string } | undefined;

  constructor(session: Session) {
    this.#session = session;
  }

  async step(random: Random): Promise<void> {
    // A session stays with one key for a while, so that a delayed write meets later ones.
    if (this.#target === undefined || randomChance(random, 0.08)) {
      const drawn = randomPick(random, [...NAMES, 'latest', 'latest'] as const);
      this.#target = { name: drawn, key: this.#key(randomInteger(random, 1, KEYS_PER_SESSION)) };
    }
    const { name, key } = this.#target;
    const options = {
      ...this.#session.call,
      consistency: randomPick(random, [undefined, undefined, 'quorum', 'all'] as const),
    };
    const startMs = this.#session.clock.nowMs();
    const isRead = randomChance(random, 0.5);
    const minRevision = randomChance(random, 0.2) ? this.#session.knowledge.pickRevision(random) : undefined;
    const isAnswered = await (isRead
      ? this.#read(name, key, options)
      : this.#write(name, key, { ...options, minRevision }, random));
    const period = { startMs, endMs: this.#session.clock.nowMs() };
    if (isAnswered) this.#session.recorder.answered(`${name} ${isRead ? 'read' : 'write'}`, period);
  }

  /** Writes and reads a key of every kind of keyspace with all options. @param rounds of drawing a kind of write */
  async sendEveryOption(random: Random, rounds: number): Promise<void> {
    const { call, knowledge } = this.#session;
    const options = { ...call, consistency: 'all' } as const;
    for (const name of NAMES) {
      for (let round = 0; round < rounds; round++) {
        await this.#write(name, this.#key(1), { ...options, minRevision: knowledge.highestRevision }, random);
        await this.#read(name, this.#key(1), options);
      }
    }
  }

  /** Reads all keys of the session. Returns false if a read failed. */
  async readAll(): Promise<boolean> {
    for (const name of NAMES) {
      for (let i = 1; i <= KEYS_PER_SESSION; i++) {
        if (!(await this.#read(name, this.#key(i), this.#session.call))) return false;
      }
    }
    return true;
  }

  #key(index: number): string {
    return `session-${this.#session.process}/${index}`;
  }

  #members(name: Name, key: string): Map<string, Register> {
    const members = this.#registers.get(`${name}/${key}`) ?? new Map<string, Register>();
    this.#registers.set(`${name}/${key}`, members);
    return members;
  }

  #register(name: Name, key: string, member = ''): Register {
    const members = this.#members(name, key);
    const register = members.get(member) ?? new Register();
    members.set(member, register);
    return register;
  }

  #counter(key: string): { acknowledged: number; attempted: number } {
    const counter = this.#counters.get(key) ?? { acknowledged: 0, attempted: 0 };
    this.#counters.set(key, counter);
    return counter;
  }

  async #write(name: Name, key: string, options: Options, random: Random): Promise<boolean> {
    const keyspace = this.#session.client.keyspace(name);
    const id = this.#session.knowledge.nextId();
    /** Sends a write that sets these registers to these values. */
    const send = async (
      what: string,
      work: Promise<unknown>,
      changes: readonly (readonly [Register, number | undefined])[],
    ): Promise<boolean> => {
      const result = await this.#session.attempt(work, 'HF_CONCURRENT_VALUES');
      const outcome = result instanceof HoldfastError ? result.outcome : 'acknowledged';
      this.#note(name, key, `${what} ${outcome}`);
      if (outcome === 'not_applied') return false;
      for (const [register, value] of changes) register.write(value, outcome === 'acknowledged');
      if (name === 'counters') this.#counter(key).attempted += id;
      if (name === 'counters' && outcome === 'acknowledged') this.#counter(key).acknowledged += id;
      return outcome === 'acknowledged';
    };
    switch (name) {
      case 'latest':
      case 'single': {
        const register = this.#register(name, key);
        if (randomChance(random, 0.1)) {
          return send('range deletion', keyspace.deleteRange({ prefix: key, ...options }), [
            [register, undefined],
          ]);
        }
        if (randomChance(random, 0.25))
          return send('delete', keyspace.delete(key, options), [[register, undefined]]);
        return send(`put ${id}`, keyspace.set(key, id, options), [[register, id]]);
      }
      case 'counters':
        return send(`increment ${id}`, keyspace.increment(key, id, options), []);
      case 'sets': {
        const element = randomPick(random, ELEMENTS);
        const register = this.#register(name, key, element);
        if (randomChance(random, 0.5))
          return send(`add ${element}`, keyspace.change(key, { add: [element] }, options), [[register, 1]]);
        return send(`remove ${element}`, keyspace.change(key, { remove: [element] }, options), [
          [register, undefined],
        ]);
      }
      case 'siblings': {
        const read = await this.#session.attempt(keyspace.getConcurrent(key, options));
        if (read instanceof HoldfastError) return false;
        const replaced = read.values.map(
          ({ value }) => [this.#register(name, key, String(value)), undefined] as const,
        );
        const { context } = read;
        if (randomChance(random, 0.2))
          return send('delete', keyspace.delete(key, { ...options, context }), replaced);
        const work = keyspace.set(key, id, { ...options, context });
        return send(`put ${id}`, work, [...replaced, [this.#register(name, key, String(id)), 1]]);
      }
    }
  }

  async #read(name: Name, key: string, options: Options): Promise<boolean> {
    const keyspace = this.#session.client.keyspace(name);
    const answer = await this.#session.attempt(
      name === 'siblings'
        ? keyspace.getConcurrent(key, options).then(({ values }) => values.map(({ value }) => String(value)))
        : keyspace.get(key, options).then((item) => item?.value),
    );
    if (answer instanceof HoldfastError) return false;
    this.#note(name, key, `read ${JSON.stringify(answer)}`);
    if (this.#allows(name, key, answer)) return true;
    const requests = this.#log.filter((line) => line.includes(` ${name}/${key} `)).slice(-10);
    throw violation('leaderless', 'A read contradicts the acknowledged writes of its own session.', {
      requests,
    });
  }

  #allows(name: Name, key: string, answer: unknown): boolean {
    if (name === 'latest' || name === 'single') return this.#register(name, key).allows(answer);
    if (name === 'counters') {
      const { acknowledged, attempted } = this.#counter(key);
      return Number(answer ?? 0) >= acknowledged && Number(answer ?? 0) <= attempted;
    }
    const present = (answer ?? []) as readonly string[];
    return [...this.#members(name, key).keys(), ...present].every((member) =>
      this.#register(name, key, member).allows(present.includes(member) ? 1 : undefined),
    );
  }

  #note(name: Name, key: string, what: string): void {
    this.#log.push(`${Math.round(this.#session.clock.nowMs())} ms: ${name}/${key} ${what}`);
  }
}
