/** Metadata of a table, in the properties of its file and in the manifest. */
export interface TableInfo {
  /** Part of every checksum of the file (`BlockChecksum`): the tree id and the number of the original file. */
  readonly binding: number;
  /** Size of the whole file. */
  readonly fileBytes: number;
  /** Number of versions, including tombstones. */
  readonly entries: number;
  /** Tombstones that are the newest version of their key in this table. */
  readonly tombstones: number;
  /** Bytes of keys and values before prefix and block compression. */
  readonly rawBytes: number;
  readonly revisionMin: number;
  readonly revisionMax: number;
  readonly smallestKey: Uint8Array;
  readonly largestKey: Uint8Array;
  /** Versions that a newer one in the same table supersedes. Absent: none. */
  readonly superseded?: number;
}

/** A table of a tree. */
export interface TableMeta extends TableInfo {
  /** `number` in `000123.sst`. Unique in a tree; later files have greater numbers. */
  readonly number: number;
}

export function tableFileName(number: number): string {
  return `${String(number).padStart(6, '0')}.sst`;
}

/** The file number, or undefined when it is not a table name. */
export function parseTableFileName(name: string): number | undefined {
  const match = /^(\d{6,15})\.sst$/.exec(name);
  return match === null ? undefined : Number(match[1]);
}
