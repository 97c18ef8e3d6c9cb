import {
  type Address,
  decodeUtf8,
  type Disk,
  DiskError,
  joinPath,
  type NodeId,
  nodeId,
  type Random,
  readWholeFile,
  replaceFile,
  utf8,
} from '@holdfast/io';
import type { LogPosition } from '@holdfast/lsm';
import { COMMAND_VERSION_MAX, COMMAND_VERSION_MIN } from './format-version.ts';

export const IDENTITY_FILE = 'identity.json';

/** The owner of a data directory. It is recorded before anything else. */
export interface NodeIdentity {
  /** 32 hexadecimal digits, shared by all nodes of a cluster. */
  readonly clusterId: string;
  readonly nodeId: NodeId;
  /**
   * The address on which the node has listened since its first start; absent once it has had another one. Until then, it does not
   * announce its address, which can differ from the one in the record of the cluster when a proxy is in between.
   */
  readonly firstAddress?: Address | undefined;
}

/** The owner of a data directory, and the number of the directory. */
export interface DirectoryIdentity extends NodeIdentity {
  /**
   * Random number of the directory, 1 to 2^53-1. The cluster stores it: a node that returns with another number has
   * lost its disk, including its votes.
   */
  readonly diskId: number;
  /** The node was removed from the cluster. */
  readonly removed: boolean;
  /** The newest version of commands in the directory. Older releases reject the directory. */
  readonly format: number;
  /** Grows while the node writes, so that other nodes can recognize an older copy of the directory. See `DiskEpochs`. */
  readonly epoch: number;
  /** The highest `epoch` that this node has seen of each other node. */
  readonly peerEpochs: Readonly<Record<NodeId, number>>;
  /** The directory has turned out to be an older copy. */
  readonly isStale: boolean;
  /** A log that ends earlier, or is missing, has lost acknowledged writes. */
  readonly logEnds: LogEnds;
  /** `holdfast cluster recover` has begun to change the directory, and has not ended. */
  readonly isRecovering?: true | undefined;
  /** What `holdfast cluster recover` has reported, until the next start: a repetition cannot see these losses any more. */
  readonly losses?: readonly RangeLoss[] | undefined;
  /** Present after the cluster has been recovered from the loss of a majority. */
  readonly recovery?: AppliedRecovery | undefined;
  /** Entries at which replicas have stopped. See `FailedEntries`. */
  readonly failedEntries?: readonly FailedEntry[] | undefined;
}

/** A committed entry in the log of a range that this node has not applied. */
export interface FailedEntry {
  readonly range: number;
  readonly index: number;
  /** `failed`: it is tried again after a restart. `fenced`: it is never applied. `skipped`: the replica continues behind it. */
  readonly state: 'failed' | 'fenced' | 'skipped';
  /** An earlier process of this node may have applied it, without making that durable. */
  readonly mayHaveApplied: boolean;
}

/** For each log that has been created, a position up to which it is durable. The names are those of the directories. */
export interface LogEnds {
  readonly log?: LogPosition | undefined;
  readonly leaderless?: LogPosition | undefined;
}

/** Keys that have lost writes in a recovery. The bounds are tree keys in hexadecimal. */
export interface RangeLoss {
  readonly start: string;
  readonly end: string;
  /** Later writes are lost, in milliseconds since 1970; undefined: all rows are. */
  readonly lastWriteMs?: number;
}

/** The decision of `holdfast cluster recover`, which is the same in all surviving directories. */
export interface UnsafeRecovery {
  readonly survivors: readonly NodeId[];
  /** They are rejected, and removed from the cluster. */
  readonly lostNodes: readonly NodeId[];
  /** No range has a higher id. The counter of ids can be lower, because `meta` may have lost writes too. */
  readonly rangeIdMax: number;
}

export interface AppliedRecovery extends UnsafeRecovery {
  /** The time of the first start after the recovery, as a revision; 0 until then. Those of the lost writes are lower. */
  readonly revision: number;
  /** No other directory has survived, so the record of the members gets this very revision. 0.1.0 does not set it. */
  readonly isAlone?: boolean;
}

