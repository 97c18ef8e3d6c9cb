import { readFileSync, statSync } from 'node:fs';
import { hostname, userInfo } from 'node:os';
import { join } from 'node:path';
import type { AuditOrigin } from '@holdfast/audit';
import type { Client, GatewayClient } from '@holdfast/client';
import type { DirectClient } from '@holdfast/client/direct';
import type { TlsIdentity, TlsOptions } from '@holdfast/client/node';
import { decodeFile, EncodingError } from '@holdfast/io';
import type { Command } from 'commander';
import { homeDirectory } from './home-directory.ts';
import { UsageError, wholeNumber } from './usage-error.ts';

export const URL_DEFAULT = 'http://127.0.0.1:7700';
const DEADLINE_MS_DEFAULT = 5000;

export type Environment = Readonly<Record<string, string | undefined>>;

/** The common options of commands that connect to a cluster. */
export interface ConnectionOptions {
  readonly url?: string;
  readonly token?: string;
  readonly tokenFile?: string;
  readonly ca?: string;
  readonly clientCert?: string;
  readonly clientKey?: string;
  readonly profile?: string;
  readonly deadlineMs?: number;
  readonly json?: boolean;
}

export interface Target {
  readonly url: string;
  /** A function reads a file, so that a long command follows a rotation. */
  readonly token: string | (() => string) | undefined;
  /** Certificate, key and authority in PEM, for data nodes with TLS. */
  readonly tls: TlsIdentity | undefined;
  /** For an `https://` address: a private authority, and a client certificate with its key, in PEM. */
  readonly https?: TlsOptions | undefined;
  readonly deadlineMs: number;
}

interface Profile {
  readonly url?: string | undefined;
  readonly admin_url?: string | undefined;
  readonly token?: string | undefined;
  readonly token_file?: string | undefined;
  readonly ca_file?: string | undefined;
  readonly client_cert_file?: string | undefined;
  readonly client_key_file?: string | undefined;
}

export function connectionOptions(command: Command): Command {
  return command
    .option(
      '-u, --url <url>',
      'http(s)://host:port[,…] of gateways, or holdfast://host:port[,…] of data nodes',
    )
    .option(
      '--token <token>',
      'bearer token; other users can see it here, so prefer HOLDFAST_TOKEN or a file',
    )
    .option('--token-file <file>', 'file with the bearer token')
    .option('--ca <file>', 'authority of the certificates of HTTPS servers (HOLDFAST_CA_FILE)')
    .option('--client-cert <file>', 'client certificate for HTTPS (HOLDFAST_CLIENT_CERT_FILE)')
    .option('--client-key <file>', 'its private key (HOLDFAST_CLIENT_KEY_FILE)')
    .option('--profile <name>', 'profile of the configuration file')
    .option('--deadline-ms <ms>', 'longest wait of one request', wholeNumber(1, 60_000))
    .option('--json', 'print JSON');
}

/**
 * Determines address and token: from options, then the environment, then the profile, then the default. A profile that `--profile`
 * names precedes the environment, which may be left over from work on another cluster.
 *
 * @throws UsageError for an invalid configuration.
 */
export function resolveTarget(options: ConnectionOptions, environment: Environment): Target {
  const profile = parseProfile(options.profile, environment);
  const inherited = toProfile(environment);
  const [first, second] = options.profile === undefined ? [inherited, profile] : [profile, inherited];
  const url = options.url ?? first.url ?? second.url ?? URL_DEFAULT;
  if (!/^(https?|holdfast):\/\//.test(url)) {
    throw new UsageError(`${url}: an address begins with http://, https:// or holdfast://`);
  }
  if (!url.startsWith('https:') && (options.ca ?? options.clientCert ?? options.clientKey) !== undefined) {
    throw new UsageError(`${url}: --ca, --client-cert and --client-key need an address with https://`);
  }
  const tokens = [
    [options.token, options.tokenFile],
    [first.token, first.token_file],
    [second.token, second.token_file],
  ] as const;
  const [token, file] = tokens.find(([one, other]) => one !== undefined || other !== undefined) ?? [];
  return {
    url,
    token: token ?? (file === undefined ? undefined : followTokenFile(file)),
    tls: readTls(environment),
    https: url.startsWith('https:') ? readHttps(options, first, second) : undefined,
    deadlineMs: options.deadlineMs ?? DEADLINE_MS_DEFAULT,
  };
}

