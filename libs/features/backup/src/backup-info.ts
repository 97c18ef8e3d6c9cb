/** The description of a backup in its manifest. */
export interface BackupInfo {
  /** The time of the revision, and random digits. */
  readonly id: string;
  /** The time of the revision by the clock of the cluster, in milliseconds since 1970. */
  readonly createdAtMs: number;
  /** The backup contains the state of the cluster at this revision. */
  readonly revision: number;
  /** An increment contains every version above this revision, and needs `base` for the rest. 0 = a complete backup. */
  readonly after: number;
  readonly base: string | undefined;
  /** The configured id of the cluster, in hexadecimal. Several clusters can have the same one. */
  readonly cluster: string;
  /** The random identity of the cluster, 16 hexadecimal digits. It decides whose backup this is. */
  readonly identity: string;
  /** Number of versions of keys and records of idempotency keys. */
  readonly rows: number;
  /** Size of keys and values. */
  readonly bytes: number;
  /** Size of the objects. */
  readonly storedBytes: number;
  readonly encrypted: boolean;
  /** Of an encrypted backup: a fingerprint of its key, 16 hexadecimal digits. */
  readonly keyId?: string | undefined;
}
