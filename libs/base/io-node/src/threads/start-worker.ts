import { extname } from 'node:path';
import { execArgv } from 'node:process';
import { Worker } from 'node:worker_threads';
import type { Crossing } from '@holdfast/io';

/**
 * Limit of the young generation of a thread, in MiB. V8 would let it grow as large as that of the main thread, and the
 * buffers of its garbage with it: in a data node, by 200 MiB during a long load. The option `--max-semi-space-size` of the
 * process overrides this limit, so the servers are started without it.
 */
const YOUNG_GENERATION_MIB = 12;

/**
 * Starts a thread from a module beside the caller's; as TypeScript when the caller runs as TypeScript.
 *
 * @param moduleUrl the caller's `import.meta.url`.
 * @param name path of the module relative to it, without extension.
 * @param data `workerData` of the thread.
 */
export function startWorker<T>(moduleUrl: string, name: string, data: Crossing<T>): Worker {
  const extension = extname(moduleUrl);
  const fromSource = extension === '.ts' && !execArgv.includes('--conditions=holdfast-source');
  return new Worker(new URL(`${name}${extension}`, moduleUrl), {
    workerData: data,
    resourceLimits: { maxYoungGenerationSizeMb: YOUNG_GENERATION_MIB },
    ...(fromSource && { execArgv: [...execArgv, '--conditions=holdfast-source'] }),
  });
}
