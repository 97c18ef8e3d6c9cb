/** The records of the audit log. They have the same JSON form in the cluster, in the HTTP API and in exports. */

/**
 * `principal`: an authenticated caller. `unauthenticated`: a caller without a valid token. `client`: a program that is connected
 * to the data nodes, and names itself. `system`: background work of a gateway or an admin app.
 */
export const ACTOR_TYPES = ['principal', 'unauthenticated', 'client', 'system'] as const;

/**
 * `applied`: committed together with the record. `requested`: recorded before an operation that cannot be part of a transaction.
 * `allowed`: authorized, whatever happened then. `denied`: not authenticated or not authorized. `failed`: ended with an error and
 * without an effect. `unknown`: ended with an error, and may have had an effect.
 */
export const AUDIT_OUTCOMES = ['applied', 'requested', 'allowed', 'denied', 'failed', 'unknown'] as const;

export interface AuditActor {
  readonly type: (typeof ACTOR_TYPES)[number];
  /** Of a principal: `root`, the id of an API key, or `jwt:<subject>`. Of an unauthenticated caller: the id in its token. */
  readonly id?: string | undefined;
  readonly tenant?: string | undefined;
  /** The caller has used a temporary token of this principal. */
  readonly temporary?: true | undefined;
}

/** Who acts, and from where. */
export interface AuditOrigin {
  readonly actor: AuditActor;
  /** The program that has written the record. */
  readonly process?: string | undefined;
  /** The IP address at the other end of the connection. */
  readonly address?: string | undefined;
  /** The addresses in `X-Forwarded-For`, which any caller can send. */
  readonly forwarded_for?: string | undefined;
  /** The method and the pattern of the route. Paths are not recorded, because they contain keys. */
  readonly route?: string | undefined;
  readonly request_id?: string | undefined;
  /** The id of the job that acts for the actor. */
  readonly job?: string | undefined;
}

/** What has happened. */
export interface AuditEvent {
  /** `<kind of resource>.<verb>`, such as `keyspace.delete`. */
  readonly action: string;
  readonly outcome: (typeof AUDIT_OUTCOMES)[number];
  /** The name or id of the changed object. */
  readonly resource?: string | undefined;
  readonly keyspace?: string | undefined;
  /** The code of the error. */
  readonly code?: string | undefined;
  /** Depends on the action. Never a key, a value or a secret. */
  readonly details?: Readonly<Record<string, unknown>> | undefined;
}

/** A record before it has its place in the chain. */
export interface AuditEntry extends AuditOrigin, AuditEvent {
  /** ISO 8601. Default: the time of the cluster at the commit. */
  readonly time?: string | undefined;
  /** Of a summary: the number of events from `time` to `last_time`. */
  readonly count?: number | undefined;
  readonly last_time?: string | undefined;
}

/** A position in the chain. */
export interface ChainLink {
  /** From 1, without gaps; 0 is the position before the first record. */
  readonly sequence: number;
  /** SHA-256, hexadecimal. */
  readonly hash: string;
}

export interface AuditRecord extends AuditEntry, ChainLink {
  readonly time: string;
  /** Of the transaction that has stored the entry, which for a change is the revision of the change. */
  readonly revision: number;
  readonly previous_hash: string;
}

/** ISO 8601, in UTC. */
export function formatTime(wallMs: number): string {
  return new Date(wallMs).toISOString();
}
