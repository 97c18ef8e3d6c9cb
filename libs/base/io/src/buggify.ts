/**
 * Whether something rare and legal happens at this point of the code now: a message with a single entry, an early
 * flush, a response that is never sent. A simulator returns true now and then, so that every run has what otherwise
 * takes a busy week; production always returns false. After BUGGIFY of FoundationDB (Zhou et al., "FoundationDB: A
 * Distributed Unbundled Transactional Key Value Store", SIGMOD 2021, section 4.2).
 *
 * The code around a point must handle the event in any case: a point is not a planted bug.
 */
export type Buggify<Point extends string> = (point: Point) => boolean;

/** For production. */
export const neverBuggify: Buggify<string> = () => false;
