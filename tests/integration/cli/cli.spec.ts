import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { existsSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { FULL_SCALE_ONLY } from '@holdfast/io/test-scale';
import { until } from '@holdfast/launcher';
import { wallMsOfRevision } from '@holdfast/wire';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { PROMPT_HELP } from '../../../apps/cli/src/query/prompt-help.ts';
import { WAIT_MS_MAX, scaledCluster, type LaunchedCluster } from '../../framework/launched-cluster.ts';
import { command, type Ended, type Running, startCommand } from '../../framework/command.ts';
import { WAYS } from '../../framework/gateway-cluster.ts';

const openCluster = scaledCluster();

const folder = mkdtempSync(join(tmpdir(), 'holdfast-cli-'));
const file = (name: string): string => join(folder, name);
let cluster: LaunchedCluster;
beforeAll(async () => {
  cluster = await openCluster();
});
afterAll(async () => {
  rmSync(folder, { recursive: true, force: true });
});

const start = (
  args: readonly string[],
  environment: Readonly<Record<string, string>> = {},
  input = '',
): Running => startCommand(folder, args, environment, input);

const overHttp = (): Record<string, string> => ({
  HOLDFAST_URL: cluster.gatewayUrl,
  HOLDFAST_TOKEN: cluster.rootKey,
});
const overTcp = (): Record<string, string> => cluster.nodesEnvironment;

describe.each(WAYS)('over %s', (scheme) => {
  const environment = scheme === 'http://' ? overHttp : overTcp;
  const prefix = `${scheme.slice(0, 4)}/`;
  const holdfast = (...args: readonly string[]): Promise<Ended> => command(args, environment());
  const done = async (...args: readonly string[]): Promise<string> => {
    const { code, out, err } = await holdfast(...args);
    expect({ code, err }).toEqual({ code: 0, err: '' });
    return out;
  };

  it('points out that a JSON document is stored as text, and rejects options that contradict each other', async () => {
    const key = `${prefix}document`;
    expect(await holdfast('put', key, '{"a":1}')).toMatchObject({
      code: 0,
      err: expect.stringContaining('--content-type application/json') as string,
    });
    await done('put', key, '{"a":1}', '--content-type', 'text/plain');
    for (const options of [
      ['--file', 'any'],
      ['--if-absent', '--if-revision', '1'],
      ['--ttl', '0s'],
    ])
      expect((await holdfast('put', key, 'other', ...options)).code).toBe(2);
    expect(await done('get', key)).toBe('{"a":1}');
    await done('del', key);
  });

  it('splits, lists, explains and merges ranges', FULL_SCALE_ONLY, async () => {
    const key = `${prefix}bound`;
    const begins = async (): Promise<boolean> => (await done('range', 'list')).includes(`default/${key}`);
    await done('range', 'split', 'default', key, '--deadline-ms', '60000');
    await expect.poll(begins).toBe(true);
    const explain = (): Promise<string> => done('range', 'explain', 'default', `${key}+`);
    expect(await explain()).toContain(`default/${key}`);
    await expect
      .poll(explain)
      .toMatch(/Last decision, at \d{4}-\S+Z: it was split, because it was requested/);
    expect((await holdfast('range', 'move', 'default', key, '1,2,9')).err).toContain('HF_BAD_REQUEST');
    await expect.poll(async () => (await holdfast('range', 'merge', 'default', key)).code).toBe(0);
    await expect.poll(begins).toBe(false);
    await expect.poll(explain).toContain('it was merged, because it was requested');
  });

  it('reads a value from a pipe that cannot hold all of it at once', FULL_SCALE_ONLY, async () => {
    const value = 'x'.repeat(1_000_000);
    expect(await start(['put', `piped-${prefix}`], environment(), value).ended).toMatchObject({ code: 0 });
    expect((await done('get', `piped-${prefix}`)).length).toBe(value.length);
    await done('del', `piped-${prefix}`);
  });

  it('does not take a scalar for a patch', async () => {
    expect(await holdfast('patch', `scalar-${prefix}`, 'null', '--create')).toMatchObject({
      code: 2,
      out: '',
    });
  });

  it('shows the rows of an applied statement that CSV cannot represent', async () => {
    await done('patch', `csv-${prefix}`, '{"s":"\\ud83d"}', '--create');
    const statement = `DELETE FROM "default" WHERE _key = 'csv-${prefix}' RETURNING s`;
    const { code, err } = await holdfast('query', statement, '--format', 'csv');
    expect([code, err]).toEqual([1, expect.stringMatching(/^\{"s":"\\ud83d"\}\n.*outcome: applied/)]);
  });

  it('runs the statements between BEGIN and COMMIT as one transaction', async () => {
    const insert = (key: string): string =>
      `INSERT INTO "default" (_key, n) VALUES ('${prefix}list/${key}', 1);\n`;
    const count = `SELECT COUNT(*) AS n FROM "default" WHERE _key LIKE '${prefix}list/%';\n`;
    const script = `BEGIN;\n${insert('a')}${count}COMMIT;\nBEGIN;\n${insert('b')}${insert('a')}COMMIT;\n${insert('c')}`;
    const { code, out, err } = await start(['query', '--json'], environment(), script).ended;
    expect([code, out.split('\n')[1]]).toEqual([1, '{"n":1}']);
    expect(err).toContain('nothing was applied');
    expect(await done('query', count, '--json')).toBe('{"n":1}\n');
  });

  it('does not report success for statements that a closed pipe has cut short', FULL_SCALE_ONLY, async () => {
    const running = start(['query'], environment(), 'SELECT COUNT(*) FROM "default";\n'.repeat(20));
    running.process.stdout?.destroy();
    expect(await running.ended).toMatchObject({ code: 2, err: expect.stringContaining('interrupted') });
  });

  it(
    'reports the rows that a statement has changed before one of its pages failed',
    FULL_SCALE_ONLY,
    async () => {
      const name = `partial-${scheme.slice(0, 4)}`;
      await done('keyspace', 'create', name);
      const rows = Array.from({ length: 1500 }, (_, i) =>
        JSON.stringify({ key: `k${1000 + i}`, value: { s: 'a' } }),
      );
      const last = JSON.stringify({ key: 'z', value: { s: 'a'.repeat(900_000) } });
      const load = ['import', '-', '-k', name, '--format', 'ndjson', '--deadline-ms', '60000'];
      expect(await start(load, environment(), [...rows, last].join('\n')).ended).toMatchObject({ code: 0 });
      const statement = `UPDATE "${name}" SET n = 1 WHERE LOWER(LOWER(LOWER(LOWER(LOWER(s))))) <> ''`;
      expect(await holdfast('query', statement, '--no-atomic', '--deadline-ms', '60000')).toMatchObject({
        code: 5,
        out: expect.stringMatching(/^[1-9]\d* rows changed/),
      });
      await holdfast('keyspace', 'delete', name, '--yes');
    },
  );

  it('says that a change needs a new idempotency key after a row has failed', async () => {
    const name = `failing-${scheme.slice(0, 4)}`;
    await done('keyspace', 'create', name);
    const rows = Array.from({ length: 502 }, (_, i) => `('k${1000 + i}', ${i === 501 ? "'text'" : 0})`);
    await done('query', `INSERT INTO "${name}" (_key, n) VALUES ${rows.join()}`);
    const update = `UPDATE "${name}" SET n = n + 1 WHERE TRUE`;
    const { err } = await holdfast('query', update, '--no-atomic', '--idempotency-key', name);
    expect(err).toContain('with a new --idempotency-key and --cursor=');
    await done('keyspace', 'delete', name, '--yes');
  });

  it('runs the examples in the help of the prompt', async () => {
    await done('keyspace', 'create', 'help_users');
    const examples = PROMPT_HELP.split('\n').filter((line) => line.endsWith(';'));
    expect(examples).toHaveLength(7);
    for (const text of examples) await done('query', text.replace('users', 'help_users'));
    await done('keyspace', 'delete', 'help_users', '--yes');
  });

  it('reads the state at a time', async () => {
    const key = `${prefix}timed`;
    const { revision } = JSON.parse(await done('put', key, 'old', '--json')) as { revision: number };
    await done('del', key);
    const at = ['--at', new Date(wallMsOfRevision(revision)).toISOString()];
    expect(await done('get', key, ...at)).toBe('old');
    expect(await done('scan', key, ...at)).toBe(`${key}\told\n`);
    expect(await done('query', 'SELECT _key FROM default WHERE _key = $1', key, ...at)).toContain(key);
    expect((await holdfast('get', key, '--at', '30d ago')).err).toContain('HF_COMPACTED');
    expect((await holdfast('get', key, ...at, '--revision', '1')).code).toBe(2);
  });

  it('puts, gets, counts and deletes', async () => {
    const key = `${prefix}..`;
    expect(await done('put', key, 'a value')).toMatch(/^revision \d+\n$/);
    expect(await done('get', key)).toBe('a value');
    const shown = JSON.parse(await done('get', key, '--json')) as { revision: number };
    expect(shown).toMatchObject({ key, text: 'a value', content_type: 'text/plain; charset=utf-8' });
    const stale = await holdfast('put', key, 'x', '--if-revision', String(shown.revision - 1));
    expect(stale).toMatchObject({ code: 1, err: expect.stringContaining('HF_PRECONDITION_FAILED') });
    expect((await holdfast('put', key, 'x', '--if-absent')).code).toBe(1);
    await done('put', key, 'newer', '--if-revision', String(shown.revision));
    expect(await done('incr', `${prefix}n`)).toBe('1\n');
    expect(JSON.parse(await done('incr', `${prefix}n`, '41', '--json'))).toMatchObject({ value: 42 });
    await done('del', key);
    expect(await holdfast('get', key)).toMatchObject({
      code: 3,
      out: '',
      err: expect.stringContaining('HF_KEY_NOT_FOUND'),
    });
    expect((await holdfast('get', key, '-k', 'nowhere')).code).toBe(3);
    const refused = await holdfast('get', key, '--json');
    expect(JSON.parse(refused.err)).toMatchObject({ code: 'HF_KEY_NOT_FOUND', outcome: 'not_applied' });
  });

  it('takes values from standard input and files, byte for byte', async () => {
    const bytes = Buffer.from(Array.from({ length: 256 }, (_, i) => i));
    writeFileSync(file('bytes'), bytes);
    await done('put', `${prefix}file`, '--file', file('bytes'), '--content-type', 'application/octet-stream');
    expect(JSON.parse(await done('get', `${prefix}file`, '--json'))).toMatchObject({
      base64: bytes.toString('base64'),
    });
    const { code } = await start(['put', `${prefix}in`], environment(), 'from standard input').ended;
    expect(code).toBe(0);
    expect(await done('get', `${prefix}in`)).toBe('from standard input');
  });

  it('scans in order', async () => {
    for (const i of [2, 1, 3])
      await done('put', `${prefix}scan/${i}`, `{"i":${i}}`, '--content-type', 'application/json');
    expect(await done('scan', `${prefix}scan/`)).toBe(
      [1, 2, 3].map((i) => `${prefix}scan/${i}\t{"i":${i}}\n`).join(''),
    );
    expect(await done('scan', `${prefix}scan/`, '--reverse', '--limit', '2', '--keys-only')).toBe(
      `${prefix}scan/3\n${prefix}scan/2\n`,
    );
    const rows = (await done('scan', '--start', `${prefix}scan/2`, '--end', `${prefix}scan/3`, '--json'))
      .trim()
      .split('\n');
    expect(rows.map((row) => JSON.parse(row) as object)).toMatchObject([
      { key: `${prefix}scan/2`, value: { i: 2 } },
    ]);
  });

  it('watches, and goes on where it stopped', async () => {
    const watch = start(['watch', `${prefix}watch/`, '--json', '--limit', '3'], environment());
    // A watch without a beginning tells what happens once it stands: something is written until it does.
    const stop = { ended: false };
    void watch.ended.then(() => (stop.ended = true));
    for (let i = 0; !stop.ended; i++) await done('put', `${prefix}watch/${i}`, `value ${i}`);
    const events = (await watch.ended).out.trim().split('\n');
    const seen = events.map((line) => JSON.parse(line) as { key: string; resume: number });
    expect(seen).toHaveLength(3);
    expect(seen[0]).toMatchObject({ type: 'put', text: expect.stringMatching(/^value \d+$/) as string });
    await done('del', `${prefix}watch/0`);
    const last = seen[1];
    const rest = await done(
      'watch',
      `${prefix}watch/`,
      '--from',
      String(last?.resume),
      '--limit',
      '1',
      '--json',
    );
    expect(JSON.parse(rest)).toMatchObject({ key: seen[2]?.key });
  });

  it('exports what it has imported, and goes on where it stopped', FULL_SCALE_ONLY, async () => {
    const name = file(`${prefix.slice(0, -1)}-in.ndjson`);
    const lines = Array.from(
      { length: 2500 },
      (_, i) =>
        `{"key":"${prefix}rows/${String(i).padStart(5, '0')}","value":{"i":${i},"n":12345678901234567890}}\n`,
    );
    writeFileSync(name, lines.join(''));
    expect(await done('import', name)).toBe('2500 rows written\n');
    const out = file(`${prefix.slice(0, -1)}-out.ndjson`);
    expect(await done('export', out, '--prefix', `${prefix}rows/`)).toBe(`2500 rows written to ${out}\n`);
    const whole = readFileSync(out, 'utf8');
    expect(whole.match(/"n":12345678901234567890/g)).toHaveLength(2500);
    expect((await holdfast('export', out)).code).toBe(2);
    // As an interruption leaves it: in the middle of a row.
    writeFileSync(out, whole.slice(0, Math.floor(whole.length / 2)));
    expect((await holdfast('export', out, '--prefix', `${prefix}other/`, '--resume')).code).toBe(2);
    writeFileSync(`${out}.export`, JSON.stringify({ keyspace: 'default', prefix: `${prefix}rows/` }));
    expect((await holdfast('export', out, '--resume')).code).toBe(2);
    await done('export', out, '--prefix', `${prefix}rows/`, '--resume');
    expect(readFileSync(out, 'utf8')).toBe(whole);
    expect(JSON.parse(await done('import', out, '--json'))).toEqual({
      rows: 2500,
      written: 2500,
      refused: 0,
      expired: 0,
    });
  });

  it('reads and writes CSV', async () => {
    const rows = ['key,value', `${prefix}csv/1,plain`, `${prefix}csv/2,"with, ""quotes"" and`, 'a line"'];
    writeFileSync(file('in.csv'), `${rows.join('\n')}\n`);
    await done('import', file('in.csv'));
    expect(await done('get', `${prefix}csv/2`)).toBe('with, "quotes" and\na line');
    const out = file(`${prefix.slice(0, -1)}-out.csv`);
    await done('export', out, '--prefix', `${prefix}csv/`);
    const whole = readFileSync(out, 'utf8');
    writeFileSync(out, whole.slice(0, -8));
    await done('export', out, '--prefix', `${prefix}csv/`, '--resume');
    expect(readFileSync(out, 'utf8')).toBe(whole);
    writeFileSync(out, 'no export');
    expect((await holdfast('export', out, '--resume')).code).toBe(2);
    expect(readFileSync(out, 'utf8')).toBe('no export');
    writeFileSync(out, '');
    await done('export', out, '--prefix', `${prefix}csv/`, '--resume');
    expect(readFileSync(out, 'utf8')).toBe(whole);
  });

  it('imports, exports and queries plain documents, and reports the lines that it rejects', async () => {
    const keyspace = `documents_${scheme.slice(0, 4)}`;
    await done('keyspace', 'create', keyspace);
    const [input, report] = [file(`${keyspace}.json`), file(`${keyspace}.rejected`)];
    const documents = ['{"id":12345678901234567890,"p":1.10}', '{"id":"b","s":"7"}'];
    const rejected = [`{"id":"${'k'.repeat(5000)}"}`, '{"p":1}', '{"id":x}'];
    writeFileSync(input, `[${[documents[0], ...rejected, documents[1]].join(',\n')}]`);
    const imported = await holdfast('import', input, '-k', keyspace, '--key', 'id', '--report', report);
    expect(imported).toMatchObject({ code: 1, out: '2 rows written, 3 refused\n' });
    expect(readFileSync(report, 'utf8').match(/"line":\d+,"code":"\w+"/g)).toEqual([
      '"line":2,"code":"HF_KEY_TOO_LARGE"',
      '"line":3,"code":"HF_BAD_REQUEST"',
      '"line":4,"code":"HF_BAD_REQUEST"',
    ]);
    expect(await done('export', '-', '-k', keyspace, '--key', 'id')).toBe(`${documents.join('\n')}\n`);
    const query = (text: string, format: string): Promise<string> =>
      holdfast('query', text, '--format', format, '--raw').then(({ out }) => out);
    expect(await query(`SELECT p, s FROM ${keyspace}`, 'csv')).toBe('p,s\n1.10,\n,"7"\n');
    expect(await query(`SELECT s, x, p FROM ${keyspace}`, 'csv')).toBe('s,x,p\n,,1.10\n"7",,\n');
    expect(await query(`SELECT s AS t, _key FROM ${keyspace} WHERE FALSE`, 'csv')).toBe('t,_key\n');
    expect(await query(`SELECT * FROM ${keyspace} WHERE FALSE`, 'csv')).toBe('_key,_value\n');
    expect(
      await holdfast('query', `DELETE FROM ${keyspace} WHERE FALSE RETURNING s`, '--format', 'csv'),
    ).toMatchObject({ out: '\uFEFFs\n' });
    await done('export', file(`${keyspace}-rows.json`), '-k', keyspace);
    expect(JSON.parse(await query(`DELETE FROM ${keyspace} WHERE TRUE RETURNING s`, 'json'))).toEqual([
      {},
      { s: '7' },
    ]);
    expect(await holdfast('query', `DELETE FROM ${keyspace} WHERE TRUE`, '--format', 'json')).toMatchObject({
      out: '[]\n',
      err: '0 rows changed\n',
    });
    expect(await done('import', file(`${keyspace}-rows.json`), '-k', keyspace)).toBe('2 rows written\n');
    await done('keyspace', 'delete', keyspace, '--yes');
  });

  it('writes nothing of an export with --key that has an expiring row', async () => {
    const keyspace = `expiring_${scheme.slice(0, 4)}`;
    await done('keyspace', 'create', keyspace);
    const json = ['-k', keyspace, '--content-type', 'application/json'];
    await done('put', 'a', JSON.stringify({ text: 'x'.repeat(300_000) }), ...json);
    await done('put', 'b', '{}', ...json, '--ttl', '1h');
    const partial = file(`${keyspace}.ndjson`);
    for (const target of ['-', partial]) {
      const { out, err } = await holdfast('export', target, '-k', keyspace, '--key', 'id');
      expect([out.length, err]).toEqual([0, expect.stringContaining('the row "b" expires')]);
    }
    expect(existsSync(partial)).toBe(false);
    await done('keyspace', 'delete', keyspace, '--yes');
  });

  it('replaces no row without --overwrite, and takes equal rows for written', async () => {
    const keyspace = `existing_${scheme.slice(0, 4)}`;
    await done('keyspace', 'create', keyspace);
    await done('put', 'a', '{ "id": "a", "n": 1 }', '-k', keyspace, '--content-type', 'application/json');
    await done('put', 'b', 'other', '-k', keyspace);
    const input = file(`${keyspace}.ndjson`);
    writeFileSync(input, ['a', 'b', 'c'].map((id) => `{"id":"${id}","n":1}\n`).join(''));
    const load = (...more: string[]) => holdfast('import', input, '-k', keyspace, '--key', 'id', ...more);
    const read = async (key: string) => (await holdfast('get', key, '-k', keyspace)).out;
    expect(await load()).toMatchObject({
      code: 1,
      out: '2 rows written, 1 refused\n',
      err: expect.stringMatching(/^line 2: .*--overwrite/),
    });
    expect(await load('--allow-repeated-keys')).toMatchObject({
      code: 2,
      err: expect.stringContaining('--overwrite'),
    });
    expect([await read('b'), await read('c')]).toEqual(['other', '{"id":"c","n":1}']);
    expect(await load('--overwrite')).toMatchObject({ code: 0, out: '3 rows written\n' });
    expect(await read('b')).toBe('{"id":"b","n":1}');
    expect(await load()).toMatchObject({ code: 0, out: '3 rows written\n' });
  });

  it('imports rows that take over the unique values of earlier rows', FULL_SCALE_ONLY, async () => {
    const keyspace = `handover_${scheme.slice(0, 4)}`;
    await done('keyspace', 'create', keyspace);
    await done('query', `CREATE UNIQUE INDEX e ON ${keyspace} (e)`);
    const importShifted = (shift: number, more = ''): ReturnType<typeof holdfast> => {
      const input = file(`${keyspace}-${shift}.ndjson`);
      const lines = Array.from({ length: 30 }, (_, i) => `{"id":"k${99 - i}","e":${i - shift}}\n`);
      writeFileSync(input, lines.join('') + more);
      return holdfast('import', input, '-k', keyspace, '--key', 'id', '--overwrite');
    };
    expect(await importShifted(0)).toMatchObject({ out: '30 rows written\n' });
    expect(await importShifted(1)).toMatchObject({ out: '30 rows written\n' });
    expect(await importShifted(1, '{"id":"twin","e":5}')).toMatchObject({
      out: '30 rows written, 1 refused\n',
      err: expect.stringContaining('line 31: HF_NOT_UNIQUE: index e; the row "k93" has the value') as string,
    });
    const put = await holdfast(
      'put',
      'twin',
      '{"e":5}',
      '-k',
      keyspace,
      '--content-type',
      'application/json',
    );
    expect(put.err).toContain('the row "k93" has the value');
    await done('keyspace', 'delete', keyspace, '--yes');
  });

  it('queries, by an index that it makes, checks and deletes', async () => {
    const keyspace = `query-${scheme.slice(0, 4)}`;
    await command(['keyspace', 'create', keyspace], overHttp());
    for (const [key, city, age] of [
      ['1', 'Bern', 36],
      ['2', 'Basel', 17],
      ['3', 'Bern', 52],
    ]) {
      const value = JSON.stringify({ city, age, id: 1 }).replace('"id":1', '"id":12345678901234567890');
      await done('put', `u/${key}`, value, '-k', keyspace, '--content-type', 'application/json');
    }
    expect(await done('index', 'create', keyspace, 'by-city', 'city', 'age:desc')).toContain('city age:desc');
    expect(JSON.parse(await done('index', 'show', keyspace, 'by-city', '--json'))).toMatchObject({
      state: 'ready',
      fields: [
        { path: 'city', order: 'asc' },
        { path: 'age', order: 'desc' },
      ],
    });
    expect(await done('index', 'rebuild', keyspace, 'by-city')).toContain('ready');
    expect(await done('index', 'verify', keyspace, 'by-city')).toBe('3 rows and 3 entries compared\n');
    const text = `SELECT _key, age, id FROM "${keyspace}" WHERE city = $1 AND age > $2`;
    expect(await done('query', text, 'Bern', '40')).toBe('_key  age  id\nu/3   52   12345678901234567890\n');
    expect(await done('query', text, 'Bern', '40', '--json')).toBe(
      '{"_key":"u/3","age":52,"id":12345678901234567890}\n',
    );
    expect(await done('query', `EXPLAIN ${text}`, 'Bern', '40')).toMatch(/^merge\n {2}range 1\n/);
    expect(await done('query', `UPDATE "${keyspace}" SET age = 18 WHERE age = 17`)).toBe('1 row changed\n');
    const piped = `SELECT COUNT(*) AS n\nFROM "${keyspace}";\n\nSELECT MAX(age) AS age FROM "${keyspace}"`;
    expect(await start(['query'], environment(), piped).ended).toMatchObject({
      code: 0,
      out: 'n\n3\nage\n52\n',
    });
    const wrong = await start(['query'], environment(), `SELEC;\n${piped}`).ended;
    expect(wrong).toMatchObject({ code: 1, out: '', err: expect.stringContaining('line 1, column 1') });
    const script = `UPDATE "${keyspace}" SET age = city + 1 WHERE TRUE;\nDELETE FROM "${keyspace}" WHERE TRUE;`;
    expect(await start(['query'], environment(), script).ended).toMatchObject({
      code: 1,
      out: '0 rows changed\n',
    });
    const keyed = await start(['query', '--idempotency-key', 'k'], environment(), script).ended;
    expect(keyed).toMatchObject({ code: 2, out: '' });
    await done('index', 'delete', keyspace, 'by-city');
    expect((await holdfast('index', 'show', keyspace, 'by-city')).code).toBe(3);
    expect(JSON.parse(await done('index', 'list', keyspace, '--json'))).toEqual([]);
  });

  it('administers keyspaces, and prints them as the HTTP API does', FULL_SCALE_ONLY, async () => {
    const name = `spare-${scheme.slice(0, 4)}`;
    const ofApi = async (path: string): Promise<string> => {
      const headers = { authorization: `Bearer ${cluster.rootKey}` };
      return `${await (await fetch(`${cluster.gatewayUrl}/v1/keyspaces/${name}${path}`, { headers })).text()}\n`;
    };
    await done('keyspace', 'create', name, '--leaderless', '--write', '2', '--default-ttl', '1h');
    const updated = await done('keyspace', 'update', name, '--key-bytes-max', '99', '--json');
    expect(updated).toBe(await ofApi('?settings'));
    expect(JSON.parse(updated)).toMatchObject({ default_ttl_ms: 3_600_000, key_bytes_max: 99 });
    expect(await done('keyspace', 'list')).toMatch(
      new RegExp(`${name} +active +0 +0B +3600000 +99 +none +default`),
    );
    expect(await done('keyspace', 'status', name)).toMatch(/^NODE .*(\n\d .*){3}\n$/);
    expect(await holdfast('keyspace', 'delete', name)).toMatchObject({
      code: 2,
      err: expect.stringContaining('--yes') as string,
    });
    expect(await done('keyspace', 'delete', name, '--yes')).toContain('deleting');
    expect((await holdfast('keyspace', 'describe', name)).code).toBe(3);
  });

  it('imports with the default time to live, unless a row has an expiry of its own or says that it has none', async () => {
    const keyspace = ['--keyspace', `expiring-${scheme.length}`];
    await done('keyspace', 'create', keyspace[1], '--default-ttl', '1h');
    const files = {
      'written.ndjson':
        '{"key":"default/written","text":"x"}\n{"key":"never/null","text":"x","expires_at":null}\n',
      'exported.ndjson': '{"key":"never/exported","revision":7,"text":"x"}\n',
      'written.csv': 'key,value\ndefault/csv,x\n',
      'exported.csv': 'key,value,content_type,encoding,expires_at\nnever/csv,x,,,\n',
      'documents.csv': 'id,n\ndefault/document,1\n',
    };
    for (const [name, text] of Object.entries(files)) {
      writeFileSync(file(name), text);
      const key = name === 'documents.csv' ? ['--key', 'id'] : [];
      expect(await holdfast('import', file(name), ...keyspace, ...key)).toMatchObject({ code: 0 });
    }
    const rows = (await holdfast('export', '-', ...keyspace)).out
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line));
    expect(rows).toHaveLength(6);
    for (const row of rows)
      expect([row.key, 'expires_at' in row]).toEqual([row.key, row.key.startsWith('default/')]);
    expect(
      await holdfast('export', '-', ...keyspace, '--prefix', 'default/doc', '--key', 'id'),
    ).toMatchObject({
      code: 2,
      err: expect.stringContaining('"default/document" expires'),
    });
  });

  it('imports a time of expiry', async () => {
    const expiresAtMs = Date.now() + 3_600_000;
    const row = { key: 'expiring', text: 'x', expires_at: new Date(expiresAtMs).toISOString() };
    writeFileSync(file('expiring.ndjson'), `${JSON.stringify(row)}\n`);
    await done('import', file('expiring.ndjson'));
    const stored = JSON.parse((await holdfast('export', '-', '--prefix', 'expiring')).out) as typeof row;
    await done('del', 'expiring');
    // A gateway takes only durations.
    expect(Math.abs(Date.parse(stored.expires_at) - expiresAtMs)).toBeLessThanOrEqual(
      scheme === 'http://' ? 60_000 : 0,
    );
  });

  it('measures', FULL_SCALE_ONLY, async () => {
    const args = ['bench', '--seconds', '1', '--clients', '8', '--keys', '100', '--json'];
    const put = JSON.parse(await done(...args, '--workload', 'put')) as { operations: number };
    expect(put.operations).toBeGreaterThan(0);
    expect(JSON.parse(await done(...args))).toMatchObject({ workload: 'mixed', clients: 8, failures: {} });
  });
});

