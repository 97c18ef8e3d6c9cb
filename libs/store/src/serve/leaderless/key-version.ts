import { EMPTY_BYTES } from '@holdfast/io';

/** A version of a key. Revision 0: there is none. */
export interface KeyVersion {
  readonly revision: number;
  /** In the format of the tree; a deleted key has a value that expired long ago. */
  readonly stored: Uint8Array;
}

export const NO_VERSION: KeyVersion = { revision: 0, stored: EMPTY_BYTES };
