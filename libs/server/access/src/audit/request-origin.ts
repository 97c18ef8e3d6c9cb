import { AsyncLocalStorage } from 'node:async_hooks';
import type { IncomingHttpHeaders } from 'node:http';
import { isIP } from 'node:net';
import { type AuditActor, type AuditOrigin, containsToken, REDACTED } from '@holdfast/audit';
import { bearerToken } from '@holdfast/http';
import type { Cancel } from '@holdfast/io';
import { SystemClock } from '@holdfast/io-node';
import type { Principal } from '../grants/principal.ts';

/** Most addresses of `X-Forwarded-For` in a record. The last ones are kept, which the nearest proxies have added. */
const FORWARDED_MAX = 4;
/** Longest IP address, without a zone. */
const ADDRESS_LENGTH_MAX = 45;
/** A shorter token is no secret, and could be a part of any text by chance. */
const SECRET_LENGTH_MIN = 16;

/** What the audit log needs to know about a request, whichever path serves it. */
export interface AuditedRequest {
  readonly id: string;
  readonly method: string;
  /** The pattern of the route. */
  readonly route: string;
  readonly address: string | undefined;
  readonly headers: IncomingHttpHeaders;
  /** The common name of the client certificate, if the request has no token. */
  readonly certificate?: string | undefined;
  /** The caller has presented an untrusted certificate, or the response of an identity provider. */
  readonly hasOtherCredential?: boolean | undefined;
  /** The keyspace in the path, as the caller has written it. */
  readonly keyspace?: string | undefined;
}

/** A request, or a job by its id. */
export type AuditedWork = AuditedRequest | { readonly job: string };

/** Most requests change nothing, so their origin is described only on demand. */
const origins = new AsyncLocalStorage<(() => AuditOrigin) | undefined>();

/** Runs `work` so that the audit log attributes its changes, also the asynchronous ones, to this origin. */
export function actAs<T>(origin: () => AuditOrigin, work: () => T): T {
  return origins.run(origin, work);
}

/** As {@link actAs}, for a request whose handler has authenticated this principal by itself. */
export function actAsPrincipal<T>(id: string, work: () => T): T {
  const origin = currentOrigin();
  return actAs(() => ({ ...origin, actor: { type: 'principal', id } }), work);
}

/** The origin that {@link actAs} has set, or the process itself. */
export function currentOrigin(): AuditOrigin {
  return origins.getStore()?.() ?? { actor: { type: 'system' } };
}

/** A clock whose timers belong to the process. Otherwise background work that a request wakes would act in its name forever. */
export class BackgroundClock extends SystemClock {
  override schedule(delayMs: number, task: () => void): Cancel {
    if (origins.getStore() === undefined) return super.schedule(delayMs, task);
    return origins.run(undefined, () => super.schedule(delayMs, task));
  }
}

export function toActor({ id, tenant, isTemporary }: Principal): AuditActor {
  return { type: 'principal', id, tenant, temporary: isTemporary === true || undefined };
}

export function toOrigin(request: AuditedRequest, actor: AuditActor): AuditOrigin {
  const { id, method, route, address, headers } = request;
  const forwarded = String(headers['x-forwarded-for'] ?? '')
    .split(',')
    .map((part) => part.trim())
    .filter((part) => part.length <= ADDRESS_LENGTH_MAX && !part.includes('%') && isIP(part) !== 0);
  return {
    actor,
    address,
    forwarded_for: forwarded.length === 0 ? undefined : forwarded.slice(-FORWARDED_MAX).join(', '),
    route: `${method} ${route}`,
    request_id: withoutTokens(id, request),
  };
}

/** A text that the caller has chosen, unless it contains a token by mistake. */
export function withoutTokens(text: string, { headers }: AuditedRequest): string {
  const token = bearerToken(headers.authorization) ?? '';
  const hasOwn = token.length >= SECRET_LENGTH_MIN && text.includes(token);
  return hasOwn || containsToken(text) ? REDACTED : text;
}
