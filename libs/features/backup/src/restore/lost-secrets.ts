import { readWrappingKeyId, SYSTEM_KEYSPACE_ID, WRAPPING_KEY_IDS_KEY } from '@holdfast/catalog';
import { decodeJsonObject, decodeUtf8, type KeyspaceId, utf8 } from '@holdfast/io';
import { OpKind } from '@holdfast/wire';
import { execute } from '../cluster/retry.ts';
import type { SystemRow, SystemRows } from '../format/system-rows.ts';
import type { BackupWorld, TaskOptions } from '../task.ts';

/** The members that are read here, of the records of webhooks, DynamoDB credentials and API keys. */
interface Holder {
  readonly id?: string;
  readonly name?: string;
  readonly owner?: { readonly id: string; readonly tenant: string };
  readonly wrapped?: string;
  readonly keyspace?: string;
  readonly queue?: string;
  readonly secrets?: readonly { readonly wrapped: string }[];
  readonly expiresAtMs?: number;
  readonly revokedAtMs?: number;
}

/**
 * Names the webhooks and DynamoDB credentials of a backup that do not work in the restored cluster, and warns of the reason. A restore
 * needs no wrapping key for that: it compares the ids of keys with those that the gateways have published.
 */
export async function listLostSecrets(
  world: BackupWorld,
  system: SystemRows,
  { apiKeys = false, signal, onWarning }: TaskOptions & { readonly apiKeys?: boolean | undefined },
): Promise<readonly string[]> {
  const isValid = ({ revokedAtMs, expiresAtMs = Infinity }: Holder): boolean =>
    revokedAtMs === undefined && expiresAtMs > world.clock.wallMs();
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
    ...system.webhooks.map(parse).map(({ keyspace, queue, secrets }) => ({
      label: `webhook ${keyspace}/${queue}`,
      wrapped: secrets?.[0].wrapped,
    })),
    ...credentials.map(({ id, name, owner, wrapped }) => ({
      label: `DynamoDB credential ${id} ${JSON.stringify(name)} of ${owner?.id}, tenant ${owner?.tenant}`,
      wrapped,
    })),
  ].flatMap(({ label, wrapped }) =>
    wrapped === undefined ? [] : [{ label, keyId: readWrappingKeyId(wrapped) }],
  );
  if (!apiKeys || all.length === 0) return all.map(({ label }) => label);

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
  return lost.map(({ label }) => label);
}

function parse({ value }: SystemRow): Holder {
  return decodeJsonObject(value) ?? {};
}
