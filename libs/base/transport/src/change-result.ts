import type { OpResult } from './op-result.ts';

/**
 * The result of a write with some members replaced. The members of a result are getters with private state, which neither a spread
 * nor a prototype would keep.
 */
export function changeResult(result: OpResult, changes: Partial<OpResult>): OpResult {
  return {
    outcome: result.outcome,
    found: result.found,
    revision: result.revision,
    contentType: result.contentType,
    value: result.value,
    replayed: result.replayed,
    servedLevel: result.servedLevel,
    stalenessMs: result.stalenessMs,
    role: result.role,
    expiresAtMs: result.expiresAtMs,
    context: result.context,
    succeeded: result.succeeded,
    count: 0,
    rowCount: 0,
    resumeKey: undefined,
    transaction: () => result.transaction(),
    record: () => result.record(),
    rows: () => result.rows(),
    ...changes,
  };
}
