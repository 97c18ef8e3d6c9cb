/** Rights by the groups that an identity provider names in a claim, for JWTs and for single sign-on. */
import { jsonSetting } from '@holdfast/service';
import { z } from 'zod';
import { type GrantJson, grantSchema, GRANTS_MAX } from './principal.ts';

/** Most groups in one line of the log, and most characters of each. */
const LOGGED = { groups: 50, characters: 200 } as const;

export type Claims = Readonly<Record<string, unknown>>;

/** The grants of each group: an object, or its JSON text. */
export const groupGrantsSetting = jsonSetting(
  z.record(z.string().min(1), z.array(grantSchema).min(1)),
).refine((groups) => Object.values(groups).flat().length <= GRANTS_MAX, `has at most ${GRANTS_MAX} grants`);

export interface GroupMapping {
  /** See {@link readClaim}. */
  readonly groupsClaim: string;
  readonly groupGrants: ReadonlyMap<string, readonly GrantJson[]>;
}

/**
 * The value of a claim; undefined if there is none. A dot leads into an object, as in `realm_access.roles`. Names can contain
 * dots too, as in `https://example.com/roles`, and the longest one that exists counts.
 */
export function readClaim(claims: unknown, path: string): unknown {
  if (typeof claims !== 'object' || claims === null) return undefined;
  for (let end = path.length; end > 0; end = path.lastIndexOf('.', end - 1)) {
    const name = path.slice(0, end);
    if (!Object.hasOwn(claims, name)) continue;
    const value = (claims as Claims)[name];
    return end === path.length ? value : readClaim(value, path.slice(end + 1));
  }
  return undefined;
}

/** The groups in a claim. Some providers send a single group as a string. */
export function readGroups(claims: Claims, path: string): readonly string[] {
  return [readClaim(claims, path)].flat().filter((group) => typeof group === 'string');
}

/** The grants of all these groups. Names are compared exactly. */
export function grantsOfGroups(
  groups: readonly string[],
  { groupGrants }: GroupMapping,
): readonly GrantJson[] {
  return [...groupGrants].flatMap(([group, grants]) => (groups.includes(group) ? grants : []));
}

/** The fields of a log line that tell an operator why groups have given no rights. */
export function describeGroups(groups: readonly string[], { groupsClaim }: GroupMapping): object {
  return {
    groupsClaim,
    groups: groups.slice(0, LOGGED.groups).map((name) => name.slice(0, LOGGED.characters)),
  };
}
