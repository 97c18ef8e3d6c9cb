/**
 * Loaded into each process under test with `--import`. It measures the longest iteration of the event loop in processor time
 * of the main thread, which other load on the machine hardly changes, and the growth of memory. Each connection to its socket
 * gets the {@link Reading} since the previous one.
 */
import { createServer } from 'node:net';
import { join } from 'node:path';
import { getHeapStatistics } from 'node:v8';
import { isMainThread } from 'node:worker_threads';

export interface Reading {
  /** The longest iteration of the event loop, in milliseconds of processor time. */
  readonly blockMs: number;
  /** Processor time of the main thread, in milliseconds. */
  readonly cpuMs: number;
  /** The greatest growth of the heap and of buffers, including garbage that is not collected yet. */
  readonly grownBytes: number;
}

const SAMPLE_MS = 2;

function cpuMs(): number {
  const { user, system } = process.threadCpuUsage();
  return (user + system) / 1000;
}

function memoryBytes(): number {
  const { used_heap_size: heap, external_memory: external } = getHeapStatistics();
  return heap + external;
}

function listen(directory: string): void {
  let [startMs, lastMs, blockMs, leastBytes, grownBytes] = [cpuMs(), cpuMs(), 0, memoryBytes(), 0];
  const sample = (): void => {
    const [nowMs, bytes] = [cpuMs(), memoryBytes()];
    blockMs = Math.max(blockMs, nowMs - lastMs);
    lastMs = nowMs;
    leastBytes = Math.min(leastBytes, bytes);
    grownBytes = Math.max(grownBytes, bytes - leastBytes);
  };
  setInterval(sample, SAMPLE_MS).unref();
  const server = createServer((socket) => {
    sample();
    socket.on('error', () => socket.destroy());
    socket.end(JSON.stringify({ blockMs, cpuMs: lastMs - startMs, grownBytes } satisfies Reading));
    [startMs, blockMs, leastBytes, grownBytes] = [lastMs, 0, memoryBytes(), 0];
  });
  server.listen(join(directory, `${process.pid}.sock`)).unref();
}

const directory = process.env['COST_PROBE_DIRECTORY'];
if (isMainThread && directory !== undefined) listen(directory);
