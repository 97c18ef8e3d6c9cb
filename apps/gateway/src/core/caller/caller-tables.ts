import { AccessDenied, PER_OPERATION } from '@holdfast/access';
import type { Rights } from '@holdfast/dynamodb';
import { EMPTY_BYTES } from '@holdfast/io';
import { describeMissingKeyspace, OpKind } from '@holdfast/wire';
import type { CallerRequest } from './services.ts';

/** No keyspace has this id, so only the grants for any keyspace of a name match it. */
const FUTURE_ID = -1;

/** The grants and limits of a caller, for the tables of DynamoDB. */
export function bindTables(request: CallerRequest): Rights {
  const { caller } = request;
  return {
    tenant: { id: caller.tenant, name: caller.principal.tenant },
    meter: caller,
    get owner() {
      return caller.owner;
    },
    get isClusterAdministrator() {
      return caller.mayCluster('admin');
    },
    maySee: (keyspace) => caller.maySee(keyspace),
    mayReadAll: (keyspace) => caller.mayRead(keyspace, { start: EMPTY_BYTES, end: EMPTY_BYTES }),
    noteHidden(name) {
      request.noteRefusal(
        new AccessDenied('HF_KEYSPACE_NOT_FOUND', { keyspace: name }, describeMissingKeyspace(name)),
      );
    },
    permit(role, keyspace, keys) {
      if (role === 'admin') {
        caller.permitKeyspace(role, keyspace);
        return;
      }
      const span = keys ?? { start: EMPTY_BYTES, end: EMPTY_BYTES };
      if (!(role === 'read' ? caller.mayRead(keyspace, span) : caller.mayWrite(keyspace, span)))
        throw new AccessDenied('HF_FORBIDDEN', { role, keyspace: keyspace.name });
      caller.noteAccess(role, keyspace.name);
      caller.usage?.operation(role === 'write' ? OpKind.put : 'key' in span ? OpKind.get : OpKind.scan);
    },
    permitCreation(name) {
      const keyspace = { name, id: FUTURE_ID };
      if (!caller.maySee(keyspace)) throw new AccessDenied('HF_FORBIDDEN', { role: 'admin', keyspace: name });
      caller.permitKeyspace('admin', keyspace);
    },
    spend: ({ operations = 0, rows = 0 }) => request.spendOperations(operations + rows / PER_OPERATION.read),
    hold: (bytes) => request.holdLarge(bytes),
  };
}
