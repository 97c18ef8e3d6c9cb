import type { DefinitionOptions } from '@holdfast/control';
import { type Random, utf8 } from '@holdfast/io';
import type { CallOptions } from '@holdfast/transport';
import type { HttpRequest } from './http-exchange.ts';
import { parseJson } from './rest-problem.ts';
import type { Routes } from './routes.ts';
import { fenceHeaders, generateKeyHeaders } from './rest-request.ts';

export interface AdminRequest {
  readonly method: HttpRequest['method'];
  readonly target: string;
  /** Sent as JSON. A string is its text. */
  readonly body?: object | string;
  /** Receives the bytes of a response that is a JSON object. */
  readonly inspect?: (body: Uint8Array) => void;
  /** The gateway applies the deadline to each step of its work, so the response can take so many deadlines. Default 1. */
  readonly steps?: number;
  /** The response has no document. */
  readonly isEmpty?: boolean;
}

/** The longest response, in bytes: a page of keyspaces or API keys, or the keys that a comparison names. */
const ANSWER_BYTES_MAX = 32 * 1024 * 1024;

/**
 * The routes of a gateway that administer the cluster, with JSON in both directions. A change has an idempotency key
 * because proxies repeat requests. It is not retried after an unknown outcome: if its gateway has failed, it would run a second time.
 */
export class AdminRoutes {
  readonly #routes: Routes;
  readonly #random: Random;

  constructor(routes: Routes, random: Random) {
    this.#routes = routes;
    this.#random = random;
  }

  /** @returns the document of the response, whose type is not checked. @throws HoldfastError */
  ask<T extends object>(
    { method, target, body, steps = 1, isEmpty, inspect }: AdminRequest,
    options: DefinitionOptions = {},
  ): Promise<T> {
    const timeoutMs = steps * (options.deadlineMs ?? this.#routes.deadlineMs);
    const request: HttpRequest = {
      method,
      target,
      headers: {
        ...(method !== 'GET' && generateKeyHeaders(this.#random, timeoutMs)),
        ...fenceHeaders(options.fence),
        ...(body !== undefined && { 'content-type': 'application/json' }),
      },
      body: body === undefined ? undefined : utf8(typeof body === 'string' ? body : JSON.stringify(body)),
      answerBytesMax: ANSWER_BYTES_MAX,
    };
    return this.#routes.send<T>(
      {
        isWrite: method !== 'GET',
        idempotent: false,
        // Another change is in progress, which takes longer than any retry waits.
        finalCode: 'HF_CONFLICT',
        toTimeoutMs: (deadlineMs) => steps * deadlineMs,
        encode: () => request,
        decode: (answer) => {
          const json = isEmpty === true && answer.status !== 200 ? {} : parseJson(answer.body);
          if (json !== undefined) inspect?.(answer.body);
          return json as T | undefined;
        },
      },
      options,
    );
  }

  /** The items of all pages of a listing with `limit`, `after` and `next`. The deadline applies to each page. */
  async list<T>(path: string, member: string, options: CallOptions, steps = 1): Promise<readonly T[]> {
    const items: T[] = [];
    for (let after = ''; ;) {
      const page = await this.ask<Record<string, unknown>>(
        { method: 'GET', target: `${path}${path.includes('?') ? '&' : '?'}limit=1000${after}`, steps },
        options,
      );
      items.push(...(page[member] as readonly T[]));
      const { next } = page;
      if (typeof next !== 'string' && typeof next !== 'number') return items;
      after = `&after=${encodeURIComponent(next)}`;
    }
  }
}
