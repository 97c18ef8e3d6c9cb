/** The kinds of cases. Each is a pure function from its genes to a sequence of requests on a new keyspace. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { serialize } from 'node:v8';
import { BinaryWriter, WireType } from '@bufbuild/protobuf/wire';
import type { Genes } from './genes.ts';
import { characters, documents, documentsWithArray, fill, jsonValue, statement } from './inputs.ts';
import { dynamoDb } from './dynamodb-cases.ts';

export interface Request {
  readonly method: string;
  readonly path: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string | Uint8Array;
  /** The request is repeated while its response matches this, such as while an index is being built. */
  readonly repeatWhile?: RegExp;
}

export const KEYSPACE = 'fuzz';
const KEYSPACE_PATH = `/v1/keyspaces/${KEYSPACE}`;
const MIB = 1024 * 1024;
/** Leaves room for the key and the members around a document. */
const DOCUMENT_BYTES_MAX = MIB - 1024;

function post(path: string, body: string, method = 'POST'): Request {
  return { method, path, body, headers: { 'content-type': 'application/json' } };
}

function createKeyspace(settings: object = {}): Request {
  return post('/v1/keyspaces', JSON.stringify({ name: KEYSPACE, ...settings }));
}

function createIndexes(genes: Genes): readonly Request[] {
  const count = genes.pick('indexes', [0, 1, 1, 1, 2, 2, 8, 32]);
  if (count === 0) return [];
  const fields = genes.pick('indexes.fields', [
    ['a'],
    ['a', 'b'],
    ['a', 'b'],
    ['b', 'a'],
    ['a.a', 'a[0]', 'b'],
    ['LOWER(TRIM(a))', 'CASEFOLD(b)'],
    ['a[*].a', 'a[*][*]', 'b[*]'],
  ]);
  const unique = genes.flag('indexes.unique');
  const where = genes.flag('indexes.isPartial') ? "a <> 'x'" : undefined;
  // With `n`, different rows do not conflict.
  const paths = genes.flag('indexes.hasN') ? [...fields, 'n'] : fields;
  const definitions = Array.from({ length: count }, (_, i) => {
    const ordered = paths.map((path, field) => ({ path, order: (i >> field) % 2 === 0 ? 'asc' : 'desc' }));
    return post(`${KEYSPACE_PATH}/indexes/i${i}`, JSON.stringify({ fields: ordered, unique, where }), 'PUT');
  });
  return [...definitions, { method: 'GET', path: `${KEYSPACE_PATH}/indexes`, repeatWhile: /"building"/ }];
}

/** Rows that fit into one request of `bytesMax`, and the requests that write, read and delete them. */
function drawRows(genes: Genes, bytesMax: number, drawDocuments = documents) {
  const padding = 'k'.repeat(genes.size('rows.keyLength', 4000) - 1);
  const count = genes.size('rows', 1000);
  const share = Math.max(256, Math.min(DOCUMENT_BYTES_MAX, bytesMax / count - padding.length - 100));
  const document = drawDocuments(genes, 'row', share);
  const ttl = genes.pick('rows.ttl', ['', '', '', ',"ttl_ms":300']);
  const step = (op: string, i: number, rest = ''): string =>
    `{"op":"${op}","keyspace":"${KEYSPACE}","key":"${i}${padding}"${rest}}`;
  const puts = (first = 0): readonly string[] =>
    fill(count, bytesMax, (i) => step('put', first + i, `,"value":${document(first + i)}${ttl}`));
  const { length } = puts();
  const all = (op: string): readonly string[] => Array.from({ length }, (_, i) => step(op, i));
  return { document, puts, all, length };
}

const batch = (steps: readonly string[]): Request => post('/v1/batch', `{"operations":[${steps.join()}]}`);
const transaction = (steps: readonly string[]): Request =>
  post('/v1/transactions', `{"then":[${steps.join()}]}`);