describe('an import', () => {
  const holdfast = (...args: readonly string[]): Promise<Ended> => command(args, overHttp());

  it(
    'that is interrupted goes on, and writes nothing twice that it has passed',
    FULL_SCALE_ONLY,
    async () => {
      const count = 4000;
      const lines = Array.from(
        { length: count },
        (_, i) => `{"key":"resume/${String(i).padStart(5, '0')}","text":"${i}"}\n`,
      );
      writeFileSync(file('resume.ndjson'), lines.join(''));
      const first = start(['import', 'resume.ndjson', '--rate', '1000'], overHttp());
      await until('a checkpoint', WAIT_MS_MAX, () => statSync(file('resume.ndjson.import')).size > 0);
      first.process.kill('SIGINT');
      const interrupted = await first.ended;
      expect(interrupted.code).toBe(2);
      const before = Number(/after (\d+) rows/.exec(interrupted.err)?.[1]);
      expect(before).toBeGreaterThan(0);
      expect(before).toBeLessThan(count);
      const second = await holdfast('import', file('resume.ndjson'), '--resume', '--json');
      expect(JSON.parse(second.out)).toEqual({
        rows: count,
        written: count - before,
        refused: 0,
        expired: 0,
      });
      const { out } = await holdfast('scan', 'resume/', '--keys-only');
      expect(out.trim().split('\n')).toHaveLength(count);
      expect((await holdfast('import', file('resume.ndjson'), '--resume')).err).toContain(
        'nothing to resume',
      );
    },
  );

  it('names invalid and rejected rows, and reports their number at the end', async () => {
    writeFileSync(file('bad.ndjson'), '{"key":"ok","text":"x"}\nnot a row\n');
    expect(await holdfast('import', file('bad.ndjson'))).toMatchObject({
      code: 2,
      err: expect.stringContaining('line 2'),
    });
    writeFileSync(
      file('large.ndjson'),
      `{"key":"${'k'.repeat(5000)}","text":"x"}\n{"key":"ok","text":"y"}\n`,
    );
    const large = await holdfast('import', file('large.ndjson'));
    // A key that no cluster takes makes its whole batch a bad request, or is refused by itself.
    expect(large.code).toBe(1);
    expect(large.err).toContain('HF_KEY_TOO_LARGE');
  });

  it(
    'stops instead of sending a write again whose first request could still arrive',
    FULL_SCALE_ONLY,
    async () => {
      const keys = new Set<unknown>();
      await using silent = createServer(
        ({ method, headers }) => method === 'PUT' && keys.add(headers['idempotency-key']),
      );
      await once(silent.listen(0, '127.0.0.1'), 'listening');
      writeFileSync(file('late.ndjson'), '{"key":"late","text":"x"}\n');
      const url = `http://127.0.0.1:${(silent.address() as AddressInfo).port}`;
      const { code, err } = await holdfast(
        'import',
        file('late.ndjson'),
        '--url',
        url,
        '--deadline-ms',
        '2000',
      );
      silent.closeAllConnections();
      expect([code, keys.size], err).toEqual([69, 1]);
    },
  );

  it('stops when its token is rejected, and counts no row as done', FULL_SCALE_ONLY, async () => {
    writeFileSync(file('token.ndjson'), '{"key":"token/1","text":"x"}\n{"key":"token/2","text":"y"}\n');
    const refused = await holdfast('import', file('token.ndjson'), '--token', 'wrong', '--json');
    expect(refused.code).toBe(4);
    expect(JSON.parse(refused.err)).toMatchObject({
      code: 'HF_UNAUTHENTICATED',
      request_id: expect.any(String) as string,
    });
    expect((await holdfast('import', file('token.ndjson'), '--resume')).err).toContain('nothing to resume');
  });
});

