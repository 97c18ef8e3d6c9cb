/** Requests of workloads to a gateway without the client library: each is sent once, and has no idempotency key. */
import { type ErrorCode, HoldfastError, type Outcome } from '@holdfast/client';
import type { PlainHttp, RegisterAccess } from '@holdfast/sim';
import { type Answer, type Http, keyPath, parseBody } from './http.ts';

/** A client, or one that chooses among several. */
export type HttpSender = Pick<Http, 'request'>;

/** @throws HoldfastError for a problem document or a lost response */
async function send(http: HttpSender, ...request: Parameters<Http['request']>): Promise<Answer> {
  const [method, target] = request;
  const answer = await http.request(...request).catch((cause: unknown) => {
    throw new HoldfastError('HF_CONNECTION_LOST', { cause, outcome: 'unknown', detail: String(cause) });
  });
  if (answer.status < 300) return answer;
  const { code, outcome, detail } = parseBody(answer) as {
    code: ErrorCode;
    outcome: Outcome;
    detail?: string;
  };
  throw new HoldfastError(code, { outcome, detail: `${method} ${target}: ${detail}` });
}

export function plainHttp(http: HttpSender): PlainHttp {
  return async (method, target, headers) => parseBody(await send(http, method, target, { headers }));
}

export function accessOverHttp(http: HttpSender): RegisterAccess {
  const sendKey = async (
    method: 'GET' | 'PUT' | 'DELETE',
    key: string,
    deadlineMs: number,
    body?: string,
    condition: Readonly<Record<string, string>> = {},
  ): Promise<{ readonly value: string; readonly revision: number }> => {
    const headers = { 'holdfast-deadline-ms': String(deadlineMs), ...condition };
    const content =
      body === undefined ? { headers } : { body, headers: { ...headers, 'content-type': 'text/plain' } };
    const answer = await send(http, method, keyPath(key), content);
    const revision = Number(answer.headers['holdfast-revision']);
    if (!(revision > 0)) throw new Error(`${method} ${key}: ${answer.status} without a revision`);
    return { value: answer.body.toString(), revision };
  };
  return {
    get: (key, deadlineMs) =>
      sendKey('GET', key, deadlineMs).catch((error: unknown) => {
        if (!(error instanceof HoldfastError) || error.code !== 'HF_KEY_NOT_FOUND') throw error;
        return { value: undefined, revision: 0 };
      }),
    async put(key, value, deadlineMs, condition) {
      const headers = {
        ...(condition === 'absent' && { 'if-none-match': '*' }),
        ...(typeof condition === 'number' && { 'if-match': `"${condition}"` }),
      };
      return (await sendKey('PUT', key, deadlineMs, value, headers)).revision;
    },
    delete: async (key, deadlineMs) => (await sendKey('DELETE', key, deadlineMs)).revision,
  };
}