/** The directory belongs to another node or cluster, or has a format that this release cannot read. The node must not start. */
export class IdentityError extends Error {
  override readonly name = 'IdentityError';
}

/** The cluster permanently rejects this node: it was removed, or its disk was replaced by an empty or an older one. */
export class ExpelledError extends Error {
  override readonly name = 'ExpelledError';
  readonly code: 'HF_NODE_REMOVED' | 'HF_NODE_DISK_LOST' | 'HF_NODE_DISK_STALE';

  constructor(code: ExpelledError['code'], message: string) {
    super(message);
    this.code = code;
  }
}

/** The error of a node whose directory is an older copy. @param evidence how that was detected */
export function staleDirectoryError(node: NodeId, evidence: string): ExpelledError {
  return new ExpelledError(
    'HF_NODE_DISK_STALE',
    `the data directory of node ${node} is an older copy, such as a restored disk snapshot (${evidence}). The node has forgotten votes and writes, and must not take part again. Replace it by a node with a new id, which \`holdfast init --add <directory> <host>\` creates. If this copy is all that is left of the cluster, run \`holdfast cluster recover\``,
  );
}

/** The identity of an open directory, which services update independently of each other. */
export class IdentityFile {
  readonly #disk: Disk;
  readonly #directory: string;
  #content: DirectoryIdentity;
  #written: Promise<void> = Promise.resolve();

  constructor(disk: Disk, directory: string, content: DirectoryIdentity) {
    this.#disk = disk;
    this.#directory = directory;
    this.#content = content;
  }

  /** Includes updates that are not durable yet. */
  get content(): DirectoryIdentity {
    return this.#content;
  }

  /** Resolves when the last update has ended, whether or not it has succeeded. */
  get written(): Promise<void> {
    return this.#written;
  }

  /** Resolves when the change is durable. @throws DiskError */
  update(change: Partial<DirectoryIdentity>): Promise<void> {
    this.#content = { ...this.#content, ...change };
    const writing = this.#written.then(() => writeIdentity(this.#disk, this.#directory, this.#content));
    this.#written = writing.catch(() => undefined);
    return writing;
  }
}

/**
 * Reads the identity of a directory, or writes `expected` into an empty one.
 *
 * @throws IdentityError when the directory belongs to another node or to one that was removed from the cluster, or has
 * data without an identity; ExpelledError when it is known to be an older copy.
 */
export async function claimDirectory(
  disk: Disk,
  directory: string,
  expected: NodeIdentity,
  random: Random,
): Promise<DirectoryIdentity> {
  await disk.makeDirectory(directory);
  const found = await readIdentity(disk, directory);
  if (found === undefined) {
    const names = (await disk.list(directory)).filter((name) => !isScaffold(name));
    if (names.length > 0) {
      throw new IdentityError(
        `${directory} holds ${names.slice(0, 3).join(', ')} but no ${IDENTITY_FILE}: not a data directory of a node, or a damaged one`,
      );
    }
    const diskId = (random.nextU32() % 2 ** 21) * 2 ** 32 + random.nextU32();
    const identity = {
      ...expected,
      diskId: Math.max(1, diskId),
      removed: false,
      format: COMMAND_VERSION_MIN,
      epoch: 1,
      peerEpochs: {},
      isStale: false,
      logEnds: {},
    };
    await writeIdentity(disk, directory, identity);
    return identity;
  }
  if (found.clusterId !== expected.clusterId) {
    throw new IdentityError(
      `${directory} belongs to cluster ${found.clusterId}, this node is configured for cluster ${expected.clusterId}`,
    );
  }
  if (found.nodeId !== expected.nodeId) {
    throw new IdentityError(
      `${directory} belongs to node ${found.nodeId}, this process is configured as node ${expected.nodeId}`,
    );
  }
  if (found.removed) {
    throw new IdentityError(`node ${found.nodeId} was removed from the cluster: its id is never used again`);
  }
  if (found.isRecovering)
    throw new IdentityError(`\`holdfast cluster recover\` was interrupted in ${directory}: run it again`);
  if (found.isStale) throw staleDirectoryError(found.nodeId, 'this was detected at an earlier start');
  return found;
}