/** Rows are written, replaced, read and deleted in every way, under indexes that are created before or after them. */
function writes(genes: Genes): readonly Request[] {
  const way = genes.pick('way', ['put', 'put', 'batch', 'transaction', 'transaction']);
  const bytesMax = { put: MIB, batch: 8 * MIB - 1024, transaction: 8 * MIB - 1024 }[way] ?? 0;
  const rows = drawRows(genes, bytesMax, genes.pick('documents', [documents, documentsWithArray]));
  const send = way === 'batch' ? batch : transaction;
  const write = way === 'put' ? post(`${KEYSPACE_PATH}/keys/k`, rows.document(0), 'PUT') : send(rows.puts());
  const indexes = createIndexes(genes);
  const last = genes.pick('last', [
    () => write,
    () => batch(rows.all('get')),
    () => batch(rows.all('delete')),
    () => transaction(rows.all('get')),
    () => transaction(rows.all('delete')),
    () => ({ method: 'GET', path: `${KEYSPACE_PATH}/keys?prefix=` }),
    () => ({
      method: 'GET',
      path: `${KEYSPACE_PATH}/keys?prefix=`,
      headers: { accept: 'application/x-ndjson' },
    }),
    () => ({ method: 'DELETE', path: `${KEYSPACE_PATH}/keys?prefix=` }),
    () => ({ method: 'POST', path: `${KEYSPACE_PATH}/indexes/i0:verify` }),
  ] satisfies readonly (() => Request)[])();
  const isBuiltLater = genes.pick('indexes.later', [false, false, true]);
  return [createKeyspace(), ...(isBuiltLater ? [write, ...indexes] : [...indexes, write]), last];
}

/** Small requests that read, copy and rewrite large documents. */
function patches(genes: Genes): readonly Request[] {
  const rows = drawRows(genes, 4 * MIB, genes.pick('documents', [documents, documentsWithArray]));
  const count = Math.min(500, rows.length * genes.size('repetitions', 500));
  const share = Math.min(MIB, (4 * MIB) / count) - 5000;
  const operations = genes.size('operations', 1000);
  const value = jsonValue(genes, 'operand', Math.max(16, share / operations - 100));
  const operation = genes.pick('operation', [
    ...['add', 'test', 'add_to_set', 'remove_from_set'].map(
      (op) => (path: string) => `{"op":"${op}","path":"${path}","value":${value}}`,
    ),
    (path: string) => `{"op":"copy","from":"","path":"${path}"}`,
    (path: string) => `{"op":"move","from":"${path}","path":"/c"},{"op":"move","from":"/c","path":"${path}"}`,
    () => '{"op":"increment","path":"/n","value":1e900}',
  ])(genes.pick('path', ['/a', '/b', '/a/a', '/b/0', '/b/-']));
  const isMerge = genes.flag('isMerge');
  const patch = isMerge
    ? documents(genes, 'patch', Math.max(256, share))(0)
    : `[${fill(operations, share, () => operation).join()}]`;
  const rest = `,"value":${patch}${genes.pick('return', ['', ',"return":"new"'])}}`;
  const targets = rows.all(isMerge ? 'merge' : 'patch').map((step) => step.slice(0, -1));
  const steps = Array.from({ length: count }, (_, i) => targets[i % targets.length] + rest);
  const term = genes.pick('condition', [
    'a <> b',
    'n + 1e900 > 0',
    "a NOT LIKE '%a_b%'",
    'LENGTH(LOWER(a)) > 0',
  ]);
  const where = fill(genes.size('terms', 200), 3000, () => term).join(' OR ');
  const checks = targets
    .slice(0, 500)
    .map((target) => `${target.replace(/"op":"\w+",/, '')},"where":"${where}"}`);
  return [
    createKeyspace(),
    ...createIndexes(genes),
    batch(rows.puts()),
    post('/v1/transactions', `{"checks":[${checks.join()}],"else":[]}`),
    genes.pick('way', [batch, transaction])(steps),
  ];
}

function statements(genes: Genes): readonly Request[] {
  const isLarge = genes.pick('isLarge', [false, false, true]);
  const rows = drawRows(genes, isLarge ? 2 * MIB : MIB / 8);
  const batches = Array.from({ length: genes.size('batches', 3) }, (_, i) =>
    batch(rows.puts(i * rows.length)),
  );
  // Several of them, because loading the rows takes longer than most statements.
  const queries = Array.from({ length: isLarge ? 12 : 36 }, (_, i) =>
    post('/v1/query', statement(genes.part(`statement${i}`), KEYSPACE, MIB - 20_000)),
  );
  return [
    createKeyspace(),
    ...(genes.pick('isIndexed', [false, false, true]) ? createIndexes(genes) : []),
    ...batches,
    ...queries,
  ];
}

