/**
 * Supported protocol versions. A change of `schema/*.fbs` that alters the messages needs a new version, and
 * `schema.spec.ts` fails until it is recorded. See docs/formats/frame.md, "Evolution".
 */
export const PROTOCOL_VERSION_MIN = 1;
/** The newest version of the protocol that this build speaks. */
export const PROTOCOL_VERSION_MAX = 5;
/** Version of the protocol and of the formats since which there are leaderless keyspaces. */
export const LEADERLESS_VERSION = 4;

/** What a connection can do besides its version, as bits of the handshake: both sides use what both have. */
export const Feature = {
  /** Between nodes: `leaderRequest` frames. */
  leaderRequests: 1,
  /** Between nodes: `closedRevision` frames. */
  closedRevisions: 2,
} as const;
export const ALL_FEATURES = 3;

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
