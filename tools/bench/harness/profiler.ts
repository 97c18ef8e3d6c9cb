import { once } from 'node:events';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { Session } from 'node:inspector/promises';
import { join } from 'node:path';

/** Lets a server be profiled. It prints the address of its inspector to its log. */
export const INSPECT_FLAG = '--inspect=127.0.0.1:0';

/** A connection to the inspector of a process, for one command at a time. */
interface Inspector extends Disposable {
  post(method: string): Promise<unknown>;
}

/** Takes CPU profiles of the main threads of this process and of servers that were started with {@link INSPECT_FLAG}. */
export class Profiler {
  readonly #logs: string;
  readonly #servers: readonly string[];
  readonly #output: string;

  /** @param logs the directory of the logs of the servers */
  constructor(logs: string, servers: readonly string[], output: string) {
    this.#logs = logs;
    this.#servers = servers;
    this.#output = output;
  }

  /** Writes `<name>-<process>.cpuprofile` for the time in which `load` runs. Chrome's developer tools open these files. */
  async record(name: string, load: () => Promise<unknown>): Promise<void> {
    using stack = new DisposableStack();
    const inspectors = new Map([['client', stack.use(inspectSelf())]]);
    for (const server of this.#servers)
      inspectors.set(server, stack.use(await inspectServer(join(this.#logs, `${server}.log`))));
    for (const inspector of inspectors.values()) {
      await inspector.post('Profiler.enable');
      await inspector.post('Profiler.start');
    }
    await load();
    mkdirSync(this.#output, { recursive: true });
    for (const [process, inspector] of inspectors) {
      const { profile } = (await inspector.post('Profiler.stop')) as { readonly profile: unknown };
      writeFileSync(join(this.#output, `${name}-${process}.cpuprofile`), JSON.stringify(profile));
    }
  }
}

function inspectSelf(): Inspector {
  const session = new Session();
  session.connect();
  return { post: (method) => session.post(method), [Symbol.dispose]: () => session.disconnect() };
}

async function inspectServer(logFile: string): Promise<Inspector> {
  const url = /ws:\/\/\S+/.exec(readFileSync(logFile, 'utf8'))?.[0];
  if (url === undefined) throw new Error(`${logFile} has no address of an inspector`);
  const socket = new WebSocket(url);
  await once(socket, 'open');
  return {
    async post(method) {
      socket.send(JSON.stringify({ id: 1, method }));
      const [{ data }] = (await once(socket, 'message')) as [{ readonly data: string }];
      return (JSON.parse(data) as { readonly result: unknown }).result;
    },
    [Symbol.dispose]: () => socket.close(),
  };
}
