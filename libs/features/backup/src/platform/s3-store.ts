import { Readable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  AbortMultipartUploadCommand,
  DeleteObjectCommand,
  GetObjectCommand,
  ListMultipartUploadsCommand,
  ListObjectsV2Command,
  S3Client,
  S3ServiceException,
} from '@aws-sdk/client-s3';
import { Upload } from '@aws-sdk/lib-storage';
import type { AbortSignalLike } from '@holdfast/client';
import { backoffCeilingMs } from '@holdfast/io';
import { HoldfastError } from '@holdfast/wire';
import {
  isObjectName,
  MissingObjectError,
  type ObjectStore,
  type StoredObject,
  type UnfinishedUpload,
} from '../objects/object-store.ts';
import type { S3Place } from './s3-place.ts';

/** Objects of unknown length are uploaded in parts of this size, two of which are in memory at a time. */
const PART_BYTES = 8 * 1024 * 1024;
const PARTS_AT_ONCE = 2;
/**
 * Attempts per request. With the waits between them, they cover a service interruption of a minute; three attempts
 * would take 0.1 s.
 */
const ATTEMPTS_MAX = 12;
/** A connection without any data for this long is closed, in milliseconds. */
const SILENCE_MS_MAX = 60_000;
const CONNECT_MS_MAX = 10_000;
/** Wait before a download continues after an error, in milliseconds; doubles each time. */
const RESUME_MS = { base: 100, cap: 10_000 };

/** How long a cancelled upload tries to remove its parts, in milliseconds. */
const DISCARD_MS_MAX = 3000;
/** A restore reads one object of each backup in a chain at a time, and would wait for ever at a limit of sockets. */
const AGENT = { keepAlive: true, maxSockets: Number.POSITIVE_INFINITY };

/** Timeout, and too many requests: other errors between 400 and 499 are permanent. */
const TEMPORARY: ReadonlySet<number> = new Set([408, 429]);

/** Objects in a service with the S3 API. Credentials are read from the usual places of AWS programs. */
export class S3Store implements ObjectStore {
  readonly #client: S3Client;
  readonly #bucket: string;
  readonly #prefix: string;

