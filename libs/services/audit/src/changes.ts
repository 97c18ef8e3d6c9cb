/**
 * Describes the writes to the system keyspace. A write is recorded unless it is listed as bookkeeping, so a new kind of record is
 * audited without a change here. Only listed members are copied, so a new member with a secret is not.
 */
import { decodeJsonObject, keyText } from '@holdfast/io';
import type { RequestedStep } from '@holdfast/transport';
import { isInternalKeyspace, OpKind } from '@holdfast/wire';
import type { AuditEvent, AuditOrigin } from './record.ts';

type Json = Readonly<Record<string, unknown>>;

interface Write {
  /** The key without the prefix of its kind. */
  readonly name: string;
  /** The new record; empty after a deletion. */
  readonly json: Json;
  /** `create` if the write requires that there is no record, and `remove` if it deletes it. */
  readonly verb: 'create' | 'update' | 'remove';
  readonly origin: AuditOrigin;
}

/** Undefined: the write is routine. */
type Describe = (write: Write) => Omit<AuditEvent, 'outcome'> | undefined;

/** Keys, and prefixes that end in a slash, of counters, leases, statistics and the parts of changes that are recorded otherwise. */
const BOOKKEEPING: readonly string[] = [
  'api-key-use/',
  'audit/head',
  'audit/log/',
  'audit/pending/',
  'backup-state/',
  'call/',
  'cluster-identity',
  'console-nonce/',
  'cursor-salt',
  'dropped-keyspace/',
  'ended-keyspace/',
  'history-marker/',
  'index-ids',
  'job-checkpoint/',
  'job-last/',
  'job-lease/',
  'job-open/',
  'keyspace-changes',
  'keyspace-ids',
  'migrated-keyspace/',
  'restore-lease/',
  'retention-hold/',
  'schema-progress/',
  'schema-users/',
  'time',
  'uptime',
  'usage/',
  'webhook-changes',
  'wrapping-key-ids',
];

/** The parameters of jobs that are names or switches. Others, such as the condition of an index, can contain values. */
const JOB_PARAMETERS =
  'keyspace index unique global backup from_cluster at to overwrite rollback api_keys incremental keep depth';