it('keeps the progress of a restore that a unique value has stopped', async () => {
  const run = (...args: readonly string[]): Promise<Ended> =>
    command(args, { ...cluster.nodesEnvironment, ...overHttp() });
  const put = (key: string, seat: number): Promise<Ended> =>
    run('put', key, `{"seat":${seat}}`, '-k', 'seats', '--content-type', 'application/json');
  await run('keyspace', 'create', 'seats');
  await run('query', 'CREATE UNIQUE INDEX by_seat ON seats (seat)');
  await put('a', 1);
  await run('backup', 'create', '--to', file('seats'));
  await put('a', 2);
  await put('b', 1);
  const restore = ['backup', 'restore', file('seats'), '--keyspace', 'seats', '--overwrite'];
  expect((await run(...restore)).err).toContain('HF_NOT_UNIQUE');
  await put('b', 3);
  expect(await run(...restore, '--resume')).toMatchObject({ code: 0, out: '1 row restored\n' });
});

describe('access', () => {
  const root = (...args: readonly string[]): Promise<Ended> => command(args, overHttp());

  it('is given, listed, used up and taken back', async () => {
    const made = await root(
      'api-key',
      'create',
      '--tenant',
      'cli',
      '--name',
      'ci',
      '--grant',
      'write:default:cli/',
      '--expires-in',
      '1h',
    );
    const key = made.out.trim();
    expect(key).toMatch(/^hf_[0-9a-f]{16}_/);
    writeFileSync(file('token'), `${key}\n`);
    const asKey = (...args: readonly string[]): Promise<Ended> =>
      command([...args, '--token-file', file('token')], { HOLDFAST_URL: cluster.gatewayUrl });
    expect((await asKey('put', 'cli/1', 'x')).code).toBe(0);
    expect(await asKey('put', 'other', 'x')).toMatchObject({
      code: 4,
      err: expect.stringContaining('HF_FORBIDDEN'),
    });
    expect((await asKey('api-key', 'list')).code).toBe(4);
    expect((await root('api-key', 'list')).out).toContain('write:default:cli/');
    expect(JSON.parse((await asKey('usage', '--json')).out)).toMatchObject({
      tenant: 'cli',
      total: { puts: 1 },
    });
    expect((await root('usage', '--tenant', 'cli')).out).toContain('total');
    expect((await root('api-key', 'revoke', key.slice(0, 20))).out).toContain('revoked');
    expect(await asKey('get', 'cli/1')).toMatchObject({
      code: 4,
      err: expect.stringMatching(/HF_UNAUTHENTICATED.*\n.*HOLDFAST_TOKEN/),
    });
  });

  it('may come from a profile', async () => {
    const profiles = {
      default: { url: 'http://127.0.0.1:1' },
      here: { url: cluster.gatewayUrl, token: cluster.rootKey },
    };
    writeFileSync(file('config.json'), JSON.stringify({ profiles }));
    const environment = { HOLDFAST_CLI_CONFIG: file('config.json') };
    expect((await command(['put', 'profile', 'x', '--profile', 'here'], environment)).code).toBe(0);
    expect((await command(['get', 'profile'], { ...environment, HOLDFAST_PROFILE: 'here' })).out).toBe('x');
    const another = { ...environment, HOLDFAST_URL: profiles.default.url, HOLDFAST_TOKEN: 'another' };
    expect((await command(['get', 'profile', '--profile', 'here'], another)).out).toBe('x');
    expect((await command(['get', 'profile'], environment)).code).toBe(69);
    expect((await command(['get', 'profile', '--profile', 'gone'], environment)).code).toBe(2);
  });

  it('of the admin app is not taken from the environment for a named profile', async () => {
    const here = { url: cluster.gatewayUrl, token: cluster.rootKey };
    const profiles = { here, whole: { ...here, admin_url: cluster.adminUrl } };
    writeFileSync(file('config.json'), JSON.stringify({ profiles }));
    const environment = { HOLDFAST_CLI_CONFIG: file('config.json'), HOLDFAST_ADMIN: 'http://127.0.0.1:1' };
    expect((await command(['job', 'list', '--profile', 'whole'], environment)).code).toBe(0);
    expect((await command(['status', '--profile', 'here'], environment)).code).toBe(0);
    for (const args of [['job', 'list'], ['doctor']])
      expect(await command([...args, '--profile', 'here'], environment)).toMatchObject({
        code: 2,
        err: expect.stringContaining('the profile here has no admin_url'),
      });
  });
});

