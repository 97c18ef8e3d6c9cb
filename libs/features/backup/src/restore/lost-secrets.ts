import { readWrappingKeyId, SYSTEM_KEYSPACE_ID, WRAPPING_KEY_IDS_KEY } from '@holdfast/catalog';
import { decodeJsonObject, decodeUtf8, type KeyspaceId, utf8 } from '@holdfast/io';
import { OpKind } from '@holdfast/wire';
import { execute } from '../cluster/retry.ts';
import type { SystemRow, SystemRows } from '../format/system-rows.ts';
import type { BackupWorld, TaskOptions } from '../task.ts';
import { type Attention, formatCommand, asNewKey, toKeyVariable } from './attention.ts';

/** The members that are read here, of the records of webhooks, DynamoDB credentials and API keys. */
interface Holder {
  readonly id?: string;
  readonly name?: string;
  readonly owner?: { readonly id: string; readonly tenant: string };
  readonly wrapped?: string;
  readonly keyspace?: string;
  readonly queue?: string;
  readonly url?: string;
  readonly format?: string;
  readonly timeoutMs?: number;
  readonly concurrency?: number;
  readonly paused?: boolean;
  readonly tenant?: string;
  readonly grants?: readonly {
    readonly role: string;
    readonly keyspace: string;
    readonly prefix?: string;
    readonly keyspaceId?: number;
  }[];
  readonly limits?: Readonly<Partial<Record<'requestsPerSecond' | 'bytesPerSecond' | 'watchers', number>>>;
  readonly secrets?: readonly { readonly wrapped: string }[];
  readonly expiresAtMs?: number;
  readonly revokedAtMs?: number;
}

/**
 * Lists the API keys, webhooks and DynamoDB credentials of a backup that do not work in the restored cluster, and warns of the reason. A restore
 * needs no wrapping key for that: it compares the ids of keys with those that the gateways have published.
 */
export async function listLostSecrets(
  world: BackupWorld,
  system: SystemRows,
  { apiKeys = false, signal, onWarning }: TaskOptions & { readonly apiKeys?: boolean | undefined },
): Promise<readonly Attention[]> {
  const isValid = (holder: Holder): boolean => isValidAt(holder, world.clock.wallMs());
  const endedKeys = new Set(
    system.apiKeys
      .map(parse)
      .filter((key) => !isValid(key))
      .map(({ id }) => id),
  );
  const credentials = system.dynamoDbCredentials
    .map(parse)
    .filter((each) => isValid(each) && !endedKeys.has(each.owner?.id));
  const all = [
    ...system.webhooks.map(parse).map((webhook) => ({
      item: toWebhookAttention(webhook, apiKeys),
      wrapped: webhook.secrets?.[0].wrapped,
    })),
    ...credentials.map((credential) => ({
      item: toCredentialAttention(credential),
      wrapped: credential.wrapped,
    })),
  ].flatMap(({ item, wrapped }) =>
    wrapped === undefined ? [] : [{ item, keyId: readWrappingKeyId(wrapped) }],
  );
  if (!apiKeys)
    return [
      ...system.apiKeys
        .map(parse)
        .filter(isValid)
        .map((key) => toKeyAttention(key, 'is not restored', system, world.clock.wallMs())),
      ...all.map(({ item }) => item),
    ];
  if (all.length === 0) return [];
  const place = { keyspace: SYSTEM_KEYSPACE_ID as KeyspaceId, key: utf8(WRAPPING_KEY_IDS_KEY) };
  const { found, value } = await execute(world, { kind: OpKind.get, ...place }, signal);
  const present = found ? (JSON.parse(decodeUtf8(value) ?? '') as readonly string[]) : [];
  const lost = all.filter(({ keyId }) => !present.includes(keyId));
  for (const missing of new Set(lost.map(({ keyId }) => keyId)))
    onWarning?.(
      `No gateway of this cluster has reported the wrapping key ${missing}. Add it to HOLDFAST_WRAPPING_KEY, or rotate the secrets of the listed webhooks and issue the listed DynamoDB credentials again.`,
    );
  if (credentials.some(({ owner }) => owner?.id === 'root'))
    onWarning?.(
      'DynamoDB credentials that the root key has issued work only if this cluster has the same root key.',
    );
  return lost.map(({ item }) => item);
}