const KINDS: Readonly<Record<string, Describe>> = {
  'keyspace/': ({ name, json, verb }) => {
    // Internal keyspaces are created by the first use of a lock, and deleted with their owner.
    if (isInternalKeyspace(name)) return undefined;
    const isEnding = json['state'] === 'deleting';
    const ending = json['successor'] === undefined ? 'delete' : 'replace';
    return {
      action: `keyspace.${isEnding ? ending : verb}`,
      resource: name,
      keyspace: name,
      details: pick(
        json,
        'id replication defaultTtlMs keyBytesMax valueBytesMax retentionMs leaderZone quotaBytes table staging successor',
      ),
    };
  },
  'index/': ({ name, json, verb }) => {
    const [keyspaceId, index] = name.split('/');
    const { state } = json;
    const change =
      state === 'dropping' ? 'delete' : state === 'defining' && verb === 'update' ? 'rebuild' : verb;
    // Fields name members of documents. Only the condition of a partial index can contain values.
    const [fields, where] = [toArray(json['fields']).map(String), json['where']];
    return {
      action: `index.${change}`,
      resource: index,
      details: {
        keyspace_id: Number(keyspaceId),
        ...(verb !== 'remove' && {
          state,
          unique: json['claims'] !== undefined && json['isGlobal'] !== true,
          ...(json['isGlobal'] === true && { global: true }),
          partial: where !== undefined,
          fields,
        }),
      },
    };
  },
  'schema/': ({ name, json, verb }) => {
    // The later steps of a change, whose first step was recorded. A schema can contain values, so only its size is copied.
    if (verb === 'remove' || json['version'] !== undefined) return undefined;
    const text = (json['definition'] as Json | undefined)?.['text'];
    return {
      action: typeof text === 'string' ? 'schema.set' : 'schema.delete',
      resource: name,
      details: { keyspace_id: Number(name), ...(typeof text === 'string' && { characters: text.length }) },
    };
  },
  'api-key/': ({ name, json, verb }) => ({
    action: `api_key.${json['revokedAtMs'] === undefined ? (verb === 'update' ? 'rotate' : verb) : 'revoke'}`,
    resource: name,
    details: pick(json, 'name tenant grants limits expiresAtMs'),
  }),
  'credential-suspension': () => ({ action: 'api_key.resume' }),
  'token/': ({ name, json, verb }) => ({
    action: `${String(json['parent']).startsWith('oidc:') ? 'session' : 'token'}.${verb}`,
    resource: name,
    // Prefixes are left out: any caller can create tokens, and must not be able to make their records large.
    details: {
      ...pick(json, 'expiresAtMs'),
      grants: toArray(json['grants']).map((grant) => pick(grant, 'role keyspace')),
    },
  }),
  'dynamodb-credential/': ({ json }) => {
    // A new credential can take the slot of one that has ended, so the verb says nothing.
    const change = json['rewrappedAtMs'] === undefined ? 'create' : 'rewrap';
    return {
      action: `dynamodb_credential.${json['revokedAtMs'] === undefined ? change : 'revoke'}`,
      resource: json['id'] as string | undefined,
      details: pick(json, 'name owner expiresAtMs'),
    };
  },
  'cluster/membership': ({ json }) => ({
    action: 'members.update',
    details: {
      nodes: toArray(json['nodes']).map((node) => pick(node, 'id address state drained')),
      ...pick(json, 'replicas formats'),
    },
  }),
  'cluster/orders': ({ json }) => {
    // The new order is the last one.
    const details = pick(toArray(json).at(-1), 'range voters');
    return { action: 'range.move', resource: JSON.stringify(details?.['range']), details };
  },
  'cluster-restore': ({ json }) => ({ action: 'cluster.restore', details: pick(json, 'backup state') }),
  'job/': ({ name, json, verb, origin }) => {
    const isRequested = origin.request_id !== undefined;
    const isOpen = json['state'] === 'running' || json['state'] === 'waiting';
    // Claims, progress and further attempts.
    if (verb === 'update' && isOpen && !isRequested) return undefined;
    const isCancelled = json['isCancelled'] === true || json['state'] === 'cancelled';
    const change = isRequested ? (isCancelled ? 'cancel' : 'retry') : 'end';
    return { action: `job.${verb === 'update' ? change : verb}`, resource: name, ...describeJob(json) };
  },
  'webhook/': ({ name, json, verb }) => ({
    action: verb === 'remove' ? 'webhook.delete' : 'webhook.set',
    resource: name.slice(name.indexOf('/') + 1),
    keyspace: json['keyspace'] as string | undefined,
    details: {
      // The first id of the keyspace, which is all that the key of a deleted record has.
      keyspace_id: Number(/\d+/.exec(name)?.[0]),
      ...(verb !== 'remove' && {
        // The path and the query of a URL can contain a token.
        origin: /^[^/]*\/\/[^/?]*/.exec(String(json['url']))?.[0],
        ...pick(json, 'owner format timeoutMs concurrency paused secretVersion'),
      }),
    },
  }),
  'audit/settings': ({ json }) => ({
    action: 'audit.configure',
    details: pick(json, 'retention_days data_access'),
  }),
};

/**
 * The event for one write to the system keyspace, or undefined if it is not an administrative change.
 *
 * @param isNew the write requires that the key has no value
 */
export function describeWrite(
  { kind, key, value }: Pick<RequestedStep, 'key' | 'value'> & { readonly kind: number },
  isNew: boolean,
  origin: AuditOrigin,
): Omit<AuditEvent, 'outcome'> | undefined {
  const text = keyText(key);
  const matches = (known: string): boolean => (known.endsWith('/') ? text.startsWith(known) : text === known);
  if (BOOKKEEPING.some(matches)) return undefined;
  const verb = kind === OpKind.delete ? 'remove' : isNew ? 'create' : 'update';
  const prefix = Object.keys(KINDS).find(matches);
  // The rest of an unknown key could be a secret, such as the id of a session.
  if (prefix === undefined) return { action: `record.${verb}`, resource: text.split('/', 1)[0] };
  const json = ((value && decodeJsonObject(value)) ?? {}) as Json;
  return KINDS[prefix]({ name: text.slice(prefix.length), json, verb, origin });
}

function describeJob(json: Json): Pick<AuditEvent, 'keyspace' | 'details'> {
  const parameters = pick(json['parameters'], JOB_PARAMETERS);
  const keyspace = parameters?.['keyspace'];
  return {
    keyspace: typeof keyspace === 'string' ? keyspace : undefined,
    details: {
      ...pick(json, 'kind state schedule'),
      owner: pick(json['owner'], 'id tenant'),
      parameters,
    },
  };
}

/** These members of an object, with their names in snake case; undefined if it has none of them. */
function pick(json: unknown, names: string): Json | undefined {
  const members = names.split(' ').flatMap((name): [string, unknown][] => {
    const member = (json as Json | null | undefined)?.[name];
    return member === undefined ? [] : [[name.replaceAll(/[A-Z]/g, '_$&').toLowerCase(), member]];
  });
  return members.length === 0 ? undefined : Object.fromEntries(members);
}

function toArray(json: unknown): readonly unknown[] {
  return Array.isArray(json) ? json : [];
}
