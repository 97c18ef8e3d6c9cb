import { concatBytes, EMPTY_BYTES, loadU32, storeU32, toDataView } from '@holdfast/io';
import { QueryRequestError } from '../bind/bindings.ts';
import { decodePageAnswer, encodePageAnswer, type PageAnswer } from './page-response.ts';

const LENGTH_BYTES = 4;
/** In place of a page that is complete, has no results and has cost no more than the search for them. */
const NOTHING = { sorted: Uint8Array.of(1), unsorted: Uint8Array.of(0) };
const NO_COST = { entries: 0, rows: 0, bytes: 0, steps: 0 };
/** The page of a range without results. */
export const NO_RESULTS: PageAnswer = {
  rows: [],
  groups: [],
  isSorted: true,
  resume: undefined,
  cost: NO_COST,
  plan: undefined,
};

/** In place of the length of a page: the revision since which the pages are the same follows. */
const SINCE_MARK = 0xffff_ffff;
const REVISION_BYTES = 8;

export interface JointAnswer {
  /** Undefined in place of ranges that have to be asked by themselves. */
  readonly pages: readonly (PageAnswer | undefined)[];
  /**
   * Only if the node has chosen the revision. The statement has to be read at this one or a later one, and the pages are the
   * same at all up to that of the response. Undefined too when the node cannot name it.
   */
  readonly since: number | undefined;
}

/**
 * The pages of several ranges, in the order of the question: `u32 bytes | page`. Without bytes, the range has to be asked by
 * itself. Most ranges have nothing for a query by index, which takes one byte. At the end, if it is known:
 * `u32 ffffffff | f64 since`.
 */
export function encodeJointAnswer({ pages, since }: JointAnswer): Uint8Array {
  const parts: Uint8Array[] = [];
  for (const page of pages) {
    const bytes = page === undefined ? EMPTY_BYTES : encodePage(page);
    const length = new Uint8Array(LENGTH_BYTES);
    storeU32(length, 0, bytes.length);
    parts.push(length, bytes);
  }
  if (since !== undefined) {
    const end = new Uint8Array(LENGTH_BYTES + REVISION_BYTES);
    storeU32(end, 0, SINCE_MARK);
    toDataView(end).setFloat64(LENGTH_BYTES, since, true);
    parts.push(end);
  }
  return concatBytes(parts);
}

function encodePage(page: PageAnswer): Uint8Array {
  const { rows, groups, resume, cost, isSorted } = page;
  const hasNothing = rows.length + groups.length === 0 && resume === undefined && page.warning === undefined;
  if (!hasNothing || cost.entries + cost.rows > 1) return encodePageAnswer(page);
  return isSorted ? NOTHING.sorted : NOTHING.unsorted;
}

/** @throws QueryRequestError for invalid bytes */
export function decodeJointAnswer(bytes: Uint8Array): JointAnswer {
  const pages: (PageAnswer | undefined)[] = [];
  for (let at = 0; at < bytes.length;) {
    const start = at + LENGTH_BYTES;
    const length = start > bytes.length ? 0 : loadU32(bytes, at);
    if (length === SINCE_MARK && start + REVISION_BYTES === bytes.length)
      return { pages, since: toDataView(bytes).getFloat64(start, true) };
    const end = start + length;
    if (end > bytes.length) throw new QueryRequestError('a page is cut off');
    pages.push(end === start ? undefined : decodePage(bytes.subarray(start, end)));
    at = end;
  }
  return { pages, since: undefined };
}

function decodePage(bytes: Uint8Array): PageAnswer {
  if (bytes.length > 1) return decodePageAnswer(bytes);
  return bytes[0] === NOTHING.sorted[0] ? NO_RESULTS : { ...NO_RESULTS, isSorted: false };
}
