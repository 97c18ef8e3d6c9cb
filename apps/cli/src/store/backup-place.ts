import { existsSync, mkdirSync, readFileSync, statSync } from 'node:fs';
import { type BackupWorld, DamagedObjectError, type ObjectStore } from '@holdfast/backup';
import {
  BACKUP_KEYS_MAX,
  backupWorld,
  openPlace,
  parseBackupKeys,
  parsePlace,
  type PlaceAddress,
} from '@holdfast/backup/node';
import { hasCode } from '@holdfast/client';
import { decodeFile, isLoopback, parseHost } from '@holdfast/io';
import { toClusterError } from '../client-error.ts';
import { ClusterError } from '../cluster-error.ts';
import {
  type ConnectionOptions,
  connectTo,
  connectToNodes,
  followTokenFile,
  isGateway,
  resolveTarget,
  type Target,
} from '../connection.ts';
import { UsageError } from '../usage-error.ts';

export interface BackupOptions extends ConnectionOptions {
  /** File with the keys for encrypted backups. */
  readonly keyFile?: string;
}

/** Leaves room for white space around the keys. */
const KEY_FILE_BYTES_MAX = 4096;

/**
 * Opens a cluster and the place of its backups. Rows are read from the nodes in their storage format. With the
 * address of a gateway, the gateway returns the addresses of the nodes, which requires an administrator.
 */
export function withBackups<T>(
  place: string,
  options: BackupOptions,
  work: (world: BackupWorld) => Promise<T>,
): Promise<T> {
  return withPlace(place, async (objects) => {
    const target = resolveTarget(options, process.env);
    await using client = await (isGateway(target) ? connectThrough(target) : connectToNodes(target));
    return await work(backupWorld(client, objects, readKeys(options.keyFile)));
  });
}

/** Opens a directory or a bucket. It needs no cluster, so that it works after a disaster. */
export async function withPlace<T>(text: string, work: (objects: ObjectStore) => Promise<T>): Promise<T> {
  const address = parsePlaceAddress(text);
  if ('directory' in address && !existsSync(text))
    throw new UsageError(`${text}: there is no such directory`);
  const place = await openPlace(address);
  try {
    return await work(place.objects);
  } catch (error) {
    throw toDamage(error);
  } finally {
    place.close();
  }
}

/** Creates the directory of a place. A bucket must exist. */
export function createPlace(text: string): void {
  if ('directory' in parsePlaceAddress(text)) mkdirSync(text, { recursive: true });
}

function parsePlaceAddress(text: string): PlaceAddress {
  try {
    return parsePlace(text);
  } catch (error) {
    // The text is not repeated, because it may contain credentials.
    throw new UsageError(
      `the place of the backups: ${error instanceof Error ? error.message : String(error)}`,
    );
  }
}

function toDamage(error: unknown): unknown {
  if (!(error instanceof DamagedObjectError)) return error;
  const { object, problem } = error;
  const detail = `${object}: ${problem}`;
  return new ClusterError({ status: 500, code: 'HF_CORRUPTION', detail, outcome: 'not_applied' });
}

const NODE_CREDENTIALS_ADVICE =
  'With a place, this command connects to the data nodes itself, and needs their credentials: HOLDFAST_CLIENT_TOKEN_FILE, ' +
  'HOLDFAST_TLS_CERT_FILE, HOLDFAST_TLS_KEY_FILE and HOLDFAST_TLS_CA_FILE, with the files that an admin.env names. Or let the admin ' +
  'app do the work: holdfast job start backup, holdfast job start backup-drill, or holdfast backup restore without a place';

/** Connects to the nodes that a gateway names. Its caller usually has only the credentials for that gateway. */
async function connectThrough(gateway: Target): ReturnType<typeof connectToNodes> {
  const nodes = await findNodes(gateway);
  try {
    return await connectToNodes(nodes);
  } catch (error) {
    const isMissing = nodes.tls === undefined || clientToken() === undefined;
    if (!isMissing || !hasCode(error, 'HF_UNAVAILABLE', 'HF_UNAUTHENTICATED')) throw error;
    const detail = `${error.detail ?? error.info.title}. ${NODE_CREDENTIALS_ADVICE}`;
    throw new ClusterError({ ...toClusterError(error).problem, detail });
  }
}

/** The nodes need `HOLDFAST_CLIENT_TOKEN`. Those of a local cluster accept its root key, which is never sent to other machines. */
async function findNodes(gateway: Target): Promise<Target> {
  await using client = await connectTo(gateway);
  const members = await client.cluster.members();
  const addresses = members.map(({ address }) => address);
  const gateways = gateway.url.replace(/^https?:\/\//, '').split(',');
  const isLocal = [...gateways, ...addresses].every((address) => isLoopback(parseHost(address)));
  const token = clientToken() ?? (isLocal ? gateway.token : undefined);
  return { ...gateway, url: `holdfast://${addresses.join(',')}`, token };
}

function clientToken(): Target['token'] {
  const { HOLDFAST_CLIENT_TOKEN: token, HOLDFAST_CLIENT_TOKEN_FILE: file } = process.env;
  return token ?? (file === undefined ? undefined : followTokenFile(file));
}

/** Reads keys of 64 hexadecimal digits, as `openssl rand -hex 32` prints them. */
function readKeys(file: string | undefined): readonly Uint8Array[] {
  if (file === undefined) return [];
  const keys =
    statSync(file).size > KEY_FILE_BYTES_MAX
      ? undefined
      : parseBackupKeys(decodeFile(readFileSync(file), file));
  if (keys !== undefined) return keys;
  throw new UsageError(
    `${file}: a key has 64 hexadecimal digits: openssl rand -hex 32. The file can have up to ${BACKUP_KEYS_MAX} keys, one on each line`,
  );
}
