import { createPrivateKey, randomUUID, X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pace } from 'node:timers/promises';
import { Client } from 'undici';

/** Between the requests of one caller, in milliseconds, so that a small machine has time for the commands of the page. */
const PAUSE_MS = 25;
/** A caller opens a new connection after this many writes, so that handshakes happen in every step. */
const WRITES_PER_CONNECTION = 4;

export interface LoadTarget {
  /** The origin of a gateway or of the admin app. */
  readonly origin: string;
  /** The path of the keyspaces there. */
  readonly base: string;
  readonly credential: 'root key' | 'certificate';
  readonly allowH2: boolean;
}

/**
 * Callers that write a key and read it back, and never repeat a request. Like well-behaved applications, they take their
 * credentials from the current files of `holdfast init`.
 */
export class RotationLoad {
  readonly failures: string[] = [];
  /** Writes that were read back, by target. */
  readonly counts: number[];
  readonly #directory: string;
  readonly #callers: readonly Promise<void>[];
  #isStopped = false;

  constructor(directory: string, targets: readonly LoadTarget[]) {
    this.#directory = directory;
    this.counts = targets.map(() => 0);
    this.#callers = targets.map((target, i) => this.#call(target, i));
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#callers);
  }

  async #call(target: LoadTarget, index: number): Promise<void> {
    let connection: { readonly client: Client; readonly files: string; writes: number } | undefined;
    for (; !this.#isStopped; await pace(PAUSE_MS)) {
      const identity = target.credential === 'certificate' ? this.#readIdentity() : {};
      if (identity === undefined) continue;
      const connect = { ca: this.#read('ca.pem'), timeout: 60_000, ...identity };
      const files = JSON.stringify(connect);
      if (connection?.files !== files || connection.writes++ >= WRITES_PER_CONNECTION) {
        await connection?.client.close();
        connection = {
          client: new Client(target.origin, { allowH2: target.allowH2, connect }),
          files,
          writes: 1,
        };
      }
      try {
        await this.#writeAndRead(connection.client, target, index);
        this.counts[index]++;
      } catch (error) {
        this.failures.push(`${JSON.stringify(target)}: ${String(error)}`);
      }
    }
    await connection?.client.close();
  }

  async #writeAndRead(client: Client, { base, credential }: LoadTarget, index: number): Promise<void> {
    const path = `${base}/default/keys/bills%2Fload-${index}`;
    const value = randomUUID();
    const headers = () => ({
      'holdfast-deadline-ms': '60000',
      ...(credential === 'root key' && { authorization: `Bearer ${this.#read('root.key').trim()}` }),
    });
    const fields = { ...headers(), 'content-type': 'text/plain', 'idempotency-key': value };
    const written = await client.request({ method: 'PUT', path, body: value, headers: fields });
    const answer = await written.body.text();
    if (written.statusCode >= 300) throw new Error(answer);
    const read = await (await client.request({ method: 'GET', path, headers: headers() })).body.text();
    if (read !== value) throw new Error(read);
  }

  /** Undefined between the replacements of the two files. */
  #readIdentity(): { readonly cert: string; readonly key: string } | undefined {
    const [cert, key] = [this.#read('clients/billing.pem'), this.#read('clients/billing.key')];
    return new X509Certificate(cert).checkPrivateKey(createPrivateKey(key)) ? { cert, key } : undefined;
  }

  #read(name: string): string {
    return readFileSync(join(this.#directory, name), 'utf8');
  }
}
