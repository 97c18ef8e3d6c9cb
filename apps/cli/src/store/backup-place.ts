import { existsSync, readFileSync } from 'node:fs';
import { type BackupWorld, DamagedObjectError, type ListedBackups, listBackups } from '@holdfast/backup';
import { backupWorld, openDirectory, openManifests } from '@holdfast/backup/node';
import { ClusterError } from '../cluster-error.ts';
import { type ConnectionOptions, connectTo, isGateway, type Target, targetOf } from '../connection.ts';
import { UsageError } from '../usage-error.ts';

export interface BackupOptions extends ConnectionOptions {
  /** File with the key for encrypted backups. */
  readonly keyFile?: string;
}

const KEY_BYTES = 32;

/**
 * Opens a cluster and a directory for its backups. Rows are read from the nodes in their storage format. With the
 * address of a gateway, the gateway returns the addresses of the nodes, which requires an administrator. The nodes then
 * need the token in `HOLDFAST_CLIENT_TOKEN`.
 */
export async function withBackups<T>(
  directory: string,
  options: BackupOptions,
  work: (world: BackupWorld) => Promise<T>,
): Promise<T> {
  const target = targetOf(options, process.env);
  const [url, token] = isGateway(target)
    ? [await nodesOf(target), clientToken()]
    : [target.url, target.token];
  const client = await connectTo({ ...target, url, token });
  try {
    return await work(backupWorld(client, openDirectory(directory), keyOf(options.keyFile)));
  } catch (error) {
    throw damageOf(error);
  } finally {
    await client.close();
  }
}

/** Needs no cluster, so that it works after a disaster. */
export async function backupsOf(directory: string): Promise<ListedBackups> {
  if (!existsSync(directory)) throw new UsageError(`${directory}: there is no such directory`);
  return listBackups(openManifests(directory));
}

function damageOf(error: unknown): unknown {
  if (!(error instanceof DamagedObjectError)) return error;
  const { object, problem } = error;
  const detail = `${object}: ${problem}`;
  return new ClusterError({ status: 500, code: 'HF_CORRUPTION', detail, outcome: 'not_applied' });
}

async function nodesOf(gateway: Target): Promise<string> {
  await using client = await connectTo(gateway);
  const members = await client.cluster.members();
  return `holdfast://${members.map(({ address }) => address).join(',')}`;
}

function clientToken(): string | undefined {
  const { HOLDFAST_CLIENT_TOKEN: token, HOLDFAST_CLIENT_TOKEN_FILE: file } = process.env;
  return token ?? (file === undefined ? undefined : readFileSync(file, 'utf8').trim());
}

/** Reads 64 hexadecimal digits, as `openssl rand -hex 32` prints them. */
function keyOf(file: string | undefined): Uint8Array | undefined {
  if (file === undefined) return undefined;
  const text = readFileSync(file, 'utf8').trim();
  if (!/^[0-9a-fA-F]+$/.test(text) || text.length !== 2 * KEY_BYTES) {
    throw new UsageError(
      `${file}: a key has ${2 * KEY_BYTES} hexadecimal digits: openssl rand -hex ${KEY_BYTES}`,
    );
  }
  return Buffer.from(text, 'hex');
}
