import { mkdtempDisposableSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { ClusterError, toExitCode } from './cluster-error.ts';
import { completionScript } from './commands/completion-command.ts';
import { findAdminUrl, resolveTarget, URL_DEFAULT } from './connection.ts';
import { HttpConnection } from './http-connection.ts';
import type { Output } from './output.ts';
import { createProgram } from './program.ts';
import { runCommand } from './run-command.ts';
import { UsageError } from './usage-error.ts';

const silent: Output = {
  line: () => undefined,
  json: () => undefined,
  bytes: () => undefined,
  note: () => undefined,
  interactive: false,
};
const NOWHERE = { HOLDFAST_CLI_CONFIG: '', XDG_CONFIG_HOME: '/no/such/directory' };

describe('the target', () => {
  it('is that of the options, else of the environment, else of a profile, else the default', () => {
    expect(resolveTarget({}, NOWHERE)).toMatchObject({ url: URL_DEFAULT, token: undefined });
    const environment = { ...NOWHERE, HOLDFAST_URL: 'http://a:1', HOLDFAST_TOKEN: 'of-a' };
    expect(resolveTarget({}, environment)).toMatchObject({ url: 'http://a:1', token: 'of-a' });
    expect(resolveTarget({ url: 'holdfast://b:2', token: 'of-b' }, environment)).toMatchObject({
      url: 'holdfast://b:2',
      token: 'of-b',
    });
    expect(resolveTarget({}, { ...NOWHERE, HOLDFAST_URL: '', HOLDFAST_TOKEN: '' })).toMatchObject({
      url: URL_DEFAULT,
    });
  });

  it('has the admin app of a profile only together with its address', () => {
    using directory = mkdtempDisposableSync(join(tmpdir(), 'holdfast-cli-'));
    const config = { HOLDFAST_CLI_CONFIG: join(directory.path, 'config.json') };
    const profiles = { default: { url: 'http://a:1', admin_url: 'http://a:2' } };
    writeFileSync(config.HOLDFAST_CLI_CONFIG, JSON.stringify({ profiles }));
    const another = { ...config, HOLDFAST_URL: 'http://b:1' };
    expect(findAdminUrl({}, config)).toBe('http://a:2');
    expect(findAdminUrl({}, another)).toBeUndefined();
    expect(findAdminUrl({ url: 'http://b:1' }, config)).toBeUndefined();
    expect(findAdminUrl({}, { ...another, HOLDFAST_ADMIN: 'http://b:2' })).toBe('http://b:2');
    expect(findAdminUrl({ profile: 'default' }, { ...another, HOLDFAST_ADMIN: 'http://b:2' })).toBe(
      'http://a:2',
    );
  });

  it('has an identity of three files, or none', () => {
    const directory = mkdtempSync(join(tmpdir(), 'holdfast-cli-'));
    const file = join(directory, 'pem');
    const pem = '-----BEGIN X-----';
    writeFileSync(file, `${pem}\n`);
    const files = { ...NOWHERE, HOLDFAST_TLS_CERT_FILE: file, HOLDFAST_TLS_KEY_FILE: file };
    expect(() => resolveTarget({}, files)).toThrow('all three or none');
    const whole = resolveTarget({}, { ...files, HOLDFAST_TLS_CA_FILE: file });
    expect(whole.tls).toEqual({ cert: pem, key: pem, ca: pem });
    rmSync(directory, { recursive: true });
  });

  it('is refused when it is none', () => {
    expect(() => resolveTarget({ url: 'ftp://x' }, NOWHERE)).toThrow(UsageError);
    expect(() => resolveTarget({ profile: 'x' }, NOWHERE)).toThrow('/no/such/directory/holdfast/config.json');
    expect(() => resolveTarget({ tokenFile: '/no/such/file' }, NOWHERE)).toThrow('ENOENT');
  });
});

describe('the exit code', () => {
  it.each([
    [new ClusterError({ status: 0 }), 69],
    [new ClusterError({ status: 401, outcome: 'not_applied' }), 4],
    [new ClusterError({ status: 403, outcome: 'not_applied' }), 4],
    [new ClusterError({ status: 404, outcome: 'not_applied' }), 3],
    [new ClusterError({ status: 404, outcome: 'unknown' }), 5],
    [new ClusterError({ status: 401, outcome: 'unknown' }), 5],
    [new ClusterError({ status: 412, outcome: 'not_applied' }), 1],
    [new ClusterError({ status: 503, outcome: 'unknown', retryable: true }), 5],
    [new ClusterError({ status: 503, outcome: 'not_applied', retryable: true }), 75],
    [new UsageError('no'), 2],
  ])('of %s is %i', (error, code) => {
    expect(toExitCode(error)).toBe(code);
  });
});

describe('one command', async () => {
  const { commands } = await createProgram(silent);

  it.each(commands.map((command) => command.name()))('%s is there when it alone is loaded', async (name) => {
    const program = await createProgram(silent, name);
    expect(program.commands.map((command) => command.name())).toContain(name);
    if (name !== 'completion') expect(program.commands.length).toBeLessThan(commands.length);
  });
});

it('an address without a process has the outcome not_applied: nothing was sent', async () => {
  await using store = new HttpConnection(resolveTarget({ url: 'http://127.0.0.1:1' }, NOWHERE));
  await expect(store.json({ method: 'POST', path: '/v1/batch' })).rejects.toMatchObject({
    status: 0,
    outcome: 'not_applied',
  });
});

it.each([['put', 'k', 'v'], ['keyspace', 'create', 'k'], ['status'], ['watch'], ['usage']])(
  '%s ends with 69 and not_applied when no gateway has a process',
  async (...args) => {
    const notes: string[] = [];
    // The result is the same whether the connections are refused before the deadline or after it.
    const nowhere = ['--url', 'http://127.0.0.1:1,127.0.0.1:2', '--deadline-ms', '1', '--json'];
    const code = await runCommand([...args, ...nowhere], {
      ...silent,
      note: (text) => void notes.push(text),
    });
    expect(JSON.parse(notes[0])).toMatchObject({ status: 0, code: 'unreachable', outcome: 'not_applied' });
    expect(code).toBe(69);
  },
);

it('a misspelled directory has no empty list of backups', async () => {
  const program = await createProgram(silent, 'backup');
  await expect(
    program.parseAsync(['backup', 'list', '/no/such/directory'], { from: 'user' }),
  ).rejects.toThrow('there is no such directory');
});

it.each([
  [['--drill', '--incremental'], '--drill takes neither'],
  [['--drill', '--keep-last', '1'], '--drill takes neither'],
  [['--time-zone', 'Europe/Zurich'], '--time-zone needs --cron'],
])('backup schedule refuses %j instead of ignoring an option', async (args, reason) => {
  const notes: string[] = [];
  const output = { ...silent, note: (text: string) => void notes.push(text) };
  expect(await runCommand(['backup', 'schedule', '--every', '7d', ...args], output)).toBe(2);
  expect(notes.join()).toContain(reason);
});

it.each([
  [['--prefix', 'a/', '--prefix', 'b/'], 'is given twice'],
  [['--at', '2026-02-31T10:00:00Z'], 'a time like'],
  [['--at', '2026-02-01T10:00:00'], 'a time like'],
])('does not reinterpret a restore with %j', async (flags, message) => {
  const program = await createProgram(silent, 'backup');
  await expect(
    program.parseAsync(['backup', 'restore', '--from', '/no/such/directory', ...flags], { from: 'user' }),
  ).rejects.toThrow(message);
});

it.each(['applied', 'pending', 'partial'])('migrate resolve collects a repeated --%s', async (name) => {
  const { commands } = await createProgram(silent, 'migrate');
  const [resolve] = commands.flatMap((group) => group.commands).filter((one) => one.name() === 'resolve');
  resolve.parseOptions([`--${name}`, '1-3', `--${name}`, '0007']);
  expect(resolve.opts()[name]).toEqual([
    [1, 3],
    [7, 7],
  ]);
});

it('does not take an empty prefix of a grant for the whole keyspace', async () => {
  const program = await createProgram(silent, 'api-key');
  await expect(
    program.parseAsync(['api-key', 'create', '--grant', 'write:users:'], { from: 'user' }),
  ).rejects.toThrow('role:keyspace');
});

it.each(['gs://bucket/x', 'https://host/x', 'file:///tmp/x', 's3:/bucket', 's3//bucket', 'S3:bucket'])(
  'does not take %s for a directory of backups',
  async (place) => {
    const program = await createProgram(silent, 'backup');
    const creating = program.parseAsync(['backup', 'create', '--to', place], { from: 'user' });
    await expect(creating).rejects.toThrow('s3://bucket/prefix');
  },
);

it('lists backups without a cluster', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'holdfast-cli-'));
  const lines: unknown[] = [];
  const program = await createProgram({ ...silent, json: (value) => void lines.push(value) }, 'backup');
  const nowhere = ['--url', 'http://127.0.0.1:1', '--json'];
  await program.parseAsync(['backup', 'list', directory, ...nowhere], { from: 'user' });
  expect(lines).toEqual([[]]);
  rmSync(directory, { recursive: true });
});

