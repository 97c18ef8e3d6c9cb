/** A segment of the log backup: every version above `after` and up to `revision`, of the strong keyspaces. */
export interface Segment {
  readonly id: string;
  readonly identity: string;
  readonly after: number;
  readonly revision: number;
}

/** The id has all fields of a segment, so a listing shows what the log covers. */
const ID = /^log-([0-9a-f]{16})-([0-9a-f]{14})-([0-9a-f]{14})-[0-9a-f]{6}$/;
const REVISION_DIGITS = 14;

/** The folders of the manifests and of the parts of segments. */
export const LOG = 'log/';
export const LOG_PARTS = 'log-parts/';

/** What the ids of the segments of a cluster begin with. */
export function segmentsPrefix(identity: string): string {
  return `log-${identity}-`;
}

/** @param suffix six random digits, because two processes may write the same interval */
export function newSegment({ identity, after, revision }: Omit<Segment, 'id'>, suffix: string): Segment {
  const [from, to] = [after, revision].map((bound) => bound.toString(16).padStart(REVISION_DIGITS, '0'));
  return { id: `${segmentsPrefix(identity)}${from}-${to}-${suffix}`, identity, after, revision };
}

/** Undefined for any other text. */
export function parseSegment(id: string): Segment | undefined {
  const [, identity, after, revision] = ID.exec(id) ?? [];
  if (identity === undefined) return undefined;
  return { id, identity, after: Number.parseInt(after, 16), revision: Number.parseInt(revision, 16) };
}

export function isSegment({ id }: { readonly id: string }): boolean {
  return ID.test(id);
}

/** The last backup of a chain, which only segments of the log can follow. */
export function findLastBackup<M extends { readonly id: string }>(chain: readonly M[]): M {
  return chain.findLast((manifest) => !isSegment(manifest)) ?? chain[0];
}