  constructor({ bucket, prefix, endpoint, region }: S3Place) {
    this.#bucket = bucket;
    this.#prefix = prefix;
    this.#client = new S3Client({
      region,
      maxAttempts: ATTEMPTS_MAX,
      requestHandler: {
        connectionTimeout: CONNECT_MS_MAX,
        socketTimeout: SILENCE_MS_MAX,
        httpAgent: AGENT,
        httpsAgent: AGENT,
      },
      ...(endpoint === undefined ? {} : { endpoint, forcePathStyle: true }),
    });
  }

  async put(name: string, content: AsyncIterable<Uint8Array>, signal?: AbortSignalLike): Promise<void> {
    await this.#request('PutObject', name, signal, (abortSignal) => {
      // `Upload` passes no signal to its requests, so the object of a cancelled upload could still appear.
      const send = (command: AbortMultipartUploadCommand): Promise<unknown> => {
        const isCleanUp = abortSignal.aborted && command instanceof AbortMultipartUploadCommand;
        return this.#client.send(command, {
          abortSignal: isCleanUp ? AbortSignal.timeout(DISCARD_MS_MAX) : abortSignal,
        });
      };
      return new Upload({
        client: Object.create(this.#client, { send: { value: send } }) as S3Client,
        params: { ...this.#place(name), Body: Readable.from(content, { objectMode: false }) },
        partSize: PART_BYTES,
        queueSize: PARTS_AT_ONCE,
      }).done();
    });
  }

  async *get(
    name: string,
    range?: { readonly start: number; readonly end: number },
    signal?: AbortSignalLike,
  ): AsyncGenerator<Uint8Array> {
    const { abortSignal, detach } = follow(signal);
    let at = range?.start ?? 0;
    let end = range?.end;
    let version: string | undefined;
    try {
      for (let tries = 0; at !== end;) {
        try {
          const part =
            at === 0 && end === undefined ? undefined : `bytes=${at}-${end === undefined ? '' : end - 1}`;
          const request = new GetObjectCommand({ ...this.#place(name), Range: part, IfMatch: version });
          const response = this.#client.send(request, { abortSignal });
          const { Body, ETag, ContentLength = 0 } = await untilAborted(response, abortSignal);
          version = ETag;
          end ??= at + ContentLength;
          for await (const chunk of Body as AsyncIterable<Uint8Array>) {
            at += chunk.length;
            tries = 0;
            yield chunk;
          }
          if (at < end) throw new Error(`${name} broke off at ${at} of ${end} bytes`);
        } catch (error) {
          // An error of the service, the end of the object, or an abort: another attempt would not help.
          const isFinal = error instanceof S3ServiceException || at === end || abortSignal.aborted;
          if (isFinal || ++tries === ATTEMPTS_MAX) throw error;
          await sleep(backoffCeilingMs(RESUME_MS, tries), undefined, { signal: abortSignal });
        }
      }
    } catch (error) {
      if (isMissing(error)) throw new MissingObjectError(name, { cause: error });
      throw this.#failure('GetObject', name, error, abortSignal);
    } finally {
      detach();
    }
  }

  async *list(prefix: string, signal?: AbortSignalLike): AsyncGenerator<StoredObject> {
    let next: string | undefined;
    do {
      const request = new ListObjectsV2Command({
        Bucket: this.#bucket,
        Prefix: this.#prefix + prefix,
        ContinuationToken: next,
      });
      const page = await this.#request('ListObjectsV2', prefix, signal, (abortSignal) =>
        this.#client.send(request, { abortSignal }),
      );
      for (const { Key = '', Size: bytes = 0 } of page.Contents ?? []) {
        const name = Key.slice(this.#prefix.length);
        if (isObjectName(name)) yield { name, bytes };
      }
      next = page.NextContinuationToken;
    } while (next !== undefined);
  }

  async delete(name: string, signal?: AbortSignalLike): Promise<void> {
    const request = new DeleteObjectCommand(this.#place(name));
    await this.#request('DeleteObject', name, signal, (abortSignal) =>
      this.#client.send(request, { abortSignal }),
    );
  }

  async uploads(prefix: string, signal?: AbortSignalLike): Promise<readonly UnfinishedUpload[]> {
    const uploads: UnfinishedUpload[] = [];
    let next: { readonly KeyMarker?: string | undefined; readonly UploadIdMarker?: string | undefined } = {};
    for (let isOver = false; !isOver;) {
      const request = new ListMultipartUploadsCommand({
        Bucket: this.#bucket,
        Prefix: this.#prefix + prefix,
        ...next,
      });
      const page = await this.#request('ListMultipartUploads', prefix, signal, (abortSignal) =>
        this.#client.send(request, { abortSignal }),
      );
      for (const { Key = '', UploadId } of page.Uploads ?? []) {
        const name = Key.slice(this.#prefix.length);
        if (isObjectName(name))
          uploads.push({ name, discard: (abort) => this.#discard(name, UploadId, abort) });
      }
      next = { KeyMarker: page.NextKeyMarker, UploadIdMarker: page.NextUploadIdMarker };
      isOver = page.IsTruncated !== true;
    }
    return uploads;
  }

  /** Closes its connections. */
  close(): void {
    this.#client.destroy();
  }

  async #discard(
    name: string,
    UploadId: string | undefined,
    signal: AbortSignalLike | undefined,
  ): Promise<void> {
    const request = new AbortMultipartUploadCommand({ ...this.#place(name), UploadId });
    await this.#request('AbortMultipartUpload', name, signal, (abortSignal) =>
      this.#client.send(request, { abortSignal }),
    );
  }

  async #request<T>(
    operation: string,
    name: string,
    signal: AbortSignalLike | undefined,
    send: (abortSignal: AbortSignal) => Promise<T>,
  ): Promise<T> {
    const { abortSignal, detach } = follow(signal);
    try {
      return await untilAborted(send(abortSignal), abortSignal);
    } catch (error) {
      throw this.#failure(operation, name, error, abortSignal);
    } finally {
      detach();
    }
  }

  /** Turns errors of the service and the network into those of a job, which state whether another attempt helps. */
  #failure(operation: string, name: string, error: unknown, signal: AbortSignal): unknown {
    if (signal.aborted) return new HoldfastError('HF_CANCELLED', { cause: signal.reason });
    const request = `${operation} of s3://${this.#bucket}/${this.#prefix}${name}`;
    if (error instanceof S3ServiceException) {
      const { httpStatusCode: status = 500 } = error.$metadata;
      const isRefused = status >= 400 && status < 500 && !TEMPORARY.has(status);
      const detail = `${request} failed with ${status} ${error.name}: ${error.message}`;
      return new HoldfastError(isRefused ? 'HF_UNSUPPORTED' : 'HF_UNAVAILABLE', { detail, cause: error });
    }
    if (!(error instanceof Error)) return error;
    if (error.name === 'CredentialsProviderError') {
      const detail = `${request} needs credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY`;
      return new HoldfastError('HF_UNSUPPORTED', { detail, cause: error });
    }
    if (error.name !== 'TimeoutError' && !('syscall' in error)) return error;
    return new HoldfastError('HF_UNAVAILABLE', {
      detail: `${request} failed: ${error.message}`,
      cause: error,
    });
  }

  #place(name: string): { readonly Bucket: string; readonly Key: string } {
    return { Bucket: this.#bucket, Key: this.#prefix + name };
  }
}

/** A real signal that follows `signal` until it is detached. A task makes many requests with one signal. */
function follow(signal: AbortSignalLike | undefined): {
  readonly abortSignal: AbortSignal;
  readonly detach: () => void;
} {
  const controller = new AbortController();
  const abort = (): void => controller.abort(signal?.reason);
  if (signal?.aborted === true) abort();
  signal?.addEventListener('abort', abort);
  return { abortSignal: controller.signal, detach: () => signal?.removeEventListener('abort', abort) };
}

/** The SDK does not look at its signal while it waits between attempts or for credentials. */
function untilAborted<T>(request: Promise<T>, signal: AbortSignal): Promise<T> {
  return new Promise((resolve, reject) => {
    const abort = (): void => reject(new Error('aborted'));
    if (signal.aborted) abort();
    signal.addEventListener('abort', abort);
    void request.then(resolve, reject).finally(() => signal.removeEventListener('abort', abort));
  });
}

/** A missing bucket is a wrong address, not a missing object. */
function isMissing(error: unknown): boolean {
  return (
    error instanceof S3ServiceException &&
    error.$metadata.httpStatusCode === 404 &&
    error.name !== 'NoSuchBucket'
  );
}