/**
 * Undefined if none is set. The token must not go to another cluster, so a profile that `--profile` names takes no address from the
 * environment, and any other profile gives none if its `url` is overridden.
 */
export function findAdminUrl(
  { admin, profile, url }: ConnectionOptions & { readonly admin?: string },
  environment: Environment,
): string | undefined {
  const { admin_url: own } = parseProfile(profile, environment);
  if (profile !== undefined) return admin ?? own;
  const isOverridden = (url ?? set(environment['HOLDFAST_URL'])) !== undefined;
  return admin ?? set(environment['HOLDFAST_ADMIN']) ?? (isOverridden ? undefined : own);
}

function toProfile(environment: Environment): Profile {
  return {
    url: set(environment['HOLDFAST_URL']),
    token: set(environment['HOLDFAST_TOKEN']),
    token_file: set(environment['HOLDFAST_TOKEN_FILE']),
    ca_file: set(environment['HOLDFAST_CA_FILE']),
    client_cert_file: set(environment['HOLDFAST_CLIENT_CERT_FILE']),
    client_key_file: set(environment['HOLDFAST_CLIENT_KEY_FILE']),
  };
}

export function currentToken({ token }: Pick<Target, 'token'>): string | undefined {
  return typeof token === 'function' ? token() : token;
}

/** @throws UsageError if the file cannot be read now. */
export function followTokenFile(path: string): () => string {
  // During a rotation, the file also has the other token.
  const read = (): string => readText(path).split(/[,\s]/, 1)[0];
  let token = read();
  // A pipe, such as that of `<(command)`, can be read only once.
  if (!statSync(path).isFile()) return () => token;
  return () => {
    try {
      token = read() || token;
    } catch {
      // The file is being replaced.
    }
    return token;
  };
}

/** @throws UsageError when one of certificate and key is missing. */
function readHttps(options: ConnectionOptions, first: Profile, second: Profile): TlsOptions {
  const [ca, cert, key] = [
    options.ca ?? first.ca_file ?? second.ca_file,
    options.clientCert ?? first.client_cert_file ?? second.client_cert_file,
    options.clientKey ?? first.client_key_file ?? second.client_key_file,
  ].map((path) => (path === undefined ? undefined : readText(path)));
  if ((cert === undefined) !== (key === undefined))
    throw new UsageError('--client-cert and --client-key: both or neither');
  return { ca, cert, key };
}

/** @throws UsageError when one of certificate and key is missing. */
function readTls(environment: Environment): TlsIdentity | undefined {
  const [cert, key, ca] = ['CERT', 'KEY', 'CA'].map((part) => set(environment[`HOLDFAST_TLS_${part}_FILE`]));
  if (cert === undefined && key === undefined && ca === undefined) return undefined;
  if (cert === undefined || key === undefined || ca === undefined) {
    throw new UsageError(
      'HOLDFAST_TLS_CERT_FILE, HOLDFAST_TLS_KEY_FILE and HOLDFAST_TLS_CA_FILE: all three or none',
    );
  }
  return { cert: readText(cert), key: readText(key), ca: readText(ca) };
}

/** Connects to a cluster. The caller must dispose of the client. @throws UsageError, HoldfastError. */
export async function openClient(options: ConnectionOptions): Promise<Client> {
  return await connectTo(resolveTarget(options, process.env));
}

/** Runs `work` with a client, and closes it. */
export async function withClient(
  options: ConnectionOptions,
  work: (client: Client) => Promise<void>,
): Promise<void> {
  await using client = await openClient(options);
  await work(client);
}

