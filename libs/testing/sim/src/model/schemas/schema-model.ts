import { HoldfastError, type SchemaInfo } from '@holdfast/client';
import { type Random, randomChance, randomPick } from '@holdfast/io';
import { violation } from '../checker/compare.ts';
import type { Session } from '../clients/session.ts';
import { CONFLICT, send } from '../coordination/context.ts';

/** The keyspace whose schema changes. */
export const TYPED_KEYSPACE = 'typed';
const KEYS = ['a', 'b', 'c', 'd', 'e', 'f', 'g', 'h'];
const LEVELS = [0, 1, 2, 3];
const VIOLATION = 'HF_SCHEMA_VIOLATION';

interface Row {
  /** Different in every write. */
  readonly id: number;
  readonly level: number;
}

interface StoredRow extends Row {
  readonly key: string | undefined;
}

interface SchemaChange {
  /** The levels that it allows; undefined: it removes the schema. */
  readonly levels: readonly number[] | undefined;
  readonly startMs: number;
  /** From then on, no earlier schema is in force. Infinite until the change is acknowledged. */
  endMs: number;
}

const allows = ({ levels }: SchemaChange, level: number): boolean => levels?.includes(level) ?? true;

/**
 * One operator changes a schema while sessions write on every path, and ranges are split and merged. A write is accepted or refused
 * as one of the schemas demands that can be in force during it, and no violating row appears between two changes.
 */
export class SchemaModel {
  readonly #changes: SchemaChange[] = [{ levels: undefined, startMs: -Infinity, endMs: -Infinity }];
  /** The ids of writes that were refused. */
  readonly #refused = new Set<number>();
  /** The rows that violated the current schema when it was first seen in force. Undefined until they have been read. */
  #tolerated: readonly StoredRow[] | undefined = [];
  /** A request that would create the record of the schema may still be on its way, and would succeed after a removal. */
  #hasLostCreation = false;

  /** Sends one write, by one of the paths. */
  async write(session: Session, random: Random): Promise<void> {
    const { client, call, clock, knowledge } = session;
    const rows = client.keyspace<Row>(TYPED_KEYSPACE);
    const key = randomPick(random, KEYS);
    const other = randomPick(
      random,
      KEYS.filter((one) => one !== key),
    );
    const id = knowledge.nextId();
    const [level, otherLevel] = [randomPick(random, LEVELS), randomPick(random, LEVELS)];
    const row = { id, level };
    const assignments = `id = ${id}, level = ${level}`;
    const upsert = `INSERT INTO ${TYPED_KEYSPACE} (_key, id, level) VALUES ('${key}', ${id}, ${level}) ON CONFLICT DO UPDATE SET ${assignments}`;
    const paths: readonly (readonly [levels: readonly number[], write: () => PromiseLike<unknown>])[] = [
      [[level], () => rows.set(key, row, call)],
      [[level], () => rows.update(key, row, { create: true, ...call })],
      [[level], () => client.query(upsert, [], call)],
      [[level], () => rows.atomic().set(key, { id, level: -1 }).update(key, { level }).commit(call)],
      [
        [level, otherLevel],
        () => rows.atomic().set(key, row).set(other, { id, level: otherLevel }).commit(call),
      ],
    ];
    const [levels, write] = randomPick(random, paths);
    const startMs = clock.nowMs();
    const result = await send(
      session,
      'write with a schema',
      Promise.resolve(write()),
      VIOLATION,
      'HF_PRECONDITION_FAILED',
    );
    // Each range can have another one of them.
    const possible = this.#changes.filter((_, i) => (this.#changes.at(i + 1)?.endMs ?? Infinity) >= startMs);
    const evidence = { key, id, levels, startMs, possible };
    if (!(result instanceof HoldfastError)) {
      if (!levels.every((one) => possible.some((change) => allows(change, one))))
        throw violation('schema-enforced', 'A write that violates the schema was accepted.', evidence);
    } else if (result.code === VIOLATION) {
      if (result.outcome === 'not_applied') this.#refused.add(id);
      // The repetition of a write in a client session has no details.
      const { pointer = '/level', rule = 'enum' } = result.schemaViolation ?? {};
      if (
        pointer !== '/level' ||
        rule !== 'enum' ||
        levels.every((one) => possible.every((change) => allows(change, one)))
      )
        throw violation('schema-refusal', 'No schema justifies a refusal.', { ...evidence, pointer, rule });
    }
  }

  /** Checks the rows and changes the schema, or repeats a change that has failed. The session needs a connection to the nodes. */
  async change(session: Session, random: Random): Promise<void> {
    const { client, call, clock } = session;
    if (this.#current.endMs !== Infinity) {
      await this.check(session);
      const isRemoval =
        this.#current.levels !== undefined && !this.#hasLostCreation && randomChance(random, 0.15);
      const levels = isRemoval
        ? undefined
        : [randomPick(random, LEVELS), ...LEVELS.filter(() => randomChance(random, 0.4))];
      this.#changes.push({ levels, startMs: clock.nowMs(), endMs: Infinity });
      this.#tolerated = undefined;
    }
    const change = this.#current;
    const schema = {
      $comment: String(this.#changes.length),
      properties: { level: { enum: change.levels } },
      additionalProperties: true,
    };
    const request: Promise<SchemaInfo | void> =
      change.levels === undefined
        ? client.schemas.delete(TYPED_KEYSPACE, call)
        : client.schemas.set(TYPED_KEYSPACE, schema, call);
    const info = await send(session, 'change of a schema', request);
    if (info instanceof HoldfastError) {
      this.#hasLostCreation ||= this.#changes.at(-2)?.levels === undefined;
      return;
    }
    change.endMs = clock.nowMs();
    await this.check(session);
    const missed = this.#tolerated?.find(
      ({ key }) => info?.complete === true && !info.violations.some((one) => one.key === key),
    );
    if (missed !== undefined)
      throw violation('schema-validation', 'A validation has missed a row.', { missed, info });
  }

  /** Splits or merges the keyspace. */
  async reshape(session: Session, random: Random): Promise<void> {
    const { cluster } = session.client;
    const change = cluster[randomPick(random, ['split', 'merge'] as const)](
      TYPED_KEYSPACE,
      randomPick(random, ['', 'c', 'f']),
      session.call,
    );
    await session.attempt(change, CONFLICT, 'HF_BAD_REQUEST');
  }

  /** Reads all rows. Returns false if it has to be repeated. @throws Violation */
  async check(session: Session): Promise<boolean> {
    const change = this.#current;
    const rows = await session.attempt(readRows(session), CONFLICT);
    if (rows instanceof HoldfastError) return false;
    const stored = rows.find(({ id }) => this.#refused.has(id));
    if (stored !== undefined) throw violation('schema-refusal', 'A refused write was stored.', { stored });
    if (change.endMs === Infinity) return true;
    const invalid = rows.filter(({ level }) => !allows(change, level));
    const tolerated = (this.#tolerated ??= invalid);
    const added = invalid.find(({ key, id }) => !tolerated.some((old) => old.key === key && old.id === id));
    if (added !== undefined)
      throw violation('schema-enforced', 'A row that violates the schema has appeared.', { added, change });
    return true;
  }

  get #current(): SchemaChange {
    return this.#changes[this.#changes.length - 1];
  }
}

async function readRows({ client, call }: Session): Promise<readonly StoredRow[]> {
  const rows: StoredRow[] = [];
  for await (const { key, value } of client.keyspace<Row>(TYPED_KEYSPACE).scan(call))
    rows.push({ key, ...value });
  return rows;
}
