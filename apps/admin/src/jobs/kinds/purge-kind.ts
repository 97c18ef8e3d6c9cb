import { z } from 'zod';
import type { JobKind } from './job-kind.ts';

/** Removes the data of deleted keyspaces now. Gateways do this themselves within minutes. */
export function purgeKind(): JobKind {
  return {
    name: 'purge',
    description: 'Removes the data of deleted keyspaces now instead of within minutes.',
    parameters: z.strictObject({}),
    target: () => 'purge',
    permit: (caller) => caller.permitCluster('admin'),
    async run(context) {
      const { client, signal } = context;
      const { keyspaces, indexes } = client.asAdministrator();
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
