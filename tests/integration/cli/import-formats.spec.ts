import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { FULL_SCALE_ONLY } from '@holdfast/io/test-scale';
import { afterAll, beforeAll, beforeEach, expect, it, onTestFinished } from 'vitest';
import { sharedProcess, type LaunchedCluster } from '../../framework/launched-cluster.ts';
import { command, type Ended } from '../../framework/command.ts';

/** From etcdctl 3.4.23. The last key has a lease. */
const ETCD_DUMP =
  '{"header":{"cluster_id":14841639068965178418,"member_id":10276657743932975437,"revision":7,"raft_term":2},"kvs":[' +
  '{"key":"L2Jpbg==","create_revision":6,"mod_revision":6,"version":1,"value":"/wA="},' +
  '{"key":"L2NvbmZpZy9hcHA=","create_revision":2,"mod_revision":2,"version":1,"value":"eyJyZXBsaWNhcyI6M30="},' +
  '{"key":"L2NvbmZpZy9uYW1l","create_revision":3,"mod_revision":3,"version":1,"value":"aMOpbGxv"},' +
  '{"key":"L2VtcHR5","create_revision":5,"mod_revision":5,"version":1},' +
  '{"key":"L21lbWJlcnMvYQ==","create_revision":7,"mod_revision":7,"version":1,"value":"dXA=","lease":7587899935786939147}],"count":5}\n';
const FLIGHTS = 'flight,day,seats\nLX1,mon,1\nLX2,mon,2\nLX1,tue,3\nLX1,wed,4\n';

const folder = mkdtempSync(join(tmpdir(), 'holdfast-formats-'));
let cluster: LaunchedCluster;
let [keyspace, count] = ['', 0];
const holdfast = (...args: readonly string[]): Promise<Ended> =>
  command(args, { HOLDFAST_URL: cluster.gatewayUrl, HOLDFAST_TOKEN: cluster.rootKey });

beforeAll(async () => {
  cluster = await sharedProcess();
});
beforeEach(async () => {
  keyspace = `formats_${count++}`;
  await holdfast('keyspace', 'create', keyspace);
});
afterAll(() => rmSync(folder, { recursive: true, force: true }));

function save(name: string, content: string | Buffer): string {
  const path = join(folder, `${keyspace}-${name}`);
  writeFileSync(path, content);
  return path;
}

const load = (name: string, content: string | Buffer, ...options: readonly string[]): Promise<Ended> =>
  holdfast('import', save(name, content), '-k', keyspace, ...options);

async function readRows(): Promise<readonly { readonly key: string }[]> {
  const { out } = await holdfast('export', '-', '-k', keyspace, '--format', 'json');
  return JSON.parse(out) as { key: string }[];
}

it('writes nothing from a file with repeated keys, unless they are allowed', async () => {
  expect(await load('a.csv', FLIGHTS, '--key', 'flight')).toMatchObject({
    code: 2,
    err: expect.stringContaining(
      'line 4: its key "LX1" is that of line 2. Records that repeat a key: 2.',
    ) as string,
  });
  expect((await load('rows.ndjson', '{"key":"a","value":1}\n'.repeat(2))).code).toBe(2);
  expect(await readRows()).toEqual([]);
  expect((await load('a.csv', FLIGHTS, '--key', 'flight', '--allow-repeated-keys')).code).toBe(0);
  expect(await readRows()).toMatchObject([{ key: 'LX1', value: { seats: 4 } }, { key: 'LX2' }]);
});

it('composes keys of several fields, and writes nothing in a dry run', async () => {
  expect((await load('a.csv', FLIGHTS, '--key', 'flight,day', '--dry-run')).out).toBe(
    '4 rows read; nothing was written\n',
  );
  expect(await readRows()).toEqual([]);
  await load('a.csv', FLIGHTS, '--key', 'flight,day');
  expect((await readRows()).map(({ key }) => key)).toEqual(['LX1/mon', 'LX1/tue', 'LX1/wed', 'LX2/mon']);
});

it(
  'generates keys in the order of the file, and the same ones when it is resumed',
  FULL_SCALE_ONLY,
  async () => {
    // The array is not closed, so the import stops, and leaves its checkpoint.
    const file = save('a.json', `[${Array.from({ length: 3000 }, (_, n) => `{"n":${n}},`).join('')}`);
    const args = ['import', file, '-k', keyspace, '--generate-keys'];
    expect((await holdfast(...args)).code).toBe(2);
    const rows = await readRows();
    expect(rows.slice(0, 12)).toMatchObject(Array.from({ length: 12 }, (_, n) => ({ value: { n } })));
    expect(rows[0].key).toMatch(/^[\da-f]{8}-[\da-f]{4}-7[\da-f]{3}-8[\da-f]{3}-0{11}1$/);
    writeFileSync(
      `${file}.import`,
      JSON.stringify({ ...(JSON.parse(readFileSync(`${file}.import`, 'utf8')) as object), rows: 0 }),
    );
    await holdfast(...args, '--resume', '--rewrite');
    expect((await readRows()).map(({ key }) => key)).toEqual(rows.map(({ key }) => key));
  },
);

