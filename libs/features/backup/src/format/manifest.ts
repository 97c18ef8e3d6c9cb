import { decodeUtf8, utf8 } from '@holdfast/io';
import { HoldfastError } from '@holdfast/wire';
import type { BackupInfo } from '../backup-info.ts';
import type { BackupCipher, BackupCodec } from '../codec.ts';
import { isObjectName } from '../objects/object-store.ts';
import { DamagedObjectError } from '../objects/damaged-object-error.ts';
import { isSegment, LOG, parseSegment } from './segment-id.ts';

/** It also covers the system records in the parts, such as the definitions of indexes and feeds. */
const FORMAT_VERSION = 2;
/** Manifests are read into memory. One with a million parts has about 200 MB. */
export const MANIFEST_BYTES_MAX = 256 * 1024 * 1024;

/** One part: rows of one keyspace, or records of idempotency keys. */
export interface PartRecord {
  readonly name: string;
  readonly bytes: number;
  readonly sha256: string;
  readonly rows: number;
  /** Size of keys and stored values. */
  readonly rowBytes: number;
  /** Id of the keyspace; undefined for records of idempotency keys. */
  readonly keyspace?: number | undefined;
}

/** A version of a system record, which identifies the history that a backup was made from: see `cluster/history-marker.ts`. */
export interface HistoryMarker {
  /** Random hexadecimal digits, which each backup takes over from the previous one in its repository. */
  readonly name: string;
  readonly revision: number;
}

/** The content of a backup. The parts of a keyspace are in key order. */
export interface Manifest extends BackupInfo {
  readonly compression: BackupCodec['compression'];
  readonly marker?: HistoryMarker | undefined;
  /** Only of a complete backup: digests of the feeds that had enqueued all its changes. See `cluster/feed-continuation.ts`. */
  readonly caughtUpFeeds?: readonly string[];
  readonly parts: readonly PartRecord[];
}

export function manifestName(id: string): string {
  return isSegment({ id }) ? LOG + id : `manifests/${id}`;
}

/** What writes and reads manifests. */
export interface ManifestCodec {
  readonly codec: Pick<BackupCodec, 'hash'>;
  readonly cipher?: Pick<BackupCipher, 'sign' | 'oldKeys'> | undefined;
}

/** A fingerprint of the key, from which the key cannot be computed. Undefined without encryption. */
export function deriveKeyId({ cipher }: Pick<ManifestCodec, 'cipher'>): string | undefined {
  return cipher?.sign(utf8(''), 'key id').slice(0, 16);
}

/** The active or old key with this fingerprint. */
function findKey(
  { cipher }: Pick<ManifestCodec, 'cipher'>,
  keyId: string | undefined,
): ManifestCodec['cipher'] {
  return cipher && [cipher, ...(cipher.oldKeys ?? [])].find((key) => deriveKeyId({ cipher: key }) === keyId);
}

/** Whether a backup with this fingerprint can be read: its key is given, or it needs none and none is given. */
export function canRead(source: Pick<ManifestCodec, 'cipher'>, keyId: string | undefined): boolean {
  return source.cipher === undefined ? keyId === undefined : findKey(source, keyId) !== undefined;
}

/** The totals that a manifest with these parts states. */
export function sumTotals(parts: readonly PartRecord[]): Pick<Manifest, 'rows' | 'bytes' | 'storedBytes'> {
  const sum = (field: 'rows' | 'rowBytes' | 'bytes'): number =>
    parts.reduce((total, part) => total + part[field], 0);
  return { rows: sum('rows'), bytes: sum('rowBytes'), storedBytes: sum('bytes') };
}

/** JSON, the signature of an encrypted backup, and the SHA-256 of the lines before it. */
export function encodeManifest(manifest: Manifest, { codec, cipher }: ManifestCodec): Uint8Array {
  const json = JSON.stringify({ formatVersion: FORMAT_VERSION, ...manifest }, undefined, 1);
  const content =
    cipher === undefined ? json : `${json}\n${cipher.sign(utf8(json), manifestName(manifest.id))}`;
  return utf8(`${content}\n${sha256Hex(codec, utf8(content))}\n`);
}

/**
 * With a cipher, only a manifest is accepted that was signed with one of its keys, for this name. Without one, only accidental
 * changes are detected.
 *
 * @throws DamagedObjectError; HoldfastError `HF_BAD_REQUEST` when the backup was made with another key, or without one;
 * `HF_UNSUPPORTED` when its format is older than this release reads
 */
