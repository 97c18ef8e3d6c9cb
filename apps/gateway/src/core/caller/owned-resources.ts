import { JOBS_KEYSPACE } from '@holdfast/catalog';
import type { ApiKey, OwnedResource, RevokedApiKey } from '@holdfast/client';
import type { Services } from './services.ts';

export type OwnedResources = Omit<RevokedApiKey, keyof ApiKey>;

/** See `Administration.endOwner`. Webhooks need no step here, because they check their owner before each request. */
export async function endOwner({ client, webhooks }: Services, key: string): Promise<OwnedResources> {
  const [producers, hooks = []] = await Promise.all([client.ownedProducers.stop(key), webhooks?.listAll()]);
  const list = (kind: string): readonly OwnedResource[] =>
    producers
      .filter((producer) => producer.kind === kind)
      .map(({ keyspace, name }) => (keyspace === JOBS_KEYSPACE ? { name } : { keyspace, name }));
  return {
    schedules: list('schedule'),
    feeds: list('feed'),
    streams: list('log'),
    webhooks: hooks
      .filter(({ record }) => record.owner.id === key)
      .map(({ record }) => ({ keyspace: record.keyspace, name: record.queue })),
  };
}
