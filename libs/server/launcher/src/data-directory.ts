import { randomBytes } from 'node:crypto';
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { nodeTokenSetting } from '@holdfast/service';

const CLUSTER_ID_FILE = 'cluster-id';
const DEVELOPMENT_KEY_FILE = 'development-key';
const WRAPPING_KEY_FILE = 'wrapping-key';
/** The directory of the node of `start --single`, inside the data directory. */
export const SINGLE_DIRECTORY = 'single';

/** Where a cluster on this machine keeps everything: `HOLDFAST_DATA_DIR`, by default `.holdfast` in the project. */
export function resolveDataDirectory(
  root: string,
  environment: Readonly<Record<string, string | undefined>>,
): string {
  const chosen = environment['HOLDFAST_DATA_DIR'];
  return resolve(root, chosen === undefined || chosen === '' ? '.holdfast' : chosen);
}

/** Makes the directory if it is missing: what lies in it is its owner's alone. */
function makeDataDirectory(path: string): void {
  mkdirSync(dirname(path), { recursive: true });
  mkdirSync(path, { recursive: true, mode: 0o700 });
}

/**
 * Creates the data directory for one of the two local layouts, and checks that starting it cannot found a second cluster with
 * the id of an existing one.
 *
 * @throws Error when it has the data of the other layout, or only one of the cluster id and the data of a single node
 */
export function claimDataDirectory(path: string, layout: 'single' | 'cluster'): void {
  makeDataDirectory(path);
  const names = readdirSync(path);
  const refuse = (owner: string, how: string): never => {
    throw new Error(
      `${path} has the data of ${owner}: start it ${how} --single, or set another HOLDFAST_DATA_DIR`,
    );
  };
  const node = join(path, SINGLE_DIRECTORY);
  const hasSingle =
    names.includes(SINGLE_DIRECTORY) && readdirSync(node).some((name) => name !== 'lost+found');
  if (layout === 'cluster' && hasSingle) refuse('a single process', 'with');
  if (hasSingle && !names.includes(CLUSTER_ID_FILE))
    throw new Error(
      `${join(path, CLUSTER_ID_FILE)} is missing: write the clusterId of ${join(node, 'identity.json')} into it`,
    );
  if (layout === 'cluster' || hasSingle) return;
  if (names.some((name) => /^node-\d+$/.test(name))) refuse('three nodes', 'without');
  if (!names.includes(CLUSTER_ID_FILE)) return;
  throw new Error(
    `${node} has no data, although a cluster was founded here, or another process is founding it now. If that cluster has other nodes, replace this node. To found a new, empty cluster, delete ${join(path, CLUSTER_ID_FILE)}`,
  );
}

/** The id of the cluster whose data this is; made up at the first start and kept. */
export function readClusterId(dataDirectory: string): string {
  const { path, text: id } = keptText(dataDirectory, CLUSTER_ID_FILE, () => randomBytes(16).toString('hex'));
  if (!/^[0-9a-f]{32}$/.test(id))
    throw new Error(`${path} does not hold a cluster id (32 hexadecimal digits)`);
  return id;
}

export function developmentKeyPath(dataDirectory: string): string {
  return join(dataDirectory, DEVELOPMENT_KEY_FILE);
}

/** The root key of the gateway of this cluster; made up at the first start and kept, for its owner's eyes only. */
export function readDevelopmentKey(dataDirectory: string): string {
  const make = (): string => `hf_dev_${randomBytes(32).toString('base64url')}`;
  const { path, text: key } = keptText(dataDirectory, DEVELOPMENT_KEY_FILE, make);
  if (!/^[\x21-\x7e]{32,}$/.test(key))
    throw new Error(`${path} does not hold a key (32 or more printable characters)`);
  return key;
}

/**
 * The tokens of the data nodes of this cluster: its development key, and the given root keys that have the form of a token. So one
 * key serves a developer at the gateway and at the nodes, and no other user of the machine has it.
 *
 * @param rootKeys separated by white space
 */
export function readNodeTokens(dataDirectory: string, rootKeys = ''): readonly string[] {
  const usable = rootKeys.split(/\s+/).filter((key) => nodeTokenSetting.safeParse(key).success);
  return [...new Set([readDevelopmentKey(dataDirectory), ...usable])];
}

/** The path of the file with the wrapping key of this cluster, which is generated at the first start. */
export function ensureWrappingKeyFile(dataDirectory: string): string {
  return keptText(dataDirectory, WRAPPING_KEY_FILE, () => randomBytes(32).toString('hex')).path;
}

function keptText(
  directory: string,
  name: string,
  make: () => string,
): { readonly path: string; readonly text: string } {
  makeDataDirectory(directory);
  const path = join(directory, name);
  try {
    writeFileSync(path, `${make()}\n`, { flag: 'wx', flush: true, mode: 0o600 });
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error;
  }
  return { path, text: readFileSync(path, 'utf8').trim() };
}