describe('completion', async () => {
  const program = await createProgram(silent);

  it('names every command in every shell', () => {
    for (const shell of ['bash', 'zsh', 'fish'] as const) {
      const script = completionScript(program, shell);
      for (const command of program.commands) expect(script).toContain(command.name());
    }
  });
});

it('refuses an argument whose bytes were not UTF-8', async () => {
  const notes: string[] = [];
  await runCommand(['put', 'k\uFFFD', 'v'], { ...silent, note: (text) => void notes.push(text) });
  expect(notes[0]).toContain('not valid UTF-8');
});

it.each(['run', 'start', 'gateway'])('says where the command %s is', async (name) => {
  const notes: string[] = [];
  expect(await runCommand([name, 'node-1'], { ...silent, note: (text) => void notes.push(text) })).toBe(2);
  expect(notes[0]).toContain('npm run package -- server');
});

it.each([
  ['api-key', 'rotate'],
  ['api-key', 'revoke'],
  ['job', 'show'],
  ['keyspace', 'delete'],
])('%s %s refuses an empty argument, as from a variable that is not set', async (...args) => {
  const notes: string[] = [];
  const code = await runCommand([...args, '', '--url', 'http://127.0.0.1:1'], {
    ...silent,
    note: (text) => void notes.push(text),
  });
  expect([code, notes]).toEqual([2, [expect.stringMatching(/argument '(id|name)' is empty/)]]);
});

it('says that the admin app does not respond, and how to restore without it', async () => {
  const notes: string[] = [];
  const code = await runCommand(['backup', 'restore', '--admin', 'http://127.0.0.1:1'], {
    ...silent,
    note: (text) => void notes.push(text),
  });
  expect(notes.join('\n')).toMatch(/the admin app does not respond.*127.0.0.1:1.*HOLDFAST_ADMIN.*place/s);
  expect(code).toBe(69);
});
