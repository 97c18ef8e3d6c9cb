import { type ChildProcess, spawn } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import {
  createServer,
  type IncomingMessage,
  request as forward,
  type Server,
  type ServerResponse,
} from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { CreateBucketCommand, S3Client } from '@aws-sdk/client-s3';
import { freePorts, until } from '@holdfast/launcher';
import { isInstalled } from './is-installed.ts';

const START_MS = 120_000;
const BUCKET = 'backups';
const HOST = '127.0.0.1';
/** Where `go install` puts it, as the message says. */
const BUILT = join(import.meta.dirname, '../../.holdfast/bin/versitygw');
const MISSING =
  'neither minio nor versitygw is installed: GOBIN=$PWD/.holdfast/bin go install github.com/versity/versitygw/cmd/versitygw@v1.8.0';
const [USER, SECRET] = ['test', 'secret-of-a-test'];

/** The arguments of each server, in the order in which they are tried. */
const SERVERS: Readonly<Record<string, (address: string, directory: string) => readonly string[]>> = {
  minio: (address, directory) => ['server', '--quiet', '--address', address, directory],
  versitygw: gateway,
  [BUILT]: gateway,
};

function gateway(address: string, directory: string): readonly string[] {
  return ['--access', USER, '--secret', SECRET, '--port', address, 'posix', directory];
}

/** What happens to a request instead of a plain answer. */
export interface Fault {
  /** Answered with this status instead of being passed on. */
  readonly status?: number;
  /** The connection ends behind so many bytes of the answer's body. */
  readonly cutAfter?: number;
  /** The request is held until this resolves. */
  readonly until?: Promise<unknown>;
}

/** A service with the interface of S3, and a proxy in front of it that can break what passes. */
export class S3Server {
  /** To be set by a test: undefined lets the request pass. */
  fault: ((request: IncomingMessage) => Fault | undefined) | undefined;
  /** Whether it lists uploads by prefix. MinIO lists those of one object, and removes old ones itself. */
  readonly listsUploads: boolean;
  readonly #port: number;
  readonly #proxy: Server;
  readonly #program: string;
  readonly #directory: string;
  #process: ChildProcess | undefined;

  /** The reason as a text when there is no such service here. */
  static async start(): Promise<S3Server | string> {
    const program = Object.keys(SERVERS).find(isInstalled);
    if (program === undefined) return MISSING;
    process.env['AWS_ACCESS_KEY_ID'] = USER;
    process.env['AWS_SECRET_ACCESS_KEY'] = SECRET;
    const directory = mkdtempSync(join(tmpdir(), 'holdfast-s3-'));
    const [port] = await freePorts(1);
    const s3 = new S3Server(program, port, directory);
    await s3.launch();
    const client = new S3Client({ endpoint: s3.#endpoint, region: 'us-east-1', forcePathStyle: true });
    await client.send(new CreateBucketCommand({ Bucket: BUCKET }));
    client.destroy();
    await new Promise<void>((resolve) => {
      s3.#proxy.listen(0, HOST, resolve);
    });
    return s3;
  }

  private constructor(program: string, port: number, directory: string) {
    this.listsUploads = program !== 'minio';
    this.#program = program;
    this.#port = port;
    this.#directory = directory;
    this.#proxy = createServer((request, response) => void this.#pass(request, response));
  }

  get #endpoint(): string {
    return `http://${HOST}:${this.#port}`;
  }

  /** Starts the service with the objects that it has, and waits until it answers. */
  async launch(): Promise<void> {
    this.#process = spawn(this.#program, SERVERS[this.#program](`${HOST}:${this.#port}`, this.#directory), {
      stdio: 'ignore',
      env: { ...process.env, MINIO_ROOT_USER: USER, MINIO_ROOT_PASSWORD: SECRET },
    });
    await until(`${this.#program} answers`, START_MS, async () => (await fetch(this.#endpoint)).status > 0);
  }

  /** Ends the service at once, in the middle of whatever it does. */
  async kill(): Promise<void> {
    const { promise: ended, resolve } = Promise.withResolvers<void>();
    this.#process?.once('close', () => resolve());
    this.#process?.kill('SIGKILL');
    await ended;
  }

  /** As `HOLDFAST_BACKUP_TO` names it. */
  place(prefix: string): string {
    const { port } = this.#proxy.address() as AddressInfo;
    return `s3://${BUCKET}/${prefix}?endpoint=http://${HOST}:${port}`;
  }

  async stop(): Promise<void> {
    this.#proxy.closeAllConnections();
    this.#proxy.close();
    await this.kill();
    rmSync(this.#directory, { recursive: true, force: true });
  }

  async #pass(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { status, cutAfter, until: held } = this.fault?.(request) ?? {};
    await held;
    if (status !== undefined) {
      request.resume().once('end', () => response.writeHead(status).end());
      return;
    }
    const { method, url, headers } = request;
    const passed = forward({ host: HOST, port: this.#port, method, path: url, headers }, (answer) => {
      response.writeHead(answer.statusCode ?? 500, answer.rawHeaders);
      // A killed service ends its connection in the middle.
      answer.on('error', () => response.destroy());
      if (cutAfter === undefined) {
        answer.pipe(response);
        return;
      }
      let left = cutAfter;
      answer.on('data', (chunk: Buffer) => {
        response.write(chunk.subarray(0, left), () => left <= 0 && response.destroy());
        left -= Math.min(left, chunk.length);
      });
      answer.once('end', () => response.end());
    });
    passed.on('error', () => response.destroy());
    response.once('close', () => passed.destroy());
    request.pipe(passed);
  }
}
