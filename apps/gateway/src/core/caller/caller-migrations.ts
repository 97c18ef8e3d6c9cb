import { bindSchemas, bindStatements, CallerKeyspaces, grantedSpans, PER_OPERATION } from '@holdfast/access';
import { SYSTEM_KEYSPACE_ID } from '@holdfast/catalog';
import { EMPTY_BYTES } from '@holdfast/io';
import type { MigrationClient } from '@holdfast/migrate';
import { HoldfastError, OpKind } from '@holdfast/wire';
import { CallerCoordination } from './caller-coordination.ts';
import type { CallerRequest, Services } from './services.ts';

/**
 * The cluster for a run of migrations, whose work is checked and charged like separate requests of the caller.
 *
 * @param permit checks the rights for an operation
 * @param deadlineMs of each read and each batch
 */
export function bindMigrations(
  services: Services,
  request: CallerRequest,
  permit: (operation: Parameters<MigrationClient['execute']>[0]) => void,
  deadlineMs: number,
): MigrationClient {
  const { caller } = request;
  const keyspaces = new CallerKeyspaces(services, caller);
  const spend = (operations: number, reads = 0): void =>
    request.spendOperations(operations + reads / PER_OPERATION.read);
  /** The library itself decides, by `findGrantedKeys`, which system records a run may write. No statement can name one. */
  const permitRows: (operation: Parameters<typeof permit>[0]) => typeof operation = (operation) => {
    if (isSystemRow(operation)) return operation;
    if (operation.kind !== OpKind.transaction) {
      permit(operation);
      return operation;
    }
    const { checks, success } = operation.transaction;
    const isOfCaller = (part: Parameters<typeof isSystemRow>[0]): boolean => !isSystemRow(part);
    const rows = {
      ...operation,
      transaction: { checks: checks.filter(isOfCaller), success: success.filter(isOfCaller), failure: [] },
    };
    permit(rows);
    const transaction = {
      checks: [...rows.transaction.checks, ...checks.filter(isSystemRow)],
      success: [...rows.transaction.success, ...success.filter(isSystemRow)],
      failure: [],
    };
    return { ...rows, transaction };
  };
  return {
    keyspaces: {
      list: (...args) => keyspaces.list(...args),
      create: (...args) => keyspaces.create(...args),
      update: (...args) => keyspaces.update(...args),
      async delete(name, options) {
        // A keyspace that is hidden from the caller must not count as dropped.
        if (!caller.maySee({ name }))
          throw new HoldfastError('HF_FORBIDDEN', { detail: `the token has no grant for ${name}` });
        return keyspaces.delete(name, options);
      },
    },
    schemas: bindSchemas(services, caller),
    coordination: new CallerCoordination(services, request),
    statements: {
      async page(statement) {
        const runner = bindStatements(services.slowQueries, request, () => undefined);
        const page = await runner.page({ ...statement, deadlineMs });
        spend(1 + page.rows.length / PER_OPERATION.returned);
        return page;
      },
    },
    findGrantedKeys(role, name) {
      const all = { start: EMPTY_BYTES, end: EMPTY_BYTES };
      const isWhole = role === 'read' ? caller.mayRead({ name }, all) : caller.mayWrite({ name }, all);
      return isWhole ? undefined : grantedSpans(caller.principal, role, name);
    },
    async execute(operation) {
      const result = await services.client.execute(permitRows({ ...operation, deadlineMs }));
      if (operation.kind !== OpKind.transaction) spend(1, result.reads);
      else spend(operation.transaction.success.length);
      return result;
    },
    async tryLock(name, { keyspace }) {
      caller.permitName('write', { keyspace, name });
      // The lock is taken by its name, and a grant can be for an earlier keyspace of that name.
      caller.permitKeyspace('write', await keyspaces.describe(keyspace, { deadlineMs }));
      caller.countCoordination('write');
      return services.client.tryLock(name, { keyspace, deadlineMs });
    },
  };
}

function isSystemRow({ keyspace }: { readonly keyspace?: string | number | undefined }): boolean {
  return keyspace === SYSTEM_KEYSPACE_ID;
}
