/**
 * The arguments of the methods that manage a cluster. Where a method has an error code of its own for values out of range,
 * such as `HF_KEYSPACE_INVALID`, the rules check only the types.
 */
import type { MembershipChange } from '@holdfast/catalog';
import type {
  CheckOptions,
  Cluster,
  DefinitionOptions,
  DescribeOptions,
  DirectCluster,
  DirectIndexes,
  DirectKeyspaces,
  DirectSchemas,
  Indexes,
  Keyspaces,
  KeyspaceSettings,
  NewIndexOptions,
  Replicas,
  Schemas,
  SkipEntryOptions,
} from '@holdfast/control';
import type { Access, ApiKeyLimits, Grant, NewApiKey, NewDynamoDbCredential, UsageQuery } from '../access.ts';
import type { RotateOptions, Webhooks, WebhookSettings } from '../webhooks.ts';
import { CALL, callOptions, fence, milliseconds, nameOrId, U32_MAX } from './common-rules.ts';
import {
  arrayOf,
  boolean,
  byteArray,
  explicit,
  integer,
  number,
  object,
  oneOf,
  optional,
  options,
  type Rule,
  rule,
  string,
  stringOr,
  unicode,
} from './rules.ts';
import { rejects, type Signatures, throws } from './signature.ts';

const id = integer(0, U32_MAX);
const ids = arrayOf(id);

const grant = object<Grant>({ role: unicode, keyspace: unicode, prefix: explicit(unicode) });

const settings = object<KeyspaceSettings>({
  replication: stringOr(
    string,
    object<Extract<KeyspaceSettings['replication'], object>>({
      mode: string,
      factor: number,
      write: number,
      read: number,
      values: string,
    }),
  ),
  defaultTtlMs: number,
  keyBytesMax: number,
  valueBytesMax: number,
  retentionMs: number,
  leaderZone: string,
  quotaBytes: number,
});
const definitionOptions = options<DefinitionOptions>({ ...CALL, fence: explicit(fence) });
const ofKeyspace = rejects({ name: string, options: callOptions });
const describeOptions = options<DescribeOptions>({ ...CALL, sizes: boolean });

export const KEYSPACES: Signatures<Keyspaces> = {
  create: rejects({ name: string, settings: optional(settings), options: definitionOptions }),
  list: rejects({ options: describeOptions }),
  describe: rejects({ name: string, options: describeOptions }),
  update: rejects({ name: string, settings, options: definitionOptions }),
  delete: rejects({ name: string, options: definitionOptions }),
  replicas: ofKeyspace,
  repair: ofKeyspace,
};

export const DIRECT_KEYSPACES: Signatures<DirectKeyspaces> = {
  ...KEYSPACES,
  deleted: rejects({ options: callOptions }),
  purge: ofKeyspace,
};

function describeIndexes(keyspace: Rule): Signatures<Indexes> {
  const ofIndex = rejects({ keyspace, name: unicode, options: callOptions });
  return {
    create: rejects({
      keyspace,
      name: unicode,
      fields: arrayOf(stringOr(unicode, object({ path: unicode, order: oneOf('asc', 'desc') }, 'path'))),
      options: options<NewIndexOptions>({ ...CALL, unique: boolean, global: boolean, where: unicode }),
    }),
    list: rejects({ keyspace, options: callOptions }),
    describe: ofIndex,
    delete: ofIndex,
    rebuild: ofIndex,
    verify: ofIndex,
  };
}

export const INDEXES: Signatures<Indexes> = describeIndexes(unicode);

export const DIRECT_INDEXES: Signatures<DirectIndexes> = {
  ...describeIndexes(nameOrId),
  settle: rejects({ options: callOptions }),
};

const jsonSchema = stringOr(
  unicode,
  rule(
    'a JSON Schema: a plain object, a boolean or JSON text',
    (value) =>
      typeof value === 'boolean' ||
      (typeof value === 'object' &&
        value !== null &&
        Object.getPrototypeOf(Object.getPrototypeOf(value) ?? Object.prototype) === null),
  ),
);

