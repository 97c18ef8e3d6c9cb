import type { Schemas } from '@holdfast/client';
import type { KeyspaceId } from '@holdfast/io';
import type { Caller } from '../grants/caller.ts';
import type { Role } from '../grants/principal.ts';
import type { Services } from './services.ts';

/** A schema is changed by the administrators of its keyspace. It is visible to readers of all its keys, because violations name keys. */
export function bindSchemas({ client: { schemas }, purger }: Services, caller: Caller): Schemas {
  const permit = (role: Role, name: string): string | KeyspaceId => caller.permitKeyspace(role, { name });
  /** The purger continues a validation, and completes a change that has failed halfway. */
  const continueLater = <T>(change: Promise<T>): Promise<T> => change.finally(() => purger?.wake());
  return {
    describe: async (keyspace, ...rest) => schemas.describe(permit('read', keyspace), ...rest),
    check: async (keyspace, options) =>
      schemas.check(
        caller.permitInspection(options?.schema === undefined ? 'read' : 'admin', keyspace),
        options,
      ),
    set: async (keyspace, ...rest) => continueLater(schemas.set(permit('admin', keyspace), ...rest)),
    delete: async (keyspace, ...rest) => continueLater(schemas.delete(permit('admin', keyspace), ...rest)),
    validate: async (keyspace, ...rest) =>
      continueLater(schemas.validate(caller.permitInspection('admin', keyspace), ...rest)),
  };
}