function leaderless(genes: Genes): readonly Request[] {
  const values = genes.pick('values', ['latest', 'concurrent', 'set']);
  const padding = characters(genes, 'element', 1000);
  const document = documents(genes, 'row', DOCUMENT_BYTES_MAX);
  const write = (n: number): Request => {
    if (values !== 'set') return post(`${KEYSPACE_PATH}/keys/k`, document(n), 'PUT');
    const elements = fill(genes.size('elements', 1000), MIB, (i) => `"${n}-${i}${padding}"`);
    return post(`${KEYSPACE_PATH}/keys/k:change`, `{"add":[${elements.join()}]}`);
  };
  return [
    createKeyspace({ replication: { mode: 'leaderless', values } }),
    ...Array.from({ length: genes.size('writes', 6) }, (_, n) => write(n)),
    { method: 'GET', path: `${KEYSPACE_PATH}/keys/k` },
    batch(drawRows(genes, 8 * MIB - 1024).puts()),
    { method: 'POST', path: `${KEYSPACE_PATH}/repair` },
  ];
}

/** Many or large messages are added, received, and moved to the dead letters. */
function queues(genes: Genes): readonly Request[] {
  const count = genes.size('messages', 100);
  const body = jsonValue(genes, 'body', Math.max(16, MIB / 4 / count - 16));
  const padding = characters(genes, 'group', 240);
  const groups = genes.pick('groups', [0, 1, 100]);
  const messages = Array.from({ length: count }, (_, i) => {
    const group = groups === 0 ? '' : `,"group":"${i % groups}${padding}"`;
    return `{"body":${body},"max_attempts":1,"priority":${i}${group}}`;
  });
  const act = (action: string, members: string): Request =>
    post(`${KEYSPACE_PATH}/queues/q:${action}`, `{${members}}`);
  const spread = messages.map((message, i) => `{"keyspace":"${KEYSPACE}","name":"q${i}",${message.slice(1)}`);
  const receive = act('receive', '"max_messages":100,"visibility_ms":1');
  return [
    createKeyspace(),
    ...Array.from({ length: genes.size('enqueues', 10) }, () =>
      act('enqueue', `"messages":[${messages.join()}]`),
    ),
    post('/v1/transactions', `{"enqueue":[${spread.join()}]}`),
    receive,
    receive,
    ...['q', 'q:messages?state=dead'].map((name) => ({
      method: 'GET',
      path: `${KEYSPACE_PATH}/queues/${name}`,
    })),
    act(genes.pick('last', ['redrive', 'discard']), ''),
  ];
}

/** A field of a protobuf message. The fuzzer needs messages that no encoder of the schema would write. */
function field(number: number, content: Uint8Array | number): Buffer {
  const writer = new BinaryWriter();
  if (typeof content === 'number') writer.tag(number, WireType.Varint).uint32(content);
  else writer.tag(number, WireType.LengthDelimited).bytes(content);
  return Buffer.from(writer.finish());
}

function denoKv(genes: Genes): readonly Request[] {
  const send = (route: string, fields: readonly Buffer[]): Request => ({
    method: 'POST',
    path: `/kv/${KEYSPACE}/strong/client/${route}`,
    headers: { 'content-type': 'application/x-protobuf' },
    body: Buffer.concat(fields),
  });
  const key = (i: number): Buffer => Buffer.from(`\u0002${i}\u0000`);
  const value = serialize(JSON.parse(documents(genes, 'row', genes.pick('valueBytes', [4000, 40_000]))(0)));
  const count = genes.size('mutations', Math.min(1000, (4 * MIB) / (value.length + 32)));
  const set = (i: number): Buffer =>
    field(
      2,
      Buffer.concat([field(1, key(i)), field(2, Buffer.concat([field(1, value), field(2, 1)])), field(3, 1)]),
    );
  const range = field(
    1,
    Buffer.concat([field(1, Uint8Array.of(0)), field(2, Uint8Array.of(255)), field(3, 1000)]),
  );
  const empty = field(genes.pick('emptyField', [1, 2, 3, 9]), new Uint8Array(0));
  const flood = Buffer.alloc(empty.length * genes.size('emptyFields', 2 * MIB), empty);
  return [
    createKeyspace(),
    ...createIndexes(genes),
    send(
      'atomic_write',
      Array.from({ length: count }, (_, i) => set(i)),
    ),
    // A document of another client, which a read has to convert.
    post(`${KEYSPACE_PATH}/keys/%02json%00`, documents(genes, 'foreign', DOCUMENT_BYTES_MAX)(0), 'PUT'),
    send('snapshot_read', Array<Buffer>(genes.size('ranges', 10)).fill(range)),
    send(genes.pick('floodRoute', ['atomic_write', 'snapshot_read', 'watch']), [flood]),
  ];
}