describe('the command', () => {
  it(
    'shows the cluster, by whatever address, in columns that programs can read',
    FULL_SCALE_ONLY,
    async () => {
      const { out } = await command(['status', '--admin', cluster.adminUrl], overHttp());
      expect(out).toContain('serving');
      for (const environment of [overHttp(), overTcp()]) {
        const { out: status, err } = await command(['status'], environment);
        expect(err).toBe('');
        const rows = status.split('\n').map((line) => line.split(/ +/));
        expect(rows[0]).toEqual(['NODE', 'STATE', 'CONNECTED', 'ADDRESS']);
        expect(rows.slice(1, 4).map(([id, state, connected]) => [id, state, connected])).toEqual(
          ['1', '2', '3'].map((id) => [id, 'voter', 'yes']),
        );
        expect(rows[5]).toEqual(['RANGE', 'LEADER']);
        expect(rows[6][1]).toMatch(/^[123]$/);
      }
    },
  );

  it('changes the members over a gateway, for administrators alone', FULL_SCALE_ONLY, async () => {
    const members = await command(['cluster', 'members', '--json'], overHttp());
    expect(JSON.parse(members.out)).toMatchObject({ members: [{ id: 1 }, { id: 2 }, { id: 3 }] });
    const stranger = ['cluster', 'remove', '9', '--wait', '0s'];
    const refused = await command(stranger, overHttp());
    expect(refused).toMatchObject({ code: 1, err: expect.stringContaining('node 9 is not a member') });
    const token = (await command(['api-key', 'create', '--tenant', 'x', '--grant', 'write:*'], overHttp()))
      .out;
    const asWriter = { ...overHttp(), HOLDFAST_TOKEN: token.trim() };
    expect((await command(stranger, asWriter)).code).toBe(4);
    expect((await command(['status'], asWriter)).code).toBe(0);
  });

  it('compacts a keyspace on every node, and keeps its values', FULL_SCALE_ONLY, async () => {
    const environment = { ...overHttp(), HOLDFAST_ADMIN: cluster.adminUrl };
    const holdfast = (...args: readonly string[]): Promise<Ended> => command(args, environment);
    await holdfast('keyspace', 'create', 'compacted');
    for (const args of [
      ['put', 'kept', 'old'],
      ['put', 'kept', 'new'],
      ['put', 'gone', 'x'],
      ['del', 'gone'],
    ])
      await holdfast(...args, '-k', 'compacted');
    const { code, out } = await holdfast('compact', 'compacted', '--json');
    expect(code).toBe(0);
    expect(JSON.parse(out)).toMatchObject({
      target: 'compaction/compacted',
      state: 'done',
      result: { nodes: 3 },
    });
    expect((await holdfast('scan', '-k', 'compacted')).out).toBe('kept\tnew\n');
  });

  it('finds nothing wrong with a gateway without a proxy', async () => {
    const { code, out } = await command(['doctor'], overHttp());
    expect(out).toMatch(/^(ok .*\n){4}$/);
    expect(code).toBe(0);
  });

  it('finds what a cluster for development lacks in production', FULL_SCALE_ONLY, async () => {
    const { code, out } = await command(['doctor', '--production', '--admin', cluster.adminUrl], overHttp());
    for (const item of [
      'https',
      'production mode',
      'mutual TLS',
      'node tokens',
      'metrics token',
      'encryption at rest',
    ])
      expect(out).toContain(`BAD   ${item}: `);
    for (const item of ['authentication', 'audit log']) expect(out).toContain(`ok    ${item}\n`);
    expect(code).toBe(1);
  });

  it(
    'ends with 2 when it is used wrongly, and with 0 when it is asked for help',
    FULL_SCALE_ONLY,
    async () => {
      for (const args of [
        [],
        ['nothing'],
        ['get'],
        ['get', 'k', '--consistency', 'some'],
        ['get', 'k', '-u', 'ftp://x'],
        ['put', 'k', 'v', '--ttl', '5'],
      ])
        expect(await command(args, {})).toMatchObject({ code: 2 });
      expect(await start(['--help']).ended).toMatchObject({
        code: 0,
        out: expect.stringContaining('69 no response'),
      });
    },
  );

  it('lets a reader stop reading', FULL_SCALE_ONLY, async () => {
    const many = start(['scan'], overHttp());
    many.process.stdout?.once('data', () => many.process.stdout?.destroy());
    expect((await many.ended).code).toBe(0);
  });
});

