/** Evolves generated models through many versions, while the old and the new version of an application write. */
import { model } from '@holdfast/client';
import { Prng, randomInteger } from '@holdfast/io';
import { scaled } from '@holdfast/io/test-scale';
import {
  compareDeclaration,
  type CompareDeclarationOptions,
  type Declaration,
  migrate,
} from '@holdfast/migrate/node';
import * as fc from 'fast-check';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { z } from 'zod';
import { InProcessCluster } from '../../framework/in-process-cluster.ts';
import { connect } from '../../framework/patient-client.ts';

type Document = Record<string, unknown>;
type Fields = Readonly<Record<string, Field>>;
interface Field {
  readonly type: keyof typeof SCALARS | { readonly fields: Fields; readonly isArray: boolean };
  readonly mode: (typeof MODES)[number];
}

/** Each with a model, and values of which the first is its default. */
const SCALARS = {
  text: [z.string(), ["it's", 'a longer text']],
  short: [z.string().max(4), ['', 'abcd']],
  integer: [z.int(), [-1, 7]],
  number: [z.number(), [0.5, 3]],
  flag: [z.boolean(), [true, false]],
  two: [z.enum(['a', 'b']), ['a', 'b']],
  three: [z.enum(['a', 'b', 'c']), ['c', 'a']],
  upper: [z.enum(['A', 'B']), ['B', 'A']],
  time: [z.iso.datetime(), ['2026-01-02T03:04:05Z']],
} as const;
const MODES = ['required', 'optional', 'nullable', 'default', 'default'] as const;
const NAMES = ['a', 'b', 'c', 'd', 'order', 'first name', 'say "x"', '_key', 'constructor_'];
const VERSIONS = 6;
const ROWS = 12;
/** Each change of a schema with times waits for a second. */
const TIMEOUT_MS = 600_000;
const STOP_FIRST = /stop every older version of the application/;

let cluster: InProcessCluster;
let db: Awaited<ReturnType<typeof connect>>;
let random: Prng;
let runs = 0;
beforeAll(async () => {
  cluster = await InProcessCluster.start();
  db = await connect(cluster.gatewayUrl, { token: cluster.rootKey });
});
afterAll(async () => {
  await db.close();
  await cluster[Symbol.asyncDispose]();
});

const pick = <T>(choices: readonly T[]): T => choices[randomInteger(random, 0, choices.length - 1)];
const mapFields = <T>(fields: Fields, map: (field: Field) => T): Record<string, T> =>
  Object.fromEntries(Object.entries(fields).map(([name, field]) => [name, map(field)]));

function createField(depth: number): Field {
  const isNested = depth < 2 && pick([true, false, false]);
  const type = isNested
    ? {
        fields: { a: createField(depth + 1), [pick(NAMES)]: createField(depth + 1) },
        isArray: pick([true, false, false]),
      }
    : pick(Object.keys(SCALARS) as (keyof typeof SCALARS)[]);
  return { type, mode: pick(MODES) };
}

function toModel(fields: Fields): z.ZodObject {
  return z.object(
    mapFields(fields, ({ type, mode }) => {
      const plain: z.ZodType = typeof type === 'string' ? SCALARS[type][0] : toModel(type.fields);
      const own = typeof type !== 'string' && type.isArray ? z.array(plain) : plain;
      if (mode === 'default') return own.default(createValue({ type, mode }, ([first]) => first) as never);
      return mode === 'required' ? own : own[mode]();
    }),
  );
}

function createValue({ type, mode }: Field, choose: typeof pick): unknown {
  if (/optional|nullable/.test(mode) && choose([false, true])) return mode === 'nullable' ? null : undefined;
  if (typeof type === 'string') return choose<unknown>(SCALARS[type][1]);
  const document = mapFields(type.fields, (field) => createValue(field, choose));
  return type.isArray ? [document] : document;
}

