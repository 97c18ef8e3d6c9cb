/**
 * The oldest version of the protocol that this build speaks. For rolling upgrades, that is the newest one of the previous release.
 */
export const PROTOCOL_VERSION_MIN: number = 6;
/**
 * The newest version of the protocol that this build speaks. It also numbers the format of the commands in the log. A change of
 * `schema/*.fbs` that alters the messages needs a new version, and `schema.spec.ts` fails until it is recorded. See docs/formats/README.md.
 */
export const PROTOCOL_VERSION_MAX: number = 7;

/** The highest version that both sides support, or undefined. */
export function commonVersion(
  ourMin: number,
  ourMax: number,
  theirMin: number,
  theirMax: number,
): number | undefined {
  const version = Math.min(ourMax, theirMax);
  return version >= Math.max(ourMin, theirMin) ? version : undefined;
}
