import { generateKeyPairSync } from 'node:crypto';
import { EventEmitter, once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createSecureContext } from 'node:tls';
import { findClientCaProblem, httpsSettings } from '@holdfast/http';
import { TcpNetwork, type TlsIdentity } from '@holdfast/io-node';
import { TlsFiles, tlsSettings } from '@holdfast/service';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { TestAuthority } from '../../../libs/base/io-node/testing/certificates.ts';

const HOUR_MS = 3_600_000;
const [authority, next] = [new TestAuthority('cluster'), new TestAuthority('next')];
const inHours = (hours: number): Date => new Date(Date.now() + hours * HOUR_MS);

const ignore = (): void => undefined;
const IGNORED = { onOpen: ignore, onData: ignore, onDrain: ignore, onClose: ignore };

/** The files of a node at 127.0.0.1. */
function follow(first = authority.issue('node')) {
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-tls-'));
  const write = (texts: Partial<TlsIdentity>): void => {
    for (const [name, text] of Object.entries(texts)) writeFileSync(join(folder, name), text);
  };
  write(first);
  const used: TlsIdentity[] = [];
  const warnings: string[] = [];
  const files = new TlsFiles({
    settings: { tlsCert: first.cert.trim(), tlsKey: first.key.trim(), tlsCa: first.ca.trim() },
    host: '127.0.0.1',
    renew(identity) {
      createSecureContext(identity);
      used.push(identity);
    },
    log: {
      info: () => undefined,
      warn: (fields: unknown, message?: string) =>
        void warnings.push((fields as { readonly err?: Error }).err?.message ?? String(message)),
    },
    environment: Object.fromEntries(
      Object.keys(first).map((name) => [`HOLDFAST_TLS_${name.toUpperCase()}_FILE`, join(folder, name)]),
    ),
  });
  onTestFinished(() => {
    files.close();
    rmSync(folder, { recursive: true });
  });
  const deploy = (texts: Partial<TlsIdentity>): Promise<boolean> => {
    write(texts);
    return files.poll();
  };
  return { files, used, warnings, deploy, atStart: warnings.splice(0) };
}

it('uses what is new in the files, once', async () => {
  const { used, deploy } = follow();
  await deploy({});
  expect(used).toEqual([]);
  const { cert, key, ca } = authority.issue('node');
  await deploy({ cert, key });
  await deploy({});
  expect(used).toEqual([{ cert: cert.trim(), key: key.trim(), ca: ca.trim() }]);
});

it('waits until certificate and key fit together, and reports each reason once', async () => {
  const { used, warnings, deploy } = follow();
  const { cert, key } = authority.issue('node');
  for (const texts of [{ cert: 'none' }, { cert }, {}]) await deploy(texts);
  expect([used.length, warnings.length]).toEqual([0, 2]);
  await deploy({ key });
  expect(used).toHaveLength(1);
});

it.each([
  ['of another authority', { ...next.issue('node'), ca: authority.certificate }, 'is not signed'],
  [
    'of another authority with the same name',
    { ...new TestAuthority('cluster').issue('node'), ca: authority.certificate },
    'is not signed',
  ],
  [
    'without its intermediate',
    { ...new TestAuthority('a', authority).issue('node'), ca: authority.certificate },
    'is not signed',
  ],
  ['whose authority is retired too early', { ca: next.certificate }, 'is not signed'],
  ['that has expired', authority.issue('node', { notAfter: inHours(-1) }), 'expired at'],
  ['that is not valid yet', authority.issue('node', { notBefore: inHours(5) }), 'is not valid before'],
  ['of another node', authority.issue('node', { hosts: ['127.0.0.2'] }), 'does not name 127.0.0.1'],
])('refuses a certificate %s', async (_kind, texts, reason) => {
  const { used, warnings, deploy } = follow();
  expect(await deploy(texts)).toBe(false);
  expect([used, warnings]).toEqual([[], [expect.stringContaining(reason)]]);
});

it('refuses a key of another type than that of the certificate', async () => {
  const { used, deploy } = follow();
  const key = generateKeyPairSync('ed25519').privateKey.export({ type: 'pkcs8', format: 'pem' });
  expect([await deploy({ key: key.toString() }), used]).toEqual([false, []]);
});

it('accepts every step of a rotation to an authority with an intermediate', async () => {
  const { deploy } = follow();
  const intermediate = new TestAuthority('intermediate', next);
  const { cert, key } = intermediate.issue('node');
  const steps = [
    { ca: authority.certificate + next.certificate },
    { cert: cert + intermediate.certificate, key },
    { ca: next.certificate },
  ];
  for (const texts of steps) expect(await deploy(texts)).toBe(true);
});

