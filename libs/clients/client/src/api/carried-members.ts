/** Tells the cluster which members of a value come from an earlier read, so that they replace no newer ones. */
import { findDifference } from './difference.ts';
import type { Addition } from './unknown-members.ts';

/** The member `carried` of the operation `assign`. */
export interface Carried {
  [nameOrIndex: string]: Carried | true | 'edited';
}

/** Those of an object that has moved are not listed, because the stored ones in its new place belong to another object. */
export function describeCarried(additions: readonly Addition[]): Carried | undefined {
  let carried: Carried | undefined;
  const edits = new Map<unknown, boolean>();
  for (const { target, name, place, origin } of additions) {
    if (place.pointer !== origin.pointer || !Object.hasOwn(target, name)) continue;
    const { path, element } = place;
    if (!edits.has(element)) edits.set(element, findDifference(element, origin.element, '') !== undefined);
    let parent = (carried ??= Object.create(null) as Carried);
    for (const step of path) parent = (parent[step] ??= Object.create(null) as Carried) as Carried;
    parent[name] = edits.get(element) === true ? 'edited' : true;
  }
  return carried;
}