/** One change at any depth. @param renamed gets the new name of a renamed field of this object */
function mutate(fields: Fields, renamed = new Map<string, string>(), depth = 0): Fields {
  const [name, free] = [pick(Object.keys(fields)), pick(NAMES.filter((one) => !(one in fields)))];
  const { [name]: field, ...rest } = fields;
  const kind = pick(['add', 'add', 'drop', 'rename', 'mode', 'type', 'nested', 'nested', 'nested']);
  if (kind === 'nested' && typeof field.type !== 'string')
    return {
      ...fields,
      [name]: { ...field, type: { ...field.type, fields: mutate(field.type.fields, undefined, depth + 1) } },
    };
  if (kind === 'mode') return { ...fields, [name]: { ...field, mode: pick(MODES) } };
  if (kind === 'type') return { ...fields, [name]: { ...createField(depth), mode: field.mode } };
  if (kind === 'rename' && renamed.set(name, free)) return { ...rest, [free]: field };
  const { length } = Object.keys(rest);
  return length > 4 || (kind === 'drop' && length > 0) ? rest : { ...fields, [free]: createField(depth) };
}

const quote = (name: string): string => `"${name.replaceAll('"', '""')}"`;
const toLiteral = (value: unknown): string => {
  if (typeof value === 'string') return `'${value.replaceAll("'", "''")}'`;
  if (Array.isArray(value)) return `[${value.map(toLiteral).join()}]`;
  if (typeof value !== 'object' || value === null) return String(value);
  return `{${Object.entries(value)
    .map(([name, part]) => `${toLiteral(name)}: ${toLiteral(part)}`)
    .join()}}`;
};

/** The top-level field that a gap or a question names last. */
function findField(text: string, keyspace: string): string {
  const [, name] = [...text.matchAll(new RegExp(`\\b${keyspace}\\.(\\w+|"(?:[^"]|"")+")`, 'g'))].at(-1) ?? [];
  return name.startsWith('"') ? name.slice(1, -1).replaceAll('""', '"') : name;
}

