import { LruMap } from '@holdfast/io';

/** Most ids in one set. */
const IDS_MAX = 100_000;

/** Tokens whose end this process has seen, by id, so that an outdated replica cannot bring them back. */
export class EndedTokens<T> extends LruMap<string, T> {
  constructor() {
    super(IDS_MAX);
  }
}
