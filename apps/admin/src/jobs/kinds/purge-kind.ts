import type { DirectClient } from '@holdfast/client/direct';
import { z } from 'zod';
import type { JobKind } from './job-kind.ts';

/** Removes the data of deleted keyspaces now. Gateways do this themselves within minutes. */
export function purgeKind({ keyspaces, indexes }: Pick<DirectClient, 'keyspaces' | 'indexes'>): JobKind {
  return {
    name: 'purge',
    description: 'Removes the data of deleted keyspaces now instead of within minutes.',
    parameters: z.strictObject({}),
    target: () => 'purge',
    permit: (caller) => caller.permitCluster('admin'),
    async run(context) {
      const { signal } = context;
      await indexes.settle({ signal });
      const names = new Set((await keyspaces.deleted({ signal })).map(({ name }) => name));
      let keys = 0;
      for (const name of names) {
        keys += await keyspaces.purge(name, { signal });
        context.progress({ done: keys, unit: 'keys' });
      }
      return { keyspaces: names.size, keys };
    },
  };
}
