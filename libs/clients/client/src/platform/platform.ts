import { hostname } from 'node:os';
import { extname } from 'node:path';
import { execArgv, pid } from 'node:process';
import { Worker } from 'node:worker_threads';
import { type Clock, type Crossing, type Kernels, type Network, Prng, type Random } from '@holdfast/io';
import { nodeKernels, SystemClock, systemRandomSeed, TcpNetwork, type TlsIdentity } from '@holdfast/io-node';

export type { TlsIdentity };

/** The only access of the client to the operating system. */
export interface Platform {
  readonly network: Network;
  readonly clock: Clock;
  readonly random: Random;
  readonly kernels: Kernels;
}

export function createClock(): Clock {
  return new SystemClock();
}

/** `host:pid`. Undefined in Deno, which would ask for a permission to read the name of the host. */
export function nameProcess(): string | undefined {
  return 'Deno' in globalThis ? undefined : `${hostname()}:${pid}`;
}

export function createRandom(): Random {
  return new Prng(systemRandomSeed());
}

/** Sockets, clock and random numbers. @param tls the identity of this process, for nodes with TLS */
export function realPlatform(tls?: TlsIdentity): Platform {
  return {
    network: new TcpNetwork(tls === undefined ? {} : { tls }),
    clock: createClock(),
    random: createRandom(),
    kernels: nodeKernels,
  };
}

/**
 * Starts the neighbouring module `name` in a thread, as TypeScript if the caller runs as TypeScript. Process flags for
 * the main module (`--eval`, `--input-type`, `--test`) would break it, so only those for package resolution are passed
 * on.
 */
export function startThread<T>(moduleUrl: string, name: string, data: Crossing<T>): Worker {
  const extension = extname(moduleUrl);
  const flags = execArgv.filter((flag) => flag.startsWith('--conditions='));
  if (extension === '.ts' && !flags.includes('--conditions=holdfast-source'))
    flags.push('--conditions=holdfast-source');
  return new Worker(new URL(`${name}${extension}`, moduleUrl), { workerData: data, execArgv: flags });
}
