import { LruMap } from '@holdfast/io';

/** Most ids in one set. */
const IDS_MAX = 100_000;

/** Tokens whose end this process has seen, by id, so that no outdated record can bring them back, even after a recovery of the cluster. */
export class EndedTokens<T> extends LruMap<string, T> {
  constructor() {
    super(IDS_MAX);
  }
}