it('takes the types of several columns from repeated options', async () => {
  const types = ['--type', 'a=string', '--type', 'b=string'];
  expect(await load('a.csv', 'id,a,b\n1,2,3\n', '--key', 'id', ...types)).toMatchObject({ code: 0 });
  expect(await readRows()).toMatchObject([{ value: { id: 1, a: '2', b: '3' } }]);
});

it('takes the types of CSV from the schema, which refuses invalid rows', async () => {
  const schema = {
    type: 'object',
    properties: { zip: { type: 'string', maxLength: 5 }, note: { type: ['string', 'null'] } },
  };
  expect(
    await holdfast('schema', 'set', keyspace, save('schema.json', JSON.stringify(schema))),
  ).toMatchObject({ code: 0 });
  const { code, out, err } = await load(
    'a.csv',
    'id,zip,note\n1,10115,\n2,123456,x\n',
    '--key',
    'id',
    '--json',
  );
  expect([code, JSON.parse(out)]).toMatchObject([
    1,
    { written: 1, refused: 1, types: { id: 'number', zip: 'string' } },
  ]);
  expect(err).toContain('line 3: HF_SCHEMA_VIOLATION');
  expect(await readRows()).toMatchObject([{ value: { id: 1, zip: '10115', note: null } }]);
  expect((await holdfast('schema', 'types', keyspace)).out).toContain('  note?: string | null;');
  const stricter = save('stricter.json', '{"required":["city"]}');
  const violation = { code: 1, out: expect.stringContaining('"1": "/city" violates required') as string };
  expect(await holdfast('schema', 'set', keyspace, stricter, '--dry-run')).toMatchObject(violation);
  expect(JSON.parse((await holdfast('schema', 'show', keyspace)).out)).toEqual(schema);
  expect(await holdfast('schema', 'set', keyspace, stricter)).toMatchObject(violation);
  expect(await holdfast('schema', 'violations', keyspace)).toMatchObject(violation);
  await holdfast('del', '1', '-k', keyspace);
  expect(await holdfast('schema', 'validate', keyspace)).toMatchObject({
    code: 0,
    out: expect.stringContaining('and valid:') as string,
  });
  await holdfast('schema', 'delete', keyspace);
  expect((await holdfast('schema', 'show', keyspace)).err).toContain('HF_SCHEMA_NOT_FOUND');
});

it('reads gzip, and writes nothing from a file that is cut', async () => {
  const packed = gzipSync('{"id":1}\n{"id":2}\n');
  expect(await load('cut.ndjson.gz', packed.subarray(0, -4), '--key', 'id')).toMatchObject({
    code: 2,
    err: expect.stringContaining('damaged or incomplete gzip') as string,
  });
  expect(await readRows()).toEqual([]);
  expect((await load('a.ndjson.gz', packed, '--key', 'id')).out).toBe('2 rows written\n');
});

it('reads a dump of etcd without its leases, but not a part of one', async () => {
  const partial = ETCD_DUMP.replace('"count"', '"more":true,"count"');
  expect((await load('part.json', partial, '--format', 'etcd')).err).toContain('only a part of the keys');
  expect((await load('none.json', '{"header":{"revision":1}}\n', '--format', 'etcd')).out).toBe(
    '0 rows written\n',
  );
  expect(await readRows()).toEqual([]);
  expect(JSON.parse((await load('a.json', ETCD_DUMP, '--format', 'etcd', '--json')).out)).toMatchObject({
    written: 4,
    omitted: 1,
  });
  expect(await readRows()).toMatchObject([
    { key: '/bin', base64: '/wA=' },
    { key: '/config/app', value: { replicas: 3 } },
    { key: '/config/name', text: 'héllo' },
    { key: '/empty', text: '' },
  ]);
});