interface Schema {
  readonly $ref?: string;
  readonly type?: string;
  readonly const?: unknown;
  readonly enum?: readonly unknown[];
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly items?: Schema;
  readonly oneOf?: readonly Schema[];
  readonly anyOf?: readonly Schema[];
}

interface Operation {
  readonly operationId: string;
  readonly parameters?: readonly { readonly name: string; readonly in: string }[];
  readonly requestBody?: { readonly content: Readonly<Record<string, { readonly schema?: Schema }>> };
}

const api = JSON.parse(readFileSync(join(import.meta.dirname, '../../docs/openapi.json'), 'utf8')) as {
  readonly paths: Readonly<Record<string, Readonly<Record<string, Operation>>>>;
  readonly components: { readonly schemas: Readonly<Record<string, Schema>> };
};

/** All operations of the OpenAPI document, except one with which a random request could remove a node. */
const OPERATIONS = Object.entries(api.paths)
  .flatMap(([path, methods]) =>
    Object.entries(methods).map(([method, operation]) => ({ path, method, ...operation })),
  )
  .filter(({ operationId }) => operationId !== 'changeCluster');

/** A JSON text that mostly has the form of the schema, and disregards its limits. */
function instance(genes: Genes, name: string, given: Schema, bytesMax: number): string {
  const schema = given.$ref === undefined ? given : api.components.schemas[given.$ref.replace(/.*\//, '')];
  const { properties, items, type } = schema;
  const alternatives = schema.oneOf ?? schema.anyOf;
  if (genes.pick(`${name}.isArbitrary`, [false, false, false, false, true]))
    return jsonValue(genes, name, bytesMax);
  if (alternatives !== undefined)
    return instance(genes, `${name}|`, genes.pick(`${name}.form`, alternatives), bytesMax);
  if (properties !== undefined) {
    const present = Object.entries(properties).filter(([member]) => genes.flag(`${name}.${member}?`));
    const share = bytesMax / present.length;
    return `{${present.map(([member, part]) => `"${member}":${instance(genes, `${name}.${member}`, part, share)}`).join()}}`;
  }
  if (items !== undefined) {
    const count = genes.size(`${name}.length`, bytesMax / 2);
    const item = instance(genes, `${name}[]`, items, bytesMax / count);
    return `[${fill(count, bytesMax, () => item).join()}]`;
  }
  const constant = schema.const ?? schema.enum?.[0];
  if (constant !== undefined) return JSON.stringify(constant);
  if (type === 'string') return `"${characters(genes, name, bytesMax)}"`;
  return type === 'boolean' ? 'true' : '1';
}

/** Any route, with one long parameter or with a large body. */
function routes(genes: Genes): readonly Request[] {
  const withBodies = OPERATIONS.filter(({ requestBody }) => requestBody !== undefined);
  const {
    path,
    method,
    parameters = [],
    requestBody,
  } = genes.pick('route', [...OPERATIONS, ...withBodies, ...withBodies]);
  const schema = Object.values(requestBody?.content ?? {}).at(0)?.schema;
  const bytesMax = genes.pick('bodyBytes', [16_000, 60_000, MIB - 1024, 4 * MIB - 1024, 8 * MIB - 1024]);
  const long = genes.pick('parameter', [
    undefined,
    ...parameters,
    ...(schema ? parameters.map(() => undefined) : []),
  ]);
  const unit = genes.pick('parameter.unit', ['1', 'a', '"1",', '%C3%A9', '*,']);
  const text = unit.repeat(genes.size('parameter.length', 30_000 / unit.length));
  const target = path.replaceAll(/\{(\w+)\}/g, (_, name) =>
    long?.name === name ? encodeURI(text) : KEYSPACE,
  );
  const request = {
    method: method.toUpperCase(),
    path: long?.in === 'query' ? `${target}?${long.name}=${encodeURI(text)}` : target,
    headers: {
      ...(schema && { 'content-type': 'application/json' }),
      ...(long?.in === 'header' && { [long.name]: text }),
    },
    ...(schema && { body: instance(genes, 'body', schema, bytesMax) }),
  };
  return [createKeyspace(), request];
}

export const CASES = { writes, patches, statements, leaderless, queues, denoKv, dynamoDb, routes } as const;
export type CaseKind = keyof typeof CASES;
