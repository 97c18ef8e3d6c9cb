import { createServer } from 'node:http';
import { parseHost } from '@holdfast/io';
import { z } from 'zod';

const ANSWER_MS_MAX = 2000;

/** The status of a pod while it is not a node yet. */
const waitingSchema = z.object({
  status: z.literal('not ready'),
  state: z.literal('waiting'),
  address: z.string(),
  directory: z.enum(['empty', 'removed']),
});

type Waiting = Pick<z.output<typeof waitingSchema>, 'address' | 'directory'>;

/** Serves `/healthz` and `/readyz` at the address of the node for as long as there is no node. */
export interface StartupProbeServer {
  close(): Promise<void>;
}

export async function openProbeServer(
  host: string,
  port: number,
  self: Waiting,
): Promise<StartupProbeServer> {
  const ready = JSON.stringify({ status: 'not ready', state: 'waiting', ...self });
  const answers: Readonly<Record<string, readonly [status: number, body: string]>> = {
    '/healthz': [200, '{"status":"ok"}'],
    '/readyz': [503, ready],
  };
  const server = createServer(({ url = '' }, response) => {
    const [status, body] = answers[url] ?? [404, '{}'];
    // The port is needed as soon as the node starts.
    response.writeHead(status, { 'content-type': 'application/json', connection: 'close' }).end(body);
  });
  await new Promise<void>((resolve, reject) => {
    server.once('error', reject).listen(port, host, resolve);
  });
  return {
    close: () =>
      new Promise((resolve) => {
        server.close(() => resolve());
        server.closeAllConnections();
      }),
  };
}

/** Whether the pod with this address waits, and has never had data. False when it does not respond. */
export async function waitsEmpty(address: string, httpPort: number): Promise<boolean> {
  try {
    const response = await fetch(`http://${parseHost(address)}:${httpPort}/readyz`, {
      signal: AbortSignal.timeout(ANSWER_MS_MAX),
    });
    const waiting = waitingSchema.safeParse(await response.json()).data;
    return waiting?.address === address && waiting.directory === 'empty';
  } catch {
    return false;
  }
}