it('reads an export of DynamoDB into a table, whose API returns the same items', async () => {
  const { out } = await holdfast('dynamodb', 'env');
  const read = (name: string): string => new RegExp(`${name}=['"]?([^'"\\s]+)`).exec(out)?.[1] ?? '';
  const credentials = {
    accessKeyId: read('AWS_ACCESS_KEY_ID'),
    secretAccessKey: read('AWS_SECRET_ACCESS_KEY'),
  };
  const dynamo = new DynamoDB({ endpoint: `${cluster.gatewayUrl}/dynamodb`, region: 'local', credentials });
  onTestFinished(() => dynamo.destroy());
  await dynamo.createTable({
    TableName: 'exported',
    KeySchema: [
      { AttributeName: 'user', KeyType: 'HASH' },
      { AttributeName: 'n', KeyType: 'RANGE' },
    ],
    AttributeDefinitions: [
      { AttributeName: 'user', AttributeType: 'S' },
      { AttributeName: 'n', AttributeType: 'N' },
    ],
    BillingMode: 'PAY_PER_REQUEST',
  });
  const items = [
    { user: { S: 'a/b' }, n: { N: '9' }, big: { N: '12345678901234567890.5' }, tags: { SS: ['x'] } },
    { user: { S: 'a/b' }, n: { N: '10' }, nested: { M: { list: { L: [{ BOOL: true }, { NULL: true }] } } } },
  ];
  const data = join(folder, 'AWSDynamoDB', '0176-abc', 'data');
  mkdirSync(data, { recursive: true });
  const manifest = items.map(
    (_, i) => `{"itemCount":1,"dataFileS3Key":"AWSDynamoDB/0176-abc/data/${i}.json.gz"}\n`,
  );
  writeFileSync(join(data, '../manifest-files.json'), manifest.join(''));
  const paths = items.map((_, i) => join(data, `${i}.json.gz`));
  const write = (i: number): void => writeFileSync(paths[i], gzipSync(JSON.stringify({ Item: items[i] })));
  const args = ['import', '--format', 'dynamodb'];
  write(0);
  expect((await holdfast(...args, folder, '-k', 'exported')).err).toContain('1.json.gz is missing');
  write(1);
  expect(await holdfast(...args, folder, '-k', 'exported')).toMatchObject({
    code: 0,
    out: '2 rows written\n',
  });
  const query = {
    TableName: 'exported',
    KeyConditionExpression: '#u = :u',
    ExpressionAttributeNames: { '#u': 'user' },
  };
  expect((await dynamo.query({ ...query, ExpressionAttributeValues: { ':u': { S: 'a/b' } } })).Items).toEqual(
    items,
  );

  expect((await holdfast(...args, ...paths, '-k', keyspace)).err).toContain('not a table of DynamoDB');
  const invalid = save('invalid.json', '{"Item":{"user":{"N":"x"}}}\n{"Keys":{}}\n{"Item":{}}\n{');
  expect((await holdfast(...args, ...paths, invalid, '-k', keyspace, '--key', 'user,n')).out).toBe(
    '2 rows written, 4 refused\n',
  );
  expect(await readRows()).toMatchObject([
    { value: { n: 9 } },
    { value: { nested: { list: [true, null] } } },
  ]);
});

it('imports what a spreadsheet exports in a German locale', async () => {
  const file = join(folder, 'prices.csv');
  writeFileSync(file, 'id;name;price\r\n1;Käse;1.234,5\r\n;;\r\n', 'latin1');
  const args = ['import', file, '-k', keyspace, '--key', 'id'];
  expect(await holdfast(...args)).toMatchObject({
    code: 2,
    err: expect.stringContaining('--encoding') as string,
  });
  args.push('--encoding', 'windows-1252');
  expect(await holdfast(...args)).toMatchObject({
    code: 0,
    err: expect.stringMatching(/price is read as text.*--decimal/) as string,
  });
  expect((await holdfast('get', '1', '-k', keyspace)).out).toContain('"price":"1.234,5"');
  expect((await holdfast(...args, '--decimal', ',', '--overwrite')).code).toBe(0);
  expect((await holdfast('get', '1', '-k', keyspace)).out).toContain('{"id":1,"name":"Käse","price":1234.5}');
});

it('takes the type that it advises for the row numbers of R', async () => {
  const file = '"","id"\n"1","a"\n';
  expect((await load('r.csv', file, '--key', 'id')).err).toContain("--type '=number'");
  expect((await load('r.csv', file, '--key', 'id', '--type', '=number')).code).toBe(0);
  expect(await readRows()).toMatchObject([{ value: { '': 1, id: 'a' } }]);
});

it('says whether an existing row differs in its value, its content type or its expiry', async () => {
  const loadRows = (...rows: readonly object[]): Promise<Ended> =>
    load(
      'a.json',
      JSON.stringify(rows.map((row, i) => ({ key: `k${i}`, text: 'x', content_type: 'text/plain', ...row }))),
    );
  await loadRows({}, {}, {});
  const { err } = await loadRows(
    { text: 'y' },
    { content_type: 'text/html' },
    { expires_at: new Date(Date.now() + 3_600_000).toISOString() },
  );
  expect(err.match(/(?<=its key has ).*(?=;)/g)).toEqual([
    'another value',
    'another content type',
    'another expiry',
  ]);
});

it('says that a query omits a value that is not JSON', async () => {
  await holdfast('put', 'a', 'plain text', '-k', keyspace);
  const { err } = await holdfast('query', `SELECT * FROM ${keyspace}`, '--format', 'ndjson');
  expect(err).toContain('omits the values that are not JSON (1)');
});

it.each([
  ['only documents', ''],
  ['a row of text after many documents', '{"key":"a/9 text","text":"x"}\n'],
])('copies a listing with %s into a file as it prints its rows', async (_, other) => {
  const documents = Array.from(
    { length: 300 },
    (__, n) => `{"key":"${n % 3 ? 'a/' : 'b'}${n}","value":{"é":${n}}}\n`,
  );
  await load('rows.ndjson', documents.join('') + other);
  const file = join(folder, `${keyspace}-export.ndjson`);
  const { out } = await holdfast('export', file, '-k', keyspace, '--prefix', 'a/', '--json');
  expect(JSON.parse(out)).toEqual({ rows: other === '' ? 200 : 201 });
  expect(readFileSync(file, 'utf8')).toBe(
    (await holdfast('export', '-', '-k', keyspace, '--prefix', 'a/')).out,
  );
});
