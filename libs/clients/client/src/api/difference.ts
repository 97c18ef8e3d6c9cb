import { isPlainObject, type Members } from './unknown-members.ts';

/** The pointer to the first part that differs. A member that is undefined counts as absent. */
export function findDifference(written: unknown, read: unknown, path: string): string | undefined {
  if (written === read) return undefined;
  const here = path || 'the value';
  if (typeof written !== 'object' || typeof read !== 'object' || written === null || read === null)
    return here;
  if (!isPlainObject(written) || !isPlainObject(read)) {
    if (Object.getPrototypeOf(written) !== Object.getPrototypeOf(read)) return here;
    // The state of a Date or a URL is in none of its members.
    if ('toJSON' in written && JSON.stringify(written) !== JSON.stringify(read)) return here;
  }
  for (const name of new Set([...Object.keys(written), ...Object.keys(read)])) {
    const found = findDifference((written as Members)[name], (read as Members)[name], `${path}/${name}`);
    if (found !== undefined) return found;
  }
  return undefined;
}
