/**
 * What a transaction over two ranges costs beside one inside a range, and beside etcd's:
 * `npm run measure:transactions [-- --quick] [--json FILE]`. Each transaction writes two of the same keys. Exits with 1
 * above the bar.
 */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { bytes } from '@holdfast/client';
import { connect } from '@holdfast/client/node';
import { environment } from '../environment.ts';
import { hostAndPort } from '../load/address.ts';
import { GrpcConnection, requestHeaders } from '../load/grpc-connection.ts';
import { bytesField } from '../load/protobuf.ts';
import { etcd } from '../systems/etcd.ts';
import { holdfast } from '../systems/holdfast.ts';
import type { System } from '../systems/system.ts';

const { values: options } = parseArgs({ options: { quick: { type: 'boolean' }, json: { type: 'string' } } });
const PHASE_MS = options.quick === true ? 2000 : 5000;
/** Of each kind. On two cores, the compilers of three nodes and their first flushes take this long. */
const WARM_UP_MS = 10_000;
const ROUNDS = options.quick === true ? 2 : 3;
const CLIENTS = [1, 64] as const;
const CONNECTIONS = 8;
const KEYS = 10_000;
const VALUE = new Uint8Array(100).fill(0x6a);
/** Longest accepted time of a transaction over two ranges, as a multiple of one inside a range, with one client. */
const RATIO_MAX = 2.2;

/** The first keys of both kinds are in one range, the second ones of `far` are in another. */
const PAIRS = { near: ['a', 'b'], far: ['a', 't'] } as const;
type Kind = keyof typeof PAIRS;
type Write = (client: number, keys: readonly [string, string]) => Promise<unknown>;

interface Figures {
  readonly perSecond: number;
  readonly medianMs: number;
}

async function phase(write: Write, kind: Kind, clients: number, lastsMs: number): Promise<Figures> {
  const [first, second] = PAIRS[kind];
  const times: number[] = [];
  const startMs = performance.now();
  const endMs = startMs + lastsMs;
  const work = async (client: number): Promise<void> => {
    for (let n = client; performance.now() < endMs; n += clients) {
      const since = performance.now();
      await write(client, [`${first}${(n * 7919) % KEYS}`, `${second}${(n * 104_729) % KEYS}`]);
      times.push(performance.now() - since);
    }
  };
  await Promise.all(Array.from({ length: clients }, (_, client) => work(client)));
  const seconds = (performance.now() - startMs) / 1000;
  return { perSecond: times.length / seconds, medianMs: medianOf(times) };
}

function medianOf(values: readonly number[]): number {
  return values.toSorted((a, b) => a - b)[Math.floor(values.length / 2)] ?? Number.NaN;
}

type Results = Map<string, Figures[]>;

async function measure(system: System, kinds: readonly Kind[], open: Open): Promise<Results> {
  const directory = mkdtempSync(join(tmpdir(), 'holdfast-transactions-'));
  const running = await system.start({ directory });
  const results: Results = new Map();
  try {
    const { write, close } = await open(running.target);
    for (const kind of kinds) await phase(write, kind, 64, WARM_UP_MS);
    for (let round = 0; round < ROUNDS; round++) {
      for (const clients of CLIENTS) {
        for (const kind of kinds) {
          const name = `${kind} ${clients}`;
          results.set(name, [...(results.get(name) ?? []), await phase(write, kind, clients, PHASE_MS)]);
        }
      }
    }
    await close();
  } finally {
    await running.stop();
    rmSync(directory, { recursive: true, force: true });
  }
  return results;
}

type Target = Awaited<ReturnType<System['start']>>['target'];
type Open = (
  target: Target,
) => Promise<{ readonly write: Write; readonly close: () => Promise<void> | void }>;

const openHoldfast: Open = async (target) => {
  if (target.kind !== 'holdfast') throw new Error('not our nodes');
  // The clients of the other systems do not repeat writes either.
  const client = await connect(`holdfast://${target.addresses.join(',')}`, { exactlyOnce: false });
  const keyspace = client.keyspace('default', bytes);
  return {
    write: (_, [first, second]) => keyspace.atomic().set(first, VALUE).set(second, VALUE).commit(),
    close: () => client.close(),
  };
};

/** Field numbers of etcd's rpc.proto. */
const PutRequest = { key: 1, value: 2 } as const;
const RequestOp = { put: 2 } as const;
const TxnRequest = { success: 2 } as const;

const openEtcd: Open = async (target) => {
  if (target.kind !== 'etcd') throw new Error('not etcd');
  const { host, port } = hostAndPort(target.addresses[0]);
  const connections = Array.from({ length: CONNECTIONS }, () => new GrpcConnection(host, port));
  await Promise.all(connections.map((connection) => connection.opened()));
  const headers = requestHeaders('etcd', '/etcdserverpb.KV/Txn');
  const value = bytesField(PutRequest.value, VALUE);
  const put = (key: string): Uint8Array => {
    const request = Buffer.concat([bytesField(PutRequest.key, Buffer.from(key)), value]);
    return bytesField(TxnRequest.success, bytesField(RequestOp.put, request));
  };
  return {
    write: (client, keys) =>
      new Promise<void>((resolve, reject) => {
        connections[client % CONNECTIONS].call(headers, Buffer.concat(keys.map(put)), (answer) => {
          if (answer === undefined) reject(new Error('the call failed'));
          else resolve();
        });
      }),
    close: () => {
      for (const connection of connections) connection.close();
    },
  };
};

function summary(results: Results, name: string): Figures {
  const rounds = results.get(name) ?? [];
  return {
    perSecond: medianOf(rounds.map(({ perSecond }) => perSecond)),
    medianMs: medianOf(rounds.map(({ medianMs }) => medianMs)),
  };
}

async function main(): Promise<number> {
  const ours = await measure(holdfast, ['near', 'far'], openHoldfast);
  const theirs = etcd.missing() === undefined ? await measure(etcd, ['far'], openEtcd) : undefined;
  const version = environment().versions['etcd'] ?? 'etcd';
  const rows = [
    ['one range', ours, 'near'],
    ['two ranges', ours, 'far'],
    ...(theirs === undefined ? [] : [[version, theirs, 'far'] as const]),
  ] as const;
  console.log('transactions of two puts      1 client, ms   64 clients, a second');
  for (const [name, results, kind] of rows) {
    const [one, many] = [summary(results, `${kind} 1`), summary(results, `${kind} 64`)];
    console.log(
      `${name.padEnd(28)}${one.medianMs.toFixed(2).padStart(14)}${many.perSecond.toFixed(0).padStart(24)}`,
    );
  }
  const ratio = summary(ours, 'far 1').medianMs / summary(ours, 'near 1').medianMs;
  console.log(`two ranges / one range, 1 client: ${ratio.toFixed(2)} (bar ${RATIO_MAX})`);
  if (theirs !== undefined) {
    const factor = summary(ours, 'far 64').perSecond / summary(theirs, 'far 64').perSecond;
    console.log(`two ranges / etcd, 64 clients: ${factor.toFixed(2)}`);
  }
  if (options.json !== undefined) {
    const plain = (results: Results | undefined): object => Object.fromEntries(results ?? []);
    writeFileSync(
      options.json,
      JSON.stringify({ holdfast: plain(ours), etcd: plain(theirs), version }, null, 2),
    );
  }
  return ratio <= RATIO_MAX ? 0 : 1;
}

process.exitCode = await main();
