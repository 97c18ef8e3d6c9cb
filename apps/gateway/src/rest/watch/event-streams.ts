import { SharedPlaces } from '@holdfast/catalog';
import type { ChangeRecord } from '@holdfast/client';
import { HoldfastError } from '@holdfast/wire';
import { type BeforeApplicationShutdown, Injectable } from '@nestjs/common';
import type { FastifyReply, FastifyRequest } from 'fastify';
import type { Encodings } from '../listing/row-text.ts';
import { readDeadline, single, wantsBase64 } from '../../core/request-options.ts';
import { EventStream } from './event-stream.ts';
import { changeText } from './event-text.ts';
import { readWatchRequest } from './watch-request.ts';
import type { CallerClient } from '../../core/caller/caller-client.ts';

/** Maximum number of watches of one gateway, which tenants share. Further ones are rejected with `HF_OVERLOADED`. */
const WATCHES_MAX = 10_000;
/** Interval of {@link EventStream.tick}, in milliseconds. */
const TICK_MS = 1000;

/** The open watches of a gateway. */
@Injectable()
export class EventStreams implements BeforeApplicationShutdown {
  readonly #open = new Set<EventStream>();
  readonly #places = new SharedPlaces(WATCHES_MAX);
  /** Encoded changes for as long as they are being sent, for each combination of {@link Encodings}. */
  readonly #texts = Array.from({ length: 4 }, () => new WeakMap<ChangeRecord, string>());
  #timer: NodeJS.Timeout | undefined;
  #draining = false;

  /** Authorizes a watch and starts its response. @throws HoldfastError */
  open(client: CallerClient, request: FastifyRequest, reply: FastifyReply): void {
    const { headers, raw } = request;
    const wanted = readWatchRequest(raw.url ?? '', single(headers['last-event-id'], 'Last-Event-ID'));
    const { start, end, after, keysAsBase64 } = wanted;
    const encodings = { keysAsBase64, valuesAsBase64: wantsBase64(headers) };
    const startWatch = client.openWatch(wanted.keyspace, start, end);
    const standMs = readDeadline(request);
    if (this.#draining) throw new HoldfastError('HF_UNAVAILABLE', { detail: 'draining' });
    const { owner } = client.caller;
    if (!this.#places.hasPlaceFor(owner)) {
      throw new HoldfastError('HF_OVERLOADED', { retryAfterMs: TICK_MS, detail: 'too many watches' });
    }
    const formatText = (record: ChangeRecord): string => this.#formatText(record, encodings);
    const stream = new EventStream(reply, standMs, formatText, (closed) => this.#closed(closed));
    this.#open.add(stream);
    this.#places.take(stream, owner);
    this.#timer ??= setInterval(() => this.#tick(), TICK_MS);
    stream.follow(startWatch(after, stream));
  }

  /** Ends every stream. They would delay the shutdown, and their readers reconnect to another gateway. */
  beforeApplicationShutdown(): void {
    this.#draining = true;
    for (const stream of this.#open) stream.end(new HoldfastError('HF_UNAVAILABLE', { detail: 'draining' }));
  }

  /** All watches get the same object for a change, so it is encoded once. */
  #formatText(record: ChangeRecord, encodings: Encodings): string {
    const texts = this.#texts[(encodings.keysAsBase64 ? 1 : 0) + (encodings.valuesAsBase64 ? 2 : 0)];
    const known = texts.get(record);
    if (known !== undefined) return known;
    const text = changeText(record, encodings);
    texts.set(record, text);
    return text;
  }

  #tick(): void {
    const nowMs = performance.now();
    for (const stream of this.#open) stream.tick(nowMs);
  }

  #closed(stream: EventStream): void {
    this.#open.delete(stream);
    this.#places.release(stream);
    if (this.#open.size > 0) return;
    clearInterval(this.#timer);
    this.#timer = undefined;
  }
}
