import {
  decodeMembership,
  encodeMembership,
  LOG_SHIPPED_KEY,
  MEMBERSHIP_KEY,
  SYSTEM_KEYSPACE_ID,
} from '@holdfast/catalog';
import type { DirectClient } from '@holdfast/client/direct';
import { type KeyspaceId, utf8 } from '@holdfast/io';
import { OpKind } from '@holdfast/wire';

const keyspace = SYSTEM_KEYSPACE_ID as KeyspaceId;
const put = { kind: OpKind.put, keyspace, contentType: utf8('application/json') };

/** Writes the record that the log backup would. */
export async function recordLogBackup(client: DirectClient, shippedMs: number): Promise<void> {
  await client.execute({ ...put, key: utf8(LOG_SHIPPED_KEY), value: utf8(JSON.stringify({ shippedMs })) });
}

/** Records exactly so many nodes as encrypted, which simulated ones never are. */
export async function recordEncryption(client: DirectClient, count: number): Promise<void> {
  const key = MEMBERSHIP_KEY;
  const membership = decodeMembership((await client.execute({ kind: OpKind.get, keyspace, key })).value);
  const nodes = membership.nodes.map((member, i) => {
    const { encrypted: _, ...node } = member;
    return i < count ? { ...node, encrypted: true as const } : node;
  });
  await client.execute({ ...put, key, value: encodeMembership({ ...membership, nodes }) });
}
