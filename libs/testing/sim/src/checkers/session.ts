import type { Operation } from './history.ts';

/** Every key has one writer, whose writes are numbered from 1, so the value of a key identifies the write. */
export type SessionCall =
  | { readonly kind: 'write'; readonly number: number }
  /** A weaker read. Its `minRevision` is the newest revision that the session has seen. */
  | { readonly kind: 'read' };

export interface SessionResult {
  /** 0 when the key does not exist. */
  readonly number: number;
  readonly revision: number;
}

type Recorded = Operation<SessionCall, SessionResult>;

/**
 * Guarantees of sessions that read from any replica above their minimal revision (Terry et al. 1994): a session reads
 * its own writes, and its reads never go back; a write has one revision, greater than those that its session had seen
 * of the key; no read returns a value that was never written, or whose write certainly failed.
 */
export function sessionProblems(operations: readonly Recorded[]): readonly string[] {
  const problems: string[] = [];
  const writes = new Map<string, Recorded>();
  for (const operation of operations)
    if (operation.call.kind === 'write') writes.set(toName(operation.key, operation.call.number), operation);
  /** The revision of each write, and the write of each revision. */
  const revisionByValue = new Map<string, number>();
  const writeByRevision = new Map<number, string>();
  const met = new Map<string, SessionResult>();
  // The operations of a session are sequential, so the order of invocations is the order of the session.
  for (const operation of operations) {
    const { process, key, call, result, completed } = operation;
    if (result === undefined) continue;
    const text = JSON.stringify(operation);
    const name = toName(key, result.number);
    if (result.number > 0) {
      const write = writes.get(name);
      if (write === undefined || write.invoked > completed)
        problems.push(`${text} shows a value that was never written`);
      else if (write.outcome === 'fail') problems.push(`${text} shows a write that failed`);
      const known = revisionByValue.get(name);
      if (known !== undefined && known !== result.revision)
        problems.push(`${text}: ${name} has revision ${known} too`);
      revisionByValue.set(name, result.revision);
      const other = writeByRevision.get(result.revision);
      if (other !== undefined && other !== name && other.startsWith(`${key}#`))
        problems.push(`${text}: ${other} has this revision too`);
      writeByRevision.set(result.revision, name);
    }
    const session = `${process}/${key}`;
    const before = met.get(session);
    // Not by number: a write with an unknown outcome may be applied after later ones.
    const isOlder = result.revision < (before?.revision ?? 0);
    if (isOlder || (call.kind === 'write' && result.revision === before?.revision)) {
      const what = call.kind === 'read' ? 'a session went back' : 'a write is older than what was seen';
      problems.push(`${what}: ${text} after ${JSON.stringify(before)}`);
    }
    met.set(session, result);
  }
  return problems;
}

function toName(key: string, number: number): string {
  return `${key}#${number}`;
}
