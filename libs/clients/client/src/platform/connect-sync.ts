/// <reference lib="esnext.disposable" preserve="true" />
/**
 * The blocking client, for scripts.
 *
 * @module @holdfast/client/sync
 */
import { env } from 'node:process';
import { DEADLINE_MS_DEFAULT } from '@holdfast/wire';
import { type Codec, json } from '../api/codec.ts';
import { checkCall, checkMethods } from '../api/arguments/signature.ts';
import { targetOfEnvironment } from './environment.ts';
import { CONNECT_SYNC, SYNC_CLIENT } from '../api/arguments/generated/signatures.ts';
import { SyncKeyspace } from './sync/sync-keyspace.ts';
import type { SyncConnectOptions } from './sync/sync-protocol.ts';
import { SyncThread } from './sync/sync-thread.ts';

/** A client with blocking calls. Each blocks the thread at most until its deadline. */
export class SyncClient {
  static {
    checkMethods<Omit<SyncClient, 'close'>>(this.prototype, SYNC_CLIENT);
  }

  readonly #thread: SyncThread;
  readonly #deadlineMs: number;

  constructor(thread: SyncThread, deadlineMs: number) {
    this.#thread = thread;
    this.#deadlineMs = deadlineMs;
  }

  /** A keyspace with JSON values. The type is declared by the script and not checked. */
  keyspace<T = unknown>(name: string): SyncKeyspace<T>;
  /** A keyspace with the value type of the codec. */
  keyspace<T>(name: string, codec: Codec<T>): SyncKeyspace<T>;
  keyspace<T>(name: string, codec: Codec<T> = json<T>()): SyncKeyspace<T> {
    return new SyncKeyspace(this.#thread, name, codec, this.#deadlineMs);
  }

  /** Closes the connections and ends the thread. */
  close(): void {
    this.#thread.close();
  }

  [Symbol.dispose](): void {
    this.close();
  }
}

/**
 * A blocking client for scripts, tools and consoles. Not for servers, because each call blocks the whole thread.
 *
 * ```ts
 * using db = connectSync('holdfast://127.0.0.1:7711,127.0.0.1:7712', { token });
 * db.keyspace('default').set('greeting', 'hello');
 * ```
 *
 * @param target nodes or a gateway, as for `connect`. Default: that of the environment
 * @throws HoldfastError like `connect`.
 */
export function connectSync(target?: string, options: SyncConnectOptions = {}): SyncClient {
  checkCall('connectSync', CONNECT_SYNC, [target, options]);
  if (target === undefined) {
    const found = targetOfEnvironment(env);
    return connectSync(found.target, {
      ...options,
      token: options.token ?? found.token,
      tls: options.tls ?? found.tls,
    });
  }
  const deadlineMs = options.deadlineMs ?? DEADLINE_MS_DEFAULT;
  return new SyncClient(new SyncThread(target, options, deadlineMs), deadlineMs);
}
