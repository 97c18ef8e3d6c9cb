import { join } from 'node:path';
import type { LoadReply, LoadRequest, LoadTarget, ProbeResult, RunResult } from './load/protocol.ts';
import { LoggedChild } from './systems/child.ts';
import { NODE_ARGUMENTS } from './systems/node-command.ts';
import type { StartOptions } from './systems/system.ts';
import type { Point } from './workloads.ts';

/** The process that makes the load, seen from the benchmark. One request at a time. */
export class LoadGenerator {
  readonly child: LoggedChild;

  constructor(options: StartOptions) {
    this.child = new LoggedChild(options.directory, {
      name: 'load',
      command: process.execPath,
      args: [...NODE_ARGUMENTS, join(import.meta.dirname, 'load', 'load.ts')],
      ipc: true,
    });
  }

  async prepare(target: LoadTarget, keys: number): Promise<void> {
    await this.#ask({ type: 'prepare', target, keys }, 'prepared');
  }

  /** @param measuring called when the warm-up is over. */
  async run(
    point: Point,
    seconds: { readonly warmUp: number; readonly measured: number },
    measuring: () => void,
  ): Promise<RunResult> {
    const request = {
      type: 'run',
      ...point,
      warmUpSeconds: seconds.warmUp,
      seconds: seconds.measured,
    } as const;
    return this.#ask(request, 'done', measuring);
  }

  async probe(everyMs: number, seconds: number, measuring: () => void): Promise<ProbeResult> {
    return this.#ask({ type: 'probe', everyMs, seconds }, 'probed', measuring);
  }

  async stop(): Promise<void> {
    const { process: load, ended } = this.child;
    if (load.connected) load.send({ type: 'end' } satisfies LoadRequest);
    await ended;
  }

  #ask<T extends LoadReply['type']>(
    request: LoadRequest,
    response: T,
    measuring?: () => void,
  ): Promise<Extract<LoadReply, { readonly type: T }>> {
    const { process: load } = this.child;
    return new Promise((resolve, reject) => {
      void this.child.ended.then(() => {
        reject(new Error(`the load generator has ended:\n${this.child.logTail()}`));
      });
      const heard = (reply: LoadReply): void => {
        if (reply.type === 'measuring') {
          measuring?.();
          return;
        }
        load.off('message', heard);
        if (reply.type === response) resolve(reply as Extract<LoadReply, { readonly type: T }>);
        else
          reject(new Error(reply.type === 'failed' ? reply.error : `${reply.type} instead of ${response}`));
      };
      load.on('message', heard);
      if (load.connected) load.send(request);
    });
  }
}