it('trusts an intermediate authority without its root, in both directions of a connection', async () => {
  const [intermediate, sibling] = ['intermediate', 'sibling'].map((name) => new TestAuthority(name, next));
  const { used, deploy } = follow();
  expect(await deploy(intermediate.issue('node'))).toBe(true);
  const outcomes = new EventEmitter();
  const server = new TcpNetwork({ tls: used[0], onTlsRefused: () => outcomes.emit('end', 'refused') });
  const listener = await server.listen('127.0.0.1:0', (connection) => {
    outcomes.emit('end', 'accepted');
    connection.start(IGNORED);
    connection.destroy();
  });
  onTestFinished(() => listener.close());
  for (const [issuer, expected] of [
    [intermediate, 'accepted'],
    [sibling, 'refused'],
  ] as const) {
    const { cert, key } = issuer.issue('peer');
    const tls = { cert: cert + issuer.certificate, key, ca: intermediate.certificate };
    const connection = new TcpNetwork({ tls }).connect(listener.address);
    connection.start(IGNORED);
    expect(await once(outcomes, 'end')).toEqual([expected]);
    connection.destroy();
  }
});

it.each([
  ['is signed by', new TestAuthority('callers', authority), authority],
  ['signs', authority, new TestAuthority('nodes', authority)],
])('refuses an authority of callers that %s that of the cluster', (_relation, callers, cluster) => {
  const settings = { httpsClientCa: callers.certificate, tlsCa: cluster.certificate };
  expect(findClientCaProblem(settings)).toContain('must not have an authority of HOLDFAST_TLS_CA');
});

it('warns of a certificate for one day only in its last fifth', async () => {
  const [notBefore, notAfter] = [inHours(0), inHours(24)];
  const { files, warnings, atStart } = follow(authority.issue('node', { notBefore, notAfter }));
  vi.useFakeTimers({ toFake: ['Date'] });
  onTestFinished(() => void vi.useRealTimers());
  const counts = [atStart.length];
  for (const hoursLeft of [5, 4]) {
    vi.setSystemTime(notAfter.getTime() - hoursLeft * HOUR_MS);
    await files.poll();
    counts.push(warnings.length);
  }
  expect(counts).toEqual([0, 0, 1]);
});

it('warns of an unusable certificate at the start, and still follows the authorities', async () => {
  const { atStart, deploy } = follow(authority.issue('node', { hosts: ['127.0.0.2'] }));
  expect(atStart).toContainEqual(expect.stringContaining('does not name 127.0.0.1'));
  expect(await deploy({ ca: authority.certificate + next.certificate })).toBe(true);
});

it('warns once of the end of a certificate, and once when it has come', async () => {
  const notAfter = inHours(30 * 24);
  const { files, warnings } = follow(authority.issue('node', { notAfter }));
  vi.useFakeTimers({ toFake: ['Date'] });
  onTestFinished(() => void vi.useRealTimers());
  for (const daysLeft of [29, 5, 4, -1, -2]) {
    vi.setSystemTime(notAfter.getTime() - daysLeft * 24 * HOUR_MS);
    await files.poll();
    expect(files.hasExpired).toBe(daysLeft < 0);
  }
  expect(warnings).toEqual([
    'the TLS certificate expires soon; replace its files',
    'the TLS certificate has expired: other processes reject this one; replace its files',
  ]);
});

describe.each(['tlsCert', 'tlsCa', 'httpsCert', 'httpsClientCa'] as const)('the setting %s', (name) => {
  const isAccepted = (text: string): boolean =>
    ({ ...tlsSettings, ...httpsSettings })[name].safeParse(text).success;
  const { cert, key, ca } = authority.issue('node');

  it('refuses a file that ends inside any block', () => {
    for (let length = 1; length < ca.trim().length; length++) {
      const part = ca.slice(0, length);
      expect([isAccepted(part), isAccepted(cert + part)], part).toEqual([false, false]);
    }
  });

  it('refuses a damaged block, and a file without a certificate', () => {
    const damaged = [`${cert.slice(0, 300)}\n${ca}`, cert + ca.replace(/\n.*/, ''), key];
    expect(damaged.filter(isAccepted)).toEqual([]);
  });

  it('accepts comments, a key and CRLF', () => {
    expect(isAccepted(`${cert}# The root\n${ca}${key}`.replaceAll('\n', '\r\n'))).toBe(true);
  });
});