/** A deleted keyspace comes back as a new one, without its webhooks and without the grants that named it. */
export function listEndedWithKeyspace(system: SystemRows, name: string, nowMs: number): readonly Attention[] {
  const keys = system.apiKeys
    .map(parse)
    .filter(
      (key) =>
        isValidAt(key, nowMs) &&
        key.grants?.some(({ keyspace, keyspaceId }) => keyspace === name && keyspaceId !== undefined),
    );
  return [
    ...keys.map((key) => toKeyAttention(key, `has lost its rights in ${name}`, system, nowMs)),
    ...system.webhooks
      .map(parse)
      .filter(({ keyspace }) => keyspace === name)
      .map((webhook) => toWebhookAttention(webhook, false)),
  ];
}

function isValidAt({ revokedAtMs, expiresAtMs = Infinity }: Holder, nowMs: number): boolean {
  return revokedAtMs === undefined && expiresAtMs > nowMs;
}

function toKeyAttention(
  { id = '', name, tenant, grants = [], limits, expiresAtMs }: Holder,
  state: string,
  { keyspaces }: SystemRows,
  nowMs: number,
): Attention {
  // A grant has ended with its keyspace, and must not apply to a later one of that name.
  const valid = grants.filter(
    ({ keyspace, keyspaceId }) =>
      keyspaceId === undefined ||
      keyspaces.some((one) => one.name === keyspace && (one.origin ?? one.id) <= keyspaceId),
  );
  const create = formatCommand('holdfast api-key create', [], {
    tenant,
    name: name || undefined,
    grant: valid.map(({ role, keyspace, prefix = '' }) => `${role}:${keyspace}${prefix && `:${prefix}`}`),
    'expires-in': expiresAtMs === undefined ? undefined : `${Math.ceil((expiresAtMs - nowMs) / 1000)}s`,
    'requests-per-second': limits?.requestsPerSecond,
    'bytes-per-second': limits?.bytesPerSecond,
    watchers: limits?.watchers,
  });
  return {
    kind: 'api_key',
    problem: `The API key ${id} ${JSON.stringify(name)} ${state}. Unless it was revoked after the backup, give its application a new one.`,
    command: `${toKeyVariable(id)}=$(${create}) && echo "$${toKeyVariable(id)}"`,
  };
}

function toWebhookAttention(webhook: Holder, isRestored: boolean): Attention {
  const { keyspace, queue = '', url = '', format, timeoutMs, concurrency, paused } = webhook;
  return {
    kind: 'webhook',
    problem: `The webhook ${JSON.stringify(queue)} of ${keyspace} ${isRestored ? 'has an unreadable secret' : 'is not restored'}. Give its receiver the new secret.`,
    command: isRestored
      ? formatCommand('holdfast webhook rotate', [queue], { keyspace })
      : formatCommand('holdfast webhook set', [queue, url], {
          keyspace,
          format,
          'request-timeout': `${timeoutMs}ms`,
          concurrency,
          paused,
        }),
  };
}

function toCredentialAttention({
  id,
  name,
  owner: { id: owner, tenant } = { id: 'root', tenant: 'root' },
}: Holder): Attention {
  const command = formatCommand('holdfast dynamodb env', [], { name });
  const token = owner === 'root' ? 'the root key' : `the token of its application in ${toKeyVariable(owner)}`;
  return {
    kind: 'credential',
    problem: `The DynamoDB credential ${id} ${JSON.stringify(name)} of the tenant ${JSON.stringify(tenant)} does not work. Issue a new one, with ${token}.`,
    command: owner === 'root' ? command : `${asNewKey(owner)} ${command}`,
  };
}

function parse({ value }: SystemRow): Holder {
  return decodeJsonObject(value) ?? {};
}