it('lists its commands in groups', async () => {
  const { out } = await command(['--help'], {});
  expect(out).toMatch(/Keys and queries:\n {2}get .*Queues and coordination:\n {2}queue .*Setup:/s);
  expect(out).not.toContain('Commands:');
});

it('creates a keyspace with a statement, and fills it from an export of MongoDB', async () => {
  const run = (...args: readonly string[]): Promise<Ended> => command(args, overHttp());
  expect(await run('query', 'CREATE KEYSPACE sales WITH (retention_ms = 900000);')).toMatchObject({
    code: 0,
  });
  const sales = [
    '{"_id":{"$oid":"65f1c0de0000000000000001"},"at":{"$date":"2026-03-01T09:00:05.1Z"},"total":{"$numberDecimal":"19.90"}}',
    '{"_id":{"$oid":"65f1c0de0000000000000002"},"at":{"$date":"2026-03-01T09:00:05Z"},"total":{"$numberDecimal":"0.20"}}',
  ];
  writeFileSync(file('sales.json'), sales.join('\n'));
  const given = ['import', file('sales.json'), '-k', 'sales'];
  expect((await run(...given, '--key', '_id.$oid')).err).toContain('--format mongodb');
  const imported = await run(...given, '--format', 'mongodb');
  expect(imported.out).toBe('2 rows written\n');
  expect(imported.err.match(/dates are stored as text/g)).toHaveLength(1);
  const filter = "SELECT _key FROM sales WHERE at = '2026-03-01T09:00:05.100000Z'::timestamptz";
  expect(JSON.parse((await run('query', '--json', filter)).out)).toEqual({
    _key: '65f1c0de0000000000000001',
  });
  const { out } = await run('query', '--json', 'SELECT SUM(total) AS total, MAX(at) AS last FROM sales');
  expect(JSON.parse(out)).toEqual({ total: 20.1, last: '2026-03-01T09:00:05.100Z' });

  writeFileSync(file('sales.json'), '{"_id":{"user":"ada","day":1}}');
  expect((await run(...given, '--format', 'mongodb')).err).toContain('--key _id.user,_id.day');
  expect((await run(...given, '--format', 'mongodb', '--key', '_id.user,_id.day')).out).toBe(
    '1 row written\n',
  );
});

it('runs statements on keyspaces that have comments', async () => {
  const script = [
    '/* The schema of the shop */',
    'CREATE KEYSPACE commented; -- orders',
    'ALTER /* ; */ KEYSPACE commented SET (retention_ms = 900000); /* 15 minutes */',
    'DROP -- for good',
    'KEYSPACE commented;',
  ];
  expect(await start(['query'], overHttp(), script.join('\n')).ended).toMatchObject({ code: 0, err: '' });
});
