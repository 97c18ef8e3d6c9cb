/** What the result of a statement depends on in a stored row, when pending updates of its transaction lie between them (ADR 0174). */
import {
  type Change,
  CHANGE_PROGRAM,
  type Expression,
  findExpression,
  KEY_BYTES,
  type RowQuery,
  unlessInvalid,
  type Update,
} from '@holdfast/expression';
import { EMPTY_BYTES } from '@holdfast/io';
import type { RequestedStep } from '@holdfast/transport';
import { isStatementStep, readStatementStep } from '@holdfast/wire';

/** Names of members of a document. Undefined: the whole row. */
type Members = ReadonlySet<string> | undefined;

export type PendingUpdate = Exclude<Change, { readonly kind: 'delete' }>;

const REVISION: Expression = { kind: 'column', at: 0, name: '_revision' };

/** The updates in the pending steps of a key. Undefined if it has a step of another kind. */
export function readUpdates(steps: readonly RequestedStep[]): readonly PendingUpdate[] | undefined {
  const changes = steps.flatMap((step) => {
    const { statement } = readStatementStep((isStatementStep(step) && step.value) || EMPTY_BYTES);
    return (statement.length > 0 && unlessInvalid(() => CHANGE_PROGRAM.decode(statement))?.body) || undefined;
  });
  return changes.every((change) => change !== undefined && change.kind !== 'delete') ? changes : undefined;
}

/** A query of the stored row whose answer determines that of `query` after the updates. Undefined if only the revision does. */
export function traceQuery(query: RowQuery, changes: readonly Update[]): RowQuery | undefined {
  const { where, items } = query;
  if (changes.length === 0) {
    // Comparing the revision is cheaper than hashing the document.
    if (!items.some(isWholeRow)) return query;
    return where && { where, items: [REVISION] };
  }
  const read = listMembers([where, ...items]);
  if (read === undefined) return undefined;
  if (!changes.some((change) => isChangedBy(change, read))) return query;
  const members = changes.reduceRight<Members>((after, change) => traceMembers(change, after), read);
  return members && { where: undefined, items: toItems(members) };
}

/** The items of a row before an update that determine these after it. */
export function traceItems(items: readonly Expression[], update: Update): readonly Expression[] {
  const members = traceMembers(update, listMembers(items));
  return members === undefined ? [REVISION] : toItems(members);
}

/** The members that an expression reads, as items. */
export function listReadItems(expression: Expression | undefined): readonly Expression[] {
  const members = listMembers([expression]);
  return members === undefined ? [REVISION] : toItems(members);
}

function isWholeRow(item: Expression): boolean {
  return item.kind === 'path' ? item.path.length === 0 : item.kind === 'column' && item.name === '_revision';
}

function listMembers(expressions: readonly (Expression | undefined)[]): Members {
  const members = new Set<string>();
  const needsRow = (part: Expression): boolean => {
    if (part.kind === 'column') return part.name !== '_key' && part.name !== KEY_BYTES;
    if (part.kind !== 'path') return false;
    const [first] = part.path;
    if (typeof first === 'string') members.add(first);
    return typeof first !== 'string';
  };
  return expressions.some((one) => one && findExpression(one, needsRow)) ? undefined : members;
}

function listTargets({ assignments, removals }: Update): readonly unknown[] {
  return [...assignments.map(({ path }) => path), ...removals].map((path) => path.at(0));
}

function isChangedBy(update: Update, members: ReadonlySet<string>): boolean {
  return listTargets(update).some((target) => typeof target !== 'string' || members.has(target));
}

/** The members before an update from which these after it follow. That the update applies has a check of its own. */
function traceMembers(update: Update, after: Members): Members {
  if (after === undefined || after.size === 0) return after;
  if (listTargets(update).some((target) => typeof target !== 'string')) return undefined;
  const assigned = update.assignments.filter(({ path }) => after.has(path[0] as string));
  const inputs = listMembers(assigned.map(({ value }) => value));
  const isKept = (member: string): boolean =>
    !assigned.some(({ path }) => path.length === 1 && path[0] === member);
  return inputs && new Set([...[...after].filter(isKept), ...inputs]);
}

function toItems(members: ReadonlySet<string>): readonly Expression[] {
  return Array.from(members, (member) => ({ kind: 'path', at: 0, path: [member] }));
}