/** {@link openClient} for commands that need a gateway. */
export async function openGateway(options: ConnectionOptions): Promise<GatewayClient> {
  return await connectToGateways(resolveHttpTarget(options));
}

/** @throws UsageError for the address of data nodes. */
export function resolveHttpTarget(options: ConnectionOptions): Target {
  const target = resolveTarget(options, process.env);
  if (!isGateway(target)) throw new UsageError('this command needs a gateway: --url http://host:port');
  return target;
}

/** @throws HoldfastError. */
export function connectTo(target: Target): Promise<Client> {
  return isGateway(target) ? connectToGateways(target) : connectToNodes(target);
}

// The clients are loaded on demand, because some commands need no cluster.

async function connectToGateways({ url, token, https: tls, deadlineMs }: Target): Promise<GatewayClient> {
  // A gateway without a majority is not ready, and still serves weak reads and the status.
  return (await import('@holdfast/client/http')).open(url, { token, deadlineMs, tls });
}

/** {@link connectTo} for commands that need the data nodes. @throws UsageError for the address of a gateway; HoldfastError. */
export async function connectToNodes(target: Target): Promise<DirectClient> {
  if (isGateway(target))
    throw new UsageError('this command needs the data nodes: --url holdfast://host:port');
  const { url, token, tls, deadlineMs } = target;
  const options = { token, deadlineMs, tls, agent: 'holdfast-cli', auditOrigin };
  return (await import('@holdfast/client/node')).connectToNodes(url, options);
}

/** The author of changes that bypass the gateways. Nothing verifies it. */
export function auditOrigin(): AuditOrigin {
  const { USER, USERNAME } = process.env;
  const user = set(USER) ?? set(USERNAME) ?? findAccountName() ?? 'unknown';
  return { actor: { type: 'client', id: `${user}@${hostname()}` }, process: 'holdfast-cli' };
}

function findAccountName(): string | undefined {
  try {
    return set(userInfo().username);
  } catch {
    // A container can run with a user id that has no account.
    return undefined;
  }
}

/** One URL for each host of an address such as `https://a:7700,b:7700`. */
export function splitAddresses(url: string): readonly string[] {
  const [scheme] = url.split('://');
  return url.split(',').map((one) => (one.includes('://') ? one : `${scheme}://${one}`));
}

export function isGateway({ url }: Target): boolean {
  return url.startsWith('http');
}

function parseProfile(name: string | undefined, environment: Environment): Profile {
  const path =
    set(environment['HOLDFAST_CLI_CONFIG']) ??
    join(set(environment['XDG_CONFIG_HOME']) ?? join(homeDirectory(), '.config'), 'holdfast', 'config.json');
  const wanted = name ?? set(environment['HOLDFAST_PROFILE']);
  let content: { readonly profiles?: Readonly<Record<string, Profile>> };
  try {
    content = JSON.parse(decodeFile(readFileSync(path), path)) as typeof content;
  } catch (error) {
    if (error instanceof EncodingError) throw new UsageError(error.message);
    const isMissing = (error as NodeJS.ErrnoException).code === 'ENOENT';
    if (isMissing && wanted === undefined) return {};
    if (isMissing) throw new UsageError(`there is no profile ${wanted}, because ${path} does not exist`);
    throw new UsageError(`${path}: ${error instanceof Error ? error.message : String(error)}`);
  }
  const profile = content.profiles?.[wanted ?? 'default'];
  if (profile === undefined && wanted !== undefined)
    throw new UsageError(`${path}: there is no profile ${wanted}`);
  return profile ?? {};
}

function readText(path: string): string {
  try {
    return decodeFile(readFileSync(path), path).trim();
  } catch (error) {
    throw new UsageError(error instanceof Error ? error.message : String(error));
  }
}

/** An empty variable counts as unset. */
function set(value: string | undefined): string | undefined {
  return value === '' ? undefined : value;
}