function describeSchemas(keyspace: Rule): Signatures<Schemas> {
  const ofSchema = rejects({ keyspace, options: callOptions });
  return {
    set: rejects({ keyspace, schema: jsonSchema, options: definitionOptions }),
    describe: ofSchema,
    delete: rejects({ keyspace, options: definitionOptions }),
    validate: ofSchema,
    check: rejects({
      keyspace,
      options: options<CheckOptions>({ ...CALL, schema: jsonSchema, after: unicode }),
    }),
  };
}

export const SCHEMAS: Signatures<Schemas> = describeSchemas(unicode);

export const DIRECT_SCHEMAS: Signatures<DirectSchemas> = {
  ...describeSchemas(nameOrId),
  settle: rejects({ options: callOptions }),
};

const rangeBound = stringOr(unicode, byteArray);

export const CLUSTER: Signatures<Cluster> = {
  members: rejects(),
  record: rejects(),
  status: rejects(),
  fetchRanges: rejects(),
  explain: rejects({ range: id }),
  split: rejects({ keyspace: unicode, key: rangeBound, options: callOptions }),
  merge: rejects({ keyspace: unicode, key: rangeBound, options: callOptions }),
  move: rejects({ range: id, nodes: ids }),
  addNode: rejects({ id, address: unicode }),
  removeNode: rejects({ id }),
  change: rejects({
    change: object<MembershipChange>({
      add: arrayOf(object({ id, address: unicode }, 'id', 'address')),
      remove: ids,
      drain: ids,
      undrain: ids,
      replicas: id,
      finalize: oneOf(true),
    }),
  }),
  cancelChange: rejects(),
  settled: rejects({ timeoutMs: optional(milliseconds) }),
};

export const DIRECT_CLUSTER: Signatures<DirectCluster> = {
  ...CLUSTER,
  ranges: throws(),
  getPlacement: rejects({ range: id }),
  split: rejects({ keyspace: nameOrId, key: rangeBound, options: callOptions }),
  merge: rejects({ keyspace: nameOrId, key: rangeBound, options: callOptions }),
};

export const REPLICAS: Signatures<Replicas> = {
  compare: rejects({ keyspace: id, from: byteArray, nodes: ids, options: callOptions }),
  compact: rejects({ keyspace: id, node: id, name: unicode, options: callOptions }),
  skipEntry: rejects({
    range: id,
    entry: integer(1),
    options: options<SkipEntryOptions>({ ...CALL, lostNodes: ids, acceptLoss: boolean }),
  }),
};

/** JSON would turn `NaN` into `null`. */
const amount = integer(0);

const ofWebhook = rejects({ keyspace: unicode, queue: string, options: callOptions });

export const WEBHOOKS: Signatures<Webhooks> = {
  set: rejects({
    keyspace: unicode,
    queue: string,
    settings: object<WebhookSettings>(
      {
        url: unicode,
        format: oneOf('plain', 'cloudevents'),
        timeoutMs: amount,
        concurrency: amount,
        paused: boolean,
      },
      'url',
    ),
    options: callOptions,
  }),
  describe: ofWebhook,
  list: rejects({ keyspace: unicode, options: callOptions }),
  rotate: rejects({
    keyspace: unicode,
    queue: string,
    options: options<RotateOptions>({ ...CALL, overlapMs: amount }),
  }),
  delete: ofWebhook,
};

export const ACCESS: Signatures<Access> = {
  createKey: rejects({
    key: object<NewApiKey>(
      {
        tenant: unicode,
        name: unicode,
        grants: arrayOf(grant),
        limits: object<ApiKeyLimits>({ requestsPerSecond: amount, bytesPerSecond: amount, watchers: amount }),
        expiresInSeconds: amount,
      },
      'tenant',
      'grants',
    ),
    options: callOptions,
  }),
  listKeys: rejects({ options: callOptions }),
  rotateKey: rejects({ id: unicode, options: options({ ...CALL, overlapSeconds: number }) }),
  revokeKey: rejects({ id: unicode, options: callOptions }),
  usage: rejects({
    query: options<UsageQuery>({ tenant: unicode, from: unicode, to: unicode }),
    options: callOptions,
  }),
  issueDynamoDbCredential: rejects({
    credential: options<NewDynamoDbCredential>({ name: unicode }),
    options: callOptions,
  }),
  listDynamoDbCredentials: rejects({ options: callOptions }),
  revokeDynamoDbCredential: rejects({ id: unicode, options: callOptions }),
  rewrapSecrets: rejects({ options: callOptions }),
};
