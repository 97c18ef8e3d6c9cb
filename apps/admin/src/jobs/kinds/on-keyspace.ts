import type { Caller } from '@holdfast/access';

interface Chosen {
  readonly keyspace: string;
  readonly keyspace_id?: number | undefined;
}

/** The rules of the kinds that work on one keyspace for its administrator. */
export const ON_KEYSPACE = {
  permit(caller: Caller, { keyspace: name, keyspace_id: id }: Chosen): void {
    caller.permitKeyspace('admin', { name, id });
  },
  async complete<P extends Chosen>(
    parameters: P,
    findKeyspaceId: (name: string) => Promise<number>,
  ): Promise<P> {
    return { ...parameters, keyspace_id: await findKeyspaceId(parameters.keyspace) };
  },
  keyspaceIds({ keyspace, keyspace_id: id }: Chosen): Record<string, number> | undefined {
    return id === undefined ? undefined : { [keyspace]: id };
  },
};