export function decodeManifest(name: string, bytes: Uint8Array, { codec, cipher }: ManifestCodec): Manifest {
  const text = decodeUtf8(bytes) ?? '';
  const end = text.lastIndexOf('\n', text.length - 2);
  const content = text.slice(0, Math.max(0, end));
  if (end < 0 || text.slice(end) !== `\n${sha256Hex(codec, utf8(content))}\n`) {
    throw new DamagedObjectError(name, 'the manifest is damaged');
  }
  const jsonEnd = content.lastIndexOf('}') + 1;
  const json = content.slice(0, jsonEnd);
  const manifest = parseManifest(name, json);
  if (cipher === undefined) return manifest;
  const key = findKey({ cipher }, manifest.keyId);
  if (key === undefined) {
    const problem = manifest.encrypted
      ? `is encrypted with another key (${manifest.keyId})`
      : 'is not encrypted, but a key was given';
    throw new HoldfastError('HF_BAD_REQUEST', { detail: `${manifest.id} ${problem}` });
  }
  if (content.slice(jsonEnd) !== `\n${key.sign(utf8(json), name)}`) {
    throw new DamagedObjectError(name, 'the manifest is not signed with this key');
  }
  return manifest;
}

/** The checksum shows only that a manifest is as it was written, not that it was written correctly. */
function parseManifest(name: string, json: string): Manifest {
  let problem: string | undefined;
  try {
    const { formatVersion, ...manifest } = JSON.parse(json) as Manifest & { readonly formatVersion: number };
    // Not reported as damage, because damaged backups can be deleted.
    if (formatVersion < FORMAT_VERSION) {
      const detail = `${name} has format ${formatVersion}, and the oldest that this release reads is ${FORMAT_VERSION}. Restore it with the build that wrote it, and use another location for new backups`;
      throw new HoldfastError('HF_UNSUPPORTED', { detail });
    }
    problem =
      formatVersion === FORMAT_VERSION
        ? findInconsistency(name, manifest)
        : `format ${formatVersion} needs a newer release`;
    if (problem === undefined) return { ...manifest, base: manifest.base };
  } catch (error) {
    if (error instanceof HoldfastError) throw error;
    problem = 'it does not have the fields of a manifest';
  }
  throw new DamagedObjectError(name, problem);
}

function findInconsistency(name: string, manifest: Manifest): string | undefined {
  const { id, identity, createdAtMs, revision, after, base, marker, parts } = manifest;
  if (manifestName(id) !== name) return `it is the manifest of ${id}`;
  if (
    typeof identity !== 'string' ||
    ![createdAtMs, revision, after, marker?.revision ?? 0].every(Number.isSafeInteger)
  ) {
    return 'it does not have the fields of a manifest';
  }
  if (base === id) return 'it is its own base';
  const segment = parseSegment(id);
  const isPlaced =
    segment === undefined
      ? (after === 0) === (base === undefined)
      : segment.after === after && segment.revision === revision;
  if (after < 0 || after >= revision || !isPlaced) {
    return 'its revisions and its base contradict each other';
  }
  if (!parts.every((part) => isObjectName(part.name))) return 'a part has no name of an object';
  if (new Set(parts.map((part) => part.name)).size < parts.length) return 'it lists a part twice';
  const { rows, bytes, storedBytes } = sumTotals(parts);
  if (rows === manifest.rows && bytes === manifest.bytes && storedBytes === manifest.storedBytes)
    return undefined;
  return `a part is not listed: the parts have ${rows} of ${manifest.rows} rows, and ${storedBytes} of ${manifest.storedBytes} bytes`;
}

/** The public fields of a manifest. */
export function toBackupInfo(backup: BackupInfo): BackupInfo {
  const { id, createdAtMs, revision, after, base, cluster, identity, rows, bytes, storedBytes, encrypted } =
    backup;
  const key = backup.keyId === undefined ? {} : { keyId: backup.keyId };
  return {
    id,
    createdAtMs,
    revision,
    after,
    base,
    cluster,
    identity,
    rows,
    bytes,
    storedBytes,
    encrypted,
    ...key,
  };
}

export function sha256Hex(codec: Pick<BackupCodec, 'hash'>, bytes: Uint8Array): string {
  const hash = codec.hash();
  hash.update(bytes);
  return hash.digest();
}