async function evolve(seed: number): Promise<void> {
  random = new Prng(seed);
  const name = `app${++runs}`;
  const files: Record<string, string> = { 'records-keyspace.txt': `records${runs}` };
  const open = (fields: Fields) => db.keyspace<Document>(name, model(toModel(fields)));
  const scan = () => Array.fromAsync(db.keyspace<Document>(name).scan());
  const declare = (fields: Fields): Declaration => {
    const indexed = Object.keys(fields).filter((one) => fields[one].type === 'integer');
    const indexes = indexed.map(
      (one) => [`by_${NAMES.indexOf(one)}`, { fields: [`_value.${quote(one)}`] }] as const,
    );
    return { [name]: { model: toModel(fields), indexes: Object.fromEntries(indexes) } };
  };
  const createDocument = (fields: Fields): Document => mapFields(fields, (field) => createValue(field, pick));
  const writer = new Prng(seed + 1);
  const choose: typeof pick = (choices) => choices[randomInteger(writer, 0, choices.length - 1)];
  /** Replaces or updates a row. The only permitted refusal is that of new inner objects which could erase the fields of the other version. */
  const write = async (fields: Fields): Promise<void> => {
    const [key, field] = [`row-${randomInteger(writer, 1, ROWS)}`, choose(Object.keys(fields))];
    const document = mapFields(fields, (one) => createValue(one, choose));
    const replaces = choose([true, false, false]) || document[field] === undefined;
    const written = replaces
      ? open(fields).set(key, document)
      : open(fields).update(key, { [field]: document[field] });
    await written.catch((error: Error) => {
      if (!/could erase or misplace \/[^,]*\//.test(error.message)) throw error;
    });
  };
  const whileWriting = async (fields: Fields, work: Promise<unknown>): Promise<void> => {
    let isRunning = true;
    const writes = async (): Promise<void> => {
      // oxlint-disable-next-line no-unmodified-loop-condition -- The end of the work changes it.
      while (isRunning) await write(fields);
    };
    await Promise.all([work.finally(() => (isRunning = false)), writes()]);
  };

  let current: Fields = { a: createField(0), order: createField(0), [pick(NAMES)]: createField(0) };
  for (const file of (await compareDeclaration(db, declare(current), files)).files)
    files[file.name] = file.text;
  await migrate(db, files);
  for (let row = 0; row <= ROWS; row++) await open(current).set(`row-${row}`, createDocument(current));

  for (let version = 0; version < VERSIONS; version++) {
    const renamed = new Map<string, string>();
    const next = mutate(mutate(current), renamed);
    const { questions, violations } = await compareDeclaration(db, declare(next), files, {
      countViolations: true,
    });
    const rename = questions.flatMap(({ subject, candidates }) => {
      const isOfRoot = [...renamed.keys()].some((old) =>
        [old, quote(old)].includes(subject.slice(name.length + 1)),
      );
      const target = isOfRoot ? renamed.get(findField(subject, name)) : undefined;
      return target !== undefined && candidates.includes(target) ? [{ subject, to: target }] : [];
    });
    const drop = questions
      .map(({ subject }) => subject)
      .filter((one) => !rename.some(({ subject }) => subject === one));
    const compare = () => compareDeclaration(db, declare(next), files, { drop, rename });
    // A renamed object can have lost fields, about which only the second comparison asks.
    drop.push(...(await compare()).questions.map(({ subject }) => subject));
    const generated = await compare();
    let rows = await scan();
    const fits = ({ value }: { readonly value: Document }): boolean => isWritable(next, value);
    expect(violations.at(0)?.invalidRows ?? 0).toBe(rows.filter((row) => !fits(row)).length);

    // The user closes a gap by replacing the whole field, when the old version has stopped.
    const replaced = new Set<string>();
    for (const { name: file, text } of generated.files) {
      files[file] = text.replaceAll(/^-- holdfast:todo .*/gm, (gap) => {
        if (gap.endsWith('Delete this comment to accept that.')) return '';
        const field = findField(gap.split(':')[1], name);
        replaced.add(field);
        const value = JSON.parse(JSON.stringify(createValue(next[field], ([first]) => first))) as unknown;
        return text.includes('on-request')
          ? `UPDATE ${name} SET _value.${quote(field)} = ${toLiteral(value)} WHERE TRUE;`
          : '';
      });
    }
    const start = (): Promise<number> => migrate(db, files);
    const finish = (): Promise<number> => migrate(db, files, { onRequest: true });
    if (rename.length === 0) {
      await whileWriting(current, start());
      // No writer touches the first row, so the running version must read it as before.
      expect(structuredClone((await open(current).get('row-0'))?.value)).toEqual(
        toModel(current).parse(rows[0].value),
      );
      for (let i = 0; i < 2 * ROWS; i++) await write(choose([current, next]));
      await whileWriting(next, finish());
    } else {
      // A rename runs after the last write of one version, and before the first of the other.
      await whileWriting(current, expect(start()).rejects.toThrow(STOP_FIRST));
      rows = await scan();
      await finish();
    }

    expect(await compareDeclaration(db, declare(next), files)).toMatchObject({
      obstacles: [],
      differences: [],
      files: [],
    });
    const migrated = await scan();
    expect(migrated.filter((row) => !fits(row))).toEqual([]);
    // No writer touches the first row, nor any row during a rename, so they must have kept their values.
    for (const [i, row] of (rename.length === 0 ? rows.slice(0, 1) : rows).entries()) {
      for (const [field, value] of Object.entries(row.value)) {
        const target = rename.find(({ subject }) => findField(subject, name) === field)?.to ?? field;
        const isKept =
          target in next &&
          !replaced.has(target) &&
          (next[target] === current[field] || typeof value !== 'object');
        if (isKept) expect(migrated[i].value[target], field).toEqual(value);
      }
    }
    current = next;
  }
}

function isWritable(fields: Fields, value: Document): boolean {
  try {
    return model<Document>(toModel(fields)).encode(value).length > 0;
  } catch {
    return false;
  }
}

/** An application with one keyspace, and its migration files. */
function createApplication() {
  const name = `app${++runs}`;
  const files: Record<string, string> = { 'records-keyspace.txt': `records${runs}` };
  return {
    name,
    rows: db.keyspace<Document>(name),
    /** @param statement takes the place of each gap */
    async generate(declared: Declaration[string], decisions: CompareDeclarationOptions = {}, statement = '') {
      const generated = await compareDeclaration(db, { [name]: declared }, files, decisions);
      expect(generated.questions).toEqual([]);
      for (const file of generated.files)
        files[file.name] = file.text.replaceAll(/^-- holdfast:todo .*/gm, statement);
    },
    migrate: (onRequest = false, to?: number) => migrate(db, files, { onRequest, to }),
    files,
    read: () => Array.fromAsync(db.keyspace<Document>(name).scan(), ({ value }) => value),
  };
}

describe('a rename', () => {
  it.for([
    ['text', z.object, z.string(), 'a', 'b'],
    [
      'times',
      z.looseObject,
      z.iso.datetime({ offset: true }),
      '2026-01-02T03:04:05+02:00',
      '2026-01-02T03:04:06.0Z',
    ],
  ] as const)('of %s waits until the old version has stopped', async ([, toObject, type, a, b]) => {
    const create: (shape: z.ZodRawShape) => z.ZodObject = toObject;
    const declare = (field: string) => ({
      model: create({ [field]: type.nullish() }),
      indexes: { one: { fields: [field], unique: true } },
    });
    const app = createApplication();
    await app.generate(declare('title'));
    await app.migrate();
    await app.rows.set('1', { title: a });
    await app.generate(declare('subject'), {
      drop: [`index:${app.name}.one`],
      rename: [{ subject: `${app.name}.title`, to: 'subject' }],
    });
    await expect(app.migrate()).rejects.toThrow(STOP_FIRST);
    expect(await app.read()).toEqual([{ title: a }]);

    for (const [i, value] of [{ title: b }, { title: a }, { title: null }, {}].entries())
      await app.rows.set(String(i + 1), value);
    expect(await app.migrate(true)).toBe(2);
    expect(await app.read()).toEqual([{ subject: b }, { subject: a }, { subject: null }, {}]);
    await expect(app.rows.set('5', { subject: a })).rejects.toMatchObject({ code: 'HF_NOT_UNIQUE' });
  });

  it('moves nothing while a row has both fields', async () => {
    const app = createApplication();
    const declare = (field: string) => ({
      model: z.object({ meta: z.looseObject({ [field]: z.string().optional() }).nullable() }),
    });
    await app.generate(declare('title'));
    await app.migrate();
    const rows = [{ meta: { title: 'a' } }, { meta: { title: 'b', subject: 'c' } }, { meta: null }];
    for (const [i, row] of rows.entries()) await app.rows.set(`row-${i}`, row);
    await app.generate(declare('subject'), {
      rename: [{ subject: `${app.name}.meta.title`, to: 'subject' }],
    });
    await expect(app.migrate(true)).rejects.toThrow(/row-1/);
    expect(await app.read()).toEqual(rows);
    await app.rows.set('row-1', { meta: { title: 'b' } });
    await app.migrate(true);
    expect(await app.read()).toEqual([{ meta: { subject: 'a' } }, { meta: { subject: 'b' } }, rows[2]]);
  });

  it('does not widen a partial unique index, and converts each value once', async () => {
    const app = createApplication();
    const declare = (field: string, type: z.ZodType) => ({
      model: z.object({ mail: z.string(), [field]: type.optional() }),
      indexes: { free: { fields: ['mail'], unique: true, where: `${field} IS MISSING` } },
    });
    await app.generate(declare('price', z.number()));
    await app.migrate();
    for (const [i, row] of [{ price: 1.5 }, { price: 2 }, {}].entries())
      await app.rows.set(String(i), { mail: 'm', ...row });
    await app.generate(
      declare('cents', z.int()),
      { drop: [`index:${app.name}.free`], rename: [{ subject: `${app.name}.price`, to: 'cents' }] },
      `UPDATE ${app.name} SET cents = cents * 100 WHERE cents IS NOT MISSING;`,
    );
    await app.migrate(true);
    expect((await app.read()).map((row) => row['cents'])).toEqual([150, 200, undefined]);
  });
});

it.for(['drop', 'rename'] as const)(
  'does not begin the %s of a field that a feed selects by',
  async (kind) => {
    const app = createApplication();
    const declare = (field: string) => ({ model: z.looseObject({ [field]: z.iso.datetime().optional() }) });
    await app.generate(declare('due'));
    await app.migrate();
    const row = { due: '2026-01-02T03:04:05Z' };
    await app.rows.set('1', row);
    await app.rows.feeds.put('late', { queue: 'late', where: "due < NOW() - INTERVAL '1 day'" });
    await app.rows.feeds.put('other', { queue: 'other', where: 'meta.due = 1' });
    const subject = `${app.name}.due`;
    await app.generate(
      declare('until'),
      kind === 'drop' ? { drop: [subject] } : { rename: [{ subject, to: 'until' }] },
    );
    await expect(app.migrate(true, kind === 'drop' ? 3 : 2)).rejects.toThrow(
      `the feed late uses ${subject},`,
    );
    expect(await app.read()).toEqual([row]);
    await app.rows.feeds.delete('late');
    expect(await app.migrate(true)).toBe(2);
  },
);

it('lets a migration remove a field of a feed from some rows, but not from all', async () => {
  const app = createApplication();
  await app.generate({});
  await app.migrate();
  await app.rows.set('1', { hidden: true });
  await app.rows.feeds.put('hidden', { queue: 'hidden', where: 'hidden = TRUE' });
  app.files['2_show.sql'] = `UPDATE ${app.name} REMOVE other, hidden WHERE TRUE`;
  await expect(app.migrate()).rejects.toThrow(`the feed hidden uses ${app.name}.hidden,`);
  app.files['2_show.sql'] = `UPDATE ${app.name} REMOVE hidden WHERE _key = '1'`;
  await app.migrate();
  expect(await app.read()).toEqual([{}]);
});

it('keeps a unique index through a first schema, a time in a union, and a dropped schema', async () => {
  const app = createApplication();
  const indexes = { at: { fields: ['at'], unique: true }, live: { fields: ['n'], where: 'at IS NULL' } };
  const variant = (kind: string) => z.object({ kind: z.literal(kind), n: z.int(), at: z.iso.datetime() });
  const steps: [Declaration[string]['model'], string[]][] = [
    [undefined, []],
    [z.discriminatedUnion('kind', [variant('a'), variant('b')]), []],
    [z.discriminatedUnion('kind', [variant('a'), variant('b').extend({ at: z.string() })]), []],
    [z.discriminatedUnion('kind', [variant('a'), variant('b')]), []],
    [undefined, [`schema:${app.name}`]],
  ];
  const row = { kind: 'a', n: 1, at: '2026-01-02T03:04:05Z' };
  for (const [own, drop] of steps) {
    await app.generate({ ...(own && { model: own }), indexes }, { drop });
    await app.migrate(true);
    await app.rows.set('1', row);
    await expect(app.rows.set('2', row)).rejects.toMatchObject({ code: 'HF_NOT_UNIQUE' });
  }
  expect(Object.values(app.files).join()).not.toContain('EXISTS live');
});

type Compose = (fields: z.ZodRawShape) => z.ZodType;
const toMail: Compose = (fields) => z.object({ kind: z.literal('mail'), ...fields });
const SMS = z.object({ kind: z.literal('sms') });

it.for<[string, Compose]>([
  ['a union with tags', (fields) => z.union([SMS, toMail(fields)])],
  ['a union without tags', (fields) => z.union([z.object({ z: z.int() }), toMail(fields)])],
  ['an intersection', (fields) => toMail({}).and(z.object(fields).or(z.object({ z: z.int() })))],
])('lets both versions patch the rows of the other in %s', async ([, compose]) => {
  const app = createApplication();
  await app.generate({ model: compose({ old: z.int() }) });
  await app.migrate();
  await app.rows.set('1', { kind: 'mail', old: 1 });
  const model = compose({ p: z.int().default(1), q: z.int().default(2) });
  const { questions } = await compareDeclaration(db, { [app.name]: { model } }, app.files);
  await app.generate({ model }, { drop: questions.map(({ subject }) => subject) });
  await app.migrate();
  await app.rows.set('2', { kind: 'mail', p: 1, q: 2 });
  await app.rows.update('1', { p: 3 });
  await app.rows.update('2', { old: 3 });
  expect(await app.read()).toEqual([
    { kind: 'mail', old: 1, p: 3 },
    { kind: 'mail', p: 1, q: 2, old: 3 },
  ]);
});

it('accepts rows that are half converted while all values of an enum are replaced', async () => {
  const app = createApplication();
  await app.generate({ model: z.object({ role: z.enum(['user']) }) });
  await app.migrate();
  for (const key of ['1', '2']) await app.rows.set(key, { role: 'user' });
  const model = z.object({ role: z.enum(['USER']), plan: z.string().default('free') });
  await app.generate({ model }, {}, `UPDATE ${app.name} SET role = UPPER(role) WHERE TRUE;`);
  await app.migrate();
  await app.rows.update('1', { role: 'user', plan: 'paid' });
  await app.migrate(true);
  expect(await app.read()).toEqual(['paid', 'free'].map((plan) => ({ role: 'USER', plan })));
});

it.for([z.object, z.strictObject])('changes the fields of a model that has an id (%#)', async (create) => {
  const declare = (fields: z.ZodRawShape, describe: boolean) => {
    const Address = (create(fields) as z.ZodObject).meta({ id: `Address${++runs}` });
    const Billing = describe ? Address.describe('Billing') : Address;
    return {
      model: z.object({ to: Billing, payer: (describe ? Billing.refine(Boolean) : Address).optional() }),
    };
  };
  const app = createApplication();
  await app.generate(declare({ zip: z.string() }, false));
  await app.migrate();
  await app.rows.set('1', { to: { zip: '8000' } });
  await app.generate(declare({ zip: z.string() }, true));
  expect(await app.migrate(true)).toBe(0);
  await app.generate(declare({ country: z.string().default('CH') }, true), {
    drop: ['to', 'payer'].map((field) => `${app.name}.${field}.zip`),
  });
  await app.migrate(true);
  expect(await app.read()).toEqual([{ to: { country: 'CH' } }]);
});

it('refuses a model whose fields are unknown', async () => {
  const Hidden = z.object({ a: z.string() }).transform((row) => row);
  await expect(createApplication().generate({ model: Hidden })).rejects.toThrow('allows any value');
});

it('names the keyspace of a model that has no JSON Schema', async () => {
  const app = createApplication();
  const Unset = z.object({ a: z.string().default(() => JSON.parse('')) });
  await expect(app.generate({ model: Unset })).rejects.toThrow(`${app.name}: its model has no JSON Schema`);
});

it('keeps a new field if the old version updates a row, or writes it back', async () => {
  const app = createApplication();
  const Old = z.object({ title: z.string() });
  await app.generate({ model: Old });
  await app.migrate();
  await app.generate({ model: Old.extend({ priority: z.int().default(3) }) });
  await app.migrate();
  for (const key of ['1', '2']) await app.rows.set(key, { title: 'a', priority: 1 });
  await db.keyspace(app.name, model(Old)).update('1', { title: 'b' });
  const old = db.keyspace(app.name, model(Old));
  await old.set('2', { ...(await old.get('2'))?.value, title: 'b' });
  await app.migrate(true);
  expect(await app.read()).toEqual([1, 2].map(() => ({ title: 'b', priority: 1 })));
});

it(
  'refuses no harmless write of a running version, and leaves rows that fit the model',
  () => fc.assert(fc.property(fc.noShrink(fc.nat()), evolve), { numRuns: scaled(12) }),
  TIMEOUT_MS,
);

describe('a generated file', () => {
  const Base = z.object({ a: z.int() });

  async function start(name: string) {
    const files: Record<string, string> = { 'records-keyspace.txt': `${name}_records` };
    const generate = async (own: z.ZodObject) =>
      Object.fromEntries(
        (await compareDeclaration(db, { [name]: { model: own } }, files)).files.map((file) => [
          file.name,
          file.text,
        ]),
      );
    await migrate(db, Object.assign(files, await generate(Base)));
    return { files, generate };
  }

  it('is refused after the file of another branch, until it is generated again', async () => {
    const { files, generate } = await start('branches');
    const [ours, theirs] = [{ b: z.int().optional() }, { c: z.int().optional() }];
    const [first, second] = [await generate(Base.extend(ours)), await generate(Base.extend(theirs))];
    const renumbered = JSON.parse(JSON.stringify(second).replaceAll('0002_', '0003_')) as typeof second;
    await expect(migrate(db, { ...files, ...first, ...renumbered })).rejects.toThrow(
      /0003_change_branches.sql was generated for another schema of branches .* "holdfast migrate new"/,
    );
    expect(await migrate(db, Object.assign(files, first))).toBe(1);
    await migrate(db, { ...files, ...(await generate(Base.extend({ ...ours, ...theirs }))) });
    await db.keyspace('branches').set('k', { a: 1, b: 2, c: 3 });
  });

  it('does not replace a schema that was changed by hand', async () => {
    const { files, generate } = await start('by_hand');
    const next = await generate(Base.extend({ b: z.int().optional() }));
    await db.schemas.set('by_hand', { required: ['c'] });
    await expect(migrate(db, { ...files, ...next })).rejects.toThrow('than the cluster has');
  });

  it('has a gap if the numbers of an enum get other names', async () => {
    const { files, generate } = await start('numbered');
    await migrate(
      db,
      Object.assign(files, await generate(Base.extend({ state: z.enum({ open: 1, paid: 2 }).optional() }))),
    );
    const swapped = await generate(Base.extend({ state: z.enum({ paid: 1, open: 2 }).optional() }));
    expect(swapped['0003_change_numbered.sql']).toContain('todo Convert the values of numbered.state');
  });
});
