import { keyText } from '@holdfast/io';
import { Char, findEnd, unescapeString, visitItems } from '@holdfast/json';
import type { WorkBudget } from '../value/work-budget.ts';

/** Steps for each member or element that is listed, beyond one for each of its bytes. */
export const ITEM_STEPS = 30;

/**
 * For a member that the writer does not know, but has copied from an earlier read: the indexes on the path to it in that read, such as
 * `/0/2`. Or the parts of a value that have such members, by name or index.
 */
export type Carried = string | ReadonlyMap<string, Carried>;

/** The value `[start, end)` of a text. As a member, it begins at its name. */
export interface Part {
  readonly json: Uint8Array;
  readonly start: number;
  readonly end: number;
  readonly name: number;
  readonly carried: Carried | undefined;
}

export type Members = ReadonlyMap<string, Part>;

export function isCarried({ carried }: Part): boolean {
  return typeof carried === 'string';
}

/** Of members with the same name, the last one counts. */
export function listMembers({ json, start, end, carried }: Part, budget: WorkBudget): Members {
  const members = new Map<string, Part>();
  budget.charge(end - start);
  visitItems(json, start, (value, name, nameEnd) => {
    budget.charge(ITEM_STEPS);
    const key = readName(json, name, nameEnd);
    const inner = typeof carried === 'object' ? carried.get(key) : undefined;
    const part = { json, start: value, end: findEnd(json, value), name, carried: inner };
    members.set(key, part);
    return part.end;
  });
  return members;
}

export function listElements({ json, start, end, carried }: Part, budget: WorkBudget): readonly Part[] {
  const elements: Part[] = [];
  budget.charge(end - start);
  visitItems(json, start, (value, name) => {
    budget.charge(ITEM_STEPS);
    const inner = typeof carried === 'object' ? carried.get(String(elements.length)) : undefined;
    const part = { json, start: value, end: findEnd(json, value), name, carried: inner };
    elements.push(part);
    return part.end;
  });
  return elements;
}

/** The name `[start, end)`, with its quotes, in a form that does not depend on its escapes. */
export function readName(json: Uint8Array, start: number, end: number): string {
  return keyText(unescapeString(json, start + 1, end - 1));
}

/** A value in a form that is the same after a client has parsed and written it, unless it is an object or an array. */
export function readScalar(json: Uint8Array, start: number, end: number): string {
  if (json[start] === Char.quote) {
    const text = readName(json, start, end);
    return `${text.length}"${text}`;
  }
  const text = keyText(json.subarray(start, end));
  return json[start] <= Char.nine ? String(Number(text)) : text;
}
