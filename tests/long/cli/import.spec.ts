import { execFileSync } from 'node:child_process';
import { createWriteStream, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { ClientStore } from '../../../apps/cli/src/store/client-store.ts';
import { WAIT_MS_MAX, clusterOfFile, type LaunchedCluster } from '../../framework/launched-cluster.ts';
import { command, type Ended, startCommand } from '../../framework/command.ts';

const openCluster = clusterOfFile();

/** At this rate, a batch has one row, so rows are sent before the input ends. */
const PARTLY = ['--allow-repeated-keys', '--rate', '4'];
const DAY_MS = 24 * 60 * 60 * 1000;
const folder = mkdtempSync(join(tmpdir(), 'holdfast-import-'));
let cluster: LaunchedCluster;
beforeAll(async () => {
  cluster = await openCluster();
});
afterAll(() => rmSync(folder, { recursive: true, force: true }));

const overHttp = () => ({ HOLDFAST_URL: cluster.gatewayUrl, HOLDFAST_TOKEN: cluster.rootKey });
const overTcp = () => cluster.nodesEnvironment;
const inDays = (days: number): string => new Date(Date.now() + days * DAY_MS).toISOString();

function createFile(name: string, rows: readonly object[]): string {
  const path = join(folder, `${name}.ndjson`);
  writeFileSync(path, rows.map((row) => `${JSON.stringify(row)}\n`).join(''));
  return path;
}

function rewind(file: string, olderMs = 0): void {
  const kept = JSON.parse(readFileSync(`${file}.import`, 'utf8')) as { unconfirmed: { sinceMs: number } };
  kept.unconfirmed.sinceMs -= olderMs;
  writeFileSync(`${file}.import`, JSON.stringify({ ...kept, rows: 0 }));
}

describe.each([
  ['http', overHttp, overTcp],
  ['tcp', overTcp, overHttp],
] as const)('an import over %s', (name, environment, otherEnvironment) => {
  const holdfast = (...args: readonly string[]): Promise<Ended> => command(args, environment());

  /** Stores the rows, and leaves the checkpoint of an import that was killed before it could record that. */
  async function importPartly(keyspace: string, rows: readonly object[], ...more: string[]): Promise<string> {
    // A repeated key waits for the earlier rows, so they are stored when the invalid line stops the import.
    const repeated = { key: 'repeated', text: 'imported' };
    const file = createFile(keyspace, [...rows, repeated, repeated, repeated, {}]);
    expect((await holdfast('import', file, '-k', keyspace, ...PARTLY, ...more)).err).toContain('is no row');
    rewind(file);
    return file;
  }

  // Rows with an expiry are written separately.
  it.each([
    ['together', null],
    ['separately', inDays(1)],
  ])(
    'does not write rows %s again when it is resumed, and so keeps the changes of others',
    async (way, expiry) => {
      const keyspace = `resumed-${way}-${name}`;
      await holdfast('keyspace', 'create', keyspace);
      const file = await importPartly(keyspace, [
        { key: 'changed', text: 'imported' },
        { key: 'deleted', text: 'imported' },
        { key: 'expiring', text: 'imported', expires_at: expiry },
      ]);
      const get = async (key: string): Promise<string> => (await holdfast('get', key, '-k', keyspace)).out;
      await holdfast('put', 'changed', 'newer', '-k', keyspace);
      await holdfast('put', 'expiring', 'newer', '-k', keyspace);
      await holdfast('del', 'deleted', '-k', keyspace);
      const resume = ['import', file, '-k', keyspace, ...PARTLY, '--resume'];
      const read = (): Promise<string[]> => Promise.all(['changed', 'deleted', 'expiring'].map(get));

      expect((await command(resume, otherEnvironment())).err).toContain('another token, kind of address');
      expect((await holdfast(...resume)).err).toMatch(/^[^\n]*line 7 is no row/);
      expect(await read()).toEqual(['newer', '', 'newer']);

      rewind(file, DAY_MS);
      expect((await holdfast(...resume)).err).toMatch(/rows 1 to 5 may have been written.*--rewrite/);
      expect((await holdfast(...resume, '--rewrite')).err).toContain('is no row');
    },
  );

  it('writes to a leaderless keyspace, but repeats rows there only with --rewrite', async () => {
    const keyspace = `leaderless-${name}`;
    expect(await holdfast('keyspace', 'create', keyspace, '--leaderless')).toMatchObject({
      code: 0,
      err: '',
    });
    const rows = [{ key: 'a', text: 'imported' }];
    const whole = ['import', createFile('whole', rows), '-k', keyspace];
    expect((await holdfast(...whole)).err).toContain('add --overwrite');
    expect((await holdfast(...whole, '--overwrite')).out).toBe('1 row written\n');
    await holdfast('del', 'a', '-k', keyspace);
    const file = await importPartly(keyspace, rows, '--overwrite');
    const resume = ['import', file, '-k', keyspace, ...PARTLY, '--overwrite', '--resume'];
    expect((await holdfast(...resume)).err).toMatch(/leaderless.*--rewrite/);
    expect((await holdfast(...resume, '--rewrite')).err).toContain('is no row');
  });

  it('keeps all concurrent values of a key through an import and a resumed export', async () => {
    const keyspace = `concurrent-${name}`;
    const kind = ['--leaderless', '--values', 'concurrent', '--write', '3'];
    await holdfast('keyspace', 'create', keyspace, ...kind);
    const rows = ['a1', 'a2', 'a3', 'b4'].map((text) => ({ key: text[0], text }));
    expect(await holdfast('import', createFile(keyspace, rows), '-k', keyspace)).toMatchObject({
      code: 0,
      err: expect.stringContaining('does not replace') as string,
    });
    const file = join(folder, `${keyspace}-out.ndjson`);
    expect((await holdfast('export', file, '-k', keyspace)).err).toContain('keys with several values: 1.');
    const whole = readFileSync(file, 'utf8');
    expect(whole.match(/[ab]\d(?=")/g)).toEqual(['a1', 'a2', 'a3', 'b4']);
    writeFileSync(file, whole.slice(0, whole.indexOf('\n') + 20));
    await holdfast('export', file, '-k', keyspace, '--resume');
    expect(readFileSync(file, 'utf8')).toBe(whole);
  });

  it.each(['counter', 'set'])('refuses a keyspace of %ss, and warns of that in an export', async (values) => {
    const keyspace = `${values}-${name}`;
    await holdfast('keyspace', 'create', keyspace, '--leaderless', '--values', values);
    const err = expect.stringMatching(`has ${values}s, which an import cannot write.*backup`) as string;
    expect(await holdfast('export', '-', '-k', keyspace)).toMatchObject({ code: 0, err });
    const file = createFile(keyspace, [{ key: 'a', value: 1 }]);
    expect(await holdfast('import', file, '-k', keyspace)).toEqual({ code: 2, out: '', err });
    expect(existsSync(`${file}.import`)).toBe(false);
  });

  it('reads a named pipe, and fails if the keyspace is replaced before the end', async () => {
    const keyspace = `replaced-${name}`;
    await holdfast('keyspace', 'create', keyspace);
    const path = join(folder, keyspace);
    execFileSync('mkfifo', [path]);
    const { ended } = startCommand(folder, ['import', path, '-k', keyspace, ...PARTLY], environment());
    const pipe = createWriteStream(path);
    // The second row sends the batch of the first.
    pipe.write('{"key":"a","text":"x"}\n'.repeat(2));
    await expect
      .poll(async () => (await holdfast('get', 'a', '-k', keyspace)).out, { timeout: WAIT_MS_MAX })
      .toBe('x');
    expect(existsSync(`${path}.import`)).toBe(false);
    await holdfast('keyspace', 'delete', keyspace, '--yes');
    await holdfast('keyspace', 'create', keyspace);
    pipe.end();
    const err = expect.stringContaining('was deleted or replaced during the import') as string;
    expect(await ended).toMatchObject({ code: 2, out: '', err });
    expect((await holdfast('import', path, '--resume')).err).toContain('pipes cannot be resumed');
  });

  it('does not continue the scan of an export in another keyspace of the same name', async () => {
    const keyspace = `rescanned-${name}`;
    await holdfast('keyspace', 'create', keyspace);
    // A scan reads one page ahead.
    const rows = Array.from({ length: 2001 }, (_, i) => ({ key: `k${i}`, text: 'x' }));
    await holdfast('import', createFile(keyspace, rows), '-k', keyspace);
    const url = environment().HOLDFAST_URL;
    await using store = await ClientStore.open({ url, token: cluster.rootKey });
    const scan = store.scan(keyspace, { snapshot: false });
    await scan.next();
    await holdfast('keyspace', 'delete', keyspace, '--yes');
    await holdfast('keyspace', 'create', keyspace);
    const readRest = async (): Promise<void> => {
      for await (const row of scan) expect(row.bytes.toString()).toBe('x');
    };
    await expect(readRest()).rejects.toMatchObject({ code: 'HF_KEYSPACE_NOT_FOUND' });
  });

  it('keeps the first record of a key in a pipe, and refuses the others', async () => {
    const path = join(folder, `repeating-${name}`);
    execFileSync('mkfifo', [path]);
    const { ended } = startCommand(folder, ['import', path], environment());
    createWriteStream(path).end(
      gzipSync(['first', 'second'].map((text) => `{"key":"twice","text":"${text}"}\n`).join('')),
    );
    expect(await ended).toMatchObject({ code: 1, out: '1 row written, 1 refused\n' });
    expect((await holdfast('get', 'twice')).out).toBe('first');
  });

  it('skips and reports a line that is too long', async () => {
    const rows = [1, 9_000_000, 1].map((length, i) => ({ key: `long${i}`, text: 'x'.repeat(length) }));
    const file = createFile(`long-${name}`, rows);
    expect(await holdfast('import', file, '--report', `${file}.report`)).toMatchObject({
      code: 1,
      out: '2 rows written, 1 refused\n',
    });
    expect(JSON.parse(readFileSync(`${file}.report`, 'utf8'))).toMatchObject({ line: 2 });
  });

  it('counts expired rows, and rejects an expiry that is more than ten years away', async () => {
    const file = createFile(`expiries-${name}`, [
      { key: 'past', text: 'x', expires_at: inDays(-1) },
      { key: 'never', text: 'x', expires_at: null },
      { key: 'distant', text: 'x', expires_at: inDays(3651) },
    ]);
    expect(await holdfast('import', file)).toMatchObject({
      code: 1,
      out: '1 row written, 1 refused, 1 expired\n',
      err: expect.stringMatching(/line 3: .*expires_at is more than 3,650 days away/) as string,
    });
  });
});

it('resumes with another token after the first one was revoked', async () => {
  const holdfast = (...args: readonly string[]): Promise<Ended> => command(args, overHttp());
  await holdfast('keyspace', 'create', 'revoked');
  const token = (
    await holdfast('api-key', 'create', '--tenant', 'importer', '--grant', 'write:revoked:k')
  ).out.trim();
  const file = createFile(
    'revoked',
    Array.from({ length: 1000 }, (_, i) => ({ key: `k${i}`, text: 'x' })),
  );
  const args = ['import', file, '-k', 'revoked'];
  const { ended } = startCommand(folder, [...args, '--rate', '40', '--token', token], overHttp());
  await expect
    .poll(async () => (await holdfast('get', 'k0', '-k', 'revoked')).out, { timeout: WAIT_MS_MAX })
    .toBe('x');
  expect(JSON.parse(readFileSync(`${file}.import`, 'utf8'))).toHaveProperty('keyspaceId');
  await holdfast('api-key', 'revoke', token);
  expect((await ended).code).toBe(4);
  expect(await holdfast(...args, '--resume')).toMatchObject({ code: 0, err: '' });
  expect((await holdfast('export', `${file}.out`, '-k', 'revoked')).out).toContain('1000 rows');
});

it('recommends only options that work for an export, and leaves no empty file', async () => {
  const exportTo = async (...args: readonly string[]): Promise<string> =>
    (await command(['export', ...args], overHttp())).err;
  const file = createFile('existing', []);
  expect(await exportTo(file)).toContain('--resume');
  expect(await exportTo(file, '--key', 'id')).toContain('exists; remove it');
  expect(await exportTo(file, '--format', 'json')).toContain('exists; remove it');
  expect(await exportTo('/dev/null')).toContain('- writes to standard output');
  expect(await exportTo('-', '--consistency', 'quorum')).toContain('strong, eventual, one.');
  const failed = join(folder, 'failed.csv');
  expect(await exportTo(failed, '-k', 'missing')).toContain('HF_KEYSPACE_NOT_FOUND');
  expect([failed, `${failed}.export`].filter((path) => existsSync(path))).toEqual([]);
});

it('sorts a large file for an empty keyspace, and resumes it in that order', async () => {
  const holdfast = (...args: readonly string[]): Promise<Ended> => command(args, overHttp());
  await holdfast('keyspace', 'create', 'sorted');
  const note = 'x'.repeat(3000);
  const rows = Array.from({ length: 3000 }, (_, n) => ({ id: `k${(n * 7919) % 3000}`, note }));
  const file = createFile('sorted', [...rows, { note }]);
  const args = ['import', file, '--key', 'id', '-k', 'sorted', '--rate', '1500'];
  await using db = await cluster.connect('http://');
  const listKeys = () => Array.fromAsync(db.keyspace('sorted').scan({ keysOnly: true }), ({ key }) => key);
  const running = startCommand(folder, args, overHttp());
  await expect.poll(listKeys, { timeout: WAIT_MS_MAX, interval: 10 }).not.toEqual([]);
  running.process.kill('SIGINT');
  expect((await running.ended).err).toMatch(
    /line 3001: .*no key[^]*in the order of their keys; go on with --resume/,
  );
  const all = rows.map(({ id }) => id).toSorted();
  const written = await listKeys();
  expect(written).toEqual(all.slice(0, written.length));
  expect((await holdfast(...args, '--resume')).out).toBe(
    `${all.length - written.length} rows written, 1 refused\n`,
  );
  expect(await listKeys()).toEqual(all);
});

it('generates UUIDs for a large export of MongoDB too', async () => {
  await command(['keyspace', 'create', 'generated'], overHttp());
  const file = createFile(
    'generated',
    Array.from({ length: 90 }, (_, _id) => ({ _id, note: 'x'.repeat(100_000) })),
  );
  await command(['import', file, '--format', 'mongodb', '--generate-keys', '-k', 'generated'], overHttp());
  await using db = await cluster.connect('http://');
  const lengths = await Array.fromAsync(
    db.keyspace('generated').scan({ keysOnly: true }),
    ({ key }) => key?.length,
  );
  expect(lengths).toEqual(Array.from({ length: 90 }, () => 36));
});
