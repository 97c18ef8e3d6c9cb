/** The stores that a benchmark of applications compares, each behind its usual client in this process. */
import { randomBytes } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Client } from '@holdfast/client';
import type { connect } from '@holdfast/client/node';
import { HOST } from '@holdfast/launcher';
import { Pool } from 'pg';
import { ROOT } from '../../root.ts';
import { buildOther } from './other-build.ts';
import { cpuSeconds, listProcessTree, residentBytes } from './process-usage.ts';
import { INSPECT_FLAG, Profiler } from './profiler.ts';
import { ROOT_KEY } from './systems/cluster-id.ts';
import { holdfastHttp } from './systems/holdfast-http.ts';
import { Postgres } from './systems/postgres.ts';

const THIS_BUILD = 'Holdfast';
const POSTGRES = 'PostgreSQL';

/** For `parseArgs`. */
export const STORE_OPTIONS = {
  against: { type: 'string' },
  'no-postgres': { type: 'boolean', default: false },
  connections: { type: 'string', default: '32' },
  profile: { type: 'string' },
} as const;

export const STORE_USAGE = `  --against X      also another build, with its own client: a commit, or the directory of a built checkout
  --no-postgres    leave out PostgreSQL
  --connections N  size of the pool of PostgreSQL; default 32
  --profile DIR    afterwards, write CPU profiles of this build's client, gateway and nodes`;

export interface StoreOptions {
  readonly against?: string | undefined;
  readonly 'no-postgres': boolean;
  readonly connections: string;
  readonly profile?: string | undefined;
  /** Of each build. Default: 1. */
  readonly gateways?: number;
}

interface Measurable {
  readonly name: string;
  /** The processor time of each kind of server since its start. */
  readCpuSeconds(): Readonly<Record<string, number>>;
}

/** Three nodes and a gateway, and a client over HTTP, all with their default settings. */
export interface HoldfastStore extends Measurable {
  readonly kind: 'holdfast';
  readonly db: Client;
  /** Of its gateway. */
  readonly url: string;
  /** The directory of its checkout. */
  readonly root: string;
  /** Of its servers. */
  readonly pids: readonly number[];
  /** The memory of the largest data node now, without mapped files, in bytes. */
  readNodeBytes(): number;
  /** Opens another client, which the caller closes. @param gateway its number; the first one is 0 and the default */
  readonly connect: (token: string, gateway?: number) => Promise<Client>;
  /** Only this build has one, and only with `--profile`. */
  readonly profiler: Profiler | undefined;
}

/** A primary and two standbys with quorum commit, and a pool of `pg` over TCP. */
interface PostgresStore extends Measurable {
  readonly kind: 'postgres';
  readonly pool: Pool;
}

export type Store = HoldfastStore | PostgresStore;

/** Starts this build, and then the others. They stop when `stack` is disposed. */
export async function startStores(
  stack: AsyncDisposableStack,
  options: StoreOptions,
): Promise<readonly [HoldfastStore, ...Store[]]> {
  const other = options.against === undefined ? undefined : buildOther(options.against);
  return [
    await startHoldfast(stack, THIS_BUILD, ROOT, options.gateways, options.profile),
    ...(other === undefined
      ? []
      : [await startHoldfast(stack, other.revision, other.root, options.gateways)]),
    ...(options['no-postgres'] ? [] : [await startPostgres(stack, Number(options.connections))]),
  ];
}

/** With the bundled servers and the client of the checkout at `root`. */
async function startHoldfast(
  stack: AsyncDisposableStack,
  name: string,
  root: string,
  gateways = 1,
  profiles?: string,
): Promise<HoldfastStore> {
  const client = (await import(join(root, 'libs/clients/client/src/platform/connect.ts'))) as {
    readonly connect: typeof connect;
  };
  const directory = mkdtempSync(join(tmpdir(), 'holdfast-bench-'));
  stack.defer(() => rmSync(directory, { recursive: true, force: true }));
  const settings = { HOLDFAST_WRAPPING_KEY: randomBytes(32).toString('hex') };
  const nodeFlags = profiles === undefined ? [] : [INSPECT_FLAG];
  const { target, children } = stack.adopt(
    await holdfastHttp.start({
      directory,
      root: join(root, '.holdfast', 'servers'),
      nodeFlags,
      gateways,
      settings,
    }),
    (running) => running.stop(),
  );
  if (target.kind !== 'holdfast-http') throw new Error('the system has no gateway');
  const sum = (prefix: string): number =>
    sumCpuSeconds(children.filter((child) => child.name.startsWith(prefix)).map(({ pid }) => pid));
  const servers = children.map((child) => child.name);
  const urls = [target.address, ...(target.otherAddresses ?? [])].map((address) => `http://${address}`);
  const [url] = urls;
  return {
    kind: 'holdfast',
    name,
    url,
    root,
    pids: children.map(({ pid }) => pid),
    readNodeBytes() {
      const nodes = children.filter((child) => child.name.startsWith('node'));
      return Math.max(...nodes.map(({ pid }) => residentBytes(pid)).map(({ total, files }) => total - files));
    },
    connect: (token, gateway = 0) => client.connect(urls[gateway], { token }),
    db: stack.use(await client.connect(url, { token: ROOT_KEY })),
    profiler: profiles === undefined ? undefined : new Profiler(directory, servers, profiles),
    readCpuSeconds: () => ({ gateway: sum('gateway'), nodes: sum('node') }),
  };
}

async function startPostgres(stack: AsyncDisposableStack, connections: number): Promise<PostgresStore> {
  const { port, pids } = stack.use(await Postgres.startReplicated());
  // A connection that ends would take its processor time with it.
  const pool = new Pool({ host: HOST, port, user: 'postgres', max: connections, idleTimeoutMillis: 0 });
  stack.defer(() => pool.end());
  // The server ends before the pool has closed all its sockets.
  pool.on('error', () => undefined);
  return {
    kind: 'postgres',
    name: POSTGRES,
    pool,
    readCpuSeconds: () => ({ nodes: sumCpuSeconds(pids.flatMap(listProcessTree)) }),
  };
}

function sumCpuSeconds(pids: readonly number[]): number {
  return pids.reduce((sum, pid) => sum + cpuSeconds(pid), 0);
}