/** The owner of a directory; undefined when it has none yet. @throws IdentityError when the record is not readable. */
export async function readIdentity(disk: Disk, directory: string): Promise<DirectoryIdentity | undefined> {
  const path = joinPath(directory, IDENTITY_FILE);
  try {
    return decodeIdentity(await readWholeFile(disk, path), path);
  } catch (error) {
    if (error instanceof DiskError && error.code === 'ENOENT') return undefined;
    throw error;
  }
}

/** Replaces the record of the owner. One call at a time. */
export async function writeIdentity(
  disk: Disk,
  directory: string,
  identity: DirectoryIdentity,
): Promise<void> {
  await replaceFile(disk, joinPath(directory, IDENTITY_FILE), encodeIdentity(identity));
}

/** The 16 bytes of a cluster id. @throws IdentityError unless it is 32 hexadecimal digits. */
export function parseClusterId(text: string): Uint8Array {
  if (!/^[0-9a-f]{32}$/.test(text)) throw new IdentityError('a cluster id is 32 hexadecimal digits');
  return Uint8Array.from({ length: 16 }, (_, i) => Number.parseInt(text.slice(2 * i, 2 * i + 2), 16));
}

/** Files that can exist before the identity does: the lock, an incomplete identity, and what `mkfs` puts into a new volume. */
function isScaffold(name: string): boolean {
  return name.toLowerCase().includes('lock') || name === `${IDENTITY_FILE}.tmp` || name === 'lost+found';
}

function encodeIdentity({
  format,
  clusterId,
  nodeId,
  diskId: storage,
  ...rest
}: DirectoryIdentity): Uint8Array {
  const fields = { formatVersion: format, clusterId, nodeId, storage, ...rest };
  return utf8(`${JSON.stringify(fields, undefined, 2)}\n`);
}

function decodeIdentity(bytes: Uint8Array, path: string): DirectoryIdentity {
  const fields = parseObject(decodeUtf8(bytes));
  if (fields === undefined) throw new IdentityError(`${path} is not readable as JSON`);
  const { formatVersion: format, clusterId, nodeId: id, storage, removed } = fields;
  if (typeof format !== 'number') throw new IdentityError(`${path} lacks formatVersion`);
  if (format < COMMAND_VERSION_MIN) {
    throw new IdentityError(
      `${path} has format ${format}, and the oldest that this release reads is ${COMMAND_VERSION_MIN}. Nothing was changed. Start with an empty directory. To keep the data, export them with the build that wrote them, and import them into the new cluster`,
    );
  }
  if (format > COMMAND_VERSION_MAX) {
    throw new IdentityError(
      `${path} has format ${format}, this release reads up to ${COMMAND_VERSION_MAX}: the upgrade of the cluster was finalized, start a newer release`,
    );
  }
  if (typeof clusterId !== 'string' || typeof id !== 'number' || typeof storage !== 'number') {
    throw new IdentityError(`${path} lacks clusterId, nodeId or storage`);
  }
  const { isRecovering, losses, recovery, firstAddress, ...rest } = fields as Partial<DirectoryIdentity>;
  const { epoch = 1, peerEpochs = {}, isStale = false, logEnds = {}, failedEntries } = rest;
  const identity = { clusterId, nodeId: nodeId(id), diskId: storage, removed: removed === true, format };
  return {
    ...identity,
    epoch,
    peerEpochs,
    isStale,
    logEnds,
    isRecovering,
    losses,
    recovery,
    firstAddress,
    failedEntries,
  };
}

function parseObject(text: string | undefined): Readonly<Record<string, unknown>> | undefined {
  try {
    const value: unknown = JSON.parse(text ?? '');
    return typeof value === 'object' && value !== null ? (value as Record<string, unknown>) : undefined;
  } catch {
    return undefined;
  }
}
