/**
 * The oldest version of the protocol that this build speaks: the one before the newest, for rolling upgrades. A change of `schema/*.fbs` that alters the messages needs a
 * new version, and `schema.spec.ts` fails until it is recorded. See docs/formats/README.md.
 */
export const PROTOCOL_VERSION_MIN: number = 4;
/** The newest version of the protocol that this build speaks. It also numbers the format of the commands in the log. */
export const PROTOCOL_VERSION_MAX: number = 5;
/** From this version of the commands, a row can have the id of a lease in place of an expiry. */
export const LEASES_VERSION: number = 4;
/** From this version of the commands, a transaction can bring the fingerprint of the request that it was compiled from. */
export const FINGERPRINTS_VERSION: number = 5;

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

/** From this version of the protocol and of the commands, replicas evaluate statements: in checks, and in patches. */
export const STATEMENTS_VERSION: number = 5;
